//! The Raft log, whose prefix may have been replaced by a snapshot.
//!
//! Two common Raft bugs are off-by-one index errors and treating a missing entry as term 0, which
//! makes it look like an empty log. To avoid them, entries are identified by both term and index
//! ([`LogId`]), and [`Log::matches`] is true only if that entry exists. The term of a missing entry
//! is `None`, which matches no real term.
//!
//! A leader holds each entry in its log and in a message to every follower, so copying entries
//! would dominate its work. Entries that are appended together are stored as an immutable *run*,
//! which is shared by the log, the messages and any receivers in the same process.
//!
//! # Rules
//!
//! 1. After compaction, the log keeps only the ID of the last entry that the snapshot covers.
//! 2. Logs with the same entries are equal, regardless of how they are split into runs.
//!
//! Read `message.rs` and `server.rs` next.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::{Command, Entry, Index, LogId, Payload, Term};

/// The maximum length of a run recovered from disk, since some operations scan a run linearly.
const RECOVERED_RUN_MAX: usize = 256;

/// The entries after the snapshot.
#[derive(Clone, Debug)]
pub struct Log<C> {
    /// The last entry that the snapshot covers, or term 0 and index 0 if there is no snapshot.
    base: LogId,
    runs: Vec<Run<C>>,
}

/// A non-empty batch of entries that were appended together.
#[derive(Clone, Debug)]
struct Run<C> {
    first: Index,
    entries: Arc<[Entry<C>]>,
    /// The byte offset of this run, relative to an arbitrary origin.
    before: u64,
    /// The total size of this run's entries in bytes.
    bytes: u64,
}

impl<C: Command> Log<C> {
    /// Rebuilds the log from disk. `base` is the last entry that the snapshot covers.
    ///
    /// The crash may have happened after a snapshot was stored, but before the entries it replaces
    /// were deleted. Entries that the snapshot covers, or that contradict it, are skipped.
    pub fn recover(base: LogId, found: impl IntoIterator<Item = (Index, Entry<C>)>) -> Self {
        let mut log = Self { base, runs: Vec::new() };
        let mut entries = Vec::new();
        for (index, entry) in found {
            if entries.len() == RECOVERED_RUN_MAX {
                log.append(entries.drain(..).collect());
            }
            if index == base.index && entry.term != base.term {
                break; // [raft §7] the rest of this log contradicts the snapshot
            }
            if index > base.index {
                let next = log.last_index().0 + 1 + entries.len() as u64;
                assert_eq!(index.0, next, "the log on disk has a gap");
                entries.push(entry);
            }
        }
        log.append(entries.into());
        log
    }

    /// The last entry that the snapshot covers.
    pub const fn base(&self) -> LogId {
        self.base
    }

    /// The index of the last entry.
    pub fn last_index(&self) -> Index {
        self.runs.last().map_or(self.base.index, Run::last)
    }

    /// Returns the ID of the last entry, which a candidate sends in RequestVote [raft §5.4.1].
    pub fn last_id(&self) -> LogId {
        let last = self.runs.last().and_then(|run| run.entries.last());
        let term = last.map_or(self.base.term, |entry| entry.term);
        LogId { term, index: self.last_index() }
    }

    /// The number of entries after the snapshot.
    pub fn len(&self) -> usize {
        usize::try_from(self.last_index().0 - self.base.index.0).unwrap_or(usize::MAX)
    }

    /// Whether there are no entries after the snapshot.
    pub const fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// Returns the entry at `index`, if the log contains it.
    pub fn get(&self, index: Index) -> Option<&Entry<C>> {
        let run = self.runs.get(self.run_of(index))?;
        run.entries.get(run.offset(index)?)
    }

