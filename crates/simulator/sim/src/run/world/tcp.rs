//! What happens to the segments of [`Delivery::Tcp`](crate::Delivery::Tcp) when a node crashes. The
//! connections themselves belong to the cluster; ../network.rs keeps order, and repeats what is
//! lost.
//!
//! RULES       1. A crash that keeps all writes has killed only the program. Its machine closes its
//!                connections, and answers each later segment with a reset.
//!             2. Any other crash is a power cut. The machine says nothing, so its connections stay
//!                half open, and what it has not got through is lost.
//!             3. The others repeat their segments until that machine is back.

use splitbrain_core::{DiskLoss, DropReason, NodeId};

use super::World;
use super::messages::Envelope;
use crate::run::recorder::Cause;

impl World<'_> {
    /// Ends the connections of a node that has crashed.
    #[cold]
    pub(super) fn end_connections(&mut self, node: NodeId, crash: Cause) {
        if self.is_powerless(node) {
            for held in self.held.extract_if(.., |it| it.from == node).collect::<Vec<_>>() {
                self.drop_message(held, DropReason::Down);
            }
            // Its answer to a handshake may be among what is lost.
            for (peer, act) in self.cluster.dials_to(node) {
                if self.hosts[peer.index()].up {
                    self.perform(peer, act, crash);
                }
            }
        } else {
            for act in self.cluster.closings(node) {
                self.perform(node, act, crash);
            }
        }
    }

    /// Takes a segment for a node that is down. Returns whether it will arrive later.
    #[cold]
    pub(super) fn waits_for_power(&mut self, segment: Envelope) -> bool {
        let Envelope { from, to, message, cause, .. } = segment;
        if self.is_powerless(to) {
            let is_repeated = !self.is_powerless(from);
            self.held.extend(is_repeated.then_some(segment));
            return is_repeated;
        }
        if let Some(reset) = self.cluster.reset(from, message) {
            self.perform(to, reset, cause);
        }
        false
    }

    fn is_powerless(&self, node: NodeId) -> bool {
        let outage = self.outages.iter().rfind(|outage| outage.node == node);
        outage.is_some_and(|it| it.to.is_none() && it.loss != DiskLoss::KeepAll)
    }
}
