//! How far each client has got through its request list, and what became of each request.

use std::collections::BTreeMap;

use splitbrain_stack_model::ids::CallId;

/// Nothing waits for a list any longer after this many requests in a row without a response.
const UNANSWERED_MAX: u32 = 8;

/// What a client did at one position of its list.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ListStep {
    /// The first attempt succeeded, or got the rejection that it expects.
    Succeeded,
    /// An attempt failed or was rejected, but the last one got a response.
    Disturbed,
    Unanswered,
    /// It needs a value that an earlier request has not captured.
    Skipped,
    /// It has `once = true`, and was sent in an earlier pass.
    AlreadyDone,
}

#[derive(Clone)]
pub struct ListProgress {
    length: usize,
    /// The number of positions that the client has moved past, in all passes.
    steps: usize,
    unanswered_in_a_row: u32,
    /// The positions that have been sent, each with its last call if it got a connection.
    sent: BTreeMap<usize, Option<CallId>>,
    /// The positions that have failed or were skipped, each with the step at which it last did.
    disturbed: BTreeMap<usize, usize>,
}

impl ListProgress {
    pub(crate) const fn new(length: usize) -> Self {
        Self {
            length,
            steps: 0,
            unanswered_in_a_row: 0,
            sent: BTreeMap::new(),
            disturbed: BTreeMap::new(),
        }
    }

    pub(crate) fn add(&mut self, position: usize, step: ListStep, call: Option<CallId>) {
        // A client that was started again begins a new pass.
        if position != self.position() {
            self.steps = self.steps.next_multiple_of(self.length) + position;
        }

        if !matches!(step, ListStep::Succeeded | ListStep::AlreadyDone) {
            self.disturbed.insert(position, self.steps);
        }
        if !matches!(step, ListStep::Skipped | ListStep::AlreadyDone) {
            let last_call = self.sent.entry(position).or_default();
            *last_call = call.or(*last_call);
            self.unanswered_in_a_row =
                if step == ListStep::Unanswered { self.unanswered_in_a_row + 1 } else { 0 };
        }
        self.steps += 1;
    }

    pub(crate) const fn length(&self) -> usize {
        self.length
    }

    pub(crate) const fn steps(&self) -> usize {
        self.steps
    }

    /// The number of complete passes.
    pub(crate) const fn passes(&self) -> usize {
        self.steps / self.length
    }

    /// The position of the request that is in progress.
    pub(crate) const fn position(&self) -> usize {
        self.steps % self.length
    }

    pub(crate) const fn is_stalled(&self) -> bool {
        self.unanswered_in_a_row >= UNANSWERED_MAX
    }

    /// The positions of the requests that were sent at least once.
    pub fn sent(&self) -> impl Iterator<Item = usize> {
        self.sent.keys().copied()
    }

    /// The positions that have failed or were skipped in this pass or the previous one, each with
    /// its last call.
    pub(crate) fn recently_disturbed(&self) -> impl Iterator<Item = (usize, Option<CallId>)> {
        let since = self.passes().saturating_sub(1) * self.length;
        let recent = self.disturbed.iter().filter(move |(_, step)| **step >= since);
        recent.map(|(position, _)| (*position, self.sent.get(position).copied().flatten()))
    }
}
