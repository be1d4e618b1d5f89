//! The machines of a cluster with a deployment: handlers take time, and queues are bounded.
//!
//! RULES       A message waits at its sender until the earlier ones are sent. It then crosses the
//!             network, and waits at its receiver until those that arrived earlier are received. So
//!             many senders can congest one receiver. An empty queue takes a message of any size.

use splitbrain_core::{DropReason, EventKind, NodeId};

use super::World;
use super::event_heap::Due;
use super::messages::Envelope;
use crate::recipe::deployment::Machines;
use crate::run::cluster::{Input, Slot};
use crate::run::recorder::Cause;

/// The queues of all machines.
pub(super) struct Queues<'a> {
    machines: &'a Machines,
    /// For each machine, the times at which it has sent and received everything that waits.
    sent_at: Vec<u64>,
    received_at: Vec<u64>,
    /// The size of the message in each slot.
    sizes: Vec<u64>,
}

impl<'a> Queues<'a> {
    /// `None` if the machines are infinitely fast.
    pub(super) fn new(machines: &'a Machines, nodes: u16) -> Option<Self> {
        let Machines { handler_us, byte_ns, backlog, bandwidth, .. } = *machines;
        let is_limited = handler_us + byte_ns > 0 || backlog.is_some() || bandwidth.is_some();
        let idle = || vec![0; nodes.into()];
        is_limited.then(|| Self {
            machines,
            sent_at: idle(),
            received_at: idle(),
            sizes: Vec::new(),
        })
    }

    pub(super) fn remember_size(&mut self, message: Slot, bytes: u64) {
        self.sizes.resize(self.sizes.len().max(message as usize + 1), 0);
        self.sizes[message as usize] = bytes;
    }

    /// Whether messages pass through queues.
    pub(super) const fn has_bandwidth(&self) -> bool {
        self.machines.bandwidth.is_some()
    }
}

/// Adds a message to the queue that is empty at `empty_at`. Returns the time at which the message
/// has left the queue; `None` if there is no room for it.
fn enqueue(machines: &Machines, empty_at: &mut u64, now: u64, bytes: u64) -> Option<u64> {
    let Some(bandwidth) = machines.bandwidth else { return Some(now) };
    let takes = |bytes: u64| bytes.saturating_mul(1_000_000_000) / bandwidth;
    let waits = empty_at.saturating_sub(now);
    if waits > 0 && waits.saturating_add(takes(bytes)) > takes(machines.queue_bytes) {
        return None;
    }
    *empty_at = (now + waits).saturating_add(takes(bytes));
    Some(*empty_at)
}

impl World<'_> {
    /// The time at which a message has left its sender; `None` if it is dropped there.
    pub(super) fn leave_sender(&mut self, envelope: Envelope) -> Option<u64> {
        let Envelope { from, to, message, bytes, .. } = envelope;
        let Some(queues) = &mut self.queues else { return Some(self.now) };
        queues.remember_size(message, bytes);
        if from == to {
            return Some(self.now);
        }
        let free = queues.sent_at[from.index()].max(self.now);
        let at = enqueue(queues.machines, &mut queues.sent_at[from.index()], self.now, bytes);
        self.count(from, |it| it.sending_ns += at.map_or(0, |at| at.saturating_sub(free)));
        if at.is_none() {
            self.overflow(from, "its send queue is full", envelope.cause);
            self.drop_message(envelope, DropReason::Loss);
        }
        at
    }

    /// Lets a message enter the queue of its receiver.
    pub(super) fn reach_receiver(&mut self, from: NodeId, to: NodeId, message: Slot, cause: Cause) {
        let Some(queues) = &mut self.queues else { return };
        let bytes = queues.sizes[message as usize];
        let free = queues.received_at[to.index()].max(self.now);
        match enqueue(queues.machines, &mut queues.received_at[to.index()], self.now, bytes) {
            Some(at) => {
                self.count(to, |it| it.receiving_ns += at.saturating_sub(free));
                self.events.push(at, cause, Due::Deliver { from: from.0, to: to.0, message });
            }
            None => {
                self.overflow(to, "its receive queue is full", cause);
                self.drop_message(Envelope { from, to, message, bytes, cause }, DropReason::Loss);
            }
        }
    }

    /// Puts an input into the backlog of a busy node, or drops it if the backlog is full.
    pub(super) fn wait(&mut self, node: NodeId, input: Input, cause: Cause) {
        let backlog = &mut self.hosts[node.index()].backlog;
        let room = self.queues.as_ref().and_then(|queues| queues.machines.backlog);
        let is_full = room.is_some_and(|room| backlog.len() >= room as usize);
        if is_full && matches!(input, Input::Message { .. } | Input::Request(_)) {
            self.overflow(node, "its backlog is full", cause);
            return self.drop_input(node, input, cause, DropReason::Loss);
        }
        backlog.push_back((input, cause));
        let length = backlog.len() as u64;
        self.count(node, |counted| counted.backlog = counted.backlog.max(length));
    }

    /// The time that the handler of this input takes.
    pub(super) fn cost(&mut self, node: NodeId, input: Input) -> u64 {
        let Some(Queues { machines, sizes, .. }) = self.queues.as_deref() else { return 0 };
        let bytes = match input {
            Input::Start | Input::Setup => return 0,
            Input::Message { message, .. } => sizes[message as usize],
            Input::Request(_) | Input::Timer(_) => 0,
        };
        let takes = machines.handler_us * 1_000 + machines.byte_ns * bytes;
        let takes = takes.saturating_mul(self.slowdown(node).into());
        self.count(node, |counted| counted.busy_ns += takes);
        takes
    }

    /// How many times as long the work of a node takes at the moment.
    pub(super) fn slowdown(&self, node: NodeId) -> u32 {
        let factor = self.recipe.deployment.as_ref().map(|it| it.machines.slowdown);
        let is_slow = !self.hosts[node.index()].slow_by.is_empty();
        if is_slow { factor.unwrap_or(Machines::SLOWDOWN) } else { 1 }
    }

    fn overflow(&mut self, node: NodeId, why: &str, cause: Cause) {
        self.count(node, |counted| counted.dropped += 1);
        let text = self.recorder.text(why);
        self.recorder.event(self.now, node.0, cause, EventKind::Note { text });
    }
}
