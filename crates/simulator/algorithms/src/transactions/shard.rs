//! A shard: one node's lists, and the prepared transactions that hold locks on them.
//!
//! Between voting yes and learning the decision, a participant must remain able to either commit or
//! abort, so no other transaction may interfere.
//!
//! Prepared operations are stored separately from the committed data. A read takes a shared lock on
//! its list, and an append takes an exclusive lock. Every lock is held until the decision, which
//! makes transactions serializable. This is two-phase *locking* [bernstein1987 §3].
//!
//! # Rules
//!
//! 1. An operation that conflicts with a lock is rejected immediately, so there are no deadlocks.
//! 2. A transaction reads its own appends.
//!
//! Even read locks must be held until the decision. Otherwise, a transaction could read one shard
//! before another transaction commits, and a second shard afterwards.
//!
//! Next, read `presumed_abort.rs`, which commits transactions across shards.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::txn_list_append::Op;
use splitbrain_core::{NodeId, Shapes};

/// A unique transaction ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Txn {
    /// The coordinator of the transaction.
    pub coordinator: NodeId,
    /// The coordinator's boot count.
    pub boot: u64,
    /// The transaction's sequence number within that boot.
    pub number: u64,
}

impl Txn {
    /// Returns a label for reports of unfinished work, such as `transaction 7 of n2 (boot 1)`.
    pub fn name(&self) -> String {
        format!("transaction {} of {} (boot {})", self.number, self.coordinator, self.boot)
    }
}

/// The lists that one node owns.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default)]
pub struct Shard {
    lists: BTreeMap<u64, Vec<u64>>,
    /// Each undecided transaction's operations on this shard, with their read results.
    prepared: BTreeMap<Txn, Vec<Op>>,
}

impl Shard {
    /// Prepares a transaction and locks its lists. Returns the operations with their read results,
    /// or `None` if another transaction holds a conflicting lock.
    pub fn prepare(&mut self, txn: Txn, ops: &[Op]) -> Option<Vec<Op>> {
        let others = self.prepared.iter().filter(|(other, _)| **other != txn);
        if others.flat_map(|(_, held)| held).any(|held| ops.iter().any(|op| conflict(held, op))) {
            return None; // rule 1
        }
        let mut done: Vec<Op> = Vec::new();
        for op in ops {
            done.push(match op {
                Op::Read { key, .. } => Op::Read { key: *key, list: self.read(*key, &done) },
                Op::Append { .. } => op.clone(),
            });
        }
        self.prepared.insert(txn, done.clone());
        Some(done)
    }

    /// Reads a list, including the elements that this transaction has appended so far.
    fn read(&self, key: u64, done: &[Op]) -> Option<Vec<u64>> {
        let own = done.iter().filter_map(|op| match op {
            Op::Append { key: target, element } if *target == key => Some(*element),
            _ => None,
        });
        let list: Vec<u64> =
            self.lists.get(&key).into_iter().flatten().copied().chain(own).collect(); // rule 2
        (!list.is_empty()).then_some(list)
    }

    /// The operations of a prepared transaction, with the results of its reads.
    pub fn prepared(&self, txn: Txn) -> Option<&Vec<Op>> {
        self.prepared.get(&txn)
    }

    /// All prepared transactions.
    pub fn in_doubt(&self) -> impl Iterator<Item = Txn> {
        self.prepared.keys().copied()
    }

    /// Commits or aborts a prepared transaction, and releases its locks.
    pub fn finish(&mut self, txn: Txn, commit: bool) {
        for op in self.prepared.remove(&txn).into_iter().flatten().filter(|_| commit) {
            if let Op::Append { key, element } = op {
                self.lists.entry(key).or_default().push(element);
            }
        }
    }

    /// Adds the lists and the number of prepared transactions to a diagram.
    pub fn show_shapes(&self, shapes: &mut Shapes) {
        let rows = self.lists.iter().map(|(key, list)| (key_name(*key), format!("{list:?}")));
        shapes.table("lists", rows);
        shapes.value("in doubt", self.prepared.len());
    }
}

/// Whether two operations from different transactions need conflicting locks.
fn conflict(one: &Op, other: &Op) -> bool {
    let read = |op: &Op| matches!(op, Op::Read { .. });
    key(one) == key(other) && !(read(one) && read(other))
}

/// Groups a transaction's operations by the node that must execute them.
pub fn parts(ops: &[Op], nodes: usize) -> BTreeMap<NodeId, Vec<Op>> {
    let mut parts: BTreeMap<NodeId, Vec<Op>> = BTreeMap::new();
    for op in ops {
        parts.entry(owner(op, nodes)).or_default().push(op.clone());
    }
    parts
}

/// Reassembles the results from each node in the transaction's original order.
pub fn whole(ops: &[Op], parts: BTreeMap<NodeId, Vec<Op>>, nodes: usize) -> Vec<Op> {
    let mut parts: BTreeMap<_, _> =
        parts.into_iter().map(|(node, part)| (node, part.into_iter())).collect();
    ops.iter().filter_map(|op| parts.get_mut(&owner(op, nodes))?.next()).collect()
}

/// Returns the node that owns an operation's key.
fn owner(op: &Op, nodes: usize) -> NodeId {
    NodeId(u16::try_from(key(op) % nodes as u64).unwrap_or(0))
}

const fn key(op: &Op) -> u64 {
    let (Op::Read { key, .. } | Op::Append { key, .. }) = op;
    *key
}
