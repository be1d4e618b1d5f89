//! Shares Python bytecode between machines without writing to the user's directories.
//!
//! With `PYTHONPYCACHEPREFIX`, Python keeps its bytecode in a tree that belongs to the machine, and
//! ignores `__pycache__`. It calls `stat` on a source file just before it looks for the bytecode.
//! Then the supervisor fills the matching directory of the tree with links to the bytecode
//! that other machines have saved, and to the files in `__pycache__`.

use std::collections::BTreeSet;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use super::metadata::Metadata;
use super::mounts::make_read_only;
use super::overlay::Overlays;
use super::roots::Roots;
use crate::pyc;
use crate::supervisor::namespaces::bind;
use crate::supervisor::tracee::procfs::fd_path;
use crate::wire::{BYTECODE, Setup};

/// Where containers see the shared bytecode.
const IN_CONTAINERS: &str = "/dev/shm/.shared-bytecode";

/// The shared tree mirrors the paths that the sources have on the host.
pub(crate) struct Bytecode {
    /// The paths at which programs read the shared tree, and at which the supervisor writes to it.
    shared: PathBuf,
    writable: PathBuf,
    _directory: Option<fs::File>,
    /// The source directories whose bytecode has been linked, without the leading slash.
    linked: BTreeSet<PathBuf>,
}

impl Bytecode {
    pub(crate) fn new(setup: &Setup, overlays: &Overlays) -> anyhow::Result<Option<Self>> {
        let Some(shared) = setup.bytecode.clone() else { return Ok(None) };
        let writable = overlays.host_path(&shared);
        let mut bytecode = Self { shared, writable, _directory: None, linked: BTreeSet::new() };
        if !setup.roots.is_empty() {
            fs::create_dir_all(&bytecode.writable)?;
            let directory = fs::File::open(&bytecode.writable)?;
            bytecode.shared = IN_CONTAINERS.into();
            bytecode.writable = fd_path(&directory);
            bytecode._directory = Some(directory);
            fs::create_dir(IN_CONTAINERS)?;
            bind(&bytecode.writable, &bytecode.shared)?;
            make_read_only(&bytecode.shared)?;
        }
        Ok(Some(bytecode))
    }

    /// Must be called when the root changes, because the same paths then name other sources.
    pub(crate) fn forget_links(&mut self) -> io::Result<()> {
        self.linked.clear();
        if Path::new(BYTECODE).exists() { fs::remove_dir_all(BYTECODE) } else { Ok(()) }
    }

    pub(crate) fn on_stat(&mut self, path: &Path, roots: &Roots) {
        if path.as_os_str().as_encoded_bytes().ends_with(b".py")
            && let Some(directory) = path.parent().and_then(|parent| parent.strip_prefix("/").ok())
            && stays_inside(directory)
            && self.linked.insert(directory.into())
        {
            let own = Path::new(BYTECODE).join(directory);
            let shared = mirror(&self.shared, directory, roots);
            let sources = shared.into_iter().chain([path.with_file_name("__pycache__")]);
            // The first link with a name wins. If there is none, Python compiles the source.
            _ = fs::create_dir_all(&own);
            for file in sources.flat_map(|source| bytecode_files(&source)) {
                _ = symlink(file.path(), own.join(file.file_name()));
            }
        }
    }

    /// Python validates bytecode only by the source's size and time, which may be the same for
    /// different files on two machines. So this skips the sources that a machine has written.
    pub(crate) fn save(
        &self,
        roots: &Roots,
        overlays: &Overlays,
        metadata: &Metadata,
    ) -> io::Result<()> {
        let is_shared = |source: PathBuf| {
            !overlays.is_changed(&roots.outer_path(&source))
                && source.metadata().is_ok_and(|file| {
                    let is_view =
                        metadata.is_overlay(file.dev()) || metadata.is_shared_view(file.dev());
                    (is_view || !metadata.is_private(file.dev()))
                        && !metadata.was_modified((&file).into())
                })
        };
        for directory in &self.linked {
            let Some(target) = mirror(&self.writable, directory, roots) else { continue };
            for file in bytecode_files(&Path::new(BYTECODE).join(directory)) {
                let name = file.file_name();
                let source = pyc::source_in(&Path::new("/").join(directory), name.as_ref());
                if file.file_type()?.is_file()
                    && !target.join(&name).exists()
                    && source.and_then(|it| it.canonicalize().ok()).is_some_and(is_shared)
                {
                    fs::create_dir_all(&target)?;
                    fs::copy(file.path(), target.join(name))?;
                }
            }
        }
        Ok(())
    }
}

/// The directory in a shared tree for a program's source directory.
fn mirror(tree: &Path, directory: &Path, roots: &Roots) -> Option<PathBuf> {
    let origin = roots.origin(&Path::new("/").join(directory))?;
    Some(tree.join(origin.strip_prefix("/").ok().filter(|origin| stays_inside(origin))?))
}

fn bytecode_files(directory: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().as_encoded_bytes().ends_with(b".pyc"))
}

/// Whether a relative path never climbs above its starting point.
fn stays_inside(path: &Path) -> bool {
    let depth = path.components().try_fold(0_usize, |depth, component| match component {
        Component::ParentDir => depth.checked_sub(1),
        _ => Some(depth + 1),
    });
    depth.is_some()
}
