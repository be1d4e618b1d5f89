//! A ledger replica, which appends transactions to the Raft log and executes them.
//!
//! The Raft server in `raft/server.rs` does no I/O. It returns a set of actions, which this module
//! performs in the order that `server.rs` requires.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{
    self, Configuration, Entry, Index, Options, Output, Patience, Payload, Raft, Recovered,
    Snapshot, Term,
};
use splitbrain_core::workload::contracts::{
    Contracts, Receipt, Request, Response, Transaction, name,
};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, Wal, ms, us};

use super::State;

/// The minimum time without a leader before an election.
const ELECTION_TIMEOUT: Duration = ms(250);
const HEARTBEAT: Duration = ms(60);
/// How long to wait before resubmitting transactions to the leader.
const RETRY_INTERVAL: Duration = ms(150);
/// How many times to resubmit a transaction before giving up.
const RETRIES_MAX: u32 = 30;
/// How long to batch writes so that they can share one disk sync.
const BATCH_DELAY: Duration = us(500);
/// The number of entries between two snapshots.
const COMPACT_AFTER: u64 = 40;

const OPTIONS: Options = Options {
    pre_vote: true,
    check_quorum: true,
    message_bytes: 2_000,
    window_entries: 64,
    window_bytes: 16_000,
    chunk_bytes: 4_096,
    lease: None,
};

/// A transaction, wrapped as a Raft command.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Command(pub Transaction);

impl raft::Command for Command {
    fn bytes(&self) -> u64 {
        8 * (5 + self.0.input.len() as u64)
    }
}

/// A Raft server, its copy of the ledger, and its pending client requests.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    raft: Raft<Command>,
    /// Actions from the Raft server that have not been performed yet.
    out: Output<Command>,
    state: State,
    /// Pending client requests, each with its transaction and retry count.
    waiting: BTreeMap<RequestId, (Transaction, u32)>,
    /// Whether a batch of writes is waiting for [`Timer::Write`].
    gathering: bool,
}

/// The persistent state that is stored alongside the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Durable {
    current_term: Term,
    voted_for: Option<NodeId>,
    /// `None` before the first snapshot.
    snapshot: Option<Snapshot>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A message between Raft servers.
    Raft(raft::Message<Command>),
    /// Asks the leader to append transactions to the log.
    Ask {
        /// The transactions.
        transactions: Vec<Transaction>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The election timeout. A leader uses it to check that it still has a quorum.
    Election,
    /// Send the next heartbeat.
    Heartbeat,
    /// Flush the current batch of writes.
    Write,
    /// Resubmit pending transactions to the leader.
    AskAgain,
}

impl Node for Replica {
    type Api = Contracts;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Durable, (Index, Entry<Command>)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let Durable { current_term, voted_for, snapshot } = cx.disk.get().clone();
        let nodes = (0..cx.node_count()).filter_map(|node| u16::try_from(node).ok());
        let everyone = Configuration::of(nodes.map(NodeId));
        let snapshot = snapshot.unwrap_or_else(|| Snapshot::initial(everyone));
        let state = State::from_bytes(&snapshot.data);
        let base = snapshot.last_included;
        let mut entries = cx.disk.log().iter();
        if entries.any(|(index, entry)| *index == base.index && entry.term != base.term) {
            cx.disk.truncate(0); // rule 5 of raft/node.rs
        }
        let log = cx.disk.log().to_vec();
        let recovered = Recovered { current_term, voted_for, snapshot, log };
        let mut out = Output::default();
        let raft = Raft::start(cx.id(), OPTIONS, recovered, &mut out);
        let mut node = Self { raft, out, state, waiting: BTreeMap::new(), gathering: false };
        node.schedule_output(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Read => {
                let (receipts, holdings) = (self.state.receipts.clone(), self.state.holdings());
                let digest = self.state.digest();
                cx.reply(id, Response::ReadOk { receipts, holdings, digest });
            }
            Request::Transact(transaction) => match self.state.receipt(transaction.id) {
                Some(receipt) => respond(cx, id, receipt),
                None => {
                    self.submit(cx, vec![transaction.clone()]);
                    self.waiting.insert(id, (transaction, 0));
                    if self.waiting.len() == 1 {
                        cx.set_timer(Timer::AskAgain, RETRY_INTERVAL);
                    }
                }
            },
        }
        self.schedule_output(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Raft(message) => self.raft.on_message(from, message, &mut self.out),
            Message::Ask { transactions } => self.propose(transactions),
        }
        self.schedule_output(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Election => self.raft.on_election_timeout(&mut self.out),
            Timer::Heartbeat => self.raft.on_heartbeat_timeout(&mut self.out),
            Timer::Write => {
                self.gathering = false;
                return self.process_output(cx);
            }
            Timer::AskAgain => self.resubmit(cx),
        }
        self.schedule_output(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let (log, accounts) = (self.raft.log(), &self.state.accounts);
        let first = log.base().index.next();
        let entries = log.tail(first).map(|(_, entry)| (entry.term.0, label(entry)));
        shapes.log("log", first.0, entries, self.raft.commit_index().0);
        let coins = |account| (name(account), accounts.coins(account));
        shapes.table("people", (1..=Contracts::PEOPLE).map(coins));
        let others = [Contracts::ESCROW, Contracts::OLD_ESCROW, Contracts::THIEF, Contracts::FEES];
        shapes.table("coins", others.map(coins));
        shapes.value("hash", format!("#{:04x}", self.state.digest() & 0xFFFF));
    }
}

