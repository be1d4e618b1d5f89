//! Messages on their way from node to node. The network decides what happens to each of them.

use splitbrain_core::{DropReason, EventKind, NodeId};

use super::World;
use super::event_heap::{Due, Entry};
use crate::Transit;
use crate::run::cluster::{Input, Slot};
use crate::run::recorder::Cause;

/// A message on its way.
#[derive(Clone, Copy)]
pub(super) struct Envelope {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) message: Slot,
    pub(super) bytes: u64,
    pub(super) cause: Cause,
}

impl World<'_> {
    /// Gives a message to the network.
    #[inline]
    pub(super) fn transmit(&mut self, envelope: Envelope) {
        let Envelope { from, to, message, bytes, cause } = envelope;
        let departs =
            if self.queues.is_some() { self.leave_sender(envelope) } else { Some(self.now) };
        let Some(departs) = departs else { return };
        if self.broken.is_some() && self.is_unreachable(to) {
            return self.drop_message(envelope, DropReason::Down);
        }
        match self.network.send(departs, from, to, bytes) {
            Transit::Arrives { at, copy_at } => {
                if self.broken.is_some() {
                    self.connect(from, to);
                }
                self.events.push(at, cause, self.arrival(from, to, message));
                if let Some(at) = copy_at {
                    self.duplicate(envelope, at);
                }
            }
            Transit::Held => self.held.push(envelope),
            Transit::Lost(reason) => self.drop_message(envelope, reason),
        }
    }

    /// The event for a message that has crossed the network.
    #[inline]
    fn arrival(&self, NodeId(from): NodeId, NodeId(to): NodeId, message: Slot) -> Due {
        match &self.queues {
            Some(queues) if queues.has_bandwidth() && from != to => {
                Due::Reach { from, to, message }
            }
            _ => Due::Deliver { from, to, message },
        }
    }

    /// Sends the messages that waited for the end of a partition.
    pub(super) fn send_held_messages(&mut self) {
        for envelope in std::mem::take(&mut self.held) {
            self.transmit(envelope);
        }
    }

    /// Loses the message that follows `older` others on its way from one node to another. Messages
    /// that wait for a busy node are the oldest.
    pub(super) fn lose(&mut self, from: NodeId, to: NodeId, older: usize) {
        let backlog = &mut self.hosts[to.index()].backlog;
        let is_of_sender =
            |at: &usize| matches!(backlog[*at].0, Input::Message { from: it, .. } if it == from);
        let waiting: Vec<usize> = (0..backlog.len()).filter(is_of_sender).collect();
        let is_on_link =
            |due| matches!(due, Due::Deliver { from: a, to: b, .. } if (a, b) == (from.0, to.0));
        let (message, cause) = match waiting.get(older).and_then(|at| backlog.remove(*at)) {
            Some((Input::Message { message, .. }, cause)) => (message, cause),
            _ => match self.events.take(is_on_link, older - waiting.len()) {
                Some(Entry { due: Due::Deliver { message, .. }, cause, .. }) => (message, cause),
                _ => return,
            },
        };
        self.drop_message(Envelope { from, to, message, bytes: 0, cause }, DropReason::Loss);
    }

    /// Duplicates a message. The copy arrives at `at`.
    #[cold]
    fn duplicate(&mut self, Envelope { from, to, message, bytes, cause }: Envelope, at: u64) {
        self.metrics.duplicated += u64::from(self.now <= self.duration);
        let id = self.recorder.message(message);
        let kind = EventKind::Duplicate { to: to.0, message: id };
        let event = self.recorder.event(self.now, from.0, cause, kind);
        let copy =
            if self.recorder.keeps_messages() { message } else { self.cluster.copy(message) };
        self.recorder.copied(message, copy);
        if let Some(queues) = &mut self.queues {
            queues.remember_size(copy, bytes);
        }
        self.events.push(at, event, self.arrival(from, to, copy));
    }

    /// Drops a message that the network loses.
    #[cold]
    pub(super) fn drop_message(
        &mut self,
        Envelope { from, to, message, cause, .. }: Envelope,
        reason: DropReason,
    ) {
        self.metrics.lost += u64::from(self.now <= self.duration);
        let id = self.recorder.message(message);
        let kind = EventKind::Drop { to: to.0, message: id, reason };
        let event = self.recorder.event(self.now, from.0, cause, kind);
        self.disconnect(from, to, event);
        if !self.recorder.keeps_messages() {
            self.cluster.forget(message);
        }
    }
}
