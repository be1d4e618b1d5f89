//! A Raft log to build the store on, with its messages, timers and storage.
//!
//! Keep a [`Raft`] in a field of your node, and forward its messages and timers to it. At the end
//! of every handler, call [`Raft::next`] until it returns `None`.
//!
//! - Any node can propose. A proposal is retried until it commits or the node crashes.
//! - A proposal appears in the log at most once, because the leader checks for duplicates.
//! - After a restart, the node receives all committed entries again.
//!
//! There are no snapshots, so the log grows without bound. Duplicate detection relies on this.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{
    self, Configuration, Entry, Index, Options, Output, Patience, Payload, Recovered, Role,
    Snapshot, Term,
};
use splitbrain_core::{
    After, Context, Fingerprint, Node, NodeId, RequestId, Time, Wal, ms, story, us,
};

use super::api::Request;

const ELECTION: Duration = ms(250);
const HEARTBEAT: Duration = ms(60);
const REPEAT: Duration = ms(100);
/// How long to batch writes, so that they can share one sync.
const GATHER: Duration = us(500);
const OPTIONS: Options = Options {
    pre_vote: true,
    check_quorum: true,
    message_bytes: 4_000,
    window_entries: 256,
    window_bytes: 16_000,
    chunk_bytes: 512,
    lease: None,
};

/// A Raft server.
#[derive(Clone, PartialEq, Eq)]
pub struct Raft {
    server: raft::Raft<Proposal>,
    out: Output<Proposal>,
    boot: u64,
    proposed: u64,
    /// This node's uncommitted proposals, and their clients.
    open: BTreeMap<Name, (Command, Option<RequestId>)>,
    /// The proposals that still need to be sent to the leader.
    unsent: Vec<Name>,
    is_repeating: bool,
    writes: Writes,
    /// The last commit index sent to the followers.
    announced: Index,
    role: &'static str,
}

/// A committed log entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Committed {
    /// From [`Raft::propose`].
    Request {
        /// The request.
        request: Request,
        /// The request ID on the node that must respond, and `None` on all others.
        client: Option<RequestId>,
    },
    /// From [`Raft::propose_expiry`].
    Expiry {
        /// The lease ID.
        lease: u64,
        /// The tag that was passed to [`Raft::propose_expiry`].
        tag: u64,
    },
    /// The no-op entry that a new leader appends.
    Election,
}

/// A message between Raft servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Message(Content);

/// A Raft timer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Timer {
    /// The election timeout. A leader uses it to check that it can still reach a majority.
    Election,
    /// Send the next heartbeat.
    Heartbeat,
    /// Sync the batched writes to disk.
    Sync,
    /// Resend uncommitted proposals.
    Repeat,
}

/// A node's persistent state.
pub type Disk = Wal<Ballot, Record>;

/// The persistent state outside the log: the boot count, current term and vote.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Ballot {
    boot: u64,
    term: Term,
    voted_for: Option<NodeId>,
}

/// A log entry on disk.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Record(Entry<Proposal>);

