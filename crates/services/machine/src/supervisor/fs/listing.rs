//! Lists directories in sorted order, because each file system has an order of its own.
//!
//! When a program starts to read a directory, the supervisor reads all of it. That moves the real
//! position to the end, so any other position means that the program has rewound or seeked.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt;

use rustix::fs::{FileType, RawDir, SeekFrom, seek, tell};
use rustix::io::{Errno, Result};

use super::REMOVED;
use super::metadata::{FileId, Metadata};
use crate::supervisor::abi::size;
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::tracee::Tid;

/// The size of a `linux_dirent64` without its name.
const HEADER_BYTES: usize = 19;
const BUFFER_BYTES: usize = 32 << 10;

/// The directories that are being read, by process and descriptor.
#[derive(Default)]
pub(crate) struct Listings(BTreeMap<(Tid, i32), Listing>);

struct Listing {
    directory: FileId,
    entries: Vec<Entry>,
    next: usize,
    /// The real position after the last entry.
    end: u64,
}

struct Entry {
    name: Vec<u8>,
    inode: u64,
    kind: FileType,
}

impl Listings {
    /// Returns the next records for `getdents64`, without the entry that is named `hidden`.
    pub(crate) fn read(
        &mut self,
        key: (Tid, i32),
        file: &Descriptor,
        capacity: usize,
        hidden: Option<&OsStr>,
        metadata: &mut Metadata,
    ) -> Result<Vec<u8>> {
        if !file.kind().is_dir() {
            return Err(Errno::NOTDIR);
        }
        let position = tell(&file.fd)?;
        let started = self.0.remove(&key).filter(|listing| {
            position != 0 && listing.end == position && listing.directory == FileId::from(file)
        });
        let mut listing = started.map_or_else(|| read_listing(file, position, hidden), Ok)?;
        let mut bytes = Vec::new();
        while let Some(entry) = listing.entries.get(listing.next) {
            let inode = metadata.stable_inode(FileId { inode: entry.inode, ..listing.directory });
            let record = entry.encode(inode, listing.next + 1);
            if bytes.len() + record.len() > capacity {
                break;
            }
            bytes.extend(record);
            listing.next += 1;
        }
        if !bytes.is_empty() {
            self.0.insert(key, listing);
        } else if listing.next < listing.entries.len() {
            return Err(Errno::INVAL);
        }
        Ok(bytes)
    }
}

/// Unless `position` is the end, it is the number of entries to skip.
fn read_listing(file: &Descriptor, position: u64, hidden: Option<&OsStr>) -> Result<Listing> {
    seek(&file.fd, SeekFrom::Start(0))?;
    let mut buffer = vec![MaybeUninit::uninit(); BUFFER_BYTES];
    let mut reader = RawDir::new(&file.fd, &mut buffer);
    let mut entries = Vec::new();
    while let Some(entry) = reader.next().transpose()? {
        let name = entry.file_name().to_bytes().into();
        entries.push(Entry { name, inode: entry.ino(), kind: entry.file_type() });
    }
    entries.retain(|entry| entry.name != REMOVED.as_bytes());
    entries.retain(|entry| hidden != Some(OsStr::from_bytes(&entry.name)));
    entries.sort_by_cached_key(|entry| (!matches!(&*entry.name, b"." | b".."), entry.name.clone()));
    let end = tell(&file.fd)?;
    let next = if position == end && position != 0 { entries.len() } else { size(position) };
    Ok(Listing { directory: file.into(), entries, next, end })
}

impl Entry {
    fn encode(&self, inode: u64, next_position: usize) -> Vec<u8> {
        let length = (HEADER_BYTES + self.name.len() + 1).next_multiple_of(8);
        let kind = match self.kind {
            FileType::Unknown => 0,
            // The type bits of a mode are also the values of `d_type`.
            kind => u8::try_from(kind.as_raw_mode() >> 12).unwrap_or(0),
        };
        let mut record = Vec::with_capacity(length);
        record.extend(inode.to_ne_bytes());
        record.extend((next_position as u64).to_ne_bytes());
        record.extend(u16::try_from(length).unwrap_or(u16::MAX).to_ne_bytes());
        record.push(kind);
        record.extend(&self.name);
        record.resize(length, 0);
        record
    }
}
