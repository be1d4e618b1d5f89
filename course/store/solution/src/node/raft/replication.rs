//! Log replication [raft §5.3], snapshot transfer and linearizable reads.
//!
//! Replication is pipelined: the leader sends each entry once, without waiting for earlier replies
//! [thesis §10.2.2]. If a message is lost, the follower rejects the next one, and the leader
//! rewinds to the first missing entry.

use std::collections::BTreeMap;

use splitbrain::{NodeId, story};

use super::durable::Record;
use super::election::ELECTION_TIMEOUT_TICKS;
use super::log::{Entry, Index, LogId, Payload};
use super::message::{AppendEntries, Body, Round, Snapshot};
use super::{Data, Raft, Role};

const HEARTBEAT_TICKS: u64 = 2;
const MAX_ENTRIES: usize = 256;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Leader {
    pub followers: BTreeMap<NodeId, Progress>,
    /// Whether a round of messages is due.
    must_send: bool,
    //<4
    /// The target of a leadership transfer, and the ticks since it was chosen.
    pub successor: Option<(NodeId, u32)>,
    //>
}

/// What the leader knows about a follower.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Progress {
    /// The last index sent to the follower, and the last index that it has acknowledged.
    last_sent: Index,
    pub match_index: Index,
    /// The latest round that the follower has replied to, and the ticks since its last reply.
    acked_round: Round,
    pub idle_ticks: u32,
    /// The round in which `last_sent` was last rewound. Rejections up to that round are outdated.
    rewind_round: Round,
    //<4
    /// The index that the follower must reach by the next tick to count as caught up.
    pub catch_up_index: Index,
    //>
}

impl Progress {
    pub fn new(last: Index) -> Self {
        //|4 Self { last_sent: last, ..Self::default() }
        Self { last_sent: last, catch_up_index: last + 1, ..Self::default() } //<4
    }
}

/// The leader's side of replication.
impl<C: Data, S: Data + Default> Raft<C, S> {
    pub fn accepts_proposals(&self) -> bool {
        //|4 self.is_leader()
        self.is_leader() && !self.is_transferring() //<4
    }

    pub fn propose(&mut self, command: C) {
        self.append(Payload::Command(command));
    }

    /// Schedules a new round of messages, and returns its number.
    pub fn confirm_leadership(&mut self) -> Round {
        if let Role::Leader(leader) = &mut self.role {
            leader.must_send = true;
        }
        self.round + 1
    }

    /// [thesis §6.4] Returns whether this replica is sure to know about every entry that was
    /// committed before `round` started.
    pub fn can_serve_read(&self, round: Round) -> bool {
        //|reads // TODO store-reads: check both conditions, using `has_committed_in_term`,
        //|reads // `has_quorum` and `acked_round`.
        //|reads false
        //<reads
        self.has_committed_in_term() && self.has_quorum(|peer| peer.acked_round >= round)
        //>
    }

    /// Sends a round of messages if one is due, batching the entries added since the last round.
    pub fn replicate(&mut self) {
        let Role::Leader(leader @ Leader { must_send: true, .. }) = &mut self.role else { return };
        leader.must_send = false;
        self.round += 1;
        let mut messages = Vec::new();
        for (follower, progress) in &mut leader.followers {
            //|append // TODO store-append: send up to `MAX_ENTRIES` entries after
            //|append // `progress.last_sent`, and advance that index. Entries up to `log.base` are
            //|append // no longer available.
            //|append let (previous, entries) = (LogId::default(), Vec::new());
            //<append
            let previous = self.log.id(progress.last_sent.max(self.log.base.index));
            let entries = self.log.entries_after(previous.index);
            let entries = entries[..entries.len().min(MAX_ENTRIES)].to_vec();
            progress.last_sent = previous.index + entries.len();
            //>
            let append =
                AppendEntries { entries, previous, commit: self.commit_index, round: self.round };
            messages.push((*follower, Body::AppendEntries(append)));
        }
        messages.into_iter().for_each(|(follower, body)| self.send(follower, body));
        self.advance_commit(); // A group of one never receives any replies.
    }

