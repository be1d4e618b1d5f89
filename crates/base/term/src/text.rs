//! Makes text safe to display, fits it into columns, and formats numbers for people.
//!
//! A node under test chooses the names of its messages and the text of its notes. A terminal obeys
//! escape sequences, a bidi override reverses a line, and a megabyte of text hides the cause. So
//! all such text passes through [`shown`], which replaces each character without a visible glyph by
//! its number (`\u{202e}`), and cuts off the rest with an ellipsis. It reads no more than it shows.

use std::time::Duration;

use splitbrain_core::Time;
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};
use unicode_width::UnicodeWidthChar as _;

/// Scripts such as Thai put a few marks on one letter. More of them would cover other lines.
const MARKS_MAX: usize = 3;

/// Returns at most `columns` columns of the text, with an ellipsis if it was cut off.
pub fn shown(text: &str, columns: usize) -> String {
    let mut out = String::new();
    let mut used = 0;
    let mut room_for_ellipsis = 0;
    let mut marks = 0;

    for char in text.chars() {
        let at = out.len();
        marks = if char.width() == Some(0) { marks + 1 } else { 0 };
        if marks > MARKS_MAX {
            out.extend(char.escape_unicode());
        } else {
            spell(char, &mut out);
        }

        used += width(&out[at..]);
        if used > columns {
            out.truncate(room_for_ellipsis);
            if columns > 0 {
                out.push('…');
            }
            return out;
        }
        if used < columns {
            room_for_ellipsis = out.len();
        }
    }
    out
}

/// Appends the character, or its number if it has no visible glyph.
fn spell(char: char, out: &mut String) {
    match char {
        '\n' => out.push_str("\\n"),
        '\t' => out.push_str("\\t"),
        '\r' => out.push_str("\\r"),
        _ if char.is_control() || is_invisible(char) => out.extend(char.escape_unicode()),
        _ => out.push(char),
    }
}

/// Whether the character is invisible or changes how its neighbours are shown: joiners, direction
/// marks, separators, combining marks, variation selectors, tags, and private and unassigned
/// characters at the end of the planes.
pub const fn is_invisible(char: char) -> bool {
    matches!(char as u32,
        0xAD | 0x300..=0x36F | 0x483..=0x489 | 0x591..=0x5BD | 0x610..=0x61C | 0x64B..=0x65F
        | 0x115F..=0x1160 | 0x17B4..=0x17B5 | 0x180B..=0x180F | 0x1AB0..=0x1AFF | 0x1DC0..=0x1DFF
        | 0x200B..=0x200F | 0x2028..=0x202E | 0x2060..=0x206F | 0x20D0..=0x20FF | 0x3164
        | 0xE000..=0xF8FF | 0xFE00..=0xFE0F | 0xFE20..=0xFE2F | 0xFEFF | 0xFFA0 | 0xFFF0..=0xFFFC
        | 0xFFFE..=0xFFFF | 0x1D173..=0x1D17A | 0xE0000..=0x10_FFFF)
}

/// The number of terminal columns of a text that [`shown`] returned.
pub fn width(text: &str) -> usize {
    // Adding up characters keeps the width of a line equal to the sum of its pieces.
    text.chars().map(|char| char.width().unwrap_or(1)).sum()
}

/// Breaks text at spaces into lines of at most `columns` columns, including their indents. Nothing
/// is escaped or cut, so a word that is longer than a line sticks out.
pub fn wrap(text: &str, columns: usize, first_indent: &str, indent: &str) -> Vec<String> {
    // The defaults depend on features, which any other package in a user's build can turn on.
    let options = Options::new(columns)
        .wrap_algorithm(WrapAlgorithm::FirstFit)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .break_words(false)
        .initial_indent(first_indent)
        .subsequent_indent(indent);

    textwrap::wrap(text, options).into_iter().map(String::from).collect()
}

/// Splits the text into lines of at most `columns` columns, between words if possible. At most
/// `lines` lines are returned; the rest is cut off.
pub fn wrapped(text: &str, columns: usize, lines: usize) -> Vec<String> {
    let text = shown(text, columns * lines);
    let mut out = wrap(text.trim_start_matches(' '), columns, "", "");

    if out.len() > lines {
        out.truncate(lines);
        if let Some(last) = out.last_mut() {
            last.push_str(" …");
        }
    }
    out.into_iter().map(|line| shown(&line, columns)).collect()
}

/// Formats an instant for a narrow column: with a precision of 0.1 ms, or of 0.01 ms within the
/// first ten milliseconds.
pub fn clock(at: Time) -> String {
    let step = if at.as_millis() < 10 { 10_000 } else { 100_000 };
    let nanos = at.as_nanos();
    if nanos >= 10_000_000_000 {
        // Show seconds, with as many decimals as milliseconds have: format a thousandth of the time
        // in milliseconds, and replace the unit.
        return Time::from_nanos(nanos / 1_000).to_string().replace("ms", "s");
    }
    Time::from_nanos(nanos - nanos % step).to_string()
}

