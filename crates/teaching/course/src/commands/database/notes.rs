//! `splitbrain note` in a database's repository.

use anyhow::Result;
use splitbrain_checkers::show::title;

use super::Database;
use super::journal::Bug;
use crate::commands::note::{Fix, Note};
use crate::milestones::{Milestone, Test};

impl Database {
    /// Adds a sentence to the note on a bug fix, or lists the fixes.
    pub fn note(&self, options: &Note) -> Result<u8> {
        let fix = |bug: Bug| Fix {
            number: bug.number,
            directory: bug.directory(self),
            place: bug.milestone().map_or(&bug.test, |milestone| &milestone.name).clone(),
            symptom: bug.symptom(),
            sentence: bug.sentence,
            is_worth_a_note: true,
        };

        options.run(&self.root, &Vec::from_iter(Bug::all(self).into_iter().map(fix)))
    }
}

impl Bug {
    /// The milestone that found it, unless its test no longer exists.
    pub(crate) fn milestone(&self) -> Option<&'static Milestone> {
        Test::named(&self.test).map(|(milestone, _)| milestone)
    }

    /// What the test does, such as "each server is down for seven seconds".
    pub(crate) fn conditions(&self) -> Option<&'static str> {
        Test::named(&self.test).map(|(_, test)| test.about.as_str())
    }

    fn symptom(&self) -> String {
        title(&self.finding).map_or_else(|| format!("the test {} failed", self.test), Into::into)
    }
}
