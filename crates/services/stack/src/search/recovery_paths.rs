//! Finds the calls that only a fault brings out, and turns them into fault points.
//!
//! The fault-free run never shows a refund, a retry or a reconnect, yet that code is the least
//! tested. Such a call gets fault points whose episodes begin with the faults that led to it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::{CallId, FaultId, HostId};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::SECOND;
use splitbrain_stack_run::record::{Call, Entry, EntryKind};
use splitbrain_stack_run::run::RunResult;

use super::fault_points::{At, CallFault, Catalog, KINDS_MAX, LATE_REQUEST, LOST_RESPONSE, RESET};
use super::point::{Class, FaultPoint};

/// The most faults in such an episode.
const DEPTH_MAX: usize = 3;
/// A fault may have led to a call by coincidence, so a new write is approached in several ways.
const CAUSES_MAX: usize = 3;
/// How long after its end a fault can be the cause of a call.
const AFTERMATH: u64 = 3 * SECOND;
/// Repeating a longer fault costs as much as restarting a service.
const CHEAP_MAX: u64 = 5 * SECOND;
const WRITE_FAULTS: [CallFault; 4] =
    [LOST_RESPONSE, RESET, LATE_REQUEST, (FaultKind::Crash, At::Response, FaultTarget::Caller)];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Path {
    New,
    Retry,
    Startup,
}

#[derive(Default)]
pub(super) struct RecoveryPaths {
    /// The kinds of calls that recur without faults.
    usual: BTreeSet<String>,
    /// The last fault before each call that has been discovered.
    causes: BTreeMap<(String, Path), Vec<Fault>>,
}

impl RecoveryPaths {
    pub(super) fn new(catalog: Catalog<'_>, baseline: &RunResult) -> Self {
        let kinds = baseline.recurring(catalog.system).into_iter();
        Self { usual: kinds.map(|it| it.name(catalog.system)).collect(), ..Self::default() }
    }

    /// Returns the new fault points that a run reveals.
    pub(super) fn discover(&mut self, catalog: Catalog<'_>, result: &RunResult) -> Vec<FaultPoint> {
        let (system, record) = (catalog.system, &result.record);
        let (mut points, mut recent) = (Vec::new(), Vec::<Cause>::new());
        for Entry { at, host, kind } in &record.entries {
            match *kind {
                EntryKind::Fault { fault, call, .. } => {
                    let until = at + result.recipe.fault(fault).duration() + AFTERMATH;
                    recent.push(Cause { fault, host: *host, call, until });
                }
                EntryKind::RequestSent(id)
                    if system.program(*host).preset.is_none()
                        && system.role(*host) != Role::Check =>
                {
                    recent.retain(|it| it.until >= *at);
                    if let Some(cause) = recent.iter().max_by_key(|it| it.closeness(result, id))
                        && record.calls[id].is_served()
                    {
                        points.extend(self.add(catalog, result, &record.calls[id], cause));
                    }
                }
                _ => {}
            }
        }
        points
    }

    fn add(
        &mut self,
        catalog: Catalog<'_>,
        result: &RunResult,
        call: &Call,
        cause: &Cause,
    ) -> Vec<FaultPoint> {
        let (name, fault) = (call.kind.name(catalog.system), result.recipe.fault(cause.fault));
        let (hit, is_write) =
            (cause.call.map(|it| &result.record.calls[it]), call.is_durable_write());
        let is_retry = is_write
            && hit
                .is_some_and(|it| it.kind == call.kind && it.text == call.text && !it.is_served());
        let path = match self.usual.contains(&name) {
            false if fault.kind.is_kill() && cause.host == call.from => Path::Startup,
            false => Path::New,
            true if is_retry && !fault.kind.is_kill() => Path::Retry,
            true => return Vec::new(),
        };
        let is_new_write = is_write && path == Path::New;
        let mut prefix = result.recipe.leading_to(cause.fault).to_vec();
        prefix.dedup_by(|a, b| a.is_like(b));
        if prefix.len() >= DEPTH_MAX || self.causes.len() >= 2 * KINDS_MAX {
            return Vec::new();
        }
        let causes = self.causes.entry((name, path)).or_default();
        // A brief fault is the cheapest way to the call, and the most reliable.
        let is_cheaper = fault.duration_ms == 0 && causes.iter().all(|it| it.duration_ms > 0);
        let has_room = causes.len() < if is_new_write { CAUSES_MAX } else { 1 };
        if !(has_room || is_cheaper && path == Path::New)
            || causes.iter().any(|it| it.is_like(fault))
        {
            return Vec::new();
        }
        causes.push(fault.clone());
        for fault in &mut prefix {
            (fault.point, fault.full_load) = (None, false);
            match &mut fault.trigger {
                Trigger::Request { nth, .. } | Trigger::Response { nth, .. } => *nth = 1,
                Trigger::AtMs(time) => *time %= 50,
            }
        }
        let is_costly = fault.duration() > CHEAP_MAX
            || fault.kind.is_kill() && !catalog.system.program(cause.host).has_disk;
        let faults =
            WRITE_FAULTS.into_iter().take(if is_new_write { WRITE_FAULTS.len() } else { 1 });
        let points = faults.filter_map(|it| catalog.at(Class::Recovery, call, it));
        let rank = u8::from(!is_write) + u8::from(call.is_housekeeping());
        points
            .map(|it| FaultPoint {
                prefix: prefix.clone(),
                is_kill: it.is_kill || is_costly,
                rank,
                ..it
            })
            .collect()
    }
}

/// A fault that has fired recently.
struct Cause {
    fault: FaultId,
    host: HostId,
    call: Option<CallId>,
    until: u64,
}

impl Cause {
    /// Whether the fault hit the same request as this call, and whether it hit the same program.
    fn closeness(&self, RunResult { record, .. }: &RunResult, id: CallId) -> [bool; 2] {
        let (call, hit) = (&record.calls[id], self.call.map(|it| &record.calls[it]));
        [
            self.call.is_some_and(|it| record.root(it) == record.root(id)),
            hit.map_or(self.host == call.from || self.host == call.to, |it| {
                it.from == call.from || it.to == call.from
            }),
        ]
    }
}
