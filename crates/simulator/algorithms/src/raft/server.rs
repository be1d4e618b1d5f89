//! The Raft server: Figure 2's state and its rules for all servers.
//!
//! Mixing protocol logic with I/O makes it easy to break the rules in Figure 2, for example by
//! replying before data is on disk, checking a term after using it, or reading a clock midway
//! through a step. This server is a plain value that does no I/O and never reads a clock. Its
//! methods fill in an [`Output`], which tells the caller what to send, what to persist and which
//! timers to set.
//!
//! Each handler first discards input that it can ignore, such as a stale message or timer. The
//! functions that it calls then assert their preconditions instead of returning silently.
//!
//! # Rules
//!
//! The caller must process an [`Output`] in this order:
//!
//! 1. Unless `hard_state` is set, messages for which [`Message::is_promise`] is false may be sent
//!    immediately. This lets the leader write to disk in parallel with its followers
//!    [thesis §10.2.1].
//! 2. Write the hard state, the snapshot and the log, in that order, and sync.
//! 3. Send the remaining messages and call [`Raft::persisted`].
//! 4. Apply the entries from [`Raft::next_to_apply`] and serve the reads from [`Raft::take_reads`].
//!
//! Read `election.rs`, `replication.rs`, `read.rs`, `snapshot.rs`, `membership.rs` and
//! `transfer.rs` next.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use splitbrain_core::{NodeId, story};

use super::{
    Command, Configuration, Entry, Index, Leader, Log, LogId, Message, Options, Payload, Term,
};

/// A Raft server [raft fig. 2].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Raft<C> {
    pub(super) id: NodeId,
    pub(super) options: Options,

    // Persistent state on all servers.
    pub(super) current_term: Term,
    pub(super) voted_for: Option<NodeId>,
    pub(super) log: Log<C>,
    /// The snapshot, which replaces the entries before the log [raft §7].
    pub(super) snapshot: Snapshot,

    // Volatile state on all servers.
    pub(super) commit_index: Index,
    pub(super) last_applied: Index,
    /// The current role. Volatile leader state is stored here so that no other role can access it.
    pub(super) role: Role,
    /// Whether this server has heard from a leader within the minimum election timeout. Starts as
    /// true, because it may have heard from one just before restarting [thesis §4.2.3].
    pub(super) leader_alive: bool,
    /// The last entry that is on disk.
    pub(super) durable: Index,
    /// Each configuration in the log and its index. The first one comes from the snapshot.
    pub(super) configurations: Vec<(Index, Configuration)>,
    /// A partially received snapshot.
    pub(super) incoming: Option<(LogId, Vec<u8>)>,
}

/// A server's role, along with any role-specific state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Role {
    /// Responds to requests from leaders and candidates.
    Follower {
        /// The current leader, if known.
        leader: Option<NodeId>,
    },
    /// Checks whether it could win an election before starting one [thesis §9.6].
    PreCandidate {
        /// The servers that have granted a pre-vote, including this one.
        votes: BTreeSet<NodeId>,
    },
    /// Campaigns to become the leader [raft §5.2].
    Candidate {
        /// The servers that have granted a vote, including this one.
        votes: BTreeSet<NodeId>,
    },
    /// Accepts commands and replicates the log.
    Leader(Box<Leader>),
}

/// The I/O that the caller must perform, in the order described at the top of `server.rs`. One
/// value can accumulate the output of several calls.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Output<C> {
    /// Messages to send, in order.
    pub send: Vec<(NodeId, Message<C>)>,
    /// Persist the term and vote, because at least one has changed.
    pub hard_state: bool,
    /// Persist the new snapshot and delete the entries that it covers.
    pub snapshot: bool,
    /// Truncate the stored log at this index and write the new entries.
    pub log_from: Option<Index>,
    /// Restore the state machine from the snapshot.
    pub restore: bool,
    /// Restart the election timer.
    pub election: Option<Patience>,
    /// Start the heartbeat timer.
    pub heartbeat: bool,
}

/// The duration to set the election timer to.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Patience {
    /// Exactly one election timeout, during which the leader is assumed to be alive.
    Whole,
    /// A random fraction of a timeout, which follows `Whole` to avoid split votes [raft §5.2].
    Rest,
    /// A random duration between one and two election timeouts.
    Both,
}

/// The error returned when a server is not the leader or is transferring leadership.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct NotLeader {
    /// The server to ask instead, if known.
    pub leader: Option<NodeId>,
}

/// A snapshot of the state machine, which replaces all entries up to `last_included`.
#[derive(Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Snapshot {
    /// The last entry that it covers.
    pub last_included: LogId,
    /// The configuration as of that entry.
    pub configuration: Configuration,
    /// The serialized state machine.
    pub data: Vec<u8>,
}

