//! Questions about the log in a status.

use splitbrain_core::consensus::Status;

/// The index and the term of an entry.
pub(super) type Entry = (usize, u64);

pub(super) trait Log {
    /// For each row of equal terms: the entry before it, and its last one.
    fn rows(&self) -> impl Iterator<Item = (Entry, Entry)>;
    fn last(&self) -> Entry;
    /// `None` if the entry is not there yet, or not any more.
    fn term_at(&self, index: usize) -> Option<u64>;
    /// Whether it has this entry, or a snapshot beyond it.
    fn has(&self, entry: Entry) -> bool;
    /// The last entry from before this term, as a term and an index: the larger one is newer.
    fn last_before(&self, term: u64) -> (u64, usize);
}

impl Log for Status {
    fn rows(&self) -> impl Iterator<Item = (Entry, Entry)> {
        self.rows.iter().scan(self.snapshot, |last, (length, term)| {
            let before = std::mem::replace(last, (last.0 + length, *term));
            Some((before, *last))
        })
    }

    fn last(&self) -> Entry {
        self.rows().last().map_or(self.snapshot, |(_, last)| last)
    }

    fn term_at(&self, index: usize) -> Option<u64> {
        let mut all = [self.snapshot].into_iter().chain(self.rows().map(|(_, last)| last));
        all.find(|last| index <= last.0).filter(|_| index >= self.snapshot.0).map(|last| last.1)
    }

    fn has(&self, (index, term): Entry) -> bool {
        index < self.snapshot.0 || self.term_at(index) == Some(term)
    }

    fn last_before(&self, term: u64) -> (u64, usize) {
        let all = [self.snapshot].into_iter().chain(self.rows().map(|(_, last)| last));
        all.filter(|last| last.1 < term).last().map_or((0, 0), |(index, term)| (term, index))
    }
}

/// `entry 5`, or `the entries 5 to 9`.
pub(super) fn span(first: usize, last: usize) -> String {
    if first >= last { format!("entry {last}") } else { format!("the entries {first} to {last}") }
}
