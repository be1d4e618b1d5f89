//! Quotes arbitrary text in GitHub Flavored Markdown.

use splitbrain_term::text::shown;

/// A code span on one line.
pub(super) fn span(text: &str) -> String {
    let (text, ticks) = (shown(text, 200), "`".repeat(longest_backtick_run(text) + 1));
    let padding = if ticks.len() > 1 || text.is_empty() { " " } else { "" };
    format!("{ticks}{padding}{text}{padding}{ticks}")
}

/// A code block, followed by an empty line.
pub(super) fn block(language: &str, text: &str) -> String {
    let fence = "`".repeat(longest_backtick_run(text).max(2) + 1);
    let text = text.replace(|it: char| it.is_control() && !matches!(it, '\n' | '\t'), "");
    format!("{fence}{language}\n{}\n{fence}\n\n", text.trim_end())
}

/// A collapsed section.
pub(super) fn details(summary: &'static str, body: &str) -> String {
    format!("<details>\n<summary>{summary}</summary>\n\n{body}</details>\n\n")
}

/// Control characters don't end a run, because they may be removed.
fn longest_backtick_run(text: &str) -> usize {
    let runs = text.split(|it: char| it != '`' && !it.is_control());
    runs.map(|run| run.matches('`').count()).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_close_its_quotes() {
        assert_eq!(span("`@all"), "`` `@all ``");
        assert!(!span("a\n\n# b").contains('\n'));
        assert_eq!(block("", "``\r`\n<img>"), "````\n```\n<img>\n````\n\n");
    }
}
