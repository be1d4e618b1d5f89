//! The host's files that a machine's programs have used, and whether they have changed since.
//!
//! Files are compared by content, because a fresh checkout or install gives each one a new inode
//! and new times. Those only serve to avoid reading a file again.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::hash::{Hash, Hasher};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::folders::checksum;
use crate::pyc;

/// A smaller file that a program has read is always read again. That covers the file systems that
/// lack a change time, and edits within one tick of the kernel's clock.
const REREAD_BYTES_MAX: u64 = 16 << 20;
/// A larger file is compared only by its metadata.
const CHECKSUM_BYTES_MAX: u64 = 1 << 30;

/// What was at a path just before a program first used it.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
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

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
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

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileVersion {
    mode: u32,
    content: Content,
    stamp: Stamp,
}

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Content {
    Checksum(u64),
    /// Python's bytecode differs in each install, and its source is an input too.
    Bytecode {
        is_current: bool,
    },
    /// The file is too large or cannot be read.
    Unknown(Stamp),
}

/// No editor can restore an inode's change time.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Stamp {
    inode: u64,
    size: u64,
    modified: (i64, i64),
    changed: (i64, i64),
}

impl Stamp {
    fn of(file: &fs::Metadata) -> Self {
        Self {
            inode: file.ino(),
            size: file.len(),
            modified: (file.mtime(), file.mtime_nsec()),
            changed: (file.ctime(), file.ctime_nsec()),
        }
    }
}

impl FileVersion {
    fn of(path: &Path, file: &fs::Metadata) -> Self {
        let stamp = Stamp::of(file);
        // An image's symlink may lead to another file when it is followed outside its container.
        let source = pyc::source_of_installed(path).filter(|source| !source.is_symlink());
        let content = if let Some(source) = source {
            Content::Bytecode { is_current: pyc::is_current(path, &source) }
        } else if file.len() <= CHECKSUM_BYTES_MAX {
            checksum(path).map_or(Content::Unknown(stamp), Content::Checksum)
        } else {
            Content::Unknown(stamp)
        };
        Self { mode: file.mode(), content, stamp }
    }

    pub fn has_same_content(&self, other: &Self) -> bool {
        self.mode == other.mode && self.content == other.content
    }
}

impl Hash for FileVersion {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.mode, &self.content).hash(hasher);
    }
}

impl FileInput {
    /// What is at its path now.
    pub fn current_state(&self) -> FileState {
        let path = Path::new(&self.path);
        if let FileState::File(FileVersion { stamp, content: Content::Checksum(_), .. }) =
            self.state
            && (self.access != Access::Read || stamp.size > REREAD_BYTES_MAX)
            && fs::symlink_metadata(path).is_ok_and(|file| Stamp::of(&file) == stamp)
        {
            return self.state.clone();
        }
        FileState::of(path, self.access)
    }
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
            Self::File(FileVersion::of(path, &file))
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
