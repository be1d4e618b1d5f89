//! What earlier releases wrote into labs, so that a learner's code outlives an upgrade.
//!
//! `course/migrations/README.md` describes the data.

pub(crate) mod first_edition;

use std::path::Path;

use splitbrain_core::Fingerprint;

/// Whether an earlier release created this file in a lab with exactly these contents.
pub(crate) fn is_released_starter(file: &Path, text: &str) -> bool {
    let hash = Fingerprint::of(&text.replace("\r\n", "\n")).0;
    let entry = format!("{hash:016x} {}", file.display());

    data("starters.txt").lines().any(|line| line == entry)
}

/// What earlier releases provided for an exercise or a file, where it differs by more than names.
pub(crate) fn excerpts(name: &str) -> impl Iterator<Item = &'static str> {
    sections("excerpts.txt").filter(move |(other, _)| *other == name).map(|(_, text)| text)
}

/// The name and contents of each `==> NAME <==` section of a file.
fn sections(file: &str) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
    data(file).split("==> ").filter_map(|section| section.split_once(" <==\n"))
}

fn data(file: &str) -> &'static str {
    splitbrain_sources::text(&format!("course/migrations/{file}")).expect("the file is embedded")
}
