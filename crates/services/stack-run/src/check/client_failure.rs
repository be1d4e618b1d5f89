//! Finds what in the record could explain why a client failed. It never reads the client's output.
//!
//! Most tests fail when a request does, which says nothing about the service. But a client that
//! handles such errors and then fails has found a bug. Where the record cannot tell these apart,
//! it yields a [`Suspicion`] for `experiments` to settle.

use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::protocol::{CallClass, Outcome};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::MS;

use super::failure::Failure;
use crate::record::{Call, EntryKind, Record};

/// A call that is still open after this long counts as failed.
const HUNG_AFTER: u64 = 100 * MS;
/// A response that takes this long may miss a deadline.
const SLOW_AFTER: u64 = 150 * MS;
/// A client that pauses this long before a read may be waiting for background work.
const SLEEP_MIN: u64 = 90 * MS;
const POLLS_MIN: usize = 3;
const WAITS_MAX: usize = 4;

/// A client's failure that a fault may explain.
#[derive(Clone)]
pub struct Suspicion {
    pub host: HostId,
    /// What to report if no fault does.
    pub failure: Failure,
    /// Whether a request failed and was not retried.
    pub has_lost_request: bool,
    /// Whether another program exited or lost a call meanwhile, and perhaps some work with it.
    pub has_lost_work: bool,
    /// Whether it resent a write, which a server may then have applied twice.
    pub has_retried_write: bool,
    /// Faults that give the client the same errors and delays without disturbing any server.
    pub mirror: Vec<Fault>,
    /// How many requests the client attempted, and how long that took.
    pub attempts: u32,
    pub duration: u64,
    /// The reads that may have come too early, each with the end of the call before it.
    pub waits: Vec<(CallId, u64)>,
}

