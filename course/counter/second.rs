//! A counter in which nodes compare versions first, and then send only the newer sums.
//!
//! A node's sum can go up or down, so a larger sum is not necessarily newer. However, each sum has
//! a single writer, which can version it by counting its updates.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::pn_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between gossip rounds, with jitter so that nodes don't all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(400)..=ms(500);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Counter {
    /// The latest known sum for each node.
    sums: BTreeMap<NodeId, Sum>,
    /// The peer contacted in the previous round.
    last_peer: NodeId,
}

/// One node's sum. The version is the number of updates that it includes.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Sum {
    version: u64,
    value: i64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Starts an exchange by listing the sender's version of each sum.
    Digest(BTreeMap<NodeId, u64>),
    /// Requests newer sums. A node replies with its own versions if a `Digest` shows it is behind.
    Pull(BTreeMap<NodeId, u64>),
    /// The sums for which the sender has a newer version.
    Push(BTreeMap<NodeId, Sum>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Gossip,
}

impl Node for Counter {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// This node's own sum.
    type Disk = Wal<Sum, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Gossip, GOSSIP_INTERVAL);
        Self { sums: BTreeMap::from([(cx.id(), *cx.disk.get())]), last_peer: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let Sum { version, value } = *cx.disk.get();
                let own = Sum { version: version + 1, value: value + delta };
                cx.disk.set(own);
                cx.sync(); // otherwise a crash could give two sums the same version
                self.sums.insert(cx.id(), own);
                cx.reply(id, Response::AddOk);
            }
            Request::Read => {
                let value = self.sums.values().map(|sum| sum.value).sum();
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Digest(versions) => {
                self.push_newer(cx, from, &versions);
                if versions.iter().any(|(node, version)| *version > self.version_of(*node)) {
                    cx.send(from, Message::Pull(self.versions()));
                }
            }
            Message::Pull(versions) => self.push_newer(cx, from, &versions),
            Message::Push(sums) => {
                for (node, theirs) in sums {
                    let mine = self.sums.entry(node).or_default();
                    *mine = theirs.max(*mine);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Gossip: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last_peer).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last_peer = peer;
            cx.send(peer, Message::Digest(self.versions()));
        }
        cx.set_timer(Timer::Gossip, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("sums", self.sums.iter().map(|(node, sum)| (node, sum.value)));
    }
}

impl Counter {
    fn versions(&self) -> BTreeMap<NodeId, u64> {
        self.sums.iter().map(|(node, sum)| (*node, sum.version)).collect()
    }

    fn version_of(&self, node: NodeId) -> u64 {
        self.sums.get(&node).map_or(0, |sum| sum.version)
    }

    /// Sends the peer any sums that are newer than its `versions`.
    fn push_newer(&self, cx: &mut Context<Self>, to: NodeId, versions: &BTreeMap<NodeId, u64>) {
        let is_newer = |(node, sum): &(&NodeId, &Sum)| {
            sum.version > versions.get(*node).copied().unwrap_or_default()
        };
        let newer = self.sums.iter().filter(is_newer);
        let newer: BTreeMap<NodeId, Sum> = newer.map(|(node, sum)| (*node, *sum)).collect();
        if !newer.is_empty() {
            cx.send(to, Message::Push(newer));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Counter>()
}
