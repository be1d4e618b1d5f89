//! Crashes of nodes. Their cause is a fault (immediately, or within a handler) or a failed handler.
//!
//! RULES       A crash can fall between any two effects of a handler. Effects after the crash do
//!             not happen, and the disk does not contain their writes.

use splitbrain_core::{
    DiskLoss, DropReason, EventKind, Fault, Finding, Moment, NodeId, Rng, Target,
};

use super::event_heap::Due;
use super::nodes::{Host, PlannedCrash};
use super::truth::Outage;
use super::{NONDET, PANIC, World};
use crate::Duty;
use crate::run::cluster::{Act, Failure};
use crate::run::recorder::{Cause, Mark, NO_EVENT, event_id};

/// How long a node is down after it has crashed by itself.
const RESTART_AFTER: u64 = 500_000_000;

impl PlannedCrash {
    pub(super) const fn plan(&mut self, fault: u32, moment: Moment) {
        self.awaited = Some((fault, moment));
    }

    /// Whether a crash is planned, and no handler has reached its moment yet.
    #[inline]
    pub(super) const fn is_waiting(&self) -> bool {
        self.awaited.is_some()
    }

    /// Returns the fault that crashes the node now that all effects are done, if there is one.
    #[inline]
    pub(super) const fn take_due(&mut self) -> Option<u32> {
        self.after_effects.take()
    }

    /// Whether this fault has cut a handler short, and the node has not crashed yet.
    pub(super) fn is_under_way(&self, fault: u32) -> bool {
        self.after_effects == Some(fault)
    }

    /// Forgets the plan of a fault that has ended.
    pub(super) fn end_fault(&mut self, fault: u32) {
        self.awaited = self.awaited.filter(|(by, _)| *by != fault);
    }
}

/// The reason that a trace gives for the crash of a node that never restarts.
pub const GONE: &str = "gone forever";

impl World<'_> {
    /// If the moment of the planned crash is among these effects of a handler, drops the effects
    /// after it.
    pub(super) fn cut_short(&mut self, node: NodeId, acts: &mut Vec<Act>) {
        let Host { planned_crash: planned, has_unsynced, .. } = &mut self.hosts[node.index()];
        if let Some((fault, moment)) = planned.awaited
            && let Some(kept) = effects_before_crash(moment, acts, *has_unsynced)
        {
            let undone = count_writes(&acts[kept..]);
            *planned = PlannedCrash { awaited: None, after_effects: Some(fault), undone };
            self.discard(acts.drain(kept..));
        }
    }

    /// Crashes a node that is about to sync a compaction, if it must survive that, and a crash
    /// waits for unsynced writes. Each number of surviving writes is about equally likely.
    #[cold]
    pub(super) fn crashes_in_compaction(&mut self, node: NodeId, writes: u32) -> bool {
        let Some((fault, Moment::Unsynced)) = self.hosts[node.index()].planned_crash.awaited else {
            return false;
        };
        let Fault::Crash { disk: DiskLoss::KeepPrefix(drawn), .. } = self.fault(fault) else {
            return false;
        };
        if !self.recipe.duties.contains(&Duty::CompactSafely) || !self.cluster.is_compacting(node) {
            return false;
        }
        self.hosts[node.index()].down_by.insert(fault);
        self.faults[fault as usize].has_hit = true;
        let (kept, cause) =
            (DiskLoss::KeepPrefix(drawn % (writes + 1)), self.faults[fault as usize].event);
        self.crash(node, "killed in a compaction", kept, cause);
        true
    }

    pub(super) fn on_failure(&mut self, node: NodeId, failure: &Failure, cause: Cause) {
        let at = self.time();
        let finding = match failure {
            Failure::Panic(why) => Finding::new(PANIC, format!("{node} panicked at {at}: {why}")),
            Failure::Nondeterministic(why) => {
                self.stopped = true;
                Finding::new(NONDET, format!("{node}: {why}"))
            }
            Failure::Protocol(id, why) => Finding::new(id, format!("{node} at {at}: {why}")),
        };
        let event = event_id(cause);
        self.report(finding.events(event));
        self.stopped |= self.cluster.is_over();
        self.crash(node, &failure.to_string(), DiskLoss::LoseAll, cause);
        let boot = self.hosts[node.index()].boot;
        self.events.push(self.now + RESTART_AFTER, cause, Due::Restart { node: node.0, boot });
    }

    pub(super) fn crash_by_fault(&mut self, node: NodeId, fault: u32, cause: Cause) {
        let Fault::Crash { disk, .. } = self.fault(fault) else { return };
        self.hosts[node.index()].down_by.insert(fault);
        if self.hosts[node.index()].up {
            self.faults[fault as usize].has_hit = true;
            self.crash(node, "killed", disk, cause);
        }
    }

    /// Crashes a node that never restarts.
    pub(super) fn crash_forever(&mut self, node: NodeId, loss: DiskLoss) {
        /// The number of a fault that never ends.
        const ENDLESS: u32 = u32::MAX;
        self.hosts[node.index()].down_by.insert(ENDLESS);
        if self.hosts[node.index()].up {
            self.crash(node, GONE, loss, NO_EVENT);
        }
    }

    pub(super) fn crash(&mut self, node: NodeId, why: &str, loss: DiskLoss, cause: Cause) {
        self.observe_last_state(node);
        self.outages.push(Outage { node, loss, from: self.now, to: None });
        let host = &mut self.hosts[node.index()];
        let pending = std::mem::take(&mut host.pending);
        let planned = std::mem::take(&mut host.planned_crash);
        let undone = planned.undone + count_writes(&pending);
        let lost = self.cluster.crash(node, undone, loss);
        self.recorder.mark(self.now, Mark::Crash, node, u64::from(lost));
        let text = self.recorder.text(why);
        let kind = EventKind::Crash { why: text, lost };
        let event = self.recorder.event(self.now, node.0, cause, kind);
        if self.protocol.is_some() {
            self.observe_crash(node, event);
        }
        let host = &mut self.hosts[node.index()];
        host.up = false;
        host.busy = false;
        host.syncing = 0;
        host.has_unsynced = false;
        host.resume_missed = false;
        host.role = None;
        host.timers.cancel_all();
        host.disk.background.clear();
        let backlog = std::mem::take(&mut host.backlog);
        self.discard(pending.into_iter());
        for (input, _) in backlog {
            self.drop_input(node, input, event, DropReason::Down);
        }
        if self.broken.is_some() {
            self.disconnect_all(node, event);
        } else if self.is_tcp {
            self.end_connections(node, event);
        }
        if self.has_rules {
            self.check_rules(node, event);
        }
    }
}

