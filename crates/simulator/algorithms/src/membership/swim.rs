//! SWIM: gossip-based membership, with a per-node message rate that is independent of cluster size.
//!
//! All-to-all heartbeats would overwhelm a cluster of a thousand nodes. A single monitor is
//! cheaper, but it wrongly reports every node that it cannot reach itself.
//!
//! In SWIM, each node pings one member per protocol period. If there is no response, the link may
//! be at fault, so it asks a few other nodes to try. If they also fail, the member becomes
//! *suspected*, and that update is piggybacked on later messages. The member then has a limited
//! time to refute the suspicion by incrementing its *incarnation number*, which overrides earlier
//! claims about it [das2002 §4.2].
//!
//! # Rules
//!
//! 1. Members are probed in round-robin order, which is reshuffled after each pass [das2002 §4.3].
//! 2. An unresponsive member is probed indirectly before it is suspected [das2002 §3.1].
//! 3. The claim with the higher incarnation wins. In a tie, dead overrides suspected, and suspected
//!    overrides alive [das2002 §4.2].
//! 4. Only a member can increment its own incarnation, which it does when it learns that it is
//!    suspected or declared dead.
//! 5. A member that does not refute a suspicion in time is declared dead.
//! 6. The incarnation is persisted and incremented on every start, so that it overrides claims from
//!    before the restart.
//! 7. Each node periodically exchanges its full state with a random node, even one declared dead,
//!    so that the two sides of a partition can rejoin. This is not in the paper, but
//!    implementations add it.
//!
//! # Cost and limitations
//!
//! Without faults, probing takes two messages per node per period, regardless of cluster size.
//! Here, every message carries claims about all members, whereas a large cluster would piggyback
//! only a few recent updates, several times each.
//!
//! SWIM is a failure detector, so nodes may disagree for a long time, and it must not be used to
//! elect a leader. Our full-state exchanges also carry client values, which lets the checker notice
//! when a node has been left out.
//!
//! Next, read `raft/election.rs`, which stays safe even when its suspicions are wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The protocol period, with jitter so that the nodes do not all probe at once.
const PROTOCOL_PERIOD: RangeInclusive<Duration> = ms(180)..=ms(220);
/// How long to wait for an `Ack` before probing indirectly.
const PING_TIMEOUT: Duration = ms(60);
/// How many other nodes are asked to probe an unresponsive member.
const INDIRECT_PROBES: usize = 2;
/// How long a suspected member has to refute the suspicion.
const SUSPICION_TIMEOUT: Duration = ms(800);
/// The interval between full-state exchanges.
const SYNC_INTERVAL: RangeInclusive<Duration> = ms(300)..=ms(500);

/// A member of a SWIM cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Swim {
    /// The latest claim about each node, including this one.
    members: BTreeMap<NodeId, Claim>,
    /// A stack of the members that remain to be probed in this pass.
    turns: Vec<NodeId>,
    /// The current probe's target, until it responds.
    silent: Option<NodeId>,
    /// Every known client value. Only those from this node's own clients are persisted.
    known: BTreeSet<u64>,
}

/// A claim about a member's state. The derived ordering implements rule 3: the greater claim wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Claim {
    /// The member's incarnation.
    pub incarnation: u64,
    /// The member's state.
    pub state: State,
}

/// The state of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The member is believed to be running.
    Alive,
    /// The member failed to respond to a probe.
    Suspected,
    /// The member did not refute a suspicion in time.
    Dead,
}

/// A message between nodes, with the sender's claims piggybacked on it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Message {
    /// The claim about each node.
    pub claims: BTreeMap<NodeId, Claim>,
    /// The payload.
    pub body: Body,
}

/// Prints the body first, because diagrams label a message with its first word.
impl std::fmt::Debug for Message {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} with {:?}", self.body, self.claims)
    }
}

