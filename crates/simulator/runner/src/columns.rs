//! Lists of names with their meanings, for a terminal of 80 columns.

use std::fmt::Write as _;

use splitbrain_term::text::wrapped;

/// The width of texts for a terminal.
pub const COLUMNS: usize = 80;
/// The width of the column of names, including the blank after a name.
const NAME: usize = 26;

/// A name with its meaning beside it, which may take several lines. A long name has a line of its
/// own.
pub fn entry(name: &str, meaning: &str) -> String {
    let mut text = String::new();
    let mut beside = name;
    if name.len() >= NAME {
        _ = writeln!(text, "{name}");
        beside = "";
    }
    for line in wrapped(meaning, COLUMNS - 1 - NAME, 9) {
        _ = writeln!(text, "{beside:<NAME$}{line}");
        beside = "";
    }
    text
}
