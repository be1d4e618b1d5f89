//<
//! A chat ordered by Lamport timestamps, so a reply never precedes its question (Lamport 1978).
//>
//| //! Lamport clocks: a chat in which a reply never appears before its question.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::chat::{self, Relation, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for an acknowledgement before resending.
const RETRY_INTERVAL: Duration = ms(400);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Chat {
    //<
    /// The Lamport clock: the highest timestamp that this node has issued or received.
    clock: u64,
    //>
    /// The conversation, which is also stored on disk.
    posts: BTreeSet<Post>,
    /// The posts that each peer has yet to acknowledge.
    unacked: BTreeMap<NodeId, BTreeSet<Post>>,
}

/// A timestamped message. Posts are ordered by timestamp, and the message breaks ties. Any
/// tie-breaker works, as long as every node uses the same one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Post {
    time: u64,
    message: u64,
}

//<
/// Returns what the timestamps reveal about the causal order of two posts.
//>
//| /// Infers the causal order of two posts from their timestamps. TODO 4: is this correct?
fn relation(first: Post, second: Post) -> Relation {
    match first.time.cmp(&second.time) {
        //<
        // If a happened before b, then a has the lower timestamp. The converse does not hold: a
        // lower timestamp rules out "after", but the two posts may be concurrent.
        Ordering::Less => Relation::NotAfter,
        //>
        //| Ordering::Less => Relation::Before,
        Ordering::Equal => Relation::Concurrent,
        //| Ordering::Greater => Relation::After,
        Ordering::Greater => Relation::NotBefore, //<
    }
}

impl Node for Chat {
    type Api = chat::Chat;
    type Message = Message;
    type Timer = Timer;
    /// A log of the known posts, in order of arrival.
    type Disk = Wal<(), Post>;

    fn start(cx: &mut Context<Self>) -> Self {
        let posts: BTreeSet<Post> = cx.disk.log().iter().copied().collect();
        let unacked = cx.peers().map(|peer| (peer, posts.clone())).collect();
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        //<
        // Restore the clock. If it restarted at zero, new posts would sort before existing ones.
        let clock = posts.last().map_or(0, |post| post.time);
        Self { clock, posts, unacked }
        //>
        //| // TODO 3: add a logical clock. What value should it start with after a crash?
        //| Self { posts, unacked }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Post { message } => {
                //<
                // Tick, so that this post sorts after every post that could have caused it.
                self.clock += 1;
                let post = Post { time: self.clock, message };
                //>
                //| // TODO 1: this uses the wall clock. Which timestamp is guaranteed to be higher than
                //| // that of every post that this one might reply to?
                //| let post = Post { time: cx.wall().as_millis(), message };
                self.learn(cx, &BTreeSet::from([post]));
                self.gossip(cx, post);
                cx.reply(id, Response::PostOk);
            }
            Request::Read => {
                let messages = self.posts.iter().map(|post| post.message).collect();
                cx.reply(id, Response::ReadOk { messages });
            }
            Request::Compare { first, second } => match (self.find(first), self.find(second)) {
                (Some(first), Some(second)) => {
                    cx.reply(id, Response::CompareOk { relation: relation(first, second) });
                }
                _ => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "not heard of yet"),
            },
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Gossip { posts } => {
                self.learn(cx, &posts);
                self.on_ack(from, &posts); // the sender already has these
                cx.send(from, Message::Ack { posts });
            }
            Message::Ack { posts } => self.on_ack(from, &posts),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (peer, unacked) in &self.unacked {
            if !unacked.is_empty() {
                cx.send(*peer, Message::Gossip { posts: unacked.clone() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //| // Once you have a clock, show it with `shapes.clock("clock", [its value])`.
        shapes.clock("clock", [self.clock]); //<
        shapes.table("times", self.posts.iter().map(|post| (post.message, post.time)));
    }
}

impl Chat {
    /// Stores posts from a client or a peer and syncs them to disk, which makes it safe to show and
    /// acknowledge them.
    fn learn(&mut self, cx: &mut Context<Self>, posts: &BTreeSet<Post>) {
        for post in posts {
            //| // TODO 2: what does this node learn from `post.time`?
            self.clock = self.clock.max(post.time); //<
            if self.posts.insert(*post) {
                cx.disk.append(*post);
            }
        }
        cx.sync();
    }
}

// The rest of this file delivers each post to every node, as in the `broadcast` exercise.

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Delivers posts for the receiver to store.
    Gossip { posts: BTreeSet<Post> },
    /// Acknowledges that these posts are on disk, so they need not be resent.
    Ack { posts: BTreeSet<Post> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

impl Chat {
    fn gossip(&mut self, cx: &mut Context<Self>, post: Post) {
        for (peer, unacked) in &mut self.unacked {
            unacked.insert(post);
            cx.send(*peer, Message::Gossip { posts: BTreeSet::from([post]) });
        }
    }

    fn on_ack(&mut self, from: NodeId, posts: &BTreeSet<Post>) {
        if let Some(unacked) = self.unacked.get_mut(&from) {
            unacked.retain(|post| !posts.contains(post));
        }
    }

    fn find(&self, message: u64) -> Option<Post> {
        self.posts.iter().copied().find(|post| post.message == message)
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Chat>()
}
//|
//| /// Run these with `cargo test --bin lamport`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|
//|     use super::*;
//|
//|     // Once you have a clock, use `.always(name, |nodes| ...)` to assert that no node knows a post
//|     // from its future.
//|     #[test]
//|     fn two_nodes_show_the_same_conversation() {
//|         let test = Test::<Chat>::new().nodes(2).seeds(0..20);
//|         test.converges(|chat| chat.posts.clone()).run().assert_valid();
//|     }
//| }
