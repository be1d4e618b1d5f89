//! Finds the part of a cluster's run in which its failure happened.
//!
//! A run that has not been shrunk splits the cluster many times and holds as many elections. Only
//! those around the operations in the finding explain it.

use std::collections::BTreeSet;
use std::ops::Range;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_run::check::{Failure, LOST};
use splitbrain_stack_run::record::{EntryKind, FaultEffect, Record};
use splitbrain_stack_run::run::RunResult;

/// A run with at most this many faults is shown with all of them.
const FEW_FAULTS: usize = 3;

#[derive(Default)]
pub(in crate::report) struct Incident {
    /// All partitions, and the other faults that hit a whole member.
    pub(super) outages: Vec<Outage>,
    /// The one that is closest to the failure.
    pub(in crate::report) outage: Option<Outage>,
    /// From that outage until the next one after the failure. Without one, it is the whole run.
    pub(in crate::report) period: Range<u64>,
    /// When the outage had ended and the wrong response had been given.
    pub(super) aftermath: u64,
    /// The entry of a client's log line that the finding quotes.
    pub(in crate::report) complaint: Option<usize>,
    pub(in crate::report) has_few_faults: bool,
}

#[derive(Clone)]
pub(in crate::report) struct Outage {
    /// The log entries of its start and end.
    pub(in crate::report) start: usize,
    pub(in crate::report) end: Option<usize>,
    pub(in crate::report) period: Range<u64>,
}

impl Incident {
    pub(super) fn new(system: &System, result: &RunResult, members: &BTreeSet<HostId>) -> Self {
        let Some(failure) = &result.failure else { return Self::default() };
        let (record, has_few_faults) = (&result.record, result.fired.len() <= FEW_FAULTS);
        let (outages, complaint) = (outages(record, members), complaint(system, record, failure));
        let operations = failure.operations.iter().map(|it| &record.operations[*it]);
        let times = operations.filter_map(|it| it.completed.or(it.invoked));
        let times = times.chain(failure.calls.iter().map(|it| record.calls[*it].sent));
        let times = set_of(times.chain(complaint.map(|it| record.entries[it].at)));
        let during = |at: &u64| outages.iter().rfind(|it| it.period.contains(at));
        let after = |at: u64| outages.iter().find(|it| it.period.start > at);
        let outage = match times.last() {
            // A write is lost after it is acknowledged, but a wrong response follows its cause.
            Some(at) => during(at)
                .or_else(|| after(*at).filter(|_| failure.id() == LOST))
                .or_else(|| outages.iter().rfind(|it| it.period.start <= *at)),
            // Any of the faults could have made a final check fail.
            None => outages.last().filter(|_| has_few_faults || failure.check.is_none()),
        };
        let period = outage.map_or(record.begin..u64::MAX, |Outage { period, .. }| {
            let first = times.first().and_then(during).map_or(u64::MAX, |it| it.period.start);
            let next = after(period.end.max(times.last().copied().unwrap_or(0)));
            first.min(period.start)..next.map_or(u64::MAX, |it| it.period.start)
        });
        let ends = outage.zip(times.last()).filter(|_| failure.id() != LOST);
        let aftermath = ends.map_or(u64::MAX, |(outage, at)| outage.period.end.max(*at));
        Self { outage: outage.cloned(), outages, period, aftermath, complaint, has_few_faults }
    }
}

fn outages(record: &Record, members: &BTreeSet<HostId>) -> Vec<Outage> {
    let outages = record.entries.iter().enumerate().filter_map(|(start, entry)| {
        let EntryKind::Fault { fault: id, effect, .. } = &entry.kind else { return None };
        match **effect {
            FaultEffect::Partitioned { .. }
            | FaultEffect::RegionCutOff { .. }
            | FaultEffect::Together { .. } => {}
            FaultEffect::Killed
            | FaultEffect::PowerLost
            | FaultEffect::Paused { .. }
            | FaultEffect::Failover { .. }
                if members.contains(&entry.host) => {}
            _ => return None,
        }
        let end = (start..record.entries.len()).find(|at| match record.entries[*at].kind {
            EntryKind::FaultEnded { fault, .. } => fault == *id,
            _ => false,
        });
        let period = entry.at..end.map_or(record.now, |it| record.entries[it].at);
        Some(Outage { start, end, period })
    });
    outages.collect()
}

fn complaint(system: &System, record: &Record, failure: &Failure) -> Option<usize> {
    /// A shorter line could be part of the finding by accident.
    const LENGTH_MIN: usize = 10;
    record.entries.iter().position(|entry| {
        let EntryKind::Log(text, _) = &entry.kind else { return false };
        failure.operations.is_empty()
            && system.role(entry.host) == Role::Client
            && text.len() >= LENGTH_MIN
            && failure.finding.sentence.contains(text)
    })
}
