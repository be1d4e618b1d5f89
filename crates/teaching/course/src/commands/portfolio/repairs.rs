//! The failures from the journal that the portfolio shows: those about which the learner has
//! written a note, or else the three that tell most.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use splitbrain_checkers::show::title;
use splitbrain_term::text::plural;

use super::design_notes;
use super::highlight::Highlight;
use super::markdown::{closed, code, text};
use super::tokens::{self, Token};
use crate::commands::grading::{foreign, print_capture};
use crate::commands::lab::repairs::{self, NOTE, Repair};
use crate::commands::lab::{paths, placeholders};
use crate::folder::Folder;
use crate::kind::Package;

pub(super) const HEADING: &str = "Bugs I fixed";
const SHOWN: usize = 3;
/// A larger change is a new feature rather than a repair.
const CHANGED_LINES_MAX: usize = 60;
/// A longer change is only linked.
const QUOTED_LINES_MAX: usize = 30;

/// A repair that the portfolio shows.
pub(super) struct Shown {
    /// Its folder, in the lab folder.
    pub(super) place: String,
    /// The learner's words, as Markdown.
    pub(super) note: Option<String>,
    /// The change, without the lines that only print.
    pub(super) change: String,
    repair: Repair,
    folder: &'static Folder,
}

/// The repairs that are shown, of the exercises and steps that are `wanted`.
pub(super) fn chosen(root: &Path, wanted: &dyn Fn(&Folder) -> bool) -> Result<Vec<Shown>> {
    let mut all = Vec::new();
    for (path, repair) in repairs::repairs(root) {
        let folder = crate::project::lessons().find(|it| it.name == repair.exercise && wanted(it));
        let place = place_of(&repair);
        let Some(folder) = folder.filter(|_| root.join(&place) == path) else { continue };
        let change =
            foreign::text(root, format!("{place}/change.diff").as_ref()).unwrap_or_default();
        let is_debugging =
            |line: &&str| line.starts_with(['+', '-']) && print_capture::is_print(line);
        let change = change.split_inclusive('\n').filter(|line| !is_debugging(line)).collect();
        let note = design_notes::whole(root, &format!("{place}/{NOTE}"))?;
        let note = note.map(|it| closed(placeholders::remove(&it, "").trim_matches('\n')));
        let note = note.filter(|it| it.contains(char::is_alphanumeric));
        all.push(Shown { place, note, change, repair, folder });
    }
    let has_notes = all.iter().any(|it| it.note.is_some());
    all.retain(|it| match has_notes {
        true => it.note.is_some(),
        false => {
            let is_fix = it.repair.is_bug_fix(&it.change) && !it.repair.is_provisional;
            is_fix && changes_the_logic(&it.change)
        }
    });
    all.sort_by_cached_key(|Shown { place, repair: it, folder, .. }| {
        let (is_small, has_picture) =
            (it.changed_lines <= CHANGED_LINES_MAX, picture(root, place).is_some());
        let is_unsafe = is_about_safety(&it.finding);
        let is_in_store = folder.kind.package == Package::Store;
        Reverse((is_unsafe, is_small, has_picture, is_in_store, !it.is_trivial(), it.seed))
    });
    // Three different failures tell more than three of a kind.
    let mut seen = BTreeSet::new();
    let (new, repeated): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|it| seen.insert(it.repair.finding.clone()));
    Ok(new.into_iter().chain(repeated).take(if has_notes { usize::MAX } else { SHOWN }).collect())
}

/// Shows the first few fixes in full, and only the notes and links for the rest.
pub(super) fn markdown(all: &[Shown], root: &Path) -> String {
    let mut out: String = all.iter().take(SHOWN).map(|it| it.markdown(root)).collect();
    out.extend((all.len() > SHOWN).then_some("### Other fixes\n\n"));
    for Shown { place, note, folder, .. } in all.iter().skip(SHOWN) {
        let note = note.as_deref().unwrap_or_default().replace('\n', "\n  ");
        _ = writeln!(out, "- [{}]({place}/change.diff): {note}", text(&folder.settings.title));
    }
    out
}

