//! Describes the rows that a commit changed.

use splitbrain_core::SharedSort;
use splitbrain_stack_run::record::{ChangeKind, ColumnChange, RowChange};
use splitbrain_term::text::shown;

const VALUE_MAX: usize = 40;
/// No line has room for more.
const ROWS_MAX: usize = 12;

/// Starts with the tables that the finding names, and puts updates before the other changes, whose
/// values are already in their statements.
pub(super) fn summary(changes: &[RowChange], finding: &str) -> String {
    let mut changes = Vec::from_iter(changes);
    changes.shared_sort_by_key(|it| (!finding.contains(&it.table), it.kind != ChangeKind::Update));
    changes.shared_sort_by_key(|row| row.columns.iter().all(|it| it.old == it.new || is_time(it)));
    let more = (changes.len() > ROWS_MAX).then(|| "…".into());
    Vec::from_iter(changes.into_iter().take(ROWS_MAX).map(describe).chain(more)).join("; ")
}

/// Such as `stock[tea].available 5 → 4`, or `+orders[7] (tea, 1)` for an insert.
fn describe(change: &RowChange) -> String {
    let value = |it: Option<&String>| it.map_or("?".into(), |it| shown(it, VALUE_MAX));
    let values = |is_key| {
        let columns = change.columns.iter().filter(|it| it.is_key == is_key);
        let columns = columns.filter(|it| is_key || !is_time(it));
        Vec::from_iter(columns.map(|it| value(it.old.as_ref().or(it.new.as_ref())))).join(", ")
    };
    let within = |open, text: String, close| {
        if text.is_empty() { text } else { format!("{open}{text}{close}") }
    };
    let row = change.table.clone() + &within("[", values(true), "]");
    let update = |it: &ColumnChange| {
        let [old, new] = [(&it.old, &it.new), (&it.new, &it.old)].map(|(own, other)| {
            own.as_ref().map(|it| from_difference(it, other.as_deref().unwrap_or("")))
        });
        format!("{} {} → {}", it.name, value(old.as_ref()), value(new.as_ref()))
    };
    match change.kind {
        ChangeKind::Insert => format!("+{row}{}", within(" (", values(false), ")")),
        ChangeKind::Delete => format!("-{row}{}", within(" (", values(false), ")")),
        ChangeKind::Truncate => format!("{row} truncated"),
        ChangeKind::Update => {
            let is_changed =
                |it: &&ColumnChange| !it.is_key || it.old.is_some() && it.old != it.new;
            let mut columns = Vec::from_iter(change.columns.iter().filter(is_changed));
            if columns.iter().any(|column| !is_time(column)) {
                columns.retain(|column| !is_time(column));
            }

            match Vec::from_iter(columns.into_iter().map(update)).join(", ") {
                columns if columns.is_empty() => format!("{row} gets the same values again"),
                columns => format!("{row}.{columns}"),
            }
        }
    }
}

/// Whether a column holds a moment that a clock has measured, as `updated_at` does.
fn is_time(column: &ColumnChange) -> bool {
    let value = column.new.as_ref().or(column.old.as_ref());
    let shape =
        value.map(|text| text.trim_matches('\'').replace(|it: char| it.is_ascii_digit(), "0"));
    shape.is_some_and(|shape| shape.starts_with("0000-00-00") && shape.contains(":00:00."))
}

/// Skips most of a long start that both values share.
fn from_difference(value: &str, other: &str) -> String {
    const CONTEXT: usize = 10;
    match value.chars().zip(other.chars()).take_while(|(a, b)| a == b).count() {
        shared if shared <= 2 * CONTEXT => value.into(),
        shared => ['…'].into_iter().chain(value.chars().skip(shared - CONTEXT)).collect(),
    }
}