/// Prints only the size of large snapshots, to keep traces short.
impl std::fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut shown = f.debug_struct("Snapshot");
        shown
            .field("last_included", &self.last_included)
            .field("configuration", &self.configuration);
        match self.data.len() {
            ..4_096 => shown.field("data", &self.data).finish(),
            bytes => shown.field("bytes", &bytes).finish(),
        }
    }
}

impl Snapshot {
    /// Creates the initial snapshot for a new cluster, which contains only the configuration.
    pub fn initial(configuration: Configuration) -> Self {
        Self { configuration, ..Self::default() }
    }
}

/// The state that a server recovers from disk at startup.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Recovered<L> {
    /// The latest term that the server has seen.
    pub current_term: Term,
    /// Its vote in that term.
    pub voted_for: Option<NodeId>,
    /// The latest snapshot, or [`Snapshot::initial`] on first boot.
    pub snapshot: Snapshot,
    /// The entries.
    pub log: L,
}

impl Role {
    /// Returns the leader state. Panics in any other role.
    #[track_caller]
    pub(super) fn as_leader(&self) -> &Leader {
        let Self::Leader(leader) = self else { panic!("only a leader does this") };
        leader
    }

    /// Returns the leader state mutably. Panics in any other role.
    #[track_caller]
    pub(super) fn as_leader_mut(&mut self) -> &mut Leader {
        let Self::Leader(leader) = self else { panic!("only a leader does this") };
        leader
    }
}

impl<C> Default for Output<C> {
    fn default() -> Self {
        Self {
            send: Vec::new(),
            hard_state: false,
            snapshot: false,
            log_from: None,
            restore: false,
            election: None,
            heartbeat: false,
        }
    }
}

impl<C> Output<C> {
    /// Whether anything must be written to disk.
    pub const fn needs_disk(&self) -> bool {
        self.hard_state || self.snapshot || self.log_from.is_some()
    }
}

impl<C: Command> Output<C> {
    /// Queues a message, recording the caller's source location for the failure timeline.
    #[track_caller]
    pub(super) fn post(&mut self, to: NodeId, message: Message<C>) {
        story::queued(to, &message);
        self.send.push((to, message));
    }
}

impl<C: Command> Raft<C> {
    /// Starts a server, for the first time or after a crash. The caller must restore the state
    /// machine from the snapshot.
    pub fn start<L>(id: NodeId, options: Options, found: Recovered<L>, out: &mut Output<C>) -> Self
    where
        L: IntoIterator<Item = (Index, Entry<C>)>,
    {
        let Recovered { current_term, voted_for, snapshot, log } = found;
        let base = snapshot.last_included;
        let mut raft = Self {
            id,
            options,
            current_term,
            voted_for,
            log: Log::recover(base, log),
            commit_index: base.index,
            last_applied: base.index,
            role: Role::Follower { leader: None },
            leader_alive: true,
            durable: base.index,
            configurations: vec![(base.index, snapshot.configuration.clone())],
            snapshot,
            incoming: None,
        };
        raft.durable = raft.log.last_index();
        let found: Vec<(Index, Configuration)> =
            raft.log.tail(base.index.next()).filter_map(configuration_of).collect();
        raft.configurations.extend(found);
        out.election = Some(Patience::Whole);
        raft
    }

    /// Handles a message.
    pub fn on_message(&mut self, from: NodeId, message: Message<C>, out: &mut Output<C>) {
        if self.should_ignore(&message) {
            return;
        }
        // [raft §5.1] If an RPC request or response contains a larger term: set currentTerm to it,
        // and become a follower.
        if let Some(term) = message.sender_term().filter(|term| *term > self.current_term) {
            self.become_follower(term, None, out);
        }
        match message {
            Message::RequestVote(request) => self.on_request_vote(from, request, out),
            Message::RequestVoteReply(reply) => self.on_request_vote_reply(from, reply, out),
            Message::PreVote(request) => self.on_pre_vote(from, request, out),
            Message::PreVoteReply(reply) => self.on_pre_vote_reply(from, reply, out),
            Message::AppendEntries(request) => self.on_append_entries(from, request, out),
            Message::AppendEntriesReply(reply) => self.on_append_entries_reply(from, reply, out),
            Message::InstallSnapshot(request) => self.on_install_snapshot(from, request, out),
            Message::InstallSnapshotReply(reply) => {
                self.on_install_snapshot_reply(from, reply, out);
            }
            Message::TimeoutNow(request) => self.on_timeout_now(request, out),
        }
    }