/// Implemented by the context of any node whose message and timer types can wrap Raft's. This trait
/// erases the node's type, so that Raft is compiled only once.
pub trait Host {
    #[doc(hidden)]
    fn place(&self) -> (NodeId, Vec<NodeId>);
    #[doc(hidden)]
    fn disk(&mut self) -> &mut Disk;
    #[doc(hidden)]
    fn sync(&mut self);
    #[doc(hidden)]
    fn send(&mut self, to: NodeId, message: Message);
    #[doc(hidden)]
    fn set_timer(&mut self, timer: Timer, after: After);
    #[doc(hidden)]
    fn role(&mut self, name: &'static str);
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Content {
    Raft(raft::Message<Proposal>),
    Propose(Vec<Proposal>),
}

/// A proposal's ID: the proposer, its boot count and a sequence number.
type Name = (NodeId, u64, u64);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Proposal {
    name: Name,
    command: Command,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Command {
    Request(Request),
    Expiry { lease: u64, tag: u64 },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Writes {
    None,
    Gathering,
    Due,
}

impl Raft {
    /// Starts the server, recovering its state from disk.
    pub fn start(cx: &mut dyn Host) -> Self {
        let Ballot { boot, term, voted_for } = *cx.disk().get();
        cx.disk().set(Ballot { boot: boot + 1, term, voted_for });
        cx.sync();
        let (id, peers) = cx.place();
        let snapshot = Snapshot::initial(Configuration::of(peers.into_iter().chain([id])));
        let log = (1..).map(Index).zip(cx.disk().log().iter().map(|record| record.0.clone()));
        let found = Recovered { current_term: term, voted_for, snapshot, log };
        let mut out = Output::default();
        let mut raft = Self {
            server: raft::Raft::start(id, OPTIONS, found, &mut out),
            out,
            boot: boot + 1,
            proposed: 0,
            open: BTreeMap::new(),
            unsent: Vec::new(),
            is_repeating: false,
            writes: Writes::None,
            announced: Index(0),
            role: "",
        };
        raft.perform(cx);
        raft
    }

    /// Proposes a client's request for the log.
    pub fn propose(&mut self, client: RequestId, request: Request) {
        self.add(Command::Request(request), Some(client));
    }

    /// Proposes that a lease expire. `tag` can be any number, and is returned in the committed
    /// entry.
    #[track_caller]
    pub fn propose_expiry(&mut self, lease: u64, tag: u64) {
        story::decided(|| format!("proposes {}", self.expiry_in_words(lease, tag)));
        self.add(Command::Expiry { lease, tag }, None);
    }

    /// Returns whether this node believes that it is the leader. It may already have been deposed.
    pub const fn is_leader(&self) -> bool {
        self.server.is_leader()
    }

    /// Handles a message.
    pub fn on_message(&mut self, from: NodeId, message: Message) {
        match message.0 {
            Content::Raft(message) => self.server.on_message(from, message, &mut self.out),
            Content::Propose(proposals) => self.on_propose(proposals),
        }
    }

    /// Handles a timer.
    pub fn on_timer(&mut self, timer: Timer) {
        match timer {
            Timer::Election => self.server.on_election_timeout(&mut self.out),
            Timer::Heartbeat => self.server.on_heartbeat_timeout(&mut self.out),
            Timer::Sync => self.writes = Writes::Due,
            Timer::Repeat => {
                self.is_repeating = false;
                self.unsent = self.open.keys().copied().collect();
            }
        }
    }

    /// Performs pending sends and disk writes, then returns the next committed entry, if any.
    #[track_caller]
    pub fn next(&mut self, cx: &mut dyn Host) -> Option<Committed> {
        self.forward(cx);
        self.perform(cx);
        let Payload::Command(proposal) = &self.server.next_to_apply()?.1.payload else {
            return Some(Committed::Election);
        };
        let client = self.open.remove(&proposal.name).and_then(|(_, client)| client);
        Some(match proposal.command.clone() {
            Command::Request(request) => Committed::Request { request, client },
            Command::Expiry { lease, tag } => {
                story::decided(|| format!("gets {}", self.expiry_in_words(lease, tag)));
                Committed::Expiry { lease, tag }
            }
        })
    }

    fn add(&mut self, command: Command, client: Option<RequestId>) {
        self.proposed += 1;
        let name = (self.server.id(), self.boot, self.proposed);
        self.open.insert(name, (command, client));
        self.unsent.push(name);
    }

    fn forward(&mut self, cx: &mut dyn Host) {
        let Some(leader) = self.server.leader().filter(|_| !self.unsent.is_empty()) else { return };
        let proposal = |name| Some(Proposal { name, command: self.open.get(&name)?.0.clone() });
        let proposals = self.unsent.drain(..).filter_map(proposal).collect();
        if self.is_leader() {
            self.on_propose(proposals);
        } else {
            cx.send(leader, Message(Content::Propose(proposals)));
        }
        if !std::mem::replace(&mut self.is_repeating, true) {
            cx.set_timer(Timer::Repeat, REPEAT.into());
        }
    }

    fn on_propose(&mut self, mut proposals: Vec<Proposal>) {
        for (_, entry) in self.server.log().tail(Index(1)) {
            if let Payload::Command(known) = &entry.payload {
                proposals.retain(|proposal| proposal.name != known.name);
            }
        }
        // If this node is not the leader, the proposer will retry.
        _ = self.server.propose(proposals, &mut self.out);
    }

    fn perform(&mut self, cx: &mut dyn Host) {
        if self.writes == Writes::Due || !self.out.needs_disk() {
            self.write(cx);
            // Watchers on the followers should not wait for the next heartbeat.
            if self.announced < self.server.commit_index() {
                self.announced = self.server.commit_index();
                self.server.on_heartbeat_timeout(&mut self.out);
            }
            self.server.flush(Time::ZERO, &mut self.out);
            for (to, message) in self.out.send.drain(..) {
                cx.send(to, Message(Content::Raft(message)));
            }
        } else if self.writes == Writes::None {
            self.writes = Writes::Gathering;
            cx.set_timer(Timer::Sync, GATHER.into());
        }
        self.set_timers(cx);
        let role = match self.server.role() {
            Role::Follower { .. } => "follower",
            Role::PreCandidate { .. } | Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        };
        if std::mem::replace(&mut self.role, role) != role {
            cx.role(role);
        }
    }

    fn write(&mut self, cx: &mut dyn Host) {
        if std::mem::replace(&mut self.writes, Writes::None) == Writes::None {
            return;
        }
        if std::mem::take(&mut self.out.hard_state) {
            let (term, voted_for) = (self.server.current_term(), self.server.voted_for());
            cx.disk().set(Ballot { boot: self.boot, term, voted_for });
        }
        if let Some(from) = self.out.log_from.take() {
            cx.disk().truncate(usize::try_from(from.previous().0).unwrap_or(usize::MAX));
            for (_, entry) in self.server.log().tail(from) {
                cx.disk().append(Record(entry.clone()));
            }
        }
        cx.sync();
        self.server.persisted(self.server.log().last_id(), &mut self.out);
    }

    fn set_timers(&mut self, cx: &mut dyn Host) {
        if let Some(patience) = self.out.election.take() {
            let after = match patience {
                Patience::Whole => ELECTION..=ELECTION,
                Patience::Rest => Duration::ZERO..=ELECTION,
                Patience::Both => ELECTION..=ELECTION * 2,
            };
            cx.set_timer(Timer::Election, after.into());
        }
        if std::mem::take(&mut self.out.heartbeat) {
            cx.set_timer(Timer::Heartbeat, HEARTBEAT.into());
        }
    }

    /// Describes an expiry and the last grant or renewal applied here, since the two can race.
    fn expiry_in_words(&self, lease: u64, tag: u64) -> String {
        let (mut after, mut renewals, applied) = (String::new(), 0, self.server.last_applied());
        for (_, entry) in self.server.log().tail(Index(1)).take_while(|it| it.0 <= applied) {
            if let Payload::Command(proposal) = &entry.payload
                && let Command::Request(request) = &proposal.command
                && request.renews() == Some(lease)
            {
                renewals += u32::from(matches!(request, Request::Renew { .. }));
                after = format!(", after {request} ({}×)", renewals.max(1));
            }
        }
        format!("expiry of {lease}, tag {tag}{after}")
    }

    fn fingerprint(&self) -> u64 {
        let Self { server, out, boot, proposed, open, unsent, .. } = self;
        let rest = (self.is_repeating, self.writes, self.announced, self.role);
        Fingerprint::of(&(server, out, boot, proposed, open, unsent, rest)).0
    }
}

impl<N: Node<Disk = Disk, Message: From<Message>, Timer: From<Timer>>> Host for Context<N> {
    fn place(&self) -> (NodeId, Vec<NodeId>) {
        (self.id(), self.peers().collect())
    }

    fn disk(&mut self) -> &mut Disk {
        &mut self.disk
    }

    fn sync(&mut self) {
        Self::sync(self);
    }

    fn send(&mut self, to: NodeId, message: Message) {
        Self::send(self, to, message.into());
    }

    fn set_timer(&mut self, timer: Timer, after: After) {
        Self::set_timer(self, timer.into(), after);
    }

    fn role(&mut self, name: &'static str) {
        Self::role(self, name);
    }
}

impl raft::Command for Proposal {
    fn bytes(&self) -> u64 {
        Fingerprint::of(self).1
    }
}

/// Hashes to a single number, so that Raft's log does not count towards the node's measured size.
impl Hash for Raft {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.fingerprint().hash(state);
    }
}

/// Shows only the term, to keep reports focused on the store.
impl fmt::Debug for Raft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Raft").field("term", &self.server.current_term().0).finish()
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Content::Raft(message) => message.fmt(f),
            Content::Propose(proposals) => f.debug_tuple("Propose").field(proposals).finish(),
        }
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0.payload {
            Payload::Command(proposal) => proposal.fmt(f),
            Payload::Noop | Payload::Configuration(_) => f.write_str("election"),
        }
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.command {
            Command::Request(request) => write!(f, "{request}"),
            Command::Expiry { lease, tag } => write!(f, "expiry of {lease} tag {tag}"),
        }
    }
}
