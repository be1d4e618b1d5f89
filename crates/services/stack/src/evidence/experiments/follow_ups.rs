//! Picks the faults to repeat on their own, because the rest of their run may have hidden a bug.
//!
//! The next write often repairs what a fault has damaged, such as a cache entry. And a test that
//! one fault has interrupted cannot notice that another one lost its job. Each follow-up costs a
//! whole run, so only a few faults qualify.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, Probe, Recipe};
use splitbrain_stack_run::record::{EntryKind, Record};
use splitbrain_stack_run::run::{RunResult, Warning};

/// The most runs for errors that a service hid from its client, and for any others.
const HIDDEN_MAX: usize = 6;
const OTHERS_MAX: usize = 1;
/// The most runs for faults in background work.
const BACKGROUND_MAX: usize = 3;
/// A retry is expected within this many calls.
const RETRY_WINDOW: usize = 500;

#[derive(Default)]
pub(crate) struct FollowUps {
    /// For each kind of call, whether its client saw an error, and a run whose clients stop early.
    early_stops: BTreeMap<String, (bool, Recipe)>,
    /// Blocking calls sort first, because they are the most likely to take a job from a queue.
    background: BTreeMap<(bool, String), Recipe>,
}

impl FollowUps {
    pub(crate) fn add(&mut self, system: &System, result: &RunResult) {
        let RunResult { recipe, record, warnings, fired, .. } = result;
        let has_checks = system.checks.iter().any(|it| it.host.is_some());
        let may_have_missed_job =
            fired.len() > 1 && warnings.keys().any(|it| matches!(it, Warning::Interrupted(_)));
        for entry in &record.entries {
            let EntryKind::Fault { fault, call: Some(id), .. } = entry.kind else { continue };
            let (fault, call) = (recipe.fault(fault), &record.calls[id]);
            let is_brief =
                fault.duration() <= system.longest_fault && fault.kind != FaultKind::Blackhole;
            if !is_brief
                || call.has_succeeded()
                || !call.is_durable_write()
                || !system.program(call.from).is_service()
            {
                continue;
            }
            let request = &record.calls[record.root(id)];
            let is_reported = call.parent.is_some() && !request.has_succeeded();
            let is_background = !is_reported && request.ended <= call.ended;
            if may_have_missed_job && is_background {
                let key = (!call.is_blocking, fault.location().into());
                // A worker can only lose a job that it has taken.
                if !self.background.contains_key(&key)
                    || call.is_blocking && call.response.is_some()
                {
                    self.background.insert(key, alone(recipe, fault, 2));
                }
            }
            if has_checks
                && self.early_stops.get(fault.location()).is_none_or(|it| it.0 && !is_reported)
                && was_abandoned(record, id)
            {
                // There has to be an earlier value that can go stale.
                let recipe = Recipe { stops_clients: true, ..alone(recipe, fault, 3) };
                self.early_stops.insert(fault.location().into(), (is_reported, recipe));
            }
        }
    }

    pub(crate) fn recipes(self, is_out_of_time: bool) -> impl Iterator<Item = Recipe> {
        let (others, hidden): (Vec<_>, Vec<_>) =
            self.early_stops.into_values().partition(|it| it.0);
        let others = others.into_iter().take(if is_out_of_time { 0 } else { OTHERS_MAX });
        let early_stops = hidden.into_iter().take(HIDDEN_MAX).chain(others).map(|it| it.1);
        early_stops.chain(self.background.into_values().take(BACKGROUND_MAX))
    }
}

/// Whether a failed call had no effect, and was not retried.
fn was_abandoned(record: &Record, id: CallId) -> bool {
    let call = &record.calls[id];
    let has_arrived = call.response.is_some() && call.outcome().is_none();
    let mut later = record.calls.iter().skip(id.0).take(RETRY_WINDOW);
    !has_arrived
        && !later.any(|it| it.parent == call.parent && it.text == call.text && it.has_succeeded())
}

/// A short run with only this fault, at the nth call of its kind.
fn alone(recipe: &Recipe, fault: &Fault, nth: u32) -> Recipe {
    let mut only = Fault { episode: 0, full_load: false, ..fault.clone() };
    only.nth_mut().into_iter().for_each(|it| *it = nth);
    Recipe { faults: vec![only], probe: Probe::Nothing, ..recipe.clone() }
}
