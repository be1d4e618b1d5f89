//! Two-phase commit with presumed commit: transactions unknown to the coordinator were committed.
//!
//! PROBLEM     Most transactions are committed. With presumed abort, every participant must confirm
//!             each of them before its coordinator may forget it.
//! IDEA        Do the opposite. The coordinator records the start of each transaction, with its
//!             participants, so it can always tell "unknown" from "undecided". A commit is finished
//!             as soon as it is on the coordinator's disk, and needs no confirmation. An abort must
//!             be confirmed [mohan1986 §4].
//! RULES       1. The list of participants is on the coordinator's disk before it asks them
//!                [mohan1986 §4]. If it finds no decision after a crash, it decides to abort.
//!             2. Before a participant votes yes, its changes are on disk. Afterwards it neither
//!                commits nor aborts on its own: it asks [gray1978 §5.8.3.3].
//!             3. The coordinator commits only if every participant has voted yes. The commit is on
//!                disk before anyone learns of it.
//!             4. It remembers an abort until every participant has confirmed it. It reports an
//!                unknown transaction as committed [mohan1986 §4].
//!             5. A participant has an abort on disk before it confirms it, even if it does not
//!                know the transaction: an old `Prepare` may still arrive, and by then no other
//!                node will remember the abort.
//!             6. While a transfer is undecided, no client and no other transfer may read or change
//!                its accounts.
//! MESSAGES    Prepare { txn, changes }   to the accounts' nodes: can you do this?
//!             Vote    { txn, no }        back: yes; or the reason for a no
//!             Decide  { txn, commit }    to all participants: apply it, or forget it
//!             Confirm { txn }            back: the abort is done
//!             Ask     { txn }            to the coordinator: what was decided?
//! COST        Two syncs on the coordinator, and one on each participant. Three messages for each
//!             participant; five for an abort.
//! CAVEATS     It blocks, as presumed_abort.rs does. A participant remembers all names forever.
//! READ NEXT   three_phase_commit.rs for a protocol that does not block, and its price

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::Txn;
use splitbrain_core::workload::bank::{Bank, Request, Response};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The rule that all nodes come to the same decision.
const ONE_DECISION: &str = "one decision: {value:abort|commit}";

/// The time to wait before a message is repeated.
const RETRY: Duration = ms(100);
/// The number of requests for votes before a transfer is given up.
const TRIES_MAX: u32 = 5;

/// The amount that is added to each account.
pub type Changes = BTreeMap<u64, i64>;

/// A participant for its own accounts, and the coordinator of its clients' transfers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PresumedCommit {
    /// The accounts of this node.
    balances: BTreeMap<u64, i64>,
    /// The undecided transfers that this participant has voted yes to.
    prepared: BTreeMap<Txn, Changes>,
    /// The decided transfers, which must not start again.
    finished: BTreeSet<Txn>,
    /// The coordinator's undecided transfers.
    open: BTreeMap<Txn, Open>,
    /// The coordinator's aborted transfers, with the participants that have not confirmed.
    aborted: BTreeMap<Txn, BTreeSet<NodeId>>,
    /// The name of the coordinator's last transfer.
    last: Txn,
}

/// A transfer before its decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    request: RequestId,
    parts: BTreeMap<NodeId, Changes>,
    tries: u32,
    /// The participants that have voted yes.
    yes: BTreeSet<NodeId>,
}

/// A record on disk, of a participant or of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The coordinator is about to ask these participants.
    Begun(Txn, BTreeSet<NodeId>),
    /// The coordinator has decided to commit.
    Committed(Txn),
    /// All participants have confirmed the abort.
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
    /// Can you apply these changes?
    Prepare {
        /// The transfer.
        txn: Txn,
        /// The participant's part of it.
        changes: Changes,
    },
    /// A participant's vote.
    Vote {
        /// The transfer.
        txn: Txn,
        /// The reason for a no; `None` for a yes.
        no: Option<No>,
    },
    /// The decision: apply the transfer, or forget it.
    Decide {
        /// The transfer.
        txn: Txn,
        /// Whether to apply it.
        commit: bool,
    },
    /// The abort is done.
    Confirm {
        /// The transfer.
        txn: Txn,
    },
    /// What was decided?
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

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// On the coordinator: some votes are missing.
    Votes(Txn),
    /// On the coordinator: some confirmations are missing.
    Confirmations(Txn),
    /// On a participant: the decision is missing.
    Doubt(Txn),
}

