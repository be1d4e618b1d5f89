//! Adapts a timeline to a cluster, where elections explain more than the members' traffic does.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::End;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::ids::{CallId, OperationId};
use splitbrain_stack_run::check::{Failure, LOST};
use splitbrain_stack_run::record::EntryKind;
use splitbrain_stack_run::record::logs::ElectionEvent;

use super::{FAULT, HIT, NAMED, NEAR, Scores};
use crate::report::cluster::{ClusterReport, Incident};
use crate::report::rows::Item;

const OPERATIONS_MAX: usize = 5;

impl Scores<'_> {
    pub(super) fn cluster(
        &mut self,
        cluster: &ClusterReport<'_>,
        failure: &Failure,
        mentioned: &[CallId],
    ) {
        let (record, incident) = (&self.formatter.result.record, &cluster.incident);
        let operations = self.direct_operations(cluster, failure);
        let is_explained = !operations.is_empty() || incident.complaint.is_some();
        let quotes = &cluster.leaders.quotes;
        self.all.retain(|item, score| match *item {
            // A fault hit it, or the finding is about it.
            Item::Call(call) if *score > NAMED || failure.calls.contains(&call) => true,
            Item::Call(call) => {
                !is_explained && (!cluster.is_background(call) || mentioned.contains(&call))
            }
            Item::Entry(at) => match &record.entries[at].kind {
                EntryKind::Log(text, _) => {
                    (*score >= NEAR || !is_explained && quotes.is_empty())
                        && quotes.iter().all(|it| !text.ends_with(&it.line.message))
                }
                EntryKind::Completed(_) => operations.is_empty(),
                // There may not be a row for each member, and the report draws their losses anyway.
                EntryKind::WritesLost(_) => false,
                _ => incident.has_few_faults || incident.period.contains(&record.entries[at].at),
            },
            Item::Election(_) => true,
        });
        self.incident(incident);
        for (at, quote) in quotes.iter().enumerate() {
            let is_change = quote.line.event <= ElectionEvent::DiscardedData;
            self.give(Item::Election(at), if is_change { HIT } else { NEAR - 12 });
        }
        let has_context = failure.id() == LOST && !operations.is_empty();
        let context = if has_context { self.last_writes(cluster, failure) } else { Vec::new() };
        for (at, entry) in record.entries.iter().enumerate() {
            match entry.kind {
                EntryKind::Completed(id) if operations.contains(&id) => {
                    self.give(Item::Entry(at), FAULT);
                }
                EntryKind::Completed(id) if context.contains(&id) => {
                    self.give(Item::Entry(at), NEAR - 10);
                }
                EntryKind::Invoked(id)
                    if operations.contains(&id) && record.operations[id].completed.is_none() =>
                {
                    cluster
                        .final_call(id)
                        .into_iter()
                        .for_each(|it| self.give(Item::Call(it), NAMED));
                }
                _ => {}
            }
        }
    }

    /// The finding's operations, if one row for each says more than their calls would. That is not
    /// the case for a retry, a service in between, or transactions that only had to overlap.
    fn direct_operations(
        &self,
        cluster: &ClusterReport<'_>,
        failure: &Failure,
    ) -> BTreeSet<OperationId> {
        let is_direct = |id: &OperationId| {
            cluster.final_call(*id).is_some_and(|last| {
                let mut calls = self.formatter.result.record.operations[*id].calls.iter();
                let is_retry =
                    calls.any(|it| *it < last && self.calls[*it].text == self.calls[last].text);
                self.calls[last].parent.is_none() && (!is_retry || failure.id() == LOST)
            })
        };
        let named = failure.transactions.iter().map(|it| it.0);
        let last = named.chain(failure.operations.iter().rev().copied()).take(OPERATIONS_MAX);
        let is_overlap = !failure.transactions.is_empty() && cluster.incident.outage.is_none();
        Some(set_of(last)).filter(|it| !is_overlap && it.iter().all(is_direct)).unwrap_or_default()
    }

    /// Scores the faults, and a client's complaint with the requests that led to it.
    fn incident(&mut self, incident: &Incident) {
        let entries = &self.formatter.result.record.entries;
        if let Some(outage) = &incident.outage {
            self.give(Item::Entry(outage.start), FAULT + 1);
            outage.end.into_iter().for_each(|it| self.give(Item::Entry(it), NEAR));
            for (at, entry) in entries.iter().enumerate() {
                if matches!(entry.kind, EntryKind::Fault { call: None, .. })
                    && (incident.has_few_faults || incident.period.contains(&entry.at))
                {
                    self.give(Item::Entry(at), NEAR);
                }
            }
        }
        let Some(complaint) = incident.complaint else { return };
        self.give(Item::Entry(complaint), FAULT);
        let own = entries[..complaint].iter().rev().filter(|it| it.host == entries[complaint].host);
        let requests = own.filter_map(|entry| match entry.kind {
            EntryKind::RequestSent(call) if self.is_request(call) => Some(call),
            _ => None,
        });
        let requests = Vec::from_iter(requests.take(2));
        for (id, call) in self.calls.iter_enumerated() {
            if requests.contains(&id) {
                self.give(Item::Call(id), NAMED);
            } else if call.parent.is_some_and(|it| requests.contains(&it))
                && !self.formatter.is_background(id)
            {
                self.give(Item::Call(id), NAMED - self.discount(id));
            }
        }
    }

    /// The last write that each member acknowledged during the outage. After a lost write, these
    /// show how long the old leader carried on.
    fn last_writes(&self, cluster: &ClusterReport<'_>, failure: &Failure) -> Vec<OperationId> {
        let operations = &self.formatter.result.record.operations;
        let Some((outage, lost)) = cluster.incident.outage.as_ref().zip(failure.operations.first())
        else {
            return Vec::new();
        };
        let writes = operations.iter_enumerated().filter(|(_, it)| {
            it.end() == End::Ok
                && it.invocation.f == operations[*lost].invocation.f
                && it.completed.is_some_and(|at| outage.period.contains(&at))
        });
        let mut last = BTreeMap::new();
        last.extend(writes.filter_map(|(id, _)| Some((cluster.member_of(id)?, id))));
        last.into_values().collect()
    }
}
