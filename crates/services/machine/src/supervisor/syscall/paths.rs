//! Resolves a program's path arguments in the supervisor.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::libc;

use super::handler::Result;
use crate::supervisor::abi::int;
use crate::supervisor::fs::FileId;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{Call, Tid, procfs};

const LINKS_MAX: usize = 40;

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
        Ok(self.locate(call.tid, call.args, &call.memory.path(call.args[self.index()])?))
    }

    /// Like [`resolve`](Self::resolve), for a path that has already been read.
    pub(super) fn locate(self, tid: Tid, args: [u64; 6], path: &Path) -> PathBuf {
        let directory = match self {
            Self::Cwd(_) => libc::AT_FDCWD,
            Self::At(index) => int(args[index - 1]),
        };
        procfs::resolve(tid, directory, path)
    }
}

/// A directory entry, which need not exist.
pub(super) struct Entry {
    /// Canonical, except for the last component.
    pub(super) path: PathBuf,
    pub(super) directory: FileId,
    /// If it is on the disk, the path for the undo log. In the shared storage, that is a place.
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
        let disk_path = match kernel.metadata.is_shared(directory.device) {
            true => kernel.roots.in_storage(&path),
            false => is_on_disk.then(|| kernel.roots.on_disk(&path)),
        };
        Some(Entry { path, directory, disk_path })
    };
    Ok(locate(arg.resolve(call)?))
}

/// Returns `None` for `/dev/stderr` and any other link into `/proc/self`, which would lead the
/// supervisor to one of its own descriptors.
pub(super) fn unless_standard_stream(entry: Entry) -> Option<Entry> {
    let follow = |link: &PathBuf| {
        let target = link.parent()?.join(fs::read_link(link).ok()?);
        Some(fs::canonicalize(target.parent()?).ok()?.join(target.file_name()?))
    };
    let mut chain = std::iter::successors(Some(entry.path.clone()), follow).take(LINKS_MAX);
    (!chain.any(|path| path.starts_with("/proc/1/fd"))).then_some(entry)
}

/// The descriptor of PID 1 that a path names, either itself or through symlinks.
pub(super) fn descriptor_of_init(path: PathBuf) -> Option<u16> {
    let follow = |link: &PathBuf| Some(link.parent()?.join(fs::read_link(link).ok()?));
    let mut chain = std::iter::successors(Some(path), follow).take(LINKS_MAX);

    chain.find_map(|path| path.to_str()?.strip_prefix("/proc/1/fd/")?.parse().ok())
}

/// Whether a canonical path is a file of the host, rather than of this machine.
pub(super) fn is_real(kernel: &Kernel, path: &Path) -> bool {
    if kernel.roots.current().is_some() {
        return false;
    }
    let is_own = fs::symlink_metadata(path).is_ok_and(|it| kernel.metadata.is_private(it.dev()));
    !is_own && !kernel.overlays.is_changed(path) && kernel.overlays.on_host(path).exists()
}

/// Notes a change that a power cut cannot undo.
pub(super) fn note_outside_disk(kernel: &mut Kernel, path: &Path) {
    if !kernel.roots.is_scratch(path) {
        kernel.disk.note_outside(path);
    }
}
