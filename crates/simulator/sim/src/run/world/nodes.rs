//! The nodes of a cluster: how an input reaches a handler, and when the handler's effects happen.
//!
//! RULES       Effects happen in the order in which the handler requested them. After a sync, the
//!             remaining effects wait until the writes are durable. Meanwhile, the node handles no
//!             other input: inputs wait in its backlog.
//! READ NEXT   effects.rs, crashes.rs

use std::collections::{BTreeSet, VecDeque};

use splitbrain_core::{DropReason, EventKind, Lie, Moment, NodeId};

use super::World;
use super::clocks::Clock;
use super::disks::DiskState;
use super::event_heap::Due;
use super::messages::Envelope;
use super::timers::Timers;
use crate::Recipe;
use crate::recipe::stream;
use crate::run::cluster::{Act, Input};
use crate::run::recorder::{Cause, Mark, NO_EVENT};

/// A machine: everything that survives a crash of the node that runs on it.
pub(super) struct Host {
    pub(super) up: bool,
    /// The number of starts so far. This number identifies events that belong to an earlier start.
    pub(super) boot: u32,
    pub(super) started_at: u64,
    /// Whether a handler's effects are still under way: the node syncs, or is slow.
    pub(super) busy: bool,
    /// The effects that wait for the sync or the slow handler, and the event that caused them.
    pub(super) pending: VecDeque<Act>,
    pub(super) pending_cause: Cause,
    /// The number of writes in the sync that is under way; 0 if there is none.
    pub(super) syncing: u32,
    /// The end of the sync or the slow handler that is under way.
    resume_at: u64,
    /// Whether a write is not on disk, and no sync for it has begun.
    pub(super) has_unsynced: bool,
    pub(super) planned_crash: PlannedCrash,
    /// The number of faults that pause the node, and whether a sync or a slow handler ended during
    /// the pause.
    pub(super) paused: u32,
    pub(super) resume_missed: bool,
    /// The inputs that arrived while the node was busy or paused.
    pub(super) backlog: VecDeque<(Input, Cause)>,
    /// The faults that keep the node down.
    pub(super) down_by: BTreeSet<u32>,
    /// The faults that make each handler slow, and how long a handler takes under each of them.
    pub(super) slow_by: Vec<(u32, u64)>,
    /// The faults that make the node lie, and how.
    pub(super) lies_by: Vec<(u32, Lie)>,
    pub(super) disk: DiskState,
    pub(super) clock: Clock,
    pub(super) role: Option<&'static str>,
    pub(super) timers: Timers,
}

/// A crash that a fault has planned for a moment within a handler.
#[derive(Default)]
pub(super) struct PlannedCrash {
    /// The fault and the moment of the crash, until a handler reaches this moment.
    pub(super) awaited: Option<(u32, Moment)>,
    /// The fault that will crash the node after the effects that are under way.
    pub(super) after_effects: Option<u32>,
    /// The number of writes that the crash must undo. The handler always runs to its end, so it
    /// also makes the writes after the moment of the crash.
    pub(super) undone: u32,
}

impl Host {
    /// The machine before the first start of `node`.
    pub(super) fn new(recipe: &Recipe, node: NodeId) -> Self {
        let key = |stream| recipe.key().derive(stream).derive(u64::from(node.0));
        Self {
            up: false,
            boot: 0,
            started_at: 0,
            busy: false,
            pending: VecDeque::new(),
            pending_cause: NO_EVENT,
            syncing: 0,
            resume_at: u64::MAX,
            has_unsynced: false,
            planned_crash: PlannedCrash::default(),
            paused: 0,
            resume_missed: false,
            backlog: VecDeque::new(),
            down_by: BTreeSet::new(),
            slow_by: Vec::new(),
            lies_by: Vec::new(),
            disk: DiskState::new(key(stream::SYNCS)),
            clock: Clock::new(&recipe.config, key(stream::CLOCKS)),
            role: None,
            timers: Timers::new(key(stream::TIMERS)),
        }
    }
}

