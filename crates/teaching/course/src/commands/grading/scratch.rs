//! The folders in which exercises are compiled and graded.
//!
//! PROBLEM     A lab folder that cannot be written to, because it is on a read-only disk or belongs
//!             to somebody else, should still give a verdict.
//! IDEA        Programs, reports and failing runs go into the lab folder if that is possible, and
//!             otherwise into a temporary folder. The temporary folder is removed at the end.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, Result};
use splitbrain_search::runs::RUNS;
use tempfile::TempDir;

/// The folder for programs in a lab folder. An editor that builds in `target` does not block it.
const TARGET: &str = "target/splitbrain";

/// The folders for everything that grading leaves behind.
pub(crate) struct Desk {
    /// The folder for compiled programs and their reports.
    pub(crate) programs: PathBuf,
    /// The folder for failing runs, relative to the lab folder or absolute.
    pub(crate) runs: PathBuf,
}

impl Desk {
    /// The folders for the lab in `root`.
    pub(crate) fn of(root: &Path) -> Result<Self> {
        let programs = root.join(TARGET);
        let programs = if can_write(&programs) { programs } else { temporary()?.join("programs") };
        let runs =
            if can_write(&root.join(RUNS)) { RUNS.into() } else { temporary()?.join("runs") };
        fs::create_dir_all(&programs)
            .with_context(|| format!("failed to create {}", programs.display()))?;
        Ok(Self { programs, runs })
    }
}

/// Whether files can be written in this folder, which is created if necessary.
fn can_write(folder: &Path) -> bool {
    let probe = folder.join(".probe");
    let written = fs::create_dir_all(folder).and_then(|()| fs::write(&probe, ""));
    written.and_then(|()| fs::remove_file(&probe)).is_ok()
}

static TEMPORARY: Mutex<Option<TempDir>> = Mutex::new(None);

/// The temporary directory of this process. Nobody else can read it or has created it.
fn temporary() -> Result<PathBuf> {
    let mut temporary = TEMPORARY.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(directory) = &*temporary {
        return Ok(directory.path().into());
    }

    let directory = tempfile::Builder::new()
        .prefix("splitbrain-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .context("failed to create a temporary directory")?;
    Ok(temporary.insert(directory).path().into())
}

/// Removes the temporary directory, if there is one.
pub(crate) fn clear() {
    TEMPORARY.lock().unwrap_or_else(PoisonError::into_inner).take();
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file in place of a folder stands for a folder that cannot be written to: the superuser may
    /// write everywhere else.
    #[test]
    fn without_a_folder_to_write_to_there_is_a_temporary_one() {
        let temporary = tempfile::tempdir().unwrap();
        let lab = temporary.path().to_owned();
        let usual = Desk::of(&lab).unwrap();
        assert_eq!((usual.programs, usual.runs), (lab.join(TARGET), RUNS.into()));
        fs::remove_dir_all(lab.join("target")).unwrap();
        fs::write(lab.join("target"), "").unwrap();
        let other = Desk::of(&lab).unwrap();
        assert!(!other.programs.starts_with(&lab) && other.programs.is_dir());
        assert_eq!(other.runs, PathBuf::from(RUNS));
        clear();
        assert!(!other.programs.exists());
    }
}
