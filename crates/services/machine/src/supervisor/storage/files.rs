//! Follows the plain files in the shared storage, so that race trials can compare them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::stores::ROOT;
use crate::folders::{checksum, tree};
use crate::shared_files::{FileChange, FileContents};
use crate::sqlite::{self, JOURNAL, WAL};
use crate::storage::Store;

/// Of a larger file, only the size and a checksum are compared.
const TEXT_BYTES_MAX: u64 = 1 << 20;
/// These belong to a database or to the runtime, and never hold an application's own data.
const INTERNAL_SUFFIXES: [&str; 5] = [WAL, JOURNAL, "-shm", ".pid", ".pyc"];

pub(super) struct Files {
    /// The entries that the stores had at their top in the beginning.
    groups: BTreeSet<PathBuf>,
    originals: BTreeMap<PathBuf, Option<FileContents>>,
    /// The files that may have changed since the last report.
    stale: BTreeSet<PathBuf>,
}

pub(crate) fn is_data_file(path: &Path) -> bool {
    let name = path.to_string_lossy();
    !INTERNAL_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
}

impl Files {
    pub(super) fn new(stores: &[Store]) -> Self {
        let listings = stores.iter().flat_map(|it| fs::read_dir(Path::new(ROOT).join(&it.name)));
        let groups = listings.flatten().flatten().map(|entry| entry.path()).collect();

        Self { groups, originals: BTreeMap::new(), stale: BTreeSet::new() }
    }

    pub(super) fn before_change(&mut self, path: &Path) {
        if is_data_file(path) {
            self.originals.entry(path.into()).or_insert_with(|| contents(path));
            self.stale.insert(path.into());
        }
    }

    /// Renaming a directory moves all of its files.
    pub(super) fn before_rename(&mut self, from: &Path, to: &Path) {
        self.before_change(from);
        self.before_change(to);
        if !fs::symlink_metadata(from).is_ok_and(|file| file.is_dir()) {
            return;
        }

        for (path, _) in tree(from).unwrap_or_default() {
            self.before_change(&path);
            if let Ok(inside) = path.strip_prefix(from) {
                self.before_change(&to.join(inside));
            }
        }
    }

    pub(super) fn take_changes(&mut self) -> Vec<FileChange> {
        let mut changes = Vec::new();
        for path in std::mem::take(&mut self.stale) {
            let Ok(place) = path.strip_prefix(ROOT) else { continue };
            // A directory with files only counts through those.
            let current = contents(&path);
            if current.is_none() && path.is_dir() {
                continue;
            }

            let top = PathBuf::from_iter(place.iter().take(2));
            let is_old = self.groups.contains(&Path::new(ROOT).join(&top));

            changes.push(FileChange {
                place: place.into(),
                group: if is_old { top } else { place.iter().take(1).collect() },
                original: self.originals[&path].clone(),
                current,
            });
        }
        changes
    }
}

/// Returns `None` for anything but a plain file or an empty directory. A SQLite database is
/// compared by its rows.
fn contents(path: &Path) -> Option<FileContents> {
    let file = fs::symlink_metadata(path).ok()?;
    if file.is_dir() {
        return fs::read_dir(path).ok()?.next().is_none().then_some(FileContents::EmptyDirectory);
    }
    if !file.is_file() || sqlite::has_header(path) {
        return None;
    }

    let text = (file.len() <= TEXT_BYTES_MAX).then(|| fs::read_to_string(path).ok()).flatten();
    Some(match text {
        Some(text) => FileContents::Text(text),
        None => FileContents::Other { bytes: file.len(), checksum: checksum(path).ok()? },
    })
}
