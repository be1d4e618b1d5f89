//! Broadcast over the suggested topology: each node forwards new numbers to its neighbours.
//!
//! sentence: "Once a node replies with `BroadcastOk`, the number is acknowledged and must never be
//!     lost."
//! reading: the node that has acknowledged a number to a client is responsible for it; after a
//!     crash, a node owes its neighbours only the numbers of its own clients
//! misses: correct by SET-LOST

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
    /// The numbers that each neighbour has yet to acknowledge.
    owed: BTreeMap<NodeId, BTreeSet<u64>>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    Tell { messages: BTreeSet<u64> },
    Heard { messages: BTreeSet<u64> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

/// A number, and whether it came from one of this node's clients.
type Entry = (u64, bool);

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Retry, RETRY);
        Self {
            known: cx.disk.log().iter().map(|(message, _)| *message).collect(),
            owed: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { topology } => {
                let own = cx.disk.log().iter().filter(|(_, is_own)| *is_own);
                let own: BTreeSet<u64> = own.map(|(message, _)| *message).collect();
                for neighbour in topology.get(&cx.id()).into_iter().flatten() {
                    self.owed.entry(*neighbour).or_insert_with(|| own.clone());
                }
                cx.reply(id, Response::TopologyOk);
            }
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                self.learn(cx, None, &BTreeSet::from([message]));
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Tell { messages } => {
                self.learn(cx, Some(from), &messages);
                cx.send(from, Message::Heard { messages });
            }
            Message::Heard { messages } => {
                if let Some(owed) = self.owed.get_mut(&from) {
                    owed.retain(|message| !messages.contains(message));
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (neighbour, owed) in &self.owed {
            if !owed.is_empty() {
                cx.send(*neighbour, Message::Tell { messages: owed.clone() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY);
    }
}

impl Broadcast {
    /// Persists new numbers and forwards them to every neighbour except the sender.
    fn learn(&mut self, cx: &mut Context<Self>, from: Option<NodeId>, messages: &BTreeSet<u64>) {
        let new: BTreeSet<u64> = messages.difference(&self.known).copied().collect();
        if new.is_empty() {
            return;
        }
        new.iter().for_each(|message| cx.disk.append((*message, from.is_none())));
        cx.sync();
        self.known.extend(&new);
        for (neighbour, owed) in &mut self.owed {
            if Some(*neighbour) != from {
                owed.extend(&new);
                cx.send(*neighbour, Message::Tell { messages: new.clone() });
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