/// Labels a log entry in diagrams.
const fn label(entry: &Entry<Command>) -> &'static str {
    let Payload::Command(Command(transaction)) = &entry.payload else { return "no-op" };
    match transaction.to {
        Contracts::ESCROW | Contracts::OLD_ESCROW if transaction.value == 0 => "rel",
        Contracts::ESCROW | Contracts::OLD_ESCROW => "dep",
        Contracts::TOKEN => "give",
        Contracts::THIEF => "steal",
        Contracts::ENDLESS => "loop",
        _ => "pay",
    }
}

/// Submitting and executing transactions.
impl Replica {
    #[track_caller]
    fn submit(&mut self, cx: &mut Context<Self>, transactions: Vec<Transaction>) {
        match self.raft.leader() {
            Some(leader) if leader == cx.id() => self.propose(transactions),
            Some(leader) => cx.send(leader, Message::Ask { transactions }),
            None => {} // the retry timer will resubmit them
        }
    }

    /// Appends transactions to the log if this node is the leader. Because of retries, a
    /// transaction may be appended more than once.
    fn propose(&mut self, transactions: Vec<Transaction>) {
        let is_new = |txn: &Transaction| self.state.receipt(txn.id).is_none();
        let new: Vec<Command> = transactions.into_iter().filter(is_new).map(Command).collect();
        let _ = self.raft.propose(new, &mut self.out);
    }

    fn resubmit(&mut self, cx: &mut Context<Self>) {
        let expired = self.waiting.extract_if(.., |_, (_, tries)| {
            *tries += 1;
            *tries > RETRIES_MAX
        });
        for (id, _) in expired {
            cx.reply_error(id, ErrorCode::TIMEOUT, "no leader answers");
        }
        if !self.waiting.is_empty() {
            cx.set_timer(Timer::AskAgain, RETRY_INTERVAL);
            let waiting = self.waiting.values().map(|(transaction, _)| transaction.clone());
            self.submit(cx, waiting.collect());
        }
    }

    /// Executes committed transactions and responds to their clients. The leader then sends an
    /// immediate heartbeat, because clients may also be waiting at the followers.
    fn apply(&mut self, cx: &mut Context<Self>) {
        let before = self.state.receipts.len();
        while let Some((_, entry)) = self.raft.next_to_apply() {
            let Payload::Command(Command(transaction)) = &entry.payload else { continue };
            let has_client = self.waiting.values().any(|(txn, _)| txn.id == transaction.id);
            let receipt = self.state.apply(transaction, &mut |call| {
                if has_client {
                    let (from, to) = (name(call.from), name(call.to));
                    cx.note(format!("{from} pays {to}: {}", call.value));
                }
            });
            let done = self.waiting.extract_if(.., |_, (txn, _)| txn.id == receipt.id);
            done.for_each(|(id, _)| respond(cx, id, receipt));
        }
        if self.state.receipts.len() > before {
            self.raft.on_heartbeat_timeout(&mut self.out);
        }
        let covered = self.raft.log().base().index;
        if self.raft.last_applied().0 - covered.0 >= cx.parameter("compact-after", COMPACT_AFTER) {
            self.raft.compact(self.state.to_bytes(), &mut self.out);
        }
    }

