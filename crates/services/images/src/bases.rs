//! Keeps the result of an image's first layers, so that a rebuild only unpacks the layers after
//! them.
//!
//! A base shares its files with the images through hard links. That is safe because the unpacker
//! removes a file before it writes one.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::Result;
use sha2::{Digest, Sha256};
use walkdir::WalkDir;

use crate::archive::Archive;
use crate::unpack::{BYTES_MAX, Progress, Unpacker};

// The contents of a cache entry. Using an entry updates the time of its size.
pub(crate) const ROOT: &str = "root";
pub(crate) const SIZE: &str = "size";
const PROGRESS: &str = "progress.json";

/// A new base costs a link for each file, so the layers since the last one must add this much.
const NEW_FILES_MIN: u64 = 2_000;
const NEW_BYTES_MIN: u64 = 50 << 20;

pub(crate) struct Base {
    pub(crate) layers: usize,
    progress: Progress,
    /// Keeps other commands from evicting it.
    _lock: File,
}

/// Fills the empty directory `root`, and returns the size of the image's files. `saves_bases` is
/// for an image that is likely to be rebuilt.
pub(crate) fn unpack(
    archive: &Archive,
    root: &Path,
    (cache, scratch): (&Path, &Path),
    saves_bases: bool,
) -> Result<u64> {
    let digests = archive.description.layer_digests();
    let entry = |count: usize| entry_for(cache, &digests[..count]);

    let mut unpacker = Unpacker::new(root, BYTES_MAX);
    let base = longest(cache, digests);
    let first = base.as_ref().map_or(0, |base| base.layers);
    if let Some(base) = &base {
        link_tree(&entry(first).join(ROOT), root)?;
        unpacker.progress = base.progress.clone();
    }

    let mut saved = unpacker.progress.clone();
    for position in first..digests.len() {
        unpacker.unpack_layer(archive, position)?;

        let Progress { files, bytes, .. } = unpacker.progress;
        let has_grown =
            files >= saved.files + NEW_FILES_MIN || bytes >= saved.bytes + NEW_BYTES_MIN;
        // The layers that follow a known base are those that change with each edit.
        let may_last = first == 0 || bytes >= saved.bytes + NEW_BYTES_MIN;
        if saves_bases && has_grown && may_last && position + 1 < digests.len() {
            saved = unpacker.progress.clone();
            // A base only saves time, and another command may just have saved the same one.
            _ = save(root, &saved, &scratch.join(position.to_string()), &entry(position + 1));
        }
    }
    Ok(unpacker.progress.bytes)
}

fn entry_for(cache: &Path, digests: &[String]) -> PathBuf {
    cache.join(format!("base-{}", hex::encode(Sha256::digest(digests.join(" ")))))
}

/// The base with the most of these layers.
pub(crate) fn longest(cache: &Path, digests: &[String]) -> Option<Base> {
    (1..=digests.len()).rev().find_map(|layers| {
        let entry = entry_for(cache, &digests[..layers]);
        let lock = File::options().append(true).open(entry.join(SIZE)).ok()?;
        lock.lock_shared().ok()?;
        lock.set_modified(std::time::SystemTime::now()).ok()?;

        let progress = serde_json::from_slice(&fs::read(entry.join(PROGRESS)).ok()?).ok()?;
        Some(Base { layers, progress, _lock: lock })
    })
}

fn save(root: &Path, progress: &Progress, staging: &Path, entry: &Path) -> Result<()> {
    fs::create_dir_all(staging.join(ROOT))?;
    link_tree(root, &staging.join(ROOT))?;
    fs::write(staging.join(PROGRESS), serde_json::to_vec(progress)?)?;

    // Its bytes are counted with the images that share them.
    fs::write(staging.join(SIZE), "0")?;
    Ok(fs::rename(staging, entry)?)
}

/// Fills the empty directory `to`.
fn link_tree(from: &Path, to: &Path) -> Result<()> {
    for entry in WalkDir::new(from) {
        let entry = entry?;
        let copy = to.join(entry.path().strip_prefix(from)?);

        if entry.file_type().is_dir() {
            fs::create_dir_all(&copy)?;
            fs::set_permissions(&copy, entry.metadata()?.permissions())?;
        } else if entry.file_type().is_symlink() {
            std::os::unix::fs::symlink(fs::read_link(entry.path())?, &copy)?;
        } else if fs::hard_link(entry.path(), &copy).is_err() {
            // Some file systems have no links, or only allow a few for each file.
            fs::copy(entry.path(), &copy)?;
            File::open(&copy)?.set_modified(entry.metadata()?.modified()?)?;
        }
    }
    Ok(())
}
