//! The guide's chapters: their names and their table of contents.

use std::sync::LazyLock;

/// The folder of the guide among the sources.
pub(crate) const FOLDER: &str = "guide/src/";

/// The chapters, in reading order.
static CHAPTERS: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let links = summary().lines().filter_map(|line| line.rsplit_once("]("));
    links.filter_map(|(_, target)| target.strip_suffix(".md)")).collect()
});

/// The text of a file in the folder of the guide.
fn file(path: &str) -> Option<&'static str> {
    splitbrain_sources::text(&format!("{FOLDER}{path}"))
}

/// The table of contents, as Markdown.
pub(crate) fn summary() -> &'static str {
    let text = file("SUMMARY.md").expect("the sources contain the whole guide");
    text.trim_start_matches("# Summary")
}

/// The file names of the chapters, without `.md`, in reading order.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    CHAPTERS.iter().copied()
}

/// Whether the guide has a chapter with this file name.
pub(crate) fn is_chapter(name: &str) -> bool {
    CHAPTERS.contains(&name)
}
