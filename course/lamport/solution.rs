//<
//! A chat that is sorted by Lamport clocks: no answer appears before its question (Lamport 1978).
//>
//| //! Lamport: a chat in which no answer appears before its question.
//| //!
//| //! Read README.md in this folder first. There are four TODOs.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::chat::{self, Relation, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a peer's confirmation before sending again.
const RETRY: Duration = ms(400);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Chat {
    //<
    /// The largest time of all messages that this node has posted or received.
    clock: u64,
    //>
    /// The conversation. All of it is on disk.
    posts: BTreeSet<Post>,
    /// The posts that each peer may not know yet.
    owed: BTreeMap<NodeId, BTreeSet<Post>>,
}

/// A message and its time. The conversation is sorted by time, and by the message where times are
/// equal. Any rule would do, if all nodes use the same one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Post {
    time: u64,
    message: u64,
}

//<
/// How two messages are related, as far as their times can show it.
//>
//| /// How two messages are related, judging by their times. TODO 4: is this correct?
fn relation(first: Post, second: Post) -> Relation {
    match first.time.cmp(&second.time) {
        //<
        // If a message happened before another, it has the smaller time. So a message with the
        // smaller time did not happen after the other. But the two may be concurrent.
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
    /// All known posts, in the order in which this node learned them.
    type Disk = Wal<(), Post>;

    fn start(cx: &mut Context<Self>) -> Self {
        let posts: BTreeSet<Post> = cx.disk.log().iter().copied().collect();
        let owed = cx.peers().map(|peer| (peer, posts.clone())).collect();
        cx.set_timer(Timer::Retry, RETRY);
        //<
        // With a clock that starts at zero, the next message would come before the known ones.
        let clock = posts.last().map_or(0, |post| post.time);
        Self { clock, posts, owed }
        //>
        //| // TODO 3: add a clock of your own. With which value does it start after a crash?
        //| Self { posts, owed }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Post { message } => {
                //<
                // The time is later than the times of all messages that could be a cause.
                self.clock += 1;
                let post = Post { time: self.clock, message };
                //>
                //| // TODO 1: this is the wall clock. Which time is later than the times of all
                //| // messages that this one may be an answer to?
                //| let post = Post { time: cx.wall().as_millis(), message };
                self.learn(cx, &BTreeSet::from([post]));
                self.tell(cx, post);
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
            Message::Tell { posts } => {
                self.learn(cx, &posts);
                self.on_heard(from, &posts); // the sender knows its own posts
                cx.send(from, Message::Heard { posts });
            }
            Message::Heard { posts } => self.on_heard(from, &posts),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (peer, owed) in &self.owed {
            if !owed.is_empty() {
                cx.send(*peer, Message::Tell { posts: owed.clone() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY);
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //| // Once you have a clock, show it with `shapes.clock("clock", [its value])`.
        shapes.clock("clock", [self.clock]); //<
        shapes.table("times", self.posts.iter().map(|post| (post.message, post.time)));
    }
}

impl Chat {
    /// Keeps posts from a client or a peer. When this returns, they are on disk, so the node may
    /// show and confirm them.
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

// From here on: the broadcast, as in an earlier exercise. It brings each message to all nodes.

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Store these posts.
    Tell { posts: BTreeSet<Post> },
    /// These are on my disk: you need not send them again.
    Heard { posts: BTreeSet<Post> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

impl Chat {
    fn tell(&mut self, cx: &mut Context<Self>, post: Post) {
        for (peer, owed) in &mut self.owed {
            owed.insert(post);
            cx.send(*peer, Message::Tell { posts: BTreeSet::from([post]) });
        }
    }

    fn on_heard(&mut self, from: NodeId, posts: &BTreeSet<Post>) {
        if let Some(owed) = self.owed.get_mut(&from) {
            owed.retain(|post| !posts.contains(post));
        }
    }

    fn find(&self, message: u64) -> Option<Post> {
        self.posts.iter().copied().find(|post| post.message == message)
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Chat>()
}
