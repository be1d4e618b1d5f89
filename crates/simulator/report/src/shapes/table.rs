//! Tables side by side: a row for each key, and a column for each group of equal nodes.
//!
//! RULES       If the rows are too few, those with a change stay first, then those in which the
//!             nodes differ, and of these the ones that the finding names. `–` stands for a missing
//!             key, and `…` for a part that is cut.

use splitbrain_core::{Shape, SharedSort};
use splitbrain_term::text::{plural, shown, width};

use super::figure::{Figure, Held, INDENT, ITEMS_MAX, keep_best, more_nodes, names};
use crate::style::{Ink, Line};

/// The maximum width of a key, and the limits for that of a value.
const KEY: usize = 16;
const VALUE_MIN: usize = 8;
const VALUE_MAX: usize = 30;
/// The maximum number of keys of all nodes together.
const KEYS_MAX: usize = 8 * ITEMS_MAX;

pub(super) fn draw(figure: &Figure, columns: usize, rows: usize) -> Vec<Line> {
    let (mut groups, keys) = (figure.groups(), keys(&figure.held));
    if keys.is_empty() {
        return vec![figure.head().then(Ink::Dim, "  empty")];
    }
    let widest = keys.iter().map(|key| INDENT + 2 + width(&shown(key, KEY)));
    let left = widest.fold(figure.head().width(), usize::max) + 2;
    let room = columns.saturating_sub(left + 12);
    let fitting = (room / (VALUE_MIN + 2)).max(2);
    let mut notes = vec![more_nodes(&keep_best(&mut groups, fitting, |_, it| !it.is_changed))];
    let each = (room / groups.len()).saturating_sub(2).clamp(VALUE_MIN, VALUE_MAX);
    let row = |at: usize| -> (&str, Vec<(Ink, String)>) {
        (keys[at], groups.iter().map(|held| held.cell(|it| value(it, &keys, at))).collect())
    };
    let mut table: Vec<_> = (0..keys.len()).map(row).collect();
    let rank = |at: usize, (key, cells): &(&str, Vec<(Ink, String)>)| {
        let mut known = cells.iter().filter(|(_, text)| text != "…");
        let is_equal = known.next().is_none_or(|first| known.all(|cell| cell == first));
        let is_named = figure.keys.iter().any(|it| it == *key);
        (cells.iter().all(|(ink, _)| *ink == Ink::Plain), is_equal, !is_named, usize::MAX - at)
    };
    let left_out = keep_best(&mut table, rows.saturating_sub(1).max(1), rank).len() as u64;
    notes.extend((left_out > 0).then(|| plural(left_out, "more row")));
    let mut lines = vec![figure.head()];
    let key = |key: &str| Line::indented(INDENT + 2).then(Ink::Plain, shown(key, KEY));
    lines.extend(table.iter().map(|(name, _)| key(name)));
    let mut column = left;
    for (at, held) in groups.iter().enumerate() {
        let cells = table.iter().map(|(_, cells)| match &cells[at] {
            (_, text) if text.is_empty() => (Ink::Dim, "–".into()),
            (Ink::Strong, text) if width(text) > each => (Ink::Strong, shown(text, each - 1) + "*"),
            (ink, text) => (*ink, shown(text, each)),
        });
        for (line, (ink, text)) in
            lines.iter_mut().zip([(Ink::Dim, names(&held.nodes))].into_iter().chain(cells))
        {
            *line = std::mem::take(line).up_to(column).then(ink, text);
        }
        column = lines.iter().map(Line::width).max().unwrap_or(column) + 2;
    }
    notes.retain(|note| !note.is_empty());
    let note = notes.join(" · ");
    let column = columns.saturating_sub(width(&note));
    lines[0] = std::mem::take(&mut lines[0]).up_to(column).then(Ink::Dim, note);
    lines
}

fn rows_of(shape: &Shape) -> &[(String, String)] {
    if let Shape::Table { rows, .. } = shape { rows } else { &[] }
}

/// The keys of all tables, each after its predecessor in its table. Numbers are sorted.
fn keys(groups: &[Held]) -> Vec<&str> {
    let before = groups.iter().filter(|held| held.is_changed).filter_map(|it| it.before.as_ref());
    let mut keys: Vec<&str> = Vec::new();
    for shape in groups.iter().map(|held| &held.shape).chain(before) {
        let is_new = rows_of(shape).iter().all(|(key, _)| !keys.contains(&&**key));
        let mut next = if is_new { keys.len() } else { 0 };
        for (key, _) in rows_of(shape) {
            match keys.iter().position(|known| known == key) {
                Some(at) => next = at + 1,
                None if keys.len() < KEYS_MAX => {
                    keys.insert(next, key);
                    next += 1;
                }
                None => {}
            }
        }
    }
    if keys.iter().all(|key| key.parse::<i128>().is_ok()) {
        keys.shared_sort_by_key(|key| key.parse::<i128>().ok());
    }
    keys
}

/// The value of the key at this place; empty if the table lacks the key.
fn value(shape: &Shape, keys: &[&str], at: usize) -> String {
    let rows = rows_of(shape);
    match rows.iter().find(|(key, _)| key == keys[at]) {
        Some((_, value)) if value.is_empty() => "✓".into(),
        Some((_, value)) => shown(value, 2 * VALUE_MAX),
        None if rows.len() == ITEMS_MAX && keys[at..].contains(&&*rows[0].0) => "…".into(),
        None => String::new(),
    }
}
