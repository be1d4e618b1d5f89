//! Replaces modules in the learner's store, and backs up the previous version.
//!
//! The learner's files are never deleted or overwritten. They move to a new directory in `kept/`,
//! which git tracks.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::{paths, repairs};
use crate::project::{Files, STORE, project};

/// The folder for replaced files, in the lab folder.
pub(crate) const KEPT: &str = "kept";

/// Replaces these files and folders of the package. Returns the folder that has the old ones,
/// relative to the lab folder. `why` is a part of its name.
pub(crate) fn swap(root: &Path, paths: &[String], new: &Files, why: &str) -> Result<PathBuf> {
    let kept = unused_directory(root, why)?;
    let package = root.join(STORE);
    let written = move_all(&package, &root.join(&kept), paths).and_then(|()| {
        new.iter().try_for_each(|(file, text)| paths::write(&package.join(file), text))
    });
    written.with_context(|| format!("look for your files in {STORE} and {}", kept.display()))?;
    project().steps().for_each(|step| repairs::forget(root, step));
    Ok(kept)
}

/// The next directory for a backup, relative to the lab. `why` is a part of its name.
pub(crate) fn unused_directory(root: &Path, why: &str) -> Result<PathBuf> {
    let first = fs::read_dir(root.join(KEPT)).map_or(0, Iterator::count) + 1;
    let mut names = (first..).map(|number| Path::new(KEPT).join(format!("{number}-before-{why}")));

    names.find(|name| !root.join(name).exists()).context("failed to find an unused backup number")
}

/// Moves those of the paths that exist from one folder to another.
pub(crate) fn move_all(from: &Path, to: &Path, paths: &[String]) -> Result<()> {
    fs::create_dir_all(to).with_context(|| format!("failed to create {}", to.display()))?;
    for (old, new) in paths.iter().map(|path| (from.join(path), to.join(path))) {
        if old.symlink_metadata().is_ok() {
            fs::create_dir_all(new.parent().unwrap_or(to))
                .and_then(|()| fs::rename(&old, new))
                .with_context(|| format!("failed to move {}", old.display()))?;
        }
    }
    Ok(())
}
