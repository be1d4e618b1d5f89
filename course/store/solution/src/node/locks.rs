//<5
//! A shard's prepared transactions and the locks that they hold.
//!
//! 1. Reads take shared locks, and writes take exclusive locks.
//! 2. A transaction's first group decides its outcome. The first `End` in that group's log wins.
//! 3. That group remembers a commit until all other groups have committed. An unknown transaction
//!    has therefore either aborted or finished everywhere, a rule known as presumed abort
//!    [mohan1986].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::store::{Op, Value};
use splitbrain::story;

use super::call::TxnId;
use super::plan::Group;

type Writes = BTreeMap<String, Value>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Locks {
    group: Group,
    prepared: BTreeMap<TxnId, Prepared>,
    /// The transactions that this group decided to commit, and the groups that take part in each.
    committed: BTreeMap<TxnId, Vec<Group>>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Prepared {
    ops: Vec<Op>,
    writes: Writes,
    groups: Vec<Group>,
}

impl Locks {
    pub fn new(group: Group) -> Self {
        Self { group, ..Self::default() }
    }

    /// Returns whether `op` has to wait for a lock.
    pub fn conflicts_with(&self, op: &Op) -> bool {
        //|commit // TODO store-commit: check `op` against the operations of every prepared
        //|commit // transaction.
        //|commit false
        //<commit
        let mut held = self.prepared.values().flat_map(|prepared| &prepared.ops);
        held.any(|held| held.key() == op.key() && !(held.is_read() && op.is_read()))
        //>
    }

    pub fn prepare(&mut self, txn: TxnId, groups: &[Group], ops: &[Op], writes: Writes) {
        story::decided(|| format!("prepares {ops:?}"));
        self.prepared.insert(txn, Prepared { ops: ops.into(), writes, groups: groups.into() });
    }

    /// Releases a transaction's locks. Returns the writes left to apply, or `None` if it aborted.
    pub fn end(&mut self, txn: TxnId, commit: bool) -> Option<Writes> {
        //|commit // TODO store-commit: follow the rules at the top of this file. The transaction
        //|commit // may already have ended.
        //|commit None
        //<commit
        let Some(Prepared { ops, writes, groups }) = self.prepared.remove(&txn) else {
            return self.committed.contains_key(&txn).then(Writes::new);
        };
        story::decided(|| format!("{} {ops:?}", if commit { "commits" } else { "aborts" }));
        if commit && groups[0] == self.group {
            self.committed.insert(txn, groups);
        }
        commit.then_some(writes)
        //>
    }

    pub fn forget(&mut self, txn: TxnId) {
        self.committed.remove(&txn);
    }

    /// Returns each transaction that still needs a coordinator, along with its groups.
    pub fn unfinished(&self) -> impl Iterator<Item = (&TxnId, &Vec<Group>)> {
        self.prepared.iter().map(|(txn, held)| (txn, &held.groups)).chain(&self.committed)
    }
}
//>
