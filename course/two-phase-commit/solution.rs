//<
//! Two-phase commit: both accounts change, or neither does (Gray 1978).
//>
//| //! Two-phase commit: both accounts change, or neither does.
//!
//<
//! The coordinator asks each participant to prepare its changes. A participant persists them before
//! voting yes, and then waits for the decision. If every vote is yes, the coordinator persists its
//! decision to commit, and only then announces it. It reports any transfer that it has no record of
//! as aborted, which is known as *presumed abort*.
//>
//| //! Read README.md in this directory first. Both phases are implemented, but they only work if
//| //! transfers never overlap, no node votes no or crashes, and every message arrives promptly, in
//| //! order and exactly once. There are five TODOs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::bank::{Bank, Request, Response};
use splitbrain::workload::key_name;
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// How long to wait for a response before retrying.
const RETRY_INTERVAL: Duration = ms(100);
/// How long the coordinator waits for all votes.
const VOTE_TIMEOUT: Duration = ms(400);

/// Each node is a participant for its own accounts, and coordinates its clients' transfers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct TwoPhase {
    /// The balances of the accounts that this node owns.
    balances: BTreeMap<u64, i64>,
    /// The transfers that are in doubt: this node has voted yes, but doesn't know the decision.
    prepared: BTreeMap<Transfer, Changes>,
    /// The transfers that this node knows to be committed.
    committed: BTreeSet<Transfer>,
    /// The undecided transfers that this node is coordinating.
    open: BTreeMap<Transfer, Votes>,
}

/// Identifies a transfer. It is unique because clients never reuse a request number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Transfer {
    coordinator: NodeId,
    request: RequestId,
}

/// The amount to add to each account.
type Changes = BTreeMap<u64, i64>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Votes {
    /// The participants, and the changes that each has to prepare.
    participants: BTreeMap<NodeId, Changes>,
    /// The participants that have voted yes.
    yes: BTreeSet<NodeId>,
}

//<
/// A record in the write-ahead log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Record {
    /// This node has voted yes to these changes.
    Prepared(Transfer, Changes),
    /// The transfer was committed (`true`) or aborted (`false`).
    Decided(Transfer, bool),
}

//>
/// The messages between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Phase 1: asks a participant to prepare these changes and vote.
    Prepare { transfer: Transfer, changes: Changes },
    /// A vote to commit. The participant promises to apply the changes if told to.
    VoteYes { transfer: Transfer },
    /// A vote to abort, because an account has insufficient funds.
    VoteNo { transfer: Transfer },
    /// Phase 2: tells a participant to apply or discard its changes.
    Decision { transfer: Transfer, commit: bool },
    //<
    /// Asks the coordinator for its decision on a transfer that is in doubt.
    QueryDecision { transfer: Transfer },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The coordinator resends `Prepare` to the participants that have not voted yes.
    ResendPrepare(Transfer),
    /// The coordinator stops waiting for votes.
    VoteTimeout(Transfer),
    /// A participant has timed out waiting for the decision.
    InDoubt(Transfer),
}

impl Node for TwoPhase {
    type Api = Bank;
    type Message = Message;
    type Timer = Timer;
    //| /// TODO 2 and 3: use a write-ahead log, `Wal<(), Record>`, with your own `Record` type.
    //| type Disk = ();
    type Disk = Wal<(), Record>; //<

