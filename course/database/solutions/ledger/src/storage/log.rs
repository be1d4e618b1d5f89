//! The write-ahead log, which holds the entries that follow the snapshot.
//!
//! The file has one record for the snapshot's position, and then one for each entry. We only ever
//! append to it. To remove entries from either end, we replace the whole file, which is rare and
//! cheap because snapshots keep it short.

use std::fs::File;
use std::io::{self, Write};
use std::iter;

use super::directory::{Directory, damaged};
use super::record;
use crate::codec::struct_codec;
use crate::store::Change;

const LOG_FILE: &str = "log";

/// An entry's cost beyond its key and value, so that tiny entries count towards limits too.
const ENTRY_OVERHEAD_BYTES: usize = 128;

pub type Term = u64;
pub type Index = u64;

#[derive(Default)]
pub struct Log {
    /// The last entry that the snapshot has replaced.
    base: Position,
    entries: Vec<Entry>,
    /// This is `None` if the next sync must replace the file.
    file: Option<File>,
    /// How many of the entries are in `file`.
    saved_count: usize,
}

/// Identifies an entry. The term comes first, so that the more up-to-date position is greater.
#[derive(Clone, Copy, Default, PartialEq, PartialOrd)]
pub struct Position {
    pub term: Term,
    pub index: Index,
}

#[derive(Clone)]
pub struct Entry {
    pub term: Term,
    pub change: Change,
}

struct_codec!(Position { term, index });
struct_codec!(Entry { term, change });

impl Log {
    /// Reads entries up to the first torn one. The first sync replaces the file, which removes
    /// that record, and also secures any entries that we wrote but didn't sync before a kill.
    pub fn load(directory: &Directory) -> io::Result<Self> {
        let Some(bytes) = directory.read(LOG_FILE)? else {
            return Ok(Self::default());
        };

        let mut input = bytes.as_slice();
        let base = record::read(&mut input).ok_or_else(|| damaged(LOG_FILE))?;
        let entries = iter::from_fn(|| record::read(&mut input)).collect();

        Ok(Self { base, entries, file: None, saved_count: 0 })
    }

    pub fn base(&self) -> Position {
        self.base
    }

    pub fn last(&self) -> Position {
        self.position(self.base.index + self.entries.len() as u64)
    }

    /// Panics unless `index` is between the base and the last entry.
    pub fn position(&self, index: Index) -> Position {
        let last = self.entries[..self.count_through(index)].last();
        last.map_or(self.base, |entry| Position { term: entry.term, index })
    }

    pub fn contains(&self, position: Position) -> bool {
        let indexes = self.base.index..=self.last().index;
        indexes.contains(&position.index) && self.position(position.index) == position
    }

    pub fn entries_after(&self, index: Index) -> &[Entry] {
        &self.entries[self.count_through(index)..]
    }

    pub fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
    }

    pub fn remove_after(&mut self, index: Index) {
        if index < self.last().index {
            self.entries.truncate(self.count_through(index));
            self.file = None;
        }
    }

    /// Drops the entries up to `base`, and also the later ones if they are from another history.
    pub(super) fn compact(&mut self, base: Position) {
        if self.contains(base) {
            self.entries.drain(..self.count_through(base.index));
        } else {
            self.entries.clear();
        }

        self.base = base;
        self.file = None;
    }

    pub(super) fn sync(&mut self, directory: &Directory) -> io::Result<()> {
        match &mut self.file {
            Some(_) if self.saved_count == self.entries.len() => {}
            Some(file) => {
                file.write_all(&with_records(Vec::new(), &self.entries[self.saved_count..]))?;
                file.sync_data()?;
            }
            None => {
                let bytes = with_records(record::encode(&self.base), &self.entries);
                self.file = Some(directory.replace(LOG_FILE, &bytes)?);
            }
        }

        self.saved_count = self.entries.len();
        Ok(())
    }

    fn count_through(&self, index: Index) -> usize {
        index.checked_sub(self.base.index).expect("the index is not before the base") as usize
    }
}

impl Entry {
    pub fn size_bytes(&self) -> usize {
        let payload_bytes = match &self.change {
            Change::Noop => 0,
            Change::Set { key, value } => key.len() + value.len(),
            Change::Delete { key } | Change::Increment { key } => key.len(),
        };

        payload_bytes + ENTRY_OVERHEAD_BYTES
    }
}

fn with_records(mut bytes: Vec<u8>, entries: &[Entry]) -> Vec<u8> {
    for entry in entries {
        bytes.append(&mut record::encode(entry));
    }

    bytes
}
