//! Lists the files that belong to a project.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use splitbrain_core::SharedSort;

/// Keeps a test in a huge directory from starting slowly. The shallowest files come first.
const ENTRIES_MAX: usize = 50_000;
/// These hold other people's files, or generated ones.
const SKIPPED: [&str; 10] = [
    ".git",
    ".splitbrain",
    ".cache",
    ".venv",
    "__pycache__",
    "node_modules",
    "site-packages",
    "target",
    "vendor",
    "venv",
];

/// Includes symlinks, but does not descend into them.
pub fn files_under(root: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut queue = VecDeque::from([root.to_owned()]);
    let mut seen = 0;

    while seen < ENTRIES_MAX
        && let Some(directory) = queue.pop_front()
    {
        for (path, is_directory) in entries(&directory) {
            seen += 1;
            if !is_directory {
                files.push(path);
            } else if !SKIPPED.iter().any(|name| path.ends_with(name)) {
                queue.push_back(path);
            }
        }
    }
    files
}

/// The paths in a directory, each with whether it is a directory too.
pub(super) fn entries(directory: &Path) -> Vec<(PathBuf, bool)> {
    let all = directory.read_dir().into_iter().flatten().flatten();
    let mut entries: Vec<_> =
        all.map(|entry| (entry.path(), entry.file_type().is_ok_and(|it| it.is_dir()))).collect();

    entries.shared_sort();
    entries
}
