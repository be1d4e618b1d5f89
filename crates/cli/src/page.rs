//! Pages of the guide on a terminal: what `explain` prints.
//!
//! IDEA        A page is Markdown, which is readable as it is. Only its long lines must be wrapped.
//!             A page that is longer than the terminal is shown with the user's pager, as `git` and
//!             `man` do.

use std::io::Write as _;
use std::process::{Command, Stdio};

use splitbrain_runner::columns::COLUMNS;
use splitbrain_term::text::wrapped;
use splitbrain_term::{terminal_rows, write_out};

/// Prints a text, page by page if it does not fit on the terminal.
pub(crate) fn print(text: &str) -> std::io::Result<()> {
    let is_long = terminal_rows().is_some_and(|rows| text.lines().count() >= rows);
    if is_long && with_pager(text) { Ok(()) } else { write_out(text) }
}

/// The settings for `less` are those of git: one page is only printed, and colours stay.
const PAGER: &str = r#"LESS="${LESS-FRX}"; export LESS; eval "exec ${PAGER:-less}""#;

/// Shows a text with `$PAGER`, or else with `less`. Returns whether that was possible.
fn with_pager(text: &str) -> bool {
    let mut command = Command::new("sh");
    command.args(["-c", PAGER]).stdin(Stdio::piped());
    let Ok(mut pager) = command.spawn() else { return false };
    if let Some(mut input) = pager.stdin.take() {
        let _ = input.write_all(text.as_bytes()); // the reader may stop before the end
    }
    // 126 and 127: the shell could not start the pager.
    pager.wait().is_ok_and(|ended| !matches!(ended.code(), Some(126 | 127)))
}

/// The maximum number of lines in a paragraph.
const LINES: usize = 99;

/// The page with its paragraphs and list items wrapped. Code blocks, headings and tables stay as
/// they are.
pub(crate) fn fitted(page: &str) -> String {
    let mut out = String::new();
    let mut paragraph = String::new();
    let mut is_fenced = false;
    for line in page.lines() {
        let is_fence = line.starts_with("```");
        is_fenced ^= is_fence;
        let as_it_is = is_fenced || is_fence || line.is_empty() || line.starts_with(['#', '|']);
        if as_it_is || line.starts_with("- ") {
            fill(&mut out, &paragraph);
            paragraph.clear();
        }
        if as_it_is {
            out += line;
            out.push('\n');
        } else {
            let blank = if paragraph.is_empty() { "" } else { " " };
            paragraph += blank;
            paragraph += line.trim();
        }
    }
    fill(&mut out, &paragraph);
    out
}

fn fill(out: &mut String, paragraph: &str) {
    let (first, text) = match paragraph.strip_prefix("- ") {
        Some(point) => ("- ", point),
        None => ("", paragraph),
    };
    if text.is_empty() {
        return;
    }
    let mut before = first;
    for line in wrapped(text, COLUMNS - first.len(), LINES) {
        out.extend([before, &line, "\n"]);
        before = if first.is_empty() { "" } else { "  " };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_page_fits_and_loses_no_word() {
        let words = |text: &str| text.split_whitespace().map(String::from).collect::<Vec<_>>();
        for page in splitbrain_checkers::ids().filter_map(splitbrain_checkers::explain) {
            let fitted = fitted(page);
            assert_eq!(words(&fitted), words(page));
            let longest = fitted.lines().max_by_key(|line| line.chars().count()).unwrap_or("");
            assert!(longest.chars().count() <= COLUMNS, "{longest}");
        }
    }

    #[test]
    fn lists_and_fences_keep_their_form() {
        let page = "# A\n\none\ntwo\n- a point\n  goes on\n- another\n\n```text\nas  it\nis\n```\n";
        let wanted = "# A\n\none two\n- a point goes on\n- another\n\n```text\nas  it\nis\n```\n";
        assert_eq!(fitted(page), wanted);
    }
}
