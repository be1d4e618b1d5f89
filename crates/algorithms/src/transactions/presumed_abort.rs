//! Two-phase commit with presumed abort: transactions unknown to the coordinator were aborted.
//!
//! PROBLEM     A coordinator that must be able to report the outcome of every transaction writes
//!             each one to its disk, twice, and can never forget one. But no participant will ever
//!             ask about most of them.
//! IDEA        Ask every participant for its vote, and commit only if all vote yes
//!             [gray1978 §5.8.3.3]. Then let a missing record have a meaning: the coordinator
//!             records only commits, and reports every unknown transaction as aborted
//!             [mohan1986 §3]. So a crash decides all transactions in progress: they are aborted.
//! RULES       1. Before a participant votes yes, its operations and the results of its reads are
//!                on disk, because locks must survive a crash.
//!             2. A participant that has voted yes neither commits nor aborts on its own. It asks
//!                [gray1978 §5.8.3.3].
//!             3. The coordinator commits only if every participant has voted yes. The commit is on
//!                disk before anyone learns of it.
//!             4. It reports an unknown transaction as aborted [mohan1986 §3]. While it still
//!                counts votes, it does not answer.
//!             5. It remembers a commit until every participant has confirmed it. Only then may it
//!                forget it [mohan1986 §3].
//!             6. A participant executes a transaction only once, so it remembers the ones that it
//!                has committed. Otherwise an old `Prepare` would start the transaction again, and
//!                the coordinator might still answer "commit".
//! MESSAGES    Prepare { txn, ops }       to the owners of the keys: can you do this?
//!             Vote    { txn, done }      back: yes, with the results of the reads; or no
//!             Decide  { txn, commit }    to all participants: apply it, or forget it
//!             Confirm { txn }            back: it is done
//!             Ask     { txn }            to the coordinator: what was decided?
//! COST        Two round trips; a sync on each participant for its yes, another for the commit, and
//!             one on the coordinator. The client is answered after the coordinator's sync. An
//!             abort needs no sync on the coordinator.
//! CAVEATS     The protocol blocks: while the coordinator is down, participants keep their locks.
//!             If a transaction meets a lock again and again, its client gets an error and may
//!             retry later. In the paper, a participant that only reads releases its locks with its
//!             vote [mohan1986 §3]. This would be wrong here, because some locks are only taken
//!             during the voting. Committed transactions are remembered forever.
//! READ NEXT   presumed_commit.rs, the opposite; three_phase_commit.rs, which does not block

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::{Shard, Txn, parts, whole};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, story};
use splitbrain_core::{Wal, ms, us};

/// The rule that all nodes come to the same decision.
const ONE_DECISION: &str = "one decision: {value:abort|commit}";

/// The time to wait before a message is repeated.
const RETRY: Duration = ms(100);
/// The time that a transaction waits after it has met a lock.
const BACK_OFF: RangeInclusive<Duration> = ms(5)..=ms(50);
/// The time between the first record and its sync, so that one sync serves many records.
const GATHER: Duration = us(500);
/// The number of requests for votes before a transaction is given up.
const TRIES_MAX: u32 = 8;

/// A participant for its own keys, and the coordinator of its clients' transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PresumedAbort {
    shard: Shard,
    /// The transactions that were committed here.
    committed: BTreeSet<Txn>,
    /// The coordinator's undecided transactions.
    open: BTreeMap<Txn, Open>,
    /// The coordinator's committed transactions, with the participants that have not confirmed.
    unconfirmed: BTreeMap<Txn, BTreeSet<NodeId>>,
    /// The name of the coordinator's last transaction.
    last: Txn,
    /// Messages that may be sent after the next sync.
    promises: Vec<(NodeId, Message)>,
    /// Transactions that the coordinator will commit after the next sync.
    decided: BTreeMap<Txn, Open>,
}

/// A transaction before its decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    request: RequestId,
    ops: Vec<Op>,
    tries: u32,
    /// The participants that have voted yes, with the results of their reads.
    yes: BTreeMap<NodeId, Vec<Op>>,
}

