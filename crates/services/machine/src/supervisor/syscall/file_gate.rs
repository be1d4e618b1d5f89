//! Stops a thread before it uses a data file, until the simulator lets it continue.
//!
//! This gives race trials the same control over files that they have over network calls. Only the
//! operations that can decide a race stop: the start of a read or write, a rename or removal, a
//! listing, and a SQLite commit. Unread logs, source code and the pages of other storage engines
//! pass.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use nix::libc;
use rustix::fs::{OFlags, fcntl_getfl};
use syscalls::Sysno;

use super::handler::descriptor;
use super::paths::{self, PathArg};
use crate::sqlite::{JOURNAL, WAL};
use crate::supervisor::abi::{int, size};
use crate::supervisor::clock::{MICROSECOND, MILLISECOND};
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::storage::is_data_file;
use crate::supervisor::tracee::{Call, Tid, procfs};
use crate::wire::{DISK, FileOperation, FileVerb};

/// See <https://www.sqlite.org/fileformat2.html> for these.
const WAL_FRAME_HEADER: u64 = 24;
const JOURNAL_HEADER_MIN: u64 = 512;

/// Writes to a shared file that are further apart than this belong to different pieces of work.
const CHUNK_GAP_MAX: u64 = 50 * MICROSECOND;
/// A thread's listings that are closer together than this belong to one search, as in `find`.
const SEARCH_GAP_MAX: u64 = MILLISECOND;

#[derive(Default)]
pub(crate) struct FileGate {
    pub(crate) is_active: bool,
    /// A file only holds shared data if it is both read and written.
    read: BTreeSet<PathBuf>,
    written: BTreeSet<PathBuf>,
    /// Whether each directory of a bind mount was empty when it was first listed.
    was_empty: BTreeMap<PathBuf, bool>,
    /// When each thread that is searching last listed a directory.
    searches: BTreeMap<Tid, u64>,
    last: Option<FileOperation>,
    /// When a thread last wrote to a file, or was allowed to.
    last_write: u64,
    /// What each stopped thread has been told so far.
    stopped: BTreeMap<Tid, Admission>,
}

pub(crate) enum Admission {
    Proceed,
    /// The thread must wait, and the simulator does not know yet.
    Announce(FileOperation),
    Wait,
    Fail,
}

impl FileGate {
    /// Decides about one attempt at a system call.
    pub(crate) fn admit(&mut self, kernel: &Kernel, call: &Call) -> Admission {
        if !self.is_active {
            return Admission::Proceed;
        }
        if !call.is_first_attempt {
            return match self.stopped.get(&call.tid) {
                Some(Admission::Wait) => Admission::Wait,
                Some(_) => {
                    self.last_write = kernel.clock.now;
                    self.stopped.remove(&call.tid).unwrap_or(Admission::Proceed)
                }
                None => Admission::Proceed,
            };
        }
        let Some(operation) = self.operation(kernel, call) else { return Admission::Proceed };
        if !matches!(operation.verb, FileVerb::Read | FileVerb::List) {
            self.written.insert(operation.path.clone());
        }
        self.last = Some(operation.clone());
        self.stopped.insert(call.tid, Admission::Wait);
        Admission::Announce(operation)
    }

    pub(crate) fn release(&mut self, tid: Tid, fails: bool) {
        if let Some(admission) = self.stopped.get_mut(&tid) {
            *admission = if fails { Admission::Fail } else { Admission::Proceed };
        }
    }

    pub(crate) fn forget_threads(&mut self) {
        self.stopped.clear();
        self.searches.clear();
    }

