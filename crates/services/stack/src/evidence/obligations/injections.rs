//! The evidence that the faults from `--inject` were tested.
//!
//! The user asked for a scenario, so some run has to contain all of it. A fault only counts if it
//! hit all of its targets while the clients were still active.

use std::collections::BTreeSet;

use splitbrain_machine::wire::PowerCutLimit;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{FaultId, HostId};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_stack_run::record::{EntryKind, FaultEffect, Record};
use splitbrain_stack_run::run::{RunResult, Warning};

use super::{Obligations, Subject};
use crate::options::injection::{describe, groups, scenario_of};

/// A call that comes this soon after a fault may have been kept waiting by it.
const AFTERMATH: u64 = 100 * MS;

#[derive(Default)]
pub(crate) struct Injections {
    /// The hosts that connected to each other in any run.
    links: BTreeSet<[HostId; 2]>,
    /// For each scenario, what was missing from the run that came closest.
    misses: Vec<Option<Vec<String>>>,
}

impl Injections {
    pub(crate) fn new(scenarios: usize) -> Self {
        Self { misses: vec![None; scenarios], ..Self::default() }
    }

    pub(crate) fn add(&mut self, system: &System, result: &RunResult) {
        let RunResult { recipe, record, .. } = result;
        if self.misses.is_empty() {
            return;
        }
        let links = record.calls.iter().map(|it| [it.from, it.to]).chain(record.links.clone());
        self.links.extend(links.flat_map(|[from, to]| [[from, to], [to, from]]));

        // A scenario has to suit any leader, so it also cuts links that happen to be idle.
        let has_scenarios = self.misses.len() > 1;
        let may_be_idle = has_scenarios && recipe.awaits_cluster;

        let misses = Vec::from_iter(recipe.faults().filter_map(|(id, fault)| {
            let why = miss(system, record, id, fault)
                .or_else(|| self.no_effect(system, fault, may_be_idle))
                .or_else(|| kept_writes(system, result, fault))
                .or_else(|| unnoticed(system, record, id, fault).filter(|_| !may_be_idle))?;
            Some(format!("the fault '{}' {why}", describe(fault)))
        }));

        let Some(scenario) = scenario_of(recipe.seed, self.misses.len()) else { return };
        let closest = &mut self.misses[scenario];
        if !recipe.faults.is_empty() && closest.as_ref().is_none_or(|it| misses.len() < it.len()) {
            *closest = Some(misses);
        }
    }

    /// Adds an unmet obligation for each fault that has not been tested.
    pub(crate) fn require(&self, obligations: &mut Obligations) {
        let unfinished = match self.misses.iter().filter(|it| it.is_none()).count() {
            0 => None,
            count if count == self.misses.len() => Some("no run with faults finished".into()),
            count => Some(format!("{count} of {} scenarios did not run", self.misses.len())),
        };

        let misses = self.misses.iter().flatten().flatten().cloned();
        for (index, why) in unfinished.into_iter().chain(misses).enumerate() {
            obligations.require(Subject::Injection(index), why);
        }
    }

    fn no_effect(&self, system: &System, fault: &Fault, may_be_idle: bool) -> Option<String> {
        if fault.duration_ms == 0 && !fault.kind.is_kill() && fault.kind != FaultKind::Failover {
            return Some("ended as soon as it started; raise for=".into());
        }
        let [from, to] = groups(system, fault);
        let has_traffic = self.links.iter().any(|[a, b]| from.contains(a) && to.contains(b));
        (!to.is_empty() && !has_traffic && !may_be_idle)
            .then(|| "had no effect, because the two sides never call each other".into())
    }
}

/// Why a fault did not happen as the user asked, if it didn't.
fn miss(system: &System, record: &Record, id: FaultId, fault: &Fault) -> Option<String> {
    let Some((start, effect)) = hit(record, id) else {
        let why = match fault.target {
            _ if fault.kind == FaultKind::Failover => {
                "the primary had already been replaced, or it or its replica was down"
            }
            FaultTarget::Between { .. } | FaultTarget::Region(_) => {
                "nothing was on the other side, or a failover was in progress"
            }
            _ => "its target was already down or paused, or a failover was in progress",
        };
        return Some(format!("was never injected: {why}"));
    };
    let count = if let FaultEffect::Together { hosts, .. } = effect { hosts.len() } else { 1 };
    let wanted = groups(system, fault)[0].len();
    if matches!(fault.target, FaultTarget::Group(_)) && count < wanted {
        return Some(format!(
            "hit only {count} of {wanted} machines, because the rest were already down or paused"
        ));
    }
    lateness(system, record, start)
}

