//! Logs below each other, aligned by index.
//!
//! ```text
//! log         1…13  14        15                                 [committed] t: term
//! n1 down     […]   [t1 x=4]  [t2 x=1]
//! n2 leader   […]   [t1 x=4]   t3 y=2
//! ```
//!
//! RULES       The indexes at which the logs begin to differ get a column first. Indexes without a
//!             column are folded into `…`.

use std::collections::BTreeSet;

use splitbrain_core::{Shape, SharedSort};
use splitbrain_term::text::{shown, width};

use super::figure::{Figure, Held, INDENT, keep_best, more_nodes};
use crate::style::{Ink, Line};

/// The maximum width of the words of an entry.
const WORDS: usize = 12;
/// The number of equal entries that stay on each side of the most important index.
const CONTEXT: u64 = 2;
const LEGEND: &str = "[committed]";

/// A term and a few words.
pub(super) type Entry = (u64, String);

/// The fields of a shape that is a log.
#[derive(Clone, Copy)]
pub(super) struct Log<'a> {
    pub(super) first: u64,
    pub(super) committed: u64,
    entries: &'a [Entry],
}

impl<'a> Log<'a> {
    pub(super) fn of(shape: &'a Shape) -> Option<Self> {
        let Shape::Log { first, entries, committed, .. } = shape else { return None };
        Some(Self { first: *first, committed: *committed, entries })
    }

    pub(super) fn get(self, index: u64) -> Option<&'a Entry> {
        self.entries.get(usize::try_from(index.checked_sub(self.first)?).ok()?)
    }

    pub(super) fn entries(self) -> impl Iterator<Item = (u64, &'a Entry)> {
        (self.first..=u64::MAX).zip(self.entries)
    }
}

/// Whether two logs have different entries at one index.
pub(super) fn has_conflict(figure: &Figure) -> bool {
    let logs = logs(&figure.held);
    indexes(&logs).into_iter().any(|index| is_conflict(&logs, index))
}

pub(super) fn draw(figure: &Figure, columns: usize, rows: usize) -> Vec<Line> {
    let all = logs(&figure.held);
    let order = by_importance(figure, &all);
    let Some(anchor) = order.first().copied() else {
        let is_empty = all.iter().all(|log| log.first <= 1);
        return vec![figure.head().then(Ink::Dim, if is_empty { "  empty" } else { "  …" })];
    };
    let room = rows.saturating_sub(1).max(2);
    let mut held = figure.rows(room);
    // Each version of the most important entry keeps a row.
    let cells: Vec<String> =
        held.iter().map(|it| cell(&it.shape, (anchor, anchor), true)).collect();
    let rank = |at: usize, it: &Held| {
        (!it.is_changed, cells[..at].contains(&cells[at]), cells[at].is_empty())
    };
    let left_out = more_nodes(&keep_best(&mut held, room, rank));
    let has_terms = all.iter().any(|log| log.entries().any(|(_, (term, _))| *term > 0));
    let labels = held.iter().map(|held| width(&held.label()) + INDENT);
    let left = labels.fold(figure.head().width(), usize::max) + 1;
    let grid = Grid { held: &held, has_terms, focus: figure.focus, left, all: indexes(&all) };
    let note = if left_out.is_empty() { LEGEND.into() } else { format!("{LEGEND} · {left_out}") };
    let room = if columns < 60 { columns } else { columns - width(&note) - 1 };
    let mut lines = grid.lines(figure, &order.iter().copied().collect());
    if lines.iter().any(|line| line.width() > room) || order.len() > 8 {
        let mut chosen = BTreeSet::from([anchor]);
        lines = grid.lines(figure, &chosen);
        let is_dull = |index: u64| {
            index.abs_diff(anchor) > CONTEXT
                && held.iter().all(|it| grid.cell(it, index) == grid.cell(&held[0], index))
        };
        for index in order.into_iter().filter(|index| !is_dull(*index)) {
            chosen.insert(index);
            let wider = grid.lines(figure, &chosen);
            if wider[0].width() > room || wider.iter().any(|line| line.width() > columns) {
                break;
            }
            lines = wider;
        }
    }
    let notes = [format!("t: term · {note}"), note].into_iter().skip(usize::from(!has_terms));
    if let Some(note) = notes.into_iter().find(|it| lines[0].width() + 1 + width(it) <= columns) {
        lines[0] = lines[0].clone().up_to(columns - width(&note)).then(Ink::Dim, note);
    }
    lines
}

fn logs(held: &[Held]) -> Vec<Log<'_>> {
    held.iter().filter_map(|held| Log::of(&held.shape)).collect()
}

