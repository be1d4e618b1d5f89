//! Total order: all nodes deliver the same messages in the same order, without a leader.
//!
//! PROBLEM     Replicas that get the same commands in the same order stay equal. One node could
//!             number the commands, but all would depend on it. Can they find the order without it?
//! IDEA        Every process proposes a place for a message, behind all places that it knows. The
//!             sender takes the largest proposal, which is behind everything that any process knew,
//!             and sends it to all. A message is delivered when its place is final and no other
//!             message can get an earlier one: its place is the smallest, and places that are not
//!             final can only move back (Skeen's algorithm, in Birman and Joseph 1987).
//! RULES       1. A proposal is larger than all places that its process has proposed or received.
//!             2. The final place is the largest of all proposals.
//!             3. A place includes the process that proposed it, so no two messages have the same
//!                place.
//!             4. A message is delivered when its place is final and no other message, final or
//!                not, has a smaller place.
//! MESSAGES    Post    { name, txns }    to all: propose a place for these transactions
//!             Propose { name, place }   back: behind all places that I know
//!             Final   { name, place }   to all: the final place
//! COST        3(n - 1) messages for each post, which serves all clients that wait at this node. A
//!             post takes a round trip, and another message delay until other nodes can deliver.
//! CAVEATS     Every process must propose, so one that stays down stops all, as in Lamport's mutual
//!             exclusion. But here no process gets exclusive access. To tolerate failures, use
//!             consensus [cachin2011 §6.1]; see raft.rs.
//! READ NEXT   sequencer.rs, where one node decides → raft.rs, where a majority decides

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_algorithms::time::lamport::{LamportClock, Stamp};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// The rule that all nodes assert together.
const ONE_ORDER: &str =
    "all deliver the same, in the same order: delivery {subject} is message #{value}";

/// The process as a node.
pub type TotalOrderBroadcast = Perfect<TotalOrder>;

/// A process with a replica of all lists.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TotalOrder {
    /// The largest place that this process has proposed or received.
    clock: LamportClock,
    /// The messages that are not delivered yet.
    pending: BTreeMap<Name, Pending>,
    /// This process's own message, until it is delivered.
    own: Option<Own>,
    /// The clients that arrived after `own` was posted.
    waiting: Vec<(RequestId, Vec<Op>)>,
    /// The number of messages that this process has posted, and the number it has delivered.
    posted: u64,
    delivered: u64,
    lists: BTreeMap<u64, Vec<u64>>,
}

/// The name of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Name {
    /// The process that posted it.
    pub by: NodeId,
    /// Its number among the messages of that process, from 1.
    pub number: u64,
}

/// A message that is not delivered yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pending {
    txns: Vec<Vec<Op>>,
    /// The final place, or the place that this process has proposed.
    place: Stamp,
    is_final: bool,
}

/// A message that this process has posted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Own {
    name: Name,
    /// The clients whose transactions are in it.
    clients: Vec<RequestId>,
    /// The largest proposed place so far, and the number of proposals.
    largest: Stamp,
    count: usize,
}

/// A message between processes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Propose a place for this message.
    Post {
        /// The name of the message.
        name: Name,
        /// The transactions to run at its delivery, one after the other.
        txns: Vec<Vec<Op>>,
    },
    /// A place behind all that the sender knows.
    Propose {
        /// The name of the message.
        name: Name,
        /// The proposed place.
        place: Stamp,
    },
    /// The final place of a message.
    Final {
        /// The name of the message.
        name: Name,
        /// The final place.
        place: Stamp,
    },
}

impl Process for TotalOrder {
    type Api = TxnListAppend;
    type Message = Message;

    fn new(_: NodeId, _: usize) -> Self {
        Self {
            clock: LamportClock::default(),
            pending: BTreeMap::new(),
            own: None,
            waiting: Vec::new(),
            posted: 0,
            delivered: 0,
            lists: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Request) {
        let Request::Txn { txn } = request;
        self.waiting.push((id, txn));
        self.post(turn);
    }

    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Message) {
        match message {
            Message::Post { name, txns } => {
                let place = self.propose(turn.id(), name, txns);
                turn.send(from, Message::Propose { name, place });
            }
            Message::Propose { name, place } => self.on_propose(turn, name, place),
            Message::Final { name, place } => self.on_final(turn, name, place),
        }
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.value("delivered", self.delivered);
        shapes.value("held back", self.pending.len());
    }
}

impl TotalOrder {
    /// Posts the transactions of all waiting clients, unless an earlier post is not delivered yet.
    fn post(&mut self, turn: &mut Turn<'_, Self>) {
        if self.own.is_some() || self.waiting.is_empty() {
            return;
        }
        self.posted += 1;
        let name = Name { by: turn.id(), number: self.posted };
        let (clients, txns): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.waiting).into_iter().unzip();
        turn.broadcast(Message::Post { name, txns: txns.clone() });
        let place = self.propose(turn.id(), name, txns);
        self.own = Some(Own { name, clients, largest: place, count: 0 });
        self.on_propose(turn, name, place);
    }

    /// Proposes a place behind all known ones.
    fn propose(&mut self, me: NodeId, name: Name, txns: Vec<Vec<Op>>) -> Stamp {
        let place = Stamp { time: self.clock.tick(), node: me }; // rules 1 and 3
        self.pending.insert(name, Pending { txns, place, is_final: false });
        place
    }

    fn on_propose(&mut self, turn: &mut Turn<'_, Self>, name: Name, place: Stamp) {
        let Some(own) = self.own.as_mut().filter(|own| own.name == name) else { return };
        own.largest = own.largest.max(place); // rule 2
        own.count += 1;
        if own.count == turn.count() {
            let place = own.largest;
            turn.broadcast(Message::Final { name, place });
            self.on_final(turn, name, place);
        }
    }

    fn on_final(&mut self, turn: &mut Turn<'_, Self>, name: Name, place: Stamp) {
        self.clock.receive(place.time); // rule 1
        if let Some(pending) = self.pending.get_mut(&name) {
            pending.place = place;
            pending.is_final = true;
        }
        while let Some(name) = self.next() {
            self.deliver(turn, name);
        }
    }

    /// The next message to deliver: no other one can get an earlier place.
    fn next(&self) -> Option<Name> {
        let first = self.pending.iter().min_by_key(|(_, pending)| pending.place);
        first.filter(|(_, pending)| pending.is_final).map(|(name, _)| *name) // rule 4
    }

    fn deliver(&mut self, turn: &mut Turn<'_, Self>, name: Name) {
        let Some(Pending { txns, .. }) = self.pending.remove(&name) else { return };
        self.delivered += 1;
        let who = u64::from(name.by.0) << 32 | name.number;
        turn.agree(ONE_ORDER, self.delivered, who);
        let answers: Vec<Vec<Op>> = txns.into_iter().map(|txn| self.run(txn)).collect();
        if let Some(own) = self.own.take_if(|own| own.name == name) {
            for (id, txn) in own.clients.into_iter().zip(answers) {
                turn.reply(id, Response::TxnOk { txn });
            }
            self.post(turn);
        }
    }

    /// Runs the operations one after the other, and fills in the results of the reads.
    fn run(&mut self, mut txn: Vec<Op>) -> Vec<Op> {
        for op in &mut txn {
            match op {
                Op::Append { key, element } => self.lists.entry(*key).or_default().push(*element),
                Op::Read { key, list } => *list = self.lists.get(key).cloned(),
            }
        }
        txn
    }
}
