//! Sends each change and sync to the undo log of its file: the machine's own, or the shared one.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, Result};

use super::fs::{Change, FileId, Naming, Scope};
use super::kernel::Kernel;
use super::storage::{Client, Request};
use super::tracee::Call;
use super::tracee::procfs::fd_path;
use crate::shared_files::Notice;
use crate::wire::MachineEvent;

/// A change that a call is about to make.
pub(super) enum Pending {
    Own(Change),
    /// The shared storage remembers it.
    Shared,
}

impl Kernel {
    /// Saves the bytes that a write or truncation is about to replace.
    pub(super) fn before_write(
        &mut self,
        path: &Path,
        file: FileId,
        offset: u64,
        length: u64,
    ) -> Result<Pending> {
        let Some(storage) = self.storage_of(file.device) else {
            let change = self.disk.before_write(path, file.inode, offset, length, self.clock.now);
            return Ok(Pending::Own(change.context("failed to back up the file")?));
        };

        let opened = File::open(path)?;
        let place = self.roots.in_storage(&fs::read_link(fd_path(&opened))?);
        storage.tell(&Request::Write { file, place, offset, length }, Some(&opened))?;
        Ok(Pending::Shared)
    }

    /// Saves the entries that a call is about to replace. `device` is that of their directories.
    pub(super) fn before_naming(&mut self, device: u64, naming: Naming) -> Result<Option<Pending>> {
        let Some(storage) = self.storage_of(device) else {
            return Ok(self.disk.before_naming(naming).map(Pending::Own));
        };

        storage.tell(&Request::Name(naming), None)?;
        Ok(Some(Pending::Shared))
    }

    /// Logs a change once its call has succeeded.
    pub(super) fn record(
        &mut self,
        call: &Call,
        pending: Pending,
        files: Vec<FileId>,
    ) -> Result<()> {
        self.effects.push(MachineEvent::Writes(1));
        if matches!(&pending, Pending::Own(change) if change.replaces_file()) {
            self.effects.push(MachineEvent::Replaced);
        }

        match (pending, &self.storage) {
            (Pending::Own(change), _) => {
                let inodes = files.iter().map(|file| file.inode).collect();
                let stack = match &mut self.threads.native {
                    Some(native) => native.origin_of_change(call)?,
                    None => Vec::new(),
                };
                self.disk
                    .record(change, inodes, stack, self.clock.now)
                    .context("failed to read a mapped file")
            }
            (Pending::Shared, Some(storage)) => storage.tell(&Request::Record(files), None),
            (Pending::Shared, None) => Ok(()),
        }
    }

    /// Returns the number of the sync, which the simulator will complete.
    pub(super) fn start_sync(&mut self, scope: Scope<FileId>) -> Result<u64> {
        let is_shared = scope.file().is_some_and(|file| self.metadata.is_shared(file.device));
        let own = if is_shared { Scope::Elsewhere } else { scope.clone().map(|file| file.inode) };

        if self.disk.scan(&own, self.clock.now).context("failed to read a mapped file")? {
            self.effects.push(MachineEvent::Writes(1));
        }
        let (number, changes) = self.disk.start_sync(own);
        self.effects.push(MachineEvent::Sync(u32::try_from(changes).unwrap_or(u32::MAX)));

        if let Some(storage) = &mut self.storage
            && (is_shared || matches!(scope, Scope::Disk))
        {
            storage.start_sync(number, scope)?;
        }
        Ok(number)
    }

    pub(super) fn complete_syncs(&mut self, count: u32) -> Result<()> {
        self.disk.complete_syncs(count);

        let Some(storage) = &mut self.storage else { return Ok(()) };
        storage.finish_syncs(|number| self.disk.has_completed(number))
    }

    /// Notes that a thread may wait for what another machine does with a file on this device.
    pub(super) fn expect_other_machines(&mut self, device: u64) {
        if let Some(storage) = self.storage.as_mut().filter(|_| self.metadata.is_shared(device)) {
            storage.waits = true;
        }
    }

    pub(super) fn take_notices(&mut self) -> Vec<Notice> {
        let mut notices = self.metadata.take_notices();
        if self.storage.as_mut().is_some_and(|storage| std::mem::take(&mut storage.waits)) {
            notices.push(Notice::Waits);
        }
        notices
    }

    fn storage_of(&self, device: u64) -> Option<&Client> {
        self.storage.as_ref().filter(|_| self.metadata.is_shared(device))
    }
}
