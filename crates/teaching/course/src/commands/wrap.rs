//! Breaks texts for a terminal of any width.
//!
//! RULES       A line is broken between words, and its rest is indented like its beginning. Codes
//!             for colours take no room.

use std::fmt::Write as _;

use splitbrain_term::text::{width, wrap, wrapped};

use super::without_colours;

/// Breaks all lines that are wider than `columns` between words.
pub(super) fn fold(text: &str, columns: usize) -> String {
    let mut out = String::new();
    for line in text.split_inclusive('\n') {
        if visible_width(line.trim_end_matches('\n')) <= columns {
            out += line;
        } else {
            fold_line(line, columns, &mut out);
        }
    }
    out
}

/// As many words of a line as fit into `columns`, with an ellipsis if some are left out.
pub(super) fn first_words(line: &str, columns: usize) -> String {
    if visible_width(line) <= columns {
        return line.into();
    }
    let folded = fold(line, columns.saturating_sub(2));
    format!("{} …", folded.lines().next().unwrap_or_default())
}

fn fold_line(line: &str, columns: usize, out: &mut String) {
    let plain = without_colours(line);
    let indent = (plain.len() - plain.trim_start_matches(' ').len()).min(columns / 2);

    // A prompt ends with a space, and the other lines with a line break.
    let (words, ending) = line.split_at(line.trim_end().len());
    let lines = wrap(words, columns, "", &" ".repeat(indent));

    *out += lines.join("\n").trim_start_matches('\n');
    *out += if ending.ends_with('\n') { "\n" } else { ending };
}

/// The minimum width of the second column of a table.
const SECOND: usize = 24;

/// A row of a table: two texts side by side, the second at column `at`. On a narrow terminal, the
/// second text is below the first one.
pub(super) fn row(first: &str, second: &str, at: usize, columns: usize) -> String {
    let mut text = String::new();
    if columns < at + SECOND {
        for line in wrapped(first, columns.saturating_sub(2), 9) {
            _ = writeln!(text, "  {line}");
        }
        for line in wrapped(second, columns.saturating_sub(6), 9) {
            _ = writeln!(text, "      {line}");
        }
        return text;
    }
    let (first, second) = (wrapped(first, at - 4, 9), wrapped(second, columns - at, 9));
    let room = at - 2;
    for line in 0..first.len().max(second.len()) {
        let cell = |cells: &[String]| cells.get(line).cloned().unwrap_or_default();
        let line = format!("  {:<room$}{}", cell(&first), cell(&second));
        _ = writeln!(text, "{}", line.trim_end());
    }
    text
}

/// The number of columns that a text takes on a terminal.
pub(super) fn visible_width(text: &str) -> usize {
    width(&without_colours(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_between_words_at_every_width() {
        let text = "✗ echo  \x1b[1mECHO-WRONG\x1b[0m                 seed 0 of 200\n\
                    \n    c1 sent \"abc\" and got \"?\" from the node that it had asked first\n\
                    h:hint s:step w:what-if v:view b:bugs l:list c:check x:reset q:quit ?:keys ";
        let words = |text: &str| text.split_whitespace().map(String::from).collect::<Vec<_>>();
        for columns in 20..=200 {
            let folded = fold(text, columns);
            assert_eq!(words(&folded), words(text), "{columns}");
            let widest = folded.lines().map(|line| visible_width(line.trim_end())).max();
            assert!(widest <= Some(columns), "{columns}:\n{folded}");
        }
        assert_eq!(fold(text, 200), text);
    }

    #[test]
    fn the_rest_of_a_line_is_indented_like_its_beginning() {
        assert_eq!(fold("  one two three\n", 9), "  one two\n  three\n");
        assert_eq!(first_words("  one two", 8), "  one …");
        assert_eq!(fold("one   two\n", 5), "one\ntwo\n");
        assert_eq!(fold("\x1b[2m  one\x1b[0m two\n", 6), "\x1b[2m  one\x1b[0m\n  two\n");
    }

    #[test]
    fn the_second_column_moves_below_the_first_if_there_is_no_room() {
        assert_eq!(row("one two", "three", 8, 40), "  one   three\n  two\n");
        assert_eq!(row("one two", "three", 20, 40), "  one two\n      three\n");
    }
}
