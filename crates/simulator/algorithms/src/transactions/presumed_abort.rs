//! Two-phase commit with presumed abort: a transaction with no record is assumed to have aborted.
//!
//! To be able to report the outcome of any transaction, a coordinator would have to log each one
//! twice and remember it forever, even though participants rarely ask.
//!
//! As usual, the coordinator collects votes and commits only if all of them are yes
//! [gray1978 §5.8.3.3]. However, it logs only commits, and reports any unknown transaction as
//! aborted [mohan1986 §3]. A coordinator crash therefore aborts all its undecided transactions.
//!
//! # Rules
//!
//! 1. A participant persists its operations before voting yes, so that it can restore their locks
//!    and read results after a crash.
//! 2. After voting yes, a participant never commits or aborts on its own. It asks the coordinator
//!    instead [gray1978 §5.8.3.3].
//! 3. The coordinator commits only if every participant has voted yes, and persists the commit
//!    before announcing it.
//! 4. The coordinator reports an unknown transaction as aborted [mohan1986 §3]. It ignores queries
//!    about a transaction whose votes it is still collecting.
//! 5. The coordinator may forget a commit only after every participant has acknowledged it
//!    [mohan1986 §3].
//! 6. A participant remembers the transactions that it has committed, so that it executes each only
//!    once. Otherwise, a delayed `Prepare` would restart a transaction that the coordinator might
//!    still report as committed.
//!
//! # Cost and limitations
//!
//! A commit takes two round trips. Each participant syncs its vote and then the commit. The
//! coordinator syncs once and then responds to the client, and does not sync at all for an abort.
//!
//! The protocol is blocking: participants hold their locks while the coordinator is down. If a
//! transaction keeps running into lock conflicts, its client gets an error and may retry later.
//! Participants remember committed transactions forever.
//!
//! In the paper, a read-only participant releases its locks when it votes [mohan1986 §3]. That
//! would be unsafe here, because other participants may still be acquiring theirs.
//!
//! Next, read `presumed_commit.rs`, which makes the opposite presumption, and
//! `three_phase_commit.rs`, which does not block.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::{Shard, Txn, parts, whole};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, story};
use splitbrain_core::{Wal, ms, us};

/// The invariant that every node reaches the same decision.
const ATOMICITY: &str = "one decision: {value:abort|commit}";

/// How long to wait before retransmitting a message.
const RETRY_INTERVAL: Duration = ms(100);
/// How long a transaction backs off after a lock conflict.
const BACKOFF: RangeInclusive<Duration> = ms(5)..=ms(50);
/// How long to batch log records so that they can share one disk sync (group commit).
const BATCH_DELAY: Duration = us(500);
/// How many times to request votes before giving up on a transaction.
const ATTEMPTS_MAX: u32 = 8;

/// A node that acts as a participant for its own keys and coordinates its clients' transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PresumedAbort {
    shard: Shard,
    /// The transactions that were committed here.
    committed: BTreeSet<Txn>,
    /// The coordinator's undecided transactions.
    open: BTreeMap<Txn, Open>,
    /// For each commit, the participants that have not acknowledged it to this coordinator.
    unconfirmed: BTreeMap<Txn, BTreeSet<NodeId>>,
    /// The ID of the last transaction that this node started.
    last: Txn,
    /// Messages that must wait for the next disk sync.
    promises: Vec<(NodeId, Message)>,
    /// Transactions that the coordinator will commit after the next sync.
    decided: BTreeMap<Txn, Open>,
}

/// The coordinator's state for an undecided transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    request: RequestId,
    ops: Vec<Op>,
    tries: u32,
    /// The participants that have voted yes, with the results of their reads.
    yes: BTreeMap<NodeId, Vec<Op>>,
}

/// A log record written by a participant or coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The participant has voted yes to these operations.
    Prepared(Txn, Vec<Op>),
    /// The participant has received the decision.
    Finished(Txn, bool),
    /// The coordinator has decided to commit, and must inform these participants.
    Committed(Txn, BTreeSet<NodeId>),
    /// Every participant has acknowledged the commit.
    Forgotten(Txn),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks a participant to prepare its operations and vote.
    Prepare {
        /// The transaction.
        txn: Txn,
        /// This participant's share of the work.
        ops: Vec<Op>,
    },
    /// A participant's vote.
    Vote {
        /// The transaction.
        txn: Txn,
        /// The operations with their read results for a yes vote, or `None` for a no vote.
        done: Option<Vec<Op>>,
    },
    /// Announces the decision to a participant.
    Decide {
        /// The transaction.
        txn: Txn,
        /// `true` to commit, or `false` to abort.
        commit: bool,
    },
    /// Acknowledges that a participant has persisted the commit.
    Confirm {
        /// The transaction.
        txn: Txn,
    },
    /// Asks the coordinator for its decision.
    Ask {
        /// The transaction.
        txn: Txn,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The coordinator is still waiting for votes.
    Votes(Txn),
    /// The coordinator is still waiting for acknowledgements.
    Confirmations(Txn),
    /// A participant is still waiting for the decision.
    Doubt(Txn),
    /// Sync the current batch of log records.
    Sync,
}

