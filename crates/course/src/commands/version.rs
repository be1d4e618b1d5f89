//! Which version of a learner's program has won a medal.

use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use splitbrain_core::{Fingerprint, SharedSort};

/// A hash of the Rust files in the folder of an exercise: the program and its modules. It is the
/// same in each clone of the lab folder.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Version(String);

impl Version {
    /// The version that is in this folder now.
    pub(super) fn of(folder: &Path) -> Self {
        let mut files = Vec::new();
        list(folder, &mut files);
        files.shared_sort();
        let texts: Vec<String> = files.iter().flat_map(fs::read_to_string).collect();
        Self(format!("{:016x}", Fingerprint::of(&texts).0))
    }
}

/// Adds the Rust files below a folder, except the hidden ones of editors.
fn list(folder: &Path, files: &mut Vec<PathBuf>) {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    for entry in entries.filter(|it| !it.file_name().to_string_lossy().starts_with('.')) {
        let path = entry.path();
        if entry.file_type().is_ok_and(|it| it.is_dir()) {
            list(&path, files);
        } else if path.extension().is_some_and(|it| it == "rs") {
            files.push(path);
        }
    }
}
