//! Raft's log, in a redb table and in memory.
//!
//! Compaction keeps the log short, so a copy of it fits in memory, and Raft reads only that.
//!
//! The log is never empty. Its first entry is the *base*, which stands for everything that has
//! been compacted away. Only its index and term matter, since the next append is checked against
//! them. A new log has a base with index 0.

use std::collections::VecDeque;

use anyhow::Result;
use protobuf::Message as _;
use raft::StorageError;
use raft::eraftpb::Entry;
use redb::{ReadableTable, TableDefinition, WriteTransaction};

/// What we charge for an entry besides its command, so that tiny entries are limited too.
pub const ENTRY_OVERHEAD_BYTES: usize = 1024;

/// How much of the applied log we keep. A follower that is further behind needs a snapshot.
const RETAINED_BYTES: usize = 1024 * 1024;

const ENTRIES: TableDefinition<u64, &[u8]> = TableDefinition::new("log");

pub struct Log {
    entries: VecDeque<Entry>,
}

impl Log {
    pub fn load(txn: &WriteTransaction) -> Result<Self> {
        let mut entries = VecDeque::new();

        for row in txn.open_table(ENTRIES)?.iter()? {
            let (_, bytes) = row?;
            entries.push_back(Entry::parse_from_bytes(bytes.value())?);
        }

        let mut log = Self { entries };
        if log.entries.is_empty() {
            log.append(txn, &[Entry::default()])?;
        }

        Ok(log)
    }

    pub fn base_index(&self) -> u64 {
        self.entries.front().expect("the log has a base").index
    }

    pub fn last_index(&self) -> u64 {
        self.entries.back().expect("the log has a base").index
    }

    pub fn get(&self, index: u64) -> Result<&Entry, StorageError> {
        let offset = index.checked_sub(self.base_index()).ok_or(StorageError::Compacted)?;
        self.entries.get(offset as usize).ok_or(StorageError::Unavailable)
    }

    /// Adds entries, in place of any that a deposed leader left at their indexes or later.
    pub fn append(&mut self, txn: &WriteTransaction, entries: &[Entry]) -> Result<()> {
        let Some(first) = entries.first() else { return Ok(()) };
        let mut table = txn.open_table(ENTRIES)?;

        while let Some(stale) = self.entries.pop_back_if(|last| last.index >= first.index) {
            table.remove(stale.index)?;
        }

        for entry in entries {
            table.insert(entry.index, entry.write_to_bytes()?.as_slice())?;
            self.entries.push_back(entry.clone());
        }

        Ok(())
    }

    /// Drops the oldest applied entries, a few at a time, so that redb can reuse their pages.
    pub fn compact(&mut self, txn: &WriteTransaction, applied: u64) -> Result<()> {
        let cost = |entry: &Entry| entry.data.len() + ENTRY_OVERHEAD_BYTES;
        let applied_entries = self.entries.iter().take_while(|entry| entry.index < applied);
        let mut retained_bytes: usize = applied_entries.map(cost).sum();

        let mut table = txn.open_table(ENTRIES)?;
        while retained_bytes > RETAINED_BYTES {
            let oldest = self.entries.pop_front().expect("the retained bytes are in entries");
            table.remove(oldest.index)?;
            retained_bytes -= cost(&oldest);
        }

        Ok(())
    }

    /// Replaces the whole log with a new base.
    pub fn reset(&mut self, txn: &WriteTransaction, base: Entry) -> Result<()> {
        txn.delete_table(ENTRIES)?;
        self.entries.clear();

        self.append(txn, &[base])
    }
}
