//! Two-phase commit with acknowledged commits (Mohan, Lindsay and Obermarck 1986).
//!
//! In the reference solution, the coordinator remembers every commit forever, because a participant
//! could ask about it at any time. This coordinator resends a commit until every participant has
//! acknowledged it, and then forgets the transfer. That costs one extra message and one extra sync
//! per participant.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::bank::{Bank, Request, Response};
use splitbrain::workload::key_name;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a response before retrying.
const RETRY_INTERVAL: Duration = ms(200);
/// How many times the coordinator asks a participant for its vote.
const MAX_ATTEMPTS: u8 = 3;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct BankNode {
    balances: BTreeMap<u64, i64>,
    /// The transfers that involve this node's accounts.
    participating: BTreeMap<TransferId, Participant>,
    /// The changes that are waiting for another transfer to release a lock.
    waiting: BTreeMap<TransferId, Changes>,
    /// The transfers that this node coordinates.
    coordinating: BTreeMap<TransferId, Coordinator>,
}

/// Identifies a transfer by its coordinator and the client's request ID.
type TransferId = (NodeId, RequestId);

/// The accounts to change, and the amount to add to each.
type Changes = Vec<(u64, i64)>;

/// The state of a transfer at a participant.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Participant {
    /// The participant has voted yes to these changes.
    Prepared(Changes),
    /// The participant has committed, and must not prepare this transfer again.
    Committed,
}

/// The state of a transfer at its coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Coordinator {
    /// Each participant's changes, the participants that have yet to vote yes, and the number of
    /// attempts left.
    Voting(BTreeMap<NodeId, Changes>, BTreeSet<NodeId>, u8),
    /// The participants that have not acknowledged the commit.
    Committed(BTreeSet<NodeId>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Phase 1: asks a participant to prepare these changes and vote.
    Prepare(TransferId, Changes),
    VoteYes(TransferId),
    VoteNo(TransferId),
    Commit(TransferId),
    Abort(TransferId),
    /// Acknowledges a commit. The participant will not ask about this transfer again.
    Ack(TransferId),
    /// Asks the coordinator for its decision on a transfer that is in doubt.
    QueryDecision(TransferId),
}

/// A log record with a transfer's new state, or `None` if the node has forgotten the transfer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Entry {
    Participant(TransferId, Option<Participant>),
    Coordinator(TransferId, Option<Coordinator>),
}

