//! The store as a node.
//!
//! PROBLEM     Hundreds of clients send requests at the same time. A round of messages and a sync
//!             for each of them would take most of the time.
//! IDEA        Handlers only take their input. A timer of zero expires when no input is left; then
//!             one function does the work for all of it. While it waits for the disk, the next
//!             inputs gather.
//! RULES       1. A promise is on disk before it is sent (raft/server.rs).
//!             2. The register is written before the log, so the disk never has an entry whose term
//!                is newer than the term in the register.
//!             3. The log on disk is only appended to. An entry replaces the earlier one with its
//!                index, and all after that one. See node/saving.rs for the state.
//! MESSAGES    Raft: between servers. Ask: from a clerk to the leader. Told: back. Join,
//!             Standing and Damaged: see node/joining.rs. Removed: see node/operating.rs. Fetch and
//!             Piece: see node/fetching.rs.
//! READ NEXT   node/work.rs → node/asking.rs → node/recovery.rs → node/joining.rs →
//!             node/operating.rs → node/saving.rs → node/leaving.rs → node/readiness.rs

mod asking;
mod fetching;
mod joining;
mod leaving;
mod operating;
mod readiness;
mod recovery;
mod saving;
mod work;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::invariants::Said;
use splitbrain_algorithms::raft::{
    self, Configuration, Entry, Index, LogId, Options, Output, Owner, Patience, Raft, Recovered,
    Snapshot, Term,
};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Response, Wal, ms};

use super::clerk::{Ask, Clerk};
use super::machine::{Applied, Command, Machine};
use super::membership::{Addresses, Membership};
use super::request::{Answer, Read, Request, Strings};
use super::values::{Pair, Values};
use super::{Bytes, wire};
use fetching::{Fetching, Piece};
use joining::{Joining, Standing};
use recovery::{Found, recover};
use saving::{Earlier, Frozen, Garbage, Saved, Saving};

pub(crate) use readiness::{Hindrance, State};
pub(crate) use recovery::Gap;

/// The minimum time without a leader before an election [raft §5.2]. A sync may take hundreds of
/// milliseconds, and the leader is silent in that time.
const ELECTION_TIMEOUT: Duration = ms(500);
const HEARTBEAT: Duration = ms(100);
/// The same in a new cluster, which has no leader to wait for.
const FIRST_ELECTION_TIMEOUT: Duration = ms(150);
/// The period in which a clerk checks which requests to repeat.
const PERIOD: Duration = ms(150);

/// The register with the durable state, and the log.
pub(crate) type Disk = Wal<Durable, Record>;

/// The sizes of messages and of the log.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    /// The parameters of Raft.
    pub(crate) raft: Options,
    /// The bytes of the log after which the state replaces it. It also waits until the log is twice
    /// as large as the state.
    pub(crate) log_bytes: u64,
    /// The bytes of the state that are written or sent at once.
    pub(crate) piece_bytes: usize,
    /// Whether the node reports the invariants of Raft. Only a simulator compares them.
    pub(crate) checked: bool,
}

/// A node with the messages, timers and disk of the store.
pub(crate) trait Host: Node<Message = Message, Timer = Timer, Disk = Disk> {
    /// Its limits.
    const LIMITS: Limits;

    /// The response to a client.
    ///
    /// # Errors
    /// If clients of this node get an error in its place.
    fn respond(answer: Answer) -> Result<Response<Self>, ErrorCode>;
}

/// A replica of the store, and the clerk of its clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Store {
    raft: Raft<Command>,
    machine: Machine,
    /// The state that replaces the beginning of the log.
    saved: Frozen,
    /// The next such state, while it is written.
    saving: Option<Saving>,
    /// The state of the leader, while it arrives.
    fetching: Option<Fetching>,
    garbage: Garbage,
    /// `None` once it takes part with all rights.
    joining: Option<Joining>,
    owner: Owner,
    clerk: Clerk,
    /// What the Raft server has requested, and this node has not done yet: see [`Self::work`].
    out: Output<Command>,
    /// Whether the timer for the work is set.
    has_work: bool,
    /// The leader that knows the clerk's open requests.
    asked: Option<NodeId>,
    /// The clerk's next requests to the leader.
    asks: Vec<Ask>,
    /// On the leader: the next entries of the log.
    proposals: Vec<Command>,
    /// On the leader: the waiting reads by token, each with the clerk and its number.
    reads: BTreeMap<u64, (Owner, u64, Read)>,
    read_token: u64,
    /// The addresses of the members, as far as this server knows them.
    addresses: Addresses,
    /// The term in which it has told the others these addresses.
    told_addresses: Term,
    /// The leader, if this server is no member any more. It still answers this server's clients.
    removed: Option<NodeId>,
    /// The highest commit index that a leader has named.
    leader_commit: Index,
    said: Said,
    role: &'static str,
}

