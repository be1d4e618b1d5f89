//! Broadcast by log exchange: each node polls a parent with a lower ID, usually the root.
//!
//! A poll carries the new entries in the child's log, and the reply carries those in the parent's.
//! Logs are append-only, so a single offset records how much of one a peer has seen. The child
//! tracks both offsets, which means that the parent needs no per-peer state.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The default parent of all other nodes. It has no parent itself.
const ROOT: NodeId = NodeId(0);
/// The time between polls, with jitter so that nodes don't all send at once.
const POLL_INTERVAL: RangeInclusive<Duration> = ms(150)..=ms(200);
/// The time between polls once [`IDLE_AFTER`] consecutive replies have contained nothing new.
const IDLE_INTERVAL: RangeInclusive<Duration> = ms(2_400)..=ms(2_800);
const IDLE_AFTER: u32 = 4;
/// The delay before the first retry, and the number of attempts before switching parents.
const RETRY_DELAY: Duration = ms(100);
const MAX_ATTEMPTS: u32 = 3;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    /// Every value that this node has seen. The log on disk holds them in order of arrival.
    known: BTreeSet<u64>,
    /// The node to poll, which has a lower ID than this one.
    parent: NodeId,
    /// How much of the parent's log this node has, and how much of this node's log the parent has.
    pulled: usize,
    pushed: usize,
    /// The number of polls since the last reply.
    attempts: u32,
    /// The number of consecutive replies that contained nothing new.
    idle_polls: u32,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Carries the child's log starting at `from`, and requests the parent's starting at `offset`.
    Poll { from: usize, entries: Vec<u64>, offset: usize },
    /// Carries the parent's log starting at `from`, and acknowledges that the child's first `acked`
    /// entries are on disk.
    Reply { from: usize, entries: Vec<u64>, acked: usize },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Poll,
}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        let known = cx.disk.log().iter().copied().collect();
        cx.set_timer(Timer::Poll, POLL_INTERVAL);
        Self { known, parent: ROOT, pulled: 0, pushed: 0, attempts: 0, idle_polls: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                self.accept(cx, &[message]);
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Poll { from: start, entries, offset } => {
                self.accept(cx, &entries);
                let acked = start + entries.len();
                let entries = cx.disk.log()[offset..].to_vec();
                cx.send(from, Message::Reply { from: offset, entries, acked });
            }
            Message::Reply { from: start, entries, acked } if from == self.parent => {
                self.pulled = self.pulled.max(start + entries.len());
                self.pushed = self.pushed.max(acked);
                let all_pushed = self.pushed == cx.disk.log().len();
                let has_new = self.learn(cx, &entries);
                if all_pushed {
                    self.pushed = cx.disk.log().len(); // don't send the parent its own values
                }
                self.attempts = 0;
                self.idle_polls = if has_new || !all_pushed { 0 } else { self.idle_polls + 1 };
                if self.idle_polls >= IDLE_AFTER && self.parent != ROOT {
                    self.set_parent(ROOT); // values spread faster through the root
                    self.idle_polls = 0; // the root may have more values
                }
                cx.set_timer(
                    Timer::Poll,
                    if self.idle_polls < IDLE_AFTER { POLL_INTERVAL } else { IDLE_INTERVAL },
                );
            }
            Message::Reply { .. } => {} // from a previous parent
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Poll: Timer) {
        if cx.id() == ROOT {
            return;
        }
        if self.attempts >= MAX_ATTEMPTS {
            let next = self.parent.0 + 1;
            self.set_parent(if next < cx.id().0 { NodeId(next) } else { ROOT });
        }
        self.attempts += 1;
        let entries = cx.disk.log()[self.pushed..].to_vec();
        cx.send(self.parent, Message::Poll { from: self.pushed, entries, offset: self.pulled });
        cx.set_timer(
            Timer::Poll,
            if self.attempts == 1 { RETRY_DELAY..=RETRY_DELAY } else { POLL_INTERVAL },
        );
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}

impl Broadcast {
    fn set_parent(&mut self, node: NodeId) {
        self.parent = node;
        (self.pulled, self.pushed, self.attempts) = (0, 0, 0);
    }

    /// Stores values from a client or a child, and makes sure that they reach the parent soon.
    fn accept(&mut self, cx: &mut Context<Self>, messages: &[u64]) {
        if self.learn(cx, messages) {
            if self.idle_polls >= IDLE_AFTER {
                cx.set_timer(Timer::Poll, POLL_INTERVAL);
            }
            self.idle_polls = 0;
        }
    }

    /// Stores any new values and syncs them to disk. Returns whether there were any.
    fn learn(&mut self, cx: &mut Context<Self>, messages: &[u64]) -> bool {
        let before = self.known.len();
        for message in messages {
            if self.known.insert(*message) {
                cx.disk.append(*message);
            }
        }
        cx.sync();
        self.known.len() > before
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
