//! Kademlia: a distributed hash table in which each node knows only a few dozen others.
//!
//! A value is stored on a few nodes out of a million, and any client must be able to find it. No
//! node has a full member list, and nodes are constantly joining and leaving.
//!
//! Node IDs and keys share one number space, and a value is stored on the nodes whose IDs are
//! closest to its key. The *distance* between two IDs is their XOR, so the IDs form a binary tree
//! in which a longer common prefix means a smaller distance. Each node knows a few contacts in the
//! other half of the tree, a few in the other quarter of its own half, and so on. Every hop in a
//! lookup finds a closer node and halves the remaining distance [kademlia §3].
//!
//! # Rules
//!
//! 1. For each common prefix length, a node keeps a *k-bucket* of up to [`COPIES`] contacts that
//!    have sent it a message [kademlia §2.2].
//! 2. When a bucket is full, a new contact can only replace an unresponsive one, because long-lived
//!    nodes are likely to stay [kademlia §2.2, §4.1].
//! 3. A lookup queries the closest known nodes, several at a time, until the closest [`COPIES`]
//!    have responded [kademlia §2.3].
//! 4. A write succeeds once several of those nodes have acknowledged it.
//! 5. A node periodically republishes each of its values to the closest nodes, unless another node
//!    has just done so [kademlia §2.5].
//! 6. A node's ID is the hash of its address, and a key is the hash of its value. An attacker
//!    therefore cannot choose an ID near a key or forge a value [baumgart2007 §4.1].
//!
//! # Cost and limitations
//!
//! A lookup queries about log n nodes on its way to the closest ones. It only considers nodes that
//! respond, so a partition can hide a value.
//!
//! Nothing is persisted, so a restarted node rejoins from scratch. Values never expire. The paper
//! uses longer IDs, larger buckets and longer intervals, which suit nodes that stay up for hours.
//!
//! Next, read `workload/dht.rs` in `splitbrain-core`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::dht::{self, Dht, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, ms};

/// The replication factor and bucket size: `k` in the paper.
pub const COPIES: usize = 4;
/// How many nodes must acknowledge a value before it counts as stored.
const WRITE_QUORUM: usize = 3;
/// How many nodes a lookup queries concurrently: `α` in the paper.
const CONCURRENCY: usize = 3;
/// How long a lookup waits for a response. After `ATTEMPTS` timeouts, it considers the node
/// unresponsive.
const RPC_TIMEOUT: Duration = ms(100);
const ATTEMPTS: u8 = 3;
/// The interval between maintenance rounds.
const ROUND_INTERVAL: Duration = ms(1_000);
/// The number of bootstrap nodes, whose addresses are well known.
const BOOTSTRAP_NODES: usize = 5;
/// A new node refreshes its buckets in each of its first few rounds, and then once every
/// `REFRESH_ROUNDS`.
const JOIN_ROUNDS: u32 = 4;
const REFRESH_ROUNDS: u32 = 10;

/// A node ID or a value's key.
type Key = u32;

/// A routing table entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Contact {
    /// The node's ID.
    pub id: Key,
    /// The node's address.
    pub node: NodeId,
}

impl Contact {
    /// Creates the contact for an address by deriving its ID.
    pub const fn of(node: NodeId) -> Self {
        // Values are small numbers, so hashing a large one keeps node IDs distinct from keys.
        Self { id: dht::hash(u32::MAX - node.0 as u32), node }
    }

    /// Whether the ID matches the address (rule 6).
    fn is_genuine(self) -> bool {
        self == Self::of(self.node)
    }
}

/// Prints a short form such as `n3 as #18c9`, because a message may list several contacts.
impl fmt::Debug for Contact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} as {}", self.node, dht::name(self.id))
    }
}

