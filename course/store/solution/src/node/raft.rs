//! Raft for a single group, with command type `C` and state machine type `S`.
//!
//! `Raft` is a plain value with no timers or I/O, so one machine can run hundreds of groups. It
//! receives input through method calls, and queues its output in `unsaved` and `outbox`. The caller
//! must sync `unsaved` to disk before it sends `outbox` or acknowledges a commit.
//!
//! Start with `raft/message.rs`, followed by `election.rs`, `replication.rs`, `durable.rs` and
//! `log.rs`.

mod durable;
mod election;
mod log;
mod membership; //<4
mod message;
mod replication;

use std::collections::{BTreeSet, VecDeque};
use std::fmt::{self, Debug};
use std::hash::Hash;

use splitbrain::store::Status;
use splitbrain::{NodeId, Shapes, story};

pub use durable::Record;
pub use election::ELECTION_TIMEOUT_TICKS;
use log::{Index, Log, Payload, Term};
pub use log::{LogId, Members};
use message::Body;
pub use message::{Message, Round};
use replication::Leader;

/// The trait bounds for commands and state machines.
pub trait Data: Clone + Debug {}
impl<T: Clone + Debug> Data for T {}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Raft<C, S> {
    id: NodeId,
    term: Term,
    voted_for: Option<NodeId>,
    log: Log<C>,
    /// The state machine as of `last_applied`. The caller applies commands to it.
    pub state: S,
    //<4
    /// False on a non-member that has no copy of the state, until it receives a snapshot.
    has_state: bool,
    //>
    commit_index: Index,
    last_applied: Index,
    role: Role,
    /// The ticks since this replica last heard from a leader, granted a vote or started a campaign.
    election_elapsed: u32,
    /// The latest round of messages sent to followers. It keeps increasing across terms.
    round: Round,
    pub unsaved: VecDeque<Record<C, S>>,
    pub outbox: VecDeque<(NodeId, Message<C, S>)>,
}

/// Used only to detect status changes, so its contents are hidden from failure reports.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Summary(Term, Option<NodeId>, bool, [LogId; 2], [Index; 2]);

impl Debug for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("_")
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower {
        leader: Option<NodeId>,
    },
    /// During a pre-vote, a candidate only asks whether it could win an election [thesis §9.6].
    Candidate {
        is_pre_vote: bool,
        votes: BTreeSet<NodeId>,
    },
    Leader(Leader),
}

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Creates a replica with an empty log. After a crash, use `replay` to restore its state.
    pub fn new(id: NodeId, members: Members, state: S) -> Self {
        Self {
            id,
            term: 0,
            voted_for: None,
            has_state: members.contains(&id), //<4
            log: Log::after(LogId::default(), members),
            state,
            commit_index: 0,
            last_applied: 0,
            role: Role::Follower { leader: None },
            election_elapsed: 0,
            round: 0,
            unsaved: VecDeque::new(),
            outbox: VecDeque::new(),
        }
    }

    pub fn on_message(&mut self, from: NodeId, Message { body, term }: Message<C, S>) {
        // [raft §5.1] Become a follower on seeing a higher term, and reject messages from lower
        // terms.
        if term > self.term {
            self.enter_term(term, None);
        }
        match body {
            Body::StaleTerm => {}
            _ if term < self.term => self.send(from, Body::StaleTerm),
            Body::RequestVote { is_pre_vote, last } => {
                self.on_request_vote(from, is_pre_vote, last);
            }
            Body::Vote { is_pre_vote } => self.on_vote(from, is_pre_vote),
            Body::AppendEntries(append) => self.on_append_entries(from, append),
            Body::InstallSnapshot { snapshot, round } => {
                self.on_install_snapshot(from, *snapshot, round);
            }
            Body::Accepted { match_index, round } => self.on_accepted(from, match_index, round),
            Body::Rejected { next_index, round } => self.on_rejected(from, next_index, round),
            Body::TimeoutNow => self.campaign(false), //<4
        }
    }

    /// Advances time by one tick. `jitter` is a random number below `ELECTION_TIMEOUT_TICKS`.
    pub fn tick(&mut self, ticks: u64, jitter: u32) {
        if self.is_leader() { self.tick_heartbeat(ticks) } else { self.tick_election(jitter) }
    }

    /// Returns the next committed command, which the caller must immediately apply to `state`.
    pub fn next_committed(&mut self) -> Option<C> {
        //|machine // TODO store-machine: advance `last_applied` towards `commit_index`, and return
        //|machine // the first command that you find. Skip entries that have no command.
        //|machine None
        //<machine
        while self.last_applied < self.commit_index {
            self.last_applied += 1;
            let entry = &self.log.entries_after(self.last_applied - 1)[0];
            if let Payload::Command(command) = &entry.payload {
                return Some(command.clone());
            }
        }
        None
        //>
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the leader that this replica is following, if any.
    pub fn known_leader(&self) -> Option<NodeId> {
        if let Role::Follower { leader } = self.role { leader } else { None }
    }

    /// Returns a value that changes whenever the status does.
    pub fn summary(&self) -> Summary {
        let log = [self.log.base, self.log.last()];
        let indexes = [self.commit_index, self.last_applied];
        Summary(self.term, self.voted_for, self.is_leader(), log, indexes)
    }

    /// Returns the status for the Raft checker, which also compares `state` if it is provided.
    pub fn status(&self, group: usize, state: Option<&impl Hash>) -> Status {
        let terms = self.log.entries_after(self.log.base.index).iter().map(|entry| entry.term);
        let status = Status::new(group, self.term).vote(self.voted_for).leads(self.is_leader());
        let status = status.members(self.log.members().iter().copied()).commit(self.commit_index);
        let status = status.snapshot(self.log.base.index, self.log.base.term).log(terms);
        state.into_iter().fold(status, |status, state| status.state(self.last_applied, state))
    }

    /// Adds the fields that a failure timeline follows.
    pub fn describe(&self, fields: &mut fmt::DebugStruct<'_, '_>) {
        fields.field("term", &self.term).field("voted_for", &self.voted_for);
        fields.field("last_index", &self.log.last().index).field("commit", &self.commit_index);
    }

    /// Draws the term and the log, using `label` to describe each command.
    pub fn show(&self, shapes: &mut Shapes, label: impl Fn(&C) -> String) {
        let entries = self.log.entries_after(self.log.base.index).iter().map(|entry| {
            let label = match &entry.payload {
                Payload::Noop => String::new(),
                Payload::Command(command) => label(command),
                Payload::Members(members) => format!("{members:?}"), //<4
            };
            (entry.term, label)
        });
        shapes.value("term", self.term);
        shapes.log("log", self.log.base.index as u64 + 1, entries, self.commit_index as u64);
    }

    /// Advances the commit index, which never decreases.
    #[track_caller]
    fn commit_up_to(&mut self, index: Index) {
        if index > self.commit_index {
            story::decided(|| format!("commits up to entry {index}"));
            self.commit_index = index;
        }
    }

    /// Returns whether `agrees` is true for more than half of the members.
    fn is_majority(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        let members = self.log.members();
        2 * members.iter().filter(|member| agrees(**member)).count() > members.len()
    }

    /// Queues a message with the current term, to be sent after the next sync.
    #[track_caller]
    fn send(&mut self, to: NodeId, body: Body<C, S>) {
        story::queued(to, &body);
        self.outbox.push_back((to, Message { body, term: self.term }));
    }
}
