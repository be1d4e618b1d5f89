//! Groups calls into traces as they arrive.

use std::collections::BTreeMap;

use serde::Serialize;

use super::telemetry::Call;

/// Background calls belong to the same trace if each starts this soon after the previous one ends.
const BACKGROUND_GAP_US: u64 = 10_000;
/// A busy worker never leaves such a gap.
const BACKGROUND_CALLS_MAX: usize = 100;

#[derive(Clone, Default, Serialize)]
pub(super) struct Trace {
    /// The customer's request, or `None` for background work.
    pub(super) request: Option<Call>,
    pub(super) calls: Vec<Call>,
}

#[derive(Default)]
pub(super) struct Traces {
    pub(super) all: Vec<Trace>,
    by_call: BTreeMap<usize, usize>,
    /// Each host's latest background work.
    by_host: BTreeMap<String, usize>,
}

impl Trace {
    pub(super) fn spans(&self) -> impl Iterator<Item = &Call> {
        self.request.iter().chain(&self.calls)
    }
}

impl Traces {
    /// Adds a call, or replaces the one with the same ID. Returns the index of its trace.
    pub(super) fn add(&mut self, call: Call) -> usize {
        let index = self.find(&call).unwrap_or_else(|| {
            if !call.is_request() {
                self.by_host.insert(call.from.clone(), self.all.len());
            }
            self.all.push(Trace::default());
            self.all.len() - 1
        });
        self.by_call.insert(call.id, index);
        let trace = &mut self.all[index];
        match trace.calls.iter().position(|it| it.id == call.id) {
            Some(known) => trace.calls[known] = call,
            None if call.is_request() => trace.request = Some(call),
            None => trace.calls.push(call),
        }
        index
    }

    fn find(&self, call: &Call) -> Option<usize> {
        let known = self.by_call.get(&call.id).copied();
        if known.is_some() || call.is_request() {
            return known;
        }
        let is_parent = |index: &&usize| {
            self.all[**index].request.as_ref().is_some_and(|it| Some(it.id) == call.parent)
        };
        let continues = |index: &&usize| {
            let calls = &self.all[**index].calls;
            !call.blocking
                && calls.len() < BACKGROUND_CALLS_MAX
                && calls.last().is_some_and(|it| call.start_us <= it.end_us + BACKGROUND_GAP_US)
        };
        let request = call.parent.and_then(|it| self.by_call.get(&it)).filter(is_parent);
        request.or_else(|| self.by_host.get(&call.from).filter(continues)).copied()
    }
}
