//! Isolation: a store in which concurrent transactions do not interfere with each other.
//<
//!
//! The store uses multi-version concurrency control (MVCC). Each commit gets a sequence number and
//! adds new versions. A transaction reads from the snapshot taken when it began, and a writer
//! aborts if a key that it depends on has changed since then.
//>

//| use std::collections::BTreeMap;
use std::collections::{BTreeMap, BTreeSet}; //<

use splitbrain::load::Both;
use splitbrain::load::sessions::{Level, Message, Sessions};
use splitbrain::workload::key_name;
use splitbrain::workload::txn_list_append::{Request, TxnListAppend};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal};

type List = Vec<u64>;
/// A write set: the new list for each key that a transaction has written.
type Writes = BTreeMap<u64, List>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Store {
    //| /// The committed list for each key.
    //| lists: BTreeMap<u64, List>,
    //<
    /// The sequence number of the latest commit.
    commits: u64,
    /// Each key's versions with their commit numbers, oldest first.
    versions: BTreeMap<u64, Vec<(u64, List)>>,
    //>
    /// The active transactions, keyed by transaction ID.
    open: BTreeMap<u64, Transaction>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Transaction {
    level: Level,
    //<
    /// The number of the latest commit that is visible to this transaction.
    snapshot: u64,
    reads: BTreeSet<u64>,
    //>
    /// The buffered writes, which other transactions cannot see until the commit.
    writes: Writes,
}

impl Node for Store {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = ();
    /// One record per commit, so that a transaction's writes survive a crash atomically.
    type Disk = Wal<(), Writes>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut store = Self::default();
        for writes in cx.disk.log() {
            store.install(writes.clone());
        }
        store
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "ask the application");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, statement: Message) {
        let txn = statement.txn();
        let response = match statement {
            Message::Begin { level, .. } => Some(self.begin(txn, level)),
            Message::Read { key, .. } => self.read(txn, key),
            Message::Write { key, list, .. } => self.write(txn, key, list),
            Message::Commit { .. } => self.commit(cx, txn),
            Message::Rollback { .. } => return self.roll_back(txn),
            _ => return,
        };
        cx.send(from, response.unwrap_or(Message::Unknown { txn }));
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //| let lists = self.lists.iter().map(|(key, list)| (key_name(*key), format!("{list:?}")));
        //| shapes.table("lists", lists);
        //<
        let versions = self.versions.iter().flat_map(|(key, history)| {
            history
                .iter()
                .map(|(commit, list)| (format!("{}@{commit}", key_name(*key)), format!("{list:?}")))
        });
        shapes.table("versions", versions);
        let snapshots = self.open.iter().map(|(txn, open)| (format!("txn {txn}"), open.snapshot));
        shapes.table("snapshots", snapshots);
        //>
    }
}

/// The statement handlers. They return `None` if the transaction was lost in a crash.
impl Store {
    fn begin(&mut self, txn: u64, level: Level) -> Message {
        //| // TODO 1: remember which commits this transaction sees.
        //| self.open.insert(txn, Transaction { level, writes: Writes::new() });
        //<
        let (snapshot, reads, writes) = (self.commits, BTreeSet::new(), Writes::new());
        self.open.insert(txn, Transaction { level, snapshot, reads, writes });
        //>
        Message::Done { txn }
    }

    fn read(&mut self, txn: u64, key: u64) -> Option<Message> {
        let reader = self.open.get_mut(&txn)?;
        //| // TODO 1: this list may have been committed after the transaction began.
        //| let committed = self.lists.get(&key);
        //<
        reader.reads.insert(key);
        let mut versions = self.versions.get(&key).into_iter().flatten();
        let committed =
            versions.rfind(|(commit, _)| *commit <= reader.snapshot).map(|(_, list)| list);
        //>
        let list = reader.writes.get(&key).or(committed).cloned().unwrap_or_default();
        Some(Message::Value { txn, list })
    }

    fn write(&mut self, txn: u64, key: u64, list: List) -> Option<Message> {
        self.open.get_mut(&txn)?.writes.insert(key, list);
        Some(Message::Done { txn })
    }

    fn commit(&mut self, cx: &mut Context<Self>, txn: u64) -> Option<Message> {
        let transaction = self.open.remove(&txn)?;
        if transaction.writes.is_empty() {
            return Some(Message::Done { txn });
        }
        //| // TODO 2 and 3: return `Aborted` on a conflict. The isolation level defines what conflicts.
        //<
        if self.has_conflict(&transaction) {
            return Some(Message::Aborted { txn });
        }
        //>
        cx.disk.append(transaction.writes.clone());
        cx.sync();
        self.install(transaction.writes);
        Some(Message::Done { txn })
    }

    fn roll_back(&mut self, txn: u64) {
        self.open.remove(&txn);
    }

    //<
    /// Returns whether a key that the transaction depends on has changed since its snapshot.
    fn has_conflict(&self, transaction: &Transaction) -> bool {
        let has_changed = |key: &u64| self.rival_commit(*key, transaction.snapshot).is_some();
        match transaction.level {
            Level::Snapshot => transaction.writes.keys().any(has_changed),
            Level::Serializable => {
                transaction.writes.keys().chain(&transaction.reads).any(has_changed)
            }
        }
    }

    /// Returns the last commit that wrote the key, unless the snapshot includes it.
    fn rival_commit(&self, key: u64, snapshot: u64) -> Option<u64> {
        let &(written, _) = self.versions.get(&key)?.last()?;
        let is_conflict = written > snapshot;
        is_conflict.then_some(written)
    }

    //>
    /// Makes a committed transaction's writes visible.
    fn install(&mut self, writes: Writes) {
        //| // TODO 1: active transactions still need the old versions.
        //| // TODO 4: remove the versions that no transaction can see any more.
        //| self.lists.extend(writes);
        //<
        self.commits += 1;
        for (key, list) in writes {
            self.versions.entry(key).or_default().push((self.commits, list));
        }
        self.vacuum();
        //>
    }
    //<

    /// Removes the versions that were already overwritten when the oldest active snapshot was
    /// taken.
    fn vacuum(&mut self) {
        let oldest = self.open.values().map(|it| it.snapshot).min().unwrap_or(self.commits);
        for versions in self.versions.values_mut().filter(|history| history.len() > 1) {
            let visible = versions.iter().rposition(|(commit, _)| *commit <= oldest);
            versions.drain(..visible.unwrap_or(0));
        }
    }
    //>
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Sessions, Store>>()
}
