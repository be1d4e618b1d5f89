//! Recognizes unmodified starter code from earlier releases, and replaces it with the current one.
//!
//! Otherwise, it would disagree with the updated instructions and look like the learner's own work.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use splitbrain_core::Fingerprint;

use super::edition::is_separator;
use super::paths;
use crate::folder::{Folder, exercises};
use crate::kind::Package;
use crate::project::{STORE, project};
use crate::shop::{self, Language};

/// The starter code of an exercise, or of the whole store, with paths relative to the lab.
pub(crate) fn files(folder: &Folder, language: Language) -> Vec<(PathBuf, String)> {
    let in_home = |(file, text): (String, String)| (folder.layout.home.join(file), text);
    match folder.kind.package {
        Package::Exercises => vec![(paths::source(folder), folder.skeleton.into())],
        Package::Shop => folder.shop_skeleton(language).into_iter().map(in_home).collect(),
        Package::Store => {
            let files = project().skeleton().into_iter();
            files.filter(|(file, _)| file.starts_with("src/")).map(in_home).collect()
        }
    }
}

/// Updates every untouched exercise, and the store if all of it is untouched. Code that has earned
/// a medal is left alone, because medals belong to a specific version of the code.
pub(crate) fn update(root: &Path, has_medal: &dyn Fn(&Folder) -> bool) -> Result<()> {
    let read = |file: &Path| fs::read_to_string(root.join(file)).unwrap_or_default();
    let unsolved = exercises().iter().chain(shop::all()).filter(|exercise| !has_medal(exercise));
    let starters = unsolved.map(|exercise| files(exercise, paths::language(root, exercise)));
    let mut programs = Vec::from_iter(starters);
    if !project().steps().any(has_medal) {
        let files = project().skeleton().into_iter();
        programs.push(files.map(|(file, text)| (Path::new(STORE).join(file), text)).collect());
    }
    for mut files in programs {
        files.retain(|(file, current)| read(file).replace("\r\n", "\n") != *current);
        if files.iter().all(|(file, _)| is_released(file, &read(file))) {
            files.iter().try_for_each(|(file, text)| paths::write(&root.join(file), text))?;
        }
    }
    Ok(())
}

/// A paragraph that points to the current starter code, if `markdown` mentions a name from it that
/// the learner's `code` lacks. Otherwise, it is empty.
pub(crate) fn note(folder: &Folder, code: &str, markdown: &str) -> String {
    if is_released(&paths::source(folder), code) {
        return String::new();
    }
    let (provided, own) = (names(folder.skeleton), names(code));
    let mut mentioned = markdown.split('`').skip(1).step_by(2).flat_map(names);
    let missing = mentioned.find(|name| provided.contains(name) && !own.contains(name));
    missing.map_or_else(String::new, |name| {
        format!(
            "\nNames such as `{name}` refer to the current starter code.\n\
             If you started from another version, you can keep your names. To compare,\n\
             open `{}` in your lab directory.\n",
            paths::starter(folder).display()
        )
    })
}

fn names(code: &str) -> BTreeSet<&str> {
    let lines = code.lines().filter_map(|line| line.split("//").next());
    let words = lines.flat_map(|line| line.split(is_separator));
    words.filter(|word| word.starts_with(char::is_alphabetic)).collect()
}

/// Whether an earlier release created this file in a lab with exactly these contents.
pub(crate) fn is_released(file: &Path, text: &str) -> bool {
    let hash = Fingerprint::of(&text.replace("\r\n", "\n")).0;
    let entry = format!("{hash:016x} {}", file.display());
    let known = splitbrain_sources::text("course/legacy/starters.txt");
    known.expect("the file is embedded").lines().any(|line| line == entry)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab::edition::Edition;

    #[test]
    fn starter_code_is_only_replaced_if_it_has_no_edits_and_no_medals() {
        let root = std::env::temp_dir().join(format!("splitbrain-starters-{}", std::process::id()));
        for (edit, has_medal, expected) in [
            ("", false, Edition::Current),
            ("// mine", false, Edition::First),
            ("", true, Edition::First),
        ] {
            for (file, text) in Edition::First.skeleton() {
                let edit = if file == "src/log.rs" { edit } else { "" };
                paths::write(&root.join(STORE).join(file), text + edit).unwrap();
            }
            update(&root, &|_| has_medal).unwrap();
            let node = fs::read_to_string(root.join("store/src/node.rs")).unwrap();
            assert_eq!(node, expected.skeleton()["src/node.rs"], "{edit:?}, {has_medal}");
        }
        fs::remove_dir_all(root).unwrap();
    }
}