/// A node in the distributed hash table.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Kademlia {
    me: Contact,
    /// The k-buckets, keyed by the length of the prefix shared with our ID. Each is sorted from
    /// least to most recently seen, and flags the contacts that are unresponsive.
    buckets: BTreeMap<u32, Vec<(Contact, bool)>>,
    /// The stored values, each with a flag that says whether it was published since the last round.
    values: BTreeMap<Key, (u32, bool)>,
    searches: BTreeMap<Key, Search>,
    rounds: u32,
    /// The last key that a client looked up and the nodes that were queried, for diagrams.
    trail: Option<(Key, Vec<NodeId>)>,
}

/// A lookup of the nodes closest to a key.
#[derive(Clone, Default, Debug, PartialEq, Eq, Hash)]
struct Search {
    /// The nodes discovered so far, ordered by their distance from the key.
    nodes: BTreeMap<Key, (NodeId, State)>,
    /// Client requests that are waiting to read the value.
    finding: Vec<RequestId>,
    /// Client requests that are waiting to store the value.
    storing: Vec<RequestId>,
    /// The value to store, if any. `confirmed` holds the nodes that have acknowledged it.
    value: Option<u32>,
    confirmed: BTreeSet<NodeId>,
    /// Whether the closest nodes have been found and sent the value.
    is_stored: bool,
}

/// The status of a node within a lookup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum State {
    New,
    /// The node has been queried this many times without responding.
    Asked(u8),
    Answered,
    Silent,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Requests the closest nodes to a key, and its value if the receiver has it. This combines the
    /// paper's `FIND_NODE` and `FIND_VALUE`.
    Find {
        /// The key.
        key: Key,
    },
    /// The response to `Find`.
    Found {
        /// The key.
        key: Key,
        /// The value, if the node has it.
        value: Option<u32>,
        /// The closest nodes that the sender knows, excluding itself.
        closest: Vec<Contact>,
    },
    /// Asks the receiver to store a value.
    Store {
        /// The value.
        value: u32,
    },
    /// Acknowledges a `Store`.
    Stored {
        /// The key of the value.
        key: Key,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Republish values and refresh buckets.
    Round,
    /// The lookup for this key timed out waiting for responses.
    Search(Key),
}

impl Node for Kademlia {
    type Api = Dht;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self {
            me: Contact::of(cx.id()),
            buckets: BTreeMap::new(),
            values: BTreeMap::new(),
            searches: BTreeMap::new(),
            rounds: 0,
            trail: None,
        };
        cx.set_timer(Timer::Round, ROUND_INTERVAL / 2..=ROUND_INTERVAL);
        // [kademlia §2.3] A node joins the network by looking up its own ID.
        node.refresh(cx, node.me.id);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Store { value } => {
                let search = self.search(cx, dht::hash(value));
                search.storing.push(id);
                search.value = Some(value);
                self.advance_search(cx, dht::hash(value));
            }
            Request::Find { key } => {
                self.trail = Some((key, Vec::new()));
                if let Some((value, _)) = self.values.get(&key) {
                    return cx.reply(id, Response::FindOk { value: Some(*value) });
                }
                self.search(cx, key).finding.push(id);
                self.advance_search(cx, key);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.update_bucket(from);
        match message {
            Message::Find { key } => {
                let value = self.values.get(&key).map(|(value, _)| *value);
                let mut closest = self.closest(key);
                closest.retain(|contact| contact.node != from);
                cx.send(from, Message::Found { key, value, closest });
            }
            Message::Found { key, value, closest } => self.on_found(cx, from, key, value, closest),
            Message::Store { value } => {
                let key = dht::hash(value);
                self.values.insert(key, (value, true));
                cx.send(from, Message::Stored { key });
            }
            Message::Stored { key } => self.on_stored(cx, from, key),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Round => self.on_round(cx),
            Timer::Search(key) => self.on_timeout(cx, key),
        }
    }

