//! The learner's progress along the default path, with one row for each stop.

use std::fmt::Write as _;

use splitbrain_search::grade::Medal;

use super::{NAME_WIDTH, columns, entry, star};
use crate::commands::lab::Lab;
use crate::commands::progress::route::{self, Route};
use crate::learning_path::Stop;
use crate::project::{STORE, Stage};

/// The whole path, in which each stage of the store takes a single row.
pub(crate) fn table(lab: &Lab) -> String {
    let path = route::path(lab);
    let mut text = format!("  The path (about {} hours)\n", path.hours());
    let stage = |stop: &Stop| stop.lesson()?.stage();
    let number = |stop: &Stop| stage(stop).map(|stage| stage.number);
    let in_same_stage = |a: &Stop, b: &Stop| number(a).is_some() && number(a) == number(b);
    for group in path.stops().chunk_by(in_same_stage) {
        let mut lessons = group.iter().filter_map(|stop| stop.lesson());
        let is_current = lessons.any(|folder| folder.name == lab.state.current);
        let marker = if is_current { '>' } else { ' ' };
        let row = match stage(&group[0]) {
            Some(stage) => stage_row(lab, stage),
            None => row(lab, group[0]),
        };
        _ = writeln!(text, "{marker} {row}");
    }
    text
}

/// One line about a stop.
pub(crate) fn row(lab: &Lab, stop: Stop) -> String {
    let (stars, name, title) = match stop {
        Stop::Lesson(folder) => return entry(lab, folder),
        Stop::Milestone(milestone) => {
            let stars = if route::is_open(lab, stop) { "..." } else { "***" };
            let name = format!("your database, {}", milestone.number);
            return columns(stars, &name, NAME_WIDTH, milestone.minutes, &milestone.title);
        }
        Stop::Shift(index) => return shift_row(lab, index),
        Stop::Analysis if route::is_open(lab, stop) => ("...", "analysis", "Find a real bug"),
        Stop::Analysis => ("***", "analysis", "Find a real bug"),
    };
    columns(stars, name, NAME_WIDTH, stop.minutes(), title)
}

/// The command that continues the path.
pub(super) fn next_command(lab: &Lab) -> String {
    let start = lab.current().ok().and_then(|folder| Route::Path.position(lab, folder));

    match route::open_stops(lab, start.unwrap_or(0)).first() {
        Some(stop) => format!("  Next on the path: {}\n", route::command(lab, *stop)),
        None => "  The path is complete. To create your portfolio: splitbrain report\n".into(),
    }
}

fn shift_row(lab: &Lab, index: usize) -> String {
    let minutes = Stop::Shift(index).minutes();
    let Some(shift) = route::shift(lab, index) else {
        return columns("...", "shift", NAME_WIDTH, minutes, "Go on call for a live outage");
    };
    let title = if shift.is_ended() {
        "Go on call for a live outage"
    } else {
        "Resume it: splitbrain watch shift"
    };
    columns(&shift.stars(), &format!("shift {}", shift.seed), NAME_WIDTH, minutes, title)
}

/// A stage has a medal if all of its required steps have it.
fn stage_row(lab: &Lab, stage: &Stage) -> String {
    let weakest = |medal| {
        let stars = Vec::from_iter(stage.required().map(|step| star(lab, step, medal)));
        ['.', 'o'].into_iter().find(|weak| stars.contains(weak)).unwrap_or('*')
    };
    let stars = String::from_iter(Medal::ALL.map(weakest));
    let minutes = stage.steps.iter().map(|step| step.settings.minutes).sum();
    let done = stage.steps.iter().filter(|step| lab.is_done(step)).count();
    let state = if lab.is_ours(stage) {
        "our version".into()
    } else {
        format!("{done}/{} steps", stage.steps.len())
    };
    let title = format!("{} ({state})", stage.result.as_ref().unwrap_or(&stage.title));
    columns(&stars, &format!("{STORE}, stage {}", stage.number), NAME_WIDTH, minutes, &title)
}
