//! The part "why it could happen": the lines of a story, with their details.

use std::collections::BTreeMap;

use splitbrain_core::EventId;
use splitbrain_term::text::{clock, source, width, wrapped};

use crate::evidence::Evidence;
use crate::story::{Story, StoryLine};
use crate::style::{COLUMNS, Ink, Line, Style, write};

/// The indentation of the details of an event.
const DETAIL_INDENT: usize = 16;
/// The maximum number of rows of a detail: on a screen, and in the whole story.
const DETAIL_LINES: usize = 2;
const WHOLE_DETAIL_LINES: usize = 7;
const SOURCE_COLUMNS: usize = 24;

/// The whole story of a failed run: more events than a screen has room for, and their details in
/// full. Empty if the run has no finding.
pub fn whole_story(evidence: &Evidence<'_>, style: Style) -> String {
    let lines = in_full(&Story::whole(evidence).lines);
    if lines.is_empty() { String::new() } else { format!("\n{}", write(lines, style)) }
}

/// All these events, in their order. Nothing is cut.
pub(super) fn in_full(story: &[StoryLine]) -> Vec<Line> {
    let (mut lines, mut room) = (Vec::from_iter(title(story)), usize::MAX);
    for told in story {
        lines.extend(wrapped_cause(told, COLUMNS));
        lines.extend(details(told.says.lines(), COLUMNS, WHOLE_DETAIL_LINES, &mut room));
    }
    lines
}

/// The decisive events in the order of time, in at most `room` rows. `ranked` has the most
/// important one first. The room goes to the first `always` events, then to the first details of
/// each, then to their other details, and then to further events.
pub(super) fn within(
    ranked: &[StoryLine],
    always: usize,
    columns: usize,
    room: usize,
) -> Vec<Line> {
    let (always, further) = ranked.split_at(always.min(ranked.len()));
    let mut events: BTreeMap<EventId, Vec<Line>> =
        always.iter().map(|told| (told.event, cause(told, columns))).collect();
    let mut room = room.saturating_sub(1 + events.values().map(Vec::len).sum::<usize>());
    for are_first in [true, false] {
        for (rank, told) in always.iter().enumerate() {
            let first = first_details(rank);
            let (skipped, taken) = if are_first { (0, first) } else { (first, usize::MAX) };
            let texts = told.says.lines().skip(skipped).take(taken);
            let lines = details(texts, columns, DETAIL_LINES, &mut room);
            events.entry(told.event).or_default().extend(lines);
        }
    }
    for told in further {
        let mut lines = cause(told, columns);
        let Some(left) = room.checked_sub(lines.len()) else { break };
        room = left;
        lines.extend(details(told.says.lines(), columns, DETAIL_LINES, &mut room));
        events.insert(told.event, lines);
    }
    title(ranked).into_iter().chain(events.into_values().flatten()).collect()
}

/// The number of details of an event that come before those of less important events.
pub(super) const fn first_details(rank: usize) -> usize {
    if rank == 0 { 2 } else { 1 }
}

fn title(story: &[StoryLine]) -> Option<Line> {
    (!story.is_empty()).then(|| Line::indented(2).then(Ink::Strong, "why it could happen"))
}

fn time(told: &StoryLine) -> Line {
    Line::default().then(Ink::Dim, format!("    {:>8}  ", clock(told.at)))
}

/// A decisive event with its time and its line of code: one row, unless the page is narrow.
fn cause(told: &StoryLine, columns: usize) -> Vec<Line> {
    if columns < COLUMNS {
        return wrapped_cause(told, columns);
    }
    let time = time(told);
    let room = COLUMNS.saturating_sub(time.width() + 2 + width(&told.sentence));
    let position = source(told.source.as_deref().unwrap_or(""), room.clamp(12, SOURCE_COLUMNS));
    vec![time.then(Ink::Plain, told.sentence.clone()).flush_right(Ink::Dim, position)]
}

/// The same in as many rows as it needs.
fn wrapped_cause(told: &StoryLine, columns: usize) -> Vec<Line> {
    let time = time(told);
    let begins = time.width();
    let mut lines: Vec<Line> = Vec::new();
    for text in wrapped(&told.sentence, columns - begins, 9) {
        let line = if lines.is_empty() { time.clone() } else { Line::indented(begins) };
        lines.push(line.then(Ink::Plain, text));
    }
    let mut last = lines.pop().unwrap_or(time);
    let position = told.source.as_deref().unwrap_or("");
    let position = source(position, (columns - begins).min(SOURCE_COLUMNS));
    if columns >= COLUMNS && !position.is_empty() && last.width() + 2 + width(&position) > columns {
        lines.push(std::mem::take(&mut last));
    }
    lines.extend(last.beside(columns, Ink::Dim, position));
    lines
}

/// The details below a decisive event, in at most `each` rows each, as far as there is room. They
/// use up this room.
fn details<'a>(
    texts: impl Iterator<Item = &'a str>,
    columns: usize,
    each: usize,
    room: &mut usize,
) -> Vec<Line> {
    let indent = if columns < COLUMNS { 6 } else { DETAIL_INDENT };
    let mut lines = Vec::new();
    for text in texts {
        let rows = wrapped(text, columns - indent, each.min(*room));
        *room -= rows.len();
        lines.extend(rows.into_iter().map(|row| Line::indented(indent).then(Ink::Dim, row)));
    }
    lines
}
