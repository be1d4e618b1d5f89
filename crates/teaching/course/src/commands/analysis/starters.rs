//! The working tests of Rust libraries that a learner can start from.
//!
//! Each one passes as it is, so it only counts as an analysis once the learner has made it test
//! another promise.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use super::settings::{self, GUIDED, Settings};

/// The list of a library's untested promises.
pub(super) const PROMISES: &str = "PROMISES.md";

/// Each library's directory in `course/analysis`, and its description.
const LIBRARIES: [(&str, &str); 3] =
    [("rsmq", "a job queue"), ("bb8", "a connection pool"), ("distkit", "a distributed lock")];
/// The files in which a starter's test is written.
const TEST_FILES: [&str; 2] = ["src/main.rs", "system.toml"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Starter {
    Library(&'static str),
    Guided,
    Blank,
}

impl Starter {
    /// The starter for the analysis `name` in `directory`, which need not exist.
    pub(super) fn of(name: &str, directory: &Path) -> Self {
        // The learner may have used a library's name for an analysis that they wrote themselves.
        let is_own = directory.join(settings::FILE).exists() && !directory.join(PROMISES).exists();

        match LIBRARIES.into_iter().find(|(library, _)| *library == name) {
            Some((library, _)) if !is_own => Self::Library(library),
            _ if name == GUIDED => Self::Guided,
            _ => Self::Blank,
        }
    }

    /// The name and text of each file.
    pub(super) fn files(self) -> Vec<(&'static str, &'static str)> {
        match self {
            Self::Library(library) => files_in("rust").chain(files_in(library)).collect(),
            Self::Guided => files_in("guided").collect(),
            Self::Blank => files_in("template").collect(),
        }
    }

    /// The heading of its instructions in `analyses/README.md`.
    pub(super) const fn heading(self) -> &'static str {
        match self {
            Self::Library(_) => "Test a Rust library",
            Self::Guided => "Warm up with redis-py",
            Self::Blank => "Test any other library",
        }
    }
}

/// The commands that start an analysis in `directory`, with their descriptions.
pub(super) fn menu(directory: &str) -> String {
    let line = |name: &str, description: &str| {
        format!("  splitbrain init {directory}/{name:<10} {description}\n")
    };

    let mut text =
        "Choose a Rust library. Each has a working test for you to extend:\n\n".to_owned();
    text.extend(LIBRARIES.map(|(name, description)| line(name, description)));

    _ = write!(text, "\nOr start elsewhere:\n\n{}", line(GUIDED, "an optional guided warm-up"));
    text + &line("NAME", "any other library")
}

/// Says what the learner has yet to change, if the analysis is still one of the starters.
pub(super) fn unchanged(directory: &Path, settings: &Settings) -> Option<String> {
    // The analysis may have been renamed, so its library decides which starter it came from.
    let (name, starter) = LIBRARIES.into_iter().find_map(|(name, _)| {
        let starter = Settings::parse(text_of(name, settings::FILE)).ok()?;
        (starter.library == settings.library).then_some((name, starter))
    })?;

    let is_original = |file: &&str| {
        let text = fs::read_to_string(directory.join(file)).unwrap_or_default();
        code_of(&text) == code_of(text_of(name, file))
    };
    if TEST_FILES.iter().all(is_original) {
        return Some(format!(
            "This is still the starter test. Choose a promise from {PROMISES}, and extend the test to cover it."
        ));
    }

    (starter.promise == settings.promise).then(|| {
        format!(
            "{} still has the starter's promise. Set 'promise' and 'promise-url' to the one that you test.",
            settings::FILE
        )
    })
}

fn files_in(starter: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    splitbrain_sources::files_in(&format!("course/analysis/{starter}/")).map(|(name, text)| {
        // Under their real names, these would keep the directory out of splitbrain's own package.
        let name = match name {
            "package.toml" => "Cargo.toml",
            "package.lock" => "Cargo.lock",
            name => name,
        };
        (name, text)
    })
}

fn text_of(starter: &str, file: &str) -> &'static str {
    splitbrain_sources::text(&format!("course/analysis/{starter}/{file}")).unwrap_or_default()
}

/// Rust or TOML without comment lines and whitespace.
fn code_of(text: &str) -> String {
    let is_comment = |line: &str| line.starts_with("//") || line.starts_with("# ");
    let lines = text.lines().map(str::trim).filter(|line| !is_comment(line));
    lines.flat_map(str::split_whitespace).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab::paths;

    #[test]
    fn a_starter_needs_both_a_new_test_and_a_new_promise() {
        for (name, _) in LIBRARIES {
            let directory = tempfile::tempdir().unwrap();
            let directory = directory.path();
            for (file, text) in Starter::of(name, directory).files() {
                paths::write(&directory.join(file), text).unwrap();
            }

            let problem = || unchanged(directory, &Settings::read(directory, "renamed").unwrap());
            let edit = |file: &str, old: &str, new: &str| {
                let text = fs::read_to_string(directory.join(file)).unwrap();
                fs::write(directory.join(file), text.replace(old, new)).unwrap();
            };

            edit("src/main.rs", "#[tokio::main", "// Mine.\n\n#[tokio::main");
            assert!(problem().unwrap().contains("still the starter test"), "{name}");

            edit("src/main.rs", "from_secs(", "from_millis(");
            assert!(problem().unwrap().contains("the starter's promise"), "{name}");

            edit(settings::FILE, "promise = \"", "promise = \"Also: ");
            assert_eq!(problem(), None, "{name}");
        }
    }

    #[test]
    fn an_own_analysis_with_a_librarys_name_gets_none_of_its_files() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(Starter::of("bb8", directory.path()), Starter::Library("bb8"));

        fs::write(directory.path().join(settings::FILE), "").unwrap();
        assert_eq!(Starter::of("bb8", directory.path()), Starter::Blank);
    }
}
