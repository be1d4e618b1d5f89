//! Total order broadcast: every node delivers the same messages in the same order, with no leader.
//!
//! Replicas stay consistent if they apply the same commands in the same order. A single node could
//! assign sequence numbers, but then the whole cluster would depend on it.
//!
//! In Skeen's algorithm (Birman and Joseph 1987), every process proposes a timestamp for each
//! message, higher than any that it has seen. The sender picks the highest proposal and broadcasts
//! it as the final timestamp. Because a tentative timestamp can only increase, nothing can be
//! ordered before a message whose timestamp is both final and the lowest.
//!
//! # Rules
//!
//! 1. A process proposes a timestamp higher than any that it has proposed or received as final.
//! 2. The final timestamp is the highest of all the proposals.
//! 3. A timestamp includes the proposer's ID, so no two messages have the same one.
//! 4. A message is delivered once its timestamp is final and no other pending message has a lower
//!    one, whether final or tentative.
//!
//! # Cost and limitations
//!
//! Each broadcast takes 3(n - 1) messages (`Post`, `Propose` and `Final`), and batches the
//! transactions of all the clients waiting at that node. The sender can deliver it after one round
//! trip, and the other nodes one message delay later.
//!
//! Every process has to propose a timestamp, so one that stays down blocks all the others.
//! Lamport's mutual exclusion has the same weakness, although here no process gets exclusive
//! access. Tolerating failures requires consensus [cachin2011 §6.1].
//!
//! Next, read `sequencer.rs`, where one node chooses the order, and `raft.rs`, where a majority
//! does.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_algorithms::time::lamport::{LamportClock, Stamp};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// The invariant that every node delivers the same sequence of messages.
const TOTAL_ORDER: &str =
    "all deliver the same, in the same order: delivery {subject} is message #{value}";

/// The process, wrapped so that it can run as a node.
pub type TotalOrderBroadcast = Perfect<TotalOrder>;

/// A process with a replica of all lists.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TotalOrder {
    /// The logical clock that this process uses to propose timestamps.
    clock: LamportClock,
    /// Messages that have not been delivered yet.
    pending: BTreeMap<Name, Pending>,
    /// This process's own message, until it is delivered.
    own: Option<Own>,
    /// Client requests that arrived after `own` was posted.
    waiting: Vec<(RequestId, Vec<Op>)>,
    /// How many messages this process has posted.
    posted: u64,
    delivered: u64,
    lists: BTreeMap<u64, Vec<u64>>,
}

/// A unique message ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Name {
    /// The process that posted it.
    pub by: NodeId,
    /// That process's sequence number for the message, starting at 1.
    pub number: u64,
}

/// A message that has not been delivered yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pending {
    txns: Vec<Vec<Op>>,
    /// The final timestamp if it is known, and otherwise this process's proposal.
    place: Stamp,
    is_final: bool,
}

/// A message that this process has posted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Own {
    name: Name,
    /// The clients whose transactions are in it.
    clients: Vec<RequestId>,
    /// The highest timestamp among the `count` proposals received so far.
    largest: Stamp,
    count: usize,
}

/// A message between processes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks every process to propose a timestamp for a message.
    Post {
        /// The message ID.
        name: Name,
        /// The transactions to run, in order, when the message is delivered.
        txns: Vec<Vec<Op>>,
    },
    /// Responds to `Post` with a timestamp from the sender's clock.
    Propose {
        /// The message ID.
        name: Name,
        /// The proposed timestamp.
        place: Stamp,
    },
    /// Announces a message's final timestamp to every process.
    Final {
        /// The message ID.
        name: Name,
        /// The final timestamp.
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
    /// Broadcasts the waiting transactions as one batch, unless the previous batch is still
    /// pending.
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

    /// Queues a message with a new tentative timestamp, and returns that timestamp.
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
        while let Some(name) = self.next_deliverable() {
            self.deliver(turn, name);
        }
    }

    /// Returns the pending message with the lowest timestamp, if that timestamp is final.
    fn next_deliverable(&self) -> Option<Name> {
        let first = self.pending.iter().min_by_key(|(_, pending)| pending.place);
        first.filter(|(_, pending)| pending.is_final).map(|(name, _)| *name) // rule 4
    }

    fn deliver(&mut self, turn: &mut Turn<'_, Self>, name: Name) {
        let Some(Pending { txns, .. }) = self.pending.remove(&name) else { return };
        self.delivered += 1;
        let message_id = u64::from(name.by.0) << 32 | name.number;
        turn.agree(TOTAL_ORDER, self.delivered, message_id);
        let results: Vec<Vec<Op>> = txns.into_iter().map(|txn| self.run(txn)).collect();
        if let Some(own) = self.own.take_if(|own| own.name == name) {
            for (id, txn) in own.clients.into_iter().zip(results) {
                turn.reply(id, Response::TxnOk { txn });
            }
            self.post(turn);
        }
    }

    /// Executes the operations in order and fills in the read results.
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
