//! Tells the user's own journals from those that arrived with someone else's lab.
//!
//! Anything in a lab can be forged by its author, so each journal is also written to the user's
//! cache. A journal runs without `--real` only if that copy starts with it.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use etcetera::BaseStrategy;
use splitbrain_core::Fingerprint;

use super::directory::{JOURNAL, Shift};
use super::journal::{Entry, Journal};
use crate::commands::lab::paths::replace;

/// Appends to a journal and to its copy.
pub(super) struct Recorder {
    pub(super) journal: Journal,
    /// The copy comes first, so that it is never behind.
    files: [File; 2],
}

impl Recorder {
    /// Rewrites both files, which drops a line that a killed process left incomplete.
    pub(super) fn open(shift: &Shift, journal: Journal) -> Result<Self> {
        let copy = replace(&cache(shift)?.join(JOURNAL), &journal.text)?;
        let original = replace(&shift.directory.join(JOURNAL), &journal.text)?;
        Ok(Self { journal, files: [copy, original] })
    }

    pub(super) fn append(&mut self, entry: Entry) -> Result<()> {
        let line = self.journal.push(entry)?;
        for file in &mut self.files {
            let written = file.write_all(line.as_bytes()).and_then(|()| file.sync_data());
            written.context("failed to save your last action in the journal")?;
        }
        Ok(())
    }
}

/// Accepts the journal as it is now.
pub(super) fn grant(shift: &Shift) -> Result<()> {
    if shift.is_started() && trusted_journal(shift).is_err() {
        replace(&cache(shift)?.join(JOURNAL), &shift.journal()?.text)?;
    }
    Ok(())
}

pub(super) fn trusted_journal(shift: &Shift) -> Result<Journal> {
    let journal = shift.journal()?;
    let copy = fs::read(cache(shift)?.join(JOURNAL)).unwrap_or_default();
    ensure!(
        copy.starts_with(journal.text.as_bytes()),
        "{} was edited, or recorded somewhere else\n\
         Its shell commands and code are not sandboxed, so they can access your files.\n\
         If you trust it, add --real, as in '{} --real'.",
        shift.home().join(JOURNAL).display(),
        shift.command(if journal.assistance().is_some() { "check" } else { "watch" })
    );
    Ok(journal)
}

/// A private directory for this shift, outside the lab.
pub(super) fn cache(shift: &Shift) -> Result<PathBuf> {
    let base = etcetera::choose_base_strategy()
        .context("could not find your home directory; set HOME or XDG_CACHE_HOME")?;
    let lab = Fingerprint::of(&shift.root.canonicalize()?.to_string_lossy()).0;
    let directory = base.cache_dir().join(format!("splitbrain/shifts/{lab:016x}-{}", shift.seed));
    fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory).with_context(|| {
        format!("failed to create {}; set XDG_CACHE_HOME to another directory", directory.display())
    })?;
    Ok(directory)
}
