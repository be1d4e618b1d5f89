//<
//! Two-phase commit: both accounts change, or neither does (Gray 1978).
//>
//| //! Two-phase commit: both accounts change, or neither does.
//!
//<
//! The coordinator asks the participants whether they can make their changes. A participant writes
//! the changes to disk before it says yes, and then waits for the decision. The coordinator commits
//! if all have said yes. It writes this decision to disk before it tells anyone. If it is asked
//! about a transfer that it does not know, it answers that this transfer was aborted.
//>
//| //! Read README.md in this folder first. Both phases are written, and work as long as transfers do
//| //! not overlap, no node refuses, no node crashes, and each message arrives once, soon and in order.
//| //! There are five TODOs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::bank::{Bank, Request, Response};
use splitbrain::workload::key_name;
//| use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// How long to wait before asking again.
const PATIENCE: Duration = ms(100);
/// How long the coordinator waits for all votes.
const GIVE_UP: Duration = ms(400);

/// A participant for its own accounts, and the coordinator of its clients' transfers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct TwoPhase {
    /// The accounts that this node keeps.
    balances: BTreeMap<u64, i64>,
    /// The transfers that this node has said yes to, while it does not know the decision.
    prepared: BTreeMap<Transfer, Changes>,
    /// The transfers that are committed, as far as this node knows.
    committed: BTreeSet<Transfer>,
    /// The coordinator's transfers, until they are decided.
    open: BTreeMap<Transfer, Votes>,
}

/// The name of a transfer. It is unique: no client uses a request number twice.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Transfer {
    coordinator: NodeId,
    request: RequestId,
}

/// The amount that is added to each account.
type Changes = BTreeMap<u64, i64>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Votes {
    /// The nodes that must say yes, and the changes that each must agree to.
    participants: BTreeMap<NodeId, Changes>,
    /// The nodes that have said yes.
    yes: BTreeSet<NodeId>,
}

//<
/// The records in the log on disk.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Record {
    /// This node has said yes to these changes.
    Prepared(Transfer, Changes),
    /// The decision: commit, or not.
    Decided(Transfer, bool),
}

//>
/// The messages between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Can you make these changes?
    Prepare { transfer: Transfer, changes: Changes },
    /// I can, and I will if you decide so.
    Yes { transfer: Transfer },
    /// I cannot: there is not enough money.
    No { transfer: Transfer },
    /// Make these changes, or forget them.
    Decision { transfer: Transfer, commit: bool },
    //<
    /// I have said yes: what was decided?
    Ask { transfer: Transfer },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// Some participants have not said yes: the coordinator asks them again.
    Votes(Transfer),
    /// The coordinator has asked them often enough.
    GiveUp(Transfer),
    /// A participant has waited long enough for the decision.
    Doubt(Transfer),
}

impl Node for TwoPhase {
    type Api = Bank;
    type Message = Message;
    type Timer = Timer;
    //| /// TODO 2 and 3: a log, `Wal<(), Record>`, with records of your own.
    //| type Disk = ();
    type Disk = Wal<(), Record>; //<

    fn start(cx: &mut Context<Self>) -> Self {
        let mine = (0..Bank::ACCOUNTS).filter(|account| keeper(cx, *account) == cx.id());
        //<
        let mut node = Self {
            balances: mine.map(|account| (account, Bank::OPENING)).collect(),
            prepared: BTreeMap::new(),
            committed: BTreeSet::new(),
            open: BTreeMap::new(),
        };
        for record in cx.disk.log().to_vec() {
            match record {
                Record::Prepared(transfer, changes) => node.promise(cx, transfer, changes),
                Record::Decided(transfer, commit) => node.finish(cx, transfer, commit),
            }
        }
        node
        //>
        //| // TODO 2: this may be a restart. The node had made promises, and had changed its accounts.
        //| Self {
        //|     balances: mine.map(|account| (account, Bank::OPENING)).collect(),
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
            Message::Yes { transfer } => self.on_yes(cx, from, transfer),
            Message::No { transfer } => self.abort(cx, transfer, "there is not enough"),
            //| Message::Decision { transfer, commit } => self.finish(cx, transfer, commit),
            //<
            Message::Decision { transfer, commit } => {
                if self.prepared.contains_key(&transfer) {
                    // No sync is needed: if a crash loses this record, the node asks again.
                    cx.disk.append(Record::Decided(transfer, commit));
                    self.finish(cx, transfer, commit);
                }
            }
            Message::Ask { transfer } => {
                // There is no answer while votes are counted. An unknown transfer was never
                // committed.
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
            Timer::Votes(transfer) => self.canvass(cx, transfer),
            Timer::GiveUp(transfer) => self.abort(cx, transfer, "not all have said yes"),
            //| // TODO 4: this node has not received the decision, and so it aborts. May it?
            //| Timer::Doubt(transfer) => self.finish(cx, transfer, false),
            //<
            Timer::Doubt(transfer) => {
                if self.prepared.contains_key(&transfer) {
                    cx.send(transfer.coordinator, Message::Ask { transfer });
                    cx.set_timer(Timer::Doubt(transfer), PATIENCE);
                }
                //>
            } //<
        }
    }

