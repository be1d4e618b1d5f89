//! Describes what a power cut does to a disk, by looking at its files before and after.
//!
//! A report is not worth stopping a machine for, so a file that cannot be inspected is left out.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::rc::Rc;

use super::metadata::FileId;
use super::undo::{Change, torn_length};
use crate::damage::{
    self, Action, Damage, DamagedFile, Excerpt, FileState, LostWrite, StackId, merged,
};
use crate::hooks::StackFrame;
use crate::supervisor::abi::size;
use crate::supervisor::tracee::procfs::fd_path;

const LISTED_MAX: usize = 16;
/// How many bytes an excerpt has before the lost range, and of that range.
const EXCERPT_CONTEXT: u64 = 1 << 10;
const EXCERPT_LENGTH: u64 = 8 << 10;

/// A change that was not durable when the power failed.
pub(super) struct Unsynced {
    pub(super) change: Change,
    /// The file that it writes, creates or renames.
    pub(super) file: Option<FileId>,
    pub(super) stack: Vec<StackFrame>,
    pub(super) fate: Fate,
    pub(super) was_syncing: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Kept,
    Torn,
    Undone,
}

pub(super) struct Survey<'a> {
    /// What the user calls a path.
    name: &'a dyn Fn(&Path) -> String,
    damage: Damage,
    /// A descriptor for each damaged file.
    open_files: Vec<Rc<File>>,
}

impl<'a> Survey<'a> {
    /// Must be called before any change is undone.
    pub(super) fn start(changes: &[Unsynced], name: &'a dyn Fn(&Path) -> String) -> Self {
        let mut survey = Self { name, damage: Damage::default(), open_files: Vec::new() };

        let mut latest_losses = BTreeMap::new();
        for (index, unsynced) in changes.iter().enumerate() {
            if let (Change::Data { file, .. }, Some(_)) = (&unsynced.change, unsynced.lost_bytes())
            {
                latest_losses.insert(unsynced.file, (index, file));
            }
        }
        let mut files = Vec::from_iter(latest_losses);
        files.sort_by_key(|(_, (index, _))| *index);

        let mut damaged = Vec::new();
        for (id, (_, file)) in files.into_iter().rev().take(LISTED_MAX) {
            let own = Vec::from_iter(changes.iter().filter(|it| it.file == id));
            if let Some(description) = survey.describe_file(file, &own) {
                survey.damage.files.push(description);
                survey.open_files.push(Rc::clone(file));
                damaged.push(id);
            }
        }

        let is_mentioned =
            |unsynced: &Unsynced| unsynced.starts_file_afresh() && damaged.contains(&unsynced.file);
        let undone = changes.iter().rev().filter(|it| it.fate != Fate::Kept && !is_mentioned(it));
        let undone = undone.filter_map(|it| survey.describe_change(it)).take(LISTED_MAX).collect();
        survey.damage.undone = undone;
        survey
    }

    /// Must be called once the changes have been undone and dropped, along with their backups.
    pub(super) fn finish(mut self) -> Damage {
        for (damaged, file) in self.damage.files.iter_mut().zip(&self.open_files) {
            let exists = file.metadata().is_ok_and(|metadata| metadata.nlink() > 0);
            damaged.after = state_of(file, self.name).filter(|_| exists);
        }
        self.damage
    }

    /// `changes` are those that involve the file. Returns `None` if none of its bytes are lost.
    fn describe_file(&mut self, file: &File, changes: &[&Unsynced]) -> Option<DamagedFile> {
        let before = state_of(file, self.name)?;
        let (mut lost, mut kept) = (Vec::<LostWrite>::new(), Vec::new());
        let (mut torn, mut was_syncing) = (None, true);

        for unsynced in changes {
            let Some(written) = unsynced.written_bytes() else { continue };
            let Some(bytes) = unsynced.lost_bytes() else {
                kept.push(written);
                continue;
            };
            if bytes.start > written.start {
                kept.push(written.start..bytes.start);
                torn = Some((written, bytes.start));
            }
            was_syncing &= unsynced.was_syncing;

            // The program itself may have truncated the file since.
            let bytes = bytes.start..bytes.end.min(before.size);
            let stack = self.stack_id(&unsynced.stack);
            match lost.last_mut() {
                _ if bytes.is_empty() => {}
                Some(last) if last.stack == stack && last.bytes.end == bytes.start => {
                    last.bytes.end = bytes.end;
                }
                _ => lost.push(LostWrite { bytes, stack }),
            }
        }

        let ranges = merged(lost.iter().map(|write| write.bytes.clone()));
        let longest = ranges.into_iter().max_by_key(|range| range.end - range.start)?;
        let excerpt = excerpt(file, longest)?;
        let (kept, related) = (merged(kept), self.related_change(changes));
        Some(DamagedFile { before, after: None, lost, kept, torn, was_syncing, related, excerpt })
    }

