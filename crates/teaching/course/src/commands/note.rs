//! `splitbrain note`: asks the learner to describe a bug that they have just fixed.
//!
//! The description is saved in the bug fix journal, and the portfolio shows it next to the failure.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use splitbrain_term::CLEAR_LINE;
use splitbrain_term::write_out;

use super::lab::repairs::{self, NOTE, Repair};
use super::lab::{Lab, paths};
use super::say;
use crate::folder::Folder;

/// Adds a sentence to the note on the most recent bug fix.
pub fn note(sentence: &str) -> Result<u8> {
    let lab = Lab::here()?;
    ensure!(!sentence.trim().is_empty(), "the note is empty; describe what caused the bug");
    let latest = bug_fixes(&lab.root).next_back().or_else(|| repairs::repairs(&lab.root).pop());
    let (directory, _) = latest.context(
        "there is no bug fix to describe yet; one is recorded when you make a failing test pass",
    )?;
    say(&save(&lab.root, &directory, sentence)?)?;
    Ok(0)
}

/// Asks for a note if the latest bug fix was in this exercise and has none. `how` says how to
/// write one.
pub(super) fn reminder(lab: &Lab, folder: &Folder, how: &str) -> String {
    undescribed(lab, folder).map_or_else(String::new, |(_, repair)| {
        format!("  You fixed {}. What caused it?\n  {how}\n", repair.finding)
    })
}

/// Reads a note from the terminal, and returns a confirmation.
pub(super) fn prompt(lab: &Lab, folder: &Folder) -> Result<String> {
    let (directory, _) = undescribed(lab, folder).context("there is no new bug fix to describe")?;
    write_out(&format!(
        "{CLEAR_LINE}Describe the bug in one sentence, or press Enter to skip:\n> "
    ))?;
    let mut sentence = String::new();
    std::io::stdin().read_line(&mut sentence).context("failed to read your note")?;
    if sentence.trim().is_empty() {
        return Ok(String::new());
    }
    save(&lab.root, &directory, &sentence)
}

fn undescribed(lab: &Lab, folder: &Folder) -> Option<(PathBuf, Repair)> {
    let (directory, repair) = bug_fixes(&lab.root).next_back()?;
    // An incident gets a post-mortem instead.
    (repair.exercise == folder.name && !folder.kind.hides_cause && !directory.join(NOTE).exists())
        .then_some((directory, repair))
}

fn bug_fixes(root: &Path) -> impl DoubleEndedIterator<Item = (PathBuf, Repair)> {
    repairs::repairs(root).into_iter().filter(|(directory, repair)| {
        fs::read_to_string(directory.join("change.diff")).is_ok_and(|it| repair.is_bug_fix(&it))
    })
}

fn save(root: &Path, directory: &Path, sentence: &str) -> Result<String> {
    let file = directory.join(NOTE);
    let mut note = fs::read(&file).unwrap_or_default();
    note.extend((!note.is_empty()).then_some(b'\n'));
    note.extend(sentence.trim().bytes().chain([b'\n']));
    paths::write(&file, note)?;
    let file = file.strip_prefix(root).unwrap_or(&file).display();
    Ok(format!("Saved your note in {file} for your portfolio.\n"))
}
