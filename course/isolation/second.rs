//! Isolation with undo records: the store keeps one list per key and needs no commit numbers.
//!
//! A commit updates its lists in place and gives the old ones to every active transaction, so old
//! versions are freed along with their readers. A writer that holds an old version of a key that it
//! depends on can no longer commit, and is aborted at its next statement.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::load::Both;
use splitbrain::load::sessions::{Level, Message, Sessions};
use splitbrain::workload::txn_list_append::{Request, TxnListAppend};
use splitbrain::{Context, Node, NodeId, RequestId, Wal};

type Lists = BTreeMap<u64, Vec<u64>>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Database {
    lists: Lists,
    open: BTreeMap<u64, Workspace>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Workspace {
    validates_reads: bool,
    /// The keys that must not change before the commit.
    conflict_keys: BTreeSet<u64>,
    /// The original values of the lists that other transactions have overwritten since this one
    /// began.
    undo: Lists,
    writes: Lists,
}

impl Node for Database {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = ();
    type Disk = Wal<(), Lists>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self { lists: cx.disk.log().iter().flat_map(Lists::clone).collect(), open: BTreeMap::new() }
    }

    fn on_request(&mut self, _: &mut Context<Self>, _: RequestId, _: Request) {}

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, statement: Message) {
        let txn = statement.txn();
        let mut work = match (&statement, self.open.remove(&txn)) {
            (Message::Rollback { .. }, _) => return,
            (Message::Begin { level, .. }, _) => {
                Workspace { validates_reads: *level == Level::Serializable, ..Workspace::default() }
            }
            (_, Some(work)) => work,
            (_, None) => return cx.send(from, Message::Unknown { txn }),
        };
        let mut response = Message::Done { txn };
        if let Message::Read { key, .. } = statement {
            work.conflict_keys.extend(work.validates_reads.then_some(key));
            let list =
                [&work.writes, &work.undo, &self.lists].iter().find_map(|lists| lists.get(&key));
            response = Message::Value { txn, list: list.cloned().unwrap_or_default() };
        } else if let Message::Write { key, list, .. } = &statement {
            work.conflict_keys.insert(*key);
            work.writes.insert(*key, list.clone());
        }
        if !work.writes.is_empty()
            && work.conflict_keys.iter().any(|key| work.undo.contains_key(key))
        {
            response = Message::Aborted { txn };
        } else if !matches!(statement, Message::Commit { .. }) {
            self.open.insert(txn, work);
        } else if !work.writes.is_empty() {
            self.commit(cx, work.writes);
        }
        cx.send(from, response);
    }
}

impl Database {
    fn commit(&mut self, cx: &mut Context<Self>, lists: Lists) {
        cx.disk.append(lists.clone());
        cx.sync();
        for (key, list) in lists {
            let old = self.lists.insert(key, list).unwrap_or_default();
            for other in self.open.values_mut() {
                other.undo.entry(key).or_insert_with(|| old.clone());
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Sessions, Database>>()
}
