//! Two-phase commit with presumed commit: a forgotten transaction is assumed to have committed.
//!
//! Most transactions commit, yet with presumed abort, every participant has to acknowledge each
//! commit before the coordinator can forget it.
//!
//! Presumed commit reverses this. The coordinator logs the start of each transaction along with its
//! participants, so it can always tell a forgotten transaction from an undecided one. It can forget
//! a commit as soon as that is on disk, and only aborts need to be acknowledged [mohan1986 §4].
//!
//! # Rules
//!
//! 1. The coordinator persists the list of participants before requesting votes [mohan1986 §4]. If
//!    it finds no decision after a crash, it aborts.
//! 2. A participant persists its changes before voting yes. After that, it never commits or aborts
//!    on its own, but asks the coordinator [gray1978 §5.8.3.3].
//! 3. The coordinator commits only if every participant has voted yes, and persists the commit
//!    before announcing it.
//! 4. The coordinator remembers an abort until every participant has acknowledged it, and reports
//!    an unknown transaction as committed [mohan1986 §4].
//! 5. A participant persists an abort before acknowledging it, even for a transaction that it has
//!    never seen. A delayed `Prepare` may still arrive after the coordinator has forgotten the
//!    abort.
//! 6. While a transfer is undecided, its accounts are locked against reads and other transfers.
//!
//! # Cost and limitations
//!
//! A commit takes two disk syncs on the coordinator and one on each participant. It needs three
//! messages per participant, and an abort needs an acknowledgement as well. Like presumed abort,
//! the protocol is blocking. Participants remember every transaction ID forever.
//!
//! Next, read `three_phase_commit.rs` to see what a non-blocking protocol gives up.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::Txn;
use splitbrain_core::workload::bank::{Bank, Request, Response};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The invariant that every node reaches the same decision.
const ATOMICITY: &str = "one decision: {value:abort|commit}";

/// How long to wait before retransmitting a message.
const RETRY_INTERVAL: Duration = ms(100);
/// How many times to request votes before giving up on a transfer.
const ATTEMPTS_MAX: u32 = 5;

/// The amount to add to each account.
pub type Changes = BTreeMap<u64, i64>;

/// A node that acts as a participant for its own accounts and coordinates its clients' transfers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PresumedCommit {
    /// The balances of the accounts that this node owns.
    balances: BTreeMap<u64, i64>,
    /// The undecided transfers that this participant has voted yes to.
    prepared: BTreeMap<Txn, Changes>,
    /// The decided transfers, which must not start again.
    finished: BTreeSet<Txn>,
    /// The coordinator's undecided transfers.
    open: BTreeMap<Txn, Open>,
    /// For each abort, the participants that have not acknowledged it to this coordinator.
    aborted: BTreeMap<Txn, BTreeSet<NodeId>>,
    /// The ID of the last transfer that this node started.
    last: Txn,
}

/// The coordinator's state for an undecided transfer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    request: RequestId,
    parts: BTreeMap<NodeId, Changes>,
    tries: u32,
    /// The participants that have voted yes.
    yes: BTreeSet<NodeId>,
}

/// A log record written by a participant or coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The coordinator is about to request votes from these participants.
    Begun(Txn, BTreeSet<NodeId>),
    /// The coordinator has decided to commit.
    Committed(Txn),
    /// Every participant has acknowledged the abort.
    Forgotten(Txn),
    /// The participant has voted yes to these changes.
    Prepared(Txn, Changes),
    /// The participant has received the decision.
    Finished(Txn, bool),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks a participant to prepare its changes and vote.
    Prepare {
        /// The transfer.
        txn: Txn,
        /// This participant's share of the work.
        changes: Changes,
    },
    /// A participant's vote.
    Vote {
        /// The transfer.
        txn: Txn,
        /// The reason for a no vote, or `None` for a yes vote.
        no: Option<No>,
    },
    /// Announces the decision to a participant.
    Decide {
        /// The transfer.
        txn: Txn,
        /// `true` to commit, or `false` to abort.
        commit: bool,
    },
    /// Acknowledges that a participant has persisted the abort.
    Confirm {
        /// The transfer.
        txn: Txn,
    },
    /// Asks the coordinator for its decision.
    Ask {
        /// The transfer.
        txn: Txn,
    },
}

/// The reason why a participant votes no.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum No {
    /// An undecided transfer uses the same account.
    Locked,
    /// The balance is too low.
    TooLittle,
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
}

