//! Leads from a solved exercise to whatever comes next, which may be outside of `watch`.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::commands::database::Database;
use crate::commands::lab::Lab;
use crate::commands::progress::route;
use crate::commands::{analysis, say};
use crate::folder::Folder;
use crate::learning_path::{self, Stop};
use crate::project::STORE;
use crate::tracks::Track;

const NEW_DATABASE: &str = "\
You will build your own database, starting from 'cargo new'. Choose a name for it, and run this in \
your lab:

  splitbrain init --database ../mydb

If you would rather fill in our design, run 'splitbrain watch store' instead.
";

/// The sentence that says what the key `n` does after `current`.
pub(super) fn invitation(lab: &Lab, current: &Folder, next: Option<Stop>) -> String {
    match next {
        Some(Stop::Lesson(next)) => to_lesson(route::path(lab), current, next),
        Some(Stop::Milestone(next)) => format!("Press n for your own database: {}.", next.title),
        Some(Stop::Shift(index)) if route::shift(lab, index).is_some() => {
            "Press n to resume your shift.".into()
        }
        Some(Stop::Shift(_)) => "Press n to go on call for a live outage.".into(),
        Some(Stop::Analysis) => "Press n to find a bug in real software.".into(),
        None => format!(
            "That was the last {}. Run 'splitbrain report' to create your portfolio.",
            current.kind.texts.noun
        ),
    }
}

/// Replaces this process with `splitbrain watch shift`. A shift handles Ctrl-C in its own way, so
/// it must not inherit this command's signal handlers.
pub(super) fn start_shift(splitbrain: &Path) -> Result<u8> {
    Err(Command::new(splitbrain).args(["watch", "shift"]).exec())
        .with_context(|| format!("failed to start {}", splitbrain.display()))
}

/// Replaces this process with `splitbrain` in the database's repository, or says how to create it.
pub(super) fn start_milestone(lab: &Lab, splitbrain: &Path) -> Result<u8> {
    let Some(database) = Database::of(lab) else {
        say(NEW_DATABASE)?;
        return Ok(0);
    };

    Err(Command::new(splitbrain).current_dir(&database.root).exec())
        .with_context(|| format!("failed to start {}", splitbrain.display()))
}

/// Lists the libraries that the learner can test.
pub(super) fn start_analysis() -> Result<u8> {
    analysis::offer()
}

fn to_lesson(path: learning_path::Path, current: &Folder, next: &Folder) -> String {
    let is_on_path = path.position(current).is_some() && path.position(next).is_some();
    if next.stage().is_some() && current.stage().is_none() {
        format!("Press n for the project: {STORE}/README.md.")
    } else if is_on_path || Track::of(current).has(next.name) {
        format!("Press n for the next {}: {}.", next.kind.texts.noun, next.name)
    } else {
        format!("Press n to continue with {}, or l for the full list.", next.name)
    }
}
