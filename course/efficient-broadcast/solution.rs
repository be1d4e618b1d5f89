//! Broadcast over a hub: several times a second, each node sends its new values to one node, the
//! hub, and the hub sends them to all others. If the hub is silent, the next node replaces it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long a node collects values before it sends them. The time is random, so that nodes do not
/// send at the same moment.
const ROUND: RangeInclusive<Duration> = ms(150)..=ms(200);
/// A node that has not answered for this number of rounds is not the hub.
const PATIENCE: u32 = 3;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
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

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Store these values.
    Tell { messages: BTreeSet<u64> },
    /// These values are on my disk.
    Heard { messages: BTreeSet<u64> },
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
        cx.set_timer(Timer::Round, ROUND);
        Self {
            known: cx.disk.log().iter().copied().collect(),
            peers: cx.peers().map(|peer| (peer, Peer::default())).collect(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                self.learn(cx, &BTreeSet::from([message]));
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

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

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}

impl Broadcast {
    /// The hub: the first node that is not silent. Nodes may disagree about it. Then there are two
    /// hubs for a while, and some values are sent twice.
    fn hub(&self, me: NodeId) -> NodeId {
        let first = self.peers.iter().find(|(_, peer)| peer.silent < PATIENCE);
        first.map_or(me, |(id, _)| me.min(*id))
    }

    /// Stores the new values. When this returns, they are on disk, so the node may confirm them.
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
