//! A machine's disk: real files, and an undo log of the changes that a power cut can lose.
//!
//! RULES       1. Syncing a file makes its earlier writes durable, and no others.
//!             2. Directory changes become durable in order, as in ext4's journal: syncing a file
//!                or directory commits all of them up to the last one that involves it.
//!             3. Any change is durable after thirty seconds.
//!             4. A power cut either loses all other changes, or keeps all directory changes and
//!                the first writes to each file. A torn write keeps its first sectors.
//!             5. A page that is written through `mmap` enters the log before anything syncs or
//!                overwrites it, before a crash, and otherwise within five seconds.
//!             6. Syncing a range of a mapped file covers the pages in that range. It also covers
//!                all writes to the file up to the last call that changed the range or the size.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use splitbrain_core::DiskLoss;

use super::mapped::{MappedFiles, whole_pages};
use super::metadata::FileId;
use super::sparse::{self, CHUNK, WHOLE_FILE};
use super::survey::{Fate, Survey, Unsynced};
use super::undo::{Backup, Change, Naming};
use crate::damage::Damage;
use crate::folders::tree;
use crate::hooks::StackFrame;
use crate::supervisor::abi::size;
use crate::supervisor::clock::SECOND;
use crate::supervisor::tracee::procfs::fd_path;
use crate::wire::{DISK, NOTICES_MAX, PowerCutLimit};

/// Holds a hard link to each removed file until its removal is durable.
const BACKUPS: &str = "/tmp/.removed";
const WRITE_BACK_DELAY: u64 = 30 * SECOND;
const SCAN_DELAY: u64 = 5 * SECOND;

#[derive(Default)]
pub(crate) struct Disk {
    /// Whether calls that need more space fail.
    pub(crate) is_full: bool,
    /// Whether a directory change only involves its directories, and not the file that it names.
    pub(crate) needs_directory_syncs: bool,
    pub(crate) mapped: MappedFiles,
    next_scan: Option<u64>,
    /// Some of the files outside the disk that programs have changed.
    outside_files: BTreeSet<PathBuf>,
    /// A directory like [`BACKUPS`] for each device. It may be outside the root of a container.
    backups: BTreeMap<u64, File>,
    initial_files: Option<PathBuf>,
    /// The changes that are not durable yet, oldest first.
    log: VecDeque<Entry>,
    sequence: u64,
    pending_syncs: VecDeque<PendingSync>,
    completed_syncs: u64,
    /// The log's entries share one descriptor per inode.
    open_files: BTreeMap<u64, Weak<File>>,
}

/// What a sync applies to. A disk knows its files by their inodes.
#[derive(Serialize, Deserialize, Clone)]
pub(crate) enum Scope<F = u64> {
    Disk,
    File(F),
    Range(F, Range<u64>),
    /// A file that is not on this disk.
    Elsewhere,
}

struct Entry {
    sequence: u64,
    time: u64,
    /// The files and directories involved.
    inodes: Vec<u64>,
    change: Change,
    /// Whether a scan found it.
    is_mapped: bool,
    /// The file that it has created or renamed, whatever its name is by now.
    named_file: Option<FileId>,
    /// The code that made it, if that is known.
    stack: Vec<StackFrame>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct PendingSync {
    scope: Scope,
    /// The last change that it covers even outside its range.
    whole_file_until: u64,
    /// The last change that it covers.
    sequence: u64,
}

impl Disk {
    pub(crate) fn new(initial_files: Option<PathBuf>) -> Result<Self> {
        let mut disk = Self { initial_files, ..Self::default() };
        disk.add_backups(Path::new(BACKUPS))?;
        disk.populate()?;
        Ok(disk)
    }

    /// Creates the directory that keeps the removed files of its device.
    pub(crate) fn add_backups(&mut self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)?;
        let directory = File::open(path)?;
        self.backups.insert(directory.metadata()?.dev(), directory);
        Ok(())
    }

