//! The style rules that no compiler checks, as checks that run in a second.
//!
//! Each check reads the tree and returns complaints. The exceptions to the rules are in
//! [`ratchet`], with their reasons. An exception that is not needed is itself a complaint, so that
//! the list can only shrink.

mod circles;
mod commands_run;
mod documents;
mod findings;
mod manifest;
mod manifests;
mod output;
mod ratchet;
mod rust;
mod sources;
mod tests_run;

use anyhow::Result;

use crate::tree::Tree;
pub(crate) use tests_run::SLOW_TESTS;

/// A broken rule, with its place: `file:line: rule`.
struct Complaint {
    file: String,
    /// The number of the line, from 1; 0 for the whole file.
    line: usize,
    what: String,
}

impl Complaint {
    fn new(file: &str, line: usize, what: impl Into<String>) -> Self {
        Self { file: file.to_owned(), line, what: what.into() }
    }
}

/// A check: its name, and what it finds.
type Check = (&'static str, fn(&Tree) -> Result<Vec<Complaint>>);

const CHECKS: [Check; 25] = [
    ("dependencies between crates", manifests::arrows),
    ("dependencies of learners' crates", manifests::light),
    ("dependencies have reasons", manifests::reasons),
    ("lock file", manifests::lock),
    ("no import circles", circles::circles),
    ("facts decide, not names", sources::facts),
    ("one program to install", manifests::programs),
    ("every test is run", tests_run::all_are_run),
    ("every documented command is run", commands_run::all_are_run),
    ("authority to do I/O", sources::authority),
    ("files begin with an explanation", sources::explanation),
    ("columns", sources::columns),
    ("function length", sources::function_length),
    ("trailing space", sources::trailing_space),
    ("facade size", sources::facade),
    ("file size", documents::size),
    ("machine paths", documents::machine_paths),
    ("links and glossary", documents::links),
    ("index of the manual", documents::index),
    ("pages of the manual", documents::opening_examples),
    ("messages name a command", documents::messages),
    ("output is redacted", output::one_exit),
    ("listings", documents::listings),
    ("citations", documents::citations),
    ("findings are explained", findings::explained),
];

/// Runs every check and prints the complaints. Returns whether there are none.
pub(crate) fn run(tree: &Tree, _: &[String]) -> Result<bool> {
    let mut count = 0;
    for (name, check) in CHECKS {
        let complaints = check(tree)?;
        println!("{:<34}{}", name, if complaints.is_empty() { "ok" } else { "FAILED" });
        for Complaint { file, line, what } in &complaints {
            println!("  {file}:{line}: {what}");
        }
        count += complaints.len();
    }
    println!("tidy: {} files, {count} complaints", tree.files.len());
    Ok(count == 0)
}