/// A record on disk, of a participant or of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The participant has voted yes to these operations.
    Prepared(Txn, Vec<Op>),
    /// The participant has received the decision.
    Finished(Txn, bool),
    /// The coordinator has decided to commit, and must inform these participants.
    Committed(Txn, BTreeSet<NodeId>),
    /// All participants have confirmed the commit.
    Forgotten(Txn),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Can you execute these operations?
    Prepare {
        /// The transaction.
        txn: Txn,
        /// The participant's part of it.
        ops: Vec<Op>,
    },
    /// A participant's vote.
    Vote {
        /// The transaction.
        txn: Txn,
        /// Its operations, with the results of the reads; `None` for a no.
        done: Option<Vec<Op>>,
    },
    /// The decision: apply the transaction, or forget it.
    Decide {
        /// The transaction.
        txn: Txn,
        /// Whether to apply it.
        commit: bool,
    },
    /// The commit is done.
    Confirm {
        /// The transaction.
        txn: Txn,
    },
    /// What was decided?
    Ask {
        /// The transaction.
        txn: Txn,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// On the coordinator: some votes are missing.
    Votes(Txn),
    /// On the coordinator: some confirmations are missing.
    Confirmations(Txn),
    /// On a participant: the decision is missing.
    Doubt(Txn),
    /// On every node: sync the collected records.
    Sync,
}

impl Node for PresumedAbort {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and the records.
    type Disk = Wal<u64, Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let mut node = Self {
            shard: Shard::default(),
            committed: BTreeSet::new(),
            open: BTreeMap::new(),
            unconfirmed: BTreeMap::new(),
            last: Txn { coordinator: cx.id(), boot, number: 0 },
            promises: Vec::new(),
            decided: BTreeMap::new(),
        };
        for record in cx.disk.log() {
            node.replay(record);
        }
        for txn in node.shard.in_doubt() {
            cx.set_timer(Timer::Doubt(txn), RETRY);
        }
        for txn in node.unconfirmed.keys() {
            cx.set_timer(Timer::Confirmations(*txn), RETRY); // rule 5
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Txn { txn } = request;
        self.begin(cx, Open { request: id, ops: txn, tries: 0, yes: BTreeMap::new() });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { txn, ops } => self.on_prepare(cx, txn, &ops),
            Message::Vote { txn, done } => self.on_vote(cx, from, txn, done),
            Message::Decide { txn, commit } => self.on_decide(cx, txn, commit),
            Message::Confirm { txn } => self.on_confirm(cx, from, txn),
            Message::Ask { txn } => self.on_ask(cx, from, txn),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Votes(txn) => self.ask_for_votes(cx, txn),
            Timer::Confirmations(txn) => self.tell(cx, txn),
            Timer::Doubt(txn) => {
                if self.shard.prepared(txn).is_some() {
                    // [gray1978 §5.8.3.3] rule 2
                    cx.send(txn.coordinator, Message::Ask { txn });
                    cx.set_timer(Timer::Doubt(txn), RETRY);
                }
            }
            Timer::Sync => {
                cx.sync(); // rules 1, 3 and 5
                for (to, message) in std::mem::take(&mut self.promises) {
                    cx.send(to, message);
                }
                for (txn, open) in std::mem::take(&mut self.decided) {
                    self.commit(cx, txn, open);
                }
            }
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.shard.show_shapes(shapes);
    }

    fn open_work(&self) -> Vec<String> {
        let coordinated = self.open.keys().chain(self.unconfirmed.keys()).copied();
        self.shard.in_doubt().chain(coordinated).map(|txn| txn.name()).collect()
    }
}

impl PresumedAbort {
    fn replay(&mut self, record: &Record) {
        match record {
            Record::Prepared(txn, ops) => _ = self.shard.prepare(*txn, ops), // rule 1
            Record::Finished(txn, commit) => self.finish(*txn, *commit),
            Record::Committed(txn, who) => _ = self.unconfirmed.insert(*txn, who.clone()),
            Record::Forgotten(txn) => _ = self.unconfirmed.remove(txn),
        }
    }

    /// Sends a message after the next sync.
    #[track_caller]
    fn promise(&mut self, cx: &mut Context<Self>, to: NodeId, message: Message) {
        story::queued(to, &message);
        self.gather(cx);
        self.promises.push((to, message));
    }

    /// Starts the timer for the next sync, unless it is already running.
    fn gather(&self, cx: &mut Context<Self>) {
        if self.promises.is_empty() && self.decided.is_empty() {
            cx.set_timer(Timer::Sync, GATHER);
        }
    }
}

/// The participant.
impl PresumedAbort {
    fn on_prepare(&mut self, cx: &mut Context<Self>, txn: Txn, ops: &[Op]) {
        if self.committed.contains(&txn) {
            return; // rule 6
        }
        if self.shard.prepared(txn).is_none() {
            if self.shard.prepare(txn, ops).is_none() {
                return cx.send(txn.coordinator, Message::Vote { txn, done: None });
            }
            cx.disk.append(Record::Prepared(txn, ops.to_vec()));
            cx.set_timer(Timer::Doubt(txn), RETRY);
        }
        let done = self.shard.prepared(txn).cloned();
        self.promise(cx, txn.coordinator, Message::Vote { txn, done }); // rule 1
    }

