//! The failures that have not been fixed yet, and their hints.
//!
//! The next check starts with the run that failed. Once its test passes, the journal gets the fix.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::Database;
use super::simulation::Outcome;
use super::sources::Sources;
use crate::commands::lab::paths;
use crate::milestones::Test;

const FILE: &str = ".splitbrain/failures.json";

const NO_FAILURE: &str = "There is no failing test. Run 'splitbrain check' first.\n";

const START_HINT: &str = "Your program has to read the options in milestones/README.md, listen on \
                          the address after --listen, and keep running. Try that command line \
                          with 'cargo run'.\n";

/// At most one failure for each test, with the latest at the end.
#[derive(Serialize, Deserialize, Default)]
pub(super) struct Failures(Vec<Failure>);

#[derive(Serialize, Deserialize, Default)]
#[serde(default)]
pub(super) struct Failure {
    pub(super) test: String,
    pub(super) seed: u64,
    /// The directory of the shrunk run, if a correct server has to pass that too.
    pub(super) run: Option<String>,
    /// The finding's ID and its sentence, unless the server did not start.
    pub(super) finding: Option<(String, String)>,
    pub(super) report: String,
    pub(super) code: Sources,
    /// How many hints the learner has seen.
    hints: usize,
}

/// Returns the hints so far and one more, and remembers that.
pub(super) fn next_hint(database: &Database) -> Result<String> {
    let mut failures = Failures::load(database);
    let Some(failure) = failures.0.last_mut() else { return Ok(NO_FAILURE.into()) };
    let Some((_, test)) = Test::named(&failure.test) else { return Ok(NO_FAILURE.into()) };

    if failure.report.starts_with("error: ") {
        return Ok(START_HINT.into());
    }

    let count = test.hints.len();
    failure.hints = count.min(failure.hints + 1);
    let hints = (1..).zip(&test.hints[..failure.hints]);
    let hints = Vec::from_iter(hints.map(|(nth, hint)| format!("Hint {nth} of {count}: {hint}\n")));

    failures.save(database)?;
    Ok(hints.join("\n"))
}

impl Failures {
    /// The file only saves time, so one that cannot be read counts as empty.
    pub(super) fn load(database: &Database) -> Self {
        let text = fs::read_to_string(Self::file(database)).unwrap_or_default();
        serde_json::from_str(&text).unwrap_or_default()
    }

    pub(super) fn save(&self, database: &Database) -> Result<()> {
        paths::replace(&Self::file(database), &serde_json::to_string(self)?).map(drop)
    }

    pub(super) fn of(&self, test: &Test) -> Option<&Failure> {
        self.0.iter().find(|failure| failure.test == test.name)
    }

    pub(super) fn remove(&mut self, test: &Test) -> Option<Failure> {
        let position = self.0.iter().position(|failure| failure.test == test.name)?;
        Some(self.0.remove(position))
    }

    /// Returns the failure that it replaces.
    pub(super) fn add(
        &mut self,
        test: &Test,
        outcome: &Outcome,
        code: &Sources,
    ) -> Option<Failure> {
        let Outcome { verdict, report } = outcome;
        let earlier = self.remove(test);

        self.0.push(Failure {
            test: test.name.clone(),
            seed: verdict.seed.unwrap_or(0),
            run: verdict.run.clone().filter(|_| verdict.violates_safety()),
            finding: verdict.findings.first().map(|it| (it.id.clone(), it.sentence.clone())),
            report: report.clone(),
            code: code.clone(),
            hints: earlier.as_ref().map_or(0, |earlier| earlier.hints),
        });
        earlier
    }

    fn file(database: &Database) -> PathBuf {
        database.root.join(FILE)
    }
}
