//! Caches the grades of store steps that earned every medal, so that an export can reuse them.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use splitbrain_search::grade::{Graded, Medal, Standing};

use super::scratch::Desk;
use crate::commands::lab::paths;
use crate::commands::lab::snapshot::{Snapshot, Version};

/// The versions of splitbrain and of the store that a grade is valid for.
type Key = (String, Version);

/// Saves the grade if it has every medal, and forgets the saved one if it has missed any.
pub(crate) fn save(root: &Path, store: &Snapshot, graded: &Graded) -> Result<()> {
    let file = file(root, &graded.exercise)?;
    if graded.standing(Medal::Proven) == Standing::Won {
        paths::write(&file, serde_json::to_string(&(key(store), graded))?)?;
    } else if graded.problem().is_some() {
        _ = fs::remove_file(file);
    }
    Ok(())
}

pub(crate) fn load(root: &Path, store: &Snapshot, step: &str) -> Option<Graded> {
    let text = fs::read_to_string(file(root, step).ok()?).ok()?;
    let (saved, graded): (Key, Graded) = serde_json::from_str(&text).ok()?;
    (saved == key(store)).then_some(graded)
}

fn key(store: &Snapshot) -> Key {
    (splitbrain_sources::fingerprint(), store.version())
}

fn file(root: &Path, step: &str) -> Result<PathBuf> {
    Ok(Desk::of(root)?.programs.join(format!("{step}.grade.json")))
}
