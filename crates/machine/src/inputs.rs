//! The host's files that a machine's programs have used, and whether they have changed since.
//!
//! A file's version includes its inode's change time, which no editor can restore. A checksum
//! covers the file systems that lack such a time, and edits within one tick of the kernel's clock.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::folders::checksum;

/// A larger file is compared only by its metadata.
const CHECKSUM_BYTES_MAX: u64 = 16 << 20;

/// What was at a path just before a program first used it.
#[derive(Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileInput {
    pub path: OsString,
    pub access: Access,
    pub state: FileState,
}

#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Access {
    Lookup,
    Read,
    List,
    /// Python listed a directory in the way that it does to search for modules.
    ModuleSearch,
}

#[derive(Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FileState {
    Missing,
    Symlink(OsString),
    File(FileVersion),
    /// If it was listed, the names of its entries. Those of subdirectories end in a slash.
    Directory {
        mode: u32,
        entries: BTreeSet<OsString>,
    },
    /// A pipe, socket or device, whose contents cannot be compared.
    Special,
    /// The machine has its own version of this system file.
    Simulated,
}

#[derive(Serialize, Deserialize, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileVersion {
    inode: u64,
    mode: u32,
    size: u64,
    modified: (i64, i64),
    changed: (i64, i64),
    checksum: Option<u64>,
}

impl FileState {
    /// The part of a path's current state that this kind of access reveals.
    pub fn of(path: &Path, access: Access) -> Self {
        let Ok(file) = fs::symlink_metadata(path) else { return Self::Missing };
        if file.is_symlink() {
            Self::Symlink(fs::read_link(path).unwrap_or_default().into())
        } else if file.is_dir() {
            let is_listed = matches!(access, Access::List | Access::ModuleSearch);
            let entries = if is_listed { list(path) } else { BTreeSet::new() };
            Self::Directory { mode: file.mode(), entries }
        } else if file.is_file() {
            let has_checksum = access == Access::Read && file.len() <= CHECKSUM_BYTES_MAX;
            Self::File(FileVersion {
                inode: file.ino(),
                mode: file.mode(),
                size: file.len(),
                modified: (file.mtime(), file.mtime_nsec()),
                changed: (file.ctime(), file.ctime_nsec()),
                checksum: has_checksum.then(|| checksum(path).ok()).flatten(),
            })
        } else {
            Self::Special
        }
    }
}

fn list(directory: &Path) -> BTreeSet<OsString> {
    let name = |entry: fs::DirEntry| {
        let mut name = entry.file_name();
        name.push(if entry.file_type().is_ok_and(|kind| kind.is_dir()) { "/" } else { "" });
        name
    };
    fs::read_dir(directory).into_iter().flatten().flatten().map(name).collect()
}