    /// A Byzantine node either forges a value or attempts an eclipse attack, in which it lists
    /// itself under several IDs next to the key so that the lookup goes no further.
    fn lies(&self, message: &Message) -> Vec<Message> {
        let Message::Found { key, value, closest } = message else { return Vec::new() };
        let forged = value.unwrap_or_default().wrapping_add(1_000_000);
        let near = (1..).map(|distance| Contact { id: key ^ distance, ..self.me });
        let eclipse = near.take(COPIES).collect();
        vec![
            Message::Found { key: *key, value: Some(forged), closest: closest.clone() },
            Message::Found { key: *key, value: None, closest: eclipse },
        ]
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        let me = self.me.id.into();
        if let Some((key, trail)) = &self.trail {
            let asked = || trail.iter().map(|node| Contact::of(*node));
            let ids = asked().map(|peer| peer.id.into());
            shapes.ring("ids", Key::BITS, me, ids, Some((*key).into()));
            // Show only the top four bits of each distance.
            let top_bits = |peer: Contact| format!("{:04b}", (peer.id ^ key) >> (Key::BITS - 4));
            shapes.table("distance", asked().map(|peer| (peer.node, top_bits(peer))));
        } else {
            shapes.ring("ids", Key::BITS, me, self.contacts().map(|peer| peer.id.into()), None);
        }
        if !self.values.is_empty() {
            let rows = self.values.iter().map(|(key, (value, _))| (dht::name(*key), *value));
            shapes.table("values", rows);
        }
    }
}

impl Kademlia {
    /// Looks up a key just to discover the contacts near it.
    fn refresh(&mut self, cx: &mut Context<Self>, key: Key) {
        self.search(cx, key);
        self.advance_search(cx, key);
    }

    /// Returns the lookup in progress for a key, creating one if necessary.
    fn search(&mut self, cx: &Context<Self>, key: Key) -> &mut Search {
        if !self.searches.contains_key(&key) {
            let nodes = self.initial_nodes(cx, key);
            self.searches.insert(key, Search { nodes, ..Search::default() });
        }
        self.searches.entry(key).or_default()
    }

    /// Returns the nodes that a lookup starts with: the closest contacts and this node.
    fn initial_nodes(&self, cx: &Context<Self>, key: Key) -> BTreeMap<Key, (NodeId, State)> {
        let mut first = self.closest(key);
        if first.is_empty() {
            // With no contacts, fall back to a bootstrap node. Try a different one in each round,
            // in case it is down.
            let others: Vec<NodeId> = cx.peers().take(BOOTSTRAP_NODES).collect();
            let next = others.get(self.rounds as usize % others.len().max(1));
            first.extend(next.map(|node| Contact::of(*node)));
        }
        let nodes = first.into_iter().map(|peer| (peer.id ^ key, (peer.node, State::New)));
        nodes.chain([(self.me.id ^ key, (self.me.node, State::Answered))]).collect()
    }

    /// Queries the next nodes in a lookup, or finishes it if the closest have responded (rule 3).
    fn advance_search(&mut self, cx: &mut Context<Self>, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let asked =
            search.nodes.values().filter(|(_, state)| matches!(state, State::Asked(_))).count();
        let near = search.nodes.values_mut().filter(|(_, state)| *state != State::Silent);
        let new = near.take(COPIES).filter(|(_, state)| *state == State::New);
        let mut sent_query = false;
        for (node, state) in new.take(CONCURRENCY.saturating_sub(asked)) {
            *state = State::Asked(1);
            sent_query = true;
            cx.send(*node, Message::Find { key });
            if let Some((wanted, trail)) = &mut self.trail
                && (*wanted == key && !search.finding.is_empty() && !trail.contains(node))
            {
                trail.push(*node);
            }
        }
        if sent_query {
            cx.set_timer(Timer::Search(key), RPC_TIMEOUT);
        }
        let near = search.nodes.values().filter(|(_, state)| *state != State::Silent);
        if near.take(COPIES).all(|(_, state)| *state == State::Answered) {
            self.finish_search(cx, key);
        }
    }

