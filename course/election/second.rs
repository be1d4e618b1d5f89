//! Leader election with promises instead of votes, as in Paxos (Lamport 1998).
//!
//! Each node owns a disjoint set of terms, and uses each of them at most once. In a five-node
//! cluster, n2 owns terms 6, 11, 16 and so on. Two nodes can therefore never lead in the same term,
//! and votes need not be stored. A majority only has to promise to ignore older terms.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::unique_ids::{Request, Response, UniqueIds};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

const HEARTBEAT_INTERVAL: Duration = ms(100);
const ELECTION_TIMEOUT: RangeInclusive<Duration> = ms(300)..=ms(600);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Election {
    /// The highest term that this node has promised to follow. It ignores older terms.
    promised: u64,
    role: Role,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    /// Holds the nodes that have promised to follow this proposer's term so far.
    Proposer(BTreeSet<NodeId>),
    /// Holds the number of tickets that this leader has issued in its term.
    Leader(u64),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Sent by a proposer to ask for a promise for its term.
    Prepare(u64),
    /// Promises to ignore all terms older than this one.
    Promise(u64),
    /// Sent periodically by the leader to prevent new elections.
    Heartbeat(u64),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Election,
    Heartbeat,
}

impl Node for Election {
    type Api = UniqueIds;
    type Message = Message;
    type Timer = Timer;
    /// The last term that this node proposed, which it must never reuse.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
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
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match (timer, &self.role) {
            (Timer::Election, Role::Follower | Role::Proposer(_)) => self.propose(cx),
            (Timer::Heartbeat, Role::Leader(_)) => self.send_heartbeats(cx),
            _ => {}
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("ballot", self.promised);
    }
}

impl Election {
    /// Moves to this node's term in the next round and requests promises.
    fn propose(&mut self, cx: &mut Context<Self>) {
        let (nodes, own) = (cx.node_count() as u64, u64::from(cx.id().0));
        let round = self.promised / nodes + 1;
        self.promised = round * nodes + own;
        cx.disk.set(self.promised);
        cx.sync();
        self.role = Role::Proposer(BTreeSet::new());
        cx.broadcast(Message::Prepare(self.promised));
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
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
                self.send_heartbeats(cx);
            }
        }
    }

    fn send_heartbeats(&self, cx: &mut Context<Self>) {
        cx.broadcast(Message::Heartbeat(self.promised));
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Election>()
}
