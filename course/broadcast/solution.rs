//<
//! Broadcast with retries: a node that receives a number from a client sends it to each peer again
//! and again, until the peer confirms that the number is on its disk.
//>
//| //! Broadcast: every number that one node receives must reach all nodes.
//| //!
//| //! Read README.md in this folder first. There are four TODOs.

//<
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
//>
//| use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
//<
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a peer's confirmation before sending again: some round trips.
const RETRY: Duration = ms(400);
//>
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

/// The state of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    //<
    /// The known numbers. All of them are on disk.
    //>
    known: BTreeSet<u64>,
    //<
    /// The numbers that each peer may not know yet.
    owed: BTreeMap<NodeId, BTreeSet<u64>>,
    //>
}

//<
/// The messages between nodes.
//>
//| /// The messages between nodes. TODO 1: how does a node learn that its message arrived?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Store these numbers.
    //>
    Tell { messages: BTreeSet<u64> },
    //<
    /// These are on my disk: you need not send them again.
    Heard { messages: BTreeSet<u64> },
    //>
}

//| /// The timers of a node. TODO 2: there are none yet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    /// Send each peer the numbers that it has not confirmed.
    Retry,
}
//>
//| enum Timer {}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    //<
    /// All known numbers, in the order in which this node learned them.
    //>
    //| /// A log of the known numbers. TODO 3: nothing is written to it yet.
    type Disk = Wal<(), u64>;

    //<
    fn start(cx: &mut Context<Self>) -> Self {
        let known: BTreeSet<u64> = cx.disk.log().iter().copied().collect();
        // The node does not know any more which numbers the peers have, so it sends all of them.
        let owed = cx.peers().map(|peer| (peer, known.clone())).collect();
        cx.set_timer(Timer::Retry, RETRY);
        Self { known, owed }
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
                for (peer, owed) in &mut self.owed {
                    owed.insert(message);
                    cx.send(*peer, Message::Tell { messages: BTreeSet::from([message]) });
                }
                //>
                //| self.known.insert(message);
                //| // TODO 4: this is sent once. Send it until each peer has confirmed it.
                //| cx.broadcast(Message::Tell { messages: BTreeSet::from([message]) });
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Tell { messages } => {
                self.learn(cx, &messages);
                self.on_heard(from, &messages); // the sender knows its own numbers
                cx.send(from, Message::Heard { messages });
            }
            Message::Heard { messages } => self.on_heard(from, &messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (peer, owed) in &self.owed {
            if !owed.is_empty() {
                cx.send(*peer, Message::Tell { messages: owed.clone() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY);
    }

    //>
    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //|     match message {
    //|         Message::Tell { messages } => self.known.extend(messages),
    //|     }
    //| }
    //|
    //| fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
    //|     match timer {}
    //| }
    //|
    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}
//<

impl Broadcast {
    /// Stores the new numbers. When this returns, they are on disk, so the node may confirm them.
    fn learn(&mut self, cx: &mut Context<Self>, messages: &BTreeSet<u64>) {
        for message in messages {
            if self.known.insert(*message) {
                cx.disk.append(*message);
            }
        }
        cx.sync();
    }

    fn on_heard(&mut self, from: NodeId, messages: &BTreeSet<u64>) {
        if let Some(owed) = self.owed.get_mut(&from) {
            owed.retain(|message| !messages.contains(message));
        }
    }
}
//>

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