impl Node for BankNode {
    type Api = Bank;
    type Message = Message;
    type Timer = TransferId;
    type Disk = Wal<(), Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let is_owned = |account: &u64| owner(cx, *account) == cx.id();
        let owned = (0..Bank::ACCOUNTS).filter(is_owned);
        let balances = owned.map(|account| (account, Bank::OPENING)).collect();
        let (participating, waiting, coordinating) =
            (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut node = Self { balances, participating, waiting, coordinating };
        for entry in cx.disk.log() {
            match entry.clone() {
                Entry::Participant(txn, state) => node.set_state(txn, state),
                Entry::Coordinator(txn, Some(state)) => _ = node.coordinating.insert(txn, state),
                Entry::Coordinator(txn, None) => _ = node.coordinating.remove(&txn),
            }
        }
        let in_doubt =
            node.participating.iter().filter(|(_, state)| **state != Participant::Committed);
        for txn in in_doubt.map(|(txn, _)| txn).chain(node.coordinating.keys()) {
            cx.set_timer(*txn, RETRY_INTERVAL);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Balance { account } => match self.balances.get(&account) {
                Some(balance) if !self.is_locked(account) => {
                    cx.reply(id, Response::BalanceOk { balance: *balance });
                }
                _ => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "locked or not local"),
            },
            Request::Transfer { from, to, amount } => {
                let txn = (cx.id(), id);
                let mut changes: BTreeMap<NodeId, Changes> = BTreeMap::new();
                for change in [(from, -amount), (to, amount)] {
                    changes.entry(owner(cx, change.0)).or_default().push(change);
                }
                let pending = changes.keys().copied().collect();
                self.coordinating.insert(txn, Coordinator::Voting(changes, pending, MAX_ATTEMPTS));
                self.send_prepares(cx, txn);
                cx.set_timer(txn, RETRY_INTERVAL);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare(txn, changes) => self.on_prepare(cx, txn, changes),
            Message::VoteYes(txn) => self.on_vote_yes(cx, from, txn),
            Message::VoteNo(txn) => self.abort(cx, txn, "a participant voted no"),
            Message::Commit(txn) => {
                if matches!(self.participating.get(&txn), Some(Participant::Prepared(_))) {
                    cx.disk.append(Entry::Participant(txn, Some(Participant::Committed)));
                    self.set_state(txn, Some(Participant::Committed));
                }
                cx.sync(); // The coordinator may forget the transfer once it has this ack.
                cx.send(from, Message::Ack(txn));
                self.retry_waiting(cx);
            }
            Message::Abort(txn) => {
                self.waiting.remove(&txn);
                if matches!(self.participating.get(&txn), Some(Participant::Prepared(_))) {
                    cx.disk.append(Entry::Participant(txn, None));
                    self.set_state(txn, None);
                    self.retry_waiting(cx);
                }
            }
            Message::Ack(txn) => self.on_ack(cx, from, txn),
            Message::QueryDecision(txn) => match self.coordinating.get(&txn) {
                Some(Coordinator::Voting(..)) => {}
                Some(Coordinator::Committed(_)) => cx.send(from, Message::Commit(txn)),
                None => cx.send(from, Message::Abort(txn)),
            },
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, txn: TransferId) {
        self.send_prepares(cx, txn);
        let in_doubt = matches!(self.participating.get(&txn), Some(Participant::Prepared(_)));
        if in_doubt {
            cx.send(txn.0, Message::QueryDecision(txn));
        }
        if let Some(Coordinator::Committed(pending)) = self.coordinating.get(&txn) {
            pending.iter().for_each(|node| cx.send(*node, Message::Commit(txn)));
        }
        if in_doubt || self.coordinating.contains_key(&txn) {
            cx.set_timer(txn, RETRY_INTERVAL);
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("balances", self.balances.iter().map(|(key, sum)| (key_name(*key), sum)));
        let prepared =
            self.participating.values().filter(|state| matches!(state, Participant::Prepared(_)));
        shapes.value("prepared", prepared.count());
    }
}

/// Returns the node that owns an account.
fn owner(cx: &Context<BankNode>, account: u64) -> NodeId {
    let number = account % cx.node_count() as u64;
    NodeId(u16::try_from(number).expect("node IDs fit in a u16"))
}

/// The participant.
impl BankNode {
    fn is_locked(&self, account: u64) -> bool {
        let touches = |state: &Participant| match state {
            Participant::Prepared(changes) => changes.iter().any(|(other, _)| *other == account),
            Participant::Committed => false,
        };
        self.participating.values().any(touches)
    }

    fn on_prepare(&mut self, cx: &mut Context<Self>, txn: TransferId, changes: Changes) {
        match self.participating.get(&txn) {
            Some(Participant::Committed) => return,
            Some(Participant::Prepared(_)) => {}
            None => {
                if changes.iter().any(|(account, _)| self.is_locked(*account)) {
                    self.waiting.insert(txn, changes);
                    return;
                }
                let has_funds =
                    |(account, change): &(u64, i64)| self.balances[account] + change >= 0;
                if !changes.iter().all(has_funds) {
                    return cx.send(txn.0, Message::VoteNo(txn));
                }
                cx.disk
                    .append(Entry::Participant(txn, Some(Participant::Prepared(changes.clone()))));
                cx.sync();
                self.set_state(txn, Some(Participant::Prepared(changes)));
                cx.set_timer(txn, RETRY_INTERVAL);
            }
        }
        cx.send(txn.0, Message::VoteYes(txn));
    }

    /// Retries the waiting transfers after a lock is released.
    fn retry_waiting(&mut self, cx: &mut Context<Self>) {
        for (txn, changes) in std::mem::take(&mut self.waiting) {
            self.on_prepare(cx, txn, changes);
        }
    }

    fn set_state(&mut self, txn: TransferId, state: Option<Participant>) {
        let is_committed = state == Some(Participant::Committed);
        let before = match state {
            Some(state) => self.participating.insert(txn, state),
            None => self.participating.remove(&txn),
        };
        if let (true, Some(Participant::Prepared(changes))) = (is_committed, before) {
            for (account, change) in changes {
                *self.balances.entry(account).or_default() += change;
            }
        }
    }
}

/// The coordinator.
impl BankNode {
    /// Sends `Prepare` to participants that have not voted yes, or aborts if no attempts are left.
    fn send_prepares(&mut self, cx: &mut Context<Self>, txn: TransferId) {
        let Some(Coordinator::Voting(changes, pending, attempts)) = self.coordinating.get_mut(&txn)
        else {
            return;
        };
        if *attempts == 0 {
            return self.abort(cx, txn, "timed out waiting for votes");
        }
        *attempts -= 1;
        pending
            .iter()
            .for_each(|node| cx.send(*node, Message::Prepare(txn, changes[node].clone())));
    }

    fn on_vote_yes(&mut self, cx: &mut Context<Self>, from: NodeId, txn: TransferId) {
        let Some(Coordinator::Voting(changes, pending, _)) = self.coordinating.get_mut(&txn) else {
            return;
        };
        pending.remove(&from);
        if !pending.is_empty() {
            return;
        }
        let all: BTreeSet<NodeId> = changes.keys().copied().collect();
        let committed = Coordinator::Committed(all.clone());
        cx.disk.append(Entry::Coordinator(txn, Some(committed.clone())));
        cx.sync(); // The decision must be durable before it is announced.
        cx.reply(txn.1, Response::TransferOk);
        all.iter().for_each(|node| cx.send(*node, Message::Commit(txn)));
        self.coordinating.insert(txn, committed);
    }

    fn abort(&mut self, cx: &mut Context<Self>, txn: TransferId, reason: &str) {
        if let Some(Coordinator::Voting(changes, ..)) = self.coordinating.get(&txn) {
            cx.reply_error(txn.1, ErrorCode::ABORT, reason);
            changes.keys().for_each(|node| cx.send(*node, Message::Abort(txn)));
            self.coordinating.remove(&txn);
        }
    }

    fn on_ack(&mut self, cx: &mut Context<Self>, from: NodeId, txn: TransferId) {
        let Some(Coordinator::Committed(pending)) = self.coordinating.get_mut(&txn) else { return };
        pending.remove(&from);
        if pending.is_empty() {
            self.coordinating.remove(&txn);
            // If a crash loses this record, the coordinator sends the commit again.
            cx.disk.append(Entry::Coordinator(txn, None));
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<BankNode>()
}
