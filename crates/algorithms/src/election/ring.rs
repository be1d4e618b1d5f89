//! Election in a ring: only the largest number comes back to its owner.
//!
//! PROBLEM     Each node knows only the next node in a ring. Several may begin an election at the
//!             same time, and one must win.
//! IDEA        Each node sends its number around the ring. A node with a larger number does not
//!             pass a smaller one on, but sends its own. So all nodes pass on only the largest
//!             number, and it comes back to its owner. That node leads, and sends this news around
//!             the ring once more (Chang and Roberts 1979).
//! RULES       1. A node that needs a leader and knows none sends its number to the next node.
//!             2. A node passes on numbers larger than its own. In place of a smaller number it
//!                sends its own, unless it has done so already.
//!             3. A node whose number comes back leads.
//!             4. The news goes around the ring, until it comes back to the leader too.
//! MESSAGES    Candidate { number }  to the next node
//!             Elected { leader }    to the next node
//!             Ask { id }            to the leader: a client wants an id
//!             Give { id, number }   back
//! COST        2n messages if the largest node begins; n log n on average, n² at worst, depending
//!             on the order of the numbers in the ring.
//! CAVEATS     As in the paper, no node fails and no message is lost: perfect.rs provides that. If
//!             nodes can leave for good, the ring must be closed behind them, and a number whose
//!             owner has left goes around forever. In return there is exactly one leader, and its
//!             ids are a simple count.
//! READ NEXT   raft/election.rs, where nodes fail and there is still one leader per term

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::unique_ids::{Id, Request, Response, UniqueIds};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// The process as a node.
pub type Ring = Perfect<Candidate>;

/// A process in the ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Candidate {
    /// Whether this process has sent its own number.
    stands: bool,
    leader: Option<NodeId>,
    /// On the leader: the number of ids that it has given out.
    given: u64,
    /// The clients that wait until the leader is known.
    waiting: BTreeSet<RequestId>,
}

/// A message between processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// A candidate for the leader.
    Candidate {
        /// The largest number so far on the way around the ring.
        number: NodeId,
    },
    /// The result of the election.
    Elected {
        /// The leader.
        leader: NodeId,
    },
    /// A client wants an id.
    Ask {
        /// The client's request.
        id: RequestId,
    },
    /// The id for a client.
    Give {
        /// The client's request.
        id: RequestId,
        /// The id.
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
            self.stand(turn); // rule 1
        }
        self.ask(turn);
    }

    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Message) {
        match message {
            Message::Candidate { number } if number > turn.id() => pass(turn, message), // rule 2
            Message::Candidate { number } if number < turn.id() => self.stand(turn),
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
    /// Sends this process's own number around the ring, once.
    fn stand(&mut self, turn: &mut Turn<'_, Self>) {
        if !self.stands {
            self.stands = true;
            pass(turn, Message::Candidate { number: turn.id() });
        }
    }

    fn learn(&mut self, turn: &mut Turn<'_, Self>, leader: NodeId) {
        turn.agree("one leads: it is n{value}", 0, u64::from(leader.0) + 1);
        self.leader = Some(leader);
        pass(turn, Message::Elected { leader }); // rule 4
        self.ask(turn);
    }

    /// Sends the requests of all waiting clients to the leader, once it is known.
    fn ask(&mut self, turn: &mut Turn<'_, Self>) {
        let Some(leader) = self.leader else { return };
        for id in std::mem::take(&mut self.waiting) {
            turn.send(leader, Message::Ask { id });
        }
    }
}

/// Sends a message to the next process in the ring.
fn pass(turn: &mut Turn<'_, Candidate>, message: Message) {
    let next = (usize::from(turn.id().0) + 1) % turn.count();
    turn.send(NodeId(u16::try_from(next).unwrap_or(0)), message);
}
