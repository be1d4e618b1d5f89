//! Parses a change in the format of PostgreSQL's `test_decoding` module, such as
//! `table public.stock: UPDATE: old-key: id[text]:'tea' new-tuple: id[text]:'chai'`.
//!
//! Names and values keep their quotes.

use crate::record::ChangeKind;

pub(super) const NULL: &str = "null";
/// Stands for a large value that an update did not touch.
pub(super) const UNCHANGED: &str = "unchanged-toast-datum";

pub(super) struct Change<'a> {
    /// Only `TRUNCATE` has more than one.
    pub(super) tables: Vec<&'a str>,
    pub(super) kind: ChangeKind,
    /// The old row or its key, without nulls.
    pub(super) old: Option<Vec<Field<'a>>>,
    pub(super) new: Vec<Field<'a>>,
}

pub(super) struct Field<'a> {
    pub(super) name: &'a str,
    pub(super) is_bytea: bool,
    pub(super) value: &'a str,
}

pub(super) fn change(line: &str) -> Option<Change<'_>> {
    let rest = &mut line.strip_prefix("table ")?;
    let (mut names, mut tables) = (take_until(rest, ": ", b'"'), Vec::new());
    while !names.is_empty() {
        tables.push(take_until(&mut names, ", ", b'"'));
    }
    let (kind, old, new) = match take_until(rest, ":", b'"') {
        "TRUNCATE" => (ChangeKind::Truncate, None, Vec::new()),
        _ if tables.len() != 1 => return None,
        "INSERT" => (ChangeKind::Insert, None, row(rest)?),
        "DELETE" => (ChangeKind::Delete, Some(row(rest)?), Vec::new()),
        "UPDATE" if skip(rest, " old-key:") => (ChangeKind::Update, Some(row(rest)?), row(rest)?),
        "UPDATE" => (ChangeKind::Update, None, row(rest)?),
        _ => return None,
    };
    Some(Change { tables, kind, old, new })
}

/// Removes the quotes from a value, or from each part of a name.
pub(super) fn unquote(text: &str, quote: char) -> String {
    let (mut plain, mut is_quoted, mut letters) = (String::new(), false, text.chars().peekable());
    while let Some(letter) = letters.next() {
        if letter != quote || is_quoted && letters.next_if_eq(&quote).is_some() {
            plain.push(letter);
        } else {
            is_quoted = !is_quoted;
        }
    }
    plain
}

fn row<'a>(rest: &mut &'a str) -> Option<Vec<Field<'a>>> {
    let mut fields = Vec::new();
    skip(rest, " ");
    while !rest.is_empty() && !skip(rest, "new-tuple:") && !skip(rest, "(no-tuple-data)") {
        let name = take_until(rest, "[", b'"');
        let is_bytea = take_until(rest, "]:", b'"') == "bytea";
        let value = Some(take_until(rest, " ", b'\'')).filter(|it| !it.is_empty())?;
        fields.push(Field { name, is_bytea, value });
    }
    Some(fields)
}

fn skip(rest: &mut &str, prefix: &str) -> bool {
    rest.strip_prefix(prefix).map(|it| *rest = it).is_some()
}

/// Returns the text up to the first unquoted separator, or all of it, and consumes the separator.
fn take_until<'a>(rest: &mut &'a str, separator: &str, quote: u8) -> &'a str {
    let (text, mut is_quoted) = (*rest, false);
    let end = (0..text.len()).find(|at| {
        is_quoted ^= text.as_bytes()[*at] == quote;
        !is_quoted && text.as_bytes()[*at..].starts_with(separator.as_bytes())
    });
    *rest = end.map_or("", |at| &text[at + separator.len()..]);
    &text[..end.unwrap_or(text.len())]
}
