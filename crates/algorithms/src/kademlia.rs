//! Kademlia: a hash table on thousands of nodes, of which each knows only a few dozen others.
//!
//! PROBLEM     Somebody stores a value on some of a million nodes. Somebody else must find it, and
//!             no node has a list of all nodes. Nodes come and go all the time.
//! IDEA        Nodes and values have numbers of the same kind, and the nodes whose ids are closest
//!             to the key of a value keep it. The *distance* of two numbers is their XOR. So the
//!             numbers form a tree: those with the same first bit are closer than all others, and
//!             so on. A node knows some nodes in the other half of the tree, in the other quarter
//!             of its own half, in the next eighth. Whomever it asks for a key knows a closer node,
//!             and each step halves the distance [kademlia §3].
//! RULES       1. For each number of leading bits in common, a node keeps a *bucket* with up to
//!                [`COPIES`] contacts: nodes that have sent it a message [kademlia §2.2].
//!             2. In a full bucket, a new contact only replaces one that does not answer. Nodes
//!                that have been there for long will probably stay [kademlia §2.2, §4.1].
//!             3. A look-up asks the closest nodes that it has heard of, several at once, until the
//!                closest [`COPIES`] have answered [kademlia §2.3].
//!             4. A value is stored when several of these nodes have confirmed it.
//!             5. Whoever has a value stores it again on the closest nodes from time to time,
//!                unless another node has just done so [kademlia §2.5].
//!             6. The id of a node is the hash of its address, and the key of a value is its hash.
//!                So nobody can choose an id near a key, or invent a value [baumgart2007 §4.1].
//! MESSAGES    Find   { key }                  who is closest to this key? do you have its value?
//!             Found  { key, value, closest }  the answer
//!             Store  { value }                keep this value, please
//!             Stored { key }                  I keep it
//! COST        A look-up asks about log n nodes on its way, and then the closest ones.
//! CAVEATS     Nothing is on disk: a node that returns is a new one. Values never expire. The paper
//!             has longer ids, larger buckets and longer intervals, for nodes that stay for hours.
//!             A look-up asks the closest nodes that answer, so a partition can hide a value.
//! READ NEXT   workload/dht.rs in `splitbrain-core`

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::dht::{self, Dht, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, ms};

/// The number of nodes that keep a value, and of contacts in a bucket: `k` in the paper.
pub const COPIES: usize = 4;
/// The number of copies that must be confirmed before a value counts as stored.
const CONFIRMED: usize = 3;
/// The number of nodes that a look-up asks at the same time: `α` in the paper.
const PARALLEL: usize = 3;
/// How long a look-up waits for an answer, and how often it asks before a node counts as silent.
const PATIENCE: Duration = ms(100);
const ATTEMPTS: u8 = 3;
/// The time between two rounds of maintenance.
const ROUND: Duration = ms(1_000);
/// The number of nodes whose addresses everybody knows.
const FIRST: usize = 5;
/// A new node looks for contacts in every round up to this one, and then in every tenth.
const NEW: u32 = 4;
const REFRESH: u32 = 10;

/// The id of a node, or the key of a value.
type Key = u32;

/// A node with its id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Contact {
    /// Its id.
    pub id: Key,
    /// Its address.
    pub node: NodeId,
}

impl Contact {
    /// The node with this address.
    pub const fn of(node: NodeId) -> Self {
        // Values are small numbers. Nodes hash large ones, so no id equals the key of a value.
        Self { id: dht::hash(u32::MAX - node.0 as u32), node }
    }

    /// Whether the id is that of the address: rule 6.
    fn is_genuine(self) -> bool {
        self == Self::of(self.node)
    }
}

/// `n3 as #18c9`: short, because a message names several contacts.
impl fmt::Debug for Contact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} as {}", self.node, dht::name(self.id))
    }
}

/// A node of the hash table.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Kademlia {
    me: Contact,
    /// The contacts, by the number of leading bits that their ids have in common with ours. The one
    /// that was heard of last comes last. With each contact: whether it is silent.
    buckets: BTreeMap<u32, Vec<(Contact, bool)>>,
    /// The values. With each value: whether somebody has stored it again since the last round.
    values: BTreeMap<Key, (u32, bool)>,
    searches: BTreeMap<Key, Search>,
    rounds: u32,
    /// For pictures: the last key that a client looked for, and the nodes that were asked for it.
    trail: Option<(Key, Vec<NodeId>)>,
}