    fn on_decide(&mut self, cx: &mut Context<Self>, txn: Txn, commit: bool) {
        if self.shard.prepared(txn).is_some() {
            cx.agree(ONE_DECISION, Fingerprint::of(&txn).0, u64::from(commit));
            self.finish(txn, commit);
            cx.disk.append(Record::Finished(txn, commit));
            cx.cancel_timer(Timer::Doubt(txn));
        }
        if commit {
            self.promise(cx, txn.coordinator, Message::Confirm { txn }); // rule 5
        }
    }

    fn finish(&mut self, txn: Txn, commit: bool) {
        self.shard.finish(txn, commit);
        if commit {
            self.committed.insert(txn); // rule 6
        }
    }
}

/// The coordinator.
impl PresumedAbort {
    fn begin(&mut self, cx: &mut Context<Self>, open: Open) {
        self.last.number += 1;
        self.open.insert(self.last, open);
        self.ask_for_votes(cx, self.last);
    }

    /// Asks the participants that have not voted yes; gives up after several tries.
    fn ask_for_votes(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        open.tries += 1;
        if open.tries > TRIES_MAX {
            let request = open.request;
            self.abort(cx, txn);
            return cx.reply_error(request, ErrorCode::TEMPORARILY_UNAVAILABLE, "try again later");
        }
        for (node, ops) in parts(&open.ops, cx.node_count()) {
            if !open.yes.contains_key(&node) {
                cx.send(node, Message::Prepare { txn, ops });
            }
        }
        cx.set_timer(Timer::Votes(txn), RETRY);
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn, done: Option<Vec<Op>>) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        let Some(done) = done else {
            return self.try_again(cx, txn);
        };
        open.yes.insert(from, done);
        if open.yes.len() < parts(&open.ops, cx.node_count()).len() {
            return; // rule 3
        }
        cx.cancel_timer(Timer::Votes(txn));
        cx.disk.append(Record::Committed(txn, open.yes.keys().copied().collect()));
        self.gather(cx);
        self.decided.extend(self.open.remove_entry(&txn));
    }

    /// Aborts a transaction after a no, and starts it again under another name.
    fn try_again(&mut self, cx: &mut Context<Self>, txn: Txn) {
        if let Some(open) = self.abort(cx, txn) {
            self.last.number += 1;
            self.open.insert(self.last, Open { yes: BTreeMap::new(), ..open });
            cx.set_timer(Timer::Votes(self.last), BACK_OFF);
        }
    }

    /// [mohan1986 §3] Rule 4: an abort needs neither a record nor confirmations.
    #[track_caller]
    fn abort(&mut self, cx: &mut Context<Self>, txn: Txn) -> Option<Open> {
        let open = self.open.remove(&txn)?;
        cx.cancel_timer(Timer::Votes(txn));
        for node in parts(&open.ops, cx.node_count()).into_keys() {
            cx.send(node, Message::Decide { txn, commit: false });
        }
        Some(open)
    }

    /// Commits a transaction whose commit record is on disk.
    fn commit(&mut self, cx: &mut Context<Self>, txn: Txn, open: Open) {
        self.unconfirmed.insert(txn, open.yes.keys().copied().collect());
        let done = whole(&open.ops, open.yes, cx.node_count());
        cx.reply(open.request, Response::TxnOk { txn: done });
        self.tell(cx, txn);
    }

    /// Sends the commit to the participants that have not confirmed it.
    #[track_caller]
    fn tell(&self, cx: &mut Context<Self>, txn: Txn) {
        let Some(participants) = self.unconfirmed.get(&txn) else { return };
        for node in participants {
            cx.send(*node, Message::Decide { txn, commit: true });
        }
        cx.set_timer(Timer::Confirmations(txn), RETRY);
    }

    fn on_confirm(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        let Some(participants) = self.unconfirmed.get_mut(&txn) else { return };
        participants.remove(&from);
        if participants.is_empty() {
            // [mohan1986 §3] rule 5; if a crash loses this record, all are asked to confirm again
            self.unconfirmed.remove(&txn);
            cx.disk.append(Record::Forgotten(txn));
            cx.cancel_timer(Timer::Confirmations(txn));
        }
    }

    fn on_ask(&self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        if !self.open.contains_key(&txn) && !self.decided.contains_key(&txn) {
            // [mohan1986 §3] rule 4
            cx.send(from, Message::Decide { txn, commit: self.unconfirmed.contains_key(&txn) });
        }
    }
}
