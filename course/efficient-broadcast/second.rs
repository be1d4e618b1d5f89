//! Broadcast by exchanging logs: each node regularly asks a node with a smaller number, usually the
//! first node.
//!
//! Nodes exchange values only in questions and answers: the question contains the new entries of
//! the asking node's log, and the answer contains those of the other log. A log only grows, so a
//! single number says which of its entries a peer has seen. The asking node keeps these numbers, so
//! the other node need not remember anything about its peers.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The first node. It asks no other node, and usually the others ask this one.
const FIRST: NodeId = NodeId(0);
/// The time between two questions. It is random, so that nodes do not send at the same moment.
const ROUND: RangeInclusive<Duration> = ms(150)..=ms(200);
/// The time between two questions if the last [`NO_NEWS`] answers contained nothing new.
const QUIET: RangeInclusive<Duration> = ms(2_400)..=ms(2_800);
const NO_NEWS: u32 = 4;
/// The time before the first repetition of a question, and the number of unanswered questions after
/// which this node asks a different node.
const RETRY: Duration = ms(100);
const PATIENCE: u32 = 3;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Comparing {
    /// The known values. All of them are in the log on disk, in the order in which this node
    /// learned them.
    known: BTreeSet<u64>,
    /// The node that this node asks. It has a smaller number.
    asked: NodeId,
    /// How many entries of the asked node's log this node has seen, and how many entries of this
    /// node's log the asked node has.
    seen: usize,
    shown: usize,
    /// The number of questions since the last answer.
    silent: u32,
    /// The number of answers in a row that contained nothing new.
    quiet: u32,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// `news` follows the first `from` entries of my log. What follows the first `there` entries of
    /// yours?
    Ask { from: usize, news: Vec<u64>, there: usize },
    /// `news` follows the first `from` entries of my log. The first `heard` entries of your log are
    /// on my disk.
    Answer { from: usize, news: Vec<u64>, heard: usize },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Ask,
}

impl Node for Comparing {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        let known = cx.disk.log().iter().copied().collect();
        cx.set_timer(Timer::Ask, ROUND);
        Self { known, asked: FIRST, seen: 0, shown: 0, silent: 0, quiet: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                self.take(cx, &[message]);
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Ask { from: start, news, there } => {
                self.take(cx, &news);
                let heard = start + news.len();
                let news = cx.disk.log()[there..].to_vec();
                cx.send(from, Message::Answer { from: there, news, heard });
            }
            Message::Answer { from: start, news, heard } if from == self.asked => {
                self.seen = self.seen.max(start + news.len());
                self.shown = self.shown.max(heard);
                let all_shown = self.shown == cx.disk.log().len();
                let is_news = self.learn(cx, &news);
                if all_shown {
                    self.shown = cx.disk.log().len(); // the other node has the values that it sent
                }
                self.silent = 0;
                self.quiet = if is_news || !all_shown { 0 } else { self.quiet + 1 };
                if self.quiet >= NO_NEWS && self.asked != FIRST {
                    self.ask_from_now_on(FIRST); // the values arrive sooner that way
                    self.quiet = 0; // the first node may know more values
                }
                cx.set_timer(Timer::Ask, if self.quiet < NO_NEWS { ROUND } else { QUIET });
            }
            Message::Answer { .. } => {} // from a node that this node no longer asks
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Ask: Timer) {
        if cx.id() == FIRST {
            return;
        }
        if self.silent >= PATIENCE {
            let next = self.asked.0 + 1;
            self.ask_from_now_on(if next < cx.id().0 { NodeId(next) } else { FIRST });
        }
        self.silent += 1;
        let news = cx.disk.log()[self.shown..].to_vec();
        cx.send(self.asked, Message::Ask { from: self.shown, news, there: self.seen });
        cx.set_timer(Timer::Ask, if self.silent == 1 { RETRY..=RETRY } else { ROUND });
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}

impl Comparing {
    fn ask_from_now_on(&mut self, node: NodeId) {
        self.asked = node;
        (self.seen, self.shown, self.silent) = (0, 0, 0);
    }

    /// Stores values from clients and from nodes that ask this one, and makes sure that the asked
    /// node gets them soon.
    fn take(&mut self, cx: &mut Context<Self>, messages: &[u64]) {
        if self.learn(cx, messages) {
            if self.quiet >= NO_NEWS {
                cx.set_timer(Timer::Ask, ROUND);
            }
            self.quiet = 0;
        }
    }

    /// Stores the new values, and returns whether there were any. When this returns, they are on
    /// disk, so the node may confirm them.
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
    splitbrain::exercise::<Comparing>()
}
