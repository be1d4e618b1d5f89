//! Checks of source files: their form, and their use of I/O.

use std::collections::BTreeSet;

use anyhow::Result;

use super::Complaint;
use super::ratchet;
use super::rust::{Source, words};
use crate::tree::Tree;

/// Names that only the I/O crates may use: sockets, processes, threads, files, the real clock and
/// the environment. In all crates below them, results depend only on arguments. A name that ends in
/// `::` is the name of a module, however it was imported.
const AUTHORITY: [&str; 14] = [
    "std::net",
    "net::",
    "std::process",
    "process::",
    "std::thread",
    "thread::",
    "std::fs",
    "fs::",
    "read_file",
    "Instant",
    "SystemTime",
    "env::args",
    "env::var",
    "env::vars",
];

/// The crates that do I/O, and the tools.
const IO_CRATES: [&str; 34] = [
    "crates/services/images/",
    "crates/services/machine/",
    "crates/services/stack/",
    "crates/services/stack-init/",
    "crates/services/stack-model/",
    "crates/services/stack-run/",
    "demos/",
    "crates/servers/maelstrom/",
    "crates/teaching/store-runtime/",
    "crates/cli/",
    "crates/teaching/database-client/",
    "crates/teaching/sandbox/",
    "crates/simulator/demo/",
    "crates/build/builder/",
    "crates/teaching/course/src/commands",
    "course/analysis/",
    "course/database/",
    "crates/simulator/run-files/",
    "crates/teaching/gateway/",
    "crates/base/term/",
    "crates/base/text-file/",
    "crates/splitbrain/src/own/",
    "crates/base/process/",
    "crates/servers/proxy/",
    "crates/simulator/runner/",
    "crates/simulator/libc-shim/",
    "crates/viewer/",
    "crates/simulator/queue/",
    "crates/servers/serve/",
    "crates/build/appendices/",
    "crates/build/sources/",
    "tools/",
    "xtask/",
    "demos/libraries/",
];

/// Files with a maximum width of lines. Prose and lock files are wrapped by other tools.
const WRAPPED: [&str; 5] = [".rs", ".py", ".rb", ".sh", "/run"];

pub(super) fn authority(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    let mut used = BTreeSet::new();
    for file in tree.ending(".rs").filter(|file| is_source_without_io(file)) {
        let granted = ratchet::GRANTS.iter().find(|(path, ..)| *path == file);
        for (line, name) in taken(&Source::new(&tree.text(file)?).code()) {
            if granted.is_some_and(|(_, names, _)| names.contains(&name)) {
                used.insert((file, name));
            } else {
                let what =
                    format!("{name}: only the crates for commands, and the tools, may do I/O");
                complaints.push(Complaint::new(file, line, what));
            }
        }
    }
    for (file, names, _) in ratchet::GRANTS {
        for name in names.iter().filter(|name| !used.contains(&(*file, **name))) {
            let what = format!("the exception for {name} in ratchet.rs is not needed any more");
            complaints.push(Complaint::new(file, 0, what));
        }
    }
    Ok(complaints)
}

/// Whether this is a source file of a crate below the I/O crates. The tests and examples of these
/// crates may use I/O.
fn is_source_without_io(file: &str) -> bool {
    let is_source = file.contains("/src/") || file.starts_with("nodes/");
    // The store of the course is a real server, too. Its log and its node do no I/O.
    let is_server = file.starts_with("course/")
        && (file.ends_with("/src/main.rs") || file.contains("/src/server"));
    is_source && !is_server && !IO_CRATES.iter().any(|folder| file.starts_with(folder))
}

/// Each banned name in the code, with its line.
fn taken(code: &str) -> Vec<(usize, &'static str)> {
    let mut found = Vec::new();
    for (i, line) in code.lines().enumerate() {
        for name in AUTHORITY {
            if names(line, name) {
                found.push((i + 1, name));
            }
        }
    }
    found
}

/// Whether the line contains this name as a whole word. The name of a module must not be a part of
/// a longer path.
fn names(line: &str, name: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(name).any(|(at, _)| {
        let (before, after) = (&line[..at], &line[at + name.len()..]);
        let whole = if name.ends_with("::") {
            !before.ends_with("::")
        } else {
            !after.starts_with(is_word)
        };
        whole && !before.ends_with(is_word)
    })
}

pub(super) fn explanation(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for file in tree.ending(".rs") {
        let text = tree.text(file)?;
        // In our solution of the store, a mark may give the whole file to a later stage.
        let first = text.lines().find(|line| !line.starts_with("//<"));
        if !first.is_some_and(|line| line.starts_with("//! ")) {
            let what = "a file opens with `//!`: what it is about, and why";
            complaints.push(Complaint::new(file, 1, what));
        }
    }
    Ok(complaints)
}

pub(super) fn columns(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for file in &tree.files {
        if !WRAPPED.iter().any(|end| file.ends_with(end)) {
            continue;
        }
        let text = tree.text(file)?;
        let widths: Vec<usize> = if file.ends_with(".rs") {
            // The marks of an exercise are not in the lines that a learner sees.
            Source::new(&text.replace("//| ", "").replace(" //<\n", "\n")).widths()
        } else {
            text.lines().map(|line| line.chars().count()).collect()
        };
        for (i, width) in widths.into_iter().enumerate() {
            if width > ratchet::COLUMNS_MAX {
                let what = format!("{width} columns, {} allowed", ratchet::COLUMNS_MAX);
                complaints.push(Complaint::new(file, i + 1, what));
            }
        }
    }
    Ok(complaints)
}

