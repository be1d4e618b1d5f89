//! The in-memory Raft log, which also tracks the group's membership.

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

pub type Term = u64;
pub type Index = usize;
pub type Members = Vec<NodeId>;

/// Identifies an entry. The log with the greater last `LogId` is more up to date [raft §5.4.1].
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
pub struct LogId {
    pub term: Term,
    pub index: Index,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry<C> {
    pub payload: Payload<C>,
    pub term: Term,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Payload<C> {
    /// A new leader's first entry. Committing it also commits all earlier entries [raft §8].
    Noop,
    Command(C),
    Members(Members), //<4
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Log<C> {
    /// The last entry that was discarded by compaction. It is always committed.
    pub base: LogId,
    entries: Vec<Entry<C>>,
    /// Each member list and the index where it takes effect, starting with the one at `base`.
    members: Vec<(Index, Members)>,
}

impl<C> Log<C> {
    /// Creates an empty log that starts after `base`.
    pub fn after(base: LogId, members: Members) -> Self {
        Self { base, entries: Vec::new(), members: vec![(base.index, members)] }
    }

    /// Returns the ID of the last entry, or `base` if the log is empty.
    pub fn last(&self) -> LogId {
        self.id(self.base.index + self.entries.len())
    }

    /// Returns the ID of the entry at `index`, which must be `base` or an entry in the log.
    pub fn id(&self, index: Index) -> LogId {
        if index == self.base.index {
            return self.base;
        }
        LogId { term: self.entries_after(index - 1)[0].term, index }
    }

    /// Returns whether `id` matches `base` or an entry in the log.
    pub fn contains(&self, id: LogId) -> bool {
        (self.base.index..=self.last().index).contains(&id.index) && self.id(id.index) == id
    }

    /// Returns the entries after `index`, which must be at least `base.index`.
    pub fn entries_after(&self, index: Index) -> &[Entry<C>] {
        &self.entries[index - self.base.index..]
    }

    /// [thesis §4.1] Returns the latest member list, which applies even before it is committed.
    pub fn members(&self) -> &Members {
        self.members_at(Index::MAX)
    }

    pub fn members_at(&self, index: Index) -> &Members {
        &self.members.iter().rfind(|(from, _)| *from <= index).expect("the base has members").1
    }

    /// Stores an entry at `index`, after removing any existing entries from that index onwards.
    pub fn put(&mut self, index: Index, entry: Entry<C>) {
        assert!(index <= self.last().index + 1, "entry {index} would leave a gap in the log");
        assert!(index > self.base.index, "entry {index} is part of a snapshot");
        self.entries.truncate(index - self.base.index - 1);
        //<4
        //|join // TODO store-join: drop the member lists of the removed entries, and record this
        //|join // entry's list if it has one.
        //<join
        self.members.retain(|(from, _)| *from < index);
        if let Payload::Members(members) = &entry.payload {
            self.members.push((index, members.clone()));
        }
        //>
        //>
        self.entries.push(entry);
    }

    /// Discards all entries up to and including `index`, which becomes the new base.
    pub fn discard_up_to(&mut self, index: Index) {
        //<4
        self.members.drain(..self.members.partition_point(|(from, _)| *from <= index) - 1);
        //>
        let base = self.id(index);
        self.entries.drain(..index - self.base.index);
        self.base = base;
    }
}
