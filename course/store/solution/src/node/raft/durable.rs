//! Raft's persistent state: the term, the vote, the log and the snapshot [raft fig. 2].
//!
//! Every change to this state is made by passing a record to `replay`, both in normal operation and
//! during recovery. This ensures that no change is missing from the disk.

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, story};

use super::log::{Entry, Index, Log, Term};
use super::message::Snapshot;
use super::{Data, Raft, Role};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Record<C, S> {
    Term(Term, Option<NodeId>),
    Entry(Index, Entry<C>),
    Checkpoint(Box<Checkpoint<C, S>>),
}

/// A replica's entire persistent state, which supersedes its earlier records.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Checkpoint<C, S> {
    term: Term,
    voted_for: Option<NodeId>,
    snapshot: Snapshot<S>,
    has_state: bool, //<4
    entries: Vec<Entry<C>>,
}
//<4

impl<C, S> Record<C, S> {
    /// Returns whether this record deletes the replica's copy of the state machine.
    pub fn is_release(&self) -> bool {
        matches!(self, Self::Checkpoint(checkpoint) if !checkpoint.has_state)
    }
}
//>

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Applies a record to the state in memory.
    pub fn replay(&mut self, record: Record<C, S>) {
        match record {
            Record::Term(term, voted_for) => (self.term, self.voted_for) = (term, voted_for),
            Record::Entry(index, entry) => self.log.put(index, entry),
            Record::Checkpoint(checkpoint) => {
                self.has_state = checkpoint.has_state; //<4
                let Snapshot { last, members, state } = checkpoint.snapshot;
                //|checkpoint // TODO store-checkpoint: restore the term, the vote, the state,
                //|checkpoint // `commit_index` and `last_applied`, and build a new `Log` from the
                //|checkpoint // checkpoint's entries.
                //<checkpoint
                (self.term, self.voted_for) = (checkpoint.term, checkpoint.voted_for);
                self.state = state;
                (self.commit_index, self.last_applied) = (last.index, last.index);
                self.log = Log::after(last, members);
                for (index, entry) in (last.index + 1..).zip(checkpoint.entries) {
                    self.log.put(index, entry);
                }
                //>
            }
        }
    }

    /// Returns all persistent state as a single record.
    pub fn checkpoint(&self) -> Record<C, S> {
        //|checkpoint // TODO store-checkpoint: use `snapshot` and `build_checkpoint`.
        //|checkpoint Record::Term(self.term, self.voted_for)
        //<checkpoint
        self.build_checkpoint(self.snapshot(), self.log.entries_after(self.last_applied).to_vec())
        //>
    }

    /// Removes applied entries from memory, except for the most recent ones.
    pub fn trim_log(&mut self, kept: usize) {
        //|checkpoint // TODO store-checkpoint: once the log has more than `2 * kept` applied
        //|checkpoint // entries, discard all but the last `kept` of them.
        //<checkpoint
        if self.last_applied - self.log.base.index > 2 * kept {
            self.log.discard_up_to(self.last_applied - kept);
        }
        //>
    }

    /// Applies a record immediately, and queues it to be saved before the next message is sent.
    #[track_caller]
    pub(super) fn persist(&mut self, record: Record<C, S>) {
        story::decided(|| match &record {
            Record::Term(term, Some(vote)) => format!("votes for {vote} in term {term}"),
            Record::Term(term, None) => format!("enters term {term}"),
            Record::Entry(index, entry) if *index <= self.log.last().index => {
                format!("overwrites its log from entry {index} with term {}", entry.term)
            }
            Record::Entry(index, entry) => format!("appends entry {index} of term {}", entry.term),
            Record::Checkpoint(checkpoint) => {
                format!("takes a snapshot of {} entries", checkpoint.snapshot.last.index)
            }
        });
        self.unsaved.push_back(record.clone());
        self.replay(record);
    }

    /// Persists the term and the vote, and becomes a follower with no known leader.
    #[track_caller]
    pub(super) fn enter_term(&mut self, term: Term, voted_for: Option<NodeId>) {
        self.persist(Record::Term(term, voted_for));
        self.role = Role::Follower { leader: None };
    }

    /// Takes a snapshot of the state machine at the last applied entry.
    pub(super) fn snapshot(&self) -> Snapshot<S> {
        let members = self.log.members_at(self.last_applied).clone();
        Snapshot { last: self.log.id(self.last_applied), members, state: self.state.clone() }
    }

    /// Replaces the state machine and the entire log with a snapshot.
    #[track_caller]
    pub(super) fn restore(&mut self, snapshot: Snapshot<S>) {
        self.persist(self.build_checkpoint(snapshot, Vec::new()));
    }

    /// Builds a checkpoint from a snapshot and the entries that follow it.
    fn build_checkpoint(&self, snapshot: Snapshot<S>, entries: Vec<Entry<C>>) -> Record<C, S> {
        Record::Checkpoint(Box::new(Checkpoint {
            term: self.term,
            voted_for: self.voted_for,
            snapshot,
            has_state: self.has_state, //<4
            entries,
        }))
    }
}