    /// Returns the next committed entry, if there is one, and marks it as applied.
    pub fn next_to_apply(&mut self) -> Option<(Index, &Entry<C>)> {
        // [raft §5.3] If commitIndex > lastApplied: increment lastApplied, apply log[lastApplied].
        if self.commit_index <= self.last_applied {
            return None;
        }
        self.last_applied = self.last_applied.next();
        let entry = self.log.get(self.last_applied).expect("committed entries are in the log");
        Some((self.last_applied, entry))
    }

    /// Records that the log is on disk up to the entry `last`.
    pub fn persisted(&mut self, last: LogId, out: &mut Output<C>) {
        // An entry that was removed in the meantime does not count, even if it was written.
        if self.log.matches(last) {
            self.durable = self.durable.max(last.index);
            if self.is_leader() {
                self.advance_commit_index(out);
            }
        }
    }

    /// Returns whether a message is from an earlier term. It cannot be from a later one, because
    /// [`on_message`](Self::on_message) has already adopted any higher term.
    #[track_caller]
    pub(super) fn is_stale(&self, term: Term) -> bool {
        assert!(term <= self.current_term, "a later term is adopted first");
        term < self.current_term
    }

    /// Becomes a follower in `term`.
    pub(super) fn become_follower(
        &mut self,
        term: Term,
        leader: Option<NodeId>,
        out: &mut Output<C>,
    ) {
        assert!(term >= self.current_term, "a term never falls");
        if term > self.current_term {
            self.current_term = term;
            self.voted_for = None; // no vote yet in the new term
            out.hard_state = true;
        }
        if matches!(self.role, Role::Leader(_)) {
            out.election = Some(Patience::Both);
        }
        self.role = Role::Follower { leader };
    }

    /// Appends entries to the log.
    pub(super) fn append(&mut self, entries: Arc<[Entry<C>]>, out: &mut Output<C>) {
        if entries.is_empty() {
            return;
        }
        let first = self.log.last_index().next();
        out.log_from = Some(out.log_from.map_or(first, |from| from.min(first)));
        // [raft §6] A configuration applies as soon as it is in the log, committed or not.
        let indexes = (first.0..).map(Index);
        self.configurations.extend(indexes.zip(entries.iter()).filter_map(configuration_of));
        self.log.append(entries);
    }

    /// Removes the entry at `from` and all that follow it.
    #[track_caller]
    pub(super) fn truncate(&mut self, from: Index, out: &mut Output<C>) {
        story::decided(|| {
            format!(
                "cuts its log from length {} to {}",
                self.log.last_index().0,
                from.0.saturating_sub(1)
            )
        });
        assert!(from > self.commit_index, "committed entries are never removed");
        self.log.truncate(from);
        self.durable = self.durable.min(from.previous());
        out.log_from = Some(out.log_from.map_or(from, |earlier| earlier.min(from)));
        self.configurations.retain(|(index, _)| *index < from);
    }
}

/// Getters for tests, diagrams and callers.
impl<C: Command> Raft<C> {
    /// This server's ID.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// Figure 2's `currentTerm`.
    pub const fn current_term(&self) -> Term {
        self.current_term
    }

    /// Figure 2's `votedFor`.
    pub const fn voted_for(&self) -> Option<NodeId> {
        self.voted_for
    }

    /// Figure 2's `log[]`.
    pub const fn log(&self) -> &Log<C> {
        &self.log
    }

    /// Figure 2's `commitIndex`.
    pub const fn commit_index(&self) -> Index {
        self.commit_index
    }

    /// Figure 2's `lastApplied`.
    pub const fn last_applied(&self) -> Index {
        self.last_applied
    }

    /// The role.
    pub const fn role(&self) -> &Role {
        &self.role
    }

    /// The last snapshot.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// The leader, as far as this server knows.
    pub const fn leader(&self) -> Option<NodeId> {
        match &self.role {
            Role::Leader(_) => Some(self.id),
            Role::Follower { leader } => *leader,
            Role::PreCandidate { .. } | Role::Candidate { .. } => None,
        }
    }

    /// The current configuration: the last one in the log [raft §6].
    pub fn configuration(&self) -> &Configuration {
        &self.configurations.last().expect("the first is the snapshot's").1
    }

    /// The index of the entry with the current configuration.
    pub fn configuration_index(&self) -> Index {
        self.configurations.last().expect("the first is the snapshot's").0
    }

    pub(super) const fn not_leader(&self) -> NotLeader {
        NotLeader { leader: if self.is_leader() { None } else { self.leader() } }
    }

    /// Whether this server is the leader.
    pub const fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }
}

fn configuration_of<C>((index, entry): (Index, &Entry<C>)) -> Option<(Index, Configuration)> {
    match &entry.payload {
        Payload::Configuration(configuration) => Some((index, (**configuration).clone())),
        Payload::Noop | Payload::Command(_) => None,
    }
}