    fn start(cx: &mut Context<Self>) -> Self {
        let owned = (0..Bank::ACCOUNTS).filter(|account| owner(cx, *account) == cx.id());
        //<
        let mut node = Self {
            balances: owned.map(|account| (account, Bank::OPENING)).collect(),
            prepared: BTreeMap::new(),
            committed: BTreeSet::new(),
            open: BTreeMap::new(),
        };
        for record in cx.disk.log().to_vec() {
            match record {
                Record::Prepared(transfer, changes) => node.mark_prepared(cx, transfer, changes),
                Record::Decided(transfer, commit) => node.finish(cx, transfer, commit),
            }
        }
        node
        //>
        //| // TODO 2: after a restart, recover the balances and the prepared transfers.
        //| Self {
        //|     balances: owned.map(|account| (account, Bank::OPENING)).collect(),
        //|     prepared: BTreeMap::new(),
        //|     committed: BTreeSet::new(),
        //|     open: BTreeMap::new(),
        //| }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Balance { account } => self.on_balance(cx, id, account),
            Request::Transfer { from, to, amount } => {
                let transfer = Transfer { coordinator: cx.id(), request: id };
                self.begin(cx, transfer, [(from, -amount), (to, amount)]);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { transfer, changes } => self.on_prepare(cx, transfer, changes),
            Message::VoteYes { transfer } => self.on_vote_yes(cx, from, transfer),
            Message::VoteNo { transfer } => self.abort(cx, transfer, "insufficient funds"),
            //| Message::Decision { transfer, commit } => self.finish(cx, transfer, commit),
            //<
            Message::Decision { transfer, commit } => {
                if self.prepared.contains_key(&transfer) {
                    // No sync is needed: if a crash loses this record, the node asks again.
                    cx.disk.append(Record::Decided(transfer, commit));
                    self.finish(cx, transfer, commit);
                }
            }
            Message::QueryDecision { transfer } => {
                // Don't respond while the vote is still open. An unknown transfer cannot have
                // committed, so it is presumed aborted.
                if !self.open.contains_key(&transfer) {
                    let commit = self.committed.contains(&transfer);
                    cx.send(from, Message::Decision { transfer, commit });
                }
                //>
            } //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::ResendPrepare(transfer) => self.send_prepares(cx, transfer),
            Timer::VoteTimeout(transfer) => self.abort(cx, transfer, "timed out waiting for votes"),
            //| // TODO 4: this node aborts on its own if the decision is late. Is that safe?
            //| Timer::InDoubt(transfer) => self.finish(cx, transfer, false),
            //<
            Timer::InDoubt(transfer) => {
                if self.prepared.contains_key(&transfer) {
                    cx.send(transfer.coordinator, Message::QueryDecision { transfer });
                    cx.set_timer(Timer::InDoubt(transfer), RETRY_INTERVAL);
                }
                //>
            } //<
        }
    }

    /// Lists the undecided and in-doubt transfers, which must all finish once the faults end.
    fn open_work(&self) -> Vec<String> {
        let transfers = self.open.keys().chain(self.prepared.keys());
        transfers.map(|transfer| format!("transfer {}", transfer.request.sequence)).collect()
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("balances", self.balances.iter().map(|(key, sum)| (key_name(*key), sum)));
        shapes.value("prepared", self.prepared.len());
    }
}

/// Returns the node that owns an account.
fn owner(cx: &Context<TwoPhase>, account: u64) -> NodeId {
    let number = account % cx.node_count() as u64;
    NodeId(u16::try_from(number).expect("node IDs fit in a u16"))
}