/// Formats a duration: `77ms`, `0.31 s`, `12.3 s`, `2 min 5 s`.
pub fn span(span: Duration) -> String {
    let millis = span.as_millis();
    match millis {
        0..100 => clock(Time::ZERO + span),
        100..10_000 => format!("{}.{:02} s", millis / 1_000, millis / 10 % 100),
        10_000..120_000 => format!("{}.{} s", millis / 1_000, millis / 100 % 10),
        _ => format!("{} min {} s", millis / 60_000, millis / 1_000 % 60),
    }
}

/// Formats a number: `10,000`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// `1 message`, `2 messages`.
pub fn plural(number: u64, one: &str) -> String {
    format!("{} {one}{}", count(number), if number == 1 { "" } else { "s" })
}

/// `n1`, `n1 and n2`, `n1, n2 and n3`.
pub fn listed<T: AsRef<str>>(names: &[T]) -> String {
    match names {
        [] => String::new(),
        [one] => one.as_ref().into(),
        [head @ .., last] => {
            let head: Vec<&str> = head.iter().map(AsRef::as_ref).collect();
            format!("{} and {}", head.join(", "), last.as_ref())
        }
    }
}

/// Shortens a source position such as `path/to/file.rs:41` from the front. Whole folders are
/// removed first.
pub fn source(position: &str, columns: usize) -> String {
    let mut rest = position;
    loop {
        if width(rest) <= columns {
            return shown(rest, columns);
        }
        match rest.split_once(['/', '\\']) {
            Some((_, shorter)) => rest = shorter,
            None => break,
        }
    }
    // The line number is at the end, so the beginning is cut off.
    let skipped = rest.char_indices().rev().nth(columns.saturating_sub(2));
    format!("…{}", shown(skipped.map_or(rest, |(at, _)| &rest[at..]), columns.saturating_sub(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spells_out_what_a_terminal_would_obey() {
        assert_eq!(shown("a\u{1b}[31mb", 80), "a\\u{1b}[31mb");
        assert_eq!(shown("x\u{202e}y\n", 80), "x\\u{202e}y\\n");
        assert_eq!(shown("\0\u{7f}\u{9b}\u{feff}", 80), "\\u{0}\\u{7f}\\u{9b}\\u{feff}");
        assert_eq!(shown("e\u{301}", 80), "e\\u{301}");
    }

    #[test]
    fn cuts_by_columns() {
        assert_eq!(shown("abcdef", 6), "abcdef");
        assert_eq!(shown("abcdef", 5), "abcd…");
        assert_eq!(shown("日本語", 6), "日本語");
        assert_eq!(shown("日本語", 5), "日本…");
        assert_eq!(shown("日本語", 4), "日…");
        assert_eq!(shown("abc", 0), "");
        assert_eq!(shown("", 0), "");
    }

    #[test]
    fn reads_no_more_than_it_shows() {
        let long = "x".repeat(1 << 20);
        assert_eq!(shown(&long, 3), "xx…");
        assert_eq!(wrapped(&long, 10, 2), ["xxxxxxxxx…"]);
    }

    #[test]
    fn wraps_between_words() {
        assert_eq!(wrapped("one two three", 8, 3), ["one two", "three"]);
        assert_eq!(wrapped("one two three four", 8, 2), ["one two", "three f…"]);
    }

    #[test]
    fn wrapping_keeps_options_and_long_words_whole() {
        assert_eq!(wrap("use --time-limit", 12, "- ", "  "), ["- use", "  --time-limit"]);
        assert_eq!(wrap("日本語 日本語 x", 8, "", ""), ["日本語", "日本語 x"]);
    }

    #[test]
    fn marks_take_no_column_unless_they_pile_up() {
        assert_eq!((shown("ที่", 1), width("ที่"), width("✅")), ("ที่".into(), 1, 2));

        let pile = format!("ท{}", "\u{e35}".repeat(1 << 20));
        assert_eq!(shown(&pile, 9), "ท\u{e35}\u{e35}\u{e35}\\u{e35}…");
    }

    #[test]
    fn numbers_for_people() {
        assert_eq!(clock(Time::from_nanos(184_123_456)), "184.1ms");
        assert_eq!(clock(Time::from_nanos(4_123_456)), "4.12ms");
        assert_eq!(clock(Time::from_nanos(15_000_000_000)), "15s");
        assert_eq!(clock(Time::from_nanos(15_020_000_000)), "15.02s");
        assert_eq!(span(Duration::from_millis(310)), "0.31 s");
        assert_eq!(span(Duration::from_millis(12_345)), "12.3 s");
        assert_eq!(span(Duration::from_secs(125)), "2 min 5 s");
        assert_eq!([count(7), count(1_000), count(12_345_678)], ["7", "1,000", "12,345,678"]);
        assert_eq!(listed(&["n1", "n2", "n3"]), "n1, n2 and n3");
        assert_eq!(source("crates/simulator/algorithms/src/abd.rs:41", 14), "src/abd.rs:41");
        assert_eq!(source("crates/simulator/algorithms/src/abd.rs:41", 7), "….rs:41");
    }
}
