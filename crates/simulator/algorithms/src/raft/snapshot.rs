//! Log compaction with snapshots [raft §7] [thesis §5].
//!
//! To keep its log from growing forever, a server takes a snapshot of its state machine and
//! discards the entries that the snapshot covers. If a lagging follower needs those entries, the
//! leader sends it the snapshot in chunks, using InstallSnapshot. Each reply contains the offset to
//! resume from, in case a chunk was lost. The last chunk is acknowledged with an
//! AppendEntriesReply.
//!
//! # Rules
//!
//! 1. A snapshot covers only applied entries, and includes the configuration.
//! 2. A follower ignores a snapshot if it has already committed every entry that it covers.
//! 3. Entries after the snapshot are kept only if the log contains the snapshot's last entry.
//! 4. The term and vote belong to the individual server and are not part of a snapshot.
//!
//! # Limitations
//!
//! If the leader takes a new snapshot while sending one, the transfer restarts with the new
//! snapshot.
//!
//! Read `configuration.rs` and `membership.rs` next.

use splitbrain_core::{NodeId, story};

use super::{
    AppendEntriesReply, Appended, Command, Configuration, Index, InstallSnapshot,
    InstallSnapshotReply, Log, LogId, Message, Mode, Output, Raft, Snapshot,
};

impl<C: Command> Raft<C> {
    /// Replaces all applied entries with a snapshot. `data` is the serialized current state.
    pub fn compact(&mut self, data: Vec<u8>, out: &mut Output<C>) {
        let index = self.last_applied; // rule 1
        let term = self.log.term_at(index).expect("the last applied entry is known");
        let before = |(at, _): &&(Index, Configuration)| *at <= index;
        let (_, configuration) =
            self.configurations.iter().rfind(before).expect("the first is the snapshot's");
        let configuration = configuration.clone();
        self.replace_prefix(
            Snapshot { last_included: LogId { term, index }, configuration, data },
            out,
        );
    }

    /// Like [`compact`](Self::compact), but takes a snapshot of an earlier state. Returns the
    /// discarded log prefix, or `None` if the snapshot is no newer than the current one.
    ///
    /// # Panics
    /// Panics if the snapshot covers entries that have not been applied.
    pub fn compact_to(&mut self, snapshot: Snapshot, out: &mut Output<C>) -> Option<Log<C>> {
        assert!(snapshot.last_included.index <= self.last_applied, "only applied entries");
        let is_new = snapshot.last_included.index > self.log.base().index;
        is_new.then(|| self.replace_prefix(snapshot, out))
    }

    #[track_caller]
    fn replace_prefix(&mut self, snapshot: Snapshot, out: &mut Output<C>) -> Log<C> {
        story::decided(|| {
            let (covered, last) = (snapshot.last_included.index.0, self.log.last_index().0);
            format!("takes a snapshot up to entry {covered}; its log ends with entry {last}")
        });
        let base = snapshot.last_included;
        let replaced = self.log.compact(base); // rule 3
        let last = self.log.last_index();
        self.durable = self.durable.clamp(base.index, last);
        self.configurations.retain(|(index, _)| (base.index.next()..=last).contains(index));
        self.configurations.insert(0, (base.index, snapshot.configuration.clone()));
        self.snapshot = snapshot;
        out.snapshot = true;
        replaced
    }
}

/// The leader.
impl<C: Command> Raft<C> {
    /// Sends the next snapshot chunk.
    pub(super) fn send_chunk(&mut self, peer: NodeId, out: &mut Output<C>) {
        let last_included = self.snapshot.last_included;
        let mode = &mut self.role.as_leader_mut().follower(peer).mode;
        let Mode::Snapshot { last_included: sending, offset } = mode else {
            panic!("only a follower that lacks compacted entries gets a snapshot")
        };
        if *sending != last_included {
            (*sending, *offset) = (last_included, 0); // there is a newer snapshot now
        }
        let data = &self.snapshot.data;
        let end = data.len().min(*offset + self.options.chunk_bytes);
        let message = InstallSnapshot {
            term: self.current_term,
            leader_id: self.id,
            last_included,
            configuration: self.snapshot.configuration.clone(),
            offset: *offset,
            data: data[*offset..end].to_vec(),
            done: end == data.len(),
        };
        out.post(peer, Message::InstallSnapshot(message));
    }

    pub(super) fn on_install_snapshot_reply(
        &mut self,
        from: NodeId,
        reply: InstallSnapshotReply,
        out: &mut Output<C>,
    ) {
        if self.is_stale(reply.term) {
            return;
        }
        let length = self.snapshot.data.len();
        // This server may have stepped down, or the follower may have left.
        let Some(progress) = self.progress(from) else { return };
        progress.recently_active = true;
        if let Mode::Snapshot { last_included, offset } = &mut progress.mode
            && *last_included == reply.last_included
            && *offset != reply.offset
        {
            *offset = reply.offset.min(length);
            self.send_chunk(from, out);
        }
    }
}

/// The follower [raft fig. 13].
impl<C: Command> Raft<C> {
    pub(super) fn on_install_snapshot(
        &mut self,
        from: NodeId,
        request: InstallSnapshot,
        out: &mut Output<C>,
    ) {
        let (term, last_included) = (self.current_term, request.last_included);
        let continue_at = |offset| {
            Message::InstallSnapshotReply(InstallSnapshotReply { term, last_included, offset })
        };
        // [raft §7] 1. Reply immediately if term < currentTerm.
        if self.is_stale(request.term) {
            return out.post(from, continue_at(0));
        }
        self.follow_leader(request.leader_id, out);
        let reply = match self.receive_chunk(request, out) {
            Some(offset) => continue_at(offset),
            None => Message::AppendEntriesReply(AppendEntriesReply {
                term,
                result: Appended::Match(last_included.index),
                round: 0,
            }),
        };
        out.post(from, reply);
    }

    /// Adds a chunk to the incoming snapshot and returns the number of bytes received so far.
    /// Returns `None` if the snapshot is complete or covers only entries already committed here.
    fn receive_chunk(&mut self, request: InstallSnapshot, out: &mut Output<C>) -> Option<usize> {
        let last_included = request.last_included;
        if last_included.index <= self.commit_index {
            return None; // rule 2
        }
        // [raft §7] 2. Create a new snapshot file for the first chunk. 5. Discard any other.
        let received = match self.incoming.take() {
            Some((id, received)) if id == last_included => received,
            _ => Vec::new(),
        };
        let (_, received) = self.incoming.insert((last_included, received));
        if request.offset != received.len() {
            return Some(received.len()); // a chunk was lost or duplicated, so resume from here
        }
        received.extend_from_slice(&request.data); // [raft §7] 3. Write data at the given offset.
        if !request.done {
            return Some(received.len()); // [raft §7] 4. Reply and wait for more.
        }
        let (_, data) = self.incoming.take().expect("the pieces are there");
        let configuration = request.configuration;
        // [raft §7] 6. If there is an entry with the index and term of the snapshot's last one,
        // keep the entries after it. 7. Else discard the entire log.
        self.replace_prefix(Snapshot { last_included, configuration, data }, out);
        // [raft §7] 8. Reset the state machine using the snapshot's contents.
        self.commit_index = last_included.index;
        self.last_applied = last_included.index;
        out.restore = true;
        None
    }
}
