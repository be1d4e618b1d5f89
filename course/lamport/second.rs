//! A chat with vector clocks: for any two messages, they show whether one happened before the other
//! (Fidge 1988, Mattern 1989). The price is one number for each node in every message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::chat::{self, Relation, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a peer's confirmation before sending again.
const RETRY: Duration = ms(400);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Chat {
    /// For each node: the number of its latest message that this node knows.
    clock: Vector,
    /// The conversation. All of it is on disk.
    posts: BTreeSet<Post>,
    /// The posts that each peer may not know yet.
    owed: BTreeMap<NodeId, BTreeSet<Post>>,
}

type Vector = BTreeMap<NodeId, u64>;

/// A message, and its vector clock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Post {
    /// The sum of the vector. A message that happened before another has the smaller sum.
    time: u64,
    message: u64,
    node: NodeId,
    /// For each node: the number of its latest message that could be a cause of this one. This
    /// message counts, too.
    clock: Vector,
}

impl Post {
    fn knew(&self, other: &Self) -> bool {
        self.clock.get(&other.node) >= other.clock.get(&other.node)
    }
}

fn relation(first: &Post, second: &Post) -> Relation {
    match (second.knew(first), first.knew(second)) {
        (true, _) => Relation::Before,
        (_, true) => Relation::After,
        _ => Relation::Concurrent,
    }
}

impl Node for Chat {
    type Api = chat::Chat;
    type Message = Message;
    type Timer = Timer;
    /// All known posts, in the order in which this node learned them.
    type Disk = Wal<(), Post>;

    fn start(cx: &mut Context<Self>) -> Self {
        let posts: BTreeSet<Post> = cx.disk.log().iter().cloned().collect();
        let owed = cx.peers().map(|peer| (peer, posts.clone())).collect();
        cx.set_timer(Timer::Retry, RETRY);
        let mut clock = Vector::new();
        posts.iter().for_each(|post| join(&mut clock, &post.clock));
        Self { clock, posts, owed }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Post { message } => {
                let mut clock = self.clock.clone();
                *clock.entry(cx.id()).or_default() += 1;
                let post = Post { time: clock.values().sum(), message, node: cx.id(), clock };
                self.learn(cx, &BTreeSet::from([post.clone()]));
                self.tell(cx, &post);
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

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("clock", &self.clock);
        shapes.table("times", self.posts.iter().map(|post| (post.message, post.time)));
    }
}

impl Chat {
    /// Keeps posts from a client or a peer. When this returns, they are on disk, so the node may
    /// show and confirm them.
    fn learn(&mut self, cx: &mut Context<Self>, posts: &BTreeSet<Post>) {
        for post in posts {
            join(&mut self.clock, &post.clock);
            if self.posts.insert(post.clone()) {
                cx.disk.append(post.clone());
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
    fn tell(&mut self, cx: &mut Context<Self>, post: &Post) {
        for (peer, owed) in &mut self.owed {
            owed.insert(post.clone());
            cx.send(*peer, Message::Tell { posts: BTreeSet::from([post.clone()]) });
        }
    }

    fn on_heard(&mut self, from: NodeId, posts: &BTreeSet<Post>) {
        if let Some(owed) = self.owed.get_mut(&from) {
            owed.retain(|post| !posts.contains(post));
        }
    }

    fn find(&self, message: u64) -> Option<&Post> {
        self.posts.iter().find(|post| post.message == message)
    }
}

/// Merges another clock into this one: the larger number of each entry stays.
fn join(clock: &mut Vector, other: &Vector) {
    for (node, number) in other {
        let mine = clock.entry(*node).or_default();
        *mine = (*mine).max(*number);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Chat>()
}