/// Why one of a run's faults with a fixed time has tested nothing, if that is the case.
pub(crate) fn mistimed(system: &System, result: &RunResult) -> Option<String> {
    let RunResult { recipe, record, .. } = result;
    let mut timed = recipe.faults().filter(|(_, fault)| matches!(fault.trigger, Trigger::AtMs(_)));

    // A long run sets its own pace, and a cluster's members may be silent until they need to talk.
    timed.find_map(|(id, fault)| {
        let (start, _) = hit(record, id).filter(|_| !recipe.is_long() && !recipe.awaits_cluster)?;
        let why =
            lateness(system, record, start).or_else(|| unnoticed(system, record, id, fault))?;
        Some(format!("the fault '{}' {why}", describe(fault)))
    })
}

/// When the clients' last call ended.
pub(crate) fn last_request(system: &System, record: &Record) -> u64 {
    let calls = record.calls.iter().filter(|it| system.role(it.from) == Role::Client);
    calls.map(|it| it.ended.unwrap_or(it.sent)).max().unwrap_or(record.begin)
}

fn lateness(system: &System, record: &Record, start: u64) -> Option<String> {
    let last = last_request(system, record);
    (last < start).then(|| {
        format!(
            "started {} after the last request. Lower at=, or make the clients run in a loop",
            duration(start - last)
        )
    })
}

/// Why a power cut was no more than a crash, although its target has written to files.
fn kept_writes(system: &System, result: &RunResult, fault: &Fault) -> Option<String> {
    let [targets, _] = groups(system, fault);
    let has_kept = |host: &HostId| {
        let warning = Warning::WritesKept(system.hosts[*host].program, PowerCutLimit::OutsideDisk);

        // A file that asks for strict power cuts cannot have meant to spare some writes.
        let may_spare_some = system.program(*host).has_disk && !system.needs_directory_syncs;
        !may_spare_some && result.warnings.contains_key(&warning)
    };
    let host = targets.into_iter().find(has_kept).filter(|_| fault.kind == FaultKind::PowerCut)?;

    let remedy = match system.program(host).container {
        Some(_) => "Mount them, and list power-cut in its `survives`",
        None => "Keep them in {data}",
    };
    Some(format!("could not lose the writes of {}. {remedy}", system.name(host)))
}

/// When a fault started, and what it did.
fn hit(record: &Record, id: FaultId) -> Option<(u64, &FaultEffect)> {
    record.entries.iter().find_map(|entry| match &entry.kind {
        EntryKind::Fault { fault, effect, .. } if *fault == id => Some((entry.at, &**effect)),
        _ => None,
    })
}

/// Why no program ran into a fault while it lasted, if none did.
fn unnoticed(system: &System, record: &Record, id: FaultId, fault: &Fault) -> Option<String> {
    let (start, _) = hit(record, id)?;
    let end = start + fault.duration() + AFTERMATH;
    let [targets, others] = groups(system, fault);
    let overlapping = record
        .calls
        .iter()
        .filter(|call| call.sent <= end && call.ended.is_none_or(|ended| ended >= start));
    let mut links = overlapping.flat_map(|call| [[call.from, call.to], [call.to, call.from]]);
    let crosses = |[from, to]: [HostId; 2]| {
        targets.contains(&from) && (others.is_empty() || others.contains(&to))
    };
    let why = match fault.kind {
        FaultKind::DiskFull if targets.iter().all(|host| !record.full_disks.contains(host)) => {
            "nothing tried to write to that disk meanwhile"
        }
        FaultKind::Pause if !links.any(|[host, _]| targets.contains(&host)) => {
            "its target neither made nor got a call meanwhile"
        }
        FaultKind::Partition | FaultKind::Delay if !links.any(crosses) => {
            "no call went between the two sides meanwhile"
        }
        _ => return None,
    };
    Some(format!("had no effect, because {why}. Change at=, or raise for="))
}
