//! What the simulator learns about the files in the [shared storage](crate::storage).

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Something that one machine has done, and that the others need to know.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub enum Notice {
    /// A file has new times. Each is a pair of seconds and nanoseconds.
    Touched { device: u64, inode: u64, times: [Option<(u64, u64)>; 3] },
    /// A thread may be waiting for another machine: for a lock, a Unix socket or an inotify event.
    /// Those are the real kernel's, so from now on the others must look whenever a machine has run.
    Waits,
}

/// A file that may have changed since it was last reported.
#[derive(Serialize, Deserialize)]
pub struct FileChange {
    pub place: PathBuf,
    /// Its store, or the entry at the top of that store if that was there from the start.
    pub group: PathBuf,
    /// Both are `None` if the file doesn't exist.
    pub original: Option<FileContents>,
    pub current: Option<FileContents>,
}

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub enum FileContents {
    Text(String),
    EmptyDirectory,
    /// A large or binary file.
    Other {
        bytes: u64,
        checksum: u64,
    },
}
