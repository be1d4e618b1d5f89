//! A finding as lines for a terminal.

use splitbrain_core::{Edge, End, Finding, OperationId, Point, Proof, Refused, SharedSort};
use splitbrain_term::text::{plural, shown, width, wrapped};

use super::{DRAWN_MAX, Shown, cycle_name, matter};

/// The maximum length of an order that is shown in full.
const ORDER_MAX: usize = 12;
/// The width of the picture of a history, in columns.
const PICTURE: usize = 24;

/// Returns the evidence of a finding, to be shown below its sentence: first the operations that
/// show it, as bars, and then its proof, step by step. No line is wider than `columns`.
///
/// ```
/// use splitbrain_checkers::show::{Shown, lines};
/// use splitbrain_core::{End, Finding, OperationId};
///
/// let shown = [OperationId(0), OperationId(1)];
/// let finding = Finding::new("LIN-STALE-READ", "...").operations(shown);
/// let texts = ["write x=1", "read x → nothing"];
/// let show = |id: OperationId| Shown {
///     lane: format!("c{}", id.0 + 1),
///     text: texts[id.0 as usize].into(),
///     invoked: id.0 * 2,
///     completed: Some(id.0 * 2 + 1),
///     end: End::Ok,
/// };
/// assert_eq!(
///     lines(&finding, &show, 60),
///     [
///         "c1  write x=1 ✓         ├──────┤",
///         "c2  read x → nothing ✓                 ├───────┤",
///     ]
/// );
/// ```
pub fn lines(
    finding: &Finding,
    show: &dyn Fn(OperationId) -> Shown,
    columns: usize,
) -> Vec<String> {
    let matter = matter(finding);
    let left_out = matter.len().saturating_sub(DRAWN_MAX);
    let last = &matter[left_out..];
    let operations: Vec<(OperationId, Shown)> = last.iter().map(|id| (*id, show(*id))).collect();
    let mut lines = Vec::new();
    if left_out > 0 {
        lines.push(format!("... {} before", plural(left_out as u64, "operation")));
    }
    lines.extend(history(finding, &operations, columns));
    match &finding.proof {
        Some(Proof::Cycle(edges)) => cycle(finding, edges, show, columns, &mut lines),
        Some(Proof::Stuck { order, next }) => stuck(order, next, show, columns, &mut lines),
        None => (),
    }
    lines
}

/// Returns one line for each operation: the client, the operation, its outcome, and a bar at its
/// position. If this is too wide for an operation, its text takes as many lines as it needs, and
/// the bar is on its own line.
fn history(finding: &Finding, operations: &[(OperationId, Shown)], columns: usize) -> Vec<String> {
    const TEXT_LINES: usize = 4;
    let labelled: Vec<(String, String)> = operations
        .iter()
        .map(|(id, operation)| {
            let mark = match operation.end {
                End::Ok => "✓",
                End::Failed => "✗",
                End::Unknown => "?",
            };
            let name = cycle_name(finding, *id).map_or(String::new(), |name| name + " ");
            (shown(&operation.lane, 12), format!("{name}{} {mark}", operation.text))
        })
        .collect();
    let lanes = labelled.iter().map(|(lane, _)| width(lane)).max().unwrap_or(0);
    let texts = labelled.iter().map(|(_, text)| width(&shown(text, columns))).max().unwrap_or(0);
    let ranks = Ranks::new(operations.iter().map(|(_, operation)| operation));
    let fits = lanes + texts + PICTURE + 4 <= columns;
    let pad = |text: &str, to: usize| " ".repeat(to.saturating_sub(width(text)));
    let mut lines = Vec::new();
    for ((lane, text), (_, operation)) in labelled.iter().zip(operations) {
        let (bar, lane_pad) = (ranks.bar(operation), pad(lane, lanes));
        if fits {
            let text = shown(text, columns);
            lines.push(format!("{lane}{lane_pad}  {text}{}  {bar}", pad(&text, texts)));
            continue;
        }
        let room = columns.saturating_sub(lanes + 2).max(20);
        for (at, part) in wrapped(text, room, TEXT_LINES).iter().enumerate() {
            let lane = if at == 0 { lane } else { "" };
            lines.push(format!("{lane}{}  {part}", pad(lane, lanes)));
        }
        lines.push(format!("{}  {bar}", pad("", lanes)));
    }
    lines.iter().map(|line| line.trim_end().to_owned()).collect()
}

