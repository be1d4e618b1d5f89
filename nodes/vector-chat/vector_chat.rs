//! A chat that keeps both a Lamport clock and a vector clock, so you can compare them in one run.
//!
//! Every node must show the posts in the same order, and a reply must never appear before the post
//! that it responds to. Clients can also ask whether one post could have caused another. Each post
//! therefore has two timestamps. Its Lamport timestamp determines the order, and its vector
//! timestamp records which events the sender knew about (Fidge 1988, Mattern 1989).
//!
//! # Rules
//!
//! 1. Posting and receiving are both events. Each event increments the Lamport clock and the node's
//!    own entry in the vector clock.
//! 2. A post is broadcast with both timestamps. The receiver first advances each counter to the
//!    maximum of its own value and the post's.
//! 3. Posts are sorted by Lamport timestamp, with ties broken by node ID.
//! 4. Two posts are concurrent if neither vector is less than the other.
//!
//! Retransmission and persistence are handled by `perfect.rs`. For reusable versions of the two
//! clocks, see `time/lamport.rs` and `time/vector.rs`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::chat::{Chat, Relation, Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes};

/// A node that runs the [`TwoClocks`] process.
pub type VectorChat = Perfect<TwoClocks>;

/// A chat participant that posts messages and collects everyone else's.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TwoClocks {
    me: NodeId,
    lamport: u64,
    /// The number of events that this process knows about from each node.
    vector: Vec<u64>,
    /// All known posts, ordered by Lamport timestamp and then by sender.
    posts: BTreeMap<(u64, NodeId), Post>,
}

/// A chat message and the timestamps at which it was posted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The message.
    pub message: u64,
    /// The Lamport timestamp.
    pub lamport: u64,
    /// The vector timestamp.
    pub vector: Vec<u64>,
}

impl Process for TwoClocks {
    type Api = Chat;
    type Message = Post;

    fn new(me: NodeId, count: usize) -> Self {
        Self { me, lamport: 0, vector: vec![0; count], posts: BTreeMap::new() }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Request) {
        match request {
            Request::Post { message } => {
                self.tick();
                let post = Post { message, lamport: self.lamport, vector: self.vector.clone() };
                self.posts.insert((post.lamport, self.me), post.clone());
                turn.broadcast(post);
                turn.reply(id, Response::PostOk);
            }
            Request::Read => {
                let messages = self.posts.values().map(|post| post.message).collect(); // rule 3
                turn.reply(id, Response::ReadOk { messages });
            }
            Request::Compare { first, second } => match (self.find(first), self.find(second)) {
                (Some(a), Some(b)) => {
                    turn.reply(id, Response::CompareOk { relation: relation(a, b) });
                }
                _ => turn.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "not heard of yet"),
            },
        }
    }

    fn on_message(&mut self, _: &mut Turn<'_, Self>, from: NodeId, post: Post) {
        self.receive(&post);
        self.posts.insert((post.lamport, from), post);
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.clock("Lamport", [self.lamport]);
        shapes.clock("vector", self.vector.iter().copied());
        let posts: Vec<u64> = self.posts.values().map(|post| post.message).collect();
        shapes.value("chat", format_args!("{posts:?}"));
    }
}

impl TwoClocks {
    /// Advances both clocks for a local event.
    fn tick(&mut self) {
        self.lamport += 1;
        self.vector[usize::from(self.me.0)] += 1;
    }

    /// Merges the sender's clocks into ours, then ticks because receiving is also an event.
    fn receive(&mut self, post: &Post) {
        self.lamport = self.lamport.max(post.lamport);
        for (mine, theirs) in self.vector.iter_mut().zip(&post.vector) {
            *mine = (*mine).max(*theirs);
        }
        self.tick();
    }

    fn find(&self, message: u64) -> Option<&Post> {
        self.posts.values().find(|post| post.message == message)
    }
}

/// Returns the happened-before relation between two distinct posts.
fn relation(a: &Post, b: &Post) -> Relation {
    let dominates = |x: &Post, y: &Post| x.vector.iter().zip(&y.vector).all(|(x, y)| x >= y);
    match (dominates(b, a), dominates(a, b)) {
        (true, false) => Relation::Before,
        (false, true) => Relation::After,
        _ => Relation::Concurrent,
    }
}