    /// Saves the bytes that a write or truncation is about to replace.
    pub(crate) fn before_write(
        &mut self,
        path: &Path,
        inode: u64,
        offset: u64,
        length: u64,
        now: u64,
    ) -> io::Result<Change> {
        let range = offset..offset.saturating_add(length);
        self.scan_file(inode, &range, now)?;
        let file = match self.open_files.get(&inode).and_then(Weak::upgrade) {
            Some(file) => file,
            None => Rc::new(File::open(path)?),
        };
        if self.open_files.len() > 2 * self.log.len() {
            self.open_files.retain(|_, file| file.strong_count() > 0);
        }
        self.open_files.insert(inode, Rc::downgrade(&file));
        let old_size = file.metadata()?.len();
        let (replaced, mut old_data) = (old_size.saturating_sub(offset).min(length), Vec::new());
        if replaced > CHUNK {
            sparse::read(&file, &range, |offset, bytes| {
                old_data.push((offset, bytes.to_vec()));
                Ok(())
            })?;
        } else {
            let mut bytes = vec![0; size(replaced)];
            file.read_exact_at(&mut bytes, offset)?;
            old_data.push((offset, bytes));
        }
        Ok(Change::Data { file, offset, length, old_data, old_size })
    }

    /// Returns `None` if the call is going to fail, because there is nothing to remove.
    pub(crate) fn before_naming(&mut self, naming: Naming) -> Option<Change> {
        Some(match naming {
            Naming::Create(path) => Change::Created(path),
            Naming::Remove(path) => {
                let backup = self.before_removal(&path)?;
                Change::Removed(path, backup)
            }
            Naming::Rename { from, to } => {
                let replaced = self.before_removal(&to);
                Change::Renamed { from, to, replaced }
            }
        })
    }

    /// Backs up a directory entry that is about to be removed, if it exists.
    fn before_removal(&mut self, path: &Path) -> Option<Backup> {
        self.sequence += 1;
        let file = fs::symlink_metadata(path).ok()?;
        if file.is_dir() {
            return Some(Backup::EmptyDirectory);
        }
        let link = fd_path(self.backups.get(&file.dev())?).join(self.sequence.to_string());
        fs::hard_link(path, &link).ok().map(|()| Backup::HardLink(link))
    }

    /// Logs a change that has just been made. For a write, the file comes first in `inodes`.
    pub(crate) fn record(
        &mut self,
        change: Change,
        inodes: Vec<u64>,
        stack: Vec<StackFrame>,
        now: u64,
    ) -> io::Result<()> {
        if let Change::Data { offset, length, .. } = change {
            self.mapped.refresh(inodes[0], &(offset..offset.saturating_add(length)))?;
        }

        self.sequence += 1;
        let sequence = self.sequence;
        let named_file = if matches!(change, Change::Data { .. }) { None } else { change.file() };
        let (time, is_mapped) = (now, false);
        self.log.push_back(Entry { sequence, time, inodes, change, is_mapped, named_file, stack });
        Ok(())
    }

    /// Notes a change to a file that is not on the disk.
    pub(crate) fn note_outside(&mut self, path: &Path) {
        let is_volatile = ["/dev", "/proc", "/sys"].iter().any(|it| path.starts_with(it));
        if is_volatile || !path.is_file() {
            self.outside_files.remove(path);
        } else if self.outside_files.len() < NOTICES_MAX {
            self.outside_files.insert(path.into());
        }
    }

    /// After a crash, returns an example of each kind of file that it could not affect.
    pub(crate) fn untested_files(&self) -> impl Iterator<Item = (PowerCutLimit, &PathBuf)> {
        let large = self.mapped.untested.iter().map(|it| (PowerCutLimit::LargeMapping, it));
        large.chain(self.outside_files.first().map(|it| (PowerCutLimit::OutsideDisk, it)))
    }

    /// Must be called whenever a thread has run, because it may have written to a mapped file.
    pub(crate) fn schedule_scan(&mut self, now: u64) {
        if self.mapped.inodes().next().is_some() {
            self.next_scan.get_or_insert(now + SCAN_DELAY);
        }
    }

    /// Logs the pages that have been written through mappings. Returns whether there were any.
    pub(crate) fn scan(&mut self, scope: &Scope, now: u64) -> io::Result<bool> {
        let before = self.sequence;
        match scope {
            Scope::Disk => {
                for inode in Vec::from_iter(self.mapped.inodes()) {
                    self.scan_file(inode, &WHOLE_FILE, now)?;
                }
            }
            Scope::File(inode) => self.scan_file(*inode, &WHOLE_FILE, now)?,
            Scope::Range(inode, range) => self.scan_file(*inode, range, now)?,
            Scope::Elsewhere => {}
        }
        Ok(self.sequence > before)
    }