    /// The term of the entry at `index`, if it is known.
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        self.get(index).map(|entry| entry.term)
    }

    /// Whether this entry is in the log.
    pub fn matches(&self, id: LogId) -> bool {
        self.term_at(id.index) == Some(id.term)
    }

    /// Appends entries.
    pub fn append(&mut self, entries: Arc<[Entry<C>]>) {
        if !entries.is_empty() {
            let first = self.last_index().next();
            let before = self.runs.last().map_or(0, Run::through);
            let bytes = entries.iter().map(size).sum();
            self.runs.push(Run { first, entries, before, bytes });
        }
    }

    /// Removes the entry at `from` and all that follow it.
    ///
    /// # Panics
    /// Panics if the entry has been compacted into a snapshot.
    pub fn truncate(&mut self, from: Index) {
        assert!(from > self.base.index, "entries that a snapshot covers are committed");
        let at = self.run_of(from);
        let cut = self.runs.drain(at..).next();
        if let Some((run, keep)) = cut.and_then(|run| run.offset(from).map(|keep| (run, keep))) {
            self.append(run.entries[..keep].into());
        }
    }

    /// Removes the entries covered by a new snapshot that ends at `base`. Later entries are kept
    /// only if the log contains `base`. Returns the removed runs so that the caller can choose when
    /// to drop them, since freeing millions of runs is slow.
    pub fn compact(&mut self, base: LogId) -> Self {
        let next = base.index.next();
        let covered = if self.matches(base) { self.run_of(next) } else { self.runs.len() };
        let before = self.bytes_through(base.index);
        let later = self.runs.split_off(covered);
        let removed = Self { base: self.base, runs: std::mem::replace(&mut self.runs, later) };
        self.base = base;
        if let Some(run) = self.runs.first_mut()
            && let Some(covered @ 1..) = run.offset(next)
        {
            run.entries = run.entries[covered..].into();
            (run.first, run.bytes) = (next, run.bytes + run.before - before);
            run.before = before;
        }
        removed
    }

    /// Returns a batch that starts at `from` and fits the `entries` and `bytes` limits. The first
    /// entry is included even if it exceeds the byte limit.
    pub fn batch(&self, from: Index, entries: u64, bytes: u64) -> Arc<[Entry<C>]> {
        if let Some(run) = self.runs.last()
            && run.first == from
            && run.entries.len() as u64 <= entries
            && run.bytes <= bytes
        {
            return Arc::clone(&run.entries); // the remaining entries are one run
        }
        let entries = usize::try_from(entries).unwrap_or(usize::MAX);
        let mut total = 0;
        let batch = self.tail(from).take(entries).take_while(|(index, entry)| {
            total += size(entry);
            total <= bytes || *index == from
        });
        batch.map(|(_, entry)| entry.clone()).collect()
    }

    /// Returns the size in bytes of the entries after `after`, up to and including `through`.
    pub fn bytes_between(&self, after: Index, through: Index) -> u64 {
        if after >= through {
            return 0;
        }
        self.bytes_through(through) - self.bytes_through(after)
    }

    /// Returns the first index with the same term as `index`, which a follower sends to the leader
    /// as a conflict hint [raft §5.3].
    pub fn first_of_its_term(&self, index: Index) -> Option<Index> {
        let term = self.term_at(index)?;
        Some(self.after(|earlier| earlier < term))
    }

    /// Returns the index of the last entry from `term`, if there is one.
    pub fn last_of_term(&self, term: Term) -> Option<Index> {
        let last = self.after(|earlier| earlier <= term).previous();
        (self.term_at(last) == Some(term)).then_some(last)
    }

    /// Returns the first index whose term does not satisfy `earlier`. Terms never decrease along
    /// the log, so this can use binary search.
    fn after(&self, earlier: impl Fn(Term) -> bool) -> Index {
        let earlier = |entry: &Entry<C>| earlier(entry.term);
        let run = self.runs.partition_point(|run| run.entries.last().is_some_and(earlier));
        match self.runs.get(run) {
            Some(run) => Index(run.first.0 + run.entries.partition_point(earlier) as u64),
            None => self.last_index().next(),
        }
    }

    /// Returns the byte offset just past the entry at `index`, relative to an arbitrary origin.
    fn bytes_through(&self, index: Index) -> u64 {
        match self.runs.get(self.run_of(index)) {
            Some(run) if index == run.last() => run.through(),
            Some(run) => {
                let count = run.offset(index.next()).unwrap_or(0);
                run.before + run.entries.iter().take(count).map(size).sum::<u64>()
            }
            None => self.runs.last().map_or(0, Run::through),
        }
    }
}

impl<C> Log<C> {
    /// Iterates over the entries starting at `from`, paired with their indexes as they are on disk.
    pub fn tail(&self, from: Index) -> impl Iterator<Item = (Index, &Entry<C>)> {
        let runs = self.runs[self.run_of(from)..].iter();
        runs.flat_map(Run::iter).skip_while(move |(index, _)| *index < from)
    }

    /// The position of the run with this index, or the number of runs if the index is past the end.
    fn run_of(&self, index: Index) -> usize {
        // Most lookups are near the end of the log, so check there first.
        let near = self.runs.len().saturating_sub(8);
        let is_near = self.runs.get(near).is_some_and(|run| run.first <= index);
        let from = if is_near { near } else { 0 };
        from + self.runs[from..].partition_point(|run| run.last() < index)
    }
}

impl<C> Run<C> {
    fn iter(&self) -> impl Iterator<Item = (Index, &Entry<C>)> {
        (self.first.0..).map(Index).zip(self.entries.iter())
    }

    fn last(&self) -> Index {
        Index(self.first.0 + self.entries.len() as u64 - 1)
    }

    /// Returns the byte offset just past this run.
    const fn through(&self) -> u64 {
        self.before + self.bytes
    }

    /// Converts a log index to an offset into `entries`, which may be out of bounds. Returns `None`
    /// if the index precedes this run.
    fn offset(&self, index: Index) -> Option<usize> {
        usize::try_from(index.0.checked_sub(self.first.0)?).ok()
    }
}

/// Estimates an entry's size in bytes as the size of its command plus a fixed overhead.
fn size<C: Command>(entry: &Entry<C>) -> u64 {
    const OVERHEAD: u64 = 16;
    OVERHEAD
        + match &entry.payload {
            Payload::Command(command) => command.bytes(),
            Payload::Noop | Payload::Configuration(_) => 0,
        }
}

impl<C: PartialEq> PartialEq for Log<C> {
    fn eq(&self, other: &Self) -> bool {
        self.base == other.base && self.tail(Index(0)).eq(other.tail(Index(0)))
    }
}

impl<C: Eq> Eq for Log<C> {}

impl<C: Hash> Hash for Log<C> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.base.hash(state);
        self.tail(Index(0)).for_each(|entry| entry.hash(state));
    }
}
