//! Distributed transactions: the rules for coordinators and participants.

mod presumed_abort;
mod presumed_commit;
mod saga;
mod three_phase_commit;

use splitbrain_algorithms::transactions::{Shard, Txn};
use splitbrain_core::NodeId;
use splitbrain_core::workload::txn_list_append::Op;

const fn append(key: u64, element: u64) -> Op {
    Op::Append { key, element }
}

fn read(key: u64, list: &[u64]) -> Op {
    Op::Read { key, list: (!list.is_empty()).then(|| list.to_vec()) }
}

/// Builds a transaction ID from the coordinator's first boot.
const fn txn_id(coordinator: u16, number: u64) -> Txn {
    Txn { coordinator: NodeId(coordinator), boot: 1, number }
}

/// [bernstein1987 §3] All locks are held until the decision, including those of readers.
#[test]
fn prepared_transactions_hold_their_locks() {
    let mut shard = Shard::default();
    let ops = [append(0, 5), read(0, &[])];
    assert_eq!(shard.prepare(txn_id(0, 1), &ops), Some(vec![append(0, 5), read(0, &[5])]));
    assert_eq!(shard.prepare(txn_id(0, 2), &[read(0, &[])]), None, "write-locked");
    assert!(shard.prepare(txn_id(0, 3), &[read(3, &[])]).is_some());
    assert!(shard.prepare(txn_id(0, 4), &[read(3, &[])]).is_some(), "two may read");
    assert_eq!(shard.prepare(txn_id(0, 5), &[append(3, 6)]), None, "read-locked");
    shard.finish(txn_id(0, 1), true);
    assert_eq!(shard.prepare(txn_id(0, 6), &[read(0, &[])]), Some(vec![read(0, &[5])]));
    shard.finish(txn_id(0, 3), false);
    shard.finish(txn_id(0, 4), false);
    assert!(shard.prepare(txn_id(0, 7), &[append(3, 6)]).is_some());
}
