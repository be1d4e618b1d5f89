//! SWIM: each node probes one peer per period, and piggybacks membership updates on the probes.

use std::collections::{BTreeMap, VecDeque}; //<
//| use std::collections::BTreeMap;
use std::time::Duration; //<

use serde::{Deserialize, Serialize};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, ms}; //<
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
use splitbrain_replicas::membership::{Membership, PERIOD, Request, Response};

//<
/// How long to wait for an ack before probing indirectly. This must exceed one round trip.
const PROBE_TIMEOUT: Duration = ms(50);
/// The number of peers to ask for an indirect probe.
const INDIRECT_PROBES: usize = 3;
/// How long a suspected node has to refute the suspicion.
const SUSPICION_TIMEOUT: Duration = ms(2_200);
/// The maximum number of recent claims to piggyback on a message.
const MAX_PIGGYBACKED: usize = 6;

//>
/// A claim that one incarnation of a node is alive, suspected or dead.
// The derived `Ord` compares the fields in this order, and the greater claim wins. //<
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Claim {
    incarnation: u32,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum State {
    Alive,
    Suspected,
    Dead,
}

/// Every node starts out alive, in incarnation 0.
const INITIAL_CLAIM: Claim = Claim { incarnation: 0, state: State::Alive };

type Updates = Vec<(NodeId, Claim)>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    /// Checks whether the receiver is up, on behalf of `origin`.
    Ping { origin: NodeId, updates: Updates },
    /// Tells `origin` that `target` is up, either directly or through a relay.
    Ack { target: NodeId, origin: NodeId, updates: Updates },
    /// Asks the receiver to ping `target` on behalf of the sender.
    PingReq { target: NodeId, updates: Updates },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    Period,
    //<
    /// The deadline for the ack to a direct ping.
    ProbeTimeout,
    /// The deadline for a node to refute the suspicion about the given incarnation.
    Suspicion(NodeId, u32),
    //>
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Member {
    /// The winning claim about each node, including this one.
    claims: BTreeMap<NodeId, Claim>,
    //<
    /// The nodes whose claims are still being gossiped, and how many times each has been sent.
    send_counts: BTreeMap<NodeId, u32>,
    /// All peers, in round-robin probe order.
    probe_order: VecDeque<NodeId>,
    /// The target of this period's probe, until its ack arrives.
    unacked: Option<NodeId>,
    //>
}

impl Node for Member {
    type Api = Membership;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Period, PERIOD);
        let claims = cx.peers().chain([cx.id()]).map(|node| (node, INITIAL_CLAIM)).collect();
        //<
        let mut probe_order: Vec<NodeId> = cx.peers().collect();
        cx.shuffle(&mut probe_order);
        Self {
            claims,
            send_counts: BTreeMap::new(),
            probe_order: probe_order.into(),
            unacked: None,
        }
        //>
        //| Self { claims }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply(id, Response::MembersOk { members: self.members() });
    }

    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: Message) {
    //|     // TODO: apply the piggybacked claims, then handle the ping, probe request or ack.
    //| }
    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let (Message::Ping { updates, .. }
        | Message::Ack { updates, .. }
        | Message::PingReq { updates, .. }) = &message;
        for &(node, claim) in updates {
            self.apply_claim(cx, node, claim);
        }
        let me = cx.id();
        match message {
            Message::Ping { origin, .. } => {
                cx.send(from, Message::Ack { target: me, origin, updates: self.gossip(me, from) });
            }
            Message::PingReq { target, .. } => self.ping(cx, target, from),
            Message::Ack { target, origin, .. } if origin != me => {
                cx.send(origin, Message::Ack { target, origin, updates: self.gossip(me, origin) });
            }
            Message::Ack { target, .. } => {
                self.unacked = self.unacked.filter(|node| *node != target);
            }
        }
    }
    //>

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            //<
            Timer::ProbeTimeout => self.probe_indirectly(cx),
            // This has no effect if the node has since moved to a higher incarnation.
            Timer::Suspicion(node, incarnation) => {
                self.apply_claim(cx, node, Claim { incarnation, state: State::Dead });
            }
            //>
            Timer::Period => {
                //| // TODO: check whether the previous probe failed, then probe the next node.
                //<
                self.suspect(cx);
                self.probe(cx);
                //>
                cx.set_timer(Timer::Period, PERIOD);
            }
        }
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        let describe =
            |claim: &Claim| format!("{:?} {}", claim.state, claim.incarnation).to_lowercase();
        // To save space in a large cluster, show only the claims that have changed.
        let shown = self
            .claims
            .iter()
            .filter(|(_, claim)| **claim != INITIAL_CLAIM || self.claims.len() <= 5);
        shapes.table("claims", shown.map(|(node, claim)| (node, describe(claim))));
    }
}

