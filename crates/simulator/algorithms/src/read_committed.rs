//! Highly available read committed transactions, which never wait for another node.
//!
//! Every node must respond to every transaction immediately, even when it is partitioned from the
//! others. Two transactions may then write the same key concurrently, but some isolation is still
//! possible.
//!
//! Each transaction runs on the local replica and is replicated asynchronously. Peers receive only
//! the final values of committed transactions, which rules out aborted and intermediate reads (G1a
//! and G1b). Each writing transaction gets a timestamp higher than any that its node has seen, and
//! the highest timestamp wins on every key and node. Writes are therefore totally ordered, and a
//! read is ordered after the write that it observes. This rules out dirty writes and circular
//! information flow (G0 and G1c) [bailis2013 §5.1], (Lamport 1978).
//!
//! # Rules
//!
//! 1. A transaction's writes are buffered until it commits. Its final values then become visible
//!    atomically.
//! 2. A new timestamp is higher than any that the node has seen, and includes the node ID to make
//!    it unique.
//! 3. A value is only ever replaced by one with a higher timestamp.
//! 4. Writes and their timestamp are persisted before they become visible. Otherwise, a node could
//!    reuse a timestamp after a crash.
//! 5. A node keeps sending its full table to each of its peers in turn.
//!
//! # Cost and limitations
//!
//! A client waits for only one disk sync, but every replication message carries the full table.
//! `broadcast/gossip.rs` shows how to send less.
//!
//! This is much weaker than serializability. If two transactions read a counter and write it back,
//! one update can be lost, and a client that switches nodes may not see its own writes. That is the
//! cost of never waiting [bailis2013 §3].
//!
//! Next, read `sequencer.rs`, which makes the opposite trade-off.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::txn_rw_register::{Op, Request, Response, TxnRwRegister};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The gossip interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of all registers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ReadCommitted {
    values: BTreeMap<u64, Version>,
    /// The Lamport clock, which is the highest timestamp counter that this node has seen.
    clock: u64,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// A value that a committed transaction wrote to a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Version {
    /// The transaction's timestamp.
    pub stamp: Stamp,
    /// The value.
    pub value: u64,
}

/// A transaction's Lamport timestamp. Timestamps are ordered by counter, and then by node.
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
    /// Asks the receiver to adopt any of these values that are newer than its own.
    Merge {
        /// The sender's whole table.
        values: BTreeMap<u64, Version>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the table to the next peer.
    Round,
}

impl Node for ReadCommitted {
    type Api = TxnRwRegister;
    type Message = Message;
    type Timer = Timer;
    /// Each batch of versions that was applied, from either a local transaction or a peer.
    type Disk = Wal<(), BTreeMap<u64, Version>>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        let mut node = Self { values: BTreeMap::new(), clock: 0, last: cx.id() };
        for values in cx.disk.log() {
            node.apply(values);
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
        self.merge(cx, written.into_iter().map(version).collect());
        cx.reply(id, Response::TxnOk { txn });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _: NodeId, message: Message) {
        let Message::Merge { values } = message;
        self.merge(cx, values); // the node's next timestamp will be higher than these
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 5
            cx.send(peer, Message::Merge { values: self.values.clone() });
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("copy", self.values.iter().map(|(key, entry)| (key_name(*key), entry.value)));
    }
}

impl ReadCommitted {
    /// Applies and persists the values that are newer than ours. They are then safe to reveal.
    fn merge(&mut self, cx: &mut Context<Self>, values: BTreeMap<u64, Version>) {
        let mut newer = values;
        newer.retain(|key, version| self.is_newer(*key, *version));
        if !newer.is_empty() {
            self.apply(&newer);
            cx.disk.append(newer);
            cx.sync(); // rule 4
        }
    }

    fn apply(&mut self, newer: &BTreeMap<u64, Version>) {
        for (key, version) in newer {
            self.clock = self.clock.max(version.stamp.counter); // rule 2
            self.values.insert(*key, *version);
        }
    }

    fn is_newer(&self, key: u64, version: Version) -> bool {
        self.values.get(&key).is_none_or(|ours| ours.stamp < version.stamp) // rule 3
    }
}
