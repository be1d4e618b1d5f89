//! A delta-based shopping cart that needs no version vectors.
//!
//! It keeps a tombstone for every removed dot, and compresses consecutive ones into ranges. Merging
//! is then a union, so any part of the state can be sent separately and in any order. A node pushes
//! each change to its peers and pulls the ones it missed. On disk, it stores a snapshot and a short
//! log of changes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};
use splitbrain_replicas::cart::{Addition, Cart, Request, Response};

/// The maximum number of changes in the log before a snapshot replaces them.
const LOG_LIMIT: usize = 2;

type Dot = (NodeId, u64);

/// An inclusive range of one node's dots.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct DotRange {
    node: NodeId,
    first: u64,
    last: u64,
}

impl DotRange {
    fn single((node, number): Dot) -> Self {
        Self { node, first: number, last: number }
    }

    fn is_within(self, ranges: &[Self]) -> bool {
        ranges.iter().any(|range| {
            range.node == self.node && range.first <= self.first && self.last <= range.last
        })
    }
}

/// A replica's full state, or a delta.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
struct State {
    live: BTreeMap<Dot, Addition>,
    tombstones: Vec<DotRange>,
}

impl State {
    fn is_empty(&self) -> bool {
        self.live.is_empty() && self.tombstones.is_empty()
    }

    fn live_dots(&self) -> BTreeSet<Dot> {
        self.live.keys().copied().collect()
    }

    fn next_dot(&self, node: NodeId) -> Dot {
        let used =
            self.live.keys().copied().map(DotRange::single).chain(self.tombstones.iter().copied());
        let last = used.filter(|range| range.node == node).map(|range| range.last).max();
        (node, last.unwrap_or(0) + 1)
    }

    /// Returns the part of this state that is new to a replica with the given dots.
    fn difference(mut self, live: &BTreeSet<Dot>, tombstones: &[DotRange]) -> Self {
        self.live
            .retain(|dot, _| !live.contains(dot) && !DotRange::single(*dot).is_within(tombstones));
        self.tombstones.retain(|range| !range.is_within(tombstones));
        self
    }

    fn join(&mut self, other: &Self) {
        self.tombstones.extend(&other.tombstones);
        self.tombstones.sort();
        self.tombstones.dedup_by(|next, range| {
            let touches = next.node == range.node && next.first <= range.last + 1;
            if touches {
                range.last = range.last.max(next.last);
            }
            touches
        });
        self.live.extend(&other.live);
        self.live.retain(|dot, _| !DotRange::single(*dot).is_within(&self.tombstones));
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Lists the sender's dots and requests everything else.
    Pull { live: BTreeSet<Dot>, tombstones: Vec<DotRange> },
    /// A new change, or the response to a `Pull`.
    Delta(State),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Replica {
    state: State,
}

impl Replica {
    fn apply(&mut self, cx: &mut Context<Self>, state: State) {
        let delta = state.difference(&self.state.live_dots(), &self.state.tombstones);
        if delta.is_empty() {
            return;
        }
        self.state.join(&delta);
        if cx.disk.log().len() < LOG_LIMIT {
            cx.disk.append(delta);
        } else {
            // A crash between these writes is harmless, because replaying the log is idempotent.
            cx.disk.set(self.state.clone());
            cx.disk.truncate(0);
        }
        cx.sync();
    }

    fn publish(&mut self, cx: &mut Context<Self>, change: State) {
        if !change.is_empty() {
            self.apply(cx, change.clone());
            cx.broadcast(Message::Delta(change));
        }
    }
}

impl Node for Replica {
    type Api = Cart;
    type Message = Message;
    type Timer = &'static str;
    type Disk = Wal<State, State>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut state = cx.disk.get().clone();
        for change in cx.disk.log() {
            state.join(change);
        }
        cx.set_timer("pull", ms(200)..=ms(400));
        Self { state }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let mut change = State::default();
        let response = match request {
            Request::Add(addition) => {
                change.live.insert(self.state.next_dot(cx.id()), addition);
                Response::AddOk
            }
            Request::Remove { item } => {
                let hits = self.state.live.iter().filter(|(_, addition)| addition.item == item);
                change.tombstones = hits.clone().map(|(dot, _)| DotRange::single(*dot)).collect();
                Response::RemoveOk { removed: hits.map(|(_, addition)| *addition).collect() }
            }
            Request::Read => Response::ReadOk { cart: self.state.live.values().copied().collect() },
        };
        self.publish(cx, change);
        cx.reply(id, response);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Pull { live, tombstones } => {
                let delta = self.state.clone().difference(&live, &tombstones);
                if !delta.is_empty() {
                    cx.send(from, Message::Delta(delta));
                }
            }
            Message::Delta(state) => self.apply(cx, state),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: &'static str) {
        cx.broadcast(Message::Pull {
            live: self.state.live_dots(),
            tombstones: self.state.tombstones.clone(),
        });
        cx.set_timer(timer, ms(200)..=ms(400));
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Replica>()
}
