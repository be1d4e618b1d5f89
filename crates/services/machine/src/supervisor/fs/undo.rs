//! A change to the disk, with everything needed to undo it.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use rustix::fs::{FallocateFlags, fallocate};
use serde::{Deserialize, Serialize};

use super::metadata::FileId;
use crate::supervisor::abi::size;
use crate::supervisor::tracee::procfs;

const SECTOR: u64 = 512;

pub(crate) enum Change {
    /// A write, or with a length of `u64::MAX` a truncation.
    Data {
        file: Rc<File>,
        offset: u64,
        length: u64,
        /// The replaced bytes, in pieces with their offsets. The rest of the range was a hole.
        old_data: Vec<(u64, Vec<u8>)>,
        old_size: u64,
    },
    Created(PathBuf),
    Removed(PathBuf, Backup),
    Renamed {
        from: PathBuf,
        to: PathBuf,
        replaced: Option<Backup>,
    },
}

/// What a call is about to do to directory entries.
#[derive(Serialize, Deserialize)]
pub(crate) enum Naming {
    Create(PathBuf),
    Remove(PathBuf),
    Rename { from: PathBuf, to: PathBuf },
}

/// What is needed to restore a removed directory entry.
pub(crate) enum Backup {
    HardLink(PathBuf),
    EmptyDirectory,
}

impl Naming {
    pub(crate) fn map(self, convert: impl Fn(PathBuf) -> PathBuf) -> Self {
        match self {
            Self::Create(path) => Self::Create(convert(path)),
            Self::Remove(path) => Self::Remove(convert(path)),
            Self::Rename { from, to } => Self::Rename { from: convert(from), to: convert(to) },
        }
    }
}

impl Change {
    /// Whether it truncates, renames or removes a file.
    pub(crate) const fn replaces_file(&self) -> bool {
        match self {
            Self::Data { length, .. } => *length == u64::MAX,
            Self::Created(_) => false,
            Self::Removed(..) | Self::Renamed { .. } => true,
        }
    }

    /// The file that it writes, or that now has the name that it has made.
    pub(super) fn file(&self) -> Option<FileId> {
        let metadata = match self {
            Self::Data { file, .. } => file.metadata(),
            Self::Created(path) | Self::Renamed { to: path, .. } => fs::symlink_metadata(path),
            Self::Removed(..) => return None,
        };
        Some(FileId::from(&metadata.ok()?))
    }

    pub(super) fn undo(&self) -> io::Result<()> {
        self.undo_after(0)
    }

    /// Undoes a write, except for its first sectors.
    pub(super) fn tear(&self) -> io::Result<()> {
        match *self {
            Self::Data { offset, length, .. } => self.undo_after(torn_length(offset, length)),
            _ => self.undo(),
        }
    }

    fn undo_after(&self, kept: u64) -> io::Result<()> {
        match self {
            Self::Data { file, offset, length, old_data, old_size } => {
                // `file` is read-only, because a file that is open for writing cannot be executed.
                let file = File::options().write(true).open(procfs::fd_path(file))?;
                file.set_len(if kept > 0 { (offset + kept).max(*old_size) } else { *old_size })?;
                let replaced = old_size.saturating_sub(*offset).min(*length);
                let saved: u64 = old_data.iter().map(|(_, bytes)| bytes.len() as u64).sum();
                if saved.max(kept) < replaced {
                    let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
                    fallocate(&file, flags, offset + kept, replaced - kept)?;
                }
                old_data.iter().try_for_each(|(start, bytes)| {
                    let skip = (offset + kept).saturating_sub(*start);
                    file.write_all_at(bytes.get(size(skip)..).unwrap_or_default(), start + skip)
                })
            }
            Self::Created(path) => fs::remove_file(path).or_else(|_| fs::remove_dir_all(path)),
            Self::Removed(path, backup) => backup.restore(path),
            Self::Renamed { from, to, replaced } => {
                fs::rename(to, from)?;
                replaced.iter().try_for_each(|backup| backup.restore(to))
            }
        }
    }
}

impl Backup {
    fn restore(&self, path: &Path) -> io::Result<()> {
        match self {
            Self::HardLink(link) => fs::rename(link, path),
            Self::EmptyDirectory => fs::create_dir(path),
        }
    }
}

impl Drop for Backup {
    fn drop(&mut self) {
        if let Self::HardLink(link) = self {
            _ = fs::remove_file(link); // already gone if it was restored
        }
    }
}

/// How much of a torn write survives: up to a sector boundary near its middle.
pub(super) fn torn_length(offset: u64, length: u64) -> u64 {
    if length == u64::MAX {
        return 0;
    }
    let middle = (offset + length / 2) / SECTOR * SECTOR;
    let kept = middle.max((offset + 1).next_multiple_of(SECTOR)) - offset;
    if kept < length { kept } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::torn_length;

    #[test]
    fn writes_tear_only_at_sector_boundaries() {
        assert_eq!(torn_length(0, 4096), 2048);
        assert_eq!(torn_length(500, 20), 12);
        assert_eq!(torn_length(0, 512), 0);
        assert_eq!(torn_length(7, u64::MAX), 0);
    }
}
