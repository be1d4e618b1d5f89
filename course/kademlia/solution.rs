//! Kademlia: a distributed hash table whose nodes can join, leave and lie.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

//| use std::collections::BTreeMap;
use std::collections::{BTreeMap, BTreeSet}; //<
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::dht::{self, Dht, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, ms};

/// The replication factor and the bucket size, called k in the paper.
const K: usize = 3;
/// How long to wait for a response, and how many times to query a node before skipping it.
const RPC_TIMEOUT: Duration = ms(100);
const MAX_ATTEMPTS: u8 = 3;
/// The time between maintenance rounds.
const REFRESH_INTERVAL: Duration = ms(3_000);
/// The number of nodes with well-known addresses.
const BOOTSTRAP_NODES: usize = 5;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Kademlia {
    me: NodeId,
    /// The routing table. Each k-bucket is keyed by the length of the ID prefix that its contacts
    /// share with this node.
    buckets: BTreeMap<u32, Vec<NodeId>>,
    //<
    /// The stored values by key, each with a flag for whether it was stored since the last refresh.
    values: BTreeMap<u32, (u32, bool)>,
    //>
    //| /// The stored values by key.
    //| values: BTreeMap<u32, u32>,
    /// The searches in progress, by target key.
    searches: BTreeMap<u32, Search>,
    rounds: u32,
}

/// An iterative search for the nodes closest to a key, which the paper calls a node lookup.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
struct Search {
    /// The candidates discovered so far, ordered by distance from the key.
    nodes: BTreeMap<u32, (NodeId, State)>,
    /// The clients that are waiting to read the value.
    readers: Vec<RequestId>,
    //<
    /// The value to store, the clients waiting on the write, and the nodes that acknowledged it.
    //>
    //| /// The value to store, and the clients waiting on the write.
    value: Option<u32>,
    writers: Vec<RequestId>,
    acked: BTreeSet<NodeId>, //<
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum State {
    New,
    /// Waiting for a response. Holds the number of attempts so far.
    Queried(u8),
    Responded,
    Unresponsive,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Requests a key's value and the receiver's closest contacts to that key.
    Find { key: u32 },
    /// The response to `Find`.
    Found { key: u32, value: Option<u32>, closest: Vec<NodeId> },
    /// Asks the receiver to store a value.
    Store { value: u32 },
    /// Acknowledges a `Store`.
    Stored { key: u32 },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Refresh,
    /// The outstanding requests for this key have timed out.
    Search(u32),
}

/// Returns a node's ID. It is the hash of the node's address, so a node cannot choose its own.
fn id(node: NodeId) -> u32 {
    dht::hash(u32::MAX - u32::from(node.0))
}

/// The XOR metric: the longer the prefix that two IDs share, the closer they are.
fn distance(a: u32, b: u32) -> u32 {
    a ^ b
}

impl Node for Kademlia {
    type Api = Dht;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let (buckets, values, searches) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut node = Self { me: cx.id(), buckets, values, searches, rounds: 0 };
        node.add_contact(cx.id());
        cx.set_timer(Timer::Refresh, REFRESH_INTERVAL / 2..=REFRESH_INTERVAL);
        node.search(cx, id(cx.id()), |_| {});
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        match request {
            Request::Store { value } => self.search(cx, dht::hash(value), |search| {
                search.value = Some(value);
                search.writers.push(client);
            }),
            Request::Find { key } => self.search(cx, key, |search| search.readers.push(client)),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.add_contact(from);
        match message {
            Message::Find { key } => {
                //| let value = self.values.get(&key).copied();
                let value = self.values.get(&key).map(|(value, _)| *value); //<
                cx.send(from, Message::Found { key, value, closest: self.closest(key) });
            }
            //<
            Message::Found { key, value, closest } => self.on_found(cx, from, key, value, &closest),
            //>
            //| Message::Found { key, value, .. } => self.on_found(cx, from, key, value),
            Message::Store { value } => {
                //| self.values.insert(dht::hash(value), value);
                self.values.insert(dht::hash(value), (value, true)); //<
                cx.send(from, Message::Stored { key: dht::hash(value) });
            }
            //| Message::Stored { .. } => {} // TODO 3: how many nodes have the value?
            Message::Stored { key } => self.on_stored(cx, from, key), //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Refresh => self.refresh(cx),
            Timer::Search(key) => self.on_timeout(cx, key),
        }
    }

