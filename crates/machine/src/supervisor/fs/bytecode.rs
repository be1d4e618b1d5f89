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
use super::overlay::Overlays;
use crate::pyc;
use crate::wire::BYTECODE;

pub(crate) struct Bytecode {
    shared: PathBuf,
    /// The source directories whose bytecode has been linked, without the leading slash.
    linked: BTreeSet<PathBuf>,
}

impl Bytecode {
    pub(crate) const fn new(shared: PathBuf) -> Self {
        Self { shared, linked: BTreeSet::new() }
    }

    pub(crate) fn on_stat(&mut self, path: &Path) {
        if path.as_os_str().as_encoded_bytes().ends_with(b".py")
            && let Some(directory) = path.parent().and_then(|parent| parent.strip_prefix("/").ok())
            && stays_inside(directory)
            && self.linked.insert(directory.into())
        {
            let own = Path::new(BYTECODE).join(directory);
            let sources = [self.shared.join(directory), path.with_file_name("__pycache__")];
            // The first link with a name wins. If there is none, Python compiles the source.
            _ = fs::create_dir_all(&own);
            for file in sources.iter().flat_map(|source| bytecode_files(source)) {
                _ = symlink(file.path(), own.join(file.file_name()));
            }
        }
    }

    /// Python validates bytecode only by the source's size and time, which may be the same for
    /// different files on two machines. So this skips the sources that a machine has written.
    pub(crate) fn save(&self, overlays: &Overlays, metadata: &Metadata) -> io::Result<()> {
        let is_shared = |source: PathBuf| {
            !overlays.is_changed(&source)
                && source.metadata().is_ok_and(|file| {
                    (metadata.is_overlay(file.dev()) || !metadata.is_private(file.dev()))
                        && !metadata.was_modified((&file).into())
                })
        };
        let shared = overlays.host_path(&self.shared);
        for directory in &self.linked {
            for file in bytecode_files(&Path::new(BYTECODE).join(directory)) {
                let (name, target) = (file.file_name(), shared.join(directory));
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