impl World<'_> {
    pub(super) fn start(&mut self, node: NodeId, cause: Cause) {
        let host = &mut self.hosts[node.index()];
        host.up = true;
        host.boot += 1;
        host.started_at = self.now;
        if let Some(outage) = self.outages.iter_mut().rfind(|outage| outage.node == node) {
            outage.to = Some(self.now);
        }
        for pick in host.disk.take_rot() {
            self.cluster.rot(node, pick);
        }
        if self.broken.is_some() {
            self.tell_of_broken(node, cause);
        } else if self.is_tcp {
            self.send_held_messages();
        }
        self.input(node, Input::Start, cause);
        if self.cluster.has_setup() {
            self.input(node, Input::Setup, cause);
        }
    }

    /// Passes an input to a node. If the node is busy, the input waits. If the node is down, the
    /// input is lost.
    #[inline]
    pub(super) fn input(&mut self, node: NodeId, input: Input, cause: Cause) {
        let host = &self.hosts[node.index()];
        if !host.up {
            self.drop_input(node, input, cause, DropReason::Down);
        } else if host.busy || host.paused > 0 {
            self.wait(node, input, cause);
        } else {
            self.run_handler(node, input, cause);
        }
    }

    pub(super) fn drop_input(
        &mut self,
        node: NodeId,
        input: Input,
        cause: Cause,
        reason: DropReason,
    ) {
        match input {
            Input::Message { from, message, keep } => {
                let segment = Envelope { from, to: node, message, bytes: 0, cause };
                if self.is_tcp && !self.hosts[node.index()].up && self.waits_for_power(segment) {
                    return;
                }
                self.metrics.lost += u64::from(self.now <= self.duration);
                let id = self.recorder.message(message);
                let kind = EventKind::Drop { to: node.0, message: id, reason };
                let event = self.recorder.event(self.now, from.0, cause, kind);
                self.disconnect(from, node, event);
                if !keep {
                    self.cluster.forget(message);
                }
            }
            Input::Request(operation) => {
                let message = self.recorder.request(operation);
                let lane = self.client_lane(operation);
                let kind = EventKind::Drop { to: node.0, message, reason };
                self.recorder.event(self.now, lane, cause, kind);
            }
            Input::Start | Input::Setup | Input::Timer(_) => {}
        }
    }

    /// Runs a handler and performs its effects.
    pub(super) fn run_handler(&mut self, node: NodeId, input: Input, cause: Cause) {
        let event = self.record_input(node, input, cause);
        let clocks = self.hosts[node.index()].clock.read(self.now);
        let cost = if self.queues.is_some() { self.cost(node, input) } else { 0 };
        if self.protocol.is_some() {
            self.observe_input(node, input);
        }
        let mut acts = std::mem::take(&mut self.acts);
        let outcome = match self.states {
            None => self.cluster.handle(node, input, clocks, &mut acts),
            Some(_) => self.handle_and_cite(node, input, event, clocks, &mut acts),
        };
        if let Err(failure) = outcome {
            self.discard(acts.drain(..));
            self.acts = acts;
            self.on_failure(node, &failure, event);
            return;
        }
        if self.states.is_some() {
            self.observe_state(node, input, event);
        }
        if self.protocol.is_some() {
            self.observe_handler(node, &acts, event);
        }
        if self.asked.is_some() {
            self.ask_copies(event);
        }
        if self.hosts[node.index()].planned_crash.is_waiting() {
            self.cut_short(node, &mut acts);
        }
        let host = &mut self.hosts[node.index()];
        let slow = host.slow_by.iter().map(|(_, takes)| *takes).max().unwrap_or(0) + cost;
        if slow > 0 {
            host.busy = true;
            host.pending.extend(acts.drain(..));
            host.pending_cause = event;
            self.acts = acts;
            self.resume_at(node, self.now + slow);
            return;
        }
        let mut rest = acts.drain(..);
        while let Some(act) = rest.next() {
            if !self.perform(node, act, event) {
                let host = &mut self.hosts[node.index()];
                if host.up {
                    host.pending.extend(rest);
                    host.pending_cause = event;
                } else {
                    self.discard(rest);
                }
                self.acts = acts;
                return;
            }
        }
        drop(rest);
        self.acts = acts;
        self.end_handler(node, event);
    }

    fn record_input(&mut self, node: NodeId, input: Input, cause: Cause) -> Cause {
        let (mark, detail) = match input {
            Input::Start => (Mark::Start, 0),
            Input::Setup => (Mark::Setup, 0),
            Input::Request(operation) => {
                self.count(node, |counted| counted.requests += 1);
                (Mark::Request, u64::from(operation.0))
            }
            Input::Message { from, .. } => {
                if let Some(mandates) = &mut self.mandates {
                    mandates.on_message(from, node);
                }
                (Mark::Message, u64::from(from.0))
            }
            Input::Timer(_) => (Mark::Timer, 0),
        };
        self.recorder.mark(self.now, mark, node, detail);
        if !self.recorder.is_tracing() && !matches!(input, Input::Start) {
            return NO_EVENT;
        }
        let kind = match input {
            Input::Start => EventKind::Start,
            Input::Setup => return cause,
            Input::Request(operation) => EventKind::Deliver {
                from: self.client_lane(operation),
                message: self.recorder.request(operation),
            },
            Input::Message { from, message, .. } => {
                EventKind::Deliver { from: from.0, message: self.recorder.message(message) }
            }
            Input::Timer(timer) => {
                let name = self.cluster.timer(node, timer);
                EventKind::TimerFire { timer: self.recorder.text(&name) }
            }
        };
        self.recorder.event(self.now, node.0, cause, kind)
    }

    /// Drops the remaining effects of a crashed node.
    pub(super) fn discard(&mut self, acts: impl Iterator<Item = Act>) {
        for act in acts {
            if let Act::Send { message, .. } = act
                && !self.recorder.keeps_messages()
            {
                self.cluster.forget(message);
            }
        }
    }

    /// Ends a handler after its last effect. If a fault waits for the end of this handler, the node
    /// then crashes.
    #[inline]
    fn end_handler(&mut self, node: NodeId, event: Cause) {
        let host = &mut self.hosts[node.index()];
        host.busy = false;
        if let Some(fault) = host.planned_crash.take_due() {
            self.crash_by_fault(node, fault, self.faults[fault as usize].event);
        } else if self.has_rules {
            self.check_rules(node, event);
        }
        if self.protocol.is_some() {
            self.observe_end_of_handler(node);
        }
    }

    /// Sets the end of the sync or the slow handler that is under way.
    pub(super) fn resume_at(&mut self, node: NodeId, at: u64) {
        let host = &mut self.hosts[node.index()];
        host.resume_at = at;
        self.events.push(at, NO_EVENT, Due::Resume { node: node.0, boot: host.boot });
    }

    /// Adapts the sync that is under way to the speed of the disk after the end of a fault.
    pub(super) fn speed_up_sync(&mut self, node: NodeId) {
        let host = &mut self.hosts[node.index()];
        let is_syncing = host.syncing > 0 && !host.resume_missed && self.now < host.resume_at;
        if self.recipe.slow_syncs_recover && is_syncing {
            let rest = host.disk.speed_up_sync(host.resume_at - self.now);
            self.resume_at(node, self.now + rest);
        }
    }

    /// Continues after a sync or a slow handler. If the node is paused, this waits, too.
    pub(super) fn on_resume(&mut self, node: NodeId, boot: u32) {
        let host = &mut self.hosts[node.index()];
        // A sync that a fault slowed down may have ended earlier than planned.
        let has_ended_before = self.now < host.resume_at;
        if !host.up || host.boot != boot || has_ended_before {
            return;
        }
        host.resume_at = u64::MAX;
        if host.paused > 0 {
            host.resume_missed = true;
        } else {
            self.resume_effects(node);
        }
    }

    /// Restarts a node that crashed by itself, unless a fault keeps it down.
    pub(super) fn on_restart(&mut self, node: NodeId, boot: u32, cause: Cause) {
        let host = &self.hosts[node.index()];
        if !host.up && host.boot == boot && host.down_by.is_empty() {
            self.start(node, cause);
        }
    }

    /// Continues a node whose last pause has ended.
    pub(super) fn unpause(&mut self, node: NodeId) {
        if std::mem::take(&mut self.hosts[node.index()].resume_missed) {
            self.resume_effects(node);
        } else {
            self.handle_backlog(node);
        }
    }

    /// Performs the pending effects, and then handles the inputs that have arrived since.
    fn resume_effects(&mut self, node: NodeId) {
        let host = &mut self.hosts[node.index()];
        let cause = host.pending_cause;
        let writes = std::mem::take(&mut host.syncing);
        if writes > 0 {
            self.finish_sync(node, writes, cause);
        }
        while let Some(act) = self.hosts[node.index()].pending.pop_front() {
            if !self.perform(node, act, cause) {
                return;
            }
        }
        self.end_handler(node, cause);
        self.handle_backlog(node);
    }

    /// Handles the inputs that arrived while the node was busy, until it is busy again.
    fn handle_backlog(&mut self, node: NodeId) {
        loop {
            let host = &mut self.hosts[node.index()];
            if !host.up || host.busy || host.paused > 0 {
                return;
            }
            let Some((input, cause)) = host.backlog.pop_front() else { return };
            // A timer expired while the node was busy. The node may have set it again since then.
            if let Input::Timer(timer) = input
                && !host.timers.expire(timer, self.now)
            {
                continue;
            }
            self.run_handler(node, input, cause);
        }
    }
}
