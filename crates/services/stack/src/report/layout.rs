//! Lays out rows as lines of text, with their steps on the left and their source on the right.

use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::time::{MS, SECOND};
use splitbrain_term::text::{shown, width, wrap};

use super::rows::{Row, RowKind};

const PARTIES_MAX: usize = 30;
/// A narrower timeline with source lines only shows its times if it lasts at least `BRIEF`.
const WIDE: usize = 100;
const BRIEF: u64 = 200 * MS;
/// How far the rest of a long statement is indented beyond its row's label.
const CONTINUATION_INDENT: usize = 5;
const MINUTE: u64 = 60 * SECOND;
/// Anything longer is a listing, whose statements are not compared with each other.
const TIMELINE_ROWS_MAX: usize = 24;

pub(super) fn lines(rows: &[Row], columns: usize) -> Vec<(RowKind, String)> {
    let span = rows.last().zip(rows.first()).map_or(0, |(last, first)| last.at - first.at);
    let has_times = columns >= WIDE
        || span >= BRIEF
        || rows.iter().all(|it| it.frame.is_none() || it.step.is_none());
    let steps = column(rows, |row| row.step.map(|it| it.to_string()));
    let time = |row: &Row| match row.at {
        0 if row.is_election() => "start".into(),
        at if span >= 60 * MINUTE => format!("{}h{:02}m", at / MINUTE / 60, at / MINUTE % 60),
        at => format!("{}ms", at / MS),
    };
    let times = column(rows, |row| has_times.then(|| time(row)));
    let tags = rows.iter().filter_map(Row::tag).map(|it| it.len() + 1).max().unwrap_or(0);
    let files = set_of(rows.iter().flat_map(|it| &it.frame).map(|it| &*it.file));
    let neighbors = if rows.len() <= TIMELINE_ROWS_MAX { rows } else { &[] };
    let line = |(at, row): (usize, &Row)| {
        let parties = match row.kind {
            RowKind::Fault => "✗".into(),
            RowKind::Deploy => "▸".into(),
            _ => shown(&row.parties, PARTIES_MAX) + " ",
        };
        let label = match (row.tag(), row.kind) {
            (None, RowKind::Fault | RowKind::Deploy) => String::new(),
            (tag, _) => format!("{:<tags$}", tag.unwrap_or_default()),
        };
        let head = format!("{}{} {label}{parties} ", steps[at], times[at]);
        let source = source(row, &files, columns / 4).unwrap_or_default();
        let room = columns.saturating_sub(width(&head) + width(&source));
        let (request, response) = row.halves(neighbors, room);

        let indent = " ".repeat(width(&steps[at]) + width(&times[at]) + tags + CONTINUATION_INDENT);
        let (words, rest) = broken(&request, &response, room, columns.saturating_sub(indent.len()));
        let padding = if source.is_empty() { 0 } else { room.saturating_sub(width(&words)) };

        let first = head + &words + &" ".repeat(padding) + &source;
        let rest = rest.into_iter().map(move |line| format!("{indent}{line}"));
        let kind = row.kind;
        [first].into_iter().chain(rest).map(move |line| (kind, line))
    };
    rows.iter().enumerate().flat_map(line).collect()
}

/// What fits into the `room` of a row's first line, and the rest in lines of this many `columns`.
fn broken(request: &str, response: &str, room: usize, columns: usize) -> (String, Vec<String>) {
    if width(request) + width(response) <= room {
        return (format!("{request}{response}"), Vec::new());
    }

    let first = wrap(request, room, "", "").into_iter().next().unwrap_or_default();
    let rest = format!("{}{response}", request.strip_prefix(&first).unwrap_or(request));
    (first, wrap(rest.trim_start(), columns, "", ""))
}

/// Right-aligned cells, each with a space before it. An empty column takes no room.
fn column(rows: &[Row], cell: impl Fn(&Row) -> Option<String>) -> Vec<String> {
    let cells = Vec::from_iter(rows.iter().map(cell));
    let width = cells.iter().flatten().map(|it| it.len() + 1).max().unwrap_or(0);
    cells.into_iter().map(|it| format!("{:>width$}", it.unwrap_or_default())).collect()
}

/// The file's name and the line, with as many directories as tell it from the other rows' files.
fn source(row: &Row, files: &BTreeSet<&str>, room: usize) -> Option<String> {
    let frame = row.frame.as_ref()?;
    let others = || files.iter().filter(|it| **it != frame.file);
    let mut tails = frame.file.rmatch_indices('/').map(|it| &frame.file[it.0 + 1..]);
    let name = tails.find(|tail| others().all(|it| !it.ends_with(tail)));
    Some(format!(" {}:{}", shown(name.unwrap_or(&frame.file), room), frame.line))
}
