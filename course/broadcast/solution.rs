//<
//! Reliable broadcast with retries. A node that receives a number from a client resends it to each
//! peer until the peer acknowledges that it has written the number to disk.
//>
//| //! Broadcast: every number that one node receives must reach all nodes.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

//<
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
//>
//| use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
//<
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for an acknowledgement before resending. This allows for a few round trips.
const RETRY_INTERVAL: Duration = ms(400);
//>
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

/// A node's in-memory state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    //<
    /// Every number that this node has seen. They are also stored on disk.
    //>
    known: BTreeSet<u64>,
    //<
    /// The numbers that each peer has yet to acknowledge.
    unacked: BTreeMap<NodeId, BTreeSet<u64>>,
    //>
}

//<
/// The messages that nodes exchange.
//>
//| /// The messages that nodes exchange. TODO 1: how does a sender know that one arrived?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Delivers numbers for the receiver to store.
    //>
    Gossip { messages: BTreeSet<u64> },
    //<
    /// Acknowledges that these numbers are on disk, so they need not be resent.
    Ack { messages: BTreeSet<u64> },
    //>
}

//| /// The timers that a node can set. TODO 2: there are none yet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    /// Resends the unacknowledged numbers to each peer.
    Retry,
}
//>
//| enum Timer {}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    //<
    /// A log of the known numbers, in order of arrival.
    //>
    //| /// A log of the known numbers. TODO 3: nothing is written to it yet.
    type Disk = Wal<(), u64>;

    //<
    fn start(cx: &mut Context<Self>) -> Self {
        let known: BTreeSet<u64> = cx.disk.log().iter().copied().collect();
        // Acknowledgements are not persisted, so resend everything after a restart.
        let unacked = cx.peers().map(|peer| (peer, known.clone())).collect();
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        Self { known, unacked }
    }
    //>
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self { known: BTreeSet::new() }
    //| }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                //<
                self.learn(cx, &BTreeSet::from([message]));
                for (peer, unacked) in &mut self.unacked {
                    unacked.insert(message);
                    cx.send(*peer, Message::Gossip { messages: BTreeSet::from([message]) });
                }
                //>
                //| self.known.insert(message);
                //| // TODO 4: this is sent only once. Resend it until every peer acknowledges it.
                //| cx.broadcast(Message::Gossip { messages: BTreeSet::from([message]) });
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Gossip { messages } => {
                self.learn(cx, &messages);
                self.on_ack(from, &messages); // the sender already has these
                cx.send(from, Message::Ack { messages });
            }
            Message::Ack { messages } => self.on_ack(from, &messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (peer, unacked) in &self.unacked {
            if !unacked.is_empty() {
                cx.send(*peer, Message::Gossip { messages: unacked.clone() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
    }

    //>
    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //|     match message {
    //|         Message::Gossip { messages } => self.known.extend(messages),
    //|     }
    //| }
    //|
    //| fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
    //|     match timer {}
    //| }
    //|
    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}
//<

impl Broadcast {
    /// Stores any new numbers and syncs them to disk, which makes it safe to acknowledge them.
    fn learn(&mut self, cx: &mut Context<Self>, messages: &BTreeSet<u64>) {
        for message in messages {
            if self.known.insert(*message) {
                cx.disk.append(*message);
            }
        }
        cx.sync();
    }

    fn on_ack(&mut self, from: NodeId, messages: &BTreeSet<u64>) {
        if let Some(unacked) = self.unacked.get_mut(&from) {
            unacked.retain(|message| !messages.contains(message));
        }
    }
}
//>

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
//|
//| /// Run these with `cargo test --bin broadcast`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|
//|     use super::*;
//|
//|     // To check your own state too, add `.converges(|node| ...)` before `.run()`.
//|     #[test]
//|     fn three_nodes_receive_every_message() {
//|         Test::<Broadcast>::new().nodes(3).seeds(0..20).run().assert_valid();
//|     }
//| }