/// Opens a portfolio with the first explained bug that has a picture.
pub(super) fn highlight(all: &[Shown], root: &Path) -> Option<Highlight> {
    all.iter().take(SHOWN).filter(|shown| shown.note.is_some()).find_map(|shown| {
        Some(Highlight {
            title: format!("A bug and its fix: {}", shown.folder.built()),
            claim: format!(
                "I fixed and explained a bug in my code for “{}”.",
                shown.folder.built()
            ),
            details: format!(
                "It is written in {}, and a simulated run found this: {}.",
                paths::language(root, shown.folder).name(),
                shown.repair.symptom(shown.folder)
            ),
            picture: picture(root, &shown.place)?,
            description: "The run that failed".into(),
            quote: None,
            section: HEADING.into(),
        })
    })
}

/// The picture of the latest failure that was fixed in an exercise, even if the starter had it.
pub(super) fn last_picture(root: &Path, folder: &Folder) -> Option<String> {
    let latest_first = repairs::repairs(root).into_iter().rev().map(|(_, repair)| repair);
    latest_first
        .filter(|repair| repair.exercise == folder.name)
        .find_map(|repair| picture(root, &place_of(&repair)))
}

fn place_of(repair: &Repair) -> String {
    format!("repairs/{}-{}", repair.exercise, repair.number)
}

/// Whether something wrong has happened, and not only too little, or a slip such as a panic.
fn is_about_safety(finding: &str) -> bool {
    let others =
        ["LIVE-", "LOAD-", "AVAILABILITY-", "NODE-", "TASK-", "SERVER-", "PROTO-", "RAFT-NO-"];
    title(finding).is_some() && !others.iter().any(|kind| finding.starts_with(kind))
}

/// Whether a change does more than to replace numbers and texts.
fn changes_the_logic(change: &str) -> bool {
    let side = |sign: char| {
        let lines = change.lines().filter(|line| !line.starts_with("--- "));
        Vec::from_iter(lines.filter_map(|line| line.strip_prefix(sign))).join("\n")
    };
    let [old, new] = ['-', '+'].map(side);
    let blind = |text| {
        Vec::from_iter(tokens::of(text).into_iter().filter(|it| !matches!(it, Token::Literal(_))))
    };
    blind(&old) != blind(&new)
}

pub(super) fn picture(root: &Path, place: &str) -> Option<String> {
    let files = ["diagram.svg", "chart.svg"].map(|name| format!("{place}/{name}"));
    files.into_iter().find(|file| root.join(file).is_file())
}

impl Shown {
    fn markdown(&self, root: &Path) -> String {
        let Self { place, note, change, repair, folder } = self;
        let mut out = format!(
            "### {} ({})\n\n**The failure:** {}.\n\n",
            text(folder.built()),
            paths::language(root, folder).name(),
            text(&repair.symptom(folder))
        );
        out.extend(note.iter().map(|note| format!("{note}\n\n")));
        let picture = picture(root, place);
        // A diagram and a screen have the sentence themselves.
        if picture.as_ref().is_some_and(|file| file.ends_with("chart.svg")) {
            _ = write!(out, "Measured: {}\n\n", text(&repair.sentence));
        }
        out += &picture.map_or_else(
            || code("text", &repair.screen),
            |file| format!("![The run that failed]({file})\n\n"),
        );
        let changed =
            change.lines().filter(|it| it.starts_with(['+', '-']) && !it.starts_with("--- "));
        let lines = plural(changed.count() as u64, "line");
        _ = write!(out, "[The fix]({place}/change.diff) changed {lines}.\n\n");
        out.extend((change.lines().count() <= QUOTED_LINES_MAX).then(|| code("diff", change)));
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_constant_or_a_comment_is_no_repair() {
        assert!(!changes_the_logic(
            "--- a.rs\n@@\n-const WAIT: u64 = 300;\n+const WAIT: u64 = 500; // slow\n"
        ));
        assert!(!changes_the_logic("--- a.rs\n@@\n cx.sync();\n"));
        assert!(changes_the_logic("--- a.rs\n@@\n-if a < b {\n+if a <= b {\n"));
        assert!(is_about_safety("RAFT-TWO-LEADERS") && is_about_safety("duplicate-elements"));
        assert!(!is_about_safety("LIVE-NO-PROGRESS") && !is_about_safety("disk-size"));
    }
}
