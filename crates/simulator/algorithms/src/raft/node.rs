//! A linearizable key-value store built on Raft.
//!
//! The Raft server in `server.rs` does no I/O. It relies on its caller to send messages, set
//! timers, write to disk, apply committed entries and respond to clients. Order matters, because a
//! crash between two steps must not lose anything that the server has acknowledged. This node's
//! handlers pass inputs to the server, and `process_output` performs the resulting I/O.
//!
//! # Rules
//!
//! 1. State is persisted before any message that depends on it is sent.
//! 2. Writes are batched briefly, so that one sync covers many commands.
//! 3. The disk's register is written before its log, so no stored entry has a higher term than the
//!    stored current term.
//! 4. A retried command is not appended again if it is among the recent entries.
//! 5. After a crash, only the entry at a new snapshot's last index reveals whether the entries
//!    after it conflict with the snapshot. Conflicting entries must therefore be deleted before
//!    that entry is, and before anything new is appended.
//!
//! In addition to the messages in `message.rs`, a clerk (see `clerk.rs`) sends `Ask` to the leader,
//! which replies with `Told`.
//!
//! Read `churn.rs` next, which runs this node under constant leadership and membership changes.

use std::time::Duration;

use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, Wal, ms, us};

use super::invariants::{self, Fact, Said};
use super::{
    Applied, Ask, Clerk, Configuration, Entry, Index, KvCommand, Machine, NotLeader, Once, Options,
    Output, Owner, Patience, Payload, Raft, Recovered, Role, Snapshot, Term, Told,
};

/// The minimum time to wait for a leader before starting an election [raft §5.2].
const ELECTION_TIMEOUT: Duration = ms(250);
/// Several heartbeats fit into an election timeout, so one lost heartbeat does no harm [raft §5.6].
const HEARTBEAT_INTERVAL: Duration = ms(60);
/// How long a clerk waits before retrying.
const RETRY_INTERVAL: Duration = ms(150);
/// How long writes are batched before they are synced together.
const BATCH_DELAY: Duration = us(500);
/// The minimum number of entries between snapshots, kept low so that even short runs take many.
const COMPACT_AFTER: u64 = 40;

const OPTIONS: Options = Options {
    pre_vote: true,
    check_quorum: true,
    message_bytes: 1_000,
    window_entries: 64,
    window_bytes: 8_000,
    chunk_bytes: 512,
    lease: None,
};

/// A node's persistent storage, which consists of a [`Durable`] register and the log.
pub type Disk = Wal<Durable, (Index, Entry<KvCommand>)>;

/// Any node that uses the same message, timer and disk types as [`RaftKv`].
pub(super) trait Host:
    Node<Api = LinKv, Message = Message, Timer = Timer, Disk = Disk>
{
}
impl<N: Node<Api = LinKv, Message = Message, Timer = Timer, Disk = Disk>> Host for N {}

/// A server, its state machine, and the clerk, which forwards clients' requests to the leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftKv {
    pub(super) raft: Raft<KvCommand>,
    pub(super) machine: Machine,
    clerk: Clerk,
    boot: u64,
    /// Server output that has not been processed yet.
    pub(super) out: Output<KvCommand>,
    /// Whether writes are being batched until [`Timer::Write`] fires.
    gathering: bool,
    /// Maps each pending read's token to its clerk, sequence number and key.
    reads: LiteMap<u64, (Owner, u64, u64)>,
    read_token: u64,
    said: Said,
    role: &'static str,
}

