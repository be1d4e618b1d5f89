//! The learner's code at one moment.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use walkdir::{DirEntry, WalkDir};

use super::Database;
use crate::commands::lab::snapshot::included;
use crate::project::Files;

const ENTRIES_MAX: usize = 10_000;
const BYTES_MAX: u64 = 16_000_000;
const MANIFESTS: [&str; 2] = ["Cargo.toml", "Cargo.lock"];
const SETTINGS: [&str; 2] = [".cargo/config.toml", "rust-toolchain.toml"];
/// The code may name these, but `report` rewrites the first, and each commit changes the second.
const NOT_CODE: [&str; 2] = ["README.md", ".git"];

/// The Rust files, the files that they include and Cargo's files, by their paths in the repository.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Sources(pub(crate) Files);

impl Sources {
    /// Leaves out the files that a clone would lack, so that it has the same version.
    pub(crate) fn read(database: &Database) -> Result<Self> {
        let (Self(mut files), ignored) = (Self::on_disk(database)?, ignored_paths(&database.root));

        files.retain(|name, _| !ignored.iter().any(|path| Path::new(name).starts_with(path)));
        Ok(Self(files))
    }

    /// Includes the files that Git ignores.
    pub(super) fn on_disk(database: &Database) -> Result<Self> {
        let root = &database.root;
        let walk = WalkDir::new(root).min_depth(1).into_iter().filter_entry(is_own);
        let mut unread = Vec::from(SETTINGS.map(PathBuf::from));

        // An editor may remove a file while we look at it.
        for (count, entry) in walk.flatten().enumerate() {
            ensure!(count < ENTRIES_MAX, "{} has more than {ENTRIES_MAX} files", root.display());
            if is_source(&entry) {
                unread.push(entry.path().strip_prefix(root)?.into());
            }
        }

        let (mut files, mut bytes) = (Files::new(), 0);
        while let Some(file) = unread.pop() {
            let (path, name) = (root.join(&file), file.to_string_lossy().into_owned());
            let is_code = !NOT_CODE.iter().any(|other| file.starts_with(other));
            if !is_code || !path.is_file() || files.contains_key(&name) {
                continue;
            }

            bytes += path.metadata().map_or(0, |metadata| metadata.len());
            ensure!(bytes <= BYTES_MAX, "{} has more than 16 MB of code", root.display());

            let Ok(contents) = fs::read(path) else { continue };
            let text = String::from_utf8_lossy(&contents).replace("\r\n", "\n");
            unread.extend(included(Path::new(""), &file, &text));
            files.insert(name, text);
        }

        Ok(Self(files))
    }

    /// Tells this code from any other.
    pub(crate) fn version(&self) -> String {
        format!("{:016x}", Fingerprint::of(&self.0).0)
    }

    /// Leaves out the lock file, which Cargo writes.
    pub(crate) fn handwritten(mut self) -> Files {
        self.0.retain(|name, _| !name.ends_with("Cargo.lock"));
        self.0
    }

    /// Only the Rust files and the manifests. Any other file may hold a secret.
    pub(super) fn publishable(mut self) -> Files {
        self.0.retain(|name, _| {
            let path = Path::new(name);
            is_rust(path) || path.ends_with("Cargo.toml")
        });
        self.0
    }
}

/// The untracked files and directories that Git ignores, if `root` is a repository.
pub(crate) fn ignored_paths(root: &Path) -> Vec<PathBuf> {
    if !root.join(".git").exists() {
        return Vec::new();
    }

    // The repository may be someone else's, and its file monitor can be any command.
    let mut git = Command::new("git");
    git.current_dir(root).args(["-c", "core.fsmonitor=false", "ls-files", "-z"]);
    git.args(["--others", "--ignored", "--exclude-standard", "--directory"]);

    let listing = git.output().map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&listing).split_terminator('\0').map(PathBuf::from).collect()
}

/// Cargo marks its target directory as a cache, whatever its name.
fn is_own(entry: &DirEntry) -> bool {
    let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
    let is_output = entry.depth() == 1 && entry.file_name() == "target"
        || entry.file_type().is_dir() && entry.path().join("CACHEDIR.TAG").exists();

    !is_hidden && !is_output
}

fn is_source(entry: &DirEntry) -> bool {
    is_rust(entry.path()) || MANIFESTS.iter().any(|name| entry.file_name() == *name)
}

fn is_rust(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "rs")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab::paths;

    const MAIN: &str = r#"#![doc = include_str!("../README.md")]
        const FILES: [&str; 2] = [include_str!("../.env"), include_str!("local/notes.txt")];"#;

    fn sources(gitignore: &str) -> Sources {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().to_owned();
        Command::new("git").args(["init", "--quiet"]).arg(&root).status().unwrap();

        paths::write(&root.join(".gitignore"), gitignore).unwrap();
        paths::write(&root.join("src/main.rs"), MAIN).unwrap();
        paths::write(&root.join("build.rs"), r#"read(".git/HEAD")"#).unwrap();
        for file in ["Cargo.toml", "README.md", ".env", "src/local/notes.txt", SETTINGS[0]] {
            paths::write(&root.join(file), "").unwrap();
        }
        Sources::read(&Database { root }).unwrap()
    }

    #[test]
    fn the_version_covers_only_what_is_the_same_in_a_clone() {
        let names = |gitignore| Vec::from_iter(sources(gitignore).0.into_keys()).join(" ");

        assert_eq!(names(".env\nconfig.toml\nnotes.txt"), "Cargo.toml build.rs src/main.rs");
        assert_eq!(
            names(".env"),
            ".cargo/config.toml Cargo.toml build.rs src/local/notes.txt src/main.rs"
        );
    }

    #[test]
    fn included_files_and_settings_are_not_published() {
        let names = Vec::from_iter(sources("").publishable().into_keys());
        assert_eq!(names, ["Cargo.toml", "build.rs", "src/main.rs"]);
    }
}
