//! Dynamo: a shopping cart that is always writable.
//!
//! Adding an item to a cart must succeed even when servers are down or the network is partitioned.
//! If two clients add items concurrently through different servers, both items must end up in the
//! cart.
//!
//! A cart is stored on three *home* replicas. The coordinator contacts all three and waits for two.
//! If a home does not respond, a fallback node stores the write with a *hint* that names the home,
//! and hands it off later. This is a *sloppy quorum* [decandia2007 §4.6]. A write may therefore be
//! unaware of another one. Both versions are then kept as *siblings* until the next reader merges
//! them, which for a cart means taking their union [decandia2007 §4.4].
//!
//! # Rules
//!
//! 1. A write first reads the cart if it can, and supersedes only the versions that it has seen
//!    [decandia2007 §4.4].
//! 2. A write succeeds once two nodes have persisted it, each for a different home
//!    [decandia2007 §4.5].
//! 3. Hinted handoff: a fallback node keeps its hint until the home has caught up with it
//!    [decandia2007 §4.6].
//! 4. A read waits for two of the three homes, so any two such quorums overlap [decandia2007 §4.5].
//!    Fallback nodes do not count, because they have only recent writes.
//! 5. Read repair: a read sends its result to any home that returned stale data [decandia2007 §5].
//! 6. Anti-entropy: the homes periodically bring each other up to date [decandia2007 §4.7].
//!
//! # Cost and limitations
//!
//! A write takes two round trips and a read takes one. Background traffic stops once the homes
//! agree.
//!
//! There is only one cart. A real store assigns homes to each key by consistent hashing, and
//! compares replicas with Merkle trees (see `broadcast/merkle.rs`). Our fallback nodes never delete
//! their copies.
//!
//! Removing an item is an ordinary write, so merging it with a concurrent version brings the item
//! back. The paper acknowledges this problem, and `crdt/dotted.rs` solves it. The paper's version
//! vectors can also lose a write when two clients use the same server concurrently, which we avoid
//! with the dotted version vectors in `time/dotted.rs`.
//!
//! Next, read `abd.rs`, where quorums are strict and each key has a single value.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::dotted::{Dot, Siblings};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::workload::g_set::{GSet, Request, Response};
use splitbrain_core::{Api, Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The number of home replicas, which is N in the paper. R and W are both a majority of N.
const REPLICAS: usize = 3;
/// How long to wait for a home replica before retrying or using a fallback node.
const REQUEST_TIMEOUT: Duration = ms(100);
/// How often to run hinted handoff and anti-entropy.
const ANTI_ENTROPY_INTERVAL: Duration = ms(250);

/// The cart's contents, as either a single version or several siblings.
pub type Cart = Siblings<BTreeSet<u64>>;

/// The application layer, which interprets client requests and builds their responses.
pub trait Shop: Api {
    /// Whether the request writes a version.
    fn is_write(request: &Self::Request) -> bool;

    /// Applies a write request to the items.
    fn apply(request: &Self::Request, items: &mut BTreeSet<u64>);

    /// Builds a response from the items and versions that were read, and the version written, if
    /// any.
    fn answer(items: &BTreeSet<u64>, context: &VectorClock, written: Option<Dot>)
    -> Self::Response;
}

/// A cart without removals.
impl Shop for GSet {
    fn is_write(request: &Request) -> bool {
        *request != Request::Read
    }

    fn apply(request: &Request, items: &mut BTreeSet<u64>) {
        if let Request::Add { element } = request {
            items.insert(*element);
        }
    }

    fn answer(items: &BTreeSet<u64>, _: &VectorClock, written: Option<Dot>) -> Response {
        match written {
            Some(_) => Response::AddOk,
            None => Response::ReadOk { value: items.iter().copied().collect() },
        }
    }
}

/// The node for clients that only add items.
pub type Dynamo = Replica<GSet>;

/// A replica of the cart, and the coordinator of its clients' requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica<S: Shop> {
    /// The local copy of the cart, which is persisted together with the hints.
    cart: Cart,
    /// The home replicas that this node is holding writes for.
    hints: BTreeSet<NodeId>,
    /// The writes that each other node is known to have seen.
    known: BTreeMap<NodeId, VectorClock>,
    /// The clients' requests in progress.
    open: BTreeMap<RequestId, Operation<S>>,
}