/// The payload of a message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Body {
    /// Checks whether the receiver is alive.
    Ping {
        /// The node that started the probe.
        on_behalf_of: NodeId,
    },
    /// The response to `Ping`. For an indirect probe, it is relayed to the node that started it.
    Ack {
        /// The member that is up.
        member: NodeId,
        /// The node that started the probe.
        on_behalf_of: NodeId,
    },
    /// Asks the receiver to ping a member on the sender's behalf (`ping-req` in the paper).
    Probe {
        /// The member.
        member: NodeId,
    },
    /// A full-state exchange with a random node.
    Sync {
        /// Every client value that the sender knows.
        messages: BTreeSet<u64>,
        /// Whether the receiver should reply with its own data.
        back: bool,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Probe the next member.
    Period,
    /// The direct ping timed out, so probe indirectly.
    Patience,
    /// The deadline for this member to refute the suspicion about this incarnation.
    Suspicion(NodeId, u64),
    /// Exchange the full state with a random node.
    Exchange,
}

impl Node for Swim {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// The incarnation, and the values from this node's clients.
    type Disk = Wal<u64, u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self::join(cx)
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Broadcast { message } => {
                cx.disk.append(message);
                cx.sync();
                self.known.insert(message);
                cx.reply(id, Response::BroadcastOk);
            }
            // Reject reads while any member is declared dead, because we may be missing its values.
            Request::Read if self.members.values().all(|claim| claim.state != State::Dead) => {
                let messages = self.known.iter().copied().collect();
                cx.reply(id, Response::ReadOk { messages });
            }
            Request::Read => {
                cx.reply_error(
                    id,
                    ErrorCode::TEMPORARILY_UNAVAILABLE,
                    "a member is declared dead, so values may be missing",
                );
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.receive(cx, from, message);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        self.expire(cx, &timer);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let text =
            |claim: &Claim| format!("{:?} {}", claim.state, claim.incarnation).to_lowercase();
        shapes.table("members", self.members.iter().map(|(node, claim)| (node, text(claim))));
    }
}

/// A node that embeds [`Swim`], possibly to serve a different workload.
pub trait Host: Node<Message = Message, Timer = Timer, Disk = Wal<u64, u64>> {
    /// How long a suspected member has to refute the suspicion.
    const SUSPICION: Duration;
}

impl Host for Swim {
    const SUSPICION: Duration = SUSPICION_TIMEOUT;
}

/// The handlers that a [`Host`] delegates to.
impl Swim {
    /// Starts this member, at its first boot and after every crash.
    pub fn join(cx: &mut Context<impl Host>) -> Self {
        let alive = |incarnation| Claim { incarnation, state: State::Alive };
        let mut node = Self {
            members: cx.peers().map(|peer| (peer, alive(0))).collect(),
            turns: Vec::new(),
            silent: None,
            known: cx.disk.log().iter().copied().collect(),
        };
        node.set_incarnation(cx, *cx.disk.get() + 1); // rule 6
        cx.set_timer(Timer::Period, PROTOCOL_PERIOD);
        cx.set_timer(Timer::Exchange, SYNC_INTERVAL);
        node
    }

    /// Handles a message from another member.
    pub fn receive(&mut self, cx: &mut Context<impl Host>, from: NodeId, message: Message) {
        for (member, claim) in message.claims {
            self.on_claim(cx, member, claim);
        }
        match message.body {
            Body::Ping { on_behalf_of } => {
                let member = cx.id();
                self.send(cx, from, Body::Ack { member, on_behalf_of });
            }
            Body::Ack { member, on_behalf_of } => self.on_ack(cx, member, on_behalf_of),
            Body::Probe { member } => self.send(cx, member, Body::Ping { on_behalf_of: from }),
            Body::Sync { messages, back } => self.on_sync(cx, from, messages, back),
        }
    }

    /// Handles one of the protocol's timers.
    pub fn expire(&mut self, cx: &mut Context<impl Host>, timer: &Timer) {
        match *timer {
            Timer::Period => self.on_period(cx),
            Timer::Patience => self.on_ping_timeout(cx),
            Timer::Suspicion(member, incarnation) => {
                let suspected = Claim { incarnation, state: State::Suspected };
                if self.members.get(&member) == Some(&suspected) {
                    self.on_claim(cx, member, Claim { state: State::Dead, ..suspected }); // rule 5
                }
            }
            Timer::Exchange => {
                let peers: Vec<NodeId> = cx.peers().collect();
                if let Ok(count @ 1..) = u32::try_from(peers.len()) {
                    let peer = peers[cx.choose(count) as usize];
                    let messages = self.known.clone();
                    self.send(cx, peer, Body::Sync { messages, back: true }); // rule 7
                }
                cx.set_timer(Timer::Exchange, SYNC_INTERVAL);
            }
        }
    }

