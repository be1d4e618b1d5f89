//! Caches the grades that have every medal, so that a report need not repeat their runs.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use splitbrain_search::grade::{Graded, Medal, Standing};

use super::scratch::Desk;
use crate::commands::lab::paths;
use crate::commands::lab::snapshot::{Snapshot, Version};

/// What a grade is valid for: the version of splitbrain, and the program with its manifest.
type Key = (String, Version, String);

/// Saves the grade if it has every medal, and forgets the saved one if it has missed any.
pub(crate) fn save(root: &Path, program: &Snapshot, graded: &Graded) -> Result<()> {
    let file = file(root, &graded.exercise)?;
    if graded.standing(Medal::Proven) == Standing::Won {
        paths::write(&file, serde_json::to_string(&(key(program), graded))?)?;
    } else if graded.problem().is_some() {
        _ = fs::remove_file(file);
    }
    Ok(())
}

pub(crate) fn load(root: &Path, program: &Snapshot, name: &str) -> Option<Graded> {
    let text = fs::read_to_string(file(root, name).ok()?).ok()?;
    let (saved, graded): (Key, Graded) = serde_json::from_str(&text).ok()?;
    (saved == key(program)).then_some(graded)
}

fn key(program: &Snapshot) -> Key {
    (splitbrain_sources::fingerprint(), program.version(), program.manifest.clone())
}

fn file(root: &Path, name: &str) -> Result<PathBuf> {
    Ok(Desk::of(root)?.programs.join(format!("{name}.grade.json")))
}