fn indexes(logs: &[Log<'_>]) -> BTreeSet<u64> {
    logs.iter().flat_map(|log| log.entries().map(|(index, _)| index)).collect()
}

fn is_conflict(logs: &[Log<'_>], index: u64) -> bool {
    let mut entries = logs.iter().filter_map(|log| log.get(index));
    entries.next().is_some_and(|first| entries.any(|other| other != first))
}

/// All indexes: first that of a loss or a change, then those at which the logs begin to differ and
/// at which they end, then the others by their distance from the first one.
fn by_importance(figure: &Figure, logs: &[Log<'_>]) -> Vec<u64> {
    let mut all = indexes(logs);
    let changed = || figure.held.iter().filter(|held| held.is_changed);
    let before: Vec<Log<'_>> = changed().filter_map(|it| Log::of(it.before.as_ref()?)).collect();
    // An entry that the last step has removed may be in no log any more.
    all.extend(indexes(&before).into_iter().filter(|at| logs.iter().any(|log| log.first <= *at)));
    let first = |is_it: &dyn Fn(u64) -> bool| all.iter().copied().find(|index| is_it(*index));
    let is_changed = |index: u64| {
        let words = |shape: &Shape| cell(shape, (index, index), true);
        changed().any(|held| {
            Log::of(&held.shape).is_some_and(|log| log.first <= index)
                && held.cell(words).0 == Ink::Strong
        })
    };
    let is_missing = |index| logs.iter().any(|log| log.first <= index && log.get(index).is_none());
    let mut order = vec![figure.focus, first(&is_changed)];
    order.extend([first(&|index| is_conflict(logs, index)), first(&is_missing)]);
    order.push(all.last().copied());
    let anchor = order.iter().flatten().copied().find(|index| all.contains(index)).unwrap_or(0);
    order.push(anchor.checked_sub(1));
    order.extend(logs.iter().map(|log| log.entries().last().map(|(index, _)| index)));
    order.extend(logs.iter().map(|log| Some(log.committed)));
    let mut rest = Vec::from_iter(all.iter().copied());
    rest.shared_sort_by_key(|index| index.abs_diff(anchor));
    order.into_iter().flatten().chain(rest).filter(|index| all.remove(index)).collect()
}

/// The entries of a log from one index to another, in one cell.
fn cell(shape: &Shape, (from, to): (u64, u64), has_terms: bool) -> String {
    let Some(log) = Log::of(shape) else { return String::new() };
    let words = match log.get(from).filter(|_| from == to) {
        Some((term, words)) if has_terms => format!("t{term} {}", shown(words, WORDS)),
        Some((_, words)) => shown(words, WORDS),
        None if from < log.first || log.get(from).is_some() => "…".into(),
        None => return String::new(),
    };
    let words = if words.is_empty() { "·" } else { words.trim_end() };
    if to <= log.committed { format!("[{words}]") } else { format!(" {words}") }
}

/// The rows of a figure, before its columns are chosen.
struct Grid<'a> {
    held: &'a [Held],
    has_terms: bool,
    focus: Option<u64>,
    /// The width of the labels.
    left: usize,
    /// The indexes that some log has.
    all: BTreeSet<u64>,
}

impl Grid<'_> {
    fn cell(&self, held: &Held, index: u64) -> (Ink, String) {
        held.cell(|shape| cell(shape, (index, index), self.has_terms))
    }

    /// The head and the logs, with a column for each chosen index and for each gap between them.
    fn lines(&self, figure: &Figure, chosen: &BTreeSet<u64>) -> Vec<Line> {
        let mut spans: Vec<(u64, u64)> = Vec::new();
        let mut next = self.all.first().map(|first| (*first).min(1));
        for index in chosen.iter().copied() {
            spans.extend(next.filter(|next| *next < index).map(|next| (next, index - 1)));
            spans.push((index, index));
            next = index.checked_add(1);
        }
        spans.extend(next.zip(self.all.last().copied()).filter(|(next, last)| next <= last));
        let label = |held: &Held| Line::indented(INDENT).then(Ink::Plain, held.label());
        let mut lines = vec![figure.head()];
        lines.extend(self.held.iter().map(label));
        let mut column = self.left;
        for (from, to) in spans {
            let is_focus = from == to && self.focus == Some(from);
            let mut cells = vec![match (from == to, is_focus) {
                (true, true) => (Ink::Bad, format!(" {from} ✗")),
                (true, false) => (Ink::Dim, format!(" {from}")),
                (false, _) => (Ink::Dim, format!(" {from}…{to}")),
            }];
            cells.extend(self.held.iter().map(|held| match from == to {
                true => self.cell(held, from),
                false => (Ink::Dim, cell(&held.shape, (from, to), self.has_terms)),
            }));
            let widest = cells.iter().map(|(_, text)| width(text)).max().unwrap_or(0);
            for (line, (ink, text)) in lines.iter_mut().zip(cells) {
                let ink = if is_focus && ink == Ink::Plain { Ink::Strong } else { ink };
                *line = std::mem::take(line).up_to(column).then(ink, text);
            }
            column += widest + 1;
        }
        lines
    }
}
