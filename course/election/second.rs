//! Election with promises in place of votes, as in Paxos (Lamport 1998): each node has terms of its
//! own.
//!
//! Of five nodes, n2 leads only in the terms 6, 11, 16 and so on, and in each of them only once. So
//! two nodes cannot lead in the same term, and no node has to remember a vote. A majority only
//! promises to follow no older term.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::unique_ids::{Request, Response, UniqueIds};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

const HEARTBEAT: Duration = ms(100);
const PATIENCE: RangeInclusive<Duration> = ms(300)..=ms(600);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Ranked {
    /// The newest term that this node has promised to follow. It follows no older one.
    promised: u64,
    role: Role,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    /// Wants to lead in the promised term. These nodes have promised to follow this term.
    Proposer(BTreeSet<NodeId>),
    /// Gives out tickets, and has given out this many in its term.
    Leader(u64),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// I want to lead in this term. Do you promise to follow no older term?
    Prepare(u64),
    /// I promise to follow no older term.
    Promise(u64),
    /// I lead in this term.
    Heartbeat(u64),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Silence,
    Heartbeat,
}

impl Node for Ranked {
    type Api = UniqueIds;
    type Message = Message;
    type Timer = Timer;
    /// The newest term in which this node wanted to lead. It must not use this term again.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Silence, PATIENCE);
        Self { promised: *cx.disk.get(), role: Role::Follower }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        if let Role::Leader(tickets) = &mut self.role {
            *tickets += 1;
            let ticket = format!("{}.{tickets}", self.promised);
            cx.reply(id, Response::GenerateOk { id: ticket.as_str().into() });
        } else {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "ask the leader");
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let (Message::Prepare(term) | Message::Promise(term) | Message::Heartbeat(term)) = message;
        if term < self.promised {
            return;
        }
        if term > self.promised {
            self.promised = term;
            self.role = Role::Follower;
        }
        match message {
            Message::Prepare(_) => cx.send(from, Message::Promise(term)),
            Message::Promise(_) => self.on_promise(cx, from),
            Message::Heartbeat(_) => {}
        }
        if self.role == Role::Follower {
            cx.set_timer(Timer::Silence, PATIENCE);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match (timer, &self.role) {
            (Timer::Silence, Role::Follower | Role::Proposer(_)) => self.propose(cx),
            (Timer::Heartbeat, Role::Leader(_)) => self.beat(cx),
            _ => {}
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("ballot", self.promised);
    }
}

impl Ranked {
    /// Asks for promises for the next term of this node.
    fn propose(&mut self, cx: &mut Context<Self>) {
        let (nodes, own) = (cx.node_count() as u64, u64::from(cx.id().0));
        let round = self.promised / nodes + 1;
        self.promised = round * nodes + own;
        cx.disk.set(self.promised);
        cx.sync();
        self.role = Role::Proposer(BTreeSet::new());
        cx.broadcast(Message::Prepare(self.promised));
        cx.set_timer(Timer::Silence, PATIENCE);
        self.on_promise(cx, cx.id());
    }

    fn on_promise(&mut self, cx: &mut Context<Self>, from: NodeId) {
        if let Role::Proposer(followers) = &mut self.role {
            followers.insert(from);
            if followers.len() >= cx.majority() {
                self.role = Role::Leader(0);
                cx.role("leader");
                let me = u64::from(cx.id().0) + 1;
                cx.agree(
                    "one leader per term: n{value} leads in term {subject}",
                    self.promised,
                    me,
                );
                self.beat(cx);
            }
        }
    }

    fn beat(&self, cx: &mut Context<Self>) {
        cx.broadcast(Message::Heartbeat(self.promised));
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Ranked>()
}