/// The register of the disk, next to the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Durable {
    boot: u64,
    current_term: Term,
    voted_for: Option<NodeId>,
}

/// A record of the log on disk (rule 3).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    /// A snapshot, and all entries after it. It replaces all earlier records. The first one of a
    /// server has only the founders of the cluster.
    Base(Snapshot, Vec<(Index, Entry<Command>)>),
    /// An entry. It replaces the earlier entries from its index on.
    Entry(Index, Entry<Command>),
    /// The server has begun without data, and has not joined the others yet.
    Newcomer,
    /// The server has joined the others.
    Member,
    /// The addresses of the members, for the next start.
    Addresses(Addresses),
    /// Here begins the state after this entry.
    Begin(LogId),
    /// Some of its values.
    Piece(Vec<Pair>),
    /// Its end. It replaces everything before its begin.
    Saved(Box<Saved>),
    /// The server may lack data, and has not joined the others again.
    Gap(Gap),
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// A message between servers.
    Raft(#[serde(with = "wire")] raft::Message<Command>),
    /// Requests of the clerk in this boot of the sender.
    Ask(u64, Vec<Ask>),
    /// Results for the clerk in this boot of the receiver.
    Told(u64, Vec<Applied>),
    /// The sender may lack data. The number identifies its boot.
    Join(u64),
    /// What such a server must know.
    Standing(Standing),
    /// The receiver is no member any more. This is the leader.
    Removed(NodeId),
    /// Send the values after this key, in the state after this entry.
    Fetch(LogId, Option<Bytes>),
    /// Some of these values.
    Piece(Box<Piece>),
    /// The same as `Standing`, from a server that has lost the end of its log.
    Damaged(Standing),
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Timer {
    /// The election timer; on a leader, the check of its quorum.
    Election,
    /// Send the next heartbeat.
    Heartbeat,
    /// Do the work for all inputs since the last time.
    Work,
    /// A period of the clerk has ended.
    Period,
    /// Ask the others again for their standing.
    Join,
    /// Write the next piece of the state.
    Save,
}

impl Node for Store {
    type Api = Strings;
    type Message = Message;
    type Timer = Timer;
    type Disk = Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        Self::boot(cx)
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.handle_request(cx, id, request);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        self.handle_message(cx, from, message);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        self.handle_timer(cx, timer);
    }
}

impl Host for Store {
    const LIMITS: Limits = Limits {
        raft: Options {
            pre_vote: true,
            check_quorum: true,
            message_bytes: 1 << 20,
            window_entries: 4_096,
            window_bytes: 8 << 20,
            chunk_bytes: 256 << 10,
            lease: None,
        },
        log_bytes: 64 << 20,
        piece_bytes: 256 << 10,
        checked: false,
    };

    fn respond(answer: Answer) -> Result<Answer, ErrorCode> {
        Ok(answer)
    }
}

/// The handlers, for any host.
impl Store {
    /// Handles the first boot and every recovery.
    pub(crate) fn boot<H: Host>(cx: &mut Context<H>) -> Self {
        let mut durable = cx.disk.get().clone();
        if !Self::knows_members(&cx.disk) {
            if durable.boot == 0 {
                cx.disk.append(Record::Newcomer);
            }
            Self::save_founders(cx);
        }
        // The disk may have forgotten earlier boots. Answers to their requests must not look like
        // answers to new ones, so the number grows by a random step.
        durable.boot = durable.boot.wrapping_add(1 + (u64::from(cx.choose(u32::MAX)) << 8));
        cx.disk.set(durable.clone());
        cx.sync();
        let mut out = Output::default();
        let Durable { current_term, voted_for, boot } = durable;
        let Found { snapshot, machine, log, addresses, .. } = recover(cx.disk.log());
        let found = Recovered { current_term, voted_for, snapshot, log };
        let raft = Raft::start(cx.id(), H::LIMITS.raft, found, &mut out);
        let at = raft.log().base();
        // A short timeout is enough: if there is a leader, its heartbeat comes sooner.
        out.election = None;
        cx.set_timer(Timer::Election, FIRST_ELECTION_TIMEOUT);
        let owner = Owner { node: cx.id(), boot };
        let mut store = Self {
            raft,
            saved: Frozen { at, machine: machine.clone() },
            machine,
            saving: None,
            fetching: None,
            garbage: Garbage::default(),
            joining: Self::gap_on(&cx.disk).map(Joining::new),
            owner,
            clerk: Clerk::new(owner),
            out,
            has_work: false,
            asked: None,
            asks: Vec::new(),
            proposals: Vec::new(),
            reads: BTreeMap::new(),
            read_token: 0,
            addresses,
            told_addresses: Term::default(),
            removed: None,
            leader_commit: Index(0),
            said: Said::default(),
            role: "",
        };
        store.ask_to_join(cx);
        store.end_asking(cx); // a single server has nobody to ask
        store.plan_work(cx);
        store
    }

