//! Keeps unrelated episodes from piling up on the same background job.
//!
//! Job queues give up on a job after a few attempts, by design. Among hundreds of faults, some
//! would hit a job again when it is redelivered, and it would seem lost. So we note the operation
//! IDs that workers were handling when a fault fired, and let later calls with those IDs through.
//! Immediate retries can still be hit.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::time::SECOND;

use crate::record::Record;

/// A call this long after a fault is a redelivery rather than a retry.
const REDELIVERY_MIN: u64 = 5 * SECOND;
/// How many of the latest calls belong to the jobs in progress.
const RECENT_CALLS: usize = 8;

#[derive(Default)]
pub(super) struct Redeliveries {
    ids: BTreeMap<String, Job>,
    operations_read: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Job {
    Untouched,
    HitAt(u64),
    /// Several operations have this value, so it is not an ID.
    Ambiguous,
}

impl Redeliveries {
    pub(super) fn on_fault(&mut self, system: &System, record: &Record, hit: Option<CallId>) {
        for operation in &record.operations.raw[self.operations_read..] {
            self.ids
                .entry(bare(&operation.invocation.value))
                .and_modify(|it| *it = Job::Ambiguous)
                .or_insert(Job::Untouched);
        }
        self.operations_read = record.operations.len();
        let calls = record.calls.keys().rev().take(RECENT_CALLS).chain(hit);
        for id in calls.flat_map(|it| job_ids(system, record, it)) {
            if let Some(job @ Job::Untouched) = self.ids.get_mut(id) {
                *job = Job::HitAt(record.now);
            }
        }
    }

    pub(super) fn contains(&self, system: &System, record: &Record, call: CallId) -> bool {
        let mut jobs = job_ids(system, record, call).filter_map(|id| self.ids.get(id));
        jobs.any(|job| matches!(job, Job::HitAt(time) if time + REDELIVERY_MIN < record.now))
    }
}

/// The possible IDs in a call, unless it was made for a client's request.
fn job_ids<'a>(system: &System, record: &'a Record, call: CallId) -> impl Iterator<Item = &'a str> {
    let is_background = system.role(record.calls[record.root(call)].from) == Role::Machine;
    record.calls[call].values().filter(move |_| is_background)
}
