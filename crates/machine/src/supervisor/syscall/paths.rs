//! Resolves a program's path arguments in the supervisor.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::libc;

use super::handler::Result;
use crate::supervisor::abi::int;
use crate::supervisor::fs::FileId;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::Call;

/// The index of a path among a call's arguments.
#[derive(Clone, Copy)]
pub(super) enum PathArg {
    /// Relative to the working directory.
    Cwd(usize),
    /// Relative to the directory descriptor in the previous argument.
    At(usize),
}

impl PathArg {
    pub(super) const fn index(self) -> usize {
        let (Self::Cwd(index) | Self::At(index)) = self;
        index
    }

    pub(super) fn resolve(self, call: &Call) -> Result<PathBuf> {
        let directory = match self {
            Self::Cwd(_) => libc::AT_FDCWD,
            Self::At(index) => int(call.args[index - 1]),
        };
        Ok(resolve(call, directory, &call.memory.path(call.args[self.index()])?))
    }
}

/// A path by which the supervisor reaches the same file as the caller.
pub(super) fn resolve(call: &Call, directory: i32, path: &Path) -> PathBuf {
    match path.strip_prefix("/proc/self") {
        Ok(rest) => Path::new(&format!("/proc/{}", call.tid)).join(rest),
        Err(_) => of_descriptor(call, directory).join(path),
    }
}

pub(super) fn of_descriptor(call: &Call, fd: i32) -> PathBuf {
    match fd {
        libc::AT_FDCWD => format!("/proc/{}/cwd", call.tid).into(),
        fd => format!("/proc/{}/fd/{fd}", call.tid).into(),
    }
}

/// A directory entry, which need not exist.
pub(super) struct Entry {
    /// Canonical, except for the last component.
    pub(super) path: PathBuf,
    pub(super) directory: FileId,
    /// If it is on the disk, the path for the undo log.
    pub(super) disk_path: Option<PathBuf>,
}

impl Entry {
    pub(super) const fn is_on_disk(&self) -> bool {
        self.disk_path.is_some()
    }
}

/// Returns `None` if the directory does not exist.
pub(super) fn entry(kernel: &Kernel, call: &Call, arg: PathArg) -> Result<Option<Entry>> {
    let locate = |path: PathBuf| {
        let parent = fs::canonicalize(path.parent()?).ok()?;
        let directory = FileId::from(&fs::metadata(&parent).ok()?);
        let is_on_disk = kernel.metadata.is_disk(directory.device);
        let path = parent.join(path.file_name()?);
        let disk_path = is_on_disk.then(|| kernel.roots.on_disk(&path));
        Some(Entry { path, directory, disk_path })
    };
    Ok(locate(arg.resolve(call)?))
}

/// Returns `None` for `/dev/stderr` and any other link into `/proc/self`, which would lead the
/// supervisor to one of its own descriptors.
pub(super) fn unless_standard_stream(entry: Entry) -> Option<Entry> {
    const LINKS_MAX: usize = 40;
    let follow = |link: &PathBuf| {
        let target = link.parent()?.join(fs::read_link(link).ok()?);
        Some(fs::canonicalize(target.parent()?).ok()?.join(target.file_name()?))
    };
    let mut chain = std::iter::successors(Some(entry.path.clone()), follow).take(LINKS_MAX);
    (!chain.any(|path| path.starts_with("/proc/1/fd"))).then_some(entry)
}

/// Whether a canonical path is a file of the host, rather than of this machine.
pub(super) fn is_real(kernel: &Kernel, path: &Path) -> bool {
    if kernel.roots.current().is_some() {
        return false;
    }
    let device = |path: &Path| fs::symlink_metadata(path).ok().map(|file| file.dev());
    let Some(parent) = path.parent().and_then(device) else { return true };
    // The file itself may be bind-mounted from the host.
    !kernel.metadata.is_overlay(parent)
        && !kernel.metadata.is_private(device(path).unwrap_or(parent))
}

/// Notes a change outside the disk, and reports it if other machines and later runs will see it.
pub(super) fn report_if_real(kernel: &mut Kernel, path: &Path) {
    if !kernel.roots.is_scratch(path) {
        kernel.disk.note_outside(path);
    }
    if is_real(kernel, path) {
        kernel.effects.wrote_outside(path);
    }
}
