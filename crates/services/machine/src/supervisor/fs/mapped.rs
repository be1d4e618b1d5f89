//! Finds what programs have written through shared file mappings.
//!
//! A store to memory makes no system call, so the supervisor keeps a copy of each file that has a
//! writable mapping. A scan compares the two, and turns each changed page into an ordinary write
//! for the undo log. The copy belongs to the inode, so it does not matter which process maps the
//! file, at what address or under what name.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::sparse::{self, PAGE, WHOLE_FILE};
use super::undo::Change;
use crate::supervisor::abi::size;
use crate::supervisor::tracee::procfs;
use crate::wire::MAPPED_MIB_MAX;

#[derive(Default)]
pub(crate) struct MappedFiles {
    files: BTreeMap<u64, MappedFile>,
    /// The number of pages in all copies.
    pages: usize,
    /// The first file that was not tracked, if it still had a name when it was last mapped.
    pub(super) untested: Option<PathBuf>,
}

struct MappedFile {
    file: Rc<File>,
    state: State,
}

enum State {
    /// Its mappings are read-only, but `mprotect` could change that.
    ReadOnly,
    /// The pages as of their last scan, by offset. Missing pages were zero.
    Tracked(BTreeMap<u64, Vec<u8>>),
    /// It did not fit, so writes through its mappings are durable at once.
    TooLarge,
}

impl MappedFiles {
    /// Registers a file that is open for writing, and is about to be mapped.
    pub(crate) fn add(&mut self, inode: u64, path: &Path) -> io::Result<()> {
        let file = Rc::new(File::open(path)?);
        self.files.entry(inode).or_insert(MappedFile { file, state: State::ReadOnly });
        Ok(())
    }

    /// Copies a registered file, because one of its mappings is about to become writable.
    pub(crate) fn track(&mut self, inode: u64) -> io::Result<()> {
        if let Some(MappedFile { state: state @ State::ReadOnly, .. }) = self.files.get_mut(&inode)
        {
            *state = State::Tracked(BTreeMap::new());
            self.refresh(inode, &WHOLE_FILE)?;
        }
        Ok(())
    }

    pub(crate) fn has_read_only(&self) -> bool {
        self.files.values().any(|it| matches!(it.state, State::ReadOnly))
    }

    pub(crate) fn inodes(&self) -> impl Iterator<Item = u64> {
        self.files.keys().copied()
    }

    pub(super) fn is_tracked(&self, inode: u64) -> bool {
        self.files.get(&inode).is_some_and(|it| matches!(it.state, State::Tracked(_)))
    }

    pub(super) fn is_too_large(&self, inode: u64) -> bool {
        self.files.get(&inode).is_some_and(|it| matches!(it.state, State::TooLarge))
    }

    /// Returns a write for each page in the range that has changed since its last scan.
    pub(super) fn scan(&mut self, inode: u64, range: &Range<u64>) -> io::Result<Vec<Change>> {
        let Some(file) = self.files.get(&inode).map(|it| Rc::clone(&it.file)) else {
            return Ok(Vec::new());
        };
        let (old_size, mut changes) = (file.metadata()?.len(), Vec::new());
        self.update(inode, range, |offset, old| {
            let (file, length) = (Rc::clone(&file), old.len() as u64);
            let old_data = vec![(offset, old.to_vec())];
            changes.push(Change::Data { file, offset, length, old_data, old_size });
        })?;
        Ok(changes)
    }

    /// Updates the copy after a system call has changed this range.
    pub(super) fn refresh(&mut self, inode: u64, range: &Range<u64>) -> io::Result<()> {
        if let Some(MappedFile { state: State::Tracked(pages), .. }) = self.files.get_mut(&inode) {
            self.pages -= pages.extract_if(whole_pages(range), |_, _| true).count();
        }
        self.update(inode, range, |_, _| {})
    }

    /// Forgets all files except these. The others must have been scanned since they were unmapped.
    pub(super) fn retain(&mut self, inodes: &BTreeSet<u64>) {
        let unmapped = self.files.extract_if(.., |inode, _| !inodes.contains(inode));
        for (_, MappedFile { file, state }) in unmapped {
            match state {
                State::Tracked(pages) => self.pages -= pages.len(),
                State::TooLarge if file.metadata().is_ok_and(|it| it.nlink() > 0) => {
                    let path = fs::read_link(procfs::fd_path(&file)).ok();
                    self.untested = self.untested.take().or(path);
                }
                State::TooLarge | State::ReadOnly => {}
            }
        }
    }

    /// Copies the pages that differ, after passing their old contents to `on_change`.
    fn update(
        &mut self,
        inode: u64,
        range: &Range<u64>,
        mut on_change: impl FnMut(u64, &[u8]),
    ) -> io::Result<()> {
        let Some(MappedFile { file, state }) = self.files.get_mut(&inode) else { return Ok(()) };
        let State::Tracked(pages) = state else { return Ok(()) };
        let others = self.pages - pages.len();
        let room = size((MAPPED_MIB_MAX << 20) / PAGE) - others;
        let result = sparse::read(file, &whole_pages(range), |offset, new| {
            let old = &mut pages.entry(offset).or_insert_with(|| vec![0; size(PAGE)])[..new.len()];
            if *old != *new {
                on_change(offset, old);
                old.copy_from_slice(new);
            }
            if pages.len() > room { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(()) }
        });
        if pages.len() > room {
            (*state, self.pages) = (State::TooLarge, others);
            return Ok(());
        }
        self.pages = others + pages.len();
        result
    }
}

pub(super) fn whole_pages(range: &Range<u64>) -> Range<u64> {
    range.start / PAGE * PAGE..range.end.checked_next_multiple_of(PAGE).unwrap_or(u64::MAX)
}
