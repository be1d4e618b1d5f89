//! Kademlia: a hash table on nodes that come and go, and of which some lie.
//| //!
//| //! Read README.md in this folder first. There are four TODOs.

//| use std::collections::BTreeMap;
use std::collections::{BTreeMap, BTreeSet}; //<
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::dht::{self, Dht, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, ms};

/// The number of nodes that keep a value, and of contacts in a bucket.
const COPIES: usize = 3;
/// The time that a node has for an answer, and how often it is asked.
const PATIENCE: Duration = ms(100);
const ATTEMPTS: u8 = 3;
/// The time between two rounds of maintenance.
const ROUND: Duration = ms(3_000);
/// The number of nodes whose addresses are public.
const PUBLIC: usize = 5;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Kademlia {
    me: NodeId,
    /// The contacts, by the number of first bits that their ids have in common with ours.
    buckets: BTreeMap<u32, Vec<NodeId>>,
    //<
    /// The values by their keys. With each value: whether somebody has stored it since the last
    /// round.
    values: BTreeMap<u32, (u32, bool)>,
    //>
    //| /// The values by their keys.
    //| values: BTreeMap<u32, u32>,
    /// The searches under way, by the keys that they look for.
    searches: BTreeMap<u32, Search>,
    rounds: u32,
}

/// A search for the nodes that are closest to a key.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
struct Search {
    /// The nodes that it has heard of, by their distance from the key.
    nodes: BTreeMap<u32, (NodeId, State)>,
    /// The clients that want the value.
    finding: Vec<RequestId>,
    //<
    /// The value to store, the clients that wait for it, and the nodes that have confirmed it.
    //>
    //| /// The value to store, and the clients that wait for it.
    value: Option<u32>,
    storing: Vec<RequestId>,
    confirmed: BTreeSet<NodeId>, //<
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum State {
    New,
    /// It was asked this many times.
    Asked(u8),
    Answered,
    Silent,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Do you have the value with this key? Which nodes do you know that are closest to it?
    Find { key: u32 },
    /// The answer.
    Found { key: u32, value: Option<u32>, closest: Vec<NodeId> },
    /// Keep this value.
    Store { value: u32 },
    /// I keep the value with this key.
    Stored { key: u32 },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
    /// The nodes that the search for this key has asked have had enough time.
    Search(u32),
}

/// The id of a node: the hash of its address, so nobody can choose an id.
fn id(node: NodeId) -> u32 {
    dht::hash(u32::MAX - u32::from(node.0))
}

/// The distance of two numbers: it is small if their first bits are equal.
fn distance(one: u32, other: u32) -> u32 {
    one ^ other
}

impl Node for Kademlia {
    type Api = Dht;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        let (buckets, values, searches) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut node = Self { me: cx.id(), buckets, values, searches, rounds: 0 };
        node.meet(cx.id());
        cx.set_timer(Timer::Round, ROUND / 2..=ROUND);
        node.search(cx, id(cx.id()), |_| {});
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        match request {
            Request::Store { value } => self.search(cx, dht::hash(value), |search| {
                search.value = Some(value);
                search.storing.push(client);
            }),
            Request::Find { key } => self.search(cx, key, |search| search.finding.push(client)),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.meet(from);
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
            Timer::Round => self.on_round(cx),
            Timer::Search(key) => self.on_patience_over(cx, key),
        }
    }

    /// What this node says when it lies: an invented value, or that it knows nobody but itself.
    fn lies(&self, message: &Message) -> Vec<Message> {
        let Message::Found { key, .. } = *message else { return Vec::new() };
        let found = |value, closest| Message::Found { key, value, closest };
        vec![found(Some(1_000_000), vec![self.me]), found(None, vec![self.me])]
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let contacts = self.buckets.values().flatten().map(|node| u64::from(id(*node)));
        shapes.ring("contacts", 32, u64::from(id(self.me)), contacts, None);
        //| shapes.table("values", &self.values);
        shapes.table("values", self.values.iter().map(|(key, (value, _))| (key, value))); //<
    }
}

impl Kademlia {
    /// Adds a contact to its bucket, if there is room.
    fn meet(&mut self, node: NodeId) {
        let bits = distance(id(node), id(self.me)).leading_zeros();
        let bucket = self.buckets.entry(bits).or_default();
        if bucket.len() < COPIES && !bucket.contains(&node) {
            bucket.push(node);
        }
    }

    /// The contacts that are closest to a key. This node is one of its own contacts.
    fn closest(&self, key: u32) -> Vec<NodeId> {
        let mut all: Vec<NodeId> = self.buckets.values().flatten().copied().collect();
        all.sort_by_cached_key(|node| distance(id(*node), key));
        all.truncate(COPIES);
        all
    }

    /// Begins a search, or joins the one for the same key. `purpose` notes why.
    fn search(&mut self, cx: &mut Context<Self>, key: u32, purpose: impl FnOnce(&mut Search)) {
        purpose(self.searches.entry(key).or_default());
        self.go_on(cx, key);
    }

