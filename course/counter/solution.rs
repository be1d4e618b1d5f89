//<
//! A counter that goes up and down, built from two counters that only go up (Shapiro et al. 2011).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;
//>
//| //! Counter: every node counts, and in the end all show the same sum.
//| //!
//| //! Read README.md in this folder first. There are four TODOs.

use serde::{Deserialize, Serialize};
use splitbrain::workload::pn_counter::{self, Request, Response};
//<
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two messages. It is random, so that nodes do not send at the same moment.
const PERIOD: RangeInclusive<Duration> = ms(300)..=ms(400);
//>
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Counter {
    //<
    /// The counts of each node, as far as this node knows.
    tallies: BTreeMap<NodeId, Tally>,
    //>
    //| /// TODO 1: which node has counted how much?
    //| value: i64,
}

//<
/// The counts of one node: the sum of all additions, and the sum of all subtractions. Both only
/// grow.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Tally {
    ups: u64,
    downs: u64,
}

/// All tallies that the sender knows.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Message(BTreeMap<NodeId, Tally>);

//>
//| /// TODO 2: what do the nodes send to each other?
//| #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
//| enum Message {}
//|
//| /// TODO 3: when do they send it?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    Round,
}

impl Node for Counter {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// This node's own tally.
    type Disk = Wal<Tally, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
        Self { tallies: BTreeMap::from([(cx.id(), *cx.disk.get())]) }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let own = self.tallies.entry(cx.id()).or_default();
                own.count(delta);
                cx.disk.set(*own);
                // If a crash could bring back an older tally, a merge would ignore the next adds.
                cx.sync();
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.value() }),
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, Message(tallies): Message) {
        for (node, theirs) in tallies {
            self.tallies.entry(node).or_default().merge(theirs);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        // A random peer: sooner or later, each one gets a message.
        let mut peers: Vec<NodeId> = cx.peers().collect();
        cx.shuffle(&mut peers);
        if let Some(peer) = peers.first() {
            cx.send(*peer, Message(self.tallies.clone()));
        }
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let words = |tally: &Tally| format!("+{} -{}", tally.ups, tally.downs);
        shapes.table("tallies", self.tallies.iter().map(|(node, it)| (node, words(it))));
    }
}

impl Counter {
    fn value(&self) -> i64 {
        let ups: u64 = self.tallies.values().map(|tally| tally.ups).sum();
        let downs: u64 = self.tallies.values().map(|tally| tally.downs).sum();
        ups.cast_signed() - downs.cast_signed()
    }
}

impl Tally {
    fn count(&mut self, delta: i64) {
        let side = if delta.is_negative() { &mut self.downs } else { &mut self.ups };
        *side += delta.unsigned_abs();
    }

    fn merge(&mut self, theirs: Self) {
        self.ups = self.ups.max(theirs.ups);
        self.downs = self.downs.max(theirs.downs);
    }
}
//>
//| enum Timer {}
//|
//| impl Node for Counter {
//|     type Api = pn_counter::PnCounter;
//|     type Message = Message;
//|     type Timer = Timer;
//|     /// A register. TODO 4: what must survive a crash?
//|     type Disk = Wal<i64, ()>;
//|
//|     fn start(cx: &mut Context<Self>) -> Self {
//|         Self { value: *cx.disk.get() }
//|     }
//|
//|     fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
//|         match request {
//|             Request::Add { delta } => {
//|                 self.value += delta;
//|                 cx.disk.set(self.value);
//|                 cx.sync();
//|                 cx.reply(id, Response::AddOk);
//|             }
//|             Request::Read => cx.reply(id, Response::ReadOk { value: self.value }),
//|         }
//|     }
//|
//|     fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
//|         match message {}
//|     }
//|
//|     fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
//|         match timer {}
//|     }
//|
//|     /// The state that verdicts and pictures show. It has no effect on the run.
//|     fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
//|         // Once you have a map, show it with `shapes.table("name", rows)`.
//|         shapes.value("value", self.value);
//|     }
//| }

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Counter>()
}
