//! Replaces the parts of `stat` that differ between runs: times, and device and inode numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::MetadataExt;

use rustix::fs::FileType;
use serde::{Deserialize, Serialize};

use crate::shared_files::Notice;
use crate::supervisor::abi::{Stat, Timespec};
use crate::supervisor::clock::Clock;
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::namespaces::{SHARED_MEMORY, TMP};

// Indexes into `Metadata::mounts`.
const DISK: usize = 0;
const PROC: usize = 1;

const BLOCK_BYTES: u16 = 4096;

pub(crate) struct Metadata {
    /// The devices of the file systems that this machine has mounted.
    mounts: Vec<u64>,
    overlays: BTreeSet<u64>,
    /// The devices of the shared storage, each with whether it is a view of the host's files.
    shared: BTreeMap<u64, bool>,
    /// The shared files whose new times the other machines don't know yet.
    unreported: BTreeSet<FileId>,
    /// Stable replacements for numbers that come from host-wide counters.
    devices: BTreeMap<u64, u64>,
    inodes: BTreeMap<FileId, u64>,
    /// The times of the files that have been changed.
    times: BTreeMap<FileId, Times>,
    /// The time of the other files on the machine's own file systems.
    initial_time: Option<u64>,
}

#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileId {
    pub(crate) device: u64,
    pub(crate) inode: u64,
}

/// What has happened to a file. Each of these also updates its `ctime`.
#[derive(Clone, Copy)]
pub(crate) enum Touch {
    Created,
    Modified,
    /// Its mode, owner or name has changed.
    Status,
    Set {
        accessed: Option<Timespec>,
        modified: Option<Timespec>,
    },
}

#[derive(Clone, Copy, Default)]
struct Times {
    accessed: Option<Timespec>,
    modified: Option<Timespec>,
    changed: Option<Timespec>,
}

impl Metadata {
    pub(crate) fn new() -> io::Result<Self> {
        let mounts = [TMP, "/proc", SHARED_MEMORY].map(|path| Ok(std::fs::metadata(path)?.dev()));
        let mounts = mounts.into_iter().collect::<io::Result<_>>()?;
        let (overlays, shared, unreported, devices, inodes, times) = Default::default();
        Ok(Self {
            mounts,
            overlays,
            shared,
            unreported,
            devices,
            inodes,
            times,
            initial_time: None,
        })
    }

    pub(crate) fn add_overlays(&mut self, devices: impl Iterator<Item = u64>) {
        self.overlays.extend(devices);
    }

    pub(crate) fn add_shared(&mut self, devices: impl Iterator<Item = (u64, bool)>) {
        self.shared.extend(devices);
    }

    /// Whether a power cut can undo the changes to this device.
    pub(crate) fn is_disk(&self, device: u64) -> bool {
        self.is_own_disk(device) || self.is_shared(device)
    }

    pub(crate) fn is_own_disk(&self, device: u64) -> bool {
        device == self.mounts[DISK]
    }

    pub(crate) fn is_shared(&self, device: u64) -> bool {
        self.shared.contains_key(&device)
    }

    /// Whether the unchanged files on this shared device are those of the host.
    pub(crate) fn is_shared_view(&self, device: u64) -> bool {
        self.shared.get(&device) == Some(&true)
    }

    pub(crate) fn is_proc(&self, device: u64) -> bool {
        device == self.mounts[PROC]
    }

    /// Whether a directory on this device belongs to the simulation, and not to the host.
    pub(crate) fn is_private(&self, device: u64) -> bool {
        self.mounts.contains(&device) || self.is_overlay(device) || self.is_shared(device)
    }

    pub(crate) fn is_overlay(&self, device: u64) -> bool {
        self.overlays.contains(&device)
    }

    pub(crate) fn was_modified(&self, file: FileId) -> bool {
        self.times.get(&file).is_some_and(|times| times.modified.is_some())
    }

    pub(crate) fn touch(&mut self, file: FileId, touch: Touch, clock: Clock) {
        let now = Some(Timespec::from_nanos(clock.realtime()));
        let (accessed, modified) = match touch {
            Touch::Created => (now, now),
            Touch::Modified => (None, now),
            Touch::Status => (None, None),
            Touch::Set { accessed, modified } => (accessed, modified),
        };
        let times = self.times.entry(file).or_default();
        times.accessed = accessed.or(times.accessed);
        times.modified = modified.or(times.modified);
        times.changed = now;

        if self.is_shared(file.device) {
            self.unreported.insert(file);
        }
    }