    /// Takes over as the leader after winning an election.
    #[track_caller]
    pub(super) fn become_leader(&mut self) {
        let others = self.log.members().iter().filter(|member| **member != self.id);
        let followers =
            others.map(|other| (*other, Progress::new(self.log.last().index))).collect();
        self.role = Role::Leader(Leader { followers, ..Leader::default() });
        //|replicas // TODO store-replicas: append a `Noop`, so that entries from earlier terms get
        //|replicas // committed.
        //|replicas self.confirm_leadership();
        self.append(Payload::Noop); //<replicas
        story::decided(|| format!("leads {:?} in term {}", self.log.members(), self.term));
    }

    /// Appends an entry in the current term, and schedules its replication.
    #[track_caller]
    pub(super) fn append(&mut self, payload: Payload<C>) {
        let Role::Leader(leader) = &mut self.role else { panic!("only a leader appends") };
        leader.must_send = true;
        self.persist(Record::Entry(self.log.last().index + 1, Entry { payload, term: self.term }));
    }

    /// Advances the leader's timers. All groups on a machine send heartbeats on the same tick.
    pub(super) fn tick_heartbeat(&mut self, ticks: u64) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.must_send |= ticks.is_multiple_of(HEARTBEAT_TICKS);
        for progress in leader.followers.values_mut() {
            progress.idle_ticks = progress.idle_ticks.saturating_add(1);
        }
        // [thesis §6.2] A leader steps down if it stops hearing from a majority.
        if !self.has_quorum(|peer| peer.idle_ticks < 3 * ELECTION_TIMEOUT_TICKS) {
            self.role = Role::Follower { leader: None };
        }
    }

    /// Handles an acknowledgement of the entries up to `match_index`. The message may be delayed.
    pub(super) fn on_accepted(&mut self, from: NodeId, match_index: Index, round: Round) {
        let Some(progress) = self.record_reply(from, round) else { return };
        //|append // TODO store-append: update the follower's progress, and try to advance the
        //|append // commit index.
        //<append
        progress.match_index = progress.match_index.max(match_index);
        self.advance_commit();
        //>
        self.maybe_send_timeout_now(from); //<4
    }

    /// Handles the rejection of a message from `round`. The follower needs `next_index` onwards.
    pub(super) fn on_rejected(&mut self, from: NodeId, next_index: Index, round: Round) {
        let (current_round, last_applied) = (self.round, self.last_applied);
        let is_compacted = next_index <= self.log.base.index;
        let Some(progress) = self.record_reply(from, round) else { return };
        //|repair // TODO store-repair: rewind `last_sent`, but only once for all of the messages
        //|repair // that are in flight.
        //|repair // TODO store-snapshots: if the entry has been compacted, send a snapshot.
        //<repair
        if round <= progress.rewind_round {
            return;
        }
        progress.rewind_round = current_round;
        //<snapshots
        if is_compacted {
            progress.last_sent = last_applied;
            let snapshot = Box::new(self.snapshot());
            return self.send(from, Body::InstallSnapshot { snapshot, round: current_round });
        }
        //>
        progress.last_sent = next_index - 1;
        self.confirm_leadership();
        //>
    }

    /// Returns whether an entry from the current term has been committed.
    pub(super) fn has_committed_in_term(&self) -> bool {
        self.log.id(self.commit_index).term == self.term
    }

    /// Records a reply to `round`. Returns `None` unless this replica is the sender's leader.
    fn record_reply(&mut self, from: NodeId, round: Round) -> Option<&mut Progress> {
        let Role::Leader(leader) = &mut self.role else { return None };
        let progress = leader.followers.get_mut(&from)?;
        (progress.acked_round, progress.idle_ticks) = (progress.acked_round.max(round), 0);
        Some(progress)
    }

    /// Advances the commit index as far as is safe.
    fn advance_commit(&mut self) {
        //|append // TODO store-append: this only works for a single machine. Commit the highest
        //|append // index that a majority has stored.
        //|append if self.log.members().len() == 1 {
        //|append     self.commit_up_to(self.log.last().index);
        //|append }
        //|replicas // TODO store-replicas: only commit that index if its entry is from the current
        //|replicas // term.
        //<append
        let stored = (self.commit_index + 1..=self.log.last().index)
            .take_while(|index| self.has_quorum(|peer| peer.match_index >= *index));
        let Some(index) = stored.last() else { return };
        //<replicas
        // [raft §5.4.2] Only entries from the current term can be committed by counting replicas.
        if self.log.id(index).term != self.term {
            return;
        }
        //>
        self.commit_up_to(index);
        //>
    }

    /// Returns whether this replica is the leader and forms a majority with the followers that
    /// satisfy `condition`.
    fn has_quorum(&self, condition: impl Fn(&Progress) -> bool) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        self.is_majority(|id| id == self.id || leader.followers.get(&id).is_some_and(&condition))
    }
}

