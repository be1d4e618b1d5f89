//<
//! Batched broadcast through a hub. Several times a second, each node sends its new values to the
//! hub, which relays them to all other nodes. If the hub stops responding, the next node takes
//! over.
//>
//| //! Efficient broadcast: reach 25 nodes with few messages.
//| //!
//| //! Read README.md in this directory first. There are three TODOs.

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
/// How long a node batches values, with jitter so that nodes don't all send at once.
const BATCH_INTERVAL: RangeInclusive<Duration> = ms(150)..=ms(200);
/// A peer that fails to respond for this many rounds is skipped when choosing the hub.
const MAX_MISSED_ROUNDS: u32 = 3;
//>
//| /// The node that relays every value to the others. TODO 3: what if it stops responding?
//| const HUB: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
//<
struct Broadcast {
    /// Every value that this node has seen. They are also stored on disk.
    known: BTreeSet<u64>,
    peers: BTreeMap<NodeId, Peer>,
}

/// What this node knows about a peer.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Peer {
    /// The values that the peer is known to have on disk.
    acked: BTreeSet<u64>,
    /// The number of batches sent to the peer since this node last heard from it.
    missed_rounds: u32,
}
//>
//| struct Broadcast {
//|     /// Every value that this node has seen. They are also stored on disk.
//|     known: BTreeSet<u64>,
//| }

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Delivers values for the receiver to store.
    Gossip { messages: BTreeSet<u64> },
    //<
    /// Acknowledges that these values are on disk.
    Ack { messages: BTreeSet<u64> },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    Flush,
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
        cx.set_timer(Timer::Flush, BATCH_INTERVAL);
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
                //| // TODO 2: this is sent immediately. Could it be batched with other values?
                //| if cx.id() == HUB {
                //|     cx.broadcast(Message::Gossip { messages });
                //| } else {
                //|     cx.send(HUB, Message::Gossip { messages });
                //| }
                self.learn(cx, &BTreeSet::from([message])); //<
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let (Message::Gossip { messages } | Message::Ack { messages }) = &message;
        let peer = self.peers.entry(from).or_default();
        peer.missed_rounds = 0;
        peer.acked.extend(messages);
        if let Message::Gossip { messages } = message {
            self.learn(cx, &messages);
            cx.send(from, Message::Ack { messages });
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Flush: Timer) {
        let hub = self.hub(cx.id());
        for (id, peer) in &mut self.peers {
            if hub == cx.id() || hub == *id {
                let messages: BTreeSet<u64> = self.known.difference(&peer.acked).copied().collect();
                if !messages.is_empty() {
                    peer.missed_rounds += 1;
                    cx.send(*id, Message::Gossip { messages });
                }
            }
        }
        cx.set_timer(Timer::Flush, BATCH_INTERVAL);
    }

    //>
    //| fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //|     match message {
    //|         Message::Gossip { messages } => {
    //|             let is_new = !messages.is_subset(&self.known);
    //|             self.learn(cx, &messages);
    //|             if cx.id() == HUB && is_new {
    //|                 cx.broadcast(Message::Gossip { messages });
    //|             }
    //|         }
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

impl Broadcast {
    //<
    /// Returns the responsive node with the lowest ID. Nodes may disagree about this for a while,
    /// in which case there are several hubs and some values are sent twice.
    fn hub(&self, me: NodeId) -> NodeId {
        let first = self.peers.iter().find(|(_, peer)| peer.missed_rounds < MAX_MISSED_ROUNDS);
        first.map_or(me, |(id, _)| me.min(*id))
    }

    /// Stores any new values and syncs them to disk, which makes it safe to acknowledge them.
    //>
    //| /// Stores any new values and syncs them to disk.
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
