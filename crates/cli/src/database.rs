//! The commands that mean something else in the repository of a learner's own database.

use anyhow::Result;
use splitbrain_course::commands::{Consent, Database};

use crate::args::Command;

pub(crate) const MISPLACED_SEED: &str =
    "--seed is for 'watch shift' in a lab, or 'watch interview' in your database's repository";

/// Returns `None` outside such a repository, and for any other command.
pub(crate) fn run(command: Option<&Command>) -> Option<Result<u8>> {
    let database = Database::here()?;

    Some(match command {
        None => database.approve(Consent::default()).and_then(|()| database.watch(None)),
        Some(Command::Watch { exercise: Some(name), seed }) if name == Database::INTERVIEW => {
            database.interview(*seed)
        }
        Some(Command::Watch { exercise, seed: None }) => database.watch(exercise.as_deref()),
        Some(Command::Check(check))
            if !check.list_models && Database::are_milestones(&check.files) =>
        {
            database.check(&check.files, check.all, check.json)
        }
        Some(Command::Note(options)) => database.note(options),
        Some(Command::Hint { .. }) => database.hint(),
        Some(Command::List { filter: None } | Command::Progress) => database.list(),
        Some(_) => return None,
    })
}
