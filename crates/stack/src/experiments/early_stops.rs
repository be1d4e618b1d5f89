//! Picks the faults to repeat in runs whose clients stop right afterwards.
//!
//! In an ordinary run, the next write often repairs what a fault has damaged, such as a cache
//! entry. Each fault needs a run of its own, so only calls that were never made up for qualify.

use std::collections::BTreeMap;

use crate::config::System;
use crate::fault::{Fault, FaultKind, Probe, Recipe};
use crate::protocol::CallClass;
use crate::record::EntryKind;
use crate::run::RunResult;

/// The most runs for errors that a service hid from its client, and for any others.
const HIDDEN_MAX: usize = 6;
const OTHERS_MAX: usize = 1;
/// A retry is expected within this many calls.
const RETRY_WINDOW: usize = 500;

/// For each kind of call, whether its client saw an error, and the run to try.
#[derive(Default)]
pub(crate) struct EarlyStops(BTreeMap<String, (bool, Recipe)>);

impl EarlyStops {
    pub(crate) fn add(&mut self, system: &System, RunResult { recipe, record, .. }: &RunResult) {
        for entry in
            record.entries.iter().filter(|_| system.checks.iter().any(|it| it.host.is_some()))
        {
            let EntryKind::Fault { fault, call: Some(id), .. } = entry.kind else { continue };
            let (fault, call) = (recipe.fault(fault), &record.calls[id]);
            let has_arrived =
                call.response.is_some() && call.outcome().is_none() || call.has_succeeded();
            let is_brief =
                fault.duration() <= system.longest_fault && fault.kind != FaultKind::Blackhole;
            if has_arrived
                || !is_brief
                || call.class != CallClass::Write
                || !system.program(call.from).is_service()
            {
                continue;
            }
            let mut later = record.calls.iter().skip(id.0).take(RETRY_WINDOW);
            if later
                .any(|it| it.parent == call.parent && it.text == call.text && it.has_succeeded())
            {
                continue;
            }
            let is_reported =
                call.parent.is_some() && !record.calls[record.root(id)].has_succeeded();
            if self.0.get(fault.location()).is_none_or(|it| it.0 && !is_reported) {
                let mut only = Fault { episode: 0, full_load: false, ..fault.clone() };
                // There has to be an earlier value that can go stale.
                only.nth_mut().into_iter().for_each(|nth| *nth = 3);
                let recipe = Recipe {
                    faults: vec![only],
                    stops_clients: true,
                    probe: Probe::Nothing,
                    ..recipe.clone()
                };
                self.0.insert(fault.location().into(), (is_reported, recipe));
            }
        }
    }

    pub(crate) fn recipes(self, is_out_of_time: bool) -> impl Iterator<Item = Recipe> {
        let (others, hidden): (Vec<_>, Vec<_>) = self.0.into_values().partition(|it| it.0);
        let others = others.into_iter().take(if is_out_of_time { 0 } else { OTHERS_MAX });
        hidden.into_iter().take(HIDDEN_MAX).chain(others).map(|it| it.1)
    }
}
