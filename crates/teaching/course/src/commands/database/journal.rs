//! The bugs that the learner has fixed, each in a directory such as `milestones/bugs/3`.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::Database;
use super::failure::Failure;
use super::sources::Sources;
use crate::commands::lab::{diff, paths};

const DIRECTORY: &str = "milestones/bugs";
const FILE: &str = "bug.toml";
pub(crate) const REPORT: &str = "report.txt";
pub(crate) const DIFF: &str = "change.diff";

/// A larger change builds a feature, rather than fixing a bug.
const CHANGED_LINES_MAX: usize = 80;

#[derive(Serialize, Deserialize)]
pub(crate) struct Bug {
    format_version: u32,
    /// The name of the test that found it.
    pub(crate) test: String,
    pub(crate) finding: String,
    pub(crate) sentence: String,
    pub(crate) changed_lines: usize,
    /// The name of its directory.
    #[serde(skip)]
    pub(crate) number: u32,
}

impl Bug {
    /// The bugs in the order in which they were fixed.
    pub(crate) fn all(database: &Database) -> Vec<Self> {
        let read = |number| {
            let file = directory(database, number).join(FILE);
            let bug = toml::from_str(&splitbrain_runner::read_text(&file).ok()?).ok()?;
            Some(Self { number, ..bug })
        };

        numbers(database).into_iter().filter_map(read).collect()
    }

    /// Records that this code no longer has the failure, if a small change has done that.
    pub(super) fn record(
        database: &Database,
        failure: Failure,
        code: &Sources,
    ) -> Result<Option<Self>> {
        let Some((finding, sentence)) = failure.finding else { return Ok(None) };
        let (change, changed_lines) =
            diff::of_files(&failure.code.publishable(), &code.clone().publishable());
        if !(1..=CHANGED_LINES_MAX).contains(&changed_lines) {
            return Ok(None);
        }

        let number = numbers(database).last().map_or(1, |last| last.saturating_add(1));
        let test = failure.test;
        let bug = Self { format_version: 1, test, finding, sentence, changed_lines, number };

        // The commands at the end of a report only work while its run is kept.
        let report = failure.report.lines().filter(|line| !line.starts_with("  splitbrain "));
        let report = String::from_iter(report.flat_map(|line| [line, "\n"]));

        let directory = bug.directory(database);
        paths::write(&directory.join(REPORT), report)?;
        paths::write(&directory.join(DIFF), change)?;
        paths::write(&directory.join(FILE), toml::to_string(&bug)?)?;
        Ok(Some(bug))
    }

    pub(crate) fn directory(&self, database: &Database) -> PathBuf {
        directory(database, self.number)
    }
}

fn directory(database: &Database, number: u32) -> PathBuf {
    database.root.join(DIRECTORY).join(number.to_string())
}

fn numbers(database: &Database) -> Vec<u32> {
    let entries = fs::read_dir(database.root.join(DIRECTORY)).into_iter().flatten().flatten();
    let mut numbers =
        Vec::from_iter(entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()));

    numbers.sort_unstable();
    numbers
}
