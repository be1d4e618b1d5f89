//! What a report says about a cluster: which member handled each operation, which fault surrounds
//! the failure, and what the members logged about their leader in the meantime.

mod incident;
mod leaders;
mod partition;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use incident::Incident;
pub(super) use leaders::Leaders;
use partition::Partition;
use serde_json::{Value, json};
use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, HostId, OperationId};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_run::record::cluster::Cluster;
use splitbrain_stack_run::record::{Call, CallKind, Record, values};
use splitbrain_stack_run::run::RunResult;

pub(super) struct ClusterReport<'a> {
    system: &'a System,
    result: &'a RunResult,
    pub(super) members: BTreeSet<HostId>,
    pub(super) incident: Incident,
    pub(super) leaders: Leaders,
    partition: Option<Partition>,
    /// The kinds of call that members send each other without being asked.
    background: BTreeSet<&'a CallKind>,
    /// The calls that a client made while it had several operations in flight.
    ambiguous: BTreeSet<CallId>,
}

impl<'a> ClusterReport<'a> {
    pub(super) fn new(system: &'a System, result: &'a RunResult) -> Option<Self> {
        let record = &result.record;
        let members = set_of(Cluster::find(system, record)?.members());
        let incident = Incident::new(system, result, &members);
        let leaders = Leaders::new(system, record, &members, &incident);
        let partition = Partition::new(system, record, &members, &incident, &leaders);
        let is_internal = |it: &Call| members.contains(&it.from) && members.contains(&it.to);
        let background = record.calls.iter().filter(|it| it.parent.is_none() && is_internal(it));
        let background = background.map(|it| &it.kind).collect();
        let mut seen = BTreeSet::new();
        let claimed = record.operations.iter().flat_map(|it| &it.calls).copied();
        let ambiguous = claimed.filter(|it| !seen.insert(*it)).collect();
        Some(Self { system, result, members, incident, leaders, partition, background, ambiguous })
    }

    /// Whether a call is routine traffic between members. Its kind decides, because a heartbeat
    /// that is sent during a request looks as if that request had caused it.
    pub(super) fn is_background(&self, call: CallId) -> bool {
        self.background.contains(&self.result.record.calls[call].kind)
    }

    /// The background calls that have already occurred twice with the same result.
    pub(super) fn heartbeats(&self) -> BTreeSet<CallId> {
        let mut counts = BTreeMap::<_, u64>::new();
        let calls = self.result.record.calls.iter_enumerated();
        let repeats = calls.filter(|it| self.is_background(it.0)).filter(|(_, it)| {
            let count = counts.entry((it.from, it.to, &it.text, it.result_text())).or_default();
            *count += 1;
            *count > 2
        });
        repeats.map(|it| it.0).collect()
    }

    /// The call to a member that decided an operation, either from the client or from a service in
    /// between. Any earlier calls looked up the leader, or were redirected or retried.
    pub(super) fn final_call(&self, id: OperationId) -> Option<CallId> {
        let record = &self.result.record;
        let (operation, calls) = (&record.operations[id], &record.calls);
        let end = operation.completed.unwrap_or(record.now);
        let during = (operation.calls.first()?.0..calls.len()).map(CallId);
        let mut own = Vec::from_iter(during.take_while(|it| calls[*it].sent <= end).filter(|it| {
            self.members.contains(&calls[*it].to)
                && !self.members.contains(&calls[*it].from)
                && operation.calls.contains(&record.root(*it))
        }));
        let has_one_member =
            |own: &[CallId]| own.iter().all(|it| calls[*it].to == calls[own[0]].to);
        if own.iter().any(|it| self.ambiguous.contains(&record.root(*it))) && !has_one_member(&own)
        {
            let value = bare(&operation.invocation.value);
            own.retain(|it| values(&calls[*it].text).any(|it| it == value));
            return own.last().copied().filter(|_| has_one_member(&own));
        }
        let is_ok = operation.end() == splitbrain_core::End::Ok;
        own.into_iter().max_by_key(|it| {
            let call = &calls[*it];
            let received = call.ended.filter(|it| call.is_delivered && *it <= end);
            is_ok.then_some((!call.is_housekeeping(), received))
        })
    }

    pub(super) fn member_of(&self, operation: OperationId) -> Option<HostId> {
        Some(self.result.record.calls[self.final_call(operation)?].to)
    }

    /// The sides of the partition that surrounds the failure, if there is one.
    pub(super) fn drawing(&self, columns: usize) -> Vec<String> {
        self.partition.as_ref().map(|it| it.drawing(columns)).unwrap_or_default()
    }

    /// The fields are documented in docs/internals/formats/runs.md.
    pub(super) fn json(&self) -> Value {
        let Record { begin, .. } = self.result.record;
        let mut quotes = Vec::from_iter(&self.leaders.quotes);
        quotes.shared_sort_by_key(|it| (it.line.at, it.line.entry));
        let elections = quotes.into_iter().map(|it| {
            json!({
                "at_us": it.line.at.checked_sub(begin).map(|it| it / 1_000),
                "order": it.line.entry,
                "host": self.system.name(it.host),
                "event": it.line.event,
                "text": it.line.message,
            })
        });
        json!({
            "members": Vec::from_iter(self.members.iter().map(|it| self.system.name(*it))),
            "partition": self.partition,
            "elections": Vec::from_iter(elections),
        })
    }
}