impl Node for PresumedCommit {
    type Api = Bank;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and the transaction log.
    type Disk = Wal<u64, Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let (me, nodes) = (cx.id(), cx.node_count());
        let mine = (0..Bank::ACCOUNTS).filter(|account| owner(*account, nodes) == me);
        let mut node = Self {
            balances: mine.map(|account| (account, Bank::OPENING)).collect(),
            prepared: BTreeMap::new(),
            finished: BTreeSet::new(),
            open: BTreeMap::new(),
            aborted: BTreeMap::new(),
            last: Txn { coordinator: me, boot, number: 0 },
        };
        for record in cx.disk.log() {
            node.replay(record);
        }
        for txn in node.prepared.keys() {
            cx.set_timer(Timer::Doubt(*txn), RETRY_INTERVAL);
        }
        for txn in node.aborted.keys() {
            cx.set_timer(Timer::Confirmations(*txn), RETRY_INTERVAL); // rule 4
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Balance { account } => self.on_balance(cx, id, account),
            Request::Transfer { amount: ..=0, .. } => {
                cx.reply_error(id, ErrorCode::MALFORMED_REQUEST, "an amount is more than nothing");
            }
            Request::Transfer { from, to, amount } => {
                let mut parts: BTreeMap<NodeId, Changes> = BTreeMap::new();
                for (account, change) in [(from, -amount), (to, amount)] {
                    let part = parts.entry(owner(account, cx.node_count())).or_default();
                    *part.entry(account).or_default() += change;
                }
                self.begin(cx, Open { request: id, parts, tries: 0, yes: BTreeSet::new() });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { txn, changes } => self.on_prepare(cx, txn, changes),
            Message::Vote { txn, no } => self.on_vote(cx, from, txn, no),
            Message::Decide { txn, commit } => self.on_decide(cx, txn, commit),
            Message::Confirm { txn } => self.on_confirm(cx, from, txn),
            Message::Ask { txn } => self.on_ask(cx, from, txn),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Votes(txn) => self.request_votes(cx, txn),
            Timer::Confirmations(txn) => self.send_abort(cx, txn),
            Timer::Doubt(txn) => {
                if self.prepared.contains_key(&txn) {
                    // [gray1978 §5.8.3.3] rule 2
                    cx.send(txn.coordinator, Message::Ask { txn });
                    cx.set_timer(Timer::Doubt(txn), RETRY_INTERVAL);
                }
            }
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("balances", &self.balances);
        shapes.value("in doubt", self.prepared.len());
    }

    fn open_work(&self) -> Vec<String> {
        self.prepared
            .keys()
            .chain(self.open.keys())
            .chain(self.aborted.keys())
            .map(Txn::name)
            .collect()
    }
}

/// Returns the node that owns an account.
fn owner(account: u64, nodes: usize) -> NodeId {
    NodeId(u16::try_from(account % nodes as u64).unwrap_or(0))
}

impl PresumedCommit {
    fn replay(&mut self, record: &Record) {
        match record {
            Record::Begun(txn, nodes) => _ = self.aborted.insert(*txn, nodes.clone()), // rule 1
            Record::Committed(txn) | Record::Forgotten(txn) => _ = self.aborted.remove(txn),
            Record::Prepared(txn, changes) => _ = self.prepared.insert(*txn, changes.clone()),
            Record::Finished(txn, commit) => self.finish(*txn, *commit),
        }
    }

    fn on_balance(&self, cx: &mut Context<Self>, id: RequestId, account: u64) {
        let reject = |cx: &mut Context<Self>, why: String| {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, why);
        };
        match self.balances.get(&account) {
            None => reject(cx, format!("{} has it", owner(account, cx.node_count()))),
            Some(_) if self.is_locked(account) => reject(cx, "a transfer is undecided".into()),
            Some(balance) => cx.reply(id, Response::BalanceOk { balance: *balance }),
        }
    }
}

/// The participant.
impl PresumedCommit {
    /// Whether an undecided transfer uses the account (rule 6).
    fn is_locked(&self, account: u64) -> bool {
        self.prepared.values().any(|changes| changes.contains_key(&account))
    }

    fn reason_to_reject(&self, changes: &Changes) -> Option<No> {
        if changes.keys().any(|account| self.is_locked(*account)) {
            return Some(No::Locked);
        }
        let has_funds = |(account, change): (&u64, &i64)| {
            self.balances.get(account).is_some_and(|balance| *change >= -balance)
        };
        (!changes.iter().all(has_funds)).then_some(No::TooLittle)
    }

