//! Election: at most one leader in each term, and a new leader soon after the old one has failed.
//!
//! Read README.md in this folder first. There are four TODOs. Heartbeats, the election timer and
//! tickets are already written.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::unique_ids::{Request, Response, UniqueIds};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};

/// How often a leader sends a heartbeat.
const HEARTBEAT: Duration = ms(100);
/// How long a node waits for a heartbeat before it starts an election.
const PATIENCE: RangeInclusive<Duration> = ms(300)..=ms(600);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Election {
    /// The newest term that this node knows.
    term: u64,
    role: Role,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    /// Gives out tickets, and has given out this many in its term.
    Leader(u64),
}

/// The messages between nodes. Each has the term in which it was sent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// I lead.
    Heartbeat { term: u64 },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The node has heard from no leader for too long.
    Silence,
    /// The next heartbeat is due.
    Heartbeat,
}

impl Node for Election {
    type Api = UniqueIds;
    type Message = Message;
    type Timer = Timer;
    /// TODO 4: what must a node still know after a crash?
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Silence, PATIENCE);
        Self { term: 0, role: Role::Follower }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        if let Role::Leader(tickets) = &mut self.role {
            *tickets += 1;
            let ticket = format!("{}.{tickets}", self.term);
            cx.reply(id, Response::GenerateOk { id: ticket.as_str().into() });
        } else {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "ask the leader");
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        let Message::Heartbeat { term } = message;
        // TODO 3: what if the message is of an older term, and what if it is of a newer one?
        self.term = self.term.max(term);
        match message {
            Message::Heartbeat { .. } => {
                self.follow(cx);
                cx.set_timer(Timer::Silence, PATIENCE);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Silence => self.campaign(cx),
            Timer::Heartbeat => self.beat(cx),
        }
    }

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        // Show the fields that you add in the same way.
        shapes.value("term", self.term);
    }
}

impl Election {
    /// TODO 1: one node has to lead. But who has decided that it is this one?
    fn campaign(&mut self, cx: &mut Context<Self>) {
        self.term += 1;
        self.lead(cx);
    }

    // TODO 2: a node that is asked for its vote may give it. How often in one term?

    fn lead(&mut self, cx: &mut Context<Self>) {
        self.role = Role::Leader(0);
        cx.role("leader");
        // All calls for one term must give the same number, on all nodes. n4 gives 4.
        let me = u64::from(cx.id().0) + 1;
        cx.agree("one leader per term: n{value} leads in term {subject}", self.term, me);
        cx.cancel_timer(Timer::Silence);
        self.beat(cx);
    }

    /// A deposed leader sets the election timer again, like every other follower.
    fn follow(&mut self, cx: &mut Context<Self>) {
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
            cx.cancel_timer(Timer::Heartbeat);
            cx.set_timer(Timer::Silence, PATIENCE);
        }
    }

    fn beat(&self, cx: &mut Context<Self>) {
        cx.broadcast(Message::Heartbeat { term: self.term });
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Election>()
}