    /// Finishes a lookup that has found the closest nodes.
    fn finish_search(&mut self, cx: &mut Context<Self>, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let answered = search.nodes.iter().filter(|(_, (_, state))| *state == State::Answered);
        let closest: Vec<Contact> = answered
            .take(COPIES)
            .map(|(distance, (node, _))| Contact { id: distance ^ key, node: *node })
            .collect();
        let is_genuine = closest.iter().all(|contact| contact.is_genuine());
        cx.always(is_genuine, "a node's id is the hash of its address");
        let is_needed = search.value.is_some() || !search.finding.is_empty();
        if is_needed && closest.len() < quorum(cx) {
            // Too few nodes responded, so we may be partitioned. Try again later.
            return cx.set_timer(Timer::Search(key), RPC_TIMEOUT);
        }
        for id in search.finding.drain(..) {
            cx.reply(id, Response::FindOk { value: None });
        }
        let Some(value) = search.value else { return self.remove_search(cx, key) };
        search.is_stored = true;
        cx.set_timer(Timer::Search(key), RPC_TIMEOUT);
        for contact in &closest {
            if contact.node == self.me.node {
                self.values.insert(key, (value, true));
                self.on_stored(cx, contact.node, key);
            } else {
                cx.send(contact.node, Message::Store { value });
            }
        }
    }

    fn remove_search(&mut self, cx: &mut Context<Self>, key: Key) {
        self.searches.remove(&key);
        cx.cancel_timer(Timer::Search(key));
    }