    /// Saves that all current servers have founded the cluster. Later, there may be other members.
    fn save_founders<H: Host>(cx: &mut Context<H>) {
        let nodes = (0..cx.node_count()).filter_map(|node| u16::try_from(node).ok());
        let everyone = Snapshot::initial(Configuration::of(nodes.map(NodeId)));
        let Found { log, .. } = recover(cx.disk.log());
        cx.disk.append(Record::Base(everyone, log));
    }

    /// Handles a request of a client.
    pub(crate) fn handle_request(
        &mut self,
        cx: &mut Context<impl Host>,
        id: RequestId,
        request: Request,
    ) {
        if self.clerk.is_idle() {
            cx.set_timer(Timer::Period, PERIOD);
        }
        let sequence = self.clerk.take(id, request);
        self.asks.extend(self.clerk.ask(sequence));
        self.plan_work(cx);
    }

    /// Handles a message.
    pub(crate) fn handle_message(
        &mut self,
        cx: &mut Context<impl Host>,
        from: NodeId,
        message: Message,
    ) {
        if self.dismiss(cx, from, &message) {
            return;
        }
        match message {
            Message::Raft(message) if self.may_hear(&message) => {
                self.hear_commit(&message);
                self.hear_refusal(cx, from, &message);
                let message = self.with_values(cx, from, message);
                self.raft.on_message(from, message, &mut self.out);
            }
            Message::Raft(_) => self.ask_sender(cx, from),
            Message::Ask(boot, asks) => self.on_ask(Owner { node: from, boot }, asks),
            Message::Told(boot, results) => self.on_told(cx, boot, results),
            Message::Join(boot) => self.on_join(cx, from, boot),
            Message::Standing(standing) => self.on_standing(cx, from, standing, None),
            Message::Damaged(standing) => self.on_standing(cx, from, standing, Some(Gap::End)),
            Message::Removed(leader) => self.on_removed(cx, leader),
            Message::Fetch(at, after) => self.on_fetch(cx, from, at, after),
            Message::Piece(piece) => self.on_piece(cx, from, *piece),
        }
        self.plan_work(cx);
    }

    /// Handles an expired timer.
    pub(crate) fn handle_timer(&mut self, cx: &mut Context<impl Host>, timer: Timer) {
        match timer {
            Timer::Election if self.removed.is_some() => {}
            Timer::Election if self.joining.is_some() => self.raft.miss_leader(),
            Timer::Election => self.raft.on_election_timeout(&mut self.out),
            Timer::Heartbeat => self.raft.on_heartbeat_timeout(&mut self.out),
            Timer::Work => return self.work(cx),
            Timer::Period => self.end_period(cx),
            Timer::Join => self.ask_to_join(cx),
            Timer::Save => self.save(cx),
        }
        self.plan_work(cx);
    }

    /// Its keys and values, if it has applied this entry. The copy shares their memory.
    pub(crate) fn values_since(&self, index: u64) -> Option<Values> {
        (self.raft.last_applied().0 >= index).then(|| self.machine.clone().into_values())
    }

    /// The members of the cluster.
    pub(crate) const fn members(&self) -> &Membership {
        &self.machine.members
    }

    /// The addresses of the members, as far as this server knows them.
    pub(crate) const fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// Whether it is no member any more.
    pub(crate) const fn is_removed(&self) -> bool {
        self.removed.is_some()
    }

    fn plan_work(&mut self, cx: &mut Context<impl Host>) {
        self.set_timers(cx);
        if !self.has_work {
            self.has_work = true;
            cx.set_timer(Timer::Work, ms(0));
        }
    }

    fn set_timers(&mut self, cx: &mut Context<impl Host>) {
        let is_new = self.raft.log().last_index() == Index(0);
        let t = if is_new { FIRST_ELECTION_TIMEOUT } else { ELECTION_TIMEOUT };
        match self.out.election.take() {
            Some(Patience::Whole) => cx.set_timer(Timer::Election, t),
            Some(Patience::Rest) => cx.set_timer(Timer::Election, ms(0)..=t),
            Some(Patience::Both) => cx.set_timer(Timer::Election, t..=t * 2),
            None => {}
        }
        if std::mem::take(&mut self.out.heartbeat) {
            cx.set_timer(Timer::Heartbeat, HEARTBEAT);
        }
    }
}