    fn on_prepare(&mut self, cx: &mut Context<Self>, txn: Txn, changes: Changes) {
        if self.finished.contains(&txn) {
            return; // rule 5
        }
        if !self.prepared.contains_key(&txn) {
            if let Some(no) = self.reason_to_reject(&changes) {
                return cx.send(txn.coordinator, Message::Vote { txn, no: Some(no) });
            }
            cx.disk.append(Record::Prepared(txn, changes.clone()));
            self.prepared.insert(txn, changes);
            cx.set_timer(Timer::Doubt(txn), RETRY_INTERVAL);
        }
        cx.sync(); // rule 2
        cx.send(txn.coordinator, Message::Vote { txn, no: None });
    }

    fn on_decide(&mut self, cx: &mut Context<Self>, txn: Txn, commit: bool) {
        if !self.finished.contains(&txn) {
            cx.agree(ATOMICITY, Fingerprint::of(&txn).0, u64::from(commit));
            self.finish(txn, commit);
            cx.disk.append(Record::Finished(txn, commit));
            cx.cancel_timer(Timer::Doubt(txn));
        }
        if !commit {
            cx.sync(); // rule 5
            cx.send(txn.coordinator, Message::Confirm { txn });
        }
    }

    fn finish(&mut self, txn: Txn, commit: bool) {
        for (account, change) in self.prepared.remove(&txn).into_iter().flatten() {
            if commit {
                *self.balances.entry(account).or_default() += change;
            }
        }
        self.finished.insert(txn);
    }
}

/// The coordinator.
impl PresumedCommit {
    fn begin(&mut self, cx: &mut Context<Self>, open: Open) {
        self.last.number += 1;
        let txn = self.last;
        cx.disk.append(Record::Begun(txn, open.parts.keys().copied().collect()));
        cx.sync(); // [mohan1986 §4] rule 1
        self.open.insert(txn, open);
        self.request_votes(cx, txn);
    }

    /// Sends `Prepare` to each participant that has not voted yes, or aborts after too many
    /// attempts.
    fn request_votes(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        open.tries += 1;
        if open.tries > ATTEMPTS_MAX {
            return self.abort(cx, txn, ErrorCode::TEMPORARILY_UNAVAILABLE, "somebody is silent");
        }
        for (node, changes) in &open.parts {
            if !open.yes.contains(node) {
                cx.send(*node, Message::Prepare { txn, changes: changes.clone() });
            }
        }
        cx.set_timer(Timer::Votes(txn), RETRY_INTERVAL);
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn, no: Option<No>) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        match no {
            Some(No::Locked) => self.abort(cx, txn, ErrorCode::TXN_CONFLICT, "it is locked"),
            Some(No::TooLittle) => {
                self.abort(cx, txn, ErrorCode::PRECONDITION_FAILED, "there is not enough");
            }
            None => {
                open.yes.insert(from);
                if open.yes.len() == open.parts.len() {
                    self.commit(cx, txn); // rule 3
                }
            }
        }
    }

    /// Commits a transfer and forgets it immediately, without waiting for acknowledgements.
    fn commit(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(open) = self.open.remove(&txn) else { return };
        cx.cancel_timer(Timer::Votes(txn));
        cx.disk.append(Record::Committed(txn));
        cx.sync(); // rule 3
        cx.reply(open.request, Response::TransferOk);
        for node in open.parts.into_keys() {
            cx.send(node, Message::Decide { txn, commit: true });
        }
    }

    #[track_caller]
    fn abort(&mut self, cx: &mut Context<Self>, txn: Txn, code: ErrorCode, why: &str) {
        let Some(open) = self.open.remove(&txn) else { return };
        cx.cancel_timer(Timer::Votes(txn));
        cx.reply_error(open.request, code, why);
        // No record is needed: without a decision on disk, a restarted coordinator also aborts.
        self.aborted.insert(txn, open.parts.into_keys().collect());
        self.send_abort(cx, txn);
    }

    /// Sends the abort to the participants that have not acknowledged it.
    fn send_abort(&self, cx: &mut Context<Self>, txn: Txn) {
        let Some(participants) = self.aborted.get(&txn) else { return };
        for node in participants {
            cx.send(*node, Message::Decide { txn, commit: false });
        }
        cx.set_timer(Timer::Confirmations(txn), RETRY_INTERVAL);
    }

    fn on_confirm(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        let Some(participants) = self.aborted.get_mut(&txn) else { return };
        participants.remove(&from);
        if participants.is_empty() {
            // If a crash loses this record, we simply resend the abort.
            self.aborted.remove(&txn);
            cx.disk.append(Record::Forgotten(txn));
            cx.cancel_timer(Timer::Confirmations(txn));
        }
    }

    fn on_ask(&self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        if !self.open.contains_key(&txn) {
            // [mohan1986 §4] rule 4
            cx.send(from, Message::Decide { txn, commit: !self.aborted.contains_key(&txn) });
        }
    }
}
