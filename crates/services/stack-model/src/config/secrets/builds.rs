//! Collects what a Compose file and its builds declare, before the engine can print it in an error.

use std::collections::BTreeMap;
use std::path::Path;

use regex_lite::Regex;
use splitbrain_images::compose::{Build, FileDefinition, Project};

use super::declared::{Content, Declared};
use super::naming::{is_secret_file, names_secret};
use crate::config::context::read_limited;

impl Declared {
    /// Adds the variables that a Compose file takes from the shell. They may get any name there.
    pub(in crate::config) fn add_interpolated(&mut self, compose_file: &Path) {
        let text = read_limited(compose_file).unwrap_or_default();
        let reference = Regex::new(r"\$\{?([A-Za-z_]\w*)").expect("the pattern is valid");

        for found in reference.captures_iter(&text) {
            let value = from_shell(&found[1]).filter(|_| &found[1] != "PWD");
            value.inspect(|value| self.add_variable(&found[1], value));
        }
    }

    /// This includes the services and builds that the test replaces, because another service or an
    /// image from elsewhere may have the same values.
    pub(in crate::config) fn add_project(&mut self, project: &Project) {
        for service in project.services.values() {
            self.add_settings(&with_values(&service.environment));
            service.build.iter().for_each(|build| self.add_arguments(build));

            for hook in service.pre_start.iter().chain(&service.post_start).chain(&service.pre_stop)
            {
                self.add_settings(&with_values(&hook.environment));
            }
        }

        for secret in project.secrets.values() {
            self.add_definition(secret, Content::Secret);
        }

        for (name, config) in &project.configs {
            let is_secret = names_secret(name)
                || config.environment.as_deref().is_some_and(names_secret)
                || config.file.as_deref().is_some_and(is_secret_file);
            self.add_definition(config, if is_secret { Content::Secret } else { Content::Config });
        }
    }

    fn add_definition(&mut self, definition: &FileDefinition, content: Content) {
        match (&definition.content, &definition.file) {
            (Some(text), _) => self.add_text(text, content),
            (None, Some(file)) if content == Content::Secret => self.add_secret_path(file),
            (None, Some(file)) => self.add_file(file, content),
            (None, None) => {}
        }
    }

    fn add_arguments(&mut self, build: &Build) {
        for (name, value) in with_values(&build.args) {
            self.add_variable(&name, &value);
            self.add_settings(&[(name, value)]);
        }
    }

    /// Adds a build's arguments, the values in its Dockerfile, and the env files in its context.
    pub(in crate::config) fn add_build(&mut self, build: &Build) {
        self.add_arguments(build);

        // The URL of a repository may have a token.
        let context = Path::new(&build.context);
        if !context.is_absolute() {
            return self.add_commands(&build.context);
        }
        self.add_env_files_under(context);

        let dockerfile = build.dockerfile_inline.clone();
        let dockerfile = dockerfile.or_else(|| read_limited(&build.dockerfile_path()).ok());
        let dockerfile = dockerfile.unwrap_or_default();
        self.add_commands(&dockerfile);

        let old_form = Regex::new(r"(?im)^\s*ENV +(\w+) +(.+)").expect("the pattern is valid");
        for found in old_form.captures_iter(&dockerfile) {
            self.add_variable(&found[1], found[2].trim().trim_matches(['"', '\'']));
        }
    }
}

fn with_values(variables: &BTreeMap<String, Option<String>>) -> Vec<(String, String)> {
    variables.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect()
}

#[expect(clippy::disallowed_methods, reason = "Compose takes these values from the environment")]
fn from_shell(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