    fn operation(&mut self, kernel: &Kernel, call: &Call) -> Option<FileOperation> {
        let (verb, argument) = match Sysno::new(size(call.number))? {
            Sysno::read | Sysno::readv | Sysno::splice => {
                return self.on_read(kernel, call, call.args[0]);
            }
            Sysno::sendfile => return self.on_read(kernel, call, call.args[1]),
            Sysno::write | Sysno::writev => return self.on_write(kernel, call),
            Sysno::getdents64 => return self.on_list(kernel, call),
            Sysno::pwrite64 => return sqlite_commit(kernel, call),
            Sysno::mkdirat => return new_directory(kernel, call, PathArg::At(1)),
            #[cfg(target_arch = "x86_64")]
            Sysno::mkdir => return new_directory(kernel, call, PathArg::Cwd(0)),
            Sysno::openat => (open_verb(call.args[2])?, PathArg::At(1)),
            Sysno::renameat | Sysno::renameat2 => (FileVerb::Replace, PathArg::At(3)),
            Sysno::unlinkat => (FileVerb::Remove, PathArg::At(1)),
            #[cfg(target_arch = "x86_64")]
            Sysno::open => (open_verb(call.args[1])?, PathArg::Cwd(0)),
            #[cfg(target_arch = "x86_64")]
            Sysno::rename => (FileVerb::Replace, PathArg::Cwd(1)),
            #[cfg(target_arch = "x86_64")]
            Sysno::unlink => (FileVerb::Remove, PathArg::Cwd(0)),
            _ => return None,
        };
        let entry = paths::entry(kernel, call, argument).ok()??;
        let is_data = is_private(kernel, entry.directory.device, &entry.path);
        let may_race = is_data && !is_ignored(&entry.path) && !self.is_unread_log(&entry.path);
        may_race.then_some(FileOperation { verb, path: entry.path })
    }

    /// A worker may poll a directory for jobs. One that has files of the host is source code.
    /// A search only stops at its first directory.
    fn on_list(&mut self, kernel: &Kernel, call: &Call) -> Option<FileOperation> {
        kernel.storage.as_ref()?;
        let directory = descriptor(kernel, call, call.args[0]).ok()?;
        let device = directory.stat.st_dev;
        if !kernel.metadata.is_shared(device) || rustix::fs::tell(&directory.fd).ok()? > 0 {
            return None;
        }

        let path = fs::read_link(procfs::fd_path(&directory.fd)).ok()?;
        path.to_str()?;
        let is_hidden =
            |entry: fs::DirEntry| entry.file_name().as_encoded_bytes().starts_with(b".");
        let is_empty = || fs::read_dir(&path).is_ok_and(|entries| entries.flatten().all(is_hidden));
        let is_data = !kernel.metadata.is_shared_view(device)
            || *self.was_empty.entry(path.clone()).or_insert_with(is_empty);
        if !is_data {
            return None;
        }

        let now = kernel.clock.now;
        self.searches.retain(|_, last| now <= *last + SEARCH_GAP_MAX);
        let is_new_search = self.searches.insert(call.tid, now).is_none();
        is_new_search.then_some(FileOperation { verb: FileVerb::List, path })
    }

    fn on_read(&mut self, kernel: &Kernel, call: &Call, fd: u64) -> Option<FileOperation> {
        let (file, path) = data_file(kernel, call, fd)?;
        if rustix::fs::tell(&file.fd).ok()? > 0 || is_ignored(&path) {
            return None;
        }
        self.read.insert(path.clone());

        let is_shared = kernel.metadata.is_shared(file.stat.st_dev);
        let is_written = self.written.contains(&path)
            || is_shared && kernel.metadata.was_modified((&file).into());
        is_written.then_some(FileOperation { verb: FileVerb::Read, path })
    }