/// The persistent state that is stored alongside the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Durable {
    boot: u64,
    current_term: Term,
    voted_for: Option<NodeId>,
    /// `None` before the first snapshot.
    snapshot: Option<Snapshot>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A message between servers.
    Raft(super::Message<KvCommand>),
    /// A request from a clerk to the leader.
    Ask {
        /// The boot number of the clerk's node.
        boot: u64,
        /// The requests, batched so that a clerk with many clients does not flood the network.
        asks: Vec<Ask>,
    },
    /// A response from the leader to a clerk.
    Told {
        /// The boot number from the request.
        boot: u64,
        /// The response.
        told: Told,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Triggers an election, or a quorum check on the leader.
    Election,
    /// Triggers the next heartbeat.
    Heartbeat,
    /// Flushes the batched writes.
    Write,
    /// Retries the clerk's pending requests.
    AskAgain,
}

impl Node for RaftKv {
    type Api = LinKv;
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

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.show_server(shapes);
    }
}

/// Event handlers, which are shared with the nodes in `churn.rs` and `reshuffle.rs`.
impl RaftKv {
    pub(super) fn boot(cx: &mut Context<impl Host>) -> Self {
        let mut durable = cx.disk.get().clone();
        if durable.boot == 0 {
            durable.current_term.0 = cx.parameter("first-term", 0);
        }
        durable.boot += 1;
        cx.disk.set(durable.clone());
        let base = durable.snapshot.as_ref().map(|saved| saved.last_included).unwrap_or_default();
        if cx.disk.log().iter().any(|(at, entry)| *at == base.index && entry.term != base.term) {
            cx.disk.truncate(0); // rule 5
        }
        cx.sync();
        let Durable { boot, current_term, voted_for, snapshot } = durable;
        let nodes = (0..cx.node_count()).filter_map(|node| u16::try_from(node).ok());
        let everyone = Configuration::of(nodes.map(NodeId));
        let snapshot = snapshot.unwrap_or_else(|| Snapshot::initial(everyone));
        let machine = Machine::from_bytes(&snapshot.data);
        let log: Vec<_> = cx.disk.log().to_vec();
        let found = Recovered { current_term, voted_for, snapshot, log };
        let mut out = Output::default();
        let raft = Raft::start(cx.id(), options(cx), found, &mut out);
        let mut node = Self {
            raft,
            machine,
            clerk: Clerk::new(Owner { node: cx.id(), boot }),
            boot,
            out,
            gathering: false,
            reads: LiteMap::new(),
            read_token: 0,
            said: Said::default(),
            role: "",
        };
        node.schedule_output(cx);
        node
    }

    pub(super) fn handle_request(
        &mut self,
        cx: &mut Context<impl Host>,
        id: RequestId,
        request: Request,
    ) {
        let asks = self.clerk.take(id, request);
        self.ask(cx, asks);
        self.start_retry_timer(cx);
    }

    pub(super) fn handle_message(
        &mut self,
        cx: &mut Context<impl Host>,
        from: NodeId,
        message: Message,
    ) {
        match message {
            Message::Raft(message) => self.raft.on_message(from, message, &mut self.out),
            Message::Ask { boot, asks } => self.on_ask(cx, Owner { node: from, boot }, asks),
            Message::Told { boot, told } => self.on_told(cx, from, boot, told),
        }
        self.schedule_output(cx);
    }

    pub(super) fn handle_timer(&mut self, cx: &mut Context<impl Host>, timer: Timer) {
        match timer {
            Timer::Election => self.raft.on_election_timeout(&mut self.out),
            Timer::Heartbeat => self.raft.on_heartbeat_timeout(&mut self.out),
            Timer::Write => {
                self.gathering = false;
                return self.process_output(cx);
            }
            Timer::AskAgain => self.ask_again(cx),
        }
        self.schedule_output(cx);
    }
}

/// Processing the server's output.
impl RaftKv {
    /// Runs at the end of a handler. Output that needs a disk write is delayed briefly for
    /// batching, along with the messages that depend on it. Other output is processed immediately.
    pub(super) fn schedule_output(&mut self, cx: &mut Context<impl Host>) {
        self.arm_timers(cx);
        if !self.out.needs_disk() {
            self.process_output(cx);
        } else if !self.gathering {
            self.gathering = true;
            cx.set_timer(Timer::Write, BATCH_DELAY);
        }
    }