/// Returns how many effects happen before a crash at `moment`; `None` if this handler has no such
/// moment. `has_unsynced`: whether an earlier handler has made a write that is not on disk.
fn effects_before_crash(moment: Moment, acts: &[Act], has_unsynced: bool) -> Option<usize> {
    match moment {
        Moment::Now => None,
        Moment::AfterEffects(effects) => {
            let effects = usize::try_from(effects).unwrap_or(usize::MAX);
            (acts.len() >= effects.max(1)).then_some(effects)
        }
        Moment::Unsynced => {
            let (mut sends, mut writes) = (false, false);
            for (at, act) in acts.iter().enumerate() {
                match act {
                    Act::Send { .. } | Act::Reply { .. } => sends = true,
                    Act::Write { .. } => writes = true,
                    Act::Sync { .. } if sends && writes => return Some(at),
                    Act::Sync { .. } => (sends, writes) = (false, false),
                    _ => {}
                }
            }
            (sends && writes).then_some(acts.len())
        }
        Moment::BeforeSync => {
            // The number of effects up to the first message since the last sync.
            let (mut first, mut writes) = (None, has_unsynced);
            for (at, act) in acts.iter().enumerate() {
                match act {
                    Act::Send { .. } | Act::Reply { .. } => first = first.or(Some(at + 1)),
                    Act::Write { .. } => writes = true,
                    Act::Sync { .. } => (first, writes) = (None, false),
                    _ => {}
                }
                if writes && first.is_some() {
                    return first;
                }
            }
            None
        }
    }
}

/// The number of writes among these effects.
fn count_writes<'a>(acts: impl IntoIterator<Item = &'a Act>) -> u32 {
    let of = |act: &Act| if let Act::Write { writes } = act { *writes } else { 0 };
    acts.into_iter().map(of).sum()
}

pub(crate) fn random_crash(target: Target, rng: &mut Rng) -> Fault {
    let moment = match rng.below(6) {
        0..=2 => Moment::Now,
        3 | 4 => Moment::AfterEffects(*rng.pick(&[0, 1, 1, 2, 2, 3, 3, 4, 4, 5])),
        _ => Moment::Unsynced,
    };
    let disk = match rng.below(6) {
        0 => DiskLoss::KeepAll,
        1 | 2 => DiskLoss::LoseAll,
        3 | 4 => DiskLoss::KeepPrefix(u32::try_from(rng.below(4)).unwrap_or(0)),
        _ => DiskLoss::Torn(u32::try_from(rng.below(3)).unwrap_or(0)),
    };
    Fault::Crash { target, moment, disk }
}
