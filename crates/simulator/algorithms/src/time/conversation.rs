//! A chat ordered by Lamport timestamps, so that a reply never appears before its question.
//!
//! Any node can post, and every replica must show the posts in the same order. Sorting by
//! wall-clock time could put a reply before its question. Sorting by Lamport timestamp cannot,
//! because receiving the question advances a node's clock past the question's timestamp. Nodes
//! never need to coordinate or wait, and each post costs n - 1 messages with one extra integer
//! each.
//!
//! # Rules
//!
//! 1. A post keeps its original timestamp on every node.
//! 2. Ties are broken by node ID [lamport1978 p. 561], although any rule that all nodes share would
//!    work.
//! 3. An event's timestamp is greater than that of every event that happened before it
//!    [lamport1978 p. 560]. A lower timestamp therefore rules out "happened after", but does not
//!    imply "happened before".
//!
//! # Limitations
//!
//! A new post can still sort before posts that have already been shown. To avoid that, wait until
//! every node has sent a later timestamp. To find out whether one post could have caused another,
//! use a vector clock (see `vector.rs`).
//!
//! Read `mutual_exclusion.rs` next, which waits in this way to decide which node gets a lock.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::chat::{Chat, Relation, Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes};

use super::lamport::{LamportClock, Stamp};

/// A node that runs the [`Conversation`] process.
pub type LamportChat = Perfect<Conversation>;

/// A chat participant that posts messages and collects everyone else's.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Conversation {
    me: NodeId,
    clock: LamportClock,
    /// All known posts, in display order.
    posts: BTreeMap<Stamp, u64>,
}

/// A post that is broadcast to the other processes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The sender's Lamport timestamp for this post.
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
    /// Returns the timestamp of this process's latest event.
    pub const fn now(&self) -> u64 {
        self.clock.now()
    }

    /// Returns the timestamp of `message`, if this process has seen it.
    fn time(&self, message: u64) -> Option<u64> {
        self.posts.iter().find(|(_, posted)| **posted == message).map(|(stamp, _)| stamp.time)
    }
}

/// Returns what two Lamport timestamps reveal about the causal order of their posts.
fn relation(first: u64, second: u64) -> Relation {
    // [lamport1978 p. 560] rule 3
    match first.cmp(&second) {
        Ordering::Less => Relation::NotAfter,
        Ordering::Equal => Relation::Concurrent,
        Ordering::Greater => Relation::NotBefore,
    }
}