    /// Asks the closest nodes that the search has heard of. When all of them have answered, the
    /// search is over.
    fn go_on(&mut self, cx: &mut Context<Self>, key: u32) {
        let is_new = self.searches.get(&key).is_some_and(|search| search.nodes.is_empty());
        let mut first = if is_new { self.closest(key) } else { Vec::new() };
        if is_new && first.len() < COPIES {
            first.extend(cx.peers().take(PUBLIC)); // this node has just joined
        }
        let Some(search) = self.searches.get_mut(&key) else { return };
        search.hear_of(key, &first);
        cx.set_timer(Timer::Search(key), PATIENCE);
        let near = search.nodes.values_mut().filter(|(_, state)| *state != State::Silent);
        let mut is_over = true;
        for (node, state) in near.take(COPIES) {
            if *state == State::New {
                *state = State::Asked(1);
                cx.send(*node, Message::Find { key });
            }
            is_over &= *state == State::Answered;
        }
        if is_over {
            self.end(cx, key);
        }
    }

    /// Ends a search: the closest nodes are known.
    fn end(&mut self, cx: &mut Context<Self>, key: u32) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        let nodes = std::mem::take(&mut search.nodes);
        let answered = nodes.into_values().filter(|(_, state)| *state == State::Answered);
        let closest: Vec<NodeId> = answered.take(COPIES).map(|(node, _)| node).collect();
        if closest.len() < COPIES.min(cx.node_count()) {
            return; // hardly anybody answers: the timer begins the search again
        }
        for client in search.finding.drain(..) {
            cx.reply(client, Response::FindOk { value: search.value });
        }
        //<
        let Some(value) = search.value else { return self.forget(cx, key) };
        for node in closest {
            cx.send(node, Message::Store { value });
        }
        //>
        //| if let Some(value) = search.value {
        //|     for node in closest {
        //|         cx.send(node, Message::Store { value });
        //|     }
        //| }
        //| for client in search.storing.drain(..) {
        //|     cx.reply(client, Response::StoreOk); // TODO 3: perhaps nobody has it yet
        //| }
        //| self.forget(cx, key);
    }

    fn forget(&mut self, cx: &mut Context<Self>, key: u32) {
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
        // Anybody can invent a value, but not one with this key.
        if let Some(value) = value.filter(|value| dht::hash(*value) == key) {
            for client in search.finding.drain(..) {
                cx.reply(client, Response::FindOk { value: Some(value) });
            }
            if search.value.is_none() {
                return self.forget(cx, key);
            }
        }
        let Some((_, state)) = search.nodes.get_mut(&distance(id(from), key)) else { return };
        *state = State::Answered;
        search.hear_of(key, closest);
        self.go_on(cx, key);
    }

    fn on_stored(&mut self, cx: &mut Context<Self>, from: NodeId, key: u32) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        search.confirmed.insert(from);
        if search.confirmed.len() >= COPIES.min(cx.node_count()) {
            for client in search.storing.drain(..) {
                cx.reply(client, Response::StoreOk);
            }
            if !search.confirmed.contains(&self.me) {
                self.values.remove(&key); // others are closer, and have it now
            }
            self.forget(cx, key);
        }
    }
    //>
    //| fn on_found(&mut self, cx: &mut Context<Self>, from: NodeId, key: u32, value: Option<u32>) {
    //|     let Some(search) = self.searches.get_mut(&key) else { return };
    //|     // TODO 2: who says that this is the right value?
    //|     if let Some(value) = value {
    //|         for client in search.finding.drain(..) {
    //|             cx.reply(client, Response::FindOk { value: Some(value) });
    //|         }
    //|         if search.value.is_none() {
    //|             return self.forget(cx, key);
    //|         }
    //|     }
    //|     let Some((_, state)) = search.nodes.get_mut(&distance(id(from), key)) else { return };
    //|     *state = State::Answered;
    //|     // TODO 1: the answer names nodes that are closer.
    //|     self.go_on(cx, key);
    //| }

    /// Asks silent nodes again, and at last goes on without them.
    fn on_patience_over(&mut self, cx: &mut Context<Self>, key: u32) {
        let Some(search) = self.searches.get_mut(&key) else { return };
        for (node, state) in search.nodes.values_mut() {
            match state {
                State::Asked(ATTEMPTS) => *state = State::Silent,
                State::Asked(times) => {
                    *times += 1;
                    cx.send(*node, Message::Find { key });
                }
                _ => {}
            }
        }
        self.go_on(cx, key);
    }

    //<
    /// Looks for new nodes, and stores the values again that nobody else has just stored.
    //>
    //| /// Looks for new nodes.
    fn on_round(&mut self, cx: &mut Context<Self>) {
        cx.set_timer(Timer::Round, ROUND * 9 / 10..=ROUND * 11 / 10);
        self.search(cx, id(self.me), |_| {});
        // In each round, another quarter of the tree. The search begins at the public nodes: a few
        // nodes that know only each other would never find the rest.
        self.rounds += 1;
        let quarter = id(self.me) ^ (self.rounds << 30);
        let public: Vec<NodeId> = cx.peers().take(PUBLIC).collect();
        self.search(cx, quarter, |search| search.hear_of(quarter, &public));
        //<
        let mut old = Vec::new();
        for (key, (value, is_fresh)) in &mut self.values {
            if !*is_fresh {
                old.push((*key, *value));
            }
            *is_fresh = false;
        }
        for (key, value) in old {
            self.search(cx, key, |search| search.value = Some(value));
        }
        //>
        //| // TODO 4: nodes leave, and take their values with them.
    }
}

impl Search {
    /// Notes nodes that somebody has named.
    fn hear_of(&mut self, key: u32, nodes: &[NodeId]) {
        for node in nodes {
            self.nodes.entry(distance(id(*node), key)).or_insert((*node, State::New));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Kademlia>()
}
