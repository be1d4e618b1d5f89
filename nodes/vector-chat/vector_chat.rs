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
                let post = self.new_post(message);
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
    /// Advances both clocks, and stamps a message with them.
    fn new_post(&mut self, message: u64) -> Post {
        let counter = self.lamport;
        let stamp = counter + 1;
        self.lamport = stamp;

        // The vector is a separate clock, which doesn't affect the order.
        self.tick_vector();
        Post { message, lamport: stamp, vector: self.vector.clone() }
    }

    /// Advances both clocks past the sender's, because receiving is also an event.
    fn receive(&mut self, post: &Post) {
        let (counter, stamp) = (self.lamport, post.lamport);
        let new_counter = counter.max(stamp) + 1;
        self.lamport = new_counter;

        // The vector is a separate clock, which doesn't affect the order.
        self.merge_vector(&post.vector);
        self.tick_vector();
    }

    fn tick_vector(&mut self) {
        self.vector[usize::from(self.me.0)] += 1;
    }

    fn merge_vector(&mut self, other: &[u64]) {
        for (mine, theirs) in self.vector.iter_mut().zip(other) {
            *mine = (*mine).max(*theirs);
        }
    }

    fn find(&self, message: u64) -> Option<&Post> {
        self.posts.values().find(|post| post.message == message)
    }
}

/// Returns the happened-before relation between two distinct posts.
fn relation(a: &Post, b: &Post) -> Relation {
    if happened_before(&a.vector, &b.vector) {
        Relation::Before
    } else if happened_before(&b.vector, &a.vector) {
        Relation::After
    } else {
        Relation::Concurrent
    }
}

fn happened_before(first: &[u64], second: &[u64]) -> bool {
    let is_in_past = first.iter().zip(second).all(|(a, b)| a <= b);

    // No post happened before itself.
    is_in_past && first != second
}
