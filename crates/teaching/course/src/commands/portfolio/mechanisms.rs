//! The mechanisms that a store implements, each linked to its code and to the faults it survived.
//!
//! A mechanism is only listed if its test passed on the code in the report. The descriptions are in
//! `course/store/mechanisms.toml`.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use serde::Deserialize;

use crate::commands::lab::snapshot::Snapshot;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Mechanism {
    pub(super) name: String,
    /// The step or extension that tests it.
    pub(super) test: String,
    /// Its box in the architecture diagram.
    pub(super) layer: String,
    pub(super) module: String,
    /// Text to search for in the module, to find the line to link to.
    code: String,
    faults: String,
}

/// A mechanism whose test has passed.
pub(super) struct Implemented {
    pub(super) mechanism: &'static Mechanism,
    /// Whether the learner wrote it, rather than adopting or copying the reference solution.
    pub(super) is_own: bool,
}

pub(super) static ALL: LazyLock<Vec<Mechanism>> = LazyLock::new(|| {
    #[derive(Deserialize)]
    struct File {
        mechanism: Vec<Mechanism>,
    }
    let text = crate::project::text("mechanisms.toml").expect("the file is embedded");
    toml::from_str::<File>(text).expect("a unit test parses the file").mechanism
});

/// A Markdown table of the learner's own mechanisms, followed by a list of the adopted ones.
pub(super) fn table(all: &[Implemented], store: &Snapshot) -> String {
    let mut out = String::new();
    for Implemented { mechanism, .. } in all.iter().filter(|it| it.is_own) {
        let Mechanism { name, faults, .. } = mechanism;
        _ = writeln!(out, "| [{name}]({}) | {faults} |", mechanism.link(store));
    }
    if !out.is_empty() {
        out = format!("| Mechanism | Tested against |\n|---|---|\n{out}\n");
    }
    let adopted = all.iter().filter(|it| !it.is_own).map(|it| it.mechanism.name.as_str());
    let adopted = Vec::from_iter(adopted).join(" · ");
    if !adopted.is_empty() {
        _ = write!(out, "These parts match the course's reference solution: {adopted}.\n\n");
    }
    out
}

impl Mechanism {
    /// Links to the relevant line, or to the whole module if the store has a different design.
    fn link(&self, store: &Snapshot) -> String {
        let module = Path::new("store/src").join(&self.module);
        let is_plain = |c: char| c.is_alphanumeric() || "/._-".contains(c);
        let is_candidate = |file: &&PathBuf| {
            file.with_extension("").starts_with(&module)
                && file.to_string_lossy().chars().all(is_plain)
        };
        let files = || store.files.keys().filter(is_candidate);
        let is_match = |line: &str| line.contains(&self.code);
        let line = files().find_map(|file| {
            let at = store.text(file).lines().position(is_match)?;
            // If the function opens with leftover instructions, link to the code below them.
            let body = store.text(file).lines().skip(at + 1).map(str::trim_start);
            let comments = Vec::from_iter(body.take_while(|line| line.starts_with("//")));
            let has_todo = comments.iter().any(|line| line.contains("TODO"));
            let skipped = if has_todo { comments.len() + 1 } else { 0 };
            Some(format!("{}#L{}", file.display(), at + skipped + 1))
        });
        let root = files().min_by_key(|file| file.components().count());
        line.or(root.map(|file| file.display().to_string())).unwrap_or_else(|| "store/src".into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::grading::real_servers::extensions::Extension;
    use crate::commands::lab::snapshot::Links;
    use crate::project::project;

    #[test]
    fn a_link_skips_leftover_instructions() {
        let step = project().steps().next().unwrap();
        let mut store = Snapshot::of("/nowhere".as_ref(), step, Links::Skip);
        let log = ALL.iter().find(|it| it.test == "store-log").unwrap();
        for (comment, line) in [("Recovers.", 1), ("TODO store-compaction: drafts", 3)] {
            let code = format!("fn open() {{\n    // {comment}\n    read()\n}}");
            store.files.insert("store/src/log.rs".into(), code.into());
            assert_eq!(log.link(&store), format!("store/src/log.rs#L{line}"));
        }
    }

    #[test]
    fn every_mechanism_has_a_test_and_one_matching_line_in_the_interface() {
        for Mechanism { test, code, module, .. } in ALL.iter() {
            let Some(step) = project().steps().find(|step| step.name == test) else {
                assert!(Extension::named(test).is_some(), "{test}");
                continue;
            };
            let stage = step.stage().unwrap();
            assert!(stage.modules.contains(module), "{test}");

            let interface: String = stage.interface().into_values().collect();
            assert_eq!(interface.matches(code).count(), 1, "{test}: {code}");
        }
    }
}