    /// Processes the server's output in the order that `server.rs` requires, until none is left.
    fn process_output(&mut self, cx: &mut Context<impl Host>) {
        self.raft.scale_limits();
        loop {
            self.raft.flush(clock(cx), &mut self.out);
            self.arm_timers(cx);
            let Output { send, hard_state, snapshot, log_from, restore, .. } =
                std::mem::take(&mut self.out);
            let can_send_early = |message: &super::Message<_>| !hard_state && !message.is_promise();
            let (first, then): (Vec<_>, Vec<_>) =
                send.into_iter().partition(|(_, message)| can_send_early(message));
            send_all(cx, first); // [thesis §10.2.1] followers write in parallel with us
            self.write(cx, hard_state, snapshot, log_from);
            cx.sync();
            send_all(cx, then); // [raft §5.2] the state that these depend on is now durable
            if snapshot || log_from.is_some() {
                self.raft.persisted(self.raft.log().last_id(), &mut self.out);
            }
            if restore {
                self.machine = Machine::from_bytes(&self.raft.snapshot().data);
            }
            self.said.look(&self.raft, log_from, |fact| report(cx, fact));
            self.apply(cx);
            self.answer_reads(cx);
            if self.out == Output::default() {
                break;
            }
        }
        self.show_role(cx);
    }