impl Member {
    fn members(&self) -> Vec<NodeId> {
        let living = self.claims.iter().filter(|(_, claim)| claim.state != State::Dead);
        living.map(|(node, _)| *node).collect()
    }
    //<

    /// Pings the next peer, even if it is considered dead, since it may only be partitioned.
    fn probe(&mut self, cx: &mut Context<Self>) {
        let Some(target) = self.probe_order.pop_front() else { return };
        self.probe_order.push_back(target);
        self.ping(cx, target, cx.id());
        if self.claims[&target].state != State::Dead {
            self.unacked = Some(target);
            cx.set_timer(Timer::ProbeTimeout, PROBE_TIMEOUT);
        }
    }

    fn probe_indirectly(&mut self, cx: &mut Context<Self>) {
        let Some(target) = self.unacked else { return };
        let mut relays = self.members();
        relays.retain(|node| ![cx.id(), target].contains(node));
        cx.shuffle(&mut relays);
        for relay in relays.into_iter().take(INDIRECT_PROBES) {
            cx.send(relay, Message::PingReq { target, updates: self.gossip(cx.id(), relay) });
        }
    }

    fn suspect(&mut self, cx: &mut Context<Self>) {
        let Some(node) = self.unacked.take() else { return };
        self.apply_claim(cx, node, Claim { state: State::Suspected, ..self.claims[&node] });
        // Tell the suspect directly, because gossip would take several periods to reach it.
        self.ping(cx, node, cx.id());
    }

    #[track_caller]
    fn ping(&mut self, cx: &mut Context<Self>, to: NodeId, origin: NodeId) {
        cx.send(to, Message::Ping { origin, updates: self.gossip(cx.id(), to) });
    }

    /// Records a claim and starts gossiping it, if it overrides the current one.
    fn apply_claim(&mut self, cx: &mut Context<Self>, node: NodeId, mut claim: Claim) {
        if claim <= self.claims[&node] {
            return;
        }
        if node == cx.id() && claim.state != State::Alive {
            // Start from the claim's number, because a restart resets this node's own.
            claim = Claim { incarnation: claim.incarnation + 1, state: State::Alive };
        }
        if claim.state == State::Suspected {
            cx.set_timer(Timer::Suspicion(node, claim.incarnation), SUSPICION_TIMEOUT);
        }
        self.claims.insert(node, claim);
        self.send_counts.insert(node, 0);
    }

    /// Picks the claims to piggyback on a message: the ones sent least often so far, plus any about
    /// its sender and receiver.
    fn gossip(&mut self, me: NodeId, to: NodeId) -> Updates {
        let mut nodes: Vec<NodeId> = self.send_counts.keys().copied().collect();
        nodes.sort_by_key(|node| self.send_counts[node]);
        nodes.truncate(MAX_PIGGYBACKED);
        for node in &nodes {
            *self.send_counts.entry(*node).or_default() += 1;
        }
        let retransmit_limit = 3 * self.claims.len().ilog2();
        self.send_counts.retain(|_, count| *count < retransmit_limit);
        for endpoint in [me, to] {
            if self.claims[&endpoint] != INITIAL_CLAIM && !nodes.contains(&endpoint) {
                nodes.push(endpoint);
            }
        }
        nodes.into_iter().map(|node| (node, self.claims[&node])).collect()
    }
    //>
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Member>()
}