    /// The nodes that are not declared dead.
    pub fn members(&self) -> Vec<NodeId> {
        let living = self.members.iter().filter(|(_, claim)| claim.state != State::Dead);
        living.map(|(member, _)| *member).collect()
    }
}

/// The failure detector.
impl Swim {
    /// Ends a protocol period. Suspects the last target if it never responded, and probes the next.
    fn on_period(&mut self, cx: &mut Context<impl Host>) {
        if let Some(member) = self.silent.take() {
            let known = self.members[&member];
            self.on_claim(cx, member, Claim { state: State::Suspected, ..known });
        }
        if self.turns.is_empty() {
            self.turns = cx.peers().collect();
            cx.shuffle(&mut self.turns); // rule 1
        }
        if let Some(member) = self.turns.pop() {
            self.silent = Some(member);
            let on_behalf_of = cx.id();
            self.send(cx, member, Body::Ping { on_behalf_of });
            cx.set_timer(Timer::Patience, PING_TIMEOUT);
        }
        cx.set_timer(Timer::Period, PROTOCOL_PERIOD);
    }

    fn on_ping_timeout(&mut self, cx: &mut Context<impl Host>) {
        let Some(member) = self.silent else { return };
        let mut helpers: Vec<NodeId> = cx.peers().filter(|peer| *peer != member).collect();
        cx.shuffle(&mut helpers);
        for helper in helpers.into_iter().take(INDIRECT_PROBES) {
            self.send(cx, helper, Body::Probe { member }); // rule 2
        }
    }

    fn on_ack(&mut self, cx: &mut Context<impl Host>, member: NodeId, on_behalf_of: NodeId) {
        if on_behalf_of != cx.id() {
            self.send(cx, on_behalf_of, Body::Ack { member, on_behalf_of });
        } else if self.silent == Some(member) {
            self.silent = None;
        }
    }
}

/// Dissemination of membership updates.
impl Swim {
    #[track_caller]
    fn send(&self, cx: &mut Context<impl Host>, to: NodeId, body: Body) {
        cx.send(to, Message { claims: self.members.clone(), body });
    }

    /// Handles a claim about a member.
    fn on_claim<H: Host>(&mut self, cx: &mut Context<H>, member: NodeId, claim: Claim) {
        let Some(known) = self.members.get(&member).copied() else { return };
        let overrides = claim > known;
        if !overrides {
            return; // rule 3
        }

        if member == cx.id() {
            cx.sometimes("a live member objects to its suspicion or death");
            self.set_incarnation(cx, claim.incarnation + 1); // rule 4
            return;
        }
        let revived = known.state == State::Dead && claim.state != State::Dead;
        cx.always(
            !revived || claim.incarnation > known.incarnation,
            "a dead member returns only with a larger incarnation",
        );
        cx.always(claim.incarnation >= known.incarnation, "an incarnation never falls");
        self.members.insert(member, claim);
        if claim.state == State::Suspected {
            cx.set_timer(Timer::Suspicion(member, claim.incarnation), H::SUSPICION);
        }
    }

    /// Starts a new incarnation of this node.
    #[track_caller]
    fn set_incarnation(&mut self, cx: &mut Context<impl Host>, incarnation: u64) {
        cx.disk.set(incarnation);
        cx.sync(); // rule 6
        self.members.insert(cx.id(), Claim { incarnation, state: State::Alive });
    }

    fn on_sync(
        &mut self,
        cx: &mut Context<impl Host>,
        from: NodeId,
        messages: BTreeSet<u64>,
        back: bool,
    ) {
        self.known.extend(messages);
        if back {
            let messages = self.known.clone();
            self.send(cx, from, Body::Sync { messages, back: false });
        }
    }
}
