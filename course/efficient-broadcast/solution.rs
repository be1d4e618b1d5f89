//<
//! Broadcast over a hub: several times a second, each node sends its new values to one node, the
//! hub, and the hub sends them to all others. If the hub is silent, the next node replaces it.
//>
//| //! Efficient broadcast: 25 nodes, and few messages.
//| //!
//| //! Read README.md in this folder first. There are three TODOs.

//<
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;
//>
//| use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

//<
/// How long a node collects values before it sends them. The time is random, so that nodes do not
/// send at the same moment.
const ROUND: RangeInclusive<Duration> = ms(150)..=ms(200);
/// A node that has not answered for this number of rounds is not the hub.
const PATIENCE: u32 = 3;
//>
//| /// All nodes send to the hub, and the hub sends to all. TODO 3: what if the hub is silent?
//| const HUB: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
//<
struct Broadcast {
    /// The known values. All of them are on disk.
    known: BTreeSet<u64>,
    peers: BTreeMap<NodeId, Peer>,
}

/// What this node knows about a peer.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Peer {
    /// The values that the peer has on disk.
    has: BTreeSet<u64>,
    /// How many rounds this node has sent values to the peer without an answer.
    silent: u32,
}
//>
//| struct Broadcast {
//|     /// The known values. All of them are on disk.
//|     known: BTreeSet<u64>,
//| }

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Store these values.
    Tell { messages: BTreeSet<u64> },
    //<
    /// These values are on my disk.
    Heard { messages: BTreeSet<u64> },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    Round,
}
//>
//| enum Timer {}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        //<
        cx.set_timer(Timer::Round, ROUND);
        Self {
            known: cx.disk.log().iter().copied().collect(),
            peers: cx.peers().map(|peer| (peer, Peer::default())).collect(),
        }
        //>
        //| Self { known: cx.disk.log().iter().copied().collect() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                //| let messages = BTreeSet::from([message]);
                //| self.learn(cx, &messages);
                //| // TODO 1: this is sent only once, and the message may be lost.
                //| // TODO 2: this is sent immediately. Which other values could go with it?
                //| if cx.id() == HUB {
                //|     cx.broadcast(Message::Tell { messages });
                //| } else {
                //|     cx.send(HUB, Message::Tell { messages });
                //| }
                self.learn(cx, &BTreeSet::from([message])); //<
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let (Message::Tell { messages } | Message::Heard { messages }) = &message;
        let peer = self.peers.entry(from).or_default();
        peer.silent = 0;
        peer.has.extend(messages);
        if let Message::Tell { messages } = message {
            self.learn(cx, &messages);
            cx.send(from, Message::Heard { messages });
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let hub = self.hub(cx.id());
        for (id, peer) in &mut self.peers {
            if hub == cx.id() || hub == *id {
                let messages: BTreeSet<u64> = self.known.difference(&peer.has).copied().collect();
                if !messages.is_empty() {
                    peer.silent += 1;
                    cx.send(*id, Message::Tell { messages });
                }
            }
        }
        cx.set_timer(Timer::Round, ROUND);
    }

    //>
    //| fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //|     match message {
    //|         Message::Tell { messages } => {
    //|             let is_new = !messages.is_subset(&self.known);
    //|             self.learn(cx, &messages);
    //|             if cx.id() == HUB && is_new {
    //|                 cx.broadcast(Message::Tell { messages });
    //|             }
    //|         }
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

impl Broadcast {
    //<
    /// The hub: the first node that is not silent. Nodes may disagree about it. Then there are two
    /// hubs for a while, and some values are sent twice.
    fn hub(&self, me: NodeId) -> NodeId {
        let first = self.peers.iter().find(|(_, peer)| peer.silent < PATIENCE);
        first.map_or(me, |(id, _)| me.min(*id))
    }

    /// Stores the new values. When this returns, they are on disk, so the node may confirm them.
    //>
    //| /// Keeps the new values. When this returns, they are on disk.
    fn learn(&mut self, cx: &mut Context<Self>, messages: &BTreeSet<u64>) {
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