    /// When the oldest change becomes durable without a sync.
    pub(crate) fn next_write_back(&self) -> Option<u64> {
        let oldest = self.log.front().map(|entry| entry.time).or(self.next_scan);
        oldest.map(|time| time / SECOND * SECOND + WRITE_BACK_DELAY)
    }

    /// Must be called before threads run. `mapped_inodes` lists the files that are still mapped.
    pub(crate) fn write_back(
        &mut self,
        now: u64,
        mapped_inodes: impl FnOnce() -> BTreeSet<u64>,
    ) -> io::Result<()> {
        // An idle machine is not woken for a scan, since a later one finds the same pages.
        if let Some(due) = self.next_scan.take_if(|due| *due <= now) {
            self.scan(&Scope::Disk, due)?;
            self.mapped.retain(&mapped_inodes());
        }
        while self.next_write_back().is_some_and(|time| time <= now) {
            self.log.pop_front(); // rule 3
        }
        Ok(())
    }

    /// Starts a sync after a [`scan`](Self::scan). Returns its number, and how many changes it
    /// covers.
    pub(crate) fn start_sync(&mut self, scope: Scope) -> (u64, usize) {
        let sync = self.plan_sync(scope);
        let changes = self.log.iter().filter(|entry| sync.covers(entry)).count();
        self.pending_syncs.push_back(sync);
        (self.completed_syncs + self.pending_syncs.len() as u64, changes)
    }

    /// Decides which changes a sync that starts now covers.
    pub(crate) fn plan_sync(&self, scope: Scope) -> PendingSync {
        let whole_file_until = match &scope {
            Scope::Range(inode, range) if self.mapped.is_tracked(*inode) => {
                let mut calls =
                    self.log.iter().filter(|it| !it.is_mapped && it.inodes.contains(inode));
                calls.rfind(|it| it.affects(range)).map_or(0, |it| it.sequence) // rule 6
            }
            _ => self.sequence,
        };
        PendingSync { scope, whole_file_until, sequence: self.sequence }
    }

    pub(crate) const fn has_completed(&self, sync: u64) -> bool {
        sync <= self.completed_syncs
    }

    pub(crate) fn complete_syncs(&mut self, count: u32) {
        for _ in 0..count {
            let Some(sync) = self.pending_syncs.pop_front() else { return };
            self.completed_syncs += 1;
            self.finish_sync(&sync);
        }
    }

    /// Rules 1 and 2.
    pub(crate) fn finish_sync(&mut self, sync: &PendingSync) {
        let last = self.log.iter().rfind(|entry| !entry.is_data() && sync.covers(entry));
        let committed = last.map_or(0, |entry| entry.sequence);
        self.log
            .retain(|entry| !sync.covers(entry) && (entry.is_data() || entry.sequence > committed));
    }

    /// See [`Cluster::crash`](splitbrain_sim::Cluster::crash). Returns the number of lost changes,
    /// and a description in which each path has this `name`.
    pub(crate) fn crash(
        &mut self,
        undone: u32,
        loss: DiskLoss,
        now: u64,
        name: &dyn Fn(&Path) -> String,
    ) -> Result<(u32, Damage)> {
        let syncs = std::mem::take(&mut self.pending_syncs);
        self.scan(&Scope::Disk, self.next_scan.map_or(now, |due| due.min(now)))?;
        // Mapped writes have no known place among the other changes, so going back could produce a
        // state that never existed. Instead, the crash comes after all changes.
        let is_unordered = self.mapped.inodes().any(|it| self.mapped.is_too_large(it))
            || self.log.iter().rev().take(size(undone.into())).any(|it| it.is_mapped);
        let undone = if is_unordered { 0 } else { undone };
        self.mapped.retain(&BTreeSet::new());
        self.next_scan = None;
        for _ in 0..undone {
            self.log.pop_back().iter().try_for_each(|entry| entry.change.undo())?;
        }
        let (kept, tears) = match loss {
            DiskLoss::KeepAll => return Ok((0, Damage::default())),
            DiskLoss::LoseAll | DiskLoss::Wipe => (None, false),
            DiskLoss::KeepPrefix(kept) => (Some(kept), false),
            DiskLoss::Torn(kept) => (Some(kept), true),
        };

        let (mut writes, mut changes) = (BTreeMap::<u64, u32>::new(), Vec::new());
        for entry in std::mem::take(&mut self.log) {
            let earlier = writes.entry(entry.inodes[0]).or_default();
            let fate = match kept {
                Some(kept) if !entry.is_data() || *earlier < kept => Fate::Kept, // rule 4
                Some(kept) if tears && *earlier == kept => Fate::Torn,
                _ => Fate::Undone,
            };
            *earlier += u32::from(entry.is_data());

            let was_syncing = syncs.iter().any(|sync| sync.covers(&entry));
            let Entry { change, named_file, stack, .. } = entry;
            let file = named_file.or_else(|| change.file());
            changes.push(Unsynced { change, file, stack, fate, was_syncing });
        }

        let lost = changes.iter().filter(|unsynced| unsynced.fate != Fate::Kept).count();
        let survey = Survey::start(&changes, name);
        for Unsynced { change, fate, .. } in changes.into_iter().rev() {
            match fate {
                Fate::Kept => {}
                Fate::Torn => change.tear()?,
                Fate::Undone => change.undo()?,
            }
        }

        if loss == DiskLoss::Wipe {
            _ = fs::remove_dir_all(DISK); // the program may have removed it
            self.populate()?;
        }
        Ok((u32::try_from(lost).unwrap_or(u32::MAX), survey.finish()))
    }

