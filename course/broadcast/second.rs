//! Broadcast by anti-entropy: each node periodically compares its numbers with one peer. There are
//! no acknowledgements, because a later round makes up for any lost message.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between rounds, with jitter so that nodes don't all send at once.
const SYNC_INTERVAL: RangeInclusive<Duration> = ms(500)..=ms(700);
/// A shorter interval for after a peer delivers a new number, which others may be missing too.
const FAST_SYNC_INTERVAL: RangeInclusive<Duration> = ms(150)..=ms(250);

/// A node's in-memory state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    /// Every number that this node has seen. Only those from its own clients are stored on disk.
    known: BTreeSet<u64>,
    /// The peer contacted in the previous round.
    last_peer: NodeId,
}

/// The messages that nodes exchange.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// The count and checksum of the sender's numbers.
    Digest { count: u64, sum: u64 },
    /// All of the sender's numbers, in reply to a `Digest` that did not match.
    FullState { messages: BTreeSet<u64> },
    /// The numbers that were missing from a `FullState`.
    Delta { messages: BTreeSet<u64> },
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
        cx.set_timer(Timer::Round, SYNC_INTERVAL);
        Self { known: cx.disk.log().iter().copied().collect(), last_peer: cx.id() }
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
            Message::Digest { .. } => {
                if message != self.digest() {
                    cx.send(from, Message::FullState { messages: self.known.clone() });
                }
            }
            Message::FullState { messages } => {
                let missing: BTreeSet<u64> = self.known.difference(&messages).copied().collect();
                if !missing.is_empty() {
                    cx.send(from, Message::Delta { messages: missing });
                }
                self.learn(cx, messages);
            }
            Message::Delta { messages } => self.learn(cx, messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        // Go through the peers round-robin, so that every pair of nodes syncs regularly.
        let next = cx.peers().find(|peer| *peer > self.last_peer).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last_peer = peer;
            cx.send(peer, self.digest());
        }
        cx.set_timer(Timer::Round, SYNC_INTERVAL);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}

impl Broadcast {
    fn learn(&mut self, cx: &mut Context<Self>, messages: BTreeSet<u64>) {
        if !messages.is_subset(&self.known) {
            self.known.extend(messages);
            cx.set_timer(Timer::Round, FAST_SYNC_INTERVAL);
        }
    }

    fn digest(&self) -> Message {
        // Add up 64-bit hashes rather than the numbers themselves. Simple formulas collide too
        // easily: {5, 14} and {4, 15} have the same sum.
        let mix = |number: u64| (number ^ number >> 32).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let hashes = self.known.iter().map(|message| mix(mix(message + 1)));
        let sum = hashes.fold(0, u64::wrapping_add);
        Message::Digest { count: self.known.len() as u64, sum }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