    /// The responses that a lying node can send: a forged value or none, with itself as the only
    /// contact.
    fn lies(&self, message: &Message) -> Vec<Message> {
        let Message::Found { key, .. } = *message else { return Vec::new() };
        let found = |value, closest| Message::Found { key, value, closest };
        vec![found(Some(1_000_000), vec![self.me]), found(None, vec![self.me])]
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let contacts = self.buckets.values().flatten().map(|node| u64::from(id(*node)));
        shapes.ring("contacts", 32, u64::from(id(self.me)), contacts, None);
        //| shapes.table("values", &self.values);
        shapes.table("values", self.values.iter().map(|(key, (value, _))| (key, value))); //<
    }
}

impl Kademlia {
    /// Adds a contact to its bucket, if there is room.
    fn add_contact(&mut self, node: NodeId) {
        let bits = distance(id(node), id(self.me)).leading_zeros();
        let bucket = self.buckets.entry(bits).or_default();
        if bucket.len() < K && !bucket.contains(&node) {
            bucket.push(node);
        }
    }

    /// Returns the `K` contacts closest to a key, which may include this node.
    fn closest(&self, key: u32) -> Vec<NodeId> {
        let mut all: Vec<NodeId> = self.buckets.values().flatten().copied().collect();
        all.sort_by_cached_key(|node| distance(id(*node), key));
        all.truncate(K);
        all
    }

    /// Starts a search, or joins one in progress for the same key. `configure` records what the
    /// caller needs from it.
    fn search(&mut self, cx: &mut Context<Self>, key: u32, configure: impl FnOnce(&mut Search)) {
        configure(self.searches.entry(key).or_default());
        self.advance(cx, key);
    }

    /// Queries the `K` closest candidates, and finishes the search once all of them have responded.
    fn advance(&mut self, cx: &mut Context<Self>, key: u32) {
        let is_new = self.searches.get(&key).is_some_and(|search| search.nodes.is_empty());
        let mut first = if is_new { self.closest(key) } else { Vec::new() };
        if is_new && first.len() < K {
            first.extend(cx.peers().take(BOOTSTRAP_NODES)); // this node has just joined
        }
        let Some(search) = self.searches.get_mut(&key) else { return };
        search.add_candidates(key, &first);
        cx.set_timer(Timer::Search(key), RPC_TIMEOUT);
        let candidates =
            search.nodes.values_mut().filter(|(_, state)| *state != State::Unresponsive);
        let mut is_done = true;
        for (node, state) in candidates.take(K) {
            if *state == State::New {
                *state = State::Queried(1);
                cx.send(*node, Message::Find { key });
            }
            is_done &= *state == State::Responded;
        }
        if is_done {
            self.finish(cx, key);
        }
    }

    /// Completes a search once the closest nodes are known.
    fn finish(&mut self, cx: &mut Context<Self>, key: u32) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let nodes = std::mem::take(&mut search.nodes);
        let responded = nodes.into_values().filter(|(_, state)| *state == State::Responded);
        let closest: Vec<NodeId> = responded.take(K).map(|(node, _)| node).collect();
        if closest.len() < K.min(cx.node_count()) {
            return; // too few nodes responded, so let the timer restart the search
        }
        for client in search.readers.drain(..) {
            cx.reply(client, Response::FindOk { value: search.value });
        }
        //<
        let Some(value) = search.value else { return self.remove_search(cx, key) };
        for node in closest {
            cx.send(node, Message::Store { value });
        }
        //>
        //| if let Some(value) = search.value {
        //|     for node in closest {
        //|         cx.send(node, Message::Store { value });
        //|     }
        //| }
        //| for client in search.writers.drain(..) {
        //|     cx.reply(client, Response::StoreOk); // TODO 3: the value may not be stored yet
        //| }
        //| self.remove_search(cx, key);
    }

