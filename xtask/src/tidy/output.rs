//! Checks that the `system.toml` commands print and save text only through the redactor.

use anyhow::Result;

use super::Complaint;
use crate::tree::Tree;

const BYPASSES: [&str; 10] = [
    "File::create",
    "OpenOptions",
    "eprint",
    "fs::write(",
    "io::stderr()",
    "io::stdout()",
    "print!",
    "println!",
    "splitbrain_term::show_status",
    "splitbrain_term::write_",
];

/// The files that may bypass it, by the start of their paths.
const EXCEPTIONS: [&str; 10] = [
    "crates/services/stack-run/src/output.rs",
    // The programs' own disks and terminals, and the private caches.
    "crates/services/stack-run/src/backend/",
    "crates/services/stack-run/src/runner/setup_cache.rs",
    "crates/services/stack-run/src/runner/test_cache.rs",
    // What the user's own shell command prints.
    "crates/services/stack/src/commands/replay/shell.rs",
    // The binary trace, which is made from the redacted record.
    "crates/services/stack/src/report/files.rs:trace_file::write",
    // The private backup of a visit.
    "crates/services/stack-init/src/client/visit/journal.rs",
    "crates/services/stack/src/testing.rs",
    // The user's own files, which must keep the secrets that the user put there.
    "crates/services/stack-init/src/files.rs",
    "crates/services/stack/src/commands/replay/accept.rs:fs::write",
];

pub(super) fn one_exit(tree: &Tree) -> Result<Vec<Complaint>> {
    let is_product =
        |file: &&str| file.starts_with("crates/services/stack") && !file.contains("tests");
    let mut complaints = Vec::new();
    for file in tree.ending(".rs").filter(is_product) {
        let text = tree.text(file)?;
        let code = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for (number, line) in (1..).zip(code.lines()) {
            let place = format!("{file}:{}", line.trim_start());
            if bypasses(line) && !EXCEPTIONS.iter().any(|start| place.starts_with(start)) {
                let advice = "use splitbrain_stack_run::output, which redacts secrets";
                complaints.push(Complaint::new(file, number, advice));
            }
        }
    }
    Ok(complaints)
}

fn bypasses(line: &str) -> bool {
    let is_import = line.starts_with("use splitbrain_term::{")
        && ["write_", "show_status"].iter().any(|name| line.contains(name));
    is_import || BYPASSES.iter().any(|call| line.contains(call) && !line.contains("is_terminal"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_writing_is_a_bypass() {
        assert!(bypasses("use splitbrain_term::{nearest, write_out};"));
        assert!(bypasses("    fs::write(path, text)?;"));
        assert!(!bypasses("    let is_watched = io::stdout().is_terminal();"));
    }
}
