//! Keeps a few directories in the user's cache between commands.
//!
//! Commands share the cache without locks. An entry appears through a rename, and a reader compares
//! its copy with the entry's checksums. If the entry is damaged, or is evicted during the copy,
//! the reader sees a miss. Copies are hard links, so callers must not change the files.

use std::cmp::Reverse;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io};

use etcetera::BaseStrategy;
use splitbrain_machine::folders::{checksum, link, tree};
use tempfile::TempDir;

/// Setting this variable to anything but `0` turns the caches off.
const OFF_SWITCH: &str = "SPLITBRAIN_NO_SETUP_CACHE";

// The contents of an entry.
const FILES: &str = "files";
const MANIFEST: &str = "manifest";
const LAST_USED: &str = "used";
const SIZE: &str = "size";

pub(crate) struct DiskCache {
    directory: PathBuf,
    entries_max: usize,
    /// The limit for all entries together.
    bytes_max: u64,
}

impl DiskCache {
    pub(super) fn of_presets() -> Option<Self> {
        Some(Self { directory: location("disks")?, entries_max: 8, bytes_max: 1 << 30 })
    }

    pub(crate) fn of_setups() -> Option<Self> {
        Some(Self { directory: location("setups")?, entries_max: 64, bytes_max: 2 << 30 })
    }

    pub(crate) fn of_tests() -> Option<Self> {
        Some(Self { directory: location("tests")?, entries_max: 64, bytes_max: 256 << 20 })
    }

    pub(crate) fn contains(&self, key: u64) -> bool {
        self.entry(key).exists()
    }

    /// Where an entry's files are. Unlike a copy, they may be damaged or disappear.
    pub(crate) fn path(&self, key: u64) -> PathBuf {
        self.entry(key).join(FILES)
    }

    /// Copies an entry to a new directory. Returns false if it is missing or damaged.
    pub(crate) fn restore(&self, key: u64, target: &Path) -> bool {
        let entry = self.entry(key);
        let Ok(expected) = fs::read_to_string(entry.join(MANIFEST)) else { return false };
        let copied = link(&entry.join(FILES), target).and_then(|()| manifest(target));
        let is_intact = copied.is_ok_and(|found| found == expected);
        if is_intact {
            _ = fs::write(entry.join(LAST_USED), "\n");
        } else {
            _ = fs::remove_dir_all(target);
        }
        is_intact
    }

    /// Adds or replaces an entry.
    pub(crate) fn store(&self, key: u64, source: &Path) -> io::Result<()> {
        let filled = fill(&self.directory, source, self.bytes_max / 2);
        self.remove(key);

        // The rename fails if another command has just stored the same entry.
        let stored = filled.map(|new| _ = fs::rename(new.path(), self.entry(key)));
        self.evict();
        stored
    }

    pub(crate) fn remove(&self, key: u64) {
        _ = fs::remove_dir_all(self.entry(key));
    }

    /// Removes the least recently used entries, including those that a killed command left behind.
    fn evict(&self) {
        let entries = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        let mut entries = Vec::from_iter(entries.map(|entry| entry.path()));
        entries.sort_by_cached_key(|entry| {
            Reverse(entry.join(LAST_USED).metadata().and_then(|file| file.modified()).ok())
        });
        let mut total = 0_u64;
        for (index, entry) in entries.iter().enumerate() {
            let size = fs::read_to_string(entry.join(SIZE)).ok().and_then(|it| it.parse().ok());
            total = total.saturating_add(size.unwrap_or(0));
            if index >= self.entries_max || total > self.bytes_max {
                _ = fs::remove_dir_all(entry);
            }
        }
    }

    fn entry(&self, key: u64) -> PathBuf {
        self.directory.join(format!("{key:016x}"))
    }
}

/// Identifies the version of an installed file, even if it has been installed again.
pub(crate) fn file_version(path: &Path) -> Option<(PathBuf, u64)> {
    Some((path.canonicalize().ok()?, checksum(path).ok()?))
}

/// The checksum of this program. It is large, so the result is kept for as long as the file is.
pub(crate) fn own_version() -> Option<u64> {
    static VERSION: OnceLock<Option<u64>> = OnceLock::new();
    *VERSION.get_or_init(|| {
        let program = std::env::current_exe().ok()?;
        let file = program.metadata().ok()?;
        let stamp =
            format!("{} {} {} {}:", file.ino(), file.len(), file.ctime(), file.ctime_nsec());
        let memo = location("program")?;
        let text = fs::read_to_string(&memo).unwrap_or_default();
        let known =
            text.strip_prefix(&stamp).and_then(|rest| rest.strip_suffix('\n')?.parse().ok());
        known.or_else(|| {
            let version = checksum(&program).ok()?;
            _ = fs::write(memo, format!("{stamp}{version}\n"));
            Some(version)
        })
    })
}

fn location(name: &str) -> Option<PathBuf> {
    let is_on = std::env::var_os(OFF_SWITCH).is_none_or(|it| it.is_empty() || it == "0");
    let base = etcetera::choose_base_strategy().ok().filter(|_| is_on)?;
    Some(base.cache_dir().join("splitbrain").join(name))
}

/// Prepares an entry in a temporary directory of the cache.
fn fill(cache: &Path, source: &Path, bytes_max: u64) -> io::Result<TempDir> {
    let bytes = tree(source)?.iter().map(|(_, file)| file.len()).sum::<u64>();
    if bytes > bytes_max {
        return Err(io::Error::other(format!("it is larger than {} MiB", bytes_max >> 20)));
    }

    let write = || -> io::Result<TempDir> {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(cache)?;
        let private = fs::Permissions::from_mode(0o700);
        let temporary =
            tempfile::Builder::new().prefix("new-").permissions(private).tempdir_in(cache)?;

        let entry = temporary.path();
        fs::write(entry.join(LAST_USED), "\n")?;
        fs::write(entry.join(SIZE), bytes.to_string())?;
        link(source, &entry.join(FILES))?;
        fs::write(entry.join(MANIFEST), manifest(source)?)?;
        Ok(temporary)
    };

    let cache = cache.display();
    write().map_err(|why| io::Error::other(format!("failed to write to {cache}: {why}")))
}

/// Lists the mode, checksum and name of everything in a directory, and the targets of symlinks.
fn manifest(directory: &Path) -> io::Result<String> {
    let lines = tree(directory)?.into_iter().map(|(path, file)| {
        let name = path.strip_prefix(directory).unwrap_or(&path).display();
        let checksum = if file.is_file() { checksum(&path)? } else { 0 };
        let target = if file.is_symlink() { fs::read_link(&path)? } else { PathBuf::new() };
        Ok(format!("{:o} {checksum:x} {name} {}\n", file.mode(), target.display()))
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn the_cache_stays_within_its_size_limit() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let cache = DiskCache { directory: root.join("cache"), entries_max: 9, bytes_max: 100 };
        let store = |key: u64, bytes: usize| {
            let source = root.join(key.to_string());
            fs::create_dir_all(&source).unwrap();
            fs::write(source.join("file"), vec![0; bytes]).unwrap();
            cache.store(key, &source)
        };
        store(0, 40).unwrap();
        store(1, 40).unwrap();
        let used = fs::File::create(cache.entry(1).join(LAST_USED)).unwrap();
        used.set_modified(SystemTime::UNIX_EPOCH).unwrap();
        store(2, 40).unwrap();
        store(3, 51).unwrap_err();
        assert_eq!([0, 1, 2, 3].map(|key| cache.contains(key)), [true, false, true, false]);
    }
}
