//<
//! Election: at most one leader in each term, and a new leader soon after the old one has failed
//! (Ongaro and Ousterhout 2014).
//>
//| //! Election: at most one leader in each term, and a new leader soon after the old one has failed.
//!
//<
//! A node that hears no leader for a while asks for votes in a new term. A node with the votes of a
//! majority becomes the leader, and no node votes twice in a term.
//>
//| //! Read README.md in this folder first. There are four TODOs. Heartbeats, the election timer and
//| //! tickets are already written.

use std::collections::BTreeSet; //<
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::unique_ids::{Request, Response, UniqueIds};
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// How often a leader sends a heartbeat.
const HEARTBEAT: Duration = ms(100);
//<
/// How long a node waits for a heartbeat before it starts an election. The time is random, so that
/// two nodes rarely start an election at the same moment.
//>
//| /// How long a node waits for a heartbeat before it starts an election.
const PATIENCE: RangeInclusive<Duration> = ms(300)..=ms(600);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Election {
    /// The newest term that this node knows.
    term: u64,
    //<
    /// The node that this node voted for in this term.
    vote: Option<NodeId>,
    //>
    role: Role,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    //<
    /// Has asked for votes, and these nodes have voted for it.
    Candidate(BTreeSet<NodeId>),
    //>
    /// Gives out tickets, and has given out this many in its term.
    Leader(u64),
}

/// The messages between nodes. Each has the term in which it was sent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Vote for me!
    Elect { term: u64 },
    /// You have my vote.
    Vote { term: u64 },
    //>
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
    //<
    /// The term, and the vote in this term.
    type Disk = Wal<(u64, Option<NodeId>), ()>;
    //>
    //| /// TODO 4: what must a node still know after a crash?
    //| type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let (term, vote) = *cx.disk.get(); //<
        cx.set_timer(Timer::Silence, PATIENCE);
        //<
        Self { term, vote, role: Role::Follower }
        //>
        //| Self { term: 0, role: Role::Follower }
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

    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let (Message::Elect { term } | Message::Vote { term } | Message::Heartbeat { term }) =
            message;
        if term < self.term {
            return; // the sender will learn of the newer term, too
        }
        if term > self.term {
            (self.term, self.vote) = (term, None);
            self.follow(cx);
        }
        match message {
            Message::Elect { .. } => self.on_elect(cx, from),
            Message::Vote { .. } => self.on_vote(cx, from),
            Message::Heartbeat { .. } => {
                self.follow(cx);
                cx.set_timer(Timer::Silence, PATIENCE);
            }
        }
    }
    //>
    //| fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //|     let Message::Heartbeat { term } = message;
    //|     // TODO 3: what if the message is of an older term, and what if it is of a newer one?
    //|     self.term = self.term.max(term);
    //|     match message {
    //|         Message::Heartbeat { .. } => {
    //|             self.follow(cx);
    //|             cx.set_timer(Timer::Silence, PATIENCE);
    //|         }
    //|     }
    //| }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Silence => self.campaign(cx),
            Timer::Heartbeat => self.beat(cx),
        }
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //| // Show the fields that you add in the same way.
        shapes.value("term", self.term);
        shapes.value("vote", self.vote.map_or("none".into(), |node| node.to_string())); //<
    }
}

impl Election {
    //<
    /// Asks for votes, in a new term.
    //>
    //| /// TODO 1: one node has to lead. But who has decided that it is this one?
    fn campaign(&mut self, cx: &mut Context<Self>) {
        self.term += 1;
        //<
        self.role = Role::Candidate(BTreeSet::new());
        cx.role("candidate");
        self.vote_for(cx, cx.id());
        cx.broadcast(Message::Elect { term: self.term });
        cx.set_timer(Timer::Silence, PATIENCE); // to try again if the votes are split
        self.on_vote(cx, cx.id());
        //>
        //| self.lead(cx);
    }

    //<
    fn on_elect(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
        if self.vote.is_none_or(|chosen| chosen == candidate) {
            self.vote_for(cx, candidate);
            cx.send(candidate, Message::Vote { term: self.term });
            cx.set_timer(Timer::Silence, PATIENCE);
        }
    }

    /// Votes for a candidate. When this returns, the vote is on disk, so the node may send it.
    fn vote_for(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
        self.vote = Some(candidate);
        cx.disk.set((self.term, self.vote));
        cx.sync();
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, voter: NodeId) {
        if let Role::Candidate(voters) = &mut self.role {
            voters.insert(voter);
            if voters.len() >= cx.majority() {
                self.lead(cx);
            }
        }
    }
    //>
    //| // TODO 2: a node that is asked for its vote may give it. How often in one term?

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