/// The participant.
impl TwoPhase {
    fn on_balance(&self, cx: &mut Context<Self>, id: RequestId, account: u64) {
        match self.balances.get(&account) {
            Some(balance) if !self.is_locked(account) => {
                cx.reply(id, Response::BalanceOk { balance: *balance });
            }
            _ => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "locked or not local"),
        }
    }

    /// Returns whether a prepared transfer holds the lock on `account`.
    fn is_locked(&self, account: u64) -> bool {
        self.prepared.values().any(|changes| changes.contains_key(&account))
    }

    fn on_prepare(&mut self, cx: &mut Context<Self>, transfer: Transfer, changes: Changes) {
        //<
        if self.committed.contains(&transfer) {
            return; // This is a delayed duplicate.
        }
        //>
        //| // TODO 5: this may be a delayed message for a transfer that has already finished.
        if !self.prepared.contains_key(&transfer) {
            if changes.keys().any(|account| self.is_locked(*account)) {
                return; // Don't vote yet. The coordinator will retry.
            }
            if changes.iter().any(|(account, change)| self.balances[account] + change < 0) {
                return cx.send(transfer.coordinator, Message::VoteNo { transfer });
            }
            //| // TODO 2: a yes vote is a promise that must be kept even after a crash.
            //<
            cx.disk.append(Record::Prepared(transfer, changes.clone()));
            //>
            cx.sync(); // The vote must be durable before it is sent. //<
            self.mark_prepared(cx, transfer, changes);
        }
        cx.send(transfer.coordinator, Message::VoteYes { transfer });
    }

    /// Locks the accounts until the decision arrives.
    fn mark_prepared(&mut self, cx: &mut Context<Self>, transfer: Transfer, changes: Changes) {
        self.prepared.insert(transfer, changes);
        cx.set_timer(Timer::InDoubt(transfer), RETRY_INTERVAL);
    }

    //<
    fn finish(&mut self, cx: &mut Context<Self>, transfer: Transfer, commit: bool) {
        let RequestId { client, sequence } = transfer.request;
        let number = u64::from(client) * 1_000_000 + u64::from(sequence);
        cx.agree("one decision for all: {value:abort|commit}", number, u64::from(commit));
        let changes = self.prepared.remove(&transfer).unwrap_or_default();
        if commit {
            self.committed.insert(transfer);
            for (account, change) in changes {
                *self.balances.entry(account).or_default() += change;
            }
        }
    }
    //>
    //| fn finish(&mut self, _cx: &mut Context<Self>, transfer: Transfer, commit: bool) {
    //|     let changes = self.prepared.remove(&transfer).unwrap_or_default();
    //|     if commit {
    //|         self.committed.insert(transfer);
    //|         for (account, change) in changes {
    //|             *self.balances.entry(account).or_default() += change;
    //|         }
    //|     }
    //| }
}

/// The coordinator.
impl TwoPhase {
    fn begin(&mut self, cx: &mut Context<Self>, transfer: Transfer, changes: [(u64, i64); 2]) {
        let mut participants: BTreeMap<NodeId, Changes> = BTreeMap::new();
        for (account, change) in changes {
            participants.entry(owner(cx, account)).or_default().insert(account, change);
        }
        self.open.insert(transfer, Votes { participants, yes: BTreeSet::new() });
        self.send_prepares(cx, transfer);
        cx.set_timer(Timer::VoteTimeout(transfer), VOTE_TIMEOUT);
    }

    /// Sends `Prepare` to every participant that has not voted yes.
    fn send_prepares(&self, cx: &mut Context<Self>, transfer: Transfer) {
        let Some(votes) = self.open.get(&transfer) else { return };
        for (participant, changes) in &votes.participants {
            if !votes.yes.contains(participant) {
                cx.send(*participant, Message::Prepare { transfer, changes: changes.clone() });
            }
        }
        cx.set_timer(Timer::ResendPrepare(transfer), RETRY_INTERVAL);
    }

    fn on_vote_yes(&mut self, cx: &mut Context<Self>, from: NodeId, transfer: Transfer) {
        let Some(votes) = self.open.get_mut(&transfer) else { return };
        votes.yes.insert(from);
        //<
        if votes.yes.len() == votes.participants.len() {
            cx.disk.append(Record::Decided(transfer, true));
            cx.sync(); // The decision must be durable before it is announced.
            cx.reply(transfer.request, Response::TransferOk);
            self.announce(cx, transfer, true);
        }
        //>
        //| // TODO 1: this commits after a single yes vote. Whose votes are needed?
        //| if !votes.yes.is_empty() {
        //|     // TODO 3: what if the power fails when only one participant knows the decision?
        //|     cx.reply(transfer.request, Response::TransferOk);
        //|     self.announce(cx, transfer, true);
        //| }
    }

    //<
    /// Aborts a transfer. No log record is needed, because unknown transfers are presumed aborted.
    //>
    fn abort(&mut self, cx: &mut Context<Self>, transfer: Transfer, reason: &str) {
        if self.open.contains_key(&transfer) {
            cx.reply_error(transfer.request, ErrorCode::ABORT, reason);
            self.announce(cx, transfer, false);
        }
    }

    fn announce(&mut self, cx: &mut Context<Self>, transfer: Transfer, commit: bool) {
        self.finish(cx, transfer, commit);
        let Some(votes) = self.open.remove(&transfer) else { return };
        for participant in votes.participants.into_keys() {
            cx.send(participant, Message::Decision { transfer, commit });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<TwoPhase>()
}
