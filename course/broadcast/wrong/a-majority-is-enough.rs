//! Broadcast as in Raft: a number is safe when more than half of the nodes have it on disk.
//!
//! sentence: "Once a node replies with `BroadcastOk`, the number is acknowledged and must never be
//!     lost."
//! reading: a majority never loses a number, so the work is done, and the client is answered, when
//!     a majority has it
//! misses: correct by SET-LOST
//! gate: yes

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};

/// How long to wait for a majority before resending.
const RETRY: Duration = ms(300);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    /// The known values. All of them are on disk.
    known: BTreeSet<u64>,
    /// The numbers that may not be on a majority of disks.
    open: BTreeMap<u64, Open>,
}

/// The nodes that have a number, and the client that is waiting for it.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Open {
    client: Option<RequestId>,
    have: BTreeSet<NodeId>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Delivers numbers for the receiver to store.
    Store { messages: BTreeSet<u64> },
    /// Acknowledges that these values are on disk.
    Stored { messages: BTreeSet<u64> },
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
        // The node may have crashed before these reached a majority.
        let open = known.iter().map(|message| (*message, Open::default())).collect();
        cx.set_timer(Timer::Retry, RETRY);
        Self { known, open }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                let messages = BTreeSet::from([message]);
                self.store(cx, &messages);
                self.open.insert(message, Open { client: Some(id), have: BTreeSet::new() });
                cx.broadcast(Message::Store { messages });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Store { messages } => {
                self.store(cx, &messages);
                cx.send(from, Message::Stored { messages });
            }
            Message::Stored { messages } => {
                for message in messages {
                    self.on_stored(cx, from, message);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for peer in cx.peers() {
            let lacks = self.open.iter().filter(|(_, open)| !open.have.contains(&peer));
            let messages: BTreeSet<u64> = lacks.map(|(message, _)| *message).collect();
            if !messages.is_empty() {
                cx.send(peer, Message::Store { messages });
            }
        }
        cx.set_timer(Timer::Retry, RETRY);
    }
}

impl Broadcast {
    fn store(&mut self, cx: &mut Context<Self>, messages: &BTreeSet<u64>) {
        for message in messages {
            if self.known.insert(*message) {
                cx.disk.append(*message);
            }
        }
        cx.sync();
    }

    /// The number is on one more disk.
    fn on_stored(&mut self, cx: &mut Context<Self>, by: NodeId, message: u64) {
        let Some(open) = self.open.get_mut(&message) else { return };
        open.have.insert(by);
        if open.have.len() + 1 >= cx.majority() {
            if let Some(client) = open.client {
                cx.reply(client, Response::BroadcastOk);
            }
            self.open.remove(&message);
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
