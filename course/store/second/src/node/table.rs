//! A shard's values and locks. This is the participant in two-phase commit.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain::store::{Op, execute};
use splitbrain::{ErrorCode, story};

use super::command::{Group, Outcome, TxnId};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Table {
    values: BTreeMap<String, String>,
    /// Prepared operations act as locks, which are shared for reads and exclusive for writes.
    prepared: Vec<(TxnId, Vec<Op>)>,
    /// The floor of each coordinator, and the transactions above it that have ended here.
    floors: BTreeMap<Group, u64>,
    ended: BTreeSet<TxnId>,
}

impl Table {
    /// Executes operations, unless they must wait for a lock.
    pub fn run(&mut self, ops: &[Op]) -> Option<Outcome> {
        self.youngest_conflict(ops).is_none().then(|| self.execute(ops))
    }

    /// Returns a vote, or `None` to wait. Transactions only wait for older ones, so can't deadlock.
    pub fn prepare(&mut self, txn: TxnId, floor: u64, ops: &[Op]) -> Option<Outcome> {
        let known = self.floors.entry(txn.home).or_default();
        *known = floor.max(*known);
        self.ended.retain(|other| other.home != txn.home || other.number >= *known);
        if txn.number < *known || self.ended.contains(&txn) {
            return Some(Err(ErrorCode::TXN_CONFLICT));
        }
        let new = self.holders().all(|holder| holder != txn);
        if new && let Some(holder) = self.youngest_conflict(ops) {
            return (holder > txn).then_some(Err(ErrorCode::TXN_CONFLICT));
        }
        let vote = execute(ops, |key| self.values.get(key).cloned()).map(|done| done.results);
        if new && vote.is_ok() {
            self.prepared.push((txn, ops.to_vec()));
        }
        Some(vote)
    }

    pub fn finish(&mut self, txn: TxnId, commit: bool) {
        self.ended.insert(txn);
        let Some(index) = self.holders().position(|holder| holder == txn) else { return };
        let (_, ops) = self.prepared.remove(index);
        if commit {
            let outcome = self.execute(&ops);
            debug_assert!(outcome.is_ok(), "locked keys have changed since the vote");
        }
    }

    pub fn holders(&self) -> impl Iterator<Item = TxnId> {
        self.prepared.iter().map(|(txn, _)| *txn)
    }

    fn youngest_conflict(&self, ops: &[Op]) -> Option<TxnId> {
        let conflicts = |held: &Op| {
            ops.iter().any(|op| op.key() == held.key() && !(op.is_read() && held.is_read()))
        };
        self.prepared
            .iter()
            .filter(|(_, held)| held.iter().any(conflicts))
            .map(|(txn, _)| *txn)
            .max()
    }

    fn execute(&mut self, ops: &[Op]) -> Outcome {
        let done = execute(ops, |key| self.values.get(key).cloned())?;
        story::decided(|| format!("executes {ops:?}"));
        for (key, value) in done.writes {
            match value {
                Some(value) => self.values.insert(key, value),
                None => self.values.remove(&key),
            };
        }
        Ok(done.results)
    }
}