/// The positions of requests and responses as ranks, because only their order is known.
pub(super) struct Ranks {
    places: Vec<u32>,
}

impl Ranks {
    pub(super) fn new<'a>(operations: impl Iterator<Item = &'a Shown>) -> Self {
        let mut places: Vec<u32> = operations
            .flat_map(|operation| [Some(operation.invoked), operation.completed])
            .flatten()
            .collect();
        places.shared_sort();
        places.dedup();
        Self { places }
    }

    pub(super) fn count(&self) -> usize {
        self.places.len()
    }

    /// The number of positions up to and including this one.
    pub(super) fn rank(&self, place: u32) -> usize {
        self.places.partition_point(|other| *other <= place)
    }

    fn bar(&self, operation: &Shown) -> String {
        let steps = (self.count().max(2) - 1).max(1);
        let column = |place| (self.rank(place) - 1) * (PICTURE - 1) / steps;
        let from = column(operation.invoked);
        let indent = " ".repeat(from);
        match operation.completed.filter(|_| operation.end != End::Unknown) {
            Some(end) => {
                let inner = column(end).saturating_sub(from + 1);
                format!("{indent}├{}┤", "─".repeat(inner))
            }
            None => format!("{indent}├{}▷", "─".repeat((PICTURE - from).saturating_sub(2))),
        }
    }
}

fn cycle(
    finding: &Finding,
    edges: &[Edge],
    show: &dyn Fn(OperationId) -> Shown,
    columns: usize,
    lines: &mut Vec<String>,
) {
    const WHY_LINES: usize = 6;
    let name = |id| cycle_name(finding, id).unwrap_or_else(|| show(id).lane);
    for edge in edges.iter().take(DRAWN_MAX) {
        let (from, to) = (name(edge.from), name(edge.to));
        let short = in_short(edge, &from, &to).map_or(String::new(), |short| format!(": {short}"));
        lines.push(shown(&format!("{from} must come before {to}{short}"), columns));
        for part in wrapped(&edge.why, columns.saturating_sub(4).max(20), WHY_LINES) {
            lines.push(format!("    {part}"));
        }
    }
    if let Some(more) = edges.len().checked_sub(DRAWN_MAX + 1) {
        lines.push(format!("... and {}", plural(more as u64 + 1, "more step")));
    }
    let which = match edges {
        [one, other] => format!("{} and {}", name(one.from), name(other.from)),
        all => format!("these {}", all.len()),
    };
    let circle = format!("this is a cycle, so no order of {which} explains the reads");
    lines.push(shown(&circle, columns));
}

/// Explains an edge in a few words, with its usual short name. Returns `None` if the reason of the
/// edge already says so.
fn in_short(edge: &Edge, from: &str, to: &str) -> Option<String> {
    match &*edge.kind {
        "ww" => Some(format!("{to} wrote later than {from} (ww)")),
        "wr" => Some(format!("{to} saw what {from} wrote (wr)")),
        "rw" => Some(format!("{from} missed what {to} wrote (rw)")),
        _ => None,
    }
}

fn stuck(
    order: &[Point],
    next: &[Refused],
    show: &dyn Fn(OperationId) -> Shown,
    columns: usize,
    lines: &mut Vec<String>,
) {
    let skipped = order.len().saturating_sub(ORDER_MAX);
    let brief = |id: OperationId, room: usize| {
        let operation = show(id);
        shown(&format!("{} {}", operation.lane, operation.text), room)
    };
    if order.is_empty() {
        lines.push("no operation can come first:".to_owned());
    } else {
        lines.push("the longest possible order:".to_owned());
        if skipped > 0 {
            lines.push(format!("     ... {} before", plural(skipped as u64, "operation")));
        }
        for (at, point) in order.iter().enumerate().skip(skipped) {
            let text = brief(point.operation, columns.saturating_sub(8));
            lines.push(format!("  {:>4}  {text}", at + 1));
        }
        lines.push("no operation can come next:".to_owned());
    }
    for refused in next {
        lines.push(format!("  ✗  {}", brief(refused.operation, columns.saturating_sub(5))));
        for part in wrapped(&refused.why, columns.saturating_sub(8).max(20), 6) {
            lines.push(format!("        {part}"));
        }
    }
}
