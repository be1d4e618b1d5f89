//! Faults: their effects on nodes, when they begin and when they end.
//!
//! READ NEXT   crashes.rs, disks.rs, clocks.rs; ../network.rs: partitions and bad links

use splitbrain_core::{DiskFault, EventKind, Fault, Moment, NodeId, Target};

use super::nodes::Host;
use super::{World, nanos};
use crate::run::recorder::{Cause, Mark, NO_EVENT};

/// The state of a fault.
#[derive(Clone, Copy)]
pub(super) struct FaultState {
    /// The event at which the fault began.
    pub(super) event: Cause,
    /// The affected node; `None` if the fault affects the network, or a role that no node has.
    pub(super) node: Option<NodeId>,
    /// Whether it has taken effect, and what [`World::acted_on`] was at its beginning.
    pub(super) has_hit: bool,
    before: Option<u64>,
}

impl FaultState {
    /// A fault that has not begun.
    pub(super) const PENDING: Self =
        Self { event: NO_EVENT, node: None, has_hit: false, before: None };
}

impl World<'_> {
    pub(super) fn on_fault_begin(&mut self, fault: u32) {
        let begun = self.fault(fault);
        let kind = begun.kind().name();
        *self.metrics.faults.entry(kind.into()).or_default() += 1;
        self.recorder.mark(self.now, Mark::FaultBegin, NodeId(0), u64::from(fault));
        let hosts = &self.hosts;
        self.network.begin(fault, &begun, |target| Self::resolve(hosts, target));
        let node = match &begun {
            Fault::Partition { .. } | Fault::Link { .. } => None,
            Fault::Crash { target, .. }
            | Fault::Pause { target }
            | Fault::Slow { target, .. }
            | Fault::Disk { target, .. }
            | Fault::Clock { target, .. }
            | Fault::Lie { target, .. } => Self::resolve(&self.hosts, target),
        };
        let text = self.recorder.text(&begun.to_string());
        let kind = EventKind::FaultBegin { injection: fault, text };
        let lane = node.map_or(0, |node| node.0);
        let event = self.recorder.event(self.now, lane, NO_EVENT, kind);
        let before = self.acted_on(&begun, node);
        let is_up = node.is_some_and(|node| self.hosts[node.index()].up);
        let has_hit = is_up && before.is_none() && !matches!(begun, Fault::Crash { .. });
        self.faults[fault as usize] = FaultState { event, node, has_hit, before };
        if let Some(node) = node {
            self.begin_at_node(node, fault, &begun, event);
        }
    }

    fn begin_at_node(&mut self, node: NodeId, fault: u32, begun: &Fault, event: Cause) {
        let now = self.now;
        let host = &mut self.hosts[node.index()];
        match begun {
            Fault::Crash { moment: Moment::Now, .. } => self.crash_by_fault(node, fault, event),
            Fault::Crash { moment, .. } => host.planned_crash.plan(fault, *moment),
            Fault::Pause { .. } => {
                host.paused += 1;
                self.recorder.event(now, node.0, event, EventKind::Pause);
            }
            Fault::Slow { handler, .. } => {
                host.slow_by.push((fault, nanos(*handler)));
                self.cluster.set_slowdown(node, self.slowdown(node));
            }
            Fault::Disk { fault: disk, .. } => host.disk.begin_fault(fault, *disk),
            Fault::Clock { fault: clock, .. } => host.clock.begin_fault(now, *clock),
            Fault::Lie { lie, .. } => {
                host.lies_by.push((fault, *lie));
                self.cluster.lie(node, Some(*lie));
            }
            Fault::Partition { .. } | Fault::Link { .. } => {}
        }
    }

    pub(super) fn on_fault_end(&mut self, fault: u32) {
        if !self.may_end(fault) {
            return;
        }
        self.recorder.mark(self.now, Mark::FaultEnd, NodeId(0), u64::from(fault));
        self.network.end(fault);
        let FaultState { event: began, node, before, .. } = self.faults[fault as usize];
        if before.is_some() {
            self.faults[fault as usize].has_hit = self.acted_on(&self.fault(fault), node) > before;
        }
        let kind = EventKind::FaultEnd { injection: fault };
        let lane = node.map_or(0, |node| node.0);
        let event = self.recorder.event(self.now, lane, began, kind);
        match node {
            Some(node) => self.end_at_node(node, fault, event),
            None => self.send_held_messages(),
        }
        self.watch_end(fault);
    }

    fn end_at_node(&mut self, node: NodeId, fault: u32, event: Cause) {
        let (now, ended) = (self.now, self.fault(fault));
        if self.hosts[node.index()].planned_crash.is_under_way(fault) {
            // The remaining effects of the handler are already dropped. So the node must crash,
            // even if it restarts immediately.
            self.crash_by_fault(node, fault, event);
        }
        let host = &mut self.hosts[node.index()];
        host.planned_crash.end_fault(fault);
        host.slow_by.retain(|(by, _)| *by != fault);
        host.disk.end_fault(fault);
        self.cluster.set_slowdown(node, self.slowdown(node));
        let host = &mut self.hosts[node.index()];
        if host.down_by.remove(&fault) && host.down_by.is_empty() && !host.up {
            self.start(node, event);
            return;
        }
        match &ended {
            Fault::Pause { .. } => {
                host.paused -= 1;
                self.recorder.event(now, node.0, event, EventKind::Resume);
                if host.paused == 0 {
                    self.unpause(node);
                }
            }
            Fault::Disk { fault: DiskFault::SlowSync(_), .. } => self.speed_up_sync(node),
            Fault::Clock { fault: clock, .. } => host.clock.end_fault(now, *clock),
            Fault::Lie { .. } => {
                host.lies_by.retain(|(by, _)| *by != fault);
                self.cluster.lie(node, host.lies_by.last().map(|(_, lie)| *lie));
            }
            _ => {}
        }
    }

    fn resolve(hosts: &[Host], target: &Target) -> Option<NodeId> {
        match target {
            Target::Node(node) => Some(*node),
            Target::Role(role) => NodeId::all(u16::try_from(hosts.len()).unwrap_or(u16::MAX))
                .find(|node| hosts[node.index()].role.is_some_and(|played| played == role)),
        }
    }
}