/// A search for the nodes that are closest to a key.
#[derive(Clone, Default, Debug, PartialEq, Eq, Hash)]
struct Search {
    /// The nodes that were heard of, by their distance from the key.
    nodes: BTreeMap<Key, (NodeId, State)>,
    /// The clients that look for the value.
    finding: Vec<RequestId>,
    /// The clients that store the value.
    storing: Vec<RequestId>,
    /// The value that is stored, and the nodes that have confirmed it.
    value: Option<u32>,
    confirmed: BTreeSet<NodeId>,
    /// Whether the closest nodes are known, and have got the value.
    is_stored: bool,
}

/// What a search knows about a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum State {
    New,
    /// It was asked this many times.
    Asked(u8),
    Answered,
    Silent,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Which nodes are closest to this key? And do you have its value? In the paper, these are two
    /// messages: `FIND_NODE` and `FIND_VALUE`.
    Find {
        /// The key.
        key: Key,
    },
    /// The answer.
    Found {
        /// The key.
        key: Key,
        /// The value, if the node has it.
        value: Option<u32>,
        /// The closest nodes that the sender knows, without itself.
        closest: Vec<Contact>,
    },
    /// Keep this value.
    Store {
        /// The value.
        value: u32,
    },
    /// The sender keeps the value.
    Stored {
        /// The key of the value.
        key: Key,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// It is time for maintenance.
    Round,
    /// The search for this key has waited long enough.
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
        cx.set_timer(Timer::Round, ROUND / 2..=ROUND);
        // [kademlia §2.3] A node joins by a look-up of its own id.
        node.refresh(cx, node.me.id);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Store { value } => {
                let search = self.search(cx, dht::hash(value));
                search.storing.push(id);
                search.value = Some(value);
                self.go_on(cx, dht::hash(value));
            }
            Request::Find { key } => {
                self.trail = Some((key, Vec::new()));
                if let Some((value, _)) = self.values.get(&key) {
                    return cx.reply(id, Response::FindOk { value: Some(*value) });
                }
                self.search(cx, key).finding.push(id);
                self.go_on(cx, key);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.keep_contact(from);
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
            Timer::Search(key) => self.on_patience_over(cx, key),
        }
    }

    /// The liar invents a value. Or it says that it has none, and names itself under several ids
    /// next to the key, so that the look-up goes no further: an eclipse attack.
    fn lies(&self, message: &Message) -> Vec<Message> {
        let Message::Found { key, value, closest } = message else { return Vec::new() };
        let invented = value.unwrap_or_default().wrapping_add(1_000_000);
        let near = (1..).map(|distance| Contact { id: key ^ distance, ..self.me });
        let eclipse = near.take(COPIES).collect();
        vec![
            Message::Found { key: *key, value: Some(invented), closest: closest.clone() },
            Message::Found { key: *key, value: None, closest: eclipse },
        ]
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        let me = self.me.id.into();
        if let Some((key, trail)) = &self.trail {
            let asked = || trail.iter().map(|node| Contact::of(*node));
            shapes.ring("ids", Key::BITS, me, asked().map(|it| it.id.into()), Some((*key).into()));
            // Of a distance, the first four bits.
            let distance = |it: Contact| format!("{:04b}", (it.id ^ key) >> (Key::BITS - 4));
            shapes.table("distance", asked().map(|it| (it.node, distance(it))));
        } else {
            shapes.ring("ids", Key::BITS, me, self.contacts().map(|it| it.id.into()), None);
        }
        if !self.values.is_empty() {
            shapes.table("values", self.values.iter().map(|(key, it)| (dht::name(*key), it.0)));
        }
    }
}

impl Kademlia {
    /// Looks for the closest nodes to a key, only to get to know them.
    fn refresh(&mut self, cx: &mut Context<Self>, key: Key) {
        self.search(cx, key);
        self.go_on(cx, key);
    }

