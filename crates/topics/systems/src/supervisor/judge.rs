//! Judges a supervisor by the first step in which it differs from the model.
//!
//! RULES       `SUPERVISOR-INTENSITY`  it gives up too early, or goes on too long.
//!             `SUPERVISOR-NEEDLESS`   it starts or stops a child that it should leave alone.
//!             `SUPERVISOR-MISSED`     it leaves out a start or a stop.
//!             `SUPERVISOR-ORDER`      it does the right things in another order.

use splitbrain::task::Finding;
use splitbrain_term::text::plural;

use super::life::{Action, Life, take};
use super::model::{self, Step};
use super::spec::Spec;

pub(super) fn check(life: &Life, done: &[Vec<Action>]) -> Option<Finding> {
    let steps = model::steps(life);
    let (at, done) = first_difference(&steps, done)?;
    let (id, what) = mistake(&life.spec, &steps[at], done);
    Some(Finding::new(id, format!("at {}s, the supervisor {what}", steps[at].second)))
}

/// The number of the first wrong step, and what was done in it.
pub(super) fn first_difference<'a>(
    steps: &[Step],
    done: &'a [Vec<Action>],
) -> Option<(usize, &'a [Action])> {
    let mut done = (0..steps.len()).map(|at| (at, done.get(at).map_or(&[][..], Vec::as_slice)));
    done.find(|(at, done)| steps[*at].actions != *done)
}

fn mistake(spec: &Spec, step: &Step, done: &[Action]) -> (&'static str, String) {
    let gives_up = done.contains(&Action::GiveUp);
    if gives_up != step.actions.contains(&Action::GiveUp) {
        let does = if gives_up { "gives up" } else { "continues" };
        let restarts = plural(step.restarts.len() as u64, "restart");
        let Spec { intensity, period, .. } = spec;
        let why = format!("that is {restarts} within {period}s (the limit is {intensity})");
        return ("SUPERVISOR-INTENSITY", format!("{does}, though {why}"));
    }
    let is_failure = |action: &&Action| matches!(action, Action::FailedStart(_));
    let failures = |actions: &[Action]| actions.iter().filter(is_failure).count();
    if gives_up && failures(done) < failures(&step.actions) {
        return ("SUPERVISOR-INTENSITY", "gives up, though another restart is allowed".into());
    }
    let words = |action: &Action| {
        let (verb, child) = match action {
            Action::Start(child) | Action::FailedStart(child) => ("start", child),
            Action::Stop(child) => ("stop", child),
            Action::GiveUp => return "give up".into(),
        };
        format!("{verb} the {:?} child {child}", spec.children[*child]).to_lowercase()
    };
    let again = |action, list: &[Action]| if list.contains(action) { " again" } else { "" };
    let mut left = step.actions.clone();
    if let Some(extra) = done.iter().find(|action| !take(&mut left, action)) {
        let what = format!("has no reason to {}{}", words(extra), again(extra, &step.actions));
        return ("SUPERVISOR-NEEDLESS", what);
    }
    if let Some(missed) = left.first() {
        return ("SUPERVISOR-MISSED", format!("does not {}{}", words(missed), again(missed, done)));
    }
    let differing = step.actions.iter().zip(done).find(|(due, done)| due != done);
    let (due, early) = differing.expect("the lists differ, and have the same actions");
    ("SUPERVISOR-ORDER", format!("must {due} first and then {early}"))
}