    fn on_found(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        key: Key,
        value: Option<u32>,
        closest: Vec<Contact>,
    ) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let asked = search.nodes.values_mut().find(|(node, state)| {
            *node == from && matches!(state, State::Asked(_) | State::Silent)
        });
        let Some((_, state)) = asked else { return };
        *state = State::Answered;
        if let Some(value) = value.filter(|value| dht::hash(*value) == key) {
            for id in search.finding.drain(..) {
                cx.reply(id, Response::FindOk { value: Some(value) });
            }
            if search.storing.is_empty() {
                return self.remove_search(cx, key);
            }
        }
        let genuine = closest.into_iter().filter(|contact| contact.is_genuine()); // rule 6
        for contact in genuine.take(COPIES) {
            search.nodes.entry(contact.id ^ key).or_insert((contact.node, State::New));
        }
        if !search.is_stored {
            self.advance_search(cx, key);
        }
    }

    fn on_stored(&mut self, cx: &mut Context<Self>, from: NodeId, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        search.confirmed.insert(from);
        if search.value.is_some() && search.confirmed.len() >= quorum(cx) {
            for id in search.storing.drain(..) {
                cx.reply(id, Response::StoreOk); // rule 4
            }
            // Clients may have asked for the value while it was being stored.
            for id in search.finding.drain(..) {
                cx.reply(id, Response::FindOk { value: search.value });
            }
            self.remove_search(cx, key);
            if !self.is_responsible(key) {
                self.values.remove(&key); // closer nodes have it now
            }
        }
    }

    /// Handles a timeout while waiting for query responses or store acknowledgements.
    fn on_timeout(&mut self, cx: &mut Context<Self>, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let (mut is_waiting, mut silent) = (false, Vec::new());
        for (node, state) in search.nodes.values_mut() {
            let State::Asked(times) = state else { continue };
            is_waiting = true;
            if *times < ATTEMPTS {
                *times += 1;
                cx.send(*node, Message::Find { key });
            } else {
                *state = State::Silent;
                silent.push(*node);
            }
        }
        for (contact, is_silent) in self.buckets.values_mut().flatten() {
            *is_silent |= silent.contains(&contact.node);
        }
        if !is_waiting {
            let nodes = self.initial_nodes(cx, key);
            let search = self.searches.entry(key).or_default();
            (search.nodes, search.is_stored) = (nodes, false);
        }
        cx.set_timer(Timer::Search(key), RPC_TIMEOUT);
        self.advance_search(cx, key);
    }

    fn on_round(&mut self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Round, ROUND_INTERVAL * 9 / 10..=ROUND_INTERVAL * 11 / 10);
        self.rounds += 1;
        // [kademlia §4.1] An unresponsive contact may only be partitioned, so keep it and try
        // again.
        for (contact, _) in self.buckets.values().flatten().filter(|(_, is_silent)| *is_silent) {
            cx.send(contact.node, Message::Find { key: self.me.id });
        }
        self.republish(cx);
        if self.rounds <= JOIN_ROUNDS || self.rounds.is_multiple_of(REFRESH_ROUNDS) {
            self.refresh_buckets(cx);
        }
    }

    /// Looks up this node's closest neighbours and refreshes its buckets. A new node refreshes
    /// every bucket, and an established node only one [kademlia §2.3].
    fn refresh_buckets(&mut self, cx: &mut Context<Self>) {
        self.refresh(cx, self.me.id);
        let last = self.buckets.keys().last().copied().unwrap_or(0);
        for bits in 0..=last {
            if self.rounds <= JOIN_ROUNDS || self.rounds / REFRESH_ROUNDS % (last + 1) == bits {
                // Look up an ID that shares exactly `bits` leading bits with ours.
                self.refresh(cx, self.me.id ^ ((1 << 31) >> bits.min(31)));
            }
        }
    }

    /// Republishes the values that have not been published since the last round (rule 5).
    fn republish(&mut self, cx: &mut Context<Self>) {
        let mut old = Vec::new();
        for (key, (value, is_fresh)) in &mut self.values {
            *is_fresh = !*is_fresh;
            if *is_fresh {
                old.push((*key, *value));
            }
        }
        for (key, value) in old {
            if self.is_responsible(key) {
                for contact in self.closest(key).into_iter().take(COPIES - 1) {
                    cx.send(contact.node, Message::Store { value });
                }
            } else {
                self.search(cx, key).value = Some(value);
                self.advance_search(cx, key);
            }
        }
    }

    /// Adds a message's sender to its bucket if there is room (rules 1 and 2).
    fn update_bucket(&mut self, node: NodeId) {
        let contact = Contact::of(node);
        let bucket = self.buckets.entry((contact.id ^ self.me.id).leading_zeros()).or_default();
        if let Some(at) = bucket.iter().position(|(known, _)| *known == contact) {
            bucket.remove(at);
        } else if bucket.len() == COPIES {
            let Some(at) = bucket.iter().position(|(_, is_silent)| *is_silent) else { return };
            bucket.remove(at);
        }
        bucket.push((contact, false));
    }

    /// Returns the contacts that are not marked as unresponsive.
    pub fn contacts(&self) -> impl Iterator<Item = Contact> {
        let answering = self.buckets.values().flatten().filter(|(_, is_silent)| !is_silent);
        answering.map(|(contact, _)| *contact)
    }

    /// Returns the values that this node stores, for diagrams.
    pub fn values(&self) -> impl Iterator<Item = u32> {
        self.values.values().map(|(value, _)| *value)
    }

    /// Returns the contacts closest to a key, nearest first.
    fn closest(&self, key: Key) -> Vec<Contact> {
        let mut closest: Vec<(u32, Contact)> = Vec::with_capacity(COPIES + 1);
        for contact in self.contacts() {
            let distance = contact.id ^ key;
            let at = closest.partition_point(|(known, _)| *known < distance);
            if at < COPIES {
                closest.insert(at, (distance, contact));
                closest.truncate(COPIES);
            }
        }
        closest.into_iter().map(|(_, contact)| contact).collect()
    }

    /// Whether this node is among the closest to a key, and should therefore store its value.
    fn is_responsible(&self, key: Key) -> bool {
        let own_distance = self.me.id ^ key;
        self.contacts().filter(|contact| contact.id ^ key < own_distance).count() < COPIES
    }
}

/// Returns how many nodes must acknowledge a write, or respond before a value is reported as
/// missing. This is capped at the cluster size.
fn quorum(cx: &Context<Kademlia>) -> usize {
    WRITE_QUORUM.min(cx.node_count())
}
