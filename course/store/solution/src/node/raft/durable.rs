//! What must survive a crash: term, vote, log and snapshot [raft fig. 2].
//!
//! RULES       These change only by `redo` of a record, in normal work as in recovery. So no change
//!             can be missing from the disk.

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

/// It replaces all earlier records of its group.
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
    /// Whether the replica gives up its copy of the state.
    pub fn is_release(&self) -> bool {
        matches!(self, Self::Checkpoint(checkpoint) if !checkpoint.has_state)
    }
}
//>

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Makes the change that a record describes.
    pub fn redo(&mut self, record: Record<C, S>) {
        match record {
            Record::Term(term, voted_for) => (self.term, self.voted_for) = (term, voted_for),
            Record::Entry(index, entry) => self.log.put(index, entry),
            Record::Checkpoint(checkpoint) => {
                self.has_state = checkpoint.has_state; //<4
                let Snapshot { last, members, state } = checkpoint.snapshot;
                //|checkpoint // TODO store-checkpoint: become what the checkpoint says: term, vote,
                //|checkpoint // state, `commit`, `applied` and a new `Log` with its entries.
                //<checkpoint
                (self.term, self.voted_for) = (checkpoint.term, checkpoint.voted_for);
                (self.state, self.commit, self.applied) = (state, last.index, last.index);
                self.log = Log::after(last, members);
                for (index, entry) in (last.index + 1..).zip(checkpoint.entries) {
                    self.log.put(index, entry);
                }
                //>
            }
        }
    }

    /// Everything that must survive, as one record.
    pub fn checkpoint(&self) -> Record<C, S> {
        //|checkpoint // TODO store-checkpoint: use `snapshot` and `checkpoint_of`.
        //|checkpoint Record::Term(self.term, self.voted_for)
        //<checkpoint
        self.checkpoint_of(self.snapshot(), self.log.after_index(self.applied).to_vec())
        //>
    }

    /// Frees the memory of applied entries, but keeps the last ones.
    pub fn trim_log(&mut self, kept: usize) {
        //|checkpoint // TODO store-checkpoint: when twice `kept` applied entries are in the log,
        //|checkpoint // keep only `kept`.
        //<checkpoint
        if self.applied - self.log.base.index > 2 * kept {
            self.log.discard_up_to(self.applied - kept);
        }
        //>
    }

    /// Makes a change now, and has it written to the disk before the next message leaves.
    #[track_caller]
    pub(super) fn change(&mut self, record: Record<C, S>) {
        story::decided(|| match &record {
            Record::Term(term, Some(vote)) => format!("votes for {vote} in term {term}"),
            Record::Term(term, None) => format!("enters term {term}"),
            Record::Entry(index, entry) if *index <= self.log.last().index => {
                format!("cuts its log before entry {index}, for one of term {}", entry.term)
            }
            Record::Entry(index, entry) => format!("appends entry {index} of term {}", entry.term),
            Record::Checkpoint(it) => {
                format!("takes a snapshot of {} entries", it.snapshot.last.index)
            }
        });
        self.unsaved.push_back(record.clone());
        self.redo(record);
    }

    /// Becomes a follower without a leader, with this term and this vote.
    #[track_caller]
    pub(super) fn enter_term(&mut self, term: Term, voted_for: Option<NodeId>) {
        self.change(Record::Term(term, voted_for));
        self.role = Role::Follower { leader: None };
    }

    /// The state machine, with the last entry that it has applied.
    pub(super) fn snapshot(&self) -> Snapshot<S> {
        let members = self.log.members_at(self.applied).clone();
        Snapshot { last: self.log.id(self.applied), members, state: self.state.clone() }
    }

    /// Replaces the state machine and the whole log.
    #[track_caller]
    pub(super) fn restore(&mut self, snapshot: Snapshot<S>) {
        self.change(self.checkpoint_of(snapshot, Vec::new()));
    }

    /// `entries` are those after the snapshot.
    fn checkpoint_of(&self, snapshot: Snapshot<S>, entries: Vec<Entry<C>>) -> Record<C, S> {
        Record::Checkpoint(Box::new(Checkpoint {
            term: self.term,
            voted_for: self.voted_for,
            snapshot,
            has_state: self.has_state, //<4
            entries,
        }))
    }
}
