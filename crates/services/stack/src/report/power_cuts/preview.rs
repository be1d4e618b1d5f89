//! Quotes some of the bytes that a file has lost. Their secrets have already been masked.

use std::ops::Range;

use splitbrain_machine::damage::Excerpt;
use splitbrain_stack_model::text::secrets::HIDDEN;

/// A secret at the very end of a long excerpt may be incomplete, and so not have been recognized.
const SEARCHED_MAX: usize = 4 << 10;
/// How many bytes to show before a value, which usually follows its key.
const LEAD: usize = 12;

pub(super) struct Preview<'a> {
    excerpt: &'a Excerpt,
    /// The offset in the file of the byte that matters most.
    pub(super) focus: u64,
    /// Whether the lost bytes contain a value that the finding is about.
    pub(super) has_value: bool,
}

impl<'a> Preview<'a> {
    pub(super) fn new(excerpt: &'a Excerpt, values: &[String]) -> Self {
        let lost = bytes_in(excerpt, &excerpt.lost).unwrap_or_default();
        let searched = &lost[..lost.len().min(SEARCHED_MAX)];

        let found = values.iter().rev().find_map(|value| find(searched, value.as_bytes()));
        let focus = excerpt.lost.start + found.unwrap_or(0) as u64;
        Self { excerpt, focus, has_value: found.is_some() }
    }

    /// The lost bytes, or as many as fit around the focus.
    pub(super) fn lost(&self, columns: usize) -> String {
        let bytes = bytes_in(self.excerpt, &self.excerpt.lost).unwrap_or_default();
        let focus = usize::try_from(self.focus - self.excerpt.lost.start).unwrap_or(0);

        let is_visible = escaped(&bytes[..focus]).len() <= columns / 2;
        if is_visible || escaped(bytes).len() + 2 <= columns {
            return quoted(bytes, columns);
        }
        format!("…{}", quoted(&bytes[focus.saturating_sub(LEAD)..], columns.saturating_sub(1)))
    }

    /// Returns `None` if the excerpt does not have the start of this range.
    pub(super) fn quote(&self, range: Range<u64>, columns: usize) -> Option<String> {
        Some(quoted(bytes_in(self.excerpt, &range)?, columns))
    }
}

fn bytes_in<'a>(excerpt: &'a Excerpt, range: &Range<u64>) -> Option<&'a [u8]> {
    let index = |offset: u64| usize::try_from(offset.checked_sub(excerpt.offset)?).ok();
    excerpt.bytes.get(index(range.start)?..index(range.end)?.min(excerpt.bytes.len()))
}

/// The position of a value that is not part of a longer number.
fn find(bytes: &[u8], value: &[u8]) -> Option<usize> {
    let is_digit = |index: usize| bytes.get(index).is_some_and(u8::is_ascii_digit);
    let is_whole = |at: usize| !is_digit(at.wrapping_sub(1)) && !is_digit(at + value.len());

    (0..bytes.len())
        .find(|at| !value.is_empty() && bytes[*at..].starts_with(value) && is_whole(*at))
}

/// As a string literal, followed by an ellipsis if that is too wide.
fn quoted(bytes: &[u8], columns: usize) -> String {
    let whole = escaped(bytes);
    if whole.len() + 2 <= columns {
        return format!("\"{whole}\"");
    }

    let fits = |length: &usize| escaped(&bytes[..*length]).len() + 3 <= columns;
    let length = (0..bytes.len().min(columns)).take_while(fits).last().unwrap_or(0);
    format!("\"{}\"…", escaped(&bytes[..length]))
}

/// A masked secret does not reveal its length.
fn escaped(bytes: &[u8]) -> String {
    let runs = bytes.chunk_by(|one, next| *one == b'*' && *next == b'*');
    let pieces = runs.map(|run| match run {
        [0] => "\\0".into(),
        [byte] => byte.escape_ascii().to_string(),
        _ => HIDDEN.into(),
    });
    pieces.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn preview(bytes: &[u8], value: &str) -> String {
        let lost = 100..100 + bytes.len() as u64;
        let excerpt = Excerpt { lost, offset: 98, bytes: [b"ab", bytes].concat() };
        Preview::new(&excerpt, &[value.into()]).lost(24)
    }

    #[test]
    fn a_preview_is_escaped_and_includes_the_value() {
        assert_eq!(preview(b"\0\x1b\"k=*******\n", ""), r#""\0\x1b\"k=***\n""#);

        let log = b"a=170;b=2;c=3;d=4;e=5;f=6;g=17;h=8;i=9;j=10;";
        assert_eq!(preview(log, "0"), r#""a=170;b=2;c=3;d=4;e=5"…"#);
        assert_eq!(preview(log, "17"), r#"…"4;e=5;f=6;g=17;h=8;i"…"#);
    }
}