    /// The search for a key: the current one, or a new one.
    fn search(&mut self, cx: &Context<Self>, key: Key) -> &mut Search {
        if !self.searches.contains_key(&key) {
            let nodes = self.first(cx, key);
            self.searches.insert(key, Search { nodes, ..Search::default() });
        }
        self.searches.entry(key).or_default()
    }

    /// The nodes with which a search begins: the closest contacts, and this node itself.
    fn first(&self, cx: &Context<Self>, key: Key) -> BTreeMap<Key, (NodeId, State)> {
        let mut first = self.closest(key);
        if first.is_empty() {
            // A new node must know an address. Here, all know that of the first node and, if that
            // one does not answer, of those after it.
            let others: Vec<NodeId> = cx.peers().take(FIRST).collect();
            let next = others.get(self.rounds as usize % others.len().max(1));
            first.extend(next.map(|node| Contact::of(*node)));
        }
        let nodes = first.into_iter().map(|it| (it.id ^ key, (it.node, State::New)));
        nodes.chain([(self.me.id ^ key, (self.me.node, State::Answered))]).collect()
    }

    /// Asks the next nodes of a search. If the closest ones have answered, ends it: rule 3.
    fn go_on(&mut self, cx: &mut Context<Self>, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let asked = search.nodes.values().filter(|(_, it)| matches!(it, State::Asked(_))).count();
        let near = search.nodes.values_mut().filter(|(_, state)| *state != State::Silent);
        let new = near.take(COPIES).filter(|(_, state)| *state == State::New);
        let mut has_asked = false;
        for (node, state) in new.take(PARALLEL.saturating_sub(asked)) {
            *state = State::Asked(1);
            has_asked = true;
            cx.send(*node, Message::Find { key });
            if let Some((wanted, trail)) = &mut self.trail
                && (*wanted == key && !search.finding.is_empty() && !trail.contains(node))
            {
                trail.push(*node);
            }
        }
        if has_asked {
            cx.set_timer(Timer::Search(key), PATIENCE);
        }
        let near = search.nodes.values().filter(|(_, state)| *state != State::Silent);
        if near.take(COPIES).all(|(_, state)| *state == State::Answered) {
            self.end(cx, key);
        }
    }

    /// Ends a search: the closest nodes are known.
    fn end(&mut self, cx: &mut Context<Self>, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let answered = search.nodes.iter().filter(|(_, (_, state))| *state == State::Answered);
        let closest: Vec<Contact> = answered
            .take(COPIES)
            .map(|(distance, (node, _))| Contact { id: distance ^ key, node: *node })
            .collect();
        let is_genuine = closest.iter().all(|contact| contact.is_genuine());
        cx.always(is_genuine, "a node's id is the hash of its address");
        let is_needed = search.value.is_some() || !search.finding.is_empty();
        if is_needed && closest.len() < enough(cx) {
            // Too few nodes answer: this one may be cut off. It tries again later.
            return cx.set_timer(Timer::Search(key), PATIENCE);
        }
        for id in search.finding.drain(..) {
            cx.reply(id, Response::FindOk { value: None });
        }
        let Some(value) = search.value else { return self.forget_search(cx, key) };
        search.is_stored = true;
        cx.set_timer(Timer::Search(key), PATIENCE);
        for contact in &closest {
            if contact.node == self.me.node {
                self.values.insert(key, (value, true));
                self.on_stored(cx, contact.node, key);
            } else {
                cx.send(contact.node, Message::Store { value });
            }
        }
    }