pub(super) fn function_length(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    let mut used = Vec::new();
    for file in tree.ending(".rs") {
        for (name, line, lines) in Source::new(&tree.text(file)?).functions() {
            if lines <= ratchet::FUNCTION_LINES_MAX {
                continue;
            }
            let excuse = ratchet::LONG_FUNCTIONS
                .iter()
                .position(|(f, n, max)| *f == file && *n == name && lines <= *max);
            match excuse {
                Some(excuse) => used.push(excuse),
                None => {
                    let max = ratchet::FUNCTION_LINES_MAX;
                    let what = format!("{name} has {lines} lines of code, {max} allowed");
                    complaints.push(Complaint::new(file, line, what));
                }
            }
        }
    }
    for (i, (file, name, _)) in ratchet::LONG_FUNCTIONS.iter().enumerate() {
        if !used.contains(&i) {
            let what = format!("the exception for {name} in ratchet.rs is not needed any more");
            complaints.push(Complaint::new(file, 0, what));
        }
    }
    Ok(complaints)
}

pub(super) fn trailing_space(tree: &Tree) -> Result<Vec<Complaint>> {
    const TEXT: [&str; 7] = [".rs", ".md", ".toml", ".py", ".rb", ".sh", ".ci/run"];
    let mut complaints = Vec::new();
    for file in tree.files.iter().filter(|file| TEXT.iter().any(|end| file.ends_with(end))) {
        let text = tree.text(file)?;
        for (i, line) in text.lines().enumerate() {
            if line.ends_with([' ', '\t', '\r']) {
                complaints.push(Complaint::new(file, i + 1, "space at the end of the line"));
            }
        }
        if !text.is_empty() && !text.ends_with('\n') {
            complaints.push(Complaint::new(file, 0, "no newline at the end of the file"));
        }
    }
    Ok(complaints)
}

pub(super) fn facade(tree: &Tree) -> Result<Vec<Complaint>> {
    let file = "crates/splitbrain/src/lib.rs";
    let exported = exported(&Source::new(&tree.text(file)?).code());
    // A function and a module may share a name.
    let names: BTreeSet<&String> = exported.iter().collect();
    let (count, max) = (names.len(), ratchet::FACADE_NAMES_MAX);
    let mut complaints = Vec::new();
    if count > max {
        let what = format!("{count} names, {max} allowed: {}", exported.join(" "));
        complaints.push(Complaint::new(file, 0, what));
    }
    if exported.iter().any(|name| name == "*") {
        complaints.push(Complaint::new(file, 0, "the facade names what it exports: no `*`"));
    }
    Ok(complaints)
}

/// The names that the `pub use` statements of a file export.
fn exported(code: &str) -> Vec<String> {
    let mut names = Vec::new();
    for statement in code.split("pub use ").skip(1) {
        let letters: Vec<char> = statement.chars().take_while(|c| *c != ';').collect();
        let words = words(&letters);
        for (i, (at, word)) in words.iter().enumerate() {
            let after: String = letters[at + word.chars().count()..].iter().collect();
            let renamed = words.get(i + 1).is_some_and(|(_, next)| next == "as");
            if !after.trim_start().starts_with("::") && !renamed && word != "as" {
                names.push(word.clone());
            }
        }
        names.extend(letters.iter().filter(|c| **c == '*').map(char::to_string));
    }
    names
}

/// Finds product code that chooses by the name of a workload or of an object.
pub(super) fn facts(tree: &Tree) -> Result<Vec<Complaint>> {
    const CHOICES: [&str; 9] = [
        "::NAME == ",
        "::NAME.as_bytes",
        "::NAME.starts_with",
        "match W::NAME",
        "workload == \"",
        "workload.starts_with",
        "object.name == \"",
        "match object.name",
        "matches!(object.name",
    ];
    let is_product = |file: &str| {
        file.starts_with("crates/") && file.contains("/src/") && !file.contains("tests")
    };
    let mut complaints = Vec::new();
    for file in tree.ending(".rs").filter(|file| is_product(file)) {
        let text = tree.text(file)?;
        for (number, line) in (1..).zip(text.lines().take_while(|line| *line != "mod tests {")) {
            if CHOICES.iter().any(|choice| line.contains(choice)) {
                let what = "declare a fact, such as a constant of the workload, and ask for that";
                complaints.push(Complaint::new(file, number, what));
            }
        }
    }
    Ok(complaints)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_authority_but_not_words_that_contain_it() {
        let check = |code: &str| taken(code).into_iter().map(|(_, name)| name).collect::<Vec<_>>();
        assert_eq!(check("use std::net::TcpStream;"), ["std::net"]);
        assert_eq!(check("let now = Instant::now();"), ["Instant"]);
        assert_eq!(check("let now = std::time::Instant::now();"), ["Instant"]);
        assert_eq!(check("thread::spawn(f)"), ["thread::"]);
        assert_eq!(check("use std::{fs, io}; fs::read(path)"), ["fs::"]);
        assert!(check("let x: Instantaneous = my_std::network;").is_empty());
        assert!(check("process: ProcessId").is_empty());
    }

    #[test]
    fn counts_the_names_of_a_facade() {
        let check = |code: &str| exported(code);
        assert_eq!(check("pub use a::{b::C, d::{E, F as G}};\nuse x::Y;"), ["C", "E", "G"]);
        assert_eq!(check("pub use a::b;\npub use c::*;"), ["b", "*"]);
        assert!(check("pub fn f() {}").is_empty());
    }
}
