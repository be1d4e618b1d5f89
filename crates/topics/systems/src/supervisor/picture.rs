//! The picture of a life: a row for each step, with the children that run and the restarts that
//! count.

use splitbrain_term::text::wrapped;

use super::judge::first_difference;
use super::life::{Action, Life};
use super::model::{self, Step};
use super::spec::{Reason, Spec};

/// The number of steps for which a screen has room.
const STEPS_MAX: usize = 4;

/// After a panic, nothing is known of what was `done`.
pub(super) fn lines(life: &Life, done: Option<&[Vec<Action>]>, columns: usize) -> Vec<String> {
    let Spec { strategy, children, intensity, period } = &life.spec;
    let names = children.iter().enumerate().map(|(at, restart)| format!("{at} {restart:?}"));
    let head = format!("{strategy:?}, intensity {intensity}, period {period}s");
    let mut lines = wrapped(&format!("{head}; children: {}", list(names)), columns - 2, 2);
    let steps = model::steps(life);
    let wrong = done.and_then(|done| first_difference(&steps, done));
    let end = wrong.map_or(steps.len(), |(at, _)| at + 1);
    let first = end.saturating_sub(STEPS_MAX);
    lines.push(if first > 0 { format!("(earlier steps: {first})") } else { String::new() });
    let width = children.len().max(8);
    lines.push(format!("  time  {:width$}  restarts  event", "must run"));
    for (at, step) in steps.iter().enumerate().take(end).skip(first) {
        let running: String = step.running.iter().map(|it| if *it { '●' } else { '·' }).collect();
        let restarts = format!("{} of {intensity}", step.restarts.len());
        let event = if at == 0 { "the supervisor starts".into() } else { event(step) };
        lines.push(format!("{:>5}s  {running:width$}  {restarts:8}  {event}", step.second));
    }
    if let Some((at, done)) = wrong {
        for (label, actions) in [("✓ right:", &*steps[at].actions), ("✗ yours:", done)] {
            let actions = list(actions.iter().map(Action::to_string));
            lines.extend(wrapped(&format!("{label} {actions}"), columns - 2, 2));
        }
    }
    lines
}

fn event(step: &Step) -> String {
    let exits = step.exits.iter().map(|(child, reason)| match reason {
        Reason::Normal => format!("{child} exits normally"),
        Reason::Shutdown => format!("{child} shuts down"),
        Reason::Crash => format!("{child} crashes"),
    });
    let failures = step.actions.iter().filter_map(|action| match action {
        Action::FailedStart(child) => Some(format!("{child} fails to start")),
        _ => None,
    });
    list(exits.chain(failures))
}

fn list(items: impl Iterator<Item = String>) -> String {
    items.reduce(|list, item| list + ", " + &item).unwrap_or_else(|| "none".into())
}
