//! Keeps cached Python bytecode valid after a checkout has given its sources new times.
//!
//! The tree of bytecode mirrors the paths of the sources. Each source is an input of the setup, so
//! the result is the same as if the setup had compiled it again.

use std::io;
use std::path::{Path, PathBuf};

use splitbrain_machine::{folders, pyc};

/// The relative paths of the files that have the modification time of their source. The others
/// have a simulated time, which a checkout does not change.
pub(super) fn current_files(tree: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for (path, _) in folders::tree(tree).unwrap_or_default() {
        if let Ok(name) = path.strip_prefix(tree)
            && source_of(name).is_some_and(|source| pyc::is_current(&path, &source))
        {
            files.push(name.to_owned());
        }
    }
    files
}

pub(super) fn refresh(tree: &Path, names: &[PathBuf]) -> io::Result<()> {
    for name in names {
        let path = tree.join(name);
        if let Some(source) = source_of(name)
            && !pyc::is_current(&path, &source)
        {
            pyc::refresh(&path, &source)?;
        }
    }
    Ok(())
}

fn source_of(name: &Path) -> Option<PathBuf> {
    pyc::source_in(&Path::new("/").join(name.parent()?), name)
}
