//! Broadcast by comparison (anti-entropy): from time to time, each node compares its numbers with
//! those of one peer. There are no confirmations: if a message is lost, a later round repairs it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two comparisons. It is random, so that nodes do not send at the same moment.
const PERIOD: RangeInclusive<Duration> = ms(500)..=ms(700);
/// The time until the next comparison if this node has learned a new number: other nodes may not
/// know it either.
const SOON: RangeInclusive<Duration> = ms(150)..=ms(250);

/// The state of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    /// The known numbers. Those from clients of this node are on its disk.
    known: BTreeSet<u64>,
    /// The peer of the last comparison.
    last: NodeId,
}

/// The messages between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// The count and a checksum of the numbers that I know. Do you know the same ones?
    Compare { count: u64, sum: u64 },
    /// No. These are all the numbers that I know.
    Mine { messages: BTreeSet<u64> },
    /// These are the numbers that you lack.
    Yours { messages: BTreeSet<u64> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
        Self { known: cx.disk.log().iter().copied().collect(), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                cx.disk.append(message);
                cx.sync();
                self.known.insert(message);
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Compare { .. } => {
                if message != self.compare() {
                    cx.send(from, Message::Mine { messages: self.known.clone() });
                }
            }
            Message::Mine { messages } => {
                let lacked: BTreeSet<u64> = self.known.difference(&messages).copied().collect();
                if !lacked.is_empty() {
                    cx.send(from, Message::Yours { messages: lacked });
                }
                self.learn(cx, messages);
            }
            Message::Yours { messages } => self.learn(cx, messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        // The peers take turns, so every pair of nodes compares its numbers regularly.
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer;
            cx.send(peer, self.compare());
        }
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}

impl Broadcast {
    fn learn(&mut self, cx: &mut Context<Self>, messages: BTreeSet<u64>) {
        if !messages.is_subset(&self.known) {
            self.known.extend(messages);
            cx.set_timer(Timer::Round, SOON);
        }
    }

    fn compare(&self) -> Message {
        // Different sets can have the same sum, such as {5, 14} and {4, 15}, and other simple
        // formulas have the same problem. So add up 64-bit hashes, not the numbers themselves.
        let scatter = |number: u64| (number ^ number >> 32).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let hashes = self.known.iter().map(|message| scatter(scatter(message + 1)));
        let sum = hashes.fold(0, u64::wrapping_add);
        Message::Compare { count: self.known.len() as u64, sum }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
