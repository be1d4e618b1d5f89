//! Connections between nodes, for [`Delivery::Connections`](crate::Delivery::Connections).
//!
//! RULES       1. A lost message breaks the connection of its two nodes, and so does a crash.
//!             2. The next message that gets through makes a new one. Without messages, the nodes
//!                try again after a while.
//!             3. A node hears of each change after all earlier messages of its peer, and before
//!                all later ones.
//!             4. A node that restarts gets no message of an earlier connection. It hears that
//!                these are broken before it hears of new ones.
//!             5. Messages that a partition holds back are lost with their connection.

use std::collections::BTreeSet;

use splitbrain_core::{DropReason, NodeId};

use super::World;
use super::event_heap::{Due, Entry};
use super::messages::Envelope;
use crate::run::cluster::{Input, Signal};
use crate::run::recorder::{Cause, NO_EVENT};

/// The time between two attempts to connect.
const RETRY_AFTER: u64 = 100_000_000;

/// The pairs of nodes whose connection is broken, the lower node first.
pub(super) type Broken = BTreeSet<(NodeId, NodeId)>;

impl World<'_> {
    /// Breaks the connection between two nodes, if they have one.
    #[cold]
    pub(super) fn disconnect(&mut self, one: NodeId, other: NodeId, cause: Cause) {
        let exists = one != other && other.0 < self.recipe.config.nodes;
        let Some(broken) = self.broken.as_mut().filter(|_| exists) else { return };
        if broken.insert((one.min(other), one.max(other))) {
            self.tell_both(one, other, false, cause);
            let due = Due::Connect { one: one.0, other: other.0 };
            self.events.push(self.now + RETRY_AFTER, NO_EVENT, due);
        }
        let is_theirs =
            |it: &mut Envelope| [(one, other), (other, one)].contains(&(it.from, it.to));
        for held in self.held.extract_if(.., is_theirs).collect::<Vec<_>>() {
            self.drop_message(held, DropReason::Partition); // rule 5
        }
    }

    /// Breaks all connections of a node that has crashed.
    #[cold]
    pub(super) fn disconnect_all(&mut self, node: NodeId, crash: Cause) {
        let is_for_it = |due| matches!(due, Due::Deliver { to, .. } if to == node.0);
        while let Some(Entry { due: Due::Deliver { from, message, .. }, cause, .. }) =
            self.events.take(is_for_it, 0)
        {
            let keep = self.recorder.keeps_messages();
            let input = Input::Message { from: NodeId(from), message, keep };
            self.drop_input(node, input, cause, DropReason::Down);
        }
        for held in std::mem::take(&mut self.held) {
            match held.from == node || held.to == node {
                true => self.drop_message(held, DropReason::Down),
                false => self.held.push(held),
            }
        }
        NodeId::all(self.recipe.config.nodes).for_each(|peer| self.disconnect(node, peer, crash));
    }

    /// Whether a node is down. One that is about to start for the first time is not.
    pub(super) fn is_unreachable(&self, node: NodeId) -> bool {
        let host = self.hosts.get(node.index());
        host.is_some_and(|it| !it.up && (it.boot > 0 || !self.recipe.connected_at_start))
    }

    /// Tells a node that restarts which of its connections are broken.
    pub(super) fn tell_of_broken(&mut self, node: NodeId, cause: Cause) {
        let boot = self.hosts[node.index()].boot;
        let pairs = self.broken.iter().flatten().filter(|_| self.recipe.connected_at_start);
        for (one, other) in pairs.filter(|(one, other)| [*one, *other].contains(&node)) {
            let peer = if *one == node { other.0 } else { one.0 };
            self.events.push(
                self.now,
                cause,
                Due::Connection { node: node.0, peer, is_up: false, boot },
            );
        }
    }

    /// Makes a new connection, if the last one is broken.
    pub(super) fn connect(&mut self, one: NodeId, other: NodeId) {
        if self.broken.as_mut().is_some_and(|it| it.remove(&(one.min(other), one.max(other)))) {
            self.tell_both(one, other, true, NO_EVENT);
        }
    }

    /// Tries to connect two nodes that have sent each other nothing.
    pub(super) fn try_to_connect(&mut self, one: NodeId, other: NodeId) {
        let are_up = self.hosts[one.index()].up && self.hosts[other.index()].up;
        if are_up && !self.network.is_cut(one, other) && !self.network.is_cut(other, one) {
            self.connect(one, other);
        } else if self
            .broken
            .as_ref()
            .is_some_and(|it| it.contains(&(one.min(other), one.max(other))))
        {
            let due = Due::Connect { one: one.0, other: other.0 };
            self.events.push(self.now + RETRY_AFTER, NO_EVENT, due);
        }
    }

    fn tell_both(&mut self, one: NodeId, other: NodeId, is_up: bool, cause: Cause) {
        for (node, peer) in [(one, other), (other, one)] {
            let at = self.network.last_arrival(peer, node).max(self.now);
            let boot = self.hosts[node.index()].boot;
            let due = Due::Connection { node: node.0, peer: peer.0, is_up, boot };
            self.events.push(at, cause, due);
        }
    }

    /// Tells a node of a change of its connection, unless it has crashed since.
    pub(super) fn on_connection(&mut self, node: NodeId, signal: Signal, boot: u32, cause: Cause) {
        let host = &self.hosts[node.index()];
        if host.up && host.boot == boot {
            self.signal(node, signal, cause);
        }
    }
}
