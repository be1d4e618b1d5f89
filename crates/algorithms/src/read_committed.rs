//! Read committed, always available: transactions that wait for no other node.
//!
//! PROBLEM     Every node must answer every transaction at once, even while it is cut off from all
//!             others. Then two transactions may write the same key at the same time. What can
//!             still be guaranteed?
//! IDEA        Run each transaction on this node's replica, and tell the others afterwards. They
//!             receive only finished transactions, and only the last value of each key, so no
//!             transaction is ever seen halfway (no G1a, no G1b). Every writing transaction gets a
//!             stamp larger than all that its node has seen. The value with the larger stamp wins,
//!             on every key and every node: so all writes are in one order, and reads are later
//!             than the writes they see (no G0, no G1c) [bailis2013 §5.1], (Lamport 1978).
//! RULES       1. A transaction's writes are invisible until it ends. Then its last value of each
//!                key becomes visible, all of them at once.
//!             2. A stamp is larger than every stamp that the node has seen, and contains the
//!                node's name, so no two transactions have the same stamp.
//!             3. A larger stamp replaces a smaller one, never the reverse.
//!             4. Writes and their stamp are on disk before anyone else sees them: a node that
//!                forgot a stamp would use it again.
//!             5. Every peer gets its turn to receive the whole table, forever.
//! MESSAGES    Merge { values }    to the peer whose turn it is: my whole table
//! COST        Only a sync before the answer; afterwards the whole table in every message.
//!             broadcast/gossip.rs shows how to send less.
//! CAVEATS     This is far from serializable. If two transactions read a counter and write it back,
//!             one of the updates is lost (lost update). A client that asks another node may not
//!             see its own writes. That is the price of never waiting [bailis2013 §3]. sequencer.rs
//!             makes the opposite choice.
//! READ NEXT   sequencer.rs

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::txn_rw_register::{Op, Request, Response, TxnRwRegister};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two merges. A range, so that the nodes do not all act at once.
const PERIOD: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of all registers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReadCommitted {
    values: BTreeMap<u64, Version>,
    /// The largest counter of a stamp that this node has seen.
    clock: u64,
    /// The peer that was last sent the table.
    last: NodeId,
}

/// A value that a finished transaction has written to a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Version {
    /// The stamp of the transaction.
    pub stamp: Stamp,
    /// The value.
    pub value: u64,
}

/// The time of a transaction. Ordered by the counter, and by the node if the counters are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// One more than the largest counter that the node had seen.
    pub counter: u64,
    /// The node that ran the transaction.
    pub node: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Replace your values by these, where these are newer.
    Merge {
        /// The sender's whole table.
        values: BTreeMap<u64, Version>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the table to the next peer.
    Round,
}

impl Node for ReadCommitted {
    type Api = TxnRwRegister;
    type Message = Message;
    type Timer = Timer;
    /// The writes of each transaction here, and the newer values of each message.
    type Disk = Wal<(), BTreeMap<u64, Version>>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
        let mut node = Self { values: BTreeMap::new(), clock: 0, last: cx.id() };
        for values in cx.disk.log() {
            node.take_over(values);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn { mut txn } = request;
        let mut written: BTreeMap<u64, u64> = BTreeMap::new();
        for op in &mut txn {
            match op {
                Op::Write { key, value } => _ = written.insert(*key, *value), // rule 1
                Op::Read { key, value } => {
                    let own = written.get(key).copied();
                    *value = own.or_else(|| self.values.get(key).map(|version| version.value));
                }
            }
        }
        let stamp = Stamp { counter: self.clock + 1, node: cx.id() }; // rule 2
        let version = |(key, value)| (key, Version { stamp, value });
        self.keep(cx, written.into_iter().map(version).collect());
        cx.reply(id, Response::TxnOk { txn });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        let Message::Merge { values } = message;
        self.keep(cx, values); // the node's next stamp will be larger than these
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 5
            cx.send(peer, Message::Merge { values: self.values.clone() });
        }
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("copy", self.values.iter().map(|(key, it)| (key_name(*key), it.value)));
    }
}

impl ReadCommitted {
    /// Keeps newer values, on disk and in memory. When this returns, others may see them.
    fn keep(&mut self, cx: &mut Context<Self>, values: BTreeMap<u64, Version>) {
        let mut newer = values;
        newer.retain(|key, version| self.is_newer(*key, *version));
        if !newer.is_empty() {
            self.take_over(&newer);
            cx.disk.append(newer);
            cx.sync(); // rule 4
        }
    }

    fn take_over(&mut self, newer: &BTreeMap<u64, Version>) {
        for (key, version) in newer {
            self.clock = self.clock.max(version.stamp.counter); // rule 2
            self.values.insert(*key, *version);
        }
    }

    fn is_newer(&self, key: u64, version: Version) -> bool {
        self.values.get(&key).is_none_or(|held| held.stamp < version.stamp) // rule 3
    }
}