    /// What must end when all faults have healed: each transfer is decided, and nobody is in doubt.
    fn open_work(&self) -> Vec<String> {
        let transfers = self.open.keys().chain(self.prepared.keys());
        transfers.map(|it| format!("transfer {}", it.request.sequence)).collect()
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("balances", self.balances.iter().map(|(key, sum)| (key_name(*key), sum)));
        shapes.value("prepared", self.prepared.len());
    }
}

/// The node that keeps an account.
fn keeper(cx: &Context<TwoPhase>, account: u64) -> NodeId {
    let number = account % cx.node_count() as u64;
    NodeId(u16::try_from(number).expect("there are fewer nodes"))
}

/// The participant.
impl TwoPhase {
    fn on_balance(&self, cx: &mut Context<Self>, id: RequestId, account: u64) {
        match self.balances.get(&account) {
            Some(balance) if !self.is_locked(account) => {
                cx.reply(id, Response::BalanceOk { balance: *balance });
            }
            _ => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "I cannot say"),
        }
    }

    /// Whether this node waits for the decision on a transfer that changes the account.
    fn is_locked(&self, account: u64) -> bool {
        self.prepared.values().any(|changes| changes.contains_key(&account))
    }

    fn on_prepare(&mut self, cx: &mut Context<Self>, transfer: Transfer, changes: Changes) {
        //<
        if self.committed.contains(&transfer) {
            return; // an old message
        }
        //>
        //| // TODO 5: this may be an old message about a transfer that is over.
        if !self.prepared.contains_key(&transfer) {
            if changes.keys().any(|account| self.is_locked(*account)) {
                return; // not now: the coordinator will ask again
            }
            if changes.iter().any(|(account, change)| self.balances[account] + change < 0) {
                return cx.send(transfer.coordinator, Message::No { transfer });
            }
            //| // TODO 2: a yes is a promise.
            //<
            cx.disk.append(Record::Prepared(transfer, changes.clone()));
            //>
            cx.sync(); // before the node says yes //<
            self.promise(cx, transfer, changes);
        }
        cx.send(transfer.coordinator, Message::Yes { transfer });
    }

    /// Locks the accounts until the decision arrives.
    fn promise(&mut self, cx: &mut Context<Self>, transfer: Transfer, changes: Changes) {
        self.prepared.insert(transfer, changes);
        cx.set_timer(Timer::Doubt(transfer), PATIENCE);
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
            participants.entry(keeper(cx, account)).or_default().insert(account, change);
        }
        self.open.insert(transfer, Votes { participants, yes: BTreeSet::new() });
        self.canvass(cx, transfer);
        cx.set_timer(Timer::GiveUp(transfer), GIVE_UP);
    }

    /// Asks all participants that have not said yes.
    fn canvass(&self, cx: &mut Context<Self>, transfer: Transfer) {
        let Some(votes) = self.open.get(&transfer) else { return };
        for (participant, changes) in &votes.participants {
            if !votes.yes.contains(participant) {
                cx.send(*participant, Message::Prepare { transfer, changes: changes.clone() });
            }
        }
        cx.set_timer(Timer::Votes(transfer), PATIENCE);
    }

    fn on_yes(&mut self, cx: &mut Context<Self>, from: NodeId, transfer: Transfer) {
        let Some(votes) = self.open.get_mut(&transfer) else { return };
        votes.yes.insert(from);
        //<
        if votes.yes.len() == votes.participants.len() {
            cx.disk.append(Record::Decided(transfer, true));
            cx.sync(); // before the coordinator tells anyone
            cx.reply(transfer.request, Response::TransferOk);
            self.tell(cx, transfer, true);
        }
        //>
        //| // TODO 1: here one yes is enough. Which nodes must have said yes?
        //| if !votes.yes.is_empty() {
        //|     // TODO 3: what if the power fails when only one participant knows the decision?
        //|     cx.reply(transfer.request, Response::TransferOk);
        //|     self.tell(cx, transfer, true);
        //| }
    }

    //<
    /// Aborts a transfer. This needs no record on disk: a transfer that the coordinator does not
    /// know counts as aborted.
    //>
    fn abort(&mut self, cx: &mut Context<Self>, transfer: Transfer, why: &str) {
        if self.open.contains_key(&transfer) {
            cx.reply_error(transfer.request, ErrorCode::ABORT, why);
            self.tell(cx, transfer, false);
        }
    }

    fn tell(&mut self, cx: &mut Context<Self>, transfer: Transfer, commit: bool) {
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
