//! The bully algorithm: the largest node that is up takes over.
//!
//! PROBLEM     The leader has gone silent. Several nodes notice it, at different times, and each of
//!             them could replace it.
//! IDEA        A node that notices the silence asks all larger nodes whether they are up. If one
//!             answers, that node takes care of the election. If none answers, the first node is
//!             the largest that is left: it leads, and announces it to all (Garcia-Molina 1982).
//! RULES       1. When the leader is silent, a node begins an election: it asks all larger nodes.
//!             2. A node that is asked by a smaller one answers, and begins an election itself.
//!             3. A node that gets no answer leads, and announces it to all, again and again.
//!             4. A node, even a leader, follows every larger node that announces itself. If a
//!                smaller node does so, this node begins an election: hence the name.
//!             5. Two nodes may lead at once. So each number contains its leader's name, and the
//!                number of the leader's reign, which is on disk before any number is given out.
//! MESSAGES    Election             to all larger nodes: are you up?
//!             Here                 back: yes, leave the election to me
//!             Leads                to all, regularly: I lead
//!             Ask { id }           to the leader: a client wants a number
//!             Give { id, number }  back
//! COST        n² messages if the smallest node notices the silence, n if the second largest does;
//!             n - 1 per heartbeat.
//! CAVEATS     The paper assumes that messages arrive, and in time. Then there is only one leader.
//!             Here a slow network can cause two for a while, and only rule 5 protects the numbers.
//! READ NEXT   ring.rs

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::unique_ids::{Id, Request, Response, UniqueIds};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two heartbeats of the leader.
const HEARTBEAT: Duration = ms(100);
/// The silence of the leader after which a follower begins an election.
const SILENCE: Duration = ms(400);
/// The time that larger nodes have to answer. After an answer, they have twice this time to lead.
const PATIENCE: Duration = ms(150);

/// A node that leads or follows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Bully {
    /// The leader, as far as this node knows.
    leader: Option<NodeId>,
    /// How many numbers this node has given out in its current reign.
    given: u64,
    /// The clients that wait for a number.
    waiting: BTreeSet<RequestId>,
}

/// A number that is given out only once, by one leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Number {
    /// The leader that gave it out.
    pub leader: NodeId,
    /// The number of that leader's reign.
    pub reign: u64,
    /// Its position among the numbers of that reign, from 1.
    pub count: u64,
}

/// A message between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Are you up?
    Election,
    /// Yes, and I am larger than you.
    Here,
    /// I lead.
    Leads,
    /// A client wants a number.
    Ask {
        /// The client's request.
        id: RequestId,
    },
    /// The number for a client.
    Give {
        /// The client's request.
        id: RequestId,
        /// The number.
        number: Number,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// On the leader: send a heartbeat.
    Heartbeat,
    /// On a follower: the leader is silent, or the larger node that answered has not begun to lead.
    Silence,
    /// On a candidate: no larger node has answered.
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
        node.elect(cx);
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
                self.object(cx);
            }
            Message::Here => {
                cx.cancel_timer(Timer::Unanswered);
                cx.set_timer(Timer::Silence, PATIENCE * 2);
            }
            Message::Leads if from < cx.id() => self.object(cx), // rule 4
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
                cx.set_timer(Timer::Heartbeat, HEARTBEAT);
                self.ask(cx);
            }
            Timer::Silence => self.elect(cx), // rule 1
            Timer::Unanswered => self.lead(cx),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("leader", self.leader.map_or_else(|| "?".into(), |node| node.to_string()));
    }
}

impl Bully {
    /// Asks all larger nodes whether they are up. The largest node has none to ask.
    fn elect(&mut self, cx: &mut Context<Self>) {
        cx.role("candidate");
        self.leader = None;
        let me = cx.id();
        for larger in cx.peers().filter(|peer| *peer > me) {
            cx.send(larger, Message::Election);
        }
        let largest = usize::from(cx.id().0) + 1 == cx.node_count();
        cx.set_timer(Timer::Unanswered, if largest { Duration::ZERO } else { PATIENCE });
    }

    /// Reacts to a smaller node that leads or wants to lead.
    fn object(&mut self, cx: &mut Context<Self>) {
        if self.leader == Some(cx.id()) {
            cx.broadcast(Message::Leads);
        } else {
            self.elect(cx);
        }
    }

    fn lead(&mut self, cx: &mut Context<Self>) {
        cx.role("leader");
        self.leader = Some(cx.id());
        self.given = 0;
        cx.disk.set(cx.disk.get() + 1);
        cx.sync(); // rule 5
        cx.cancel_timer(Timer::Silence);
        cx.broadcast(Message::Leads); // rule 3
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
        self.ask(cx);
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
        cx.set_timer(Timer::Silence, SILENCE);
        self.ask(cx);
    }

    /// Asks the leader for a number for each waiting client. Earlier requests may have been lost.
    fn ask(&self, cx: &mut Context<Self>) {
        if let Some(leader) = self.leader {
            for id in &self.waiting {
                cx.send(leader, Message::Ask { id: *id });
            }
        }
    }
}
