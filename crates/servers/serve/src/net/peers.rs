//! The peers of a server: new ones get a link, and former ones are turned away.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use splitbrain_core::NodeId;

use super::greeting::{Caller, ClusterId, Greeting};
use super::link::Link;
use super::{Net, Who};
use crate::store::Addresses;

/// A former peer may still wait for answers for its clients. So it keeps its link for this time.
const GRACE: Duration = Duration::from_secs(5);

impl Net {
    /// Keeps links to the peers at these addresses. Former peers learn that they have been removed.
    pub(crate) fn meet(&mut self, peers: &Addresses, former: BTreeSet<NodeId>) {
        let me = self.greeting.from;
        self.greeting.address = peers.get(&me).filter(|own| !own.is_unspecified()).cloned();
        for (node, address) in peers.iter().filter(|(node, _)| **node != me) {
            if self.links.get(&node.index()).map(Link::address) != Some(address) {
                self.links.insert(node.index(), Link::new(me, *node, address.clone()));
            }
        }
        for node in former {
            self.former.entry(node).or_insert_with(|| Instant::now() + GRACE);
        }
    }

    /// Whether messages reach this peer.
    pub(crate) fn reaches(&self, peer: NodeId) -> bool {
        self.links.get(&peer.index()).is_some_and(Link::is_open)
    }

    /// What this server knows of the id of its cluster.
    pub(crate) const fn cluster(&self) -> ClusterId {
        self.greeting.cluster
    }

    /// Draws the id of the cluster, if this is its first member, and no member has an id.
    pub(crate) fn name_cluster(&mut self, draw: impl FnOnce() -> u64) {
        let me = self.greeting.from.index();
        let agrees =
            |(peer, link): (&usize, &Link)| *peer > me && link.cluster() == Some(ClusterId::Open);
        if !self.greeting.cluster.is_known() && self.links.iter().all(agrees) {
            self.greeting.cluster = ClusterId::Known(draw());
            self.links.values_mut().for_each(Link::redial); // the next greeting tells them
        }
    }

    /// Finds out who has opened a connection. Returns whether that is known, and is welcome.
    pub(super) fn recognise(&mut self, number: u32) -> bool {
        let Some(incoming) = self.incoming.get(&number) else { return false };
        let from = match self.greeting.read(incoming.socket.input()) {
            Ok(None) => Ok(Who::Unknown),
            Ok(Some(Caller::Client)) if self.is_crowded() => {
                Err("-ERR max number of clients reached\r\n".into())
            }
            Ok(Some(Caller::Client)) => Ok(Who::Client),
            Ok(Some(Caller::Peer(length, peer))) => self.welcome(number, length, peer),
            Err(why) => Err(format!("-{why}\n")),
        };
        let Some(incoming) = self.incoming.get_mut(&number) else { return false };
        match &from {
            Ok(Who::Unknown) if incoming.socket.has_ended() => self.close(number),
            Ok(Who::Unknown) if !incoming.socket.input().is_empty() => _ = incoming.socket.expect(),
            Ok(who) => incoming.from = *who,
            Err(last_words) => {
                incoming.socket.output().extend_from_slice(last_words.as_bytes());
                incoming.socket.end();
            }
        }
        from.is_ok_and(|who| who != Who::Unknown)
    }

    /// Answers the greeting of a peer, which has this length.
    fn welcome(&mut self, number: u32, length: usize, greeting: Greeting) -> Result<Who, String> {
        let Greeting { from: peer, cluster, address, .. } = greeting;
        let Some(incoming) = self.incoming.get_mut(&number) else { return Ok(Who::Unknown) };
        if self.tls.is_some() && !incoming.socket.is_of(peer) {
            return Err(format!("-the certificate does not belong to {peer}\n"));
        }
        // The cluster comes first: only its own cluster may tell a server that it was removed.
        let answer = self.greeting.welcome(peer, cluster).map_err(|why| format!("-{why}\n"))?;
        if self.former.get(&peer).is_some_and(|until| *until <= Instant::now()) {
            return Err(refusal(peer));
        }
        incoming.socket.consume(length);
        incoming.socket.trust();
        incoming.socket.output().extend_from_slice(answer.as_bytes());
        if let Some(address) = address {
            let link = || Link::new(self.greeting.from, peer, address);
            self.links.entry(peer.index()).or_insert_with(link);
        }
        Ok(Who::Peer(peer))
    }

    /// Turns former peers away when their time is over.
    pub(super) fn part(&mut self, now: Instant) {
        let over = |(node, until): (&NodeId, &Instant)| {
            (*until <= now && self.links.contains_key(&node.index())).then_some(*node)
        };
        let over: Vec<NodeId> = self.former.iter().filter_map(over).collect();
        for node in over {
            self.links.remove(&node.index());
            for (number, incoming) in &mut self.incoming {
                if incoming.from == Who::Peer(node) {
                    incoming.socket.output().extend_from_slice(refusal(node).as_bytes());
                    incoming.socket.end();
                    self.outgoing.insert(*number);
                }
            }
        }
    }

    /// Whether a peer has said that this server was removed.
    pub(crate) fn was_removed(&self) -> bool {
        let refusal = refusal(self.greeting.from);
        let why = refusal.trim_start_matches('-').trim_end();
        self.links.values().flat_map(Link::troubles).any(|trouble| trouble.ends_with(why))
    }
}

/// The last words to a former peer.
fn refusal(node: NodeId) -> String {
    format!("-{node} was removed from this cluster\n")
}
