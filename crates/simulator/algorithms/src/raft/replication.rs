//! Log replication and commitment [raft §5.3, §5.4.2, §5.5].
//!
//! The leader must replicate its log over a network that loses, duplicates and reorders messages,
//! and must know when an entry can no longer be lost. Each AppendEntries request identifies the
//! entry that precedes the new ones. By the log matching property, a follower that has this entry
//! also has all earlier ones, so it can remove any conflicting entries and append the rest. An
//! entry from the leader's term is committed once a majority has stored it.
//!
//! New entries are batched into as few messages as the size limit allows. Followers learn the new
//! commit index from the next request.
//!
//! # Rules
//!
//! 1. A follower removes entries only if they conflict. A delayed request with entries that it
//!    already has must not truncate its log.
//! 2. A follower advances its commit index no further than the last entry that the request covers.
//! 3. Only entries from the current term are committed by counting replicas. Earlier entries are
//!    committed indirectly (Figure 8).
//! 4. The leader counts itself as a replica only once the entry is on its own disk.
//!
//! See `progress.rs` for flow control, then continue with `read.rs`.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use litemap::LiteMap;
use splitbrain_core::{NodeId, Time, story};

use super::{
    AppendEntries, AppendEntriesReply, Appended, Command, Configuration, Entry, Index, Leader,
    LogId, Message, Mode, NotLeader, Output, Patience, Payload, Progress, Raft, Role,
};

/// The leader.
impl<C: Command> Raft<C> {
    /// Becomes the leader after winning an election.
    #[track_caller]
    pub(super) fn become_leader(&mut self, out: &mut Output<C>) {
        story::decided(|| self.describe_election());
        assert!(matches!(self.role, Role::Candidate { .. }), "only candidates win elections");
        let last = self.log.last_index();
        self.role = Role::Leader(Box::new(Leader {
            peers: LiteMap::new(),
            first_index: last.next(),
            round: 0,
            rounds: VecDeque::new(),
            reads: VecDeque::new(),
            lease_from: None,
            transfer: None,
            has_handed_over: false,
        }));
        self.update_peers();
        // [raft §8] A new leader commits a no-op to find out which entries are committed.
        self.append([Entry { term: self.current_term, payload: Payload::Noop }].into(), out);
        out.election = Some(Patience::Whole);
        self.on_heartbeat_timeout(out); // [raft §5.2] upon election: send heartbeats
    }

    /// Appends commands to the log and returns the ID of the last entry. The entries are sent by
    /// the next [`flush`](Self::flush).
    ///
    /// # Errors
    /// Returns [`NotLeader`] if this server is not the leader or is transferring leadership.
    pub fn propose(
        &mut self,
        commands: impl IntoIterator<Item = C>,
        out: &mut Output<C>,
    ) -> Result<LogId, NotLeader> {
        match &self.role {
            // [thesis §3.10] During a transfer, a leader accepts no commands.
            Role::Leader(leader) if leader.transfer.is_none() => {}
            _ => return Err(self.not_leader()),
        }
        // [raft §5.3] If a command is received from a client: append an entry to the local log.
        let term = self.current_term;
        let entry = |command| Entry { term, payload: Payload::Command(command) };
        self.append(commands.into_iter().map(entry).collect(), out);
        Ok(self.log.last_id())
    }

    /// Sends heartbeats when the heartbeat timer fires.
    pub fn on_heartbeat_timeout(&mut self, out: &mut Output<C>) {
        // This server may have stepped down since it set the timer.
        let Role::Leader(leader) = &self.role else { return };
        out.heartbeat = true;
        // [raft §5.2] Repeat during idle periods, to prevent election timeouts.
        let peers: Vec<NodeId> = leader.peers.keys().copied().collect();
        for peer in peers {
            self.send_heartbeat(peer, out);
        }
    }

    /// Sends any batched entries, and any heartbeats that pending reads need. `now` is used only
    /// for leases, and must come from a monotonic clock.
    pub fn flush(&mut self, now: Time, out: &mut Output<C>) {
        if !self.is_leader() {
            return;
        }
        if self.begin_round(now) {
            self.on_heartbeat_timeout(out);
        }
        let leader = self.role.as_leader();
        let last = self.log.last_index();
        let behind =
            |(peer, progress): (&NodeId, &Progress)| (progress.next_index <= last).then_some(*peer);
        let behind: Vec<NodeId> = leader.peers.iter().filter_map(behind).collect();
        for peer in behind {
            self.send_entries(peer, out);
        }
    }

