//! Heartbeat gossip, with no probes, suspicions or incarnation numbers.
//!
//! Each message says how much longer every node's latest heartbeat is valid. Failures are never
//! announced: a node is considered dead once its heartbeat expires. The drawback is that messages
//! grow with the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use splitbrain::{Context, Node, NodeId, RequestId, Time, ms};
use splitbrain_replicas::membership::{Membership, Request, Response};

/// How often a node gossips.
const GOSSIP_INTERVAL: Duration = ms(85);
/// The time unit used in messages, which is also the maximum network delay.
const TIME_UNIT: Duration = ms(20);
/// How long a heartbeat is valid.
const HEARTBEAT_TTL: Duration = ms(3_600);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Member {
    /// When the last known heartbeat of each node expires, by this node's clock.
    expiries: BTreeMap<NodeId, Time>,
    /// When this node started or last resumed from a pause.
    resumed_at: Time,
    started_at: Time,
    last_tick: Time,
}

impl Node for Member {
    type Api = Membership;
    /// The remaining lifetime of each node's heartbeat, in time units, ordered by node ID.
    type Message = Vec<u8>;
    type Timer = ();
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer((), GOSSIP_INTERVAL);
        let now = cx.now();
        let expiries = cx.peers().chain([cx.id()]).map(|node| (node, now)).collect();
        Self { expiries, resumed_at: now, started_at: now, last_tick: now }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        let members = cx.peers().filter(|peer| self.is_member(*peer)).chain([cx.id()]).collect();
        cx.reply(id, Response::MembersOk { members });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, units: Vec<u8>) {
        let now = cx.now();
        // Messages queued during a pause are stale, and could bring dead nodes back.
        if self.has_paused(now) || now < self.resumed_at + TIME_UNIT {
            return;
        }
        for (expiry, left) in self.expiries.values_mut().zip(units).filter(|(_, left)| *left > 1) {
            *expiry = (*expiry).max(now + TIME_UNIT * u32::from(left - 1));
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, (): ()) {
        cx.set_timer((), GOSSIP_INTERVAL);
        let now = cx.now();
        if self.has_paused(now) {
            self.resumed_at = now;
        }
        self.last_tick = now;
        self.expiries.insert(cx.id(), now + HEARTBEAT_TTL);
        if let Some(peer) = self.pick_peer(cx) {
            let left = |expiry: &Time| expiry.since(now).as_millis() / TIME_UNIT.as_millis();
            let units =
                self.expiries.values().map(|expiry| left(expiry).try_into().unwrap_or(u8::MAX));
            cx.send(peer, units.collect());
        }
    }
}

impl Member {
    /// Returns whether `node` is a member. A newly started node assumes that all nodes are, but
    /// only gossips the heartbeats that it has received.
    fn is_member(&self, node: NodeId) -> bool {
        self.last_tick < self.expiries[&node].max(self.started_at + HEARTBEAT_TTL)
    }

    fn has_paused(&self, now: Time) -> bool {
        now.since(self.last_tick) > GOSSIP_INTERVAL * 2
    }

    /// Picks a peer to gossip with. Favouring members keeps a few survivors in touch, but the
    /// others must be tried too, since they may only be partitioned.
    fn pick_peer(&self, cx: &mut Context<Self>) -> Option<NodeId> {
        let mut peers: Vec<NodeId> = cx.peers().collect();
        cx.shuffle(&mut peers);
        let any = peers.first().copied();
        let member = peers.into_iter().find(|peer| self.is_member(*peer));
        if cx.choose(2) == 0 { any } else { member.or(any) }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Member>()
}
