//! The folders in which compiled things are kept, and how they are kept clean.
//!
//! RULES       1. Nothing is written under its final name: it is renamed when it is complete. So a
//!                full disk or a killed process leaves only temporary names behind.
//!             2. To use what is there, the folder need not be writable.
//!             3. What belongs to another version of splitbrain or of the compiler is removed when
//!                it has not been used for a day. So two versions can be used side by side.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result};
use tempfile::TempDir;

/// The file whose time says when its folder was last used.
const USED: &str = "used";
const KEPT_FOR: Duration = Duration::from_secs(24 * 60 * 60);
/// How often a process asks whether another one has finished.
const PACE: Duration = Duration::from_millis(50);

/// The folder of this version of splitbrain in the user's cache. It may not exist yet.
pub(crate) fn of_this_version() -> Result<PathBuf> {
    let caches = etcetera::choose_base_strategy()
        .context("could not find your home directory; set HOME or XDG_CACHE_HOME")?;
    let caches = etcetera::BaseStrategy::cache_dir(&caches).join("splitbrain");
    Ok(caches.join(format!("{}-{}", env!("CARGO_PKG_VERSION"), splitbrain_sources::fingerprint())))
}

/// The text for an error while something is written into a cache.
pub(crate) fn unwritable(folder: &Path) -> String {
    format!(
        "failed to write {} (free up disk space, or set XDG_CACHE_HOME to another directory)",
        folder.display()
    )
}

/// A hash of the library's sources and of these texts (FNV-1a). It need not resist forgery.
pub(crate) fn hash<'a>(texts: impl IntoIterator<Item = &'a str>) -> String {
    let mut hash = splitbrain_sources::library_fingerprint();
    for text in texts {
        for byte in text.bytes().chain([0xff]) {
            hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01B3);
        }
    }
    format!("{hash:016x}")
}

/// Notes that a folder is in use, if it exists and is writable.
pub(crate) fn note_use(folder: &Path) {
    let _ = File::create(folder.join(USED));
}

/// Removes the folders beside `kept` whose names fit, if nobody has used them for a day.
#[expect(clippy::disallowed_methods, reason = "the age of a cache affects no result")]
pub(crate) fn remove_unused(kept: &Path, fits: fn(&str) -> bool) {
    let Some(Ok(entries)) = kept.parent().map(fs::read_dir) else { return };
    let now = SystemTime::now();
    for entry in entries.flatten() {
        let path = entry.path();
        let written = |path: &Path| path.symlink_metadata().and_then(|it| it.modified());
        let used = written(&path.join(USED)).or_else(|_| written(&path));
        let is_old = used.is_ok_and(|at| now.duration_since(at).is_ok_and(|age| age > KEPT_FOR));
        if is_old && path != kept && entry.file_name().to_str().is_some_and(fits) {
            let _ = fs::remove_dir_all(path);
        }
    }
}

/// Waits until no other process holds this lock; `None` if the user stops the wait. The lock ends
/// with the file, or with this process.
#[expect(clippy::disallowed_methods, reason = "another process works in the meantime")]
pub(crate) fn lock(file: &Path, stop: &AtomicBool) -> io::Result<Option<File>> {
    let file = File::create(file)?;
    while !stop.load(Ordering::Relaxed) {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => std::thread::sleep(PACE),
            // Some file systems have no locks. Two processes may then do the same work.
            Ok(()) | Err(TryLockError::Error(_)) => return Ok(Some(file)),
        }
    }
    Ok(None)
}

/// A temporary directory whose name starts like `path`, so that [`remove_unused`] recognizes it.
pub(crate) fn temporary(path: &Path) -> io::Result<TempDir> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent)?;

    TempDir::with_prefix_in(path.file_name().unwrap_or_default(), parent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "the files are made to look old")]
    fn only_old_folders_with_a_fitting_name_are_removed() {
        let all = TempDir::new().unwrap();
        let long_ago = SystemTime::now() - 2 * KEPT_FOR;
        for name in ["v-kept", "v-old", "v-old-unmarked", "v-used", "other"] {
            let folder = all.path().join(name);
            fs::create_dir(&folder).unwrap();
            if name != "v-old-unmarked" {
                File::create(folder.join(USED)).unwrap().set_modified(long_ago).unwrap();
            }
            File::open(folder).unwrap().set_modified(long_ago).unwrap();
        }
        note_use(&all.path().join("v-used"));
        remove_unused(&all.path().join("v-kept"), |name| name.starts_with("v-"));
        let is_left = |name: &str| all.path().join(name).exists();
        assert!(is_left("v-kept") && is_left("v-used") && is_left("other"));
        assert!(!is_left("v-old") && !is_left("v-old-unmarked"));
    }

    #[test]
    fn a_wait_for_a_lock_can_be_stopped() {
        let folder = TempDir::new().unwrap();
        let (file, stop) = (folder.path().join("lock"), AtomicBool::new(false));
        let held = lock(&file, &stop).unwrap().unwrap();
        assert!(matches!(File::open(&file).unwrap().try_lock(), Err(TryLockError::WouldBlock)));
        assert!(lock(&file, &AtomicBool::new(true)).unwrap().is_none());
        drop(held);
        assert!(lock(&file, &stop).unwrap().is_some());
    }
}