/// A client's request in progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Operation<S: Shop> {
    request: S::Request,
    step: Step<S::Response>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Step<Answer> {
    /// Reading the cart. Holds the homes that have responded and their merged versions.
    Get(BTreeSet<NodeId>, Cart),
    /// Writing the cart. Holds the node that acknowledged the write for each home, and the response
    /// to send once there is a quorum.
    Put(BTreeMap<NodeId, NodeId>, Answer),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Requests a home replica's copy of the cart.
    Get {
        /// The client's request.
        id: RequestId,
    },
    /// The response to `Get`.
    Got {
        /// The client's request.
        id: RequestId,
        /// The home's cart.
        cart: Cart,
    },
    /// Asks a home replica or its fallback to store the cart.
    Put {
        /// The client request, or `None` for a background repair.
        id: Option<RequestId>,
        /// The intended replica. If this is not the receiver, it becomes a hint.
        home: NodeId,
        /// The sender's cart.
        cart: Cart,
    },
    /// Acknowledges a `Put` once it has been persisted.
    Held {
        /// The client request, or `None` for a background repair.
        id: Option<RequestId>,
        /// The home from the `Put`.
        home: NodeId,
        /// The sender's version vector, as `(node, writes seen)` pairs.
        seen: Vec<(NodeId, u64)>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A request timed out waiting for a quorum.
    Patience(RequestId),
    /// Run hinted handoff and anti-entropy.
    Round,
}

impl<S: Shop> Node for Replica<S> {
    type Api = S;
    type Message = Message;
    type Timer = Timer;
    /// The cart and the hints.
    type Disk = Wal<(Cart, BTreeSet<NodeId>), ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (cart, hints) = cx.disk.get().clone();
        cx.set_timer(Timer::Round, ANTI_ENTROPY_INTERVAL);
        Self { cart, hints, known: BTreeMap::new(), open: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: S::Request) {
        let step = Step::Get(BTreeSet::new(), Cart::default());
        self.open.insert(id, Operation { request, step });
        self.send_requests(cx, id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Get { id } => cx.send(from, Message::Got { id, cart: self.cart.clone() }),
            Message::Got { id, cart } => self.on_got(cx, from, id, &cart),
            Message::Put { id, home, cart } => {
                self.store(cx, home, &cart);
                cx.send(from, Message::Held { id, home, seen: self.cart.seen().iter().collect() });
            }
            Message::Held { id, home, seen } => {
                self.known.entry(from).or_default().join(&seen.into_iter().collect());
                self.on_held(cx, from, id, home);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Patience(id) => self.on_timeout(cx, id),
            Timer::Round => self.anti_entropy(cx),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let siblings: Vec<String> = self.cart.read().0.iter().map(|it| format!("{it:?}")).collect();
        shapes.value("cart", siblings.join(" "));
        if !self.hints.is_empty() {
            let homes: Vec<String> = self.hints.iter().map(NodeId::to_string).collect();
            shapes.value("hints", homes.join(" "));
        }
    }
}

/// The replica.
impl<S: Shop> Replica<S> {
    /// Merges and persists a cart, and records a hint if it was intended for another node.
    fn store(&mut self, cx: &mut Context<Self>, home: NodeId, cart: &Cart) {
        self.cart.merge(cart);
        if home != cx.id() {
            self.hints.insert(home); // rule 3
        }
        self.save(cx);
        cx.sync(); // rule 2
    }

    fn save(&self, cx: &mut Context<Self>) {
        let (cart, hints) = cx.disk.get();
        if *cart != self.cart || *hints != self.hints {
            cx.disk.set((self.cart.clone(), self.hints.clone()));
        }
    }

    /// Sends the cart to each stale home, if this node is also a home or holds a hint for it.
    fn anti_entropy(&mut self, cx: &mut Context<Self>) {
        let (me, homes) = (cx.id(), homes(cx));
        let cart = &self.cart;
        let is_stale =
            |home: &NodeId| !self.known.get(home).is_some_and(|seen| seen.knows(cart.seen()));
        self.hints.retain(|home| is_stale(home)); // rule 3
        for home in homes.iter().copied().filter(|home| *home != me && is_stale(home)) {
            if homes.contains(&me) || self.hints.contains(&home) {
                cx.send(home, Message::Put { id: None, home, cart: cart.clone() }); // rule 6
            }
        }
        self.save(cx);
        cx.set_timer(Timer::Round, ANTI_ENTROPY_INTERVAL);
    }
}

/// The coordinator. If it is a home replica, it also sends messages to itself.
impl<S: Shop> Replica<S> {
    /// Sends the current request to the homes that have not responded.
    fn send_requests(&self, cx: &mut Context<Self>, id: RequestId) {
        let Some(operation) = self.open.get(&id) else { return };
        for home in homes(cx) {
            match &operation.step {
                Step::Get(responded, _) if !responded.contains(&home) => {
                    cx.send(home, Message::Get { id });
                }
                // Retry even if a fallback responded, since one that covers two homes counts only
                // once.
                Step::Put(acks, _) if acks.get(&home) != Some(&home) => {
                    cx.send(home, Message::Put { id: Some(id), home, cart: self.cart.clone() });
                }
                _ => {}
            }
        }
        cx.set_timer(Timer::Patience(id), REQUEST_TIMEOUT);
    }

    fn on_got(&mut self, cx: &mut Context<Self>, from: NodeId, id: RequestId, cart: &Cart) {
        self.known.entry(from).or_default().join(cart.seen());
        let Some(Operation { request, step: Step::Get(responded, found) }) = self.open.get_mut(&id)
        else {
            return; // a quorum has already responded
        };
        responded.insert(from);
        found.merge(cart);
        if responded.len() < quorum(cx) {
            return; // rule 4
        }
        let (responded, found) = (responded.clone(), found.clone());
        if S::is_write(request) {
            let request = request.clone();
            self.put(cx, id, request, &found);
            return;
        }
        for home in responded.into_iter().filter(|home| !self.known[home].knows(found.seen())) {
            cx.send(home, Message::Put { id: None, home, cart: found.clone() }); // rule 5
        }
        self.open.remove(&id);
        cx.cancel_timer(Timer::Patience(id));
        let all: BTreeSet<u64> = found.read().0.into_iter().flatten().copied().collect();
        cx.reply(id, S::answer(&all, found.seen(), None));
    }

    /// Merges the siblings in `found`, applies the request, and writes the result as a new version.
    fn put(&mut self, cx: &mut Context<Self>, id: RequestId, request: S::Request, found: &Cart) {
        let (siblings, context) = found.read();
        let mut all: BTreeSet<u64> = siblings.into_iter().flatten().copied().collect();
        let before = all.clone();
        S::apply(&request, &mut all);
        let dot = self.cart.write(cx.id(), &context, all); // rule 1
        self.save(cx);
        cx.sync();
        let step = Step::Put(BTreeMap::new(), S::answer(&before, &context, Some(dot)));
        self.open.insert(id, Operation { request, step });
        self.send_requests(cx, id);
    }

    fn on_held(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        id: Option<RequestId>,
        home: NodeId,
    ) {
        let Some(id) = id else { return };
        let Some(Operation { step: Step::Put(acks, answer), .. }) = self.open.get_mut(&id) else {
            return;
        };
        acks.insert(home, from);
        if acks.values().collect::<BTreeSet<_>>().len() >= quorum(cx) {
            let answer = answer.clone();
            self.open.remove(&id); // rule 2
            cx.cancel_timer(Timer::Patience(id));
            cx.reply(id, answer);
        }
    }

    /// Handles a timeout. A read retries, while a write proceeds without the unresponsive homes.
    fn on_timeout(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(operation) = self.open.get(&id) else { return };
        match (&operation.request, &operation.step) {
            (request, Step::Get(_, found)) if S::is_write(request) => {
                let (request, found) = (request.clone(), found.clone());
                self.put(cx, id, request, &found); // rule 1: some versions may be missing
                return;
            }
            (_, Step::Put(acks, _)) => {
                for home in homes(cx).into_iter().filter(|home| !acks.contains_key(home)) {
                    if let Some(other) = fallback(cx, home) {
                        cx.sometimes("another node stands in for a home");
                        let cart = self.cart.clone();
                        cx.send(other, Message::Put { id: Some(id), home, cart });
                    }
                }
            }
            _ => {}
        }
        self.send_requests(cx, id);
    }
}

/// Returns the cart's home replicas, which are the first nodes in the cluster.
fn homes(cx: &Context<impl Node>) -> Vec<NodeId> {
    NodeId::all(u16::try_from(cx.node_count()).unwrap_or(u16::MAX)).take(REPLICAS).collect()
}

/// Returns the quorum size, which is a majority of the home replicas.
fn quorum(cx: &Context<impl Node>) -> usize {
    cx.node_count().min(REPLICAS) / 2 + 1
}

/// Returns the fallback node for `home`. Each home has its own if the cluster is large enough.
fn fallback(cx: &Context<impl Node>, home: NodeId) -> Option<NodeId> {
    let others = cx.node_count().checked_sub(REPLICAS).filter(|count| *count > 0)?;
    u16::try_from(REPLICAS + usize::from(home.0) % others).ok().map(NodeId)
}
