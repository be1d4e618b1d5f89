//! The difference between two values, computed from their `Debug` output.
//!
//! Derived `Debug` output forms a tree of brackets and commas. Subtrees with the same name are
//! compared item by item, matching fields and map entries by key, and list and set elements by
//! their text. Any input is accepted, and text without this structure is treated as a single value.

use std::collections::BTreeMap;

/// A field, its old value or the elements that it has lost, and its new value or the elements that
/// it has gained.
pub(super) type Change = (String, String, String);

/// Deeper parts count as one value.
const DEPTH_MAX: usize = 12;

/// Compares two `Debug` outputs and returns up to `most` differences as `(field, old, new)`. For a
/// collection, `old` and `new` hold the removed and added elements.
pub fn difference(before: &str, after: &str, most: usize) -> Vec<(String, String, String)> {
    let mut changes = Changes { all: Vec::new(), most };
    changes.compare("", before, after, 0);
    changes.all
}

/// The fields of a struct with this name, from its `Debug` output: each with its path and its
/// value. A long field that is a struct itself is taken apart, too.
pub(super) fn fields<'a>(name: &str, text: &'a str) -> Vec<(String, &'a str)> {
    /// Shorter values stay whole.
    const LONG: usize = 100;
    let (mut all, mut open) = (Vec::new(), vec![(name.to_owned(), text, 0)]);
    while let Some((path, text, depth)) = open.pop() {
        let is_parted = depth == 0 || depth < DEPTH_MAX && text.len() > LONG;
        match is_parted.then(|| Group::parse(text)).flatten() {
            Some(group) if group.bracket == b'{' && !group.name.is_empty() => {
                let dot = if path.is_empty() { "" } else { "." };
                let parts = group.items.iter().rev().map(|item| entry(item));
                open.extend(parts.map(|(key, it)| (format!("{path}{dot}{key}"), it, depth + 1)));
            }
            _ => all.push((if path.is_empty() { "state".into() } else { path }, text)),
        }
    }
    all
}

/// Adds the number of elements in each list, set and map of a value to the count of its field. The
/// elements of a collection within another one count for the outer one.
pub(super) fn count_elements(
    (field, is_inside): (&str, bool),
    text: &str,
    depth: usize,
    counts: &mut BTreeMap<String, u64>,
) {
    let Some(group) = Group::parse(text).filter(|_| depth < DEPTH_MAX) else { return };
    let is_collection = group.bracket == b'[' || group.bracket == b'{' && group.name.is_empty();
    if is_collection {
        *counts.entry(field.into()).or_default() += group.items.len() as u64;
    }
    for item in group.items {
        let (key, value) = entry(item);
        let is_field = group.bracket == b'{' && !is_collection && !is_inside;
        let path = match (is_field, field) {
            (false, _) => field.into(),
            (true, "") => key.into(),
            (true, _) => format!("{field}.{key}"),
        };
        let value = if value.is_empty() { item } else { value };
        count_elements((&path, is_inside || is_collection), value, depth + 1, counts);
    }
}

struct Changes {
    all: Vec<Change>,
    most: usize,
}

impl Changes {
    fn compare(&mut self, field: &str, before: &str, after: &str, depth: usize) {
        if before == after || self.all.len() >= self.most {
            return;
        }
        let both = Group::parse(before).zip(Group::parse(after)).filter(|_| depth < DEPTH_MAX);
        let both = both.filter(|(old, new)| (old.name, old.bracket) == (new.name, new.bracket));
        let Some((old, new)) = both else { return self.add(field, before, after) };
        let same = |(old, new): &(&&str, &&str)| old == new;
        let begin = old.items.iter().zip(&new.items).take_while(same).count();
        let (gone, come) = (&old.items[begin..], &new.items[begin..]);
        let end = gone.iter().rev().zip(come.iter().rev()).take_while(same).count();
        let (gone, come) = (&gone[..gone.len() - end], &come[..come.len() - end]);
        match (old.bracket, gone, come) {
            // The name of a variant says more than the number in it.
            (b'(', ..) if before.len() <= 16 && old.name != "Some" => {
                self.add(field, before, after);
            }
            (b'(', [gone], [come]) if old.items.len() == 1 => {
                self.compare(field, gone, come, depth + 1);
            }
            (b'(', ..) if before.len() <= 32 || gone.len() != come.len() => {
                self.add(field, before, after);
            }
            (b'(' | b'[', ..) if gone.len() == come.len() && gone.len() <= 3 => {
                for (at, (gone, come)) in (begin..).zip(gone.iter().zip(come)) {
                    self.compare(&format!("{field}[{at}]"), gone, come, depth + 1);
                }
            }
            _ => self.compare_items(field, old.name.is_empty(), [gone, come], depth),
        }
    }