    fn on_write(&mut self, kernel: &Kernel, call: &Call) -> Option<FileOperation> {
        let (file, path) = data_file(kernel, call, call.args[0])?;
        if is_ignored(&path) || self.is_unread_log(&path) {
            return None;
        }

        let appends = fcntl_getfl(&file.fd).ok()?.contains(OFlags::APPEND);
        let is_start = !appends && rustix::fs::tell(&file.fd).ok()? == 0;

        // Another machine may read a shared file, so its reads don't separate the writes.
        let is_shared = kernel.metadata.is_shared(file.stat.st_dev);
        let is_read_back = is_shared || self.read.contains(&path);
        let gap = kernel.clock.now - std::mem::replace(&mut self.last_write, kernel.clock.now);
        let is_separate = is_shared && gap > CHUNK_GAP_MAX;

        let operation = FileOperation { verb: FileVerb::Write, path };
        let is_next_chunk = self.last.as_ref() == Some(&operation) && !is_separate;
        (is_start || is_read_back && !is_next_chunk).then_some(operation)
    }

    /// Stopping at each of its lines would only cost trials.
    fn is_unread_log(&self, path: &Path) -> bool {
        path.extension().is_some_and(|extension| extension == "log") && !self.read.contains(path)
    }
}

/// Only the directories of the shared storage are compared. Most calls find one that exists.
fn new_directory(kernel: &Kernel, call: &Call, argument: PathArg) -> Option<FileOperation> {
    let entry = paths::entry(kernel, call, argument).ok()??;
    let is_new = kernel.metadata.is_shared(entry.directory.device) && !entry.path.exists();

    (is_new && entry.path.to_str().is_some())
        .then_some(FileOperation { verb: FileVerb::Create, path: entry.path })
}

fn open_verb(flags: u64) -> Option<FileVerb> {
    if int(flags) & libc::O_EXCL != 0 {
        return Some(FileVerb::Create);
    }
    (int(flags) & libc::O_TRUNC != 0).then_some(FileVerb::Truncate)
}

/// Recognizes the write that starts a rollback journal, or the one that commits to a write-ahead
/// log. At both, other connections can still read the old rows.
fn sqlite_commit(kernel: &Kernel, call: &Call) -> Option<FileOperation> {
    let [_, buffer, length, offset, ..] = call.args;
    let (_, path) = data_file(kernel, call, call.args[0])?;
    let path = path.to_str()?;
    let database = if let Some(database) = path.strip_suffix(WAL) {
        let header = (length == WAL_FRAME_HEADER).then(|| call.memory.bytes(buffer, 8).ok())??;
        // Only the last frame of a transaction has the size of the database.
        (header[4..] != [0; 4]).then_some(database)?
    } else {
        path.strip_suffix(JOURNAL).filter(|_| offset == 0 && length >= JOURNAL_HEADER_MIN)?
    };
    Some(FileOperation { verb: FileVerb::Commit, path: database.into() })
}

/// The file behind a descriptor, if it may hold the program's data.
fn data_file(kernel: &Kernel, call: &Call, fd: u64) -> Option<(Descriptor, PathBuf)> {
    let file = descriptor(kernel, call, fd).ok()?;
    if !file.kind().is_file() {
        return None;
    }

    // A file in an overlay has the device of its layer. Only its directory has that of the overlay.
    let path = fs::read_link(procfs::fd_path(&file.fd)).ok()?;
    let device = match kernel.metadata.is_private(file.stat.st_dev) {
        true => file.stat.st_dev,
        false => rustix::fs::stat(path.parent()?).ok()?.st_dev,
    };
    is_private(kernel, device, &path).then_some((file, path))
}

/// Whether a file is in the data directory, or among the machine's private files. The wire format
/// only carries UTF-8 paths.
fn is_private(kernel: &Kernel, device: u64, path: &Path) -> bool {
    let is_in_volume = kernel.roots.current().is_some() && kernel.metadata.is_disk(device);
    let is_in_overlay = kernel.metadata.is_overlay(device) && !kernel.roots.is_scratch(path);
    path.to_str().is_some() && (path.starts_with(DISK) || is_in_volume || is_in_overlay)
}

fn is_ignored(path: &Path) -> bool {
    let is_device = path.parent() == Some(Path::new("/dev"));
    is_device || !is_data_file(path)
}
