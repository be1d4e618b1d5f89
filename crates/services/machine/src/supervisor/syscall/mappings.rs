//! Watches the calls that let a program write to a file through memory, or wait for changes to one.
//!
//! They run natively, and their stops are not scheduler steps, so watching does not change the run.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::Result;
use nix::libc;
use syscalls::Sysno;

use super::entry::Action;
use super::table::lookup;
use crate::supervisor::abi::{int, size};
use crate::supervisor::fs::{Disk, FileId, Metadata};
use crate::supervisor::storage::{Client, Request};
use crate::supervisor::tracee::{Tid, procfs};

pub(crate) struct MappingWatcher<'a> {
    disk: &'a mut Disk,
    storage: Option<&'a mut Client>,
    metadata: &'a Metadata,
    pub(crate) result: Result<()>,
}

impl<'a> MappingWatcher<'a> {
    pub(crate) const fn new(
        disk: &'a mut Disk,
        storage: Option<&'a mut Client>,
        metadata: &'a Metadata,
    ) -> Self {
        Self { disk, storage, metadata, result: Ok(()) }
    }

    /// Sees a call before it runs. Returns true if the thread has stopped only for that.
    pub(crate) fn on_call(&mut self, tid: Tid, number: u64, args: [u64; 6]) -> bool {
        let is_watched = lookup(number).is_some_and(|it| matches!(it.action, Action::Watch));
        if is_watched && self.result.is_ok() {
            match Sysno::new(size(number)) {
                Some(Sysno::mmap) => self.result = self.mmap(tid, args),
                Some(Sysno::inotify_add_watch) => {
                    self.storage.iter_mut().for_each(|storage| storage.waits = true);
                }
                _ => self.result = self.mprotect(tid, args),
            }
        }
        is_watched
    }

    fn mmap(&mut self, tid: Tid, [_, _, protection, flags, fd, _]: [u64; 6]) -> Result<()> {
        let link = PathBuf::from(format!("/proc/{tid}/fd/{}", int(fd)));
        // The link's permissions show how the file was opened.
        let may_write = int(flags) & libc::MAP_ANONYMOUS == 0
            && fs::symlink_metadata(&link).is_ok_and(|it| it.mode() & libc::S_IWUSR != 0);
        let Some(file) = fs::metadata(&link).ok().filter(|it| may_write && it.is_file()) else {
            return Ok(());
        };
        let is_writable = int(protection) & libc::PROT_WRITE != 0;
        if self.metadata.is_disk(file.dev()) {
            match self.storage.as_mut().filter(|_| self.metadata.is_shared(file.dev())) {
                Some(storage) => {
                    storage.has_mappings = true;
                    storage.tell(&Request::Map((&file).into()), Some(&File::open(link)?))?;
                }
                None => self.disk.mapped.add(file.ino(), &link)?,
            }
            if is_writable {
                self.track((&file).into())?;
            }
        } else if is_writable && let Ok(path) = fs::read_link(&link) {
            self.disk.note_outside(&path);
        }
        Ok(())
    }

    fn mprotect(&mut self, tid: Tid, [address, length, ..]: [u64; 6]) -> Result<()> {
        let has_shared = self.storage.as_ref().is_some_and(|storage| storage.has_mappings);
        if self.disk.mapped.has_read_only() || has_shared {
            for mapping in procfs::shared_mappings(tid, &(address..address.saturating_add(length)))
            {
                if self.metadata.is_disk(mapping.device) {
                    self.track(FileId { device: mapping.device, inode: mapping.inode })?;
                }
            }
        }
        Ok(())
    }

    fn track(&mut self, file: FileId) -> Result<()> {
        match self.storage.as_ref().filter(|_| self.metadata.is_shared(file.device)) {
            Some(storage) => storage.tell(&Request::Track(file), None),
            None => Ok(self.disk.mapped.track(file.inode)?),
        }
    }
}
