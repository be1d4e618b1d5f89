//! Runs the write-ahead log from stage 1 on real files, and decides when to compact it.
//!
//! The log is compacted whenever it doubles in size, so the amortized cost per byte written doesn't
//! depend on the size of the store.

use std::io;
use std::path::Path;

use splitbrain::store::storage::WriteAheadLog;

use super::files::Files;
use crate::log::Log;

/// Logs below this size aren't worth compacting.
const MIN_COMPACTION_BYTES: usize = 1 << 20;

pub struct Storage {
    log: Log,
    bytes: usize,
    /// The size after the last compaction, or 0 if there has been none since startup.
    compacted: usize,
}

impl Storage {
    pub fn open(directory: &Path) -> io::Result<(Self, Vec<Vec<u8>>)> {
        let (log, records) = Log::open(Box::new(Files::open(directory)?))?;
        Ok((Self { log, bytes: records.iter().map(Vec::len).sum(), compacted: 0 }, records))
    }

    pub fn save(&mut self, record: &[u8]) -> io::Result<()> {
        self.bytes += record.len();
        self.log.append(record)?;
        self.log.sync()
    }

    pub fn has_doubled(&self) -> bool {
        self.bytes > MIN_COMPACTION_BYTES.max(2 * self.compacted)
    }

    pub fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()> {
        self.bytes = records.iter().map(Vec::len).sum();
        self.compacted = self.bytes;
        self.log.replace(records)
    }
}
