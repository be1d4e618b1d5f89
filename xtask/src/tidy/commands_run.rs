//! Checks that some CI job runs every command that the user docs show.
//!
//! A command is run by a `console` block, by its page's script, or by a test that [`ELSEWHERE`]
//! quotes. The run must belong to the command's own page, because `cargo test` means something else
//! in every directory. Only a `splitbrain` command in prose may rely on another page.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use regex_lite::Regex;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::Complaint;
use crate::manual::commands::{Place, SPLITBRAIN, ShellCommand, Shown, logical_lines, shown};
use crate::manual::{script_of, user_docs};
use crate::tree::Tree;

const ELSEWHERE: &str = "tools/manual/elsewhere.toml";
/// This page's commands record how its figures were measured, which needs an idle machine.
const BENCHMARKS: &str = "docs/reference/benchmarks.md";

/// What [`ELSEWHERE`] says about a command.
#[derive(Deserialize)]
#[serde(untagged)]
enum Entry {
    /// A job, one of its source files, and the code in that file that runs the command. CI's own
    /// tests check the job's name.
    Tested(IgnoredAny, String, String),
    /// The reason why no job runs the command.
    Untested(String),
}

/// A command that a job runs for a page, or that is exempt.
struct Run<'a> {
    page: &'a str,
    command: ShellCommand,
}

pub(super) fn all_are_run(tree: &Tree) -> Result<Vec<Complaint>> {
    let (mut runs, mut missing) = (Vec::new(), Vec::new());
    for page in user_docs(tree).filter(|page| *page != BENCHMARKS) {
        for shown in shown(&tree.text(page)?) {
            match shown.place {
                Place::Console => runs.push(Run { page, command: shown.command }),
                Place::Block | Place::Inline => missing.push((page, shown)),
                Place::Output => {}
            }
        }
        if let Some(script) = script_of(tree, page) {
            let commands = checked_commands(&tree.text(script)?)?;
            runs.extend(commands.into_iter().map(|command| Run { page, command }));
        }
    }
    missing.retain(|(page, shown)| !runs.iter().any(|run| run.covers(page, shown)));

    let pages: BTreeMap<String, BTreeMap<String, Entry>> =
        toml::from_str(&tree.text(ELSEWHERE)?).context(ELSEWHERE)?;
    let (mut complaints, mut listed) = (Vec::new(), Vec::new());
    for (page, entries) in &pages {
        for (line, entry) in entries {
            let command = ShellCommand::split(line).pop().context("a key is not a command")?;
            let run = Run { page, command };
            if let Err(why) = entry.verify(tree, &run, &missing) {
                complaints.push(Complaint::new(ELSEWHERE, 0, format!("{page}: `{line}`: {why}")));
            }
            listed.push(run);
        }
    }
    missing.retain(|(page, shown)| !listed.iter().any(|run| run.covers(page, shown)));

    complaints.extend(missing.iter().map(|(page, Shown { line, command, .. })| {
        let what =
            format!("no job runs `{command}`: see \"The manual\" in docs/internals/tests.md");
        Complaint::new(page, *line, what)
    }));
    Ok(complaints)
}

/// Lists the commands whose results a page's script checks.
fn checked_commands(script: &str) -> Result<Vec<ShellCommand>> {
    let check = Regex::new(r"^\s*(?:expect \d|start) '[^']*' (.+)")?;
    let lines = logical_lines(1, script);
    let checks = lines.iter().filter_map(|(_, line)| check.captures(line));
    Ok(checks.flat_map(|check| ShellCommand::split(&check[1])).collect())
}

impl Run<'_> {
    fn covers(&self, page: &str, shown: &Shown) -> bool {
        let is_mention = shown.place == Place::Inline && shown.command.program() == SPLITBRAIN;
        (is_mention || self.page == page) && self.command.covers(&shown.command)
    }
}

impl Entry {
    fn verify(&self, tree: &Tree, run: &Run<'_>, missing: &[(&str, Shown)]) -> Result<()> {
        let is_needed =
            missing.iter().any(|(page, shown)| *page == run.page && run.covers(page, shown));
        ensure!(is_needed, "the page doesn't need this entry");

        match self {
            Self::Untested(reason) => ensure!(!reason.is_empty(), "give a reason"),
            Self::Tested(_, file, quote) => {
                ensure!(tree.text(file)?.contains(quote), "{file} doesn't contain `{quote}`");
                for option in run.command.options() {
                    ensure!(quote.contains(option), "the quoted code doesn't pass {option}");
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(page: &'static str, line: &str) -> Run<'static> {
        Run { page, command: ShellCommand::split(line).remove(0) }
    }

    #[test]
    fn only_checked_lines_of_a_script_count() {
        let script = "# expect 0 '' a\nb\nexpect 1 'c d' e \\\n--f\n  start 'g' h\n";
        let commands = checked_commands(script).unwrap();
        assert_eq!(Vec::from_iter(commands.iter().map(ToString::to_string)), ["e --f", "h"]);
    }

    #[test]
    fn only_splitbrain_in_prose_may_rely_on_another_page() {
        let covers = |line: &str, text: &str| run("a.md", line).covers("b.md", &shown(text)[0]);
        assert!(covers("splitbrain list", "`splitbrain list`"));
        assert!(!covers("splitbrain list", "```sh\nsplitbrain list\n```"));
        assert!(!covers("cargo test", "`cargo test`"));
    }

    #[test]
    fn an_entry_needs_a_true_quote_and_a_command() {
        let tree = Tree::find().unwrap();
        let missing = [("a.md", shown("`cargo run --quiet`").remove(0))];
        let problem = |page, quote: &str| {
            let entry = Entry::Tested(IgnoredAny, ".cargo/config.toml".into(), quote.into());
            let result = entry.verify(&tree, &run(page, "cargo run --quiet"), &missing);
            result.err().map(|why| why.to_string()).unwrap_or_default()
        };
        assert_eq!(problem("a.md", "run --quiet"), "");
        assert!(problem("b.md", "run --quiet").contains("doesn't need"));
        assert!(problem("a.md", "walk --quiet").contains("doesn't contain"));
        assert!(problem("a.md", "run").contains("doesn't pass --quiet"));
    }
}
