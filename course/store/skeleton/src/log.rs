//! Stage 1: a write-ahead log. This naive version stores one record per line and trusts the disk.

use std::io;

use splitbrain::store::storage::{Folder, WriteAheadLog};

const LOG: &str = "log";

pub struct Log {
    folder: Box<dyn Folder>,
}

impl WriteAheadLog for Log {
    fn open(mut folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)> {
        // This creates the file if it is missing.
        folder.append(LOG, &[])?;
        let bytes = folder.read(LOG)?;
        // TODO store-log: handle a torn last record, and records that contain newlines.
        // TODO store-damage: detect bytes that were corrupted on disk.
        let lines = bytes.split_inclusive(|byte| *byte == b'\n');
        let records = lines.map(|line| line.strip_suffix(b"\n").unwrap_or(line).to_vec());
        Ok((Self { folder }, records.collect()))
    }

    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.folder.append(LOG, &[record, b"\n"].concat())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.folder.sync(LOG)
    }

    fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()> {
        // TODO store-compaction: make this safe if the power fails after any of these lines.
        self.folder.truncate(LOG, 0)?;
        for record in records {
            self.append(record)?;
        }
        self.sync()
    }
}
