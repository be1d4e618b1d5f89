//! A conversation in the order of Lamport's clock: no answer stands before its question.
//!
//! PROBLEM     Every node may post, and all replicas of the conversation must show the same order.
//!             In the order of wall clocks, an answer may stand before its question.
//! IDEA        Sort by Lamport's clock. A node can answer only a question that it has received, and
//!             then its clock is past the time of the question. No node asks another for a
//!             position, and no node waits.
//! RULES       1. A message keeps the time at which it was posted, everywhere and forever.
//!             2. Equal times are ordered by node [lamport1978 p. 561]; any rule works that all
//!                nodes share.
//!             3. An event has a larger time than everything that happened before it
//!                ([lamport1978 p. 560]). So of two messages, the one with the smaller time did not
//!                happen after the other. It need not have happened before it.
//! MESSAGES    Post { time, message }   to all: I posted this message, at this time on my clock
//! COST        n - 1 messages for each post, each with one additional number.
//! CAVEATS     A new message may still sort before others that are already shown. To avoid that,
//!             wait until all nodes have sent something later (mutual_exclusion.rs). To know which
//!             message could have caused which, use a number per node (vector.rs).
//! READ NEXT   mutual_exclusion.rs, where this order decides which node goes first

use std::cmp::Ordering;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::chat::{Chat, Relation, Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes};

use super::lamport::{LamportClock, Stamp};

/// The process as a node.
pub type LamportChat = Perfect<Conversation>;

/// A process that posts messages, and shows the messages of all processes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Conversation {
    me: NodeId,
    clock: LamportClock,
    /// The known messages, in the order that all processes show.
    posts: BTreeMap<Stamp, u64>,
}

/// A posted message on its way to the other processes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The time of the post, on its sender's clock.
    pub time: u64,
    /// The message.
    pub message: u64,
}

impl Process for Conversation {
    type Api = Chat;
    type Message = Post;

    fn new(me: NodeId, _: usize) -> Self {
        Self { me, clock: LamportClock::default(), posts: BTreeMap::new() }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Request) {
        match request {
            Request::Post { message } => {
                let time = self.clock.tick();
                self.posts.insert(Stamp { time, node: self.me }, message); // rule 1
                turn.broadcast(Post { time, message });
                turn.reply(id, Response::PostOk);
            }
            Request::Read => {
                let messages = self.posts.values().copied().collect(); // rule 2
                turn.reply(id, Response::ReadOk { messages });
            }
            Request::Compare { first, second } => match (self.time(first), self.time(second)) {
                (Some(first), Some(second)) => {
                    turn.reply(id, Response::CompareOk { relation: relation(first, second) });
                }
                _ => turn.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "not heard of yet"),
            },
        }
    }

    fn on_message(&mut self, _: &mut Turn<'_, Self>, from: NodeId, post: Post) {
        self.clock.receive(post.time);
        self.posts.insert(Stamp { time: post.time, node: from }, post.message); // rule 1
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.clock("Lamport", [self.clock.now()]);
        shapes.table("time of post", self.posts.iter().map(|(stamp, post)| (post, stamp.time)));
    }
}

impl Conversation {
    /// The time of the last event of this process.
    pub const fn now(&self) -> u64 {
        self.clock.now()
    }

    /// The time at which `message` was posted, if this process knows it.
    fn time(&self, message: u64) -> Option<u64> {
        self.posts.iter().find(|(_, posted)| **posted == message).map(|(stamp, _)| stamp.time)
    }
}

/// The relation of two messages, as far as their times show it.
fn relation(first: u64, second: u64) -> Relation {
    // [lamport1978 p. 560] rule 3
    match first.cmp(&second) {
        Ordering::Less => Relation::NotAfter,
        Ordering::Equal => Relation::Concurrent,
        Ordering::Greater => Relation::NotBefore,
    }
}
