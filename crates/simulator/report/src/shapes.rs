//! The shapes of the nodes' states as text: logs, trees and tables side by side.
//!
//! PROBLEM     A story says that two nodes disagree about an entry. To see why, a reader needs
//!             their logs below each other, at a moment when the difference is still there.
//! IDEA        Shapes with the same name make one figure. A figure gets a number of rows, and
//!             fits itself to them: equal nodes share a row, and equal parts are folded.
//! RULES       A figure says what it leaves out. Text from a node is escaped and cut. No
//!             information depends on colour. A trace without shapes gives no line.
//! READ NEXT   shapes/timeline.rs → shapes/moment.rs → shapes/figure.rs → shapes/log.rs

mod cut;
mod figure;
mod log;
mod lost_entry;
mod moment;
mod small;
mod table;
mod timeline;
mod tree;

use splitbrain_core::workload::{Fact, key_name};
use splitbrain_core::{EventId, Shape, SharedSort};
use splitbrain_term::text::{clock, shown, width};

use crate::evidence::{Evidence, Threads};
use crate::run_step::RunStep;
use crate::style::{COLUMNS, Ink, Line, Style, page_width, write};
pub(crate) use cut::last_cut;
use figure::Figure;
pub(crate) use lost_entry::{Holds, LostEntry};
use timeline::Timeline;

/// The maximum number of rows of one figure.
const FIGURE_ROWS: usize = 24;

/// All shapes of all nodes at the moment that decides a failed run, or at the end of another run.
/// The text begins with an empty line. It is empty if the nodes have no shapes.
pub fn all_shapes(evidence: &Evidence<'_>, style: Style) -> String {
    paragraph(Snapshot::decisive(evidence).all(COLUMNS, usize::MAX), style)
}

/// The same, but only the shapes in which the nodes differ, and in at most this number of rows.
pub fn differing_shapes(evidence: &Evidence<'_>, rows: usize, style: Style) -> String {
    paragraph(Snapshot::decisive(evidence).differing(COLUMNS, rows.saturating_sub(1)), style)
}

/// The key under which a table would show the subject of a fact.
fn key_of(fact: Fact) -> Option<String> {
    match fact {
        Fact::Adds(element) | Fact::SeesTwice(element) => Some(element.to_string()),
        Fact::Writes { key, .. } | Fact::Reads { key, .. } => Some(key_name(key)),
        _ => None,
    }
}

fn paragraph(lines: Vec<Line>, style: Style) -> String {
    if lines.is_empty() { String::new() } else { format!("\n{}", write(lines, style)) }
}

/// The shapes of the nodes after each step of a diagram.
#[derive(Clone, Default, Debug)]
pub struct StepShapes {
    timeline: Timeline,
    /// For each step, its event, and the arrival that stands in the same row with its lane.
    steps: Vec<(EventId, Option<(u16, EventId)>)>,
}

impl StepShapes {
    /// Reads the shapes for the result of [`steps`](crate::steps).
    pub fn new(evidence: &Evidence<'_>, steps: &[RunStep]) -> Self {
        let timeline = Timeline::of(evidence.trace);
        if timeline.changes.is_empty() {
            return Self::default();
        }
        let threads = Threads::new(evidence);
        let end = evidence.decisive().events.len();
        let arrival = |step: &RunStep| {
            let flight = threads.flight(step.event).filter(|flight| flight.send == step.event)?;
            let has_row = |arrival: &EventId| steps.iter().any(|step| step.event == *arrival);
            Some((flight.to, flight.arrival().filter(|it| it.index() < end && !has_row(it))?))
        };
        Self { timeline, steps: steps.iter().map(|step| (step.event, arrival(step))).collect() }
    }

    /// The shapes after this step, in at most `rows` rows. A star marks what the step has changed.
    /// If the rows are too few for all shapes, those with a change stay.
    pub fn draw(&self, step: usize, rows: usize, columns: usize, style: Style) -> String {
        if step >= self.steps.len() {
            return String::new();
        }
        let mut figures = self.after(step);
        if let Some(before) = step.checked_sub(1).map(|step| self.after(step)) {
            figures.iter_mut().for_each(|figure| figure.compare_with(&before));
        }
        let mut order: Vec<usize> = (0..figures.len()).collect();
        order.shared_sort_by_key(|at| (!figures[*at].is_changed(), rank(&figures[*at])));
        let is_changed = figures.iter().any(Figure::is_changed);
        let remark = if is_changed { "* changed in this step" } else { "" };
        let snapshot = Snapshot { title: "the nodes".into(), remark: remark.into(), figures };
        write(snapshot.lines(&order, page_width(columns), rows), style)
    }

    /// A row shows a message together with its arrival, so the receiver may be ahead of the others.
    fn after(&self, step: usize) -> Vec<Figure> {
        let arrivals = || self.steps[..=step].iter().filter_map(|(_, arrival)| *arrival);
        self.timeline.figures(|node| {
            let own = arrivals().filter(|(lane, _)| *lane == node.0).map(|(_, event)| event);
            own.fold(self.steps[step].0, EventId::max)
        })
    }
}

/// The shapes of all nodes at one moment.
#[derive(Default)]
pub(crate) struct Snapshot {
    title: String,
    /// What to look at. May be empty.
    remark: String,
    figures: Vec<Figure>,
}

