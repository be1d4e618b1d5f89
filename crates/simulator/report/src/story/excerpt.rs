//! Short forms of the `Debug` output of messages, fields and values.

use splitbrain_core::{ProcessId, short_hashes};
use splitbrain_term::text::shown;

use crate::quoted::outside_quotes;

/// The length above which the path of a field is shortened, and a key in it.
const PATH: usize = 28;
const KEY: usize = 12;

/// The path of a field. Of a long path, only the end is shown.
pub(super) fn field_name(field: &str) -> String {
    let (mut path, mut rest) = (String::new(), field);
    while let Some((before, after)) = rest.split_once('[')
        && let Some((key, after)) = after.split_once(']')
    {
        let key = short_hashes(key);
        path.extend([before, "[", if key.len() > KEY { "…" } else { &key }, "]"]);
        rest = after;
    }
    path += if field.is_empty() { "state" } else { rest };
    let mut name = &*path;
    while let Some((_, end)) = name.split_once('.')
        && name.len() > PATH
        && end.contains('.')
    {
        name = end;
    }
    shown(name, 2 * PATH)
}

/// At most this number of columns of a text, around the value if the text contains it.
pub(super) fn excerpt(text: &str, value: &str, columns: usize) -> String {
    let text = outside_quotes(&short_hashes(&shown(text, 4_000)), |it| compact(&with_clients(it)));
    let is_hidden = |at: &usize| at + value.len() + 1 > columns && text.len() > columns;
    match position(&text, value).filter(is_hidden) {
        Some(at) => {
            let begin = text.floor_char_boundary(at.saturating_sub(columns / 2));
            shown(&format!("…{}", &text[begin..]), columns)
        }
        None => shown(&text, columns),
    }
}

/// Whether the text contains the value as a word.
pub(super) fn contains(text: &str, value: &str) -> bool {
    position(text, value).is_some()
}

fn position(text: &str, value: &str) -> Option<usize> {
    let is_part = |char: char| char.is_alphanumeric() || matches!(char, '_' | '-' | '.' | '…');
    let mut found = text.match_indices(value).take_while(|_| !value.is_empty()).map(|(at, _)| at);
    found.find(|at| {
        !text[..*at].ends_with(is_part) && !text[at + value.len()..].starts_with(is_part)
    })
}

/// The text with `request 4 of c2` in place of each `RequestId`.
fn with_clients(text: &str) -> String {
    let mut parts = text.split("RequestId { client: ");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let id = part.split_once(", sequence: ").and_then(|(client, rest)| {
            let (sequence, rest) = rest.split_once(" }")?;
            let client = client.parse().ok().filter(|client| *client < u32::MAX)?;
            Some(format!("request {sequence} of {}{rest}", ProcessId(client)))
        });
        out += &id.unwrap_or_else(|| format!("RequestId {{ client: {part}"));
    }
    out
}

/// The text without blanks inside braces, and without the names of types that say no more than
/// their field: `{term: Term(2), at: LogId { index: 1 }}` becomes `{term: 2, at: {index: 1}}`.
fn compact(text: &str) -> String {
    let text = text.replace("{ ", "{").replace(" }", "}");
    let (mut out, mut rest) = (String::new(), &*text);
    while let Some((before, after)) = rest.split_once(": ") {
        out.extend([before, ": "]);
        let (name, inside) =
            after.split_at(after.find(|c: char| !c.is_alphanumeric()).unwrap_or(0));
        let is_plain = !name.is_empty()
            && (before.ends_with(&name.to_lowercase()) || name.ends_with("Id") || name == "Index");
        let number = inside.strip_prefix('(').and_then(|inner| inner.split_once(')'));
        rest = match number.filter(|(number, _)| is_plain && number.parse::<u64>().is_ok()) {
            Some((number, rest)) => {
                out += number;
                rest
            }
            None => inside
                .strip_prefix(' ')
                .filter(|it| is_plain && it.starts_with('{'))
                .unwrap_or(after),
        };
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_say_nothing_are_left_out() {
        let check = |text, expected| assert_eq!(excerpt(text, "", 80), expected);
        check("{ term: Term(2), at: LogId { after: Index(7) } }", "{term: 2, at: {after: 7}}");
        check(
            "{ ask: Read { key: 1 }, result: Match(3) }",
            "{ask: Read {key: 1}, result: Match(3)}",
        );
        check("Some(RequestId { client: 1, sequence: 4 })", "Some(request 4 of c2)");
        check(r#"{ a: "\"{ id: Id(1) }", id: Id(1) }"#, r#"{a: "\"{ id: Id(1) }", id: 1}"#);
        assert_eq!(field_name("votes[Vote { place: 4, view: 0 }].by[n1]"), "votes[…].by[n1]");
    }

    #[test]
    fn the_excerpt_of_a_long_text_contains_the_value() {
        let numbers = format!("{:?}", (100..200).collect::<Vec<_>>());
        assert!(contains(&excerpt(&numbers, "163", 30), "163"));
        assert!(!contains("n63, 163, 6.3, -63, 12…63", "63"));
    }
}