    /// A file is gone or outdated if its creation or truncation is undone. It is incomplete if a
    /// rename or truncation survives without the writes.
    fn related_change(&mut self, changes: &[&Unsynced]) -> Option<damage::Change> {
        let is_creation = |unsynced: &Unsynced| matches!(unsynced.change, Change::Created(_));
        let undone = changes.iter().filter(|it| it.fate != Fate::Kept && it.starts_file_afresh());
        let kept = changes.iter().rev().filter(|it| it.fate == Fate::Kept && !is_creation(it));

        undone.chain(kept).find_map(|unsynced| self.describe_change(unsynced))
    }

    /// Returns `None` for a write.
    fn describe_change(&mut self, unsynced: &Unsynced) -> Option<damage::Change> {
        let name = self.name;
        let (action, path) = match &unsynced.change {
            Change::Created(path) => (Action::Create, name(path)),
            Change::Removed(path, _) => (Action::Remove, name(path)),
            Change::Renamed { from, to, .. } => (Action::RenameTo(name(to)), name(from)),
            Change::Data { file, offset, .. } if unsynced.is_truncation() => {
                (Action::TruncateTo(*offset), state_of(file, name)?.path)
            }
            Change::Data { .. } => return None,
        };

        Some(damage::Change {
            action,
            path,
            is_undone: unsynced.fate != Fate::Kept,
            was_syncing: unsynced.was_syncing,
            stack: self.stack_id(&unsynced.stack),
        })
    }

    fn stack_id(&mut self, stack: &[StackFrame]) -> StackId {
        let stacks = &mut self.damage.stacks;
        StackId(stacks.iter().position(|known| known == stack).unwrap_or_else(|| {
            stacks.push(stack.into());
            stacks.len() - 1
        }))
    }
}

impl Unsynced {
    /// Returns `None` unless it is a write.
    fn written_bytes(&self) -> Option<Range<u64>> {
        let Change::Data { offset, length, .. } = self.change else { return None };
        (1..u64::MAX).contains(&length).then(|| offset..offset.saturating_add(length))
    }

    fn lost_bytes(&self) -> Option<Range<u64>> {
        let Range { start, end } = self.written_bytes()?;
        match self.fate {
            Fate::Kept => None,
            Fate::Torn => Some(start + torn_length(start, end - start)..end),
            Fate::Undone => Some(start..end),
        }
    }

    const fn is_truncation(&self) -> bool {
        let Change::Data { offset, length, old_size, .. } = self.change else { return false };
        length == u64::MAX && offset < old_size
    }

    const fn starts_file_afresh(&self) -> bool {
        self.is_truncation() || matches!(self.change, Change::Created(_))
    }
}

fn state_of(file: &File, name: &dyn Fn(&Path) -> String) -> Option<FileState> {
    let path = name(&fs::read_link(fd_path(file)).ok()?);
    let path = path.strip_suffix(" (deleted)").unwrap_or(&path).into();
    Some(FileState { path, size: file.metadata().ok()?.len() })
}

fn excerpt(file: &File, lost: Range<u64>) -> Option<Excerpt> {
    let offset = lost.start.saturating_sub(EXCERPT_CONTEXT);
    let end = lost.end.min(lost.start + EXCERPT_LENGTH);

    let mut bytes = vec![0; size(end - offset)];
    file.read_exact_at(&mut bytes, offset).ok()?;
    Some(Excerpt { lost, offset, bytes })
}
