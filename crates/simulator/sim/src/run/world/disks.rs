//! The disks of the nodes: how long a sync takes, and when it fails.
//!
//! RULES       1. A failed sync is a crash, and the node loses all unsynced writes.
//!             2. A fault that makes syncs slow affects the syncs that begin while it lasts. When
//!                the fault ends, the rest of the sync takes its usual time.
//!             3. Syncs in the background end in the order in which they began. They stay slow
//!                after the end of a fault.

use std::collections::{BTreeSet, VecDeque};

use splitbrain_core::{DiskFault, DiskLoss, EventKind, Key, NodeId};

use super::World;
use super::event_heap::Due;
use crate::Latency;
use crate::run::cluster::Signal;
use crate::run::recorder::{Cause, Mark};

/// The state of a node's disk, without its content: the faults that affect it.
pub(super) struct DiskState {
    /// The random values for the durations of syncs, and how many of them were used.
    key: Key,
    draws: u64,
    /// The number of syncs that have begun.
    pub(super) syncs: u64,
    full_by: BTreeSet<u32>,
    /// The fault that makes the next sync fail.
    error_by: Option<u32>,
    /// The faults that make syncs slow, and the factor of each.
    slow_by: Vec<(u32, u32)>,
    /// The factor by which the faults slow down the sync that is under way.
    sync_factor: u64,
    /// The damage to durable records, which the node finds at its next start.
    rot: Vec<u64>,
    /// The syncs that are under way in the background: the end and the number of writes of each.
    pub(super) background: VecDeque<(u64, u32)>,
}

impl DiskState {
    pub(super) const fn new(key: Key) -> Self {
        Self {
            key,
            draws: 0,
            syncs: 0,
            full_by: BTreeSet::new(),
            error_by: None,
            slow_by: Vec::new(),
            sync_factor: 1,
            rot: Vec::new(),
            background: VecDeque::new(),
        }
    }

    pub(super) fn begin_fault(&mut self, id: u32, fault: DiskFault) {
        match fault {
            DiskFault::Full => {
                self.full_by.insert(id);
            }
            DiskFault::SyncError => self.error_by = Some(id),
            DiskFault::SlowSync(factor) => self.slow_by.push((id, factor)),
            DiskFault::Rot(pick) => self.rot.push(pick),
        }
    }

    /// Ends a fault. Damaged records stay damaged.
    pub(super) fn end_fault(&mut self, id: u32) {
        self.slow_by.retain(|(by, _)| *by != id);
        self.full_by.remove(&id);
        self.error_by = self.error_by.filter(|by| *by != id);
    }

    /// Returns the damage that the node has not found yet.
    pub(super) fn take_rot(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.rot)
    }

    /// Returns the fault that makes this sync fail, if there is one, and the reason.
    fn failure(&mut self) -> Option<(u32, &'static str)> {
        let full = self.full_by.first().copied();
        let fault = self.error_by.take().or(full)?;
        Some((fault, if full == Some(fault) { "the disk is full" } else { "the sync failed" }))
    }

    /// The factor by which the faults slow down a sync.
    fn slowest(&self) -> u64 {
        self.slow_by.iter().map(|(_, factor)| u64::from(*factor)).max().unwrap_or(1)
    }

    /// Draws how long a sync takes on a healthy disk. Also returns the factor by which the faults
    /// slow it down.
    fn draw_sync(&mut self, usual: &Latency) -> (u64, u64) {
        let takes = usual.sample(self.key.at(self.draws));
        self.draws += 1;
        self.sync_factor = self.slowest();
        (takes, self.sync_factor)
    }

    /// Returns how long the rest of the sync takes after the end of a fault.
    pub(super) fn speed_up_sync(&mut self, rest: u64) -> u64 {
        let factor = self.slowest().min(self.sync_factor);
        let before = std::mem::replace(&mut self.sync_factor, factor);
        if factor == before { rest } else { (rest / before.max(1)).saturating_mul(factor) }
    }
}

impl World<'_> {
    /// Makes writes durable. Returns whether the node can go on at once.
    pub(super) fn sync(&mut self, node: NodeId, writes: u32, cause: Cause) -> bool {
        let event = self.recorder.event(self.now, node.0, cause, EventKind::Sync { writes });
        if self.hosts[node.index()].planned_crash.is_waiting()
            && self.crashes_in_compaction(node, writes)
        {
            return false;
        }
        let host = &mut self.hosts[node.index()];
        host.has_unsynced = false;
        host.disk.syncs += 1;
        if let Some((fault, why)) = host.disk.failure() {
            host.down_by.insert(fault);
            self.crash(node, why, DiskLoss::LoseAll, self.faults[fault as usize].event);
            return false;
        }
        let (usual, slower) = host.disk.draw_sync(&self.recipe.config.sync);
        let takes = self.health.sync_duration(usual).saturating_mul(slower);
        if let Some(meter) = &mut self.meter {
            meter.nodes[node.index()].disk_ns += takes;
        }
        if self.cluster.sync_in_background(node, writes) {
            let earlier = host.disk.background.back().map_or(0, |(ends, _)| *ends);
            let ends = self.now.saturating_add(takes).max(earlier);
            host.disk.background.push_back((ends, writes));
            self.events.push(ends, event, Due::Synced { node: node.0, boot: host.boot });
            return true;
        }
        if takes == 0 {
            self.finish_sync(node, writes, cause);
            return true;
        }
        (host.busy, host.syncing, host.pending_cause) = (true, writes, cause);
        self.resume_at(node, self.now.saturating_add(takes));
        false
    }

    /// Ends the oldest sync in the background, unless the node has crashed since it began.
    pub(super) fn on_synced(&mut self, node: NodeId, boot: u32, cause: Cause) {
        let host = &mut self.hosts[node.index()];
        if host.boot == boot
            && let Some((_, writes)) = host.disk.background.pop_front()
        {
            self.finish_sync(node, writes, cause);
            self.signal(node, Signal::Synced, cause);
        }
    }

    pub(super) fn finish_sync(&mut self, node: NodeId, writes: u32, cause: Cause) {
        self.cluster.synced(node, writes);
        self.metrics.syncs += u64::from(self.now <= self.duration);
        self.recorder.mark(self.now, Mark::Synced, node, u64::from(writes));
        self.recorder.event(self.now, node.0, cause, EventKind::Synced { writes });
    }
}
