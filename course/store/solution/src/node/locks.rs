//<5
//! The transactions that a shard has prepared, with their locks.
//!
//! RULES       1. Readers share a key. A writer shares it with nobody.
//!             2. A transaction's first group decides its fate: the first `End` in its log wins.
//!             3. That group remembers a commit until all other groups have committed. So a
//!                transaction that it does not know is aborted, or is over everywhere [mohan1986].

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
    /// The commits that this group has decided, with the groups that must hear of them.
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

    /// Whether the operation must wait.
    pub fn block(&self, op: &Op) -> bool {
        //|commit // TODO store-commit: compare it with the operations of all prepared transactions.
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

    /// Releases the locks. Returns what is left to write; `None` if the transaction is aborted.
    pub fn end(&mut self, txn: TxnId, commit: bool) -> Option<Writes> {
        //|commit // TODO store-commit: see the rules at the top of this file. The call may be a
        //|commit // second one.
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

    /// Each transaction that somebody must still finish, with its groups.
    pub fn unfinished(&self) -> impl Iterator<Item = (&TxnId, &Vec<Group>)> {
        self.prepared.iter().map(|(txn, held)| (txn, &held.groups)).chain(&self.committed)
    }
}
//>
