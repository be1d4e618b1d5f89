//! Keeps `.splitbrain` out of the user's repository.

use std::fs;
use std::path::Path;

/// If `path` is in a `.splitbrain` directory that exists, makes Git ignore that directory.
///
/// A lab directory has its own rules, because the learner commits the progress in `state.toml`.
pub fn ignore_in_git(path: &Path) {
    let Some(directory) = path.ancestors().find(|path| path.ends_with(".splitbrain")) else {
        return;
    };
    let rules = directory.join(".gitignore");
    if rules.symlink_metadata().is_err() && !directory.join("state.toml").exists() {
        _ = fs::write(rules, "*\n!/state.toml\n");
    }
}