/// The requests and failed connections of a client, from its start to its exit.
pub(crate) struct Attempts<'a> {
    record: &'a Record,
    calls: Vec<(CallId, &'a Call)>,
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(record: &'a Record, calls: &[CallId]) -> Self {
        let calls = calls.iter().map(|id| (*id, &record.calls[*id]));
        let is_attempt = |it: &Call| !it.is_housekeeping() || !it.is_served();
        Self { record, calls: calls.filter(|it| is_attempt(it.1)).collect() }
    }

    fn iter(&self) -> impl DoubleEndedIterator<Item = &'a Call> {
        self.calls.iter().map(|it| it.1)
    }

    fn has_failed(&self, call: &Call) -> bool {
        !call.is_served() && (call.ended.is_some() || call.sent + HUNG_AFTER < self.record.now)
    }

    /// Whether the client stopped at a request that failed.
    pub(crate) fn end_in_failure(&self) -> bool {
        let last_served = self.iter().rfind(|it| it.is_served()).map_or(0, |it| it.sent);
        self.iter().any(|it| self.has_failed(it) && it.ended.is_none_or(|end| end >= last_served))
    }

    /// Whether the last attempt at some kind of request failed.
    pub(crate) fn leave_failures(&self) -> bool {
        let requests = self.iter().filter(|it| it.is_work());
        let last = map_of(requests.map(|it| (&it.kind, it)));
        self.end_in_failure() || last.values().any(|it| self.has_failed(it))
    }

    /// Whether a retry was rejected, as it is by a correct server that handled the first attempt.
    pub(crate) fn has_rejected_retry(&self) -> bool {
        let retries = (0..self.calls.len()).filter_map(|index| self.retry_of(index));
        retries.map(Call::outcome).any(|it| it == Some(Outcome::Rejected))
    }

    /// Whether the client listens for events, whose delays the record does not show.
    pub(crate) fn has_stream(&self) -> bool {
        self.iter().any(|it| it.is_blocking)
    }

    /// The number of requests before the first one that failed.
    pub(crate) fn served_at_first(&self) -> u32 {
        self.iter().take_while(|it| it.is_served()).map(|_| 1).sum()
    }

    /// For a failed request, the next one that was served, provided that it is the same request.
    fn retry_of(&self, index: usize) -> Option<&'a Call> {
        let call = Some(self.calls[index].1).filter(|it| self.has_failed(it))?;
        let next = self.calls[index..].iter().map(|it| it.1).find(|it| it.is_served());
        next.filter(|it| it.text == call.text)
    }

    fn has_lost_work(&self, first: &Call) -> bool {
        let mut recent = self.record.entries.iter().rev().take_while(|it| it.at >= first.sent);
        recent.any(|entry| match entry.kind {
            EntryKind::Dropped(call) => self.record.calls[call].from != first.from,
            EntryKind::Exited(_) => true,
            _ => false,
        })
    }

    fn last_retried_write(&self) -> Option<&'a Call> {
        let mut retries = (0..self.calls.len()).filter_map(|index| self.retry_of(index));
        retries.rfind(|it| it.may_write())
    }

    /// Returns `None` if nothing that the client saw could explain its failure.
    pub(crate) fn suspicion(&self, failure: Failure) -> Option<Suspicion> {
        let mirror =
            Vec::from_iter((1..).zip(self.iter()).filter_map(|(nth, it)| self.mirror(nth, it)));
        let (waits, first) = (self.waits(), self.iter().next()?);
        let is_lost = |(index, call)| self.has_failed(call) && self.retry_of(index).is_none();
        let last_calls = self.calls.iter().rev().take(3).rev().map(|it| it.0).collect();
        (!mirror.is_empty() || !waits.is_empty()).then(|| Suspicion {
            host: first.from,
            failure: Failure { calls: last_calls, ..failure },
            has_lost_request: self.iter().enumerate().any(is_lost),
            has_retried_write: self.last_retried_write().is_some(),
            has_lost_work: self.has_lost_work(first),
            mirror,
            attempts: self.iter().map(|_| 1).sum(),
            duration: self.record.now - first.sent,
            waits,
        })
    }

    /// The fault that makes the nth request look like this one to its client.
    fn mirror(&self, nth: u32, call: &Call) -> Option<Fault> {
        let waited = self.awake(call.from, call.sent, call.ended.unwrap_or(self.record.now));
        let status = call.code().parse().ok().filter(|_| call.is_delivered && call.is_http1());
        let (kind, duration) = match (self.has_failed(call), waited >= SLOW_AFTER) {
            (true, _) if status.is_some() => (FaultKind::Http503, 0),
            (true, true) => (FaultKind::Reset, waited + SLOW_AFTER),
            (true, false) if self.record.was_truncated(call) => (FaultKind::TruncatedResponse, 0),
            (true, false) => (FaultKind::Reset, 0),
            (false, true) => (FaultKind::Delay, waited),
            (false, false) => return None,
        };
        let trigger = match kind {
            FaultKind::Http503 | FaultKind::Reset => Trigger::Request { call: String::new(), nth },
            _ => Trigger::Response { call: String::new(), nth },
        };
        Some(Fault {
            duration_ms: duration / MS,
            status,
            ..Fault::new(kind, trigger, FaultTarget::Link)
        })
    }

    /// The last attempt of each polling loop, followed by the reads that came after a pause.
    fn waits(&self) -> Vec<(CallId, u64)> {
        let (mut polls, mut sleeps, mut previous) = (Vec::new(), Vec::new(), None::<&Call>);
        let first_write = self.iter().position(|it| it.class != CallClass::Read);
        let calls = first_write.map_or(&[][..], |it| &self.calls[it..]);
        for group in calls.chunk_by(|a, b| a.1.text == b.1.text) {
            match (group, previous) {
                // A client that stops at the first different response has not run out of patience.
                ([.., (_, third), (_, second), (_, last)], _)
                    if third.result_text() == second.result_text()
                        && second.result_text() != last.result_text() => {}
                ([.., (_, second), (id, last)], Some(_))
                    if group.len() >= POLLS_MIN || last.class == CallClass::Read =>
                {
                    polls.extend(second.ended.filter(|_| last.is_served()).map(|it| (*id, it)));
                }
                ([(id, read)], Some(before))
                    if read.class == CallClass::Read && read.is_served() =>
                {
                    let has_slept = |end: &u64| self.awake(read.from, *end, read.sent) >= SLEEP_MIN;
                    sleeps.extend(
                        before
                            .ended
                            .filter(|it| before.is_served() && has_slept(it))
                            .map(|it| (*id, it)),
                    );
                }
                _ => {}
            }
            previous = group.last().map(|it| it.1);
        }
        // Holding an earlier read would also spare the client the fault that made it retry.
        let retried = self.last_retried_write().map_or(0, |it| it.sent);
        sleeps.retain(|it| it.1 >= retried);
        polls.into_iter().rev().chain(sleeps.into_iter().rev()).take(WAITS_MAX).collect()
    }

    /// How much time passed for a client between two moments.
    fn awake(&self, host: HostId, from: u64, to: u64) -> u64 {
        to.saturating_sub(from).saturating_sub(self.record.suspended(host, from..to))
    }
}