    /// Writes changes to the register and then to the log. This order ensures that a crash in
    /// between cannot leave an entry with a higher term than the register's.
    fn write(
        &self,
        cx: &mut Context<impl Host>,
        hard_state: bool,
        snapshot: bool,
        log_from: Option<Index>,
    ) {
        if hard_state || snapshot {
            let taken = self.raft.snapshot();
            cx.disk.set(Durable {
                boot: self.boot,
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
            let keep = cx.disk.log().partition_point(|(index, _)| *index < from);
            cx.disk.truncate(keep);
        }
        if snapshot {
            cx.disk.discard(covered); // rule 5
        }
        if let Some(from) = from {
            for (index, entry) in log.tail(from) {
                cx.disk.append((index, entry.clone()));
            }
        }
    }

    /// [raft §5.3] Applies committed entries. The leader also responds to the waiting clerks.
    fn apply(&mut self, cx: &mut Context<impl Host>) {
        let is_leader = self.raft.is_leader();
        while let Some((index, entry)) = self.raft.next_to_apply() {
            if let Payload::Command(command) = &entry.payload {
                let applied = self.machine.apply(index, command.clone());
                if is_leader {
                    answer(cx, applied);
                }
            }
            if self.machine.is_compared_at(index) {
                report(cx, invariants::applied(index, &self.machine));
            }
        }
        let covered = self.raft.log().base().index;
        // [thesis §5.1.2] A large snapshot is worth writing only if it replaces a long log.
        let minimum = cx.parameter("compact-after", COMPACT_AFTER);
        let threshold = minimum.max(self.raft.snapshot().data.len() as u64 / 128);
        if self.raft.last_applied().0 - covered.0 >= threshold {
            self.raft.compact(self.machine.to_bytes(), &mut self.out);
            cx.sometimes("a snapshot is taken");
        }
    }

    fn answer_reads(&mut self, cx: &mut Context<impl Host>) {
        for token in self.raft.take_reads() {
            if let Some((owner, sequence, key)) = self.reads.remove(&token) {
                let once = Once::Answer(self.machine.read(key));
                respond(cx, owner, Told::Done(sequence, once));
            }
        }
        if !self.raft.is_leader() {
            self.reads.clear(); // the clerks will retry
        }
    }

    fn show_role(&mut self, cx: &mut Context<impl Host>) {
        let role = match self.raft.role() {
            Role::Follower { .. } => "follower",
            Role::PreCandidate { .. } => "pre-candidate",
            Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        };
        if self.role != role {
            self.role = role;
            cx.role(role);
        }
    }
}

/// Communication between clerks and the leader.
impl RaftKv {
    fn on_ask(&mut self, cx: &mut Context<impl Host>, owner: Owner, asks: Vec<Ask>) {
        for ask in asks {
            let taken = match ask {
                Ask::Read { sequence, key } => {
                    self.read_token += 1;
                    self.reads.insert(self.read_token, (owner, sequence, key));
                    self.raft.read(self.read_token, clock(cx))
                }
                Ask::Command(command) => match self.cached_response(&command) {
                    Some(told) => {
                        respond(cx, owner, told);
                        continue;
                    }
                    None if self.is_in_log(&command) => continue, // rule 4
                    None => self.raft.propose([command], &mut self.out).map(|_| ()),
                },
            };
            if let Err(NotLeader { leader }) = taken {
                return respond(cx, owner, Told::NotLeader(leader));
            }
        }
    }

    /// Returns the response to a command that has already been executed and needs no new log entry.
    fn cached_response(&self, command: &KvCommand) -> Option<Told> {
        match command {
            KvCommand::Register(owner) => self.machine.session(*owner).map(Told::Registered),
            KvCommand::Execute(execute) => {
                let answer = self.machine.answered(execute)?;
                Some(Told::Done(execute.sequence, Once::Answer(answer)))
            }
        }
    }

    /// Returns whether this node is the leader and has appended the command but not yet applied it.
    fn is_in_log(&self, command: &KvCommand) -> bool {
        /// With a longer backlog, a command may be appended twice. Sessions still deduplicate it.
        const SEARCH_LIMIT: u64 = 128;
        let recent = Index(self.raft.log().last_index().0.saturating_sub(SEARCH_LIMIT));
        let mut waiting = self.raft.log().tail(self.raft.last_applied().max(recent).next());
        let is_same = |payload: &Payload<KvCommand>| match payload {
            Payload::Command(other) => other.is_same_request(command),
            _ => false,
        };
        self.raft.is_leader() && waiting.any(|(_, entry)| is_same(&entry.payload))
    }

    fn on_told(&mut self, cx: &mut Context<impl Host>, from: NodeId, boot: u64, told: Told) {
        let (answers, asks) = self.clerk.told(from, boot, told);
        for (id, once) in answers {
            match once {
                Once::Answer(Ok(response)) => cx.reply(id, response),
                Once::Answer(Err(code)) => cx.reply_error(id, code, code.to_string()),
                Once::Forgotten | Once::Expired => {
                    cx.reply_error(id, ErrorCode::TIMEOUT, "the session has ended");
                }
            }
        }
        self.ask(cx, asks);
    }

    fn ask_again(&mut self, cx: &mut Context<impl Host>) {
        let nodes = u16::try_from(cx.node_count()).unwrap_or(u16::MAX);
        let (asks, given_up) = self.clerk.ask_again(nodes);
        for id in given_up {
            cx.reply_error(id, ErrorCode::TIMEOUT, "no leader answers");
        }
        if !asks.is_empty() {
            cx.set_timer(Timer::AskAgain, RETRY_INTERVAL);
        }
        self.ask(cx, asks);
    }

    #[track_caller]
    fn ask(&self, cx: &mut Context<impl Host>, asks: Vec<Ask>) {
        if !asks.is_empty() {
            cx.send(self.clerk.leader(), Message::Ask { boot: self.boot, asks });
        }
    }

    fn arm_timers(&mut self, cx: &mut Context<impl Host>) {
        let t = ELECTION_TIMEOUT;
        match self.out.election.take() {
            Some(Patience::Whole) => cx.set_timer(Timer::Election, t),
            Some(Patience::Rest) => cx.set_timer(Timer::Election, ms(0)..=t),
            Some(Patience::Both) => cx.set_timer(Timer::Election, t..=t * 2),
            None => {}
        }
        if std::mem::take(&mut self.out.heartbeat) {
            cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
        }
    }
}

fn answer(cx: &mut Context<impl Host>, applied: Applied) {
    match applied {
        Applied::Registered(owner, session) => respond(cx, owner, Told::Registered(session)),
        Applied::Executed(Some(owner), sequence, once) => {
            respond(cx, owner, Told::Done(sequence, once));
        }
        Applied::Executed(None, ..) => {} // the session has expired, and the clerk will retry
    }
}

#[track_caller]
fn respond(cx: &mut Context<impl Host>, Owner { node, boot }: Owner, told: Told) {
    cx.send(node, Message::Told { boot, told });
}

fn send_all(cx: &mut Context<impl Host>, messages: Vec<(NodeId, super::Message<KvCommand>)>) {
    for (to, message) in messages {
        cx.send(to, Message::Raft(message));
    }
}

/// Reads the clock if leases are enabled, and returns zero otherwise.
fn clock(cx: &mut Context<impl Host>) -> Time {
    if OPTIONS.lease.is_some() { cx.now() } else { Time::ZERO }
}

fn report(cx: &mut Context<impl Host>, fact: Fact) {
    match fact {
        Fact::Always(holds, name) => cx.always(holds, name),
        Fact::Agree(name, subject, value) => cx.agree(name, subject, value),
    }
}

impl RaftKv {
    /// Starts the retry timer for the first pending request. Later requests must not reset it, or a
    /// steady stream of them would keep it from ever firing.
    fn start_retry_timer(&self, cx: &mut Context<impl Host>) {
        if self.clerk.waiting() == 1 {
            cx.set_timer(Timer::AskAgain, RETRY_INTERVAL);
        }
    }

    /// The server, for tests and diagrams.
    pub const fn server(&self) -> &Raft<KvCommand> {
        &self.raft
    }

    /// Displays the term, the log and any votes received as a candidate.
    pub(super) fn show_server(&self, shapes: &mut Shapes) {
        let words = |entry: &Entry<KvCommand>| match &entry.payload {
            Payload::Noop => "no-op".to_owned(),
            Payload::Command(command) => command.words(),
            Payload::Configuration(members) if members.is_joint() => "joint".to_owned(),
            Payload::Configuration(_) => "conf".to_owned(),
        };
        let first = self.raft.log().base().index.next();
        let entries = self.raft.log().tail(first).map(|(_, entry)| (entry.term.0, words(entry)));
        shapes.value("term", self.raft.current_term().0);
        shapes.log("log", first.0, entries, self.raft.commit_index().0);
        if let Role::PreCandidate { votes } | Role::Candidate { votes } = self.raft.role() {
            let needed = self.raft.configuration().voters.len() / 2 + 1;
            shapes.votes("votes", votes.iter().copied(), needed);
        }
    }

    /// Displays this server's view of the membership.
    pub(super) fn show_members(&self, shapes: &mut Shapes) {
        let Configuration { voters, outgoing, learners } = self.raft.configuration();
        for (name, nodes) in [("voters", voters), ("old voters", outgoing), ("learners", learners)]
        {
            if !nodes.is_empty() {
                let names: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
                shapes.value(name, names.join(" "));
            }
        }
    }
}

/// Formats Raft messages without the enclosing `Raft(..)` variant.
impl std::fmt::Debug for Message {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Raft(message) => message.fmt(f),
            Self::Ask { boot, asks } => {
                f.debug_struct("Ask").field("boot", boot).field("asks", asks).finish()
            }
            Self::Told { boot, told } => {
                f.debug_struct("Told").field("boot", boot).field("told", told).finish()
            }
        }
    }
}

/// Returns the Raft options, with the message size limit configured for this run.
fn options(cx: &Context<impl Host>) -> Options {
    let bytes = cx.parameter("message-bytes", OPTIONS.message_bytes);
    Options { message_bytes: bytes, ..OPTIONS }
}