    fn forget_search(&mut self, cx: &mut Context<Self>, key: Key) {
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
                return self.forget_search(cx, key);
            }
        }
        let genuine = closest.into_iter().filter(|contact| contact.is_genuine()); // rule 6
        for contact in genuine.take(COPIES) {
            search.nodes.entry(contact.id ^ key).or_insert((contact.node, State::New));
        }
        if !search.is_stored {
            self.go_on(cx, key);
        }
    }

    fn on_stored(&mut self, cx: &mut Context<Self>, from: NodeId, key: Key) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        search.confirmed.insert(from);
        if search.value.is_some() && search.confirmed.len() >= enough(cx) {
            for id in search.storing.drain(..) {
                cx.reply(id, Response::StoreOk); // rule 4
            }
            // Clients may have asked for the value while it was being stored.
            for id in search.finding.drain(..) {
                cx.reply(id, Response::FindOk { value: search.value });
            }
            self.forget_search(cx, key);
            if !self.is_close(key) {
                self.values.remove(&key); // closer nodes have it now
            }
        }
    }

    /// The nodes that were asked have not answered in time, or have not confirmed the value.
    fn on_patience_over(&mut self, cx: &mut Context<Self>, key: Key) {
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
            let nodes = self.first(cx, key);
            let search = self.searches.entry(key).or_default();
            (search.nodes, search.is_stored) = (nodes, false);
        }
        cx.set_timer(Timer::Search(key), PATIENCE);
        self.go_on(cx, key);
    }

    fn on_round(&mut self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Round, ROUND * 9 / 10..=ROUND * 11 / 10);
        self.rounds += 1;
        // [kademlia §4.1] A silent contact may only have been cut off. So it is kept, and asked
        // again.
        for (contact, _) in self.buckets.values().flatten().filter(|(_, is_silent)| *is_silent) {
            cx.send(contact.node, Message::Find { key: self.me.id });
        }
        self.store_again(cx);
        if self.rounds <= NEW || self.rounds.is_multiple_of(REFRESH) {
            self.refresh_buckets(cx);
        }
    }

    /// Looks for the closest neighbours, and for nodes in other parts of the tree: in all of them
    /// if this node is new, and otherwise in one [kademlia §2.3].
    fn refresh_buckets(&mut self, cx: &mut Context<Self>) {
        self.refresh(cx, self.me.id);
        let last = self.buckets.keys().last().copied().unwrap_or(0);
        for bits in 0..=last {
            if self.rounds <= NEW || self.rounds / REFRESH % (last + 1) == bits {
                // An id that has exactly the first `bits` bits in common with this node's id.
                self.refresh(cx, self.me.id ^ ((1 << 31) >> bits.min(31)));
            }
        }
    }

    /// Stores the values again that nobody else has stored since the last round: rule 5.
    fn store_again(&mut self, cx: &mut Context<Self>) {
        let mut old = Vec::new();
        for (key, (value, is_fresh)) in &mut self.values {
            *is_fresh = !*is_fresh;
            if *is_fresh {
                old.push((*key, *value));
            }
        }
        for (key, value) in old {
            if self.is_close(key) {
                for contact in self.closest(key).into_iter().take(COPIES - 1) {
                    cx.send(contact.node, Message::Store { value });
                }
            } else {
                self.search(cx, key).value = Some(value);
                self.go_on(cx, key);
            }
        }
    }

    /// Keeps the sender of a message as a contact, if there is room: rules 1 and 2.
    fn keep_contact(&mut self, node: NodeId) {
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

    /// The contacts that answer.
    pub fn contacts(&self) -> impl Iterator<Item = Contact> {
        let answering = self.buckets.values().flatten().filter(|(_, is_silent)| !is_silent);
        answering.map(|(contact, _)| *contact)
    }

    /// The values that the node keeps, for pictures of a node.
    pub fn values(&self) -> impl Iterator<Item = u32> {
        self.values.values().map(|(value, _)| *value)
    }

    /// The contacts that are closest to a key, the closest one first.
    fn closest(&self, key: Key) -> Vec<Contact> {
        let mut closest: Vec<Contact> = Vec::with_capacity(COPIES + 1);
        for contact in self.contacts() {
            let at = closest.partition_point(|known| known.id ^ key < contact.id ^ key);
            if at < COPIES {
                closest.insert(at, contact);
                closest.truncate(COPIES);
            }
        }
        closest
    }

    /// Whether this node is one of those that should have the value of this key.
    fn is_close(&self, key: Key) -> bool {
        let distance = self.me.id ^ key;
        self.contacts().filter(|contact| contact.id ^ key < distance).count() < COPIES
    }
}

/// The number of nodes that must confirm a value before it counts as stored, or answer before a
/// value counts as missing. In a cluster with fewer nodes, all of them must.
fn enough(cx: &Context<Kademlia>) -> usize {
    CONFIRMED.min(cx.node_count())
}
