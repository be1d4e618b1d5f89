//! The bully algorithm, which elects the live node with the highest ID (Garcia-Molina 1982).
//!
//! When the leader stops responding, several nodes may notice at different times, and any of them
//! could replace it. A node that notices contacts every node with a higher ID. If one responds,
//! that node takes over the election. Otherwise, the first node has the highest remaining ID and
//! declares itself leader.
//!
//! An election takes about n² messages if the lowest node starts it, and about n if the second
//! highest does. Each heartbeat takes n - 1.
//!
//! # Rules
//!
//! 1. A node that stops hearing from the leader starts an election by contacting all higher nodes.
//! 2. A node that is contacted by a lower node responds and starts its own election.
//! 3. A node that gets no response becomes the leader and announces this periodically.
//! 4. Every node, including a leader, follows any higher node that announces itself. If a lower
//!    node does so, it is challenged instead, which gives the algorithm its name.
//! 5. Two nodes can be leader at once. Each ID that a leader issues therefore includes its node ID
//!    and an epoch, which it persists before issuing any IDs.
//!
//! # Limitations
//!
//! The paper assumes reliable, timely delivery, which guarantees a single leader. Here, a slow
//! network can temporarily produce two, and only rule 5 keeps the issued IDs unique.
//!
//! Read `ring.rs` next.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::unique_ids::{Id, Request, Response, UniqueIds};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How often the leader sends heartbeats.
const HEARTBEAT_INTERVAL: Duration = ms(100);
/// How long a follower waits to hear from the leader before starting an election.
const ELECTION_TIMEOUT: Duration = ms(400);
/// How long higher nodes have to respond. One that does then has twice as long to become leader.
const RESPONSE_TIMEOUT: Duration = ms(150);

/// A node that elects a leader with the bully algorithm and gets unique IDs from it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Bully {
    /// The leader, as far as this node knows.
    leader: Option<NodeId>,
    /// The number of IDs that this node has issued in its current epoch as leader.
    given: u64,
    /// The client requests that are waiting for an ID.
    waiting: BTreeSet<RequestId>,
}

/// A unique ID issued by a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Number {
    /// The leader that issued the ID.
    pub leader: NodeId,
    /// The leader's epoch, which counts how many times it has become leader.
    pub reign: u64,
    /// The ID's sequence number within that epoch, starting at 1.
    pub count: u64,
}

/// A message between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Sent to all higher nodes to start an election.
    Election,
    /// The reply to `Election`. The sender is alive and takes over the election.
    Here,
    /// Announces that the sender is the leader, and serves as its heartbeat.
    Leads,
    /// Forwards a client's ID request to the leader.
    Ask {
        /// The client's request.
        id: RequestId,
    },
    /// The reply to `Ask`.
    Give {
        /// The client's request.
        id: RequestId,
        /// The issued ID.
        number: Number,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
    /// Fires when the leader goes silent, or a higher node responds but fails to take over.
    Silence,
    /// Fires on a candidate when no higher node has responded.
    Unanswered,
}

impl Node for Bully {
    type Api = UniqueIds;
    type Message = Message;
    type Timer = Timer;
    /// The number of times this node has become the leader.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self { leader: None, given: 0, waiting: BTreeSet::new() };
        node.start_election(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        self.waiting.insert(id);
        if let Some(leader) = self.leader {
            cx.send(leader, Message::Ask { id });
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Election => {
                cx.send(from, Message::Here); // rule 2
                self.challenge(cx);
            }
            Message::Here => {
                cx.cancel_timer(Timer::Unanswered);
                cx.set_timer(Timer::Silence, RESPONSE_TIMEOUT * 2);
            }
            Message::Leads if from < cx.id() => self.challenge(cx), // rule 4
            Message::Leads => self.follow(cx, from),
            Message::Ask { id } if self.leader == Some(cx.id()) => {
                self.given += 1;
                let (leader, reign, count) = (cx.id(), *cx.disk.get(), self.given);
                let number = Number { leader, reign, count }; // rule 5
                cx.send(from, Message::Give { id, number });
            }
            Message::Ask { .. } => {}
            Message::Give { id, number } => {
                if self.waiting.remove(&id) {
                    let Number { leader, reign, count } = number;
                    let name = format!("{leader}-{reign}-{count}");
                    cx.reply(id, Response::GenerateOk { id: Id::from(name.as_str()) });
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Heartbeat => {
                cx.broadcast(Message::Leads);
                cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
                self.forward_requests(cx);
            }
            Timer::Silence => self.start_election(cx), // rule 1
            Timer::Unanswered => self.become_leader(cx),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("leader", self.leader.map_or_else(|| "?".into(), |node| node.to_string()));
    }
}

impl Bully {
    /// Contacts all higher nodes. The highest node has no one to wait for and wins immediately.
    fn start_election(&mut self, cx: &mut Context<Self>) {
        cx.role("candidate");
        self.leader = None;
        let me = cx.id();
        for larger in cx.peers().filter(|peer| *peer > me) {
            cx.send(larger, Message::Election);
        }
        let largest = usize::from(cx.id().0) + 1 == cx.node_count();
        cx.set_timer(Timer::Unanswered, if largest { Duration::ZERO } else { RESPONSE_TIMEOUT });
    }

    /// Challenges a lower node that is, or is trying to become, the leader.
    fn challenge(&mut self, cx: &mut Context<Self>) {
        if self.leader == Some(cx.id()) {
            cx.broadcast(Message::Leads);
        } else {
            self.start_election(cx);
        }
    }

    fn become_leader(&mut self, cx: &mut Context<Self>) {
        cx.role("leader");
        self.leader = Some(cx.id());
        self.given = 0;
        cx.disk.set(cx.disk.get() + 1);
        cx.sync(); // rule 5
        cx.cancel_timer(Timer::Silence);
        cx.broadcast(Message::Leads); // rule 3
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
        self.forward_requests(cx);
    }

    fn follow(&mut self, cx: &mut Context<Self>, leader: NodeId) {
        cx.always(leader > cx.id(), "no node follows a smaller one");
        if self.leader == Some(cx.id()) {
            cx.sometimes("a leader steps down");
        }
        cx.role("follower");
        self.leader = Some(leader); // rule 4
        cx.cancel_timer(Timer::Heartbeat);
        cx.cancel_timer(Timer::Unanswered);
        cx.set_timer(Timer::Silence, ELECTION_TIMEOUT);
        self.forward_requests(cx);
    }

    /// Sends all pending requests to the leader, since earlier attempts may have been lost.
    fn forward_requests(&self, cx: &mut Context<Self>) {
        if let Some(leader) = self.leader {
            for id in &self.waiting {
                cx.send(leader, Message::Ask { id: *id });
            }
        }
    }
}
