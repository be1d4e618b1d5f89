//! The data of a server: what its node has written to its disk.
//!
//! PROBLEM     A node's disk is a value in memory, which contains everything that the node has ever
//!             written. For a state of a gigabyte, this would be another gigabyte.
//! IDEA        The node reads its disk only when it starts. So afterwards, the memory contains only
//!             what is not synced yet.

use std::io;

use serde::de::DeserializeOwned;
use splitbrain_core::{Change, Disk as _};

use crate::disk::{Folder, Log, read_old, replace_old};
use crate::store::{Disk, Durable, Gap, Record};

/// The data in a folder.
#[derive(Debug)]
pub(crate) struct Data(Log<Folder>);

/// The number of records in a frame when an old log is replaced.
const OLD_RECORDS: usize = 1_000;

impl Data {
    /// Opens the data. Returns it with the disk of the node, as it was after the last sync. If the
    /// end of the log is lost, the disk says so.
    ///
    /// # Errors
    /// When it cannot be read or written, or when something is missing.
    pub(crate) fn open(files: Folder) -> io::Result<(Self, Disk)> {
        if let Some(disk) = old(&files)? {
            let mut frames = vec![pack(&(Some(disk.get()), &[] as &[Record]))];
            let records = disk.log().chunks(OLD_RECORDS);
            frames.extend(records.map(|records| pack(&(None::<&Durable>, records))));
            return Ok((Self(replace_old(files, &frames)?), disk));
        }
        let mut disk = Disk::default();
        let log = Log::open(files, &mut |frame| redo(&mut disk, frame))?;
        if log.is_short() {
            disk.append(Record::Gap(Gap::End));
        }
        Ok((Self(log), disk))
    }

    /// The same disk, without a change to the files.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub(crate) fn look(files: Folder) -> io::Result<Disk> {
        if let Some(disk) = old(&files)? {
            return Ok(disk);
        }
        let mut disk = Disk::default();
        if Log::look(files, &mut |frame| redo(&mut disk, frame))? {
            disk.append(Record::Gap(Gap::End));
        }
        Ok(disk)
    }

    /// Makes the oldest `writes` unsynced writes durable.
    ///
    /// # Errors
    /// When that fails. Then the server must end.
    pub(crate) fn sync(&mut self, disk: &mut Disk, writes: u32) -> io::Result<()> {
        let Change { mut register, append, .. } = disk.change(writes);
        let has = |is: fn(&Record) -> bool| append.iter().any(is);
        let begins = has(|record| matches!(record, Record::Begin(_)));
        let ends = has(|record| matches!(record, Record::Saved(_)));
        if begins {
            self.0.begin_state()?;
            register = Some(disk.get().clone());
        }
        self.0.write(&pack(&(register, append)))?;
        if ends {
            self.0.end_state()?;
        }
        forget(disk, writes);
        Ok(())
    }
}

/// The disk in a log of an earlier version, if there is one.
fn old(files: &Folder) -> io::Result<Option<Disk>> {
    let (frames, mut disk) = (read_old(files)?, Disk::default());
    for frame in &frames {
        disk.redo(unpack::<Change<Durable, Record>>(frame)?);
    }
    Ok((!frames.is_empty()).then_some(disk))
}

fn redo(disk: &mut Disk, frame: &[u8]) -> io::Result<()> {
    let (register, append) = unpack(frame)?;
    disk.redo(Change { register, discard: 0, keep: u64::MAX, append });
    Ok(())
}

/// Removes the oldest `writes` unsynced writes from memory. They are durable now, and the node does
/// not read them before its next start.
pub(crate) fn forget(disk: &mut Disk, writes: u32) {
    disk.sync(writes);
    if disk.unsynced() == 0 {
        let register = Some(disk.get().clone());
        *disk = Disk::default();
        disk.redo(Change { register, discard: 0, keep: 0, append: Vec::new() });
    }
}

/// A value in the form in which the disk and the network have it.
pub(crate) fn pack(value: &impl serde::Serialize) -> Vec<u8> {
    postcard::to_allocvec(value).expect("memory takes any value")
}

/// Reads a packed value.
///
/// # Errors
/// If the bytes are something else.
pub(crate) fn unpack<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    postcard::from_bytes(bytes).map_err(|error| io::Error::other(format!("unreadable: {error}")))
}
