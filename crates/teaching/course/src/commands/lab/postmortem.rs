//! The post-mortem that a learner writes about an incident.

use std::fs;
use std::path::{Path, PathBuf};

use splitbrain_term::text::{listed, shown};

use super::{paths, placeholders};
use crate::folder::Folder;

pub(crate) const FILE: &str = "POSTMORTEM.md";

pub(crate) const TEMPLATE: &str = "\
<!-- Write two or three sentences under each heading, for a colleague who wasn't there. Describe
what the system did, not who made a mistake. 'splitbrain report' adds this text to your portfolio,
along with the runs before and after your fix. Comments like this one are left out. -->

## Impact

<!-- What did customers experience, how many were affected, and for how long? -->

## Cause

<!-- What triggered the incident, and why couldn't the service cope? Which trace or replay shows
that, and which suspects did you rule out? -->

## Fix

<!-- What did you change, and why does it work? -->

## Follow-up

<!-- What can still go wrong? Which alert or test would have caught this earlier? -->
";

pub(crate) fn shift_template() -> String {
    TEMPLATE.replace("the runs before and after your fix", "your actions and medals")
}

/// Its path, relative to the lab directory.
pub(crate) fn file(folder: &Folder) -> PathBuf {
    paths::home(folder).join(FILE)
}

/// Whether the file has anything that is not in the template.
pub(crate) fn is_started(root: &Path, folder: &Folder) -> bool {
    let bytes = fs::read(root.join(file(folder))).unwrap_or_default();
    String::from_utf8_lossy(&bytes).lines().any(|line| !TEMPLATE.contains(line.trim()))
}

/// Says what the post-mortem in `file` still needs, if anything.
pub(crate) fn advice(root: &Path, file: &Path) -> Option<String> {
    let text = splitbrain_runner::read_text(&root.join(file)).unwrap_or_default();
    // Text on the same line as a comment would otherwise be parsed as part of it.
    let text = placeholders::remove(&text.replace("-->", "-->\n"), TEMPLATE);
    let file = file.display();
    if !placeholders::has_content(&text) {
        return Some(format!("Write up the incident for your portfolio in {file}.\n"));
    }
    missing(&text).map(|headings| format!("{file} still needs text under {headings}.\n"))
}

/// Lists the sections that have no text.
pub(crate) fn missing(text: &str) -> Option<String> {
    let headings = placeholders::empty_sections(text);
    (!headings.is_empty()).then(|| shown(&listed(&headings), 200))
}

pub(crate) fn reminder(root: &Path, folder: &Folder) -> String {
    advice(root, &file(folder)).map_or_else(String::new, |advice| format!("\n  {advice}"))
}
