//! Recognizes unmodified starter code from earlier releases, and replaces it with the current one.
//!
//! Otherwise, it would disagree with the updated instructions and look like the learner's own work.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::paths;
use crate::folder::{Folder, exercises};
use crate::kind::Package;
use crate::migration::is_released_starter;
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
        if files.iter().all(|(file, _)| is_released_starter(file, &read(file))) {
            files.iter().try_for_each(|(file, text)| paths::write(&root.join(file), text))?;
        }
    }
    Ok(())
}

/// A paragraph that points to the current starter code, if `markdown` mentions a name from it that
/// the learner's `code` lacks. Otherwise, it is empty.
pub(crate) fn note(folder: &Folder, code: &str, markdown: &str) -> String {
    if is_released_starter(&paths::source(folder), code) {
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
    let words = lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '_'));
    words.filter(|word| word.starts_with(char::is_alphabetic)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `src/server.rs`, as the first edition of the store provided it.
    const OLD_SERVER: &str = r#"//! Stage 7: the store on real sockets and files. Its modules go into the folder `server`.

use std::process::ExitCode;

pub fn main() -> ExitCode {
    // TODO: read the options in `std::env::args().skip(2)`.
    // TODO: open `crate::log::Log` on real files, and give its records to
    //       `splitbrain::store::host::Host::<crate::node::Machine>::start`.
    // TODO: accept clients, hand their requests to the host, and do the actions that it returns.
    eprintln!("error: the server of stage 7 is not written yet");
    ExitCode::FAILURE
}
"#;

    #[test]
    fn starter_code_is_only_replaced_if_it_has_no_edits_and_no_medals() {
        let skeleton = project().skeleton();
        for (edit, has_medal, expected) in [
            ("", false, skeleton["src/server.rs"].as_str()),
            ("// mine", false, OLD_SERVER),
            ("", true, OLD_SERVER),
        ] {
            let lab = tempfile::tempdir().unwrap();
            let store = lab.path().join(STORE);
            for (file, text) in &skeleton {
                let edit = if file == "src/log.rs" { edit } else { "" };
                paths::write(&store.join(file), text.clone() + edit).unwrap();
            }
            paths::write(&store.join("src/server.rs"), OLD_SERVER).unwrap();

            update(lab.path(), &|_| has_medal).unwrap();

            let server = fs::read_to_string(store.join("src/server.rs")).unwrap();
            assert_eq!(server, expected, "{edit:?}, {has_medal}");
        }
    }
}
