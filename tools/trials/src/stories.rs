//! The trial of the stories: the story of a planted bug should show the handler that its patch has
//! changed.
//!
//! IDEA        The saved recipe runs with the copy and with the correct node. Both runs are equal
//!             up to the first step in which the patch has an effect: another state, message or
//!             timer. The events that a screen selects may show this very step, or another
//!             step of the same handler.
//! CAVEATS     A story can show the handler and still not explain the bug, and the other way round.

use std::path::Path;

use splitbrain_core::{Cited, EventId, EventKind, Trace};
use splitbrain_report::{CAUSES, Story, evidence, first_differing_step, step_of};
use splitbrain_sim::{Detail, add_state_changes};

use crate::node::{Tried, saved};

/// The story shows the first step that differs, or a message that this step has sent.
pub const STEP: &str = "shows the step";
/// The story shows another step of the same handler, or a message that such a step has sent.
pub const HANDLER: &str = "shows the handler";

/// What the story shows of the patch's effect. The driver decides whether all stories together show
/// enough.
pub(crate) fn shows_the_patch(
    node: &Tried<'_>,
    original: &Tried<'_>,
    file: &Path,
) -> Result<String, String> {
    let recipe = saved(file)?;
    let run = node.run(&recipe, Detail::Full);
    let wrong = run.trace.as_ref().expect("it was asked for");
    let mut right = original.run(&recipe, Detail::Full).trace.expect("it was asked for");
    let has_changes = |trace: &Trace| trace.state_changes().next().is_some();
    if has_changes(wrong) && !has_changes(&right) {
        add_state_changes(original.subject(), &recipe, &mut right);
    }
    let Some((step, handler)) = first_differing_step(wrong, &right) else {
        return Ok("shows nothing".into());
    };
    let story = Story::tell(&evidence(wrong, &run.verdict, &recipe), CAUSES);
    let shown: Vec<_> = story.lines.iter().flat_map(|it| steps_shown(wrong, it.event)).collect();
    let shows = if shown.iter().any(|(id, _)| *id == step) {
        STEP
    } else if shown.iter().any(|(_, name)| *name == handler) {
        HANDLER
    } else {
        "shows nothing of"
    };
    Ok(format!("{shows} {handler}"))
}

/// The steps that a line of a story shows: the step of its event, the step that has sent a
/// delivered message or queued a sent one, and the restart after a crash.
fn steps_shown(trace: &Trace, id: EventId) -> impl Iterator<Item = (EventId, &str)> {
    let event = trace.events[id.index()];
    let other = match event.kind {
        EventKind::Deliver { .. } => event.cause,
        EventKind::Send { .. } => {
            trace.citations().find(|it| it.cited == Cited::Queued(id)).map(|it| it.handler)
        }
        EventKind::Crash { .. } => (id.0..)
            .zip(&trace.events[id.index()..])
            .find(|(_, later)| later.lane == event.lane && later.kind == EventKind::Start)
            .map(|(at, _)| EventId(at)),
        _ => None,
    };
    [Some(id), other].into_iter().flatten().filter_map(|id| step_of(trace, id))
}
