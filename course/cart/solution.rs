//! A shopping cart as an observed-remove set without tombstones (Bieniusa et al. 2012).

use std::collections::{BTreeMap, BTreeSet}; //<
//| use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain_replicas::cart::{Addition, Cart, Request, Response};

/// The time between gossip rounds, with jitter so that nodes don't all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(150)..=ms(250);

//<
/// Uniquely identifies an addition by the node that accepted it and a counter that starts at 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Dot(NodeId, u64);

/// A compact set of dots. For each node, it contains every dot up to the stored counter.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
struct VersionVector(BTreeMap<NodeId, u64>);

impl VersionVector {
    fn get(&self, node: NodeId) -> u64 {
        self.0.get(&node).copied().unwrap_or(0)
    }

    fn contains(&self, Dot(node, number): Dot) -> bool {
        number <= self.get(node)
    }

    fn next_dot(&mut self, node: NodeId) -> Dot {
        let number = self.get(node) + 1;
        self.0.insert(node, number);
        Dot(node, number)
    }

    fn merge(&mut self, other: &Self) {
        for (&node, &number) in &other.0 {
            self.0.insert(node, number.max(self.get(node)));
        }
    }
}

//>
/// One node's replica of the cart.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
struct Set {
    /// The additions in the cart.
    //<
    live: BTreeSet<(Addition, Dot)>,
    /// The dots of every addition that this replica has seen, including the removed ones.
    seen: VersionVector,
    //>
    //| live: BTreeSet<Addition>,
    //| // TODO: how can you tell a removed addition from one that has not arrived yet?
}

impl Set {
    fn additions(&self) -> Vec<Addition> {
        //| self.live.iter().copied().collect()
        self.live.iter().map(|(addition, _)| *addition).collect() //<
    }

    //| fn add(&mut self, _node: NodeId, addition: Addition) {
    //|     self.live.insert(addition);
    //<
    fn add(&mut self, node: NodeId, addition: Addition) {
        let dot = self.seen.next_dot(node);
        self.live.insert((addition, dot));
        //>
    }

    fn remove(&mut self, item: u64) -> Vec<Addition> {
        let mut removed = self.additions();
        removed.retain(|addition| addition.item == item);
        //| self.live.retain(|addition| !removed.contains(addition));
        self.live.retain(|(addition, _)| !removed.contains(addition)); //<
        removed
    }

    /// If a replica has seen an addition but no longer has it, the addition was removed. //<
    fn merge(&mut self, other: &Self) {
        //| // TODO: a union brings back everything that only one side has removed.
        //| self.live.extend(&other.live);
        //<
        self.live.retain(|entry| {
            let Dot(node, number) = entry.1;
            let is_removed = !other.live.contains(entry) && number <= other.seen.get(node);
            !is_removed
        });

        self.live.extend(other.live.iter().filter(|(_, dot)| !self.seen.contains(*dot)));
        self.seen.merge(&other.seen);
        //>
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Replica {
    set: Set,
    /// The peer contacted in the previous round.
    last: NodeId,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
}

impl Node for Replica {
    type Api = Cart;
    type Message = Set;
    type Timer = Timer;
    type Disk = Wal<Set, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        Self { set: cx.disk.get().clone(), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let response = match request {
            Request::Add(addition) => {
                self.set.add(cx.id(), addition);
                Response::AddOk
            }
            Request::Remove { item } => Response::RemoveOk { removed: self.set.remove(item) },
            Request::Read => Response::ReadOk { cart: self.set.additions() },
        };
        //| // TODO: nothing is written to disk yet. What must be persisted, and when?
        //<
        // Sync before reads too. A read may expose merged changes, which a crash must not undo.
        if *cx.disk.get() != self.set {
            cx.disk.set(self.set.clone());
            cx.sync();
        }
        //>
        cx.reply(id, response);
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, other: Set) {
        self.set.merge(&other);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer;
            cx.send(peer, self.set.clone());
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //| shapes.value("cart", format!("{:?}", self.set.additions()));
        //<
        let describe = |Dot(node, number)| format!("{node}#{number}");
        shapes
            .table("cart", self.set.live.iter().map(|(addition, dot)| (addition, describe(*dot))));
        shapes.table("seen", &self.set.seen.0);
        //>
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Replica>()
}
