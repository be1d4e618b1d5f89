//! Follows client requests to the background jobs that they queued.
//!
//! Job queues often encode or compress a job's arguments, so a worker's calls may not contain the
//! ID that the client sent. They do contain something that the service wrote when it queued the
//! job, such as a generated job ID or the encoded payload. A value from those writes identifies the
//! job unless it was also sent earlier or for another request, like a queue name or a timeout.
//!
//! A serial ID such as `4` is too common a value for that, so `serial` also looks at its context.

mod serial;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serial::SerialKey;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::{CallClass, Flow, Outcome};
use splitbrain_stack_run::record::{Call, Entry, EntryKind, Record, values};

/// Shorter values match by accident too often.
const ID_LENGTH_MIN: usize = 6;

pub(crate) struct JobTrail<'a> {
    system: &'a System,
    record: &'a Record,
    calls: &'a [CallId],
    /// The client requests among those calls.
    requests: BTreeSet<CallId>,
    /// The background calls that worked on their jobs.
    pub(crate) job_calls: BTreeSet<CallId>,
}

impl<'a> JobTrail<'a> {
    /// Starts from the calls that a finding is about.
    pub(crate) fn new(system: &'a System, record: &'a Record, calls: &'a [CallId]) -> Self {
        let is_request = |call: &CallId| system.role(record.calls[*call].from) == Role::Client;
        let requests = set_of(calls.iter().copied().filter(is_request));
        let trail = Self { system, record, calls, requests, job_calls: BTreeSet::new() };
        Self { job_calls: trail.follow(), ..trail }
    }

    /// Whether a fault hit one of the calls, its job, or its server while it was pending.
    pub(crate) fn is_hit_by(&self, fault: &Entry) -> bool {
        if let EntryKind::Fault { call: Some(hit), .. } = fault.kind
            && (self.calls.contains(&self.record.root(hit)) || self.handles_job(hit))
        {
            return true;
        }
        self.calls.iter().map(|it| &self.record.calls[*it]).any(|call| {
            call.to == fault.host
                && (call.sent..=call.ended.unwrap_or(u64::MAX)).contains(&fault.at)
                && call.outcome() != Some(Outcome::Success)
        })
    }

    /// Whether a call comes from a worker, or delivers a job to one.
    pub(crate) fn is_background(&self, id: CallId) -> bool {
        let (calls, call) = (&self.record.calls, &self.record.calls[id]);
        match self.system.role(calls[self.record.root(id)].from) {
            // A worker may be listed as a client, but it is not the client that queued the job.
            Role::Client => {
                call.parent.is_none()
                    && self.requests.iter().any(|it| calls[*it].kind.from != call.kind.from)
            }
            role => role != Role::Check,
        }
    }

    fn handles_job(&self, call: CallId) -> bool {
        let (calls, root) = (&self.record.calls, self.record.root(call));
        // If a broker delivered the job, the delivery stands for all the calls that it caused.
        let start = if calls[root].flow == Flow::Delivery { root } else { call };
        let mut inputs = self.requests.iter().flat_map(|it| values(&calls[*it].text));
        let is_used =
            |id: &str| id.len() >= ID_LENGTH_MIN && calls[start].values().any(|it| it == id);
        [call, start].iter().any(|it| self.job_calls.contains(it))
            || self.is_background(start) && inputs.any(is_used)
    }

    fn follow(&self) -> BTreeSet<CallId> {
        let Some(&first) = self.requests.first() else { return BTreeSet::new() };
        let start = self.record.calls[first].sent;
        let later = self.record.calls.iter_enumerated();
        let later = later.filter(|it| it.1.ended.is_none_or(|end| end >= start));
        let (own, mut others): (Vec<_>, Vec<_>) =
            later.partition(|it| self.requests.contains(&self.record.root(it.0)));
        let own = Vec::from_iter(own.into_iter().map(|it| it.1));
        others.retain(|it| !it.1.is_housekeeping() && self.is_background(it.0));
        let ids = self.unique_ids(first, &own);
        let with_id = others.iter().filter(|it| it.1.values().any(|it| ids.contains(it)));
        let mut found = set_of(with_id.map(|it| it.0));
        for key in SerialKey::generated_by(&own) {
            key.follow(&others, &mut found);
        }
        // A commit has no values, but belongs to the job if a write in its transaction does.
        let mut is_pending = BTreeMap::new();
        for (id, call) in others {
            let is_pending = is_pending.entry(call.connection).or_insert(false);
            if call.kind.signature.commit.is_some() || call.kind.signature.verb == "ROLLBACK" {
                found.extend(std::mem::take(is_pending).then_some(id));
            }
            *is_pending |= call.class == CallClass::UncommittedWrite && found.contains(&id);
        }
        found
    }

    /// The values in the requests' own calls that identify them.
    fn unique_ids(&self, first: CallId, own: &[&'a Call]) -> BTreeSet<&'a str> {
        let writes = own.iter().filter(|it| it.may_write());
        let written = set_of(writes.flat_map(|it| it.values()));
        let mut ids = set_of(own.iter().flat_map(|it| values(&it.text)));
        ids.extend(&written);
        ids.retain(|it| it.len() >= ID_LENGTH_MIN && !is_timestamp(it));
        for (id, call) in self.record.calls.iter_enumerated() {
            let root = self.record.root(id);
            let is_request = self.system.role(self.record.calls[root].from) == Role::Client;
            if id >= first && (!is_request || self.requests.contains(&root)) {
                continue;
            }
            // A later request may poll the job's status, and an earlier `BLPOP` may return the job.
            let is_poll = id >= first && call.class == CallClass::Read;
            let is_other_write = is_request && call.may_write();
            let result = if is_other_write { call.result_text() } else { "" };
            for value in values(&call.text).chain(values(result)) {
                if !is_poll || !written.contains(value) {
                    ids.remove(value);
                }
            }
        }
        ids
    }
}

/// Whether a word is a long number, or starts with a date.
fn is_timestamp(word: &str) -> bool {
    word.parse::<u64>().is_ok()
        || matches!(word.as_bytes(), [b'1' | b'2', _, _, _, b'-', _, _, b'-', ..])
}
