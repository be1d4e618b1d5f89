//! A counter in which nodes compare versions first, and then send only the newer sums.
//!
//! The sum of a node goes up and down, so the larger one need not be the newer one. But only this
//! node changes its sum, so it can count its changes. This count is the version of the sum.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::pn_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two comparisons. It is random, so that nodes do not send at the same moment.
const PERIOD: RangeInclusive<Duration> = ms(400)..=ms(500);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Comparing {
    /// The sum of each node, as far as this node knows.
    sums: BTreeMap<NodeId, Sum>,
    /// The peer of the last comparison.
    last: NodeId,
}

/// The sum of one node. Of two sums, the one with more adds is newer.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Sum {
    adds: u64,
    value: i64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// The number of adds that I know, for each node. Do you know more, or fewer?
    Compare(BTreeMap<NodeId, u64>),
    /// Of some nodes I know fewer adds. These are my numbers.
    Fewer(BTreeMap<NodeId, u64>),
    /// Of these nodes I know more adds. These are their sums.
    Newer(BTreeMap<NodeId, Sum>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
}

impl Node for Comparing {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// This node's own sum.
    type Disk = Wal<Sum, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
        Self { sums: BTreeMap::from([(cx.id(), *cx.disk.get())]), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let Sum { adds, value } = *cx.disk.get();
                let own = Sum { adds: adds + 1, value: value + delta };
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
            Message::Compare(known) => {
                self.tell_newer(cx, from, &known);
                if known.iter().any(|(node, adds)| *adds > self.adds_of(*node)) {
                    cx.send(from, Message::Fewer(self.known()));
                }
            }
            Message::Fewer(known) => self.tell_newer(cx, from, &known),
            Message::Newer(sums) => {
                for (node, theirs) in sums {
                    let mine = self.sums.entry(node).or_default();
                    *mine = theirs.max(*mine);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer;
            cx.send(peer, Message::Compare(self.known()));
        }
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("sums", self.sums.iter().map(|(node, sum)| (node, sum.value)));
    }
}

impl Comparing {
    fn known(&self) -> BTreeMap<NodeId, u64> {
        self.sums.iter().map(|(node, sum)| (*node, sum.adds)).collect()
    }

    fn adds_of(&self, node: NodeId) -> u64 {
        self.sums.get(&node).map_or(0, |sum| sum.adds)
    }

    /// Sends the sums that are newer than those that the peer knows, if there are any.
    fn tell_newer(&self, cx: &mut Context<Self>, to: NodeId, known: &BTreeMap<NodeId, u64>) {
        let is_newer = |(node, sum): &(&NodeId, &Sum)| {
            sum.adds > known.get(*node).copied().unwrap_or_default()
        };
        let newer = self.sums.iter().filter(is_newer);
        let newer: BTreeMap<NodeId, Sum> = newer.map(|(node, sum)| (*node, *sum)).collect();
        if !newer.is_empty() {
            cx.send(to, Message::Newer(newer));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Comparing>()
}