    /// Responds to clients whose transactions arrived in a snapshot instead of being executed here.
    fn respond_from_snapshot(&mut self, cx: &mut Context<Self>) {
        self.waiting.retain(|id, (transaction, _)| match self.state.receipt(transaction.id) {
            Some(receipt) => {
                respond(cx, *id, receipt);
                false
            }
            None => true,
        });
    }

    /// The state after the transactions that this node has executed.
    pub const fn state(&self) -> &State {
        &self.state
    }
}

#[track_caller]
fn respond(cx: &mut Context<Replica>, id: RequestId, receipt: Receipt) {
    let Receipt { outcome, gas, .. } = receipt;
    cx.reply(id, Response::TransactOk { outcome, gas });
}

/// Performing I/O for the Raft server.
impl Replica {
    /// Runs at the end of each handler. Output that needs a disk write is delayed briefly for
    /// batching.
    fn schedule_output(&mut self, cx: &mut Context<Self>) {
        self.set_timers(cx);
        if !self.out.needs_disk() {
            self.process_output(cx);
        } else if !self.gathering {
            self.gathering = true;
            cx.set_timer(Timer::Write, BATCH_DELAY);
        }
    }

    /// Performs the Raft server's actions until there are none left.
    fn process_output(&mut self, cx: &mut Context<Self>) {
        loop {
            self.raft.flush(Time::ZERO, &mut self.out);
            self.set_timers(cx);
            let Output { send, hard_state, snapshot, log_from, restore, .. } =
                std::mem::take(&mut self.out);
            let can_send_early = |message: &raft::Message<_>| !hard_state && !message.is_promise();
            let (first, then): (Vec<_>, Vec<_>) =
                send.into_iter().partition(|(_, message)| can_send_early(message));
            send_all(cx, first);
            self.write(cx, hard_state, snapshot, log_from);
            cx.sync();
            send_all(cx, then);
            if snapshot || log_from.is_some() {
                self.raft.persisted(self.raft.log().last_id(), &mut self.out);
            }
            if restore {
                self.state = State::from_bytes(&self.raft.snapshot().data);
                self.respond_from_snapshot(cx);
            }
            self.apply(cx);
            if self.out == Output::default() {
                return;
            }
        }
    }

    /// Writes the hard state and snapshot before the log, as `raft/node.rs` does.
    fn write(
        &self,
        cx: &mut Context<Self>,
        hard_state: bool,
        snapshot: bool,
        log_from: Option<Index>,
    ) {
        if hard_state || snapshot {
            let taken = self.raft.snapshot();
            cx.disk.set(Durable {
                current_term: self.raft.current_term(),
                voted_for: self.raft.voted_for(),
                snapshot: (taken.last_included.index > Index(0)).then(|| taken.clone()),
            });
        }
        let log = self.raft.log();
        let base = log.base().index;
        let covered = cx.disk.log().partition_point(|(index, _)| *index <= base);
        if snapshot {
            cx.disk.truncate(covered + log.len());
        }
        let from = log_from.map(|from| from.max(base.next()));
        if let Some(from) = from {
            cx.disk.truncate(cx.disk.log().partition_point(|(index, _)| *index < from));
        }
        if snapshot {
            cx.disk.discard(covered);
        }
        if let Some(from) = from {
            log.tail(from).for_each(|(index, entry)| cx.disk.append((index, entry.clone())));
        }
    }

    fn set_timers(&mut self, cx: &mut Context<Self>) {
        let timeout = ELECTION_TIMEOUT;
        match self.out.election.take() {
            Some(Patience::Whole) => cx.set_timer(Timer::Election, timeout),
            Some(Patience::Rest) => cx.set_timer(Timer::Election, ms(0)..=timeout),
            Some(Patience::Both) => cx.set_timer(Timer::Election, timeout..=timeout * 2),
            None => {}
        }
        if std::mem::take(&mut self.out.heartbeat) {
            cx.set_timer(Timer::Heartbeat, HEARTBEAT);
        }
    }
}

fn send_all(cx: &mut Context<Replica>, messages: Vec<(NodeId, raft::Message<Command>)>) {
    for (to, message) in messages {
        cx.send(to, Message::Raft(message));
    }
}

/// Prints a Raft message without its wrapper.
impl std::fmt::Debug for Message {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Raft(message) => message.fmt(f),
            Self::Ask { transactions } => {
                f.debug_struct("Ask").field("transactions", transactions).finish()
            }
        }
    }
}