    pub(crate) fn take_notices(&mut self) -> Vec<Notice> {
        let notice = |file @ FileId { device, inode }| {
            let Times { accessed, modified, changed } = self.times[&file];
            let parts = |time: Timespec| (time.tv_sec, time.tv_nsec);
            let times = [accessed, modified, changed].map(|time| time.map(parts));
            Notice::Touched { device, inode, times }
        };
        std::mem::take(&mut self.unreported).into_iter().map(notice).collect()
    }

    /// Takes over the times that other machines have given to shared files.
    pub(crate) fn apply(&mut self, notices: &[Notice]) {
        for notice in notices {
            let Notice::Touched { device, inode, times } = *notice else { continue };
            let from_parts = |(tv_sec, tv_nsec)| Timespec { tv_sec, tv_nsec };
            let [accessed, modified, changed] = times.map(|time| time.map(from_parts));
            self.times.insert(FileId { device, inode }, Times { accessed, modified, changed });
        }
    }

    pub(crate) fn rewrite(&mut self, stat: &mut Stat, clock: Clock) {
        let file @ FileId { device, .. } = FileId { device: stat.st_dev, inode: stat.st_ino };
        let kind = FileType::from_raw_mode(stat.st_mode);
        let is_special = kind.is_socket() || kind.is_fifo() || kind.is_char_device();
        let is_from_host =
            !self.is_private(device) || kind.is_file() && self.is_shared_view(device);
        let has_own_time = !is_special && !kind.is_symlink() && is_from_host;
        let initial = match has_own_time {
            true => stat.st_mtime,
            false => Timespec::from_nanos(self.initial_time(clock)),
        };
        let Times { accessed, modified, changed } =
            self.times.get(&file).copied().unwrap_or_default();
        let times = [accessed, modified, changed];
        [stat.st_atime, stat.st_mtime, stat.st_ctime] = times.map(|time| time.unwrap_or(initial));

        // How many links such a file has depends on what else the host's caches hold.
        if is_from_host && kind.is_file() && !self.times.contains_key(&file) {
            stat.st_nlink = stat.st_nlink.min(1);
        }

        stat.st_ino = self.stable_inode(file);
        if !self.is_proc(device) {
            self.hide_file_system(stat, kind);
        }
        stat.st_dev = self.stable_device(device);
    }

    /// Numbers the files in the order in which programs first see them.
    pub(crate) fn stable_inode(&mut self, file: FileId) -> u64 {
        let next = self.inodes.len() as u64 + 1;
        *self.inodes.entry(file).or_insert(next)
    }

    /// The C library sizes its buffers by `st_blksize`, which decides how often it reads.
    fn hide_file_system(&self, stat: &mut Stat, kind: FileType) {
        stat.st_blksize = BLOCK_BYTES.into();
        if kind.is_dir() {
            // One link means that the number of subdirectories is unknown, as on Btrfs.
            stat.st_nlink = stat.st_nlink.min(1);
            stat.st_size = BLOCK_BYTES.into();
        }
        if kind.is_dir() || !self.is_own_disk(stat.st_dev) {
            let bytes = stat.st_size.unsigned_abs().next_multiple_of(BLOCK_BYTES.into());
            stat.st_blocks = (bytes / 512).cast_signed();
        }
    }

    fn initial_time(&mut self, clock: Clock) -> u64 {
        *self.initial_time.get_or_insert(clock.realtime_at_start())
    }

    fn stable_device(&mut self, device: u64) -> u64 {
        let index = match self.mounts.iter().position(|mount| *mount == device) {
            Some(index) => index as u64,
            None => {
                let next = (self.mounts.len() + self.devices.len()) as u64;
                *self.devices.entry(device).or_insert(next)
            }
        };
        u64::from(u32::MAX) - index
    }
}

impl From<&std::fs::Metadata> for FileId {
    fn from(file: &std::fs::Metadata) -> Self {
        Self { device: file.dev(), inode: file.ino() }
    }
}

impl From<&Descriptor> for FileId {
    fn from(file: &Descriptor) -> Self {
        Self { device: file.stat.st_dev, inode: file.stat.st_ino }
    }
}
