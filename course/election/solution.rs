//<
//! Raft leader election: each term has at most one leader, and a failed leader is soon replaced
//! (Ongaro and Ousterhout 2014).
//>
//| //! Leader election: each term has at most one leader, and a failed leader is soon replaced.
//!
//<
//! A node that stops receiving heartbeats starts a new term and requests votes. It becomes the
//! leader if a majority votes for it, and each node votes for at most one candidate per term.
//>
//| //! Read README.md in this directory first. There are four TODOs. Heartbeats, the election timer and
//| //! tickets are already written.

use std::collections::BTreeSet; //<
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::unique_ids::{Request, Response, UniqueIds};
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// How often a leader sends a heartbeat.
const HEARTBEAT_INTERVAL: Duration = ms(100);
//<
/// How long a node waits for a heartbeat before it starts an election. The timeout is randomized to
/// make split votes unlikely.
//>
//| /// How long a node waits for a heartbeat before it starts an election.
const ELECTION_TIMEOUT: RangeInclusive<Duration> = ms(300)..=ms(600);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Election {
    /// The latest term that this node has seen.
    term: u64,
    //<
    /// The candidate that this node voted for in the current term.
    voted_for: Option<NodeId>,
    //>
    role: Role,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    //<
    /// Holds the nodes that have voted for this candidate so far.
    Candidate(BTreeSet<NodeId>),
    //>
    /// Holds the number of tickets that this leader has issued in its term.
    Leader(u64),
}

/// The messages that nodes exchange. Each carries the sender's current term.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Sent by a candidate to ask for a vote.
    RequestVote { term: u64 },
    /// Grants the sender's vote to the candidate.
    Vote { term: u64 },
    //>
    /// Sent periodically by the leader to prevent new elections.
    Heartbeat { term: u64 },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The election timeout has elapsed without a heartbeat.
    Election,
    /// The next heartbeat is due.
    Heartbeat,
}

impl Node for Election {
    type Api = UniqueIds;
    type Message = Message;
    type Timer = Timer;
    //<
    /// The persistent state: the current term and the vote cast in it.
    type Disk = Wal<(u64, Option<NodeId>), ()>;
    //>
    //| /// TODO 4: what must a node remember after a crash?
    //| type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let (term, voted_for) = *cx.disk.get(); //<
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        //<
        Self { term, voted_for, role: Role::Follower }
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
        let (Message::RequestVote { term } | Message::Vote { term } | Message::Heartbeat { term }) =
            message;
        if term < self.term {
            return; // ignore stale messages; the sender will learn the new term later
        }
        if term > self.term {
            (self.term, self.voted_for) = (term, None);
            self.become_follower(cx);
        }
        match message {
            Message::RequestVote { .. } => self.on_request_vote(cx, from),
            Message::Vote { .. } => self.on_vote(cx, from),
            Message::Heartbeat { .. } => {
                self.become_follower(cx);
                cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
            }
        }
    }
    //>
    //| fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //|     let Message::Heartbeat { term } = message;
    //|     // TODO 3: what if the message is from an older term? What if it is from a newer one?
    //|     self.term = self.term.max(term);
    //|     match message {
    //|         Message::Heartbeat { .. } => {
    //|             self.become_follower(cx);
    //|             cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
    //|         }
    //|     }
    //| }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Election => self.start_election(cx),
            Timer::Heartbeat => self.send_heartbeats(cx),
        }
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //| // You can show any fields that you add in the same way.
        shapes.value("term", self.term);
        shapes.value("vote", self.voted_for.map_or("none".into(), |node| node.to_string())); //<
    }
}

impl Election {
    //<
    /// Becomes a candidate in a new term and requests votes.
    //>
    //| /// TODO 1: this node simply declares itself the leader. Who should have to agree?
    fn start_election(&mut self, cx: &mut Context<Self>) {
        self.term += 1;
        //<
        self.role = Role::Candidate(BTreeSet::new());
        cx.role("candidate");
        self.vote_for(cx, cx.id());
        cx.broadcast(Message::RequestVote { term: self.term });
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT); // retry after a split vote
        self.on_vote(cx, cx.id());
        //>
        //| self.become_leader(cx);
    }

    //<
    fn on_request_vote(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
        if self.voted_for.is_none_or(|chosen| chosen == candidate) {
            self.vote_for(cx, candidate);
            cx.send(candidate, Message::Vote { term: self.term });
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }

    /// Records a vote and syncs it to disk, which must happen before the vote is sent.
    fn vote_for(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
        self.voted_for = Some(candidate);
        cx.disk.set((self.term, self.voted_for));
        cx.sync();
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, voter: NodeId) {
        if let Role::Candidate(voters) = &mut self.role {
            voters.insert(voter);
            if voters.len() >= cx.majority() {
                self.become_leader(cx);
            }
        }
    }
    //>
    //| // TODO 2: handle vote requests. How many votes may a node grant in one term?

    fn become_leader(&mut self, cx: &mut Context<Self>) {
        self.role = Role::Leader(0);
        cx.role("leader");
        // Assert that all nodes report the same leader for this term. Node n4 reports itself as 4.
        let me = u64::from(cx.id().0) + 1;
        cx.agree("one leader per term: n{value} leads in term {subject}", self.term, me);
        cx.cancel_timer(Timer::Election);
        self.send_heartbeats(cx);
    }

    /// Steps down and restarts the election timer, unless this node is already a follower.
    fn become_follower(&mut self, cx: &mut Context<Self>) {
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
            cx.cancel_timer(Timer::Heartbeat);
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }

    fn send_heartbeats(&self, cx: &mut Context<Self>) {
        cx.broadcast(Message::Heartbeat { term: self.term });
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Election>()
}
//|
//| /// Run these with `cargo test --bin election`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|     use splitbrain::settings::Asking;
//|
//|     use super::*;
//|
//|     // Add a test with four nodes. How many votes does a candidate need then?
//|     #[test]
//|     fn three_nodes_have_one_leader_per_term() {
//|         let test = Test::<Election>::new().nodes(3).clients(Asking::FindLeader);
//|         test.seeds(0..20).run().assert_valid();
//|     }
//| }