    /// [raft §5.3] If last log index >= nextIndex for a follower: send AppendEntries starting at
    /// nextIndex, with as many entries as the follower's window allows.
    fn send_entries(&mut self, peer: NodeId, out: &mut Output<C>) {
        let (window, bytes) = (self.options.window_entries, self.options.window_bytes);
        loop {
            let progress = self.role.as_leader_mut().follower(peer);
            let (next, stored, mode) = (progress.next_index, progress.match_index, progress.mode);
            let in_flight = next.previous().0 - stored.0;
            let bytes_in_flight = self.log.bytes_between(stored, next.previous());
            let full = in_flight >= window || bytes_in_flight >= bytes;
            let paused = match mode {
                Mode::Probe { waiting } => waiting,
                Mode::Replicate => full,
                Mode::Snapshot { .. } => true,
            };
            if paused || next > self.log.last_index() {
                return;
            }
            let room = if mode == Mode::Replicate { window - in_flight } else { window };
            self.send_append(peer, room, out);
        }
    }

    /// Sends a heartbeat, which carries entries in probe mode and a chunk in snapshot mode.
    fn send_heartbeat(&mut self, peer: NodeId, out: &mut Output<C>) {
        match self.role.as_leader_mut().follower(peer).mode {
            Mode::Snapshot { .. } => self.send_chunk(peer, out),
            Mode::Probe { .. } => self.send_append(peer, self.options.window_entries, out),
            Mode::Replicate => self.send_append(peer, 0, out),
        }
    }

    /// Sends one AppendEntries request with at most `entries_max` entries. Falls back to the
    /// snapshot if the entries that the follower needs have been compacted.
    #[track_caller]
    fn send_append(&mut self, peer: NodeId, entries_max: u64, out: &mut Output<C>) {
        let message_bytes = self.options.message_bytes;
        let leader = self.role.as_leader_mut();
        let (round, progress) = (leader.round, leader.follower(peer));
        let prev_index = progress.next_index.previous();
        let Some(prev_term) = self.log.term_at(prev_index) else {
            progress.mode =
                Mode::Snapshot { last_included: self.snapshot.last_included, offset: 0 };
            return self.send_chunk(peer, out);
        };
        let entries = if entries_max == 0 {
            Arc::default()
        } else {
            self.log.batch(progress.next_index, entries_max, message_bytes)
        };
        match &mut progress.mode {
            Mode::Replicate => progress.next_index.0 += entries.len() as u64,
            Mode::Probe { waiting } => *waiting = true,
            Mode::Snapshot { .. } => {}
        }
        let message = AppendEntries {
            term: self.current_term,
            leader_id: self.id,
            prev_log: LogId { term: prev_term, index: prev_index },
            entries,
            leader_commit: self.commit_index,
            round,
        };
        out.post(peer, Message::AppendEntries(message));
    }

    pub(super) fn on_append_entries_reply(
        &mut self,
        from: NodeId,
        reply: AppendEntriesReply,
        out: &mut Output<C>,
    ) {
        let last = self.log.last_index();
        if self.is_stale(reply.term) {
            return;
        }
        // This server may have stepped down, or the follower may have left.
        let Some(progress) = self.progress(from) else { return };
        progress.recently_active = true;
        // [thesis §6.4] A `Stale` reply echoes a round from an earlier term, so it must not count.
        if reply.result != Appended::Stale {
            progress.round = progress.round.max(reply.round);
        }
        match reply.result {
            // [raft §5.3] If successful: update nextIndex and matchIndex for the follower.
            Appended::Match(index) => {
                assert!(index <= last, "a follower confirms only entries of its leader");
                if progress.stored(index) {
                    self.advance_commit_index(out);
                    if !self.is_leader() {
                        return; // the leader just committed its own removal
                    }
                    self.continue_transfer(from, out);
                }
            }
            // [raft §5.3] If it fails because of log inconsistency: decrement nextIndex and retry.
            // We back up a whole term at a time.
            Appended::Conflict { refused, term, first } => {
                let next = term
                    .and_then(|term| self.log.last_of_term(term))
                    .map_or(first, Index::next)
                    .min(refused);
                self.role.as_leader_mut().follower(from).refused(refused, next);
            }
            Appended::Stale => {}
        }
        self.confirm_rounds();
    }

    /// [raft §5.3, §5.4] If there is an N > commitIndex that a majority of matchIndex has reached,
    /// and log[N].term is currentTerm: set commitIndex to N.
    pub(super) fn advance_commit_index(&mut self, out: &mut Output<C>) {
        let leader = self.role.as_leader();
        let reached = |voter: NodeId| match leader.peers.get(&voter) {
            Some(progress) => progress.match_index.0,
            None if voter == self.id => self.durable.0, // rule 4
            None => 0,
        };
        let n = Index(self.configuration().quorum_reached(reached));
        // [raft §5.4.2] Never commit an entry from an earlier term by counting replicas.
        if n > self.commit_index && self.log.term_at(n) == Some(self.current_term) {
            self.commit_index = n;
            story::decided(|| self.describe_commit());
            self.continue_change(out);
        }
    }

    /// Explains why this server won the election, for the failure timeline.
    fn describe_election(&self) -> String {
        let votes = match &self.role {
            Role::Candidate { votes } | Role::PreCandidate { votes } => format!("{votes:?}"),
            Role::Follower { .. } | Role::Leader(_) => "{}".into(),
        };
        format!(
            "wins term {} with votes {votes} of {}",
            self.current_term.0,
            self.describe_voters()
        )
    }

