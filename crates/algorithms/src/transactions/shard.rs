//! A shard: the lists of one node, and the prepared transactions that may still change them.
//!
//! PROBLEM     Between its yes and the decision, a participant must be able to commit and to abort,
//!             and no other transaction may interfere.
//! IDEA        Prepared operations are stored separately, and lock the lists that they use. Several
//!             transactions may read a list at the same time, but a transaction that appends needs
//!             it alone. All locks are held until the decision, so transactions look as if they ran
//!             one after another (two-phase *locking* [bernstein1987 §3]).
//! RULES       1. An operation on a locked list is refused at once, so there are no deadlocks.
//!             2. A transaction's reads include its own appends.
//! CAVEATS     Readers must hold their locks until the decision, too. Otherwise a transaction could
//!             read one shard before another transaction, and the next shard after it.
//! READ NEXT   presumed_abort.rs, which commits transactions over several shards

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::txn_list_append::Op;
use splitbrain_core::{NodeId, Shapes};

/// The unique name of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Txn {
    /// The coordinator of the transaction.
    pub coordinator: NodeId,
    /// The coordinator's boot.
    pub boot: u64,
    /// The number of the transaction in that boot.
    pub number: u64,
}

impl Txn {
    /// Its name as open work, such as `transaction 7 of n2 (boot 1)`.
    pub fn name(&self) -> String {
        format!("transaction {} of {} (boot {})", self.number, self.coordinator, self.boot)
    }
}

/// The lists of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default)]
pub struct Shard {
    lists: BTreeMap<u64, Vec<u64>>,
    /// The undecided transactions: their operations here, with the results of the reads.
    prepared: BTreeMap<Txn, Vec<Op>>,
}

impl Shard {
    /// Prepares a transaction, and locks its lists. Returns the operations with the results of the
    /// reads, or `None` if another transaction has a lock.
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

    /// A list, with the elements that the transaction itself has appended so far.
    fn read(&self, key: u64, done: &[Op]) -> Option<Vec<u64>> {
        let own = done.iter().filter_map(|op| match op {
            Op::Append { key: its, element } if *its == key => Some(*element),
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

    /// Names the lists, and the number of prepared transactions, for pictures.
    pub fn show_shapes(&self, shapes: &mut Shapes) {
        let rows = self.lists.iter().map(|(key, list)| (key_name(*key), format!("{list:?}")));
        shapes.table("lists", rows);
        shapes.value("in doubt", self.prepared.len());
    }
}

/// Whether two operations of different transactions exclude each other.
fn conflict(one: &Op, other: &Op) -> bool {
    let read = |op: &Op| matches!(op, Op::Read { .. });
    key(one) == key(other) && !(read(one) && read(other))
}

/// The operations of a transaction, by the node that must execute them.
pub fn parts(ops: &[Op], nodes: usize) -> BTreeMap<NodeId, Vec<Op>> {
    let mut parts: BTreeMap<NodeId, Vec<Op>> = BTreeMap::new();
    for op in ops {
        parts.entry(owner(op, nodes)).or_default().push(op.clone());
    }
    parts
}

/// Joins the executed parts again, in the order of the whole transaction.
pub fn whole(ops: &[Op], parts: BTreeMap<NodeId, Vec<Op>>, nodes: usize) -> Vec<Op> {
    let mut parts: BTreeMap<_, _> =
        parts.into_iter().map(|(node, part)| (node, part.into_iter())).collect();
    ops.iter().filter_map(|op| parts.get_mut(&owner(op, nodes))?.next()).collect()
}

/// The node that owns the list of an operation.
fn owner(op: &Op, nodes: usize) -> NodeId {
    NodeId(u16::try_from(key(op) % nodes as u64).unwrap_or(0))
}

const fn key(op: &Op) -> u64 {
    let (Op::Read { key, .. } | Op::Append { key, .. }) = op;
    *key
}
