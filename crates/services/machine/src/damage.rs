//! What a power cut has done to a disk.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::SharedSort;

use crate::hooks::StackFrame;

/// Only the latest files and changes are listed.
#[derive(Serialize, Deserialize, Clone, Default)]
pub struct Damage {
    pub files: Vec<DamagedFile>,
    /// The undone changes other than writes, unless one of the files mentions them.
    pub undone: Vec<Change>,
    /// The code that made the changes. A stack is empty unless the machine has hooks.
    pub stacks: Vec<Vec<StackFrame>>,
}

/// An index into [`Damage::stacks`].
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq)]
pub struct StackId(pub usize);

/// A file that has lost some of its bytes.
#[derive(Serialize, Deserialize, Clone)]
pub struct DamagedFile {
    pub before: FileState,
    /// `None` if the file no longer exists.
    pub after: Option<FileState>,
    /// Oldest first. Adjacent writes from the same code count as one.
    pub lost: Vec<LostWrite>,
    /// The bytes that have survived without a sync.
    pub kept: Vec<Range<u64>>,
    /// The whole range of a write whose first sectors have survived, and where they end.
    pub torn: Option<(Range<u64>, u64)>,
    /// Whether a sync of all the lost bytes had started.
    pub was_syncing: bool,
    /// A creation, rename or truncation that explains what is left of the file.
    pub related: Option<Change>,
    pub excerpt: Excerpt,
}

#[derive(Serialize, Deserialize, Clone)]
pub struct FileState {
    /// Relative to the data directory, if the file is in it.
    pub path: String,
    pub size: u64,
}

#[derive(Serialize, Deserialize, Clone)]
pub struct LostWrite {
    pub bytes: Range<u64>,
    pub stack: StackId,
}

/// The start of a file's longest lost range, as it was before the power cut.
#[derive(Serialize, Deserialize, Clone)]
pub struct Excerpt {
    pub lost: Range<u64>,
    /// The offset of `bytes` in the file. They include some of what precedes the lost range.
    pub offset: u64,
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
}

/// A change other than a write, which had not been synced.
#[derive(Serialize, Deserialize, Clone)]
pub struct Change {
    pub action: Action,
    pub path: String,
    pub is_undone: bool,
    pub was_syncing: bool,
    pub stack: StackId,
}

#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub enum Action {
    Create,
    Remove,
    RenameTo(String),
    TruncateTo(u64),
}

impl Damage {
    pub const fn is_empty(&self) -> bool {
        self.files.is_empty() && self.undone.is_empty()
    }
}

impl DamagedFile {
    /// The lost bytes as sorted ranges that don't touch.
    pub fn lost_ranges(&self) -> Vec<Range<u64>> {
        merged(self.lost.iter().map(|write| write.bytes.clone()))
    }
}

/// Sorts ranges, and joins those that touch or overlap.
pub fn merged(ranges: impl IntoIterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut ranges = Vec::from_iter(ranges.into_iter().filter(|range| !range.is_empty()));
    ranges.shared_sort_by_key(|range| range.start);

    ranges.dedup_by(|next, previous| {
        let touches = next.start <= previous.end;
        if touches {
            previous.end = previous.end.max(next.end);
        }
        touches
    });
    ranges
}
