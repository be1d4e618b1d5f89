//! A group's log in memory: the entries after a base, and the members that they name.

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

pub type Term = u64;
pub type Index = usize;
pub type Members = Vec<NodeId>;

/// Names an entry. Of two logs, the one whose last entry is greater is newer [raft §5.4.1].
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
    /// The first entry of a term. When it is committed, all earlier ones are, too [raft §8].
    Noop,
    Command(C),
    Members(Members), //<4
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Log<C> {
    /// The last entry that is gone. It is committed.
    pub base: LogId,
    entries: Vec<Entry<C>>,
    /// The members from each index on. The first are those at the base.
    members: Vec<(Index, Members)>,
}

impl<C> Log<C> {
    /// An empty log behind this entry.
    pub fn after(base: LogId, members: Members) -> Self {
        Self { base, entries: Vec::new(), members: vec![(base.index, members)] }
    }

    /// The last entry, or else the base.
    pub fn last(&self) -> LogId {
        self.id(self.base.index + self.entries.len())
    }

    /// The name of the base, or of an entry in the log.
    pub fn id(&self, index: Index) -> LogId {
        if index == self.base.index {
            return self.base;
        }
        LogId { term: self.after_index(index - 1)[0].term, index }
    }

    /// Whether the base or an entry has this index and this term.
    pub fn contains(&self, id: LogId) -> bool {
        (self.base.index..=self.last().index).contains(&id.index) && self.id(id.index) == id
    }

    /// The entries behind this index, which is at least that of the base.
    pub fn after_index(&self, index: Index) -> &[Entry<C>] {
        &self.entries[index - self.base.index..]
    }

    /// [thesis §4.1] The latest members in the log count, committed or not.
    pub fn members(&self) -> &Members {
        self.members_at(Index::MAX)
    }

    pub fn members_at(&self, index: Index) -> &Members {
        &self.members.iter().rfind(|(from, _)| *from <= index).expect("the base has members").1
    }

    /// Makes this the last entry. Entries at this index and after it are removed.
    pub fn put(&mut self, index: Index, entry: Entry<C>) {
        assert!(index <= self.last().index + 1, "entry {index} would leave a gap in the log");
        assert!(index > self.base.index, "entry {index} is part of a snapshot");
        self.entries.truncate(index - self.base.index - 1);
        //<4
        //|join // TODO store-join: forget the members of removed entries, and note those of this
        //|join // one.
        //<join
        self.members.retain(|(from, _)| *from < index);
        if let Payload::Members(members) = &entry.payload {
            self.members.push((index, members.clone()));
        }
        //>
        //>
        self.entries.push(entry);
    }

    /// Makes this entry the base.
    pub fn discard_up_to(&mut self, index: Index) {
        //<4
        self.members.drain(..self.members.partition_point(|(from, _)| *from <= index) - 1);
        //>
        let base = self.id(index);
        self.entries.drain(..index - self.base.index);
        self.base = base;
    }
}
