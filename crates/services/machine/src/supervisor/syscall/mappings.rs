//! Watches the calls that let a program write to a file through memory.
//!
//! They run natively, and their stops are not scheduler steps, so watching does not change the run.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::{fs, io};

use nix::libc;
use syscalls::Sysno;

use super::entry::Action;
use super::table::lookup;
use crate::supervisor::abi::int;
use crate::supervisor::fs::{Disk, Metadata};
use crate::supervisor::tracee::{Tid, procfs};

pub(crate) struct MappingWatcher<'a> {
    disk: &'a mut Disk,
    metadata: &'a Metadata,
    pub(crate) result: io::Result<()>,
}

impl<'a> MappingWatcher<'a> {
    pub(crate) const fn new(disk: &'a mut Disk, metadata: &'a Metadata) -> Self {
        Self { disk, metadata, result: Ok(()) }
    }

    /// Sees a call before it runs. Returns true if the thread has stopped only for that.
    pub(crate) fn on_call(&mut self, tid: Tid, number: u64, args: [u64; 6]) -> bool {
        let is_watched = lookup(number).is_some_and(|it| matches!(it.action, Action::Watch));
        if is_watched && self.result.is_ok() {
            let is_mmap = number == Sysno::mmap as u64;
            self.result = if is_mmap { self.mmap(tid, args) } else { self.mprotect(tid, args) };
        }
        is_watched
    }

    fn mmap(&mut self, tid: Tid, [_, _, protection, flags, fd, _]: [u64; 6]) -> io::Result<()> {
        let link = PathBuf::from(format!("/proc/{tid}/fd/{}", int(fd)));
        // The link's permissions show how the file was opened.
        let may_write = int(flags) & libc::MAP_ANONYMOUS == 0
            && fs::symlink_metadata(&link).is_ok_and(|it| it.mode() & libc::S_IWUSR != 0);
        let Some(file) = fs::metadata(&link).ok().filter(|it| may_write && it.is_file()) else {
            return Ok(());
        };
        let is_writable = int(protection) & libc::PROT_WRITE != 0;
        if self.metadata.is_disk(file.dev()) {
            self.disk.mapped.add(file.ino(), &link)?;
            if is_writable {
                self.disk.mapped.track(file.ino())?;
            }
        } else if is_writable && let Ok(path) = fs::read_link(&link) {
            self.disk.note_outside(&path);
        }
        Ok(())
    }

    fn mprotect(&mut self, tid: Tid, [address, length, ..]: [u64; 6]) -> io::Result<()> {
        if self.disk.mapped.has_read_only() {
            for mapping in procfs::shared_mappings(tid, &(address..address.saturating_add(length)))
            {
                if self.metadata.is_disk(mapping.device) {
                    self.disk.mapped.track(mapping.inode)?;
                }
            }
        }
        Ok(())
    }
}
