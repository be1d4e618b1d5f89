//! Leader election in a ring (Chang and Roberts 1979).
//!
//! Each node knows only its successor. Several nodes may start an election at once, and exactly one
//! must win. Candidates send their IDs around the ring, and each node forwards only IDs that are
//! higher than its own. Only the highest ID makes it all the way around, and its owner becomes the
//! leader.
//!
//! An election takes 2n messages if the highest node starts it. Depending on how the IDs are
//! arranged, it takes on the order of n log n on average and n² in the worst case.
//!
//! # Rules
//!
//! 1. A node that needs a leader but does not know of one sends its ID to its successor.
//! 2. A node forwards higher IDs. It drops a lower ID and sends its own instead, unless it already
//!    has.
//! 3. A node that receives its own ID becomes the leader.
//! 4. The result is forwarded around the ring until it returns to the leader.
//!
//! # Limitations
//!
//! Like the paper, this assumes that nodes never fail and messages are never lost, which
//! `perfect.rs` provides. If a node could leave permanently, the ring would need repair and that
//! node's ID could circulate forever. In exchange, there is exactly one leader, so it can issue
//! unique IDs from a simple counter.
//!
//! See `raft/election.rs` for an election that tolerates failures and has one leader per term.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::unique_ids::{Id, Request, Response, UniqueIds};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// A node that runs the [`Candidate`] process.
pub type Ring = Perfect<Candidate>;

/// A process in the ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Candidate {
    /// Whether this process has sent its own ID around the ring.
    stands: bool,
    leader: Option<NodeId>,
    /// The number of IDs that this process has issued as leader.
    given: u64,
    /// The client requests that are waiting for a leader to be elected.
    waiting: BTreeSet<RequestId>,
}

/// A message between processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Nominates a candidate for leader.
    Candidate {
        /// The highest node ID seen so far along the ring.
        number: NodeId,
    },
    /// The result of the election.
    Elected {
        /// The leader.
        leader: NodeId,
    },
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
        number: u64,
    },
}

impl Process for Candidate {
    type Api = UniqueIds;
    type Message = Message;

    fn new(_: NodeId, _: usize) -> Self {
        Self { stands: false, leader: None, given: 0, waiting: BTreeSet::new() }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, Request::Generate: Request) {
        self.waiting.insert(id);
        if self.leader.is_none() {
            self.campaign(turn); // rule 1
        }
        self.request_ids(turn);
    }

    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Message) {
        match message {
            Message::Candidate { number } if number > turn.id() => forward(turn, message), // rule 2
            Message::Candidate { number } if number < turn.id() => self.campaign(turn),
            Message::Candidate { .. } => self.learn(turn, turn.id()), // rule 3
            Message::Elected { leader } if leader == turn.id() => {}  // it has gone around the ring
            Message::Elected { leader } => self.learn(turn, leader),
            Message::Ask { id } => {
                self.given += 1;
                turn.send(from, Message::Give { id, number: self.given });
            }
            Message::Give { id, number } => {
                turn.reply(id, Response::GenerateOk { id: Id::from(number) });
            }
        }
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.value("leader", self.leader.map_or_else(|| "?".into(), |node| node.to_string()));
    }
}

impl Candidate {
    /// Sends this process's ID around the ring, unless it has already done so.
    fn campaign(&mut self, turn: &mut Turn<'_, Self>) {
        if !self.stands {
            self.stands = true;
            forward(turn, Message::Candidate { number: turn.id() });
        }
    }

    fn learn(&mut self, turn: &mut Turn<'_, Self>, leader: NodeId) {
        turn.agree("one leads: it is n{value}", 0, u64::from(leader.0) + 1);
        self.leader = Some(leader);
        forward(turn, Message::Elected { leader }); // rule 4
        self.request_ids(turn);
    }

    /// Sends the requests of all waiting clients to the leader, once it is known.
    fn request_ids(&mut self, turn: &mut Turn<'_, Self>) {
        let Some(leader) = self.leader else { return };
        for id in std::mem::take(&mut self.waiting) {
            turn.send(leader, Message::Ask { id });
        }
    }
}

/// Sends a message to the next process in the ring.
fn forward(turn: &mut Turn<'_, Candidate>, message: Message) {
    let next = (usize::from(turn.id().0) + 1) % turn.count();
    turn.send(NodeId(u16::try_from(next).unwrap_or(0)), message);
}