    fn scan_file(&mut self, inode: u64, range: &Range<u64>, time: u64) -> io::Result<()> {
        for change in self.mapped.scan(inode, range)? {
            self.sequence += 1;
            self.log.push_back(Entry {
                sequence: self.sequence,
                time,
                inodes: vec![inode],
                change,
                is_mapped: true,
                named_file: None,
                stack: Vec::new(),
            });
        }
        if self.mapped.is_too_large(inode) {
            self.log.retain(|entry| !entry.is_mapped || entry.inodes != [inode]);
        }
        Ok(())
    }

    fn populate(&self) -> Result<()> {
        let Some(source) = &self.initial_files else { return Ok(fs::create_dir(DISK)?) };
        sparse::copy(source, Path::new(DISK))
            .with_context(|| format!("failed to copy {}", source.display()))
    }
}

impl<F> Scope<F> {
    pub(crate) const fn file(&self) -> Option<&F> {
        match self {
            Self::File(file) | Self::Range(file, _) => Some(file),
            Self::Disk | Self::Elsewhere => None,
        }
    }

    pub(crate) fn map<G>(self, convert: impl FnOnce(F) -> G) -> Scope<G> {
        match self {
            Self::Disk => Scope::Disk,
            Self::File(file) => Scope::File(convert(file)),
            Self::Range(file, range) => Scope::Range(convert(file), range),
            Self::Elsewhere => Scope::Elsewhere,
        }
    }
}

impl Entry {
    const fn is_data(&self) -> bool {
        matches!(self.change, Change::Data { .. })
    }

    /// Whether it may change the pages in this range of its file, or the file's size or name.
    fn affects(&self, range: &Range<u64>) -> bool {
        let Change::Data { offset, length, old_size, .. } = self.change else { return true };
        let (end, pages) = (offset.saturating_add(length), whole_pages(range));
        // `fallocate` replaces no bytes, but may grow the file.
        length == 0 || end > old_size || (offset < pages.end && pages.start < end)
    }
}

impl PendingSync {
    fn covers(&self, entry: &Entry) -> bool {
        entry.sequence <= self.sequence
            && match &self.scope {
                Scope::Disk => true,
                Scope::Elsewhere => false,
                Scope::File(inode) => entry.inodes.contains(inode),
                Scope::Range(inode, range) => {
                    entry.inodes.contains(inode)
                        && (entry.sequence <= self.whole_file_until || entry.affects(range))
                }
            }
    }
}

/// Corrupts one bit on the disk. `choice` selects the file and the offset.
pub(crate) fn flip_bit(choice: u64) -> io::Result<()> {
    let mut files = tree(Path::new(DISK))?;
    files.retain(|(_, metadata)| metadata.is_file() && metadata.len() > 0);
    let Some(index) = choice.checked_rem(files.len() as u64) else { return Ok(()) };
    let (path, metadata) = &files[size(index)];
    let (file, mut byte) = (File::options().read(true).write(true).open(path)?, [0]);
    let offset = choice / files.len() as u64 % metadata.len();
    file.read_exact_at(&mut byte, offset)?;
    file.write_all_at(&[byte[0] ^ 1], offset)
}