impl Node for PresumedCommit {
    type Api = Bank;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and the records.
    type Disk = Wal<u64, Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let (me, nodes) = (cx.id(), cx.node_count());
        let mine = (0..Bank::ACCOUNTS).filter(|account| keeper(*account, nodes) == me);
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
            cx.set_timer(Timer::Doubt(*txn), RETRY);
        }
        for txn in node.aborted.keys() {
            cx.set_timer(Timer::Confirmations(*txn), RETRY); // rule 4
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
                    let part = parts.entry(keeper(account, cx.node_count())).or_default();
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
            Timer::Votes(txn) => self.ask_for_votes(cx, txn),
            Timer::Confirmations(txn) => self.tell_abort(cx, txn),
            Timer::Doubt(txn) => {
                if self.prepared.contains_key(&txn) {
                    // [gray1978 §5.8.3.3] rule 2
                    cx.send(txn.coordinator, Message::Ask { txn });
                    cx.set_timer(Timer::Doubt(txn), RETRY);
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

/// The node that keeps an account.
fn keeper(account: u64, nodes: usize) -> NodeId {
    NodeId(u16::try_from(account % nodes as u64).unwrap_or(0))
}

impl PresumedCommit {
    fn replay(&mut self, record: &Record) {
        match record {
            Record::Begun(txn, who) => _ = self.aborted.insert(*txn, who.clone()), // rule 1
            Record::Committed(txn) | Record::Forgotten(txn) => _ = self.aborted.remove(txn),
            Record::Prepared(txn, changes) => _ = self.prepared.insert(*txn, changes.clone()),
            Record::Finished(txn, commit) => self.finish(*txn, *commit),
        }
    }

    fn on_balance(&self, cx: &mut Context<Self>, id: RequestId, account: u64) {
        let refuse = |cx: &mut Context<Self>, why: String| {
            cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, why);
        };
        match self.balances.get(&account) {
            None => refuse(cx, format!("{} has it", keeper(account, cx.node_count()))),
            Some(_) if self.is_locked(account) => refuse(cx, "a transfer is undecided".into()),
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

    fn refusal(&self, changes: &Changes) -> Option<No> {
        if changes.keys().any(|account| self.is_locked(*account)) {
            return Some(No::Locked);
        }
        let bears = |(account, change): (&u64, &i64)| {
            self.balances.get(account).is_some_and(|balance| *change >= -balance)
        };
        (!changes.iter().all(bears)).then_some(No::TooLittle)
    }

    fn on_prepare(&mut self, cx: &mut Context<Self>, txn: Txn, changes: Changes) {
        if self.finished.contains(&txn) {
            return; // rule 5
        }
        if !self.prepared.contains_key(&txn) {
            if let Some(no) = self.refusal(&changes) {
                return cx.send(txn.coordinator, Message::Vote { txn, no: Some(no) });
            }
            cx.disk.append(Record::Prepared(txn, changes.clone()));
            self.prepared.insert(txn, changes);
            cx.set_timer(Timer::Doubt(txn), RETRY);
        }
        cx.sync(); // rule 2
        cx.send(txn.coordinator, Message::Vote { txn, no: None });
    }

    fn on_decide(&mut self, cx: &mut Context<Self>, txn: Txn, commit: bool) {
        if !self.finished.contains(&txn) {
            cx.agree(ONE_DECISION, Fingerprint::of(&txn).0, u64::from(commit));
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
        self.ask_for_votes(cx, txn);
    }

    /// Asks the participants that have not voted yes; gives up after several tries.
    fn ask_for_votes(&mut self, cx: &mut Context<Self>, txn: Txn) {
        let Some(open) = self.open.get_mut(&txn) else { return };
        open.tries += 1;
        if open.tries > TRIES_MAX {
            return self.abort(cx, txn, ErrorCode::TEMPORARILY_UNAVAILABLE, "somebody is silent");
        }
        for (node, changes) in &open.parts {
            if !open.yes.contains(node) {
                cx.send(*node, Message::Prepare { txn, changes: changes.clone() });
            }
        }
        cx.set_timer(Timer::Votes(txn), RETRY);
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

    /// Commits a transfer. No confirmation is needed, because nothing must be remembered.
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
        self.tell_abort(cx, txn);
    }

    /// Sends the abort to the participants that have not confirmed it.
    fn tell_abort(&self, cx: &mut Context<Self>, txn: Txn) {
        let Some(participants) = self.aborted.get(&txn) else { return };
        for node in participants {
            cx.send(*node, Message::Decide { txn, commit: false });
        }
        cx.set_timer(Timer::Confirmations(txn), RETRY);
    }

    fn on_confirm(&mut self, cx: &mut Context<Self>, from: NodeId, txn: Txn) {
        let Some(participants) = self.aborted.get_mut(&txn) else { return };
        participants.remove(&from);
        if participants.is_empty() {
            // If a crash loses this record, the abort is sent to all once more.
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
