//! Broadcast over streams: messages have sequence numbers, and each peer acknowledges how many it
//! has.
//!
//! sentence: "This is how TCP works, as does any queue with at-least-once delivery."
//! reading: so each pair of nodes has a stream, in which the place of a number tells whether it was
//!     received before
//! misses: proven by SET-LOST

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};

const RETRY: Duration = ms(300);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    /// The known values. All of them are on disk.
    known: BTreeSet<u64>,
    /// What this node sends to each of its peers, in order.
    stream: Vec<u64>,
    /// How much of the stream each peer has acknowledged.
    confirmed: BTreeMap<NodeId, usize>,
    /// How much of each peer's stream this node has received.
    received: BTreeMap<NodeId, usize>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// The sender's stream, starting at this offset.
    Data { from: usize, messages: Vec<u64> },
    /// Acknowledges the stream up to this offset.
    Ack { upto: usize },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        let known: BTreeSet<u64> = cx.disk.log().iter().copied().collect();
        cx.set_timer(Timer::Retry, RETRY);
        Self {
            // Acknowledgements are not persisted, so resend everything.
            stream: known.iter().copied().collect(),
            known,
            confirmed: BTreeMap::new(),
            received: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                self.store(cx, &[message]);
                self.stream.push(message);
                let from = self.stream.len() - 1;
                cx.broadcast(Message::Data { from, messages: vec![message] });
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Data { from: start, messages } => {
                let received = self.received.get(&from).copied().unwrap_or_default();
                let end = start + messages.len();
                if start <= received && received < end {
                    self.store(cx, &messages[received - start..]);
                    self.received.insert(from, end);
                }
                // After a gap, this tells the sender where to resume.
                cx.send(from, Message::Ack { upto: received.max(self.received_from(from)) });
            }
            Message::Ack { upto } => {
                self.confirmed.insert(from, upto);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for peer in cx.peers() {
            let from = self.confirmed.get(&peer).copied().unwrap_or_default();
            if from < self.stream.len() {
                cx.send(peer, Message::Data { from, messages: self.stream[from..].to_vec() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY);
    }
}

impl Broadcast {
    fn received_from(&self, peer: NodeId) -> usize {
        self.received.get(&peer).copied().unwrap_or_default()
    }

    fn store(&mut self, cx: &mut Context<Self>, messages: &[u64]) {
        for message in messages {
            if self.known.insert(*message) {
                cx.disk.append(*message);
            }
        }
        cx.sync();
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