    /// Explains why the leader committed an entry, for the failure timeline.
    fn describe_commit(&self) -> String {
        let (index, term) = (self.commit_index, self.current_term.0);
        let of = self.log.term_at(index).unwrap_or_default().0;
        let mut copies = BTreeSet::from_iter((self.durable >= index).then_some(self.id));
        let followers = self.role.as_leader().peers.iter();
        copies.extend(followers.filter(|(_, peer)| peer.match_index >= index).map(|(id, _)| id));
        let voters = self.describe_voters();
        format!(
            "commits entry {} of term {of} in term {term}, with copies at {copies:?} of {voters}",
            index.0
        )
    }

    fn describe_voters(&self) -> String {
        let Configuration { voters, outgoing, .. } = self.configuration();
        if outgoing.is_empty() {
            format!("{voters:?}")
        } else {
            format!("{voters:?} and {outgoing:?}")
        }
    }

    /// Returns a follower's progress, if this server is the leader and the follower is a member.
    pub(super) fn progress(&mut self, peer: NodeId) -> Option<&mut Progress> {
        match &mut self.role {
            Role::Leader(leader) => leader.peers.get_mut(&peer),
            _ => None,
        }
    }
}

/// The follower.
impl<C: Command> Raft<C> {
    pub(super) fn on_append_entries(
        &mut self,
        from: NodeId,
        request: AppendEntries<C>,
        out: &mut Output<C>,
    ) {
        let round = request.round;
        // [raft §5.1] 1. Reply false if term < currentTerm.
        let result = if self.is_stale(request.term) {
            Appended::Stale
        } else {
            self.follow_leader(request.leader_id, out);
            self.append_entries(request, out)
        };
        let reply = AppendEntriesReply { term: self.current_term, result, round };
        out.post(from, Message::AppendEntriesReply(reply));
    }

    fn append_entries(&mut self, request: AppendEntries<C>, out: &mut Output<C>) -> Appended {
        assert!(matches!(self.role, Role::Follower { .. }), "only a follower takes entries");
        let AppendEntries { prev_log, entries, leader_commit, .. } = request;
        let last_new = Index(prev_log.index.0 + entries.len() as u64);
        // The entries that the snapshot covers are committed, and therefore equal on all servers.
        let covered = prev_log.index < self.log.base().index;
        // [raft §5.3] 2. Reply false if log has no entry at prevLogIndex with prevLogTerm.
        if !covered && !self.log.matches(prev_log) {
            return self.conflict(prev_log.index);
        }
        let indexes = (prev_log.index.0 + 1..).map(Index);
        let is_stored = |(index, entry): &(Index, &Entry<C>)| {
            *index <= self.log.base().index || self.log.term_at(*index) == Some(entry.term)
        };
        let known = indexes.zip(entries.iter()).take_while(is_stored).count(); // rule 1
        if known < entries.len() {
            let first_new = Index(prev_log.index.0 + 1 + known as u64);
            // [raft §5.3] 3. If an existing entry conflicts with a new one: delete it and all that
            // follow it.
            if first_new <= self.log.last_index() {
                self.truncate(first_new, out);
            }
            // [raft §5.3] 4. Append any new entries not already in the log.
            self.append(if known == 0 { entries } else { entries[known..].into() }, out);
        }
        // [raft §5.3] 5. If leaderCommit > commitIndex: set commitIndex to the minimum of
        // leaderCommit and the index of the last new entry.
        self.commit_index = self.commit_index.max(leader_commit.min(last_new)); // rule 2
        Appended::Match(last_new)
    }

    /// [raft §5.3] Builds a rejection with the conflicting entry's term and the first index of that
    /// term, so that the leader does not have to back up one entry at a time.
    fn conflict(&self, refused: Index) -> Appended {
        let end = self.log.last_index().next();
        let first = self.log.first_of_its_term(refused).unwrap_or(end);
        Appended::Conflict { refused, term: self.log.term_at(refused), first }
    }
}

impl<C: Command> Raft<C> {
    /// Raises the flow control limits as load grows. A window of n entries limits throughput to n
    /// entries per round trip, and each snapshot must be delivered before the next one is taken.
    pub(super) fn scale_limits(&mut self) {
        const BACKLOG_MIN: u64 = 128;
        const WINDOW_MAX: u64 = 4_096;
        let backlog = self.log.last_index().0.saturating_sub(self.commit_index.0);
        let options = &mut self.options;
        if backlog > BACKLOG_MIN.max(options.window_entries / 2)
            && options.window_entries < WINDOW_MAX
        {
            options.window_entries *= 2;
            options.window_bytes *= 2;
            options.message_bytes *= 2;
        }
        if self.snapshot.data.len() > 16 * options.chunk_bytes {
            options.chunk_bytes *= 2;
        }
    }
}
