//! Repeats a failed run without one of its faults, to find the faults that the failure needs.
//!
//! IDEA        A recipe lists its faults, and each link and node has random values of its own: if
//!             one fault is taken out, everything else happens as before. If the node then
//!             survives, that fault was a cause of the failure.

use serde::{Deserialize, Serialize};
use splitbrain_core::{DropReason, EventKind, MessageId, Ratio, Trace};
use splitbrain_sim::{Detail, Recipe, RecipeError, Sent, Subject, run};

/// The result of a run without one of its faults.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Without {
    /// The fault that was taken out: an injected fault, or the loss or the copies of messages.
    pub what: String,
    /// The id of the finding that remains. `None` means that the run fails only with this fault.
    pub finding: Option<String>,
}

/// Runs the recipe without each of its faults, one at a time.
///
/// # Errors
/// When the recipe cannot be run.
pub fn what_if(subject: &dyn Subject, recipe: &Recipe) -> Result<Vec<Without>, RecipeError> {
    let mut tried = Vec::new();
    let mut without = |what: String, recipe: &Recipe| -> Result<(), RecipeError> {
        let verdict = run(subject, recipe, Detail::Verdict)?.verdict;
        let finding = verdict.findings.first().map(|finding| finding.id.to_string());
        tried.push(Without { what, finding });
        Ok(())
    };
    for (at, injection) in recipe.faults.iter().enumerate() {
        let mut calmer = recipe.clone();
        calmer.faults.remove(at);
        without(injection.fault.to_string(), &calmer)?;
    }
    let trace = run(subject, recipe, Detail::Full)?.trace.unwrap_or_default();
    let is_loss = |kind| match kind {
        EventKind::Drop { to, message, reason: DropReason::Loss } => Some((to, message)),
        _ => None,
    };
    let is_copy = |kind| match kind {
        EventKind::Duplicate { to, message } => Some((to, message)),
        _ => None,
    };
    for (at, sent) in recipe.config.links.lost.iter().enumerate() {
        let mut calmer = recipe.clone();
        calmer.config.links.lost.remove(at);
        let what = named(&trace, sent, &recipe.config.links.lost, is_loss);
        without(format!("the loss of {what}"), &calmer)?;
    }
    for (at, sent) in recipe.config.links.doubled.iter().enumerate() {
        let mut calmer = recipe.clone();
        calmer.config.links.doubled.remove(at);
        let what = named(&trace, sent, &recipe.config.links.doubled, is_copy);
        without(format!("the duplicate of {what}"), &calmer)?;
    }
    let by_chance = |named: &[Sent], strikes: fn(EventKind) -> Option<(u16, MessageId)>| {
        named.is_empty() && trace.events.iter().any(|event| strikes(event.kind).is_some())
    };
    if by_chance(&recipe.config.links.lost, is_loss) {
        let mut calmer = recipe.clone();
        (calmer.config.links.loss, calmer.config.links.burst) = (Ratio::NEVER, None);
        without("randomly lost messages".into(), &calmer)?;
    }
    if by_chance(&recipe.config.links.doubled, is_copy) {
        let mut calmer = recipe.clone();
        calmer.config.links.duplicate = Ratio::NEVER;
        without("messages that arrive twice".into(), &calmer)?;
    }
    Ok(tried)
}

/// `Vote from n2 to n1`: the name of a message that the recipe loses or copies. `after` is the
/// number of earlier messages on the link. The trace has the lost messages of a link in the order
/// of this number, and the copied ones, too. So the position of this message among them identifies
/// it.
fn named(
    trace: &Trace,
    sent: &Sent,
    all: &[Sent],
    strikes: fn(EventKind) -> Option<(u16, MessageId)>,
) -> String {
    let Sent { from, to, after } = *sent;
    let before = all.iter().filter(|it| (it.from, it.to) == (from, to) && it.after < after).count();
    let here = trace.events.iter().filter(|event| event.lane == from.0);
    let message = here
        .filter_map(|event| strikes(event.kind))
        .filter(|(receiver, _)| *receiver == to.0)
        .nth(before)
        .map_or("a message", |(_, message)| trace.message(message).0);
    format!("{message} from {from} to {to}")
}