/// The follower's side of replication.
impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Handles a heartbeat, or the entries that follow `previous`, from the current leader.
    pub(super) fn on_append_entries(&mut self, from: NodeId, append: AppendEntries<C>) {
        let AppendEntries { entries, previous, commit, round } = append;
        (self.role, self.election_elapsed) = (Role::Follower { leader: Some(from) }, 0);
        //<4
        if !self.has_state {
            return self.send(from, Body::Rejected { next_index: 0, round });
        }
        //>
        let match_index = previous.index + entries.len();
        //|repair // TODO store-repair: reject the message if the log doesn't contain `previous`.
        //<repair
        if !self.has_entry(previous) {
            let last = self.log.last().index;
            let next_index = 1 + if previous.index > last { last } else { self.commit_index };
            return self.send(from, Body::Rejected { next_index, round });
        }
        //>
        //|repair // TODO store-repair: skip the entries for which `has_entry` is true.
        //|append // TODO store-append: store each entry with `persist`, and update the commit
        //|append // index.
        //<append
        for (index, entry) in (previous.index + 1..).zip(entries) {
            //|repair self.persist(Record::Entry(index, entry));
            //<repair
            // The message may be delayed, so only truncate the log if an entry conflicts.
            if !self.has_entry(LogId { term: entry.term, index }) {
                self.persist(Record::Entry(index, entry));
            }
            //>
        }
        self.commit_up_to(commit.min(match_index));
        //>
        self.send(from, Body::Accepted { match_index, round });
    }

    /// Handles a snapshot from the current leader. The message may be delayed or duplicated.
    pub(super) fn on_install_snapshot(
        &mut self,
        from: NodeId,
        snapshot: Snapshot<S>,
        round: Round,
    ) {
        (self.role, self.election_elapsed) = (Role::Follower { leader: Some(from) }, 0);
        //<4
        if !self.has_state && snapshot.last.index >= self.commit_index {
            self.has_state = true;
            self.restore(snapshot.clone());
        }
        //>
        let last = snapshot.last;
        //|snapshots // TODO store-snapshots: `restore` the snapshot unless you already have its
        //|snapshots // last entry, and acknowledge it either way.
        //<snapshots
        // [raft §7] A follower that has the snapshot's last entry keeps its log.
        if !self.has_entry(last) {
            self.restore(snapshot);
        }
        self.send(from, Body::Accepted { match_index: last.index, round });
        //>
    }

    /// Returns whether this replica has one of the leader's entries, in its log or its snapshot.
    fn has_entry(&self, id: LogId) -> bool {
        //|repair // TODO store-repair: check the log. Committed entries may have been compacted,
        //|repair // but they always match the leader's.
        //|repair true
        id.index <= self.commit_index || self.log.contains(id) //<repair
    }
}