impl Snapshot {
    /// The moment that shows best why the run has failed. Without a finding, the end of the run.
    pub(crate) fn decisive(evidence: &Evidence<'_>) -> Self {
        let timeline = Timeline::of(evidence.trace);
        let Some(moment) = moment::find(evidence, &timeline) else { return Self::default() };
        let mut figures = timeline.figures(|_| moment.event);
        if let Some(finding) = evidence.findings.first() {
            let facts = evidence
                .trace
                .facts()
                .into_iter()
                .filter(|(id, _)| finding.operations.contains(id));
            let keys: Vec<String> = facts.filter_map(|(_, fact)| key_of(fact)).collect();
            figures.iter_mut().for_each(|figure| figure.keys.clone_from(&keys));
        }
        let mut remark = String::new();
        if let Some(loss) = moment.loss
            && let Some(figure) = figures.iter_mut().find(|figure| figure.name == loss.name)
        {
            (figure.has_loss, figure.focus, remark) = (true, loss.index, loss.sentence);
        }
        figures.shared_sort_by_key(rank);
        let at = clock(evidence.trace.events[moment.event.index()].at);
        Self { title: format!("the nodes at {at}"), remark, figures }
    }

    /// Whether the first figure explains more than the details of a story do: the nodes have lost
    /// a committed entry or a final block, or disagree about an entry.
    pub(crate) fn is_telling(&self) -> bool {
        self.figures.first().is_some_and(|first| rank(first) <= Rank::Conflict)
    }

    /// The number of rows for the first figure in which the nodes differ, with the title: the
    /// fewest that are of use, and as many as it can use.
    pub(crate) fn rows_of_first(&self, columns: usize) -> (usize, usize) {
        let Some(first) = self.figures.first().filter(|first| rank(first) < Rank::Equal) else {
            return (0, 0);
        };
        let [fewest, most] = [USEFUL_ROWS, FIRST_ROWS].map(|rows| draw(first, columns, rows).len());
        (1 + fewest, 1 + most)
    }

    /// All figures, as far as there is room.
    pub(crate) fn all(&self, columns: usize, rows: usize) -> Vec<Line> {
        self.lines(&Vec::from_iter(0..self.figures.len()), columns, rows)
    }

    /// The figures in which the nodes differ, as far as there is room.
    pub(crate) fn differing(&self, columns: usize, rows: usize) -> Vec<Line> {
        let count = self.figures.iter().filter(|figure| rank(figure) < Rank::Equal).count();
        self.lines(&Vec::from_iter(0..count), columns, rows)
    }

    /// The title and some figures. They get their rows in this order, and keep their own order.
    fn lines(&self, order: &[usize], columns: usize, rows: usize) -> Vec<Line> {
        let mut room = rows.saturating_sub(1);
        let mut drawn = vec![Vec::new(); self.figures.len()];
        for at in order {
            let lines = draw(&self.figures[*at], columns, room.min(FIGURE_ROWS));
            if lines.len() <= room {
                room -= lines.len();
                drawn[*at] = lines;
            }
        }
        let left_out = self.figures.iter().zip(&drawn).filter(|(_, lines)| lines.is_empty());
        let left_out: Vec<&str> = left_out.map(|(figure, _)| &*figure.name).collect();
        if left_out.len() == self.figures.len() {
            return Vec::new();
        }
        let mut title = Line::indented(2).then(Ink::Strong, self.title.clone());
        if !self.remark.is_empty() {
            title = title.then(Ink::Plain, format!("  {}", self.remark));
        }
        let note = format!("not shown: {}", shown(&left_out.join(", "), 24));
        if !left_out.is_empty() && title.width() + 2 + width(&note) <= columns {
            title = title.up_to(columns - width(&note)).then(Ink::Dim, note);
        }
        let lines = std::iter::once(title).chain(drawn.into_iter().flatten());
        lines.map(|line| line.cut(columns)).collect()
    }
}

/// The rows in which a figure shows a head and three different nodes, and a head and five.
const USEFUL_ROWS: usize = 4;
const FIRST_ROWS: usize = 6;

/// The importance of a figure, the most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// Something committed or final is lost.
    Loss,
    /// Two logs have different entries at one index.
    Conflict,
    /// The nodes differ in a log or a tree.
    Behind,
    /// They differ in another shape.
    Different,
    /// All nodes have the same, or the shape is a ring: no two nodes have the same one.
    Equal,
}

fn rank(figure: &Figure) -> Rank {
    match figure.shape() {
        _ if figure.has_loss => Rank::Loss,
        _ if !figure.differs() => Rank::Equal,
        Shape::Log { .. } if log::has_conflict(figure) => Rank::Conflict,
        Shape::Log { .. } | Shape::Tree { .. } => Rank::Behind,
        Shape::Ring { .. } => Rank::Equal,
        _ => Rank::Different,
    }
}

/// A figure in at most this number of rows, or in more if it cannot be that small.
fn draw(figure: &Figure, columns: usize, rows: usize) -> Vec<Line> {
    match figure.shape() {
        Shape::Log { .. } => log::draw(figure, columns, rows),
        Shape::Tree { .. } => tree::draw(figure, columns, rows),
        Shape::Table { .. } => table::draw(figure, columns, rows),
        Shape::Ring { .. } => small::rings(figure, columns, rows),
        _ => small::in_words(figure, columns, rows),
    }
}