impl Node for PresumedAbort {
    type Api = TxnListAppend;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and the transaction log.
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
            cx.set_timer(Timer::Doubt(txn), RETRY_INTERVAL);
        }
        for txn in node.unconfirmed.keys() {
            cx.set_timer(Timer::Confirmations(*txn), RETRY_INTERVAL); // rule 5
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
            Timer::Votes(txn) => self.request_votes(cx, txn),
            Timer::Confirmations(txn) => self.send_commit(cx, txn),
            Timer::Doubt(txn) => {
                if self.shard.prepared(txn).is_some() {
                    // [gray1978 §5.8.3.3] rule 2
                    cx.send(txn.coordinator, Message::Ask { txn });
                    cx.set_timer(Timer::Doubt(txn), RETRY_INTERVAL);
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
            Record::Committed(txn, nodes) => _ = self.unconfirmed.insert(*txn, nodes.clone()),
            Record::Forgotten(txn) => _ = self.unconfirmed.remove(txn),
        }
    }

    /// Sends a message after the next sync.
    #[track_caller]
    fn send_after_sync(&mut self, cx: &mut Context<Self>, to: NodeId, message: Message) {
        story::queued(to, &message);
        self.schedule_sync(cx);
        self.promises.push((to, message));
    }

    /// Starts the timer for the next sync, unless it is already running.
    fn schedule_sync(&self, cx: &mut Context<Self>) {
        if self.promises.is_empty() && self.decided.is_empty() {
            cx.set_timer(Timer::Sync, BATCH_DELAY);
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
            cx.set_timer(Timer::Doubt(txn), RETRY_INTERVAL);
        }
        let done = self.shard.prepared(txn).cloned();
        self.send_after_sync(cx, txn.coordinator, Message::Vote { txn, done }); // rule 1
    }

    fn on_decide(&mut self, cx: &mut Context<Self>, txn: Txn, commit: bool) {
        if self.shard.prepared(txn).is_some() {
            cx.agree(ATOMICITY, Fingerprint::of(&txn).0, u64::from(commit));
            self.finish(txn, commit);
            cx.disk.append(Record::Finished(txn, commit));
            cx.cancel_timer(Timer::Doubt(txn));
        }
        if commit {
            self.send_after_sync(cx, txn.coordinator, Message::Confirm { txn }); // rule 5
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
        self.request_votes(cx, self.last);
    }

    /// Sends `Prepare` to each participant that has not voted yes, or aborts after too many
    /// attempts.
    fn request_votes(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        open.tries += 1;
        if open.tries > ATTEMPTS_MAX {
            let request = open.request;
            self.abort(cx, txn);
            return cx.reply_error(request, ErrorCode::TEMPORARILY_UNAVAILABLE, "try again later");
        }
        for (node, ops) in parts(&open.ops, cx.node_count()) {
            if !open.yes.contains_key(&node) {
                cx.send(node, Message::Prepare { txn, ops });
            }
        }
        cx.set_timer(Timer::Votes(txn), RETRY_INTERVAL);
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn, done: Option<Vec<Op>>) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        let Some(done) = done else {
            return self.abort_and_retry(cx, txn);
        };
        open.yes.insert(from, done);
        if open.yes.len() < parts(&open.ops, cx.node_count()).len() {
            return; // rule 3
        }
        cx.cancel_timer(Timer::Votes(txn));
        cx.disk.append(Record::Committed(txn, open.yes.keys().copied().collect()));
        self.schedule_sync(cx);
        self.decided.extend(self.open.remove_entry(&txn));
    }

    /// Aborts a transaction after a no vote, and schedules a retry under a new ID.
    fn abort_and_retry(&mut self, cx: &mut Context<Self>, txn: Txn) {
        if let Some(open) = self.abort(cx, txn) {
            self.last.number += 1;
            self.open.insert(self.last, Open { yes: BTreeMap::new(), ..open });
            cx.set_timer(Timer::Votes(self.last), BACKOFF);
        }
    }

    /// [mohan1986 §3] Aborts a transaction, which needs no log record or acknowledgements (rule 4).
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
        self.send_commit(cx, txn);
    }

    /// Sends the commit to the participants that have not acknowledged it.
    #[track_caller]
    fn send_commit(&self, cx: &mut Context<Self>, txn: Txn) {
        let Some(participants) = self.unconfirmed.get(&txn) else { return };
        for node in participants {
            cx.send(*node, Message::Decide { txn, commit: true });
        }
        cx.set_timer(Timer::Confirmations(txn), RETRY_INTERVAL);
    }

    fn on_confirm(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        let Some(participants) = self.unconfirmed.get_mut(&txn) else { return };
        participants.remove(&from);
        if participants.is_empty() {
            // [mohan1986 §3] Rule 5. If a crash loses this record, we simply resend the commit.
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
