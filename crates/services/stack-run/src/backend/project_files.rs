//! Detects files in the project directory that change during a real-time run.
//!
//! Real processes have no private file system, so such files carry state from one run to the next.
//! Comparing two listings shows which files changed, but not who changed them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// A listing covers this many entries, nearest to the top first, so that it takes milliseconds.
const ENTRIES_MAX: usize = 2_000;
const REPORTS_MAX: usize = 20;
/// Dependencies, caches and the files of tools.
const IGNORED: [&str; 9] = [
    ".git",
    ".idea",
    ".splitbrain",
    ".venv",
    "__pycache__",
    "node_modules",
    "target",
    "vendor",
    "venv",
];

/// Each file's modification time and size.
pub type Listing = BTreeMap<PathBuf, (SystemTime, u64)>;

pub(super) struct ProjectFiles<'a> {
    root: &'a Path,
    /// The parent of all `{data}` directories, which is in the project if `TMPDIR` is.
    disks: &'a Path,
    initial: Listing,
    started: SystemTime,
    reported: BTreeSet<PathBuf>,
}

impl<'a> ProjectFiles<'a> {
    pub(super) fn new(root: &'a Path, disks: &'a Path) -> Self {
        let (initial, started) = (list_files(root, disks, ENTRIES_MAX), SystemTime::now());
        Self { root, disks, initial, started, reported: BTreeSet::new() }
    }

    /// The files that were created, modified or removed. Each is reported once.
    pub(super) fn changes(&mut self) -> Vec<PathBuf> {
        // In a large project, two listings may end at different files.
        let written =
            list_files(self.root, self.disks, ENTRIES_MAX).into_iter().filter(|(path, now)| {
                self.initial.get(path).map_or(now.0 >= self.started, |before| before != now)
            });
        let removed = self.initial.keys().filter(|path| !path.exists()).cloned();
        let changed = written.map(|(path, _)| path).chain(removed);
        changed
            .filter(|it| self.reported.len() < REPORTS_MAX && self.reported.insert(it.clone()))
            .collect()
    }
}

/// Looks at no more than `limit` entries, and skips the directory `disks`.
pub fn list_files(root: &Path, disks: &Path, limit: usize) -> Listing {
    let identity = |file: &fs::Metadata| (file.dev(), file.ino());
    let our_output =
        ["/dev/stdout", "/dev/stderr"].map(|it| Some(identity(&fs::metadata(it).ok()?)));
    let (mut listing, mut queue, mut left) = (Listing::new(), VecDeque::new(), limit);
    queue.push_back(root.to_owned());
    while let Some(directory) = queue.pop_front().filter(|_| left > 0) {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten().take(left) {
            left -= 1;
            let (path, Ok(file)) = (entry.path(), entry.metadata()) else { continue };
            if file.is_dir() && path != disks && !IGNORED.iter().any(|it| path.ends_with(it)) {
                queue.push_back(path);
            } else if file.is_file() && !our_output.contains(&Some(identity(&file))) {
                listing.extend(file.modified().ok().map(|time| (path, (time, file.len()))));
            }
        }
    }
    listing
}
