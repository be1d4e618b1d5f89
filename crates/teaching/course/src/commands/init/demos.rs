//! Writes the demos that the guide runs, for readers who don't have a clone.
//!
//! The files get the same paths as in the repository, so the guide's commands work in both places.

use std::path::Path;

use anyhow::{Result, ensure};

use crate::commands::lab::paths;
use crate::commands::say;

const DIRECTORY: &str = "demos/clusters";

/// The path as the repository spells it, if it is within the demos.
pub(crate) fn at(path: &Path) -> Option<&Path> {
    Some(path.strip_prefix(".").unwrap_or(path)).filter(|it| it.starts_with(DIRECTORY))
}

/// Writes the missing files of one demo, or of all of them.
pub(crate) fn init(directory: &Path) -> Result<u8> {
    let files =
        || splitbrain_sources::paths().filter(|path| Path::new(path).starts_with(directory));
    let tests = files().filter(|path| path.ends_with("/system.toml"));
    let commands = Vec::from_iter(tests.map(|path| format!("  splitbrain sim {path}\n"))).concat();
    let name = directory.display();
    ensure!(
        !commands.is_empty(),
        "{name} is not a demo; get them all with 'splitbrain init {DIRECTORY}'"
    );
    let done = if directory.exists() { "Added any missing files to" } else { "Created" };
    for path in files().filter(|path| !Path::new(path).exists()) {
        paths::write(Path::new(path), splitbrain_sources::text(path).unwrap_or_default())?;
    }
    say(&format!("{done} {name}. To try it, run:\n\n{commands}"))?;
    Ok(0)
}
