//! Finds the files that a program may read its secrets from.

use std::path::{Path, PathBuf};

use splitbrain_machine::container::{Mount, Source};

use super::declared::{Content, Declared};
use super::naming::{
    is_env_file, is_secret_directory, is_secret_file, is_settings_file, is_variable, names_secret,
};
use crate::config::container::{Container, PROJECT};
use crate::config::granted_files::SECRETS;
use crate::config::tree::{entries, files_under};

/// Where a program's paths lead.
#[derive(Clone, Copy)]
pub(super) enum Place<'a> {
    /// A host program's working directory.
    Host(&'a Path),
    Container(&'a Container),
}

impl Declared {
    /// Adds the env files in and below a directory. Libraries load them without being told to.
    pub(super) fn add_env_files_under(&mut self, directory: &Path) {
        for file in files_under(directory).iter().filter(|file| is_env_file(file)) {
            self.add_file(file, Content::Unknown);
        }
    }

    /// The same for a project. Libraries also search the directories above it.
    pub(in crate::config) fn add_env_files_of(&mut self, project: &Path) {
        self.add_env_files_under(project);
        for directory in project.ancestors().skip(1) {
            self.add_file(&directory.join(".env"), Content::Unknown);
        }
    }

    /// Adds the files that a container gets from the host, and the env files that its image has in
    /// its working directory.
    pub(super) fn add_container_files(&mut self, container: &Container) {
        for Mount { target, source, .. } in &container.mounts {
            let Some(path) = source.host_path().filter(|_| target != Path::new(PROJECT)) else {
                continue;
            };

            let is_secret = if path.is_dir() { is_secret_directory } else { is_secret_file };
            if is_secret(target) || is_secret(path) || target.starts_with(SECRETS) {
                self.add_secret_path(path);
            } else if path.is_dir() {
                self.add_env_files_under(path);
                self.add_settings_in(path);
            } else if is_env_file(target) {
                self.add_file(path, Content::Config);
            } else {
                self.add_file(path, Content::Unknown);
            }
        }

        let in_image = container.image.find(&container.directory);
        let entries = in_image.iter().flat_map(|directory| entries(directory));
        for (file, _) in entries.filter(|(file, _)| is_env_file(file)) {
            self.add_file(&file, Content::Unknown);
        }
    }

    /// Deeper files are more often translations or fixtures, whose passwords are ordinary words.
    fn add_settings_in(&mut self, directory: &Path) {
        let files = [entries(directory), entries(&directory.join("config"))].concat();
        for (file, _) in files {
            if file.extension().is_some() && is_settings_file(&file) {
                self.add_file(&file, Content::Unknown);
            }
        }
    }

    /// Adds the file that a variable or an option refers to, if there is one.
    pub(super) fn add_reference(&mut self, place: Place<'_>, name: &str, value: &str) {
        let content = if names_secret(name) {
            Content::Secret
        } else if name.to_uppercase().ends_with("_FILE") && is_settings_file(value.as_ref()) {
            Content::Config
        } else {
            Content::Unknown
        };

        let path = match place {
            Place::Host(directory) => Some(directory.join(value)),
            Place::Container(container) => {
                let path = container.directory.join(value);
                match container.mount_of(&path).map(|mount| &mount.source) {
                    Some(Source::Text { text, .. }) => return self.add_text(text, content),
                    Some(_) => container.root().origin(&path),
                    None => container.image.find(&path),
                }
            }
        };

        match path {
            // With `TOKEN_DIR=/tmp`, the directory has other files too.
            Some(path) if content == Content::Secret && is_secret_directory(value.as_ref()) => {
                self.add_secret_path(&path);
            }
            Some(path) => self.add_file(&path, content),
            None => {}
        }
    }

    /// Adds the files that a command names, as in `--env-file=a` or `TOKEN=$(cat b)`.
    pub(super) fn add_references(&mut self, place: Place<'_>, command: &str) {
        let is_separator = |letter: char| letter.is_whitespace() || "=\"'`$()<;&|".contains(letter);
        let words = command.split(is_separator).filter(|word| !["", "cat"].contains(word));

        let mut name = "";
        for word in words {
            self.add_reference(place, name, word);
            name = if word.starts_with('-') || is_variable(word) { word } else { "" };
        }
    }

    /// Adds a file that is secret as a whole, or a directory of them.
    pub(super) fn add_secret_path(&mut self, path: &Path) {
        self.add_file(path, Content::Secret);

        // Source code would add its ordinary words.
        let is_data =
            |file: &&PathBuf| is_settings_file(file) || is_env_file(file) || is_secret_file(file);
        for file in files_under(path).iter().filter(is_data) {
            self.add_file(file, Content::Secret);
        }
    }
}