    fn remove_search(&mut self, cx: &mut Context<Self>, key: u32) {
        self.searches.remove(&key);
        cx.cancel_timer(Timer::Search(key));
    }

    //<
    fn on_found(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        key: u32,
        value: Option<u32>,
        closest: &[NodeId],
    ) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        // The key is the value's hash, so a forged value fails this check.
        if let Some(value) = value.filter(|value| dht::hash(*value) == key) {
            for client in search.readers.drain(..) {
                cx.reply(client, Response::FindOk { value: Some(value) });
            }
            if search.value.is_none() {
                return self.remove_search(cx, key);
            }
        }
        let Some((_, state)) = search.nodes.get_mut(&distance(id(from), key)) else { return };
        *state = State::Responded;
        search.add_candidates(key, closest);
        self.advance(cx, key);
    }

    fn on_stored(&mut self, cx: &mut Context<Self>, from: NodeId, key: u32) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        search.acked.insert(from);
        if search.acked.len() >= K.min(cx.node_count()) {
            for client in search.writers.drain(..) {
                cx.reply(client, Response::StoreOk);
            }
            if !search.acked.contains(&self.me) {
                self.values.remove(&key); // closer nodes have taken it over
            }
            self.remove_search(cx, key);
        }
    }
    //>
    //| fn on_found(&mut self, cx: &mut Context<Self>, from: NodeId, key: u32, value: Option<u32>) {
    //|     let Some(search) = self.searches.get_mut(&key) else { return };
    //|     // TODO 2: the sender may be lying. How can you verify the value?
    //|     if let Some(value) = value {
    //|         for client in search.readers.drain(..) {
    //|             cx.reply(client, Response::FindOk { value: Some(value) });
    //|         }
    //|         if search.value.is_none() {
    //|             return self.remove_search(cx, key);
    //|         }
    //|     }
    //|     let Some((_, state)) = search.nodes.get_mut(&distance(id(from), key)) else { return };
    //|     *state = State::Responded;
    //|     // TODO 1: the response also lists nodes that may be closer to the key.
    //|     self.advance(cx, key);
    //| }

    /// Retries the nodes that have not responded, and skips them after `MAX_ATTEMPTS`.
    fn on_timeout(&mut self, cx: &mut Context<Self>, key: u32) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        for (node, state) in search.nodes.values_mut() {
            match state {
                State::Queried(MAX_ATTEMPTS) => *state = State::Unresponsive,
                State::Queried(attempts) => {
                    *attempts += 1;
                    cx.send(*node, Message::Find { key });
                }
                _ => {}
            }
        }
        self.advance(cx, key);
    }

    //<
    /// Discovers new nodes, and republishes the values that were not stored since the last refresh.
    //>
    //| /// Discovers new nodes.
    fn refresh(&mut self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Refresh, REFRESH_INTERVAL * 9 / 10..=REFRESH_INTERVAL * 11 / 10);
        self.search(cx, id(self.me), |_| {});
        // Explore a different quarter of the ID space in each round. Start from the bootstrap
        // nodes, because a group of nodes that know only each other would never find the rest.
        self.rounds += 1;
        let quarter = id(self.me) ^ (self.rounds << 30);
        let bootstrap: Vec<NodeId> = cx.peers().take(BOOTSTRAP_NODES).collect();
        self.search(cx, quarter, |search| search.add_candidates(quarter, &bootstrap));
        //<
        let mut to_republish = Vec::new();
        for (key, (value, is_fresh)) in &mut self.values {
            if !*is_fresh {
                to_republish.push((*key, *value));
            }
            *is_fresh = false;
        }
        for (key, value) in to_republish {
            self.search(cx, key, |search| search.value = Some(value));
        }
        //>
        //| // TODO 4: nodes leave, and take their values with them.
    }
}

impl Search {
    /// Adds newly discovered nodes to the search.
    fn add_candidates(&mut self, key: u32, nodes: &[NodeId]) {
        for node in nodes {
            self.nodes.entry(distance(id(*node), key)).or_insert((*node, State::New));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Kademlia>()
}
