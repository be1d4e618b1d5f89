//! `splitbrain note`: lets the learner choose a bug that they have fixed, and describe it.
//!
//! The description is saved in the bug fix journal, and the portfolio shows it next to the failure.

use std::fmt::Write as _;
use std::fs;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_term::text::shown;
use splitbrain_term::{CLEAR_LINE, write_out};

use super::lab::repairs::{self, NOTE, Repair};
use super::lab::{self, Lab, paths};
use super::say;
use crate::folder::Folder;

const NO_FIX: &str =
    "there is no bug fix to describe yet; one is recorded when a change makes a failure disappear";

/// The options of `splitbrain note`.
#[derive(clap::Args, Debug)]
pub struct Note {
    /// What caused the bug, in quotes. Without it, you choose from a list of your fixes
    sentence: Option<String>,
    /// The number of the fix in that list [default: the latest]
    #[arg(long, value_name = "NUMBER", requires = "sentence")]
    fix: Option<u32>,
}

/// An entry of the journal of a lab or a database.
pub(super) struct Fix {
    pub(super) number: u32,
    pub(super) directory: PathBuf,
    /// The name of its exercise or milestone.
    pub(super) place: String,
    pub(super) symptom: String,
    /// What the checker said, if anything.
    pub(super) sentence: String,
    /// It is `false` if the change only filled in a stub.
    pub(super) is_worth_a_note: bool,
}

/// Runs the command in a lab.
pub fn note(options: &Note) -> Result<u8> {
    let lab = Lab::here()?;
    options.run(&lab.root, &fixes(&lab.root, None))
}

impl Note {
    /// Adds a sentence to the note on one of these fixes, or lists them.
    pub(super) fn run(&self, root: &Path, all: &[Fix]) -> Result<u8> {
        let offered = offered(all);
        let latest = *offered.last().context(NO_FIX)?;

        let text = match (&self.sentence, self.fix) {
            (Some(sentence), Some(number)) => {
                numbered(all.iter(), &number.to_string())?.describe(root, sentence)?
            }
            (Some(sentence), None) => latest.describe(root, sentence)?,
            (None, _) if io::stdin().is_terminal() => ask(root, &offered)?,
            (None, _) => {
                list(&offered) + "Describe one with: splitbrain note --fix NUMBER \"...\"\n"
            }
        };
        say(&text)?;
        Ok(0)
    }
}

/// Asks for a note if bugs were fixed in this exercise since its last one. `how` says how to write
/// it, such as "Press f".
pub(super) fn reminder(lab: &Lab, folder: &Folder, how: &str) -> String {
    // An incident gets a post-mortem instead.
    if folder.kind.hides_cause {
        return String::new();
    }

    let mut own = fixes(&lab.root, Some(folder));
    let last_note = own.iter().filter_map(|fix| fix.written(NOTE)).max();
    own.retain(|fix| fix.written(NOTE).is_none() && fix.written("change.diff") > last_note);
    own.retain(|fix| fix.is_worth_a_note);

    match &own[..] {
        [] => String::new(),
        [fix] => format!(
            "  You fixed a bug: {}.\n  {how} to say what caused it, for your portfolio.\n",
            shown(&fix.symptom, 2 * COLUMNS)
        ),
        several => format!(
            "  You fixed {} bugs. Which one taught you the most?\n  {how} to describe it for your \
             portfolio.\n",
            several.len()
        ),
    }
}

/// Reads a note on one of this exercise's fixes from the terminal, and returns a confirmation.
pub(super) fn prompt(lab: &Lab, folder: &Folder) -> Result<String> {
    let all = fixes(&lab.root, Some(folder));
    let offered = offered(&all);
    ensure!(!offered.is_empty(), NO_FIX);

    write_out(CLEAR_LINE)?;
    ask(&lab.root, &offered)
}

fn ask(root: &Path, offered: &[&Fix]) -> Result<String> {
    write_out(&list(offered))?;
    let fix = if let [only] = offered {
        only
    } else {
        let Some(number) = read("Type the number of a fix")? else { return Ok(String::new()) };
        numbered(offered.iter().copied(), &number)?
    };

    let sentence = read("Describe what caused the bug in one sentence")?;
    sentence.map_or_else(|| Ok(String::new()), |sentence| fix.describe(root, &sentence))
}

/// Reads a line, unless the learner skips the question.
fn read(question: &str) -> Result<Option<String>> {
    write_out(&format!("{question}, or press Enter to skip:\n> "))?;
    let mut line = String::new();
    io::stdin().read_line(&mut line).context("failed to read your note")?;
    Ok(Some(line.trim().to_owned()).filter(|line| !line.is_empty()))
}

/// A lab's fixes in one exercise, or else in all.
fn fixes(root: &Path, only: Option<&Folder>) -> Vec<Fix> {
    let fix = |(directory, repair): (PathBuf, Repair)| {
        let folder = lab::find(&repair.exercise).ok()?;
        only.is_none_or(|only| only.name == folder.name).then(|| Fix {
            number: repair.number,
            place: folder.name.into(),
            symptom: repair.symptom(folder),
            is_worth_a_note: repair.is_worth_a_note(folder, &directory),
            sentence: repair.sentence,
            directory,
        })
    };
    repairs::repairs(root).into_iter().filter_map(fix).collect()
}

/// Leaves out the changes that only filled in a stub, unless there are no others.
fn offered(fixes: &[Fix]) -> Vec<&Fix> {
    let (bugs, stubs): (Vec<_>, Vec<_>) = fixes.iter().partition(|fix| fix.is_worth_a_note);
    if bugs.is_empty() { stubs } else { bugs }
}

fn numbered<'a>(mut fixes: impl Iterator<Item = &'a Fix>, number: &str) -> Result<&'a Fix> {
    let found = fixes.find(|fix| number.parse() == Ok(fix.number));
    found.with_context(|| {
        format!("there is no fix {}; run 'splitbrain note' to list them", shown(number, 20))
    })
}

/// Two lines for each fix, under the name of its exercise or milestone.
fn list(fixes: &[&Fix]) -> String {
    let mut text = String::new();
    for group in fixes.chunk_by(|one, next| one.place == next.place) {
        _ = writeln!(text, "Fixed in {}:", group[0].place);

        for fix in group {
            let described = if fix.written(NOTE).is_some() { " (described)" } else { "" };
            let symptom = shown(&fix.symptom, COLUMNS - 6 - described.len());
            _ = writeln!(text, "{:>4}  {symptom}{described}", fix.number);

            if !fix.sentence.is_empty() {
                _ = writeln!(text, "        {}", shown(&fix.sentence, COLUMNS - 8));
            }
        }
    }
    text
}

impl Fix {
    /// When one of its files was last written, if it exists.
    fn written(&self, file: &str) -> Option<SystemTime> {
        self.directory.join(file).metadata().ok()?.modified().ok()
    }

    /// Adds a sentence to its note, and returns a confirmation.
    fn describe(&self, root: &Path, sentence: &str) -> Result<String> {
        ensure!(!sentence.trim().is_empty(), "the note is empty; describe what caused the bug");

        let file = self.directory.join(NOTE);
        let mut note = fs::read(&file).unwrap_or_default();
        note.extend((!note.is_empty()).then_some(b'\n'));
        note.extend(sentence.trim().bytes().chain([b'\n']));
        paths::write(&file, note)?;

        let file = file.strip_prefix(root).unwrap_or(&file).display();
        let symptom = shown(&self.symptom, 2 * COLUMNS);
        Ok(format!("Saved your note in {file} for your portfolio.\nThe bug: {symptom}.\n"))
    }
}
