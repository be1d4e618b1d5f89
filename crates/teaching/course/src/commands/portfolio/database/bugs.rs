//! The bugs from the database's journal that its portfolio shows.

use std::cmp::Reverse;
use std::fmt::Write as _;

use anyhow::Result;
use splitbrain_term::text::plural;

use crate::commands::database::{Bug, DIFF, Database, REPORT};
use crate::commands::grading::foreign;
use crate::commands::lab::placeholders;
use crate::commands::lab::repairs::NOTE;
use crate::commands::portfolio::design_notes;
use crate::commands::portfolio::markdown::{closed, code, text};

pub(super) struct FixedBug {
    bug: Bug,
    /// The learner's words, as Markdown.
    pub(super) note: Option<String>,
    report: String,
    diff: String,
}

impl FixedBug {
    /// Those with a note come first, and then those from later milestones.
    pub(super) fn worst_first(database: &Database) -> Result<Vec<Self>> {
        let root = &database.root;
        let mut all = Vec::new();

        for bug in Bug::all(database) {
            let place = bug.directory(database).strip_prefix(root)?.to_owned();
            let read = |name| foreign::text(root, &place.join(name)).unwrap_or_default();

            let note = design_notes::whole(root, &place.join(NOTE).to_string_lossy())?;
            let note = note.map(|note| closed(placeholders::remove(&note, "").trim_matches('\n')));
            let note = note.filter(|note| note.contains(char::is_alphanumeric));

            // The learner's home directory is nobody's business.
            let report = read(REPORT).replace(&format!("{}/", root.display()), "");
            all.push(Self { bug, note, report, diff: read(DIFF) });
        }

        all.sort_by_key(|Self { bug, note, .. }| {
            Reverse((note.is_some(), bug.milestone().map(|it| it.number), bug.number))
        });
        Ok(all)
    }
}

/// Shows the first bug in full, and the notes on the others.
pub(super) fn markdown(all: &[FixedBug]) -> String {
    let [FixedBug { bug, note, report, diff }, others @ ..] = all else { return String::new() };
    let mut out = String::from_iter(note.iter().map(|note| format!("{note}\n\n")));

    let test = bug.conditions().map(|conditions| format!(", in a test where {conditions}"));
    _ = write!(out, "splitbrain reported this{}:\n\n", text(&test.unwrap_or_default()));
    out += &code("text", without_verdict(report));

    _ = write!(out, "My fix changed {}:\n\n", plural(bug.changed_lines as u64, "line"));
    out += &code("diff", diff);

    let notes = Vec::from_iter(others.iter().filter_map(|other| other.note.as_ref()));
    if !notes.is_empty() {
        out += "### Other bugs I fixed\n\n";
        out.extend(notes.iter().map(|note| format!("- {}\n", note.replace('\n', "\n  "))));
    }
    out
}

/// The first line only names the test's generated file.
fn without_verdict(report: &str) -> &str {
    let rest = report.strip_prefix("✗ ").and_then(|report| report.split_once('\n'));
    rest.map_or(report, |(_, rest)| rest.trim_start_matches('\n'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab::paths;

    #[test]
    fn a_described_bug_comes_before_one_from_a_later_milestone() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database { root: directory.path().into() };
        let write = |number: u32, name: &str, text: &str| {
            let file = format!("milestones/bugs/{number}/{name}");
            paths::write(&directory.path().join(file), text).unwrap();
        };
        let order = || {
            let bugs = FixedBug::worst_first(&database).unwrap();
            Vec::from_iter(bugs.iter().map(|fixed| fixed.bug.number))
        };

        for (number, test) in [(1, "kills"), (2, "splits"), (3, "power-cuts")] {
            let rest = "format_version = 1\nfinding = 'f'\nsentence = 's'\nchanged_lines = 1";
            write(number, "bug.toml", &format!("test = '{test}'\n{rest}"));
        }
        write(3, NOTE, "TODO: explain");
        assert_eq!(order(), [2, 3, 1]);

        write(1, NOTE, "I never flushed the buffer.");
        assert_eq!(order(), [1, 2, 3]);
    }
}