    /// Compares the fields of a struct, or the items of a collection.
    fn compare_items(
        &mut self,
        field: &str,
        is_collection: bool,
        [old, new]: [&[&str]; 2],
        depth: usize,
    ) {
        let [mut old_sorted, mut new_sorted] = [old, new].map(<[&str]>::to_vec);
        old_sorted.sort_by_cached_key(|item| entry(item).0);
        new_sorted.sort_by_cached_key(|item| entry(item).0);
        let find =
            |items: &[&str], key: &str| items.binary_search_by(|it| entry(it).0.cmp(key)).ok();
        let mut lost = Vec::new();
        for item in old {
            let (key, before) = entry(item);
            let Some(at) = find(&new_sorted, key) else {
                lost.push(*item);
                continue;
            };
            let path = match (is_collection, field) {
                (true, _) => format!("{field}[{key}]"),
                (false, "") => key.into(),
                (false, _) => format!("{field}.{key}"),
            };
            self.compare(&path, before, entry(new_sorted[at]).1, depth + 1);
        }
        let is_new = |item: &&str| find(&old_sorted, entry(item).0).is_none();
        let gained: Vec<&str> = new.iter().copied().filter(is_new).collect();
        self.add(field, &lost.join(", "), "");
        self.add(field, "", &gained.join(", "));
    }

    fn add(&mut self, field: &str, before: &str, after: &str) {
        if before != after && self.all.len() < self.most {
            self.all.push((field.into(), before.into(), after.into()));
        }
    }
}

/// A value with brackets: `Name { a: 1 }`, `Some(1)`, `[1, 2]` or `{1: 2}`.
struct Group<'a> {
    name: &'a str,
    bracket: u8,
    items: Vec<&'a str>,
}

impl<'a> Group<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let open = text.find(|char: char| !char.is_alphanumeric() && !matches!(char, '_' | ' '))?;
        let bracket = text.as_bytes()[open];
        let close = [('(', ')'), ('[', ']'), ('{', '}')];
        let (_, close) = close.into_iter().find(|(open, _)| *open == char::from(bracket))?;
        let mut rest = text[open + 1..].strip_suffix(close)?;
        let mut items = Vec::new();
        while !rest.trim_start().is_empty() {
            let end = outside(rest, b',')?;
            items.push(rest[..end].trim());
            rest = rest.get(end + 1..).unwrap_or_default();
        }
        Some(Self { name: text[..open].trim_end(), bracket, items })
    }
}

/// The key and the value of an item. An element of a list or a set is its own key.
fn entry(item: &str) -> (&str, &str) {
    let (key, value) = item.split_at(outside(item, b':').unwrap_or(item.len()));
    value.strip_prefix(": ").map_or((item, ""), |value| (key, value))
}

/// The position of the first such byte outside of brackets and strings, or the length of the text.
/// `None` if a bracket closes that was never opened.
fn outside(text: &str, wanted: u8) -> Option<usize> {
    let (mut depth, mut is_quoted, mut is_escaped) = (0_usize, false, false);
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = is_quoted,
            b'"' => is_quoted = !is_quoted,
            _ if is_quoted => (),
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth = depth.checked_sub(1)?,
            _ if byte == wanted && depth == 0 => return Some(at),
            _ => (),
        }
    }
    Some(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[track_caller]
    fn check(before: &str, after: &str, expected: &[&str]) {
        let changes = difference(before, after, 9);
        let lines = changes.iter().map(|(field, old, new)| format!("{field}|{old}|{new}"));
        assert_eq!(lines.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn names_the_innermost_part_that_differs() {
        check("N { a: 1, b: Some(n2) }", "N { a: 1, b: Some(n3) }", &["b|n2|n3"]);
        check("N { a: 1, b: Some(n2) }", "N { a: 2, b: None }", &["a|1|2", "b|Some(n2)|None"]);
        check("N { p: {n1: P { next: 4 }} }", "N { p: {n1: P { next: 1 }} }", &["p[n1].next|4|1"]);
        check(
            "N { r: Candidate { votes: 1 } }",
            "N { r: Leader }",
            &["r|Candidate { votes: 1 }|Leader"],
        );
        check("N { at: (1, n2) }", "N { at: (2, n2) }", &["at|(1, n2)|(2, n2)"]);
        check("N { v: [0, 5, 0] }", "N { v: [0, 6, 0] }", &["v[1]|5|6"]);
        check("Parrot", "Parrot", &[]);
    }

    #[test]
    fn collections_lose_and_gain_elements() {
        check("N { s: {1, 2, 3, 9} }", "N { s: {2, 7, 9} }", &["s|1, 3|", "s||7"]);
        check("N { m: {} }", "N { m: {n1: [1, 2]} }", &["m||n1: [1, 2]"]);
        check(
            "N { log: [E { t: 1 }, E { t: 2 }] }",
            "N { log: [E { t: 1 }] }",
            &["log|E { t: 2 }|"],
        );
        check(r#"N { s: {"a, \"}"} }"#, r#"N { s: {"a, \"}", "b: c"} }"#, &[r#"s||"b: c""#]);
    }

    #[test]
    fn accepts_any_text() {
        let mut rng = Rng::new(1);
        let pieces =
            ["N ", "{", "}", "(", ")", "[", "]", ", ", ": ", ":", "\"", "\\", "é", "1", "'"];
        for _ in 0..20_000 {
            let [before, after] = [0; 2].map(|_| {
                let inner: String = (0..rng.below(12)).map(|_| *rng.pick(&pieces)).collect();
                format!("N {{{inner}}}")
            });
            assert!(difference(&before, &after, 3).len() <= 3);
        }
    }
}
