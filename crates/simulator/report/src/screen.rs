//! The verdict on one screen of 80 by 24 characters: the cause at the top, the next commands at the
//! bottom.
//!
//! RULES       Every part has a maximum number of lines, and says how much it left out. Values that
//!             were not measured are not shown. Text from a node is escaped and cut. On a narrower
//!             terminal, lines are broken between words.
//! READ NEXT   screen/causes.rs → screen/faults.rs → screen/room.rs → the golden screens in
//!             tests/golden/

mod causes;
mod faults;
mod printed;
mod requests;
mod room;

use std::time::Duration;

use splitbrain_core::{Described, Edge, End, OperationId, Proof, Time, Validity, Verdict, remark};
use splitbrain_term::text::{clock, count, plural, shown, span, width, wrapped};

use crate::evidence::{Evidence, in_brief};
use crate::shapes::Snapshot;
use crate::story::Story;
use crate::style::{COLUMNS, Ink, Line, Style, page_width, write_within};

pub use causes::whole_story;
pub use requests::Requests;

/// The input of the verdict screen.
#[derive(Clone, Debug)]
pub struct Screen<'a> {
    /// The program or node that was judged.
    pub program: &'a str,
    /// The verdict.
    pub verdict: &'a Verdict,
    /// The shrunk run that failed, with its findings. May be empty for a run that passed.
    pub evidence: Evidence<'a>,
    /// How much was tried, and how far the failure was shrunk.
    pub counts: Counts,
    /// The measurements, if there are any.
    pub metrics: Option<Metrics>,
    /// The elapsed time, if it should be shown.
    pub elapsed: Option<Duration>,
    /// The number of decisive events to show. If the screen has room, a few more follow.
    pub causes: usize,
    /// Lines of plain text to show above the next commands.
    pub notes: &'a [String],
    /// The commands that the user can type next.
    pub next: Vec<Step>,
}

/// The room that a screen has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Page {
    /// The width of the terminal. A narrow one needs more lines.
    pub columns: usize,
    /// The number of rows that the details must fit. With `None`, the whole story is shown.
    pub rows: Option<usize>,
}

impl Page {
    /// A terminal of 80 by 24 characters.
    pub const STANDARD: Self = Self { columns: COLUMNS, rows: Some(ROWS) };
    /// As many rows as the whole story needs.
    pub const WHOLE: Self = Self { columns: COLUMNS, rows: None };
}

/// How much was tried.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Counts {
    /// The seed of the run that failed.
    pub seed: Option<u64>,
    /// The number of clusters that ran.
    pub worlds: u64,
    /// The number of clusters that were planned.
    pub worlds_planned: u64,
    /// The operations of the failing run: after shrinking, and before.
    pub operations: (u64, u64),
    /// The faults of the failing run: after shrinking, and before.
    pub faults: (u64, u64),
    /// The nodes of the failing run: after shrinking, and before.
    pub nodes: (u64, u64),
}

/// The measurements, summed over all clusters. `None` stands for a value that was not measured.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Metrics {
    /// Operations that succeeded.
    pub operations: u64,
    /// Operations that succeeded and changed something.
    pub writes: u64,
    /// Messages between servers while clients sent requests.
    pub messages: Option<u64>,
    /// The size of these messages, in bytes.
    pub bytes: Option<u64>,
    /// Syncs of all disks.
    pub syncs: Option<u64>,
    /// The latency of the operations.
    pub latency: Option<Latency>,
    /// The time until every node showed a written value.
    pub stable: Option<Latency>,
    /// The number of messages sent while clients requested nothing, and the duration of these
    /// periods, summed over all nodes.
    pub idle: Option<(u64, Duration)>,
    /// How many requests were sent, and how many of them the latency covers.
    pub requests: Requests,
    /// One sentence about the requests that did not succeed.
    pub refusals: Option<String>,
}

/// Quantiles of a duration, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Latency {
    /// The median.
    pub p50: u64,
    /// The 95th percentile.
    pub p95: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The maximum.
    pub max: u64,
}

/// A command that the user can type next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The command.
    pub command: String,
    /// The description of the command.
    pub what: String,
}

/// The number of decisive events on a screen that has room for them.
pub const CAUSES: usize = 5;

/// The name of the remarks that the screen of a failure shows.
pub const ADVICE: &str = splitbrain_core::remark::ADVICE;
/// The name of the remarks that each name a trait which the failure needs.
pub const TRAIT: &str = "trait";

/// The maximum number of decisive events.
const CAUSES_MAX: usize = 7;
/// The height of a screen. The prompt of the shell needs the last row of the terminal.
pub const ROWS: usize = 23;
const SENTENCE_LINES: usize = 3;
/// A finding that quotes a malformed message needs more lines: the reader wants to see the message
/// and the expected format.
const QUOTING_LINES: usize = 4;
const HISTORY_LINES: usize = 5;
const CYCLE_LINES: usize = 4;
const NEXT_LINES: usize = 3;
const TIMELINE_COLUMNS: usize = 22;

impl Screen<'_> {
    /// The screen as text.
    pub fn render(&self, style: Style, page: Page) -> String {
        let columns = page_width(page.columns);
        let rows = page.rows.map(|rows| rows.saturating_sub(self.notes.len()));
        let mut lines = self.lines(columns, rows);

        // Notes take their room from the story, down to its last event.
        if let Some(rows) = rows.filter(|_| !self.notes.is_empty()) {
            let mut causes = self.causes;
            while lines.len() > rows && causes > 0 {
                causes -= 1;
                lines = Self { causes, ..self.clone() }.lines(columns, Some(rows));
            }
        }

        let at = lines.len() - self.next().len();
        let note = |text: &String| Line::indented(2).then(Ink::Plain, shown(text, columns - 2));
        lines.splice(at..at, self.notes.iter().map(note));

        write_within(lines, style, columns)
    }

    fn lines(&self, columns: usize, rows: Option<usize>) -> Vec<Line> {
        match self.verdict.validity() {
            Validity::Valid => self.passed(columns),
            Validity::Unknown => self.undecided(columns),
            Validity::Invalid => self.failed(columns, rows),
        }
    }

    fn failed(&self, columns: usize, rows: Option<usize>) -> Vec<Line> {
        let most = if self.causes == 0 { 0 } else { CAUSES_MAX };
        let story = match rows {
            Some(_) => Story::ranked(&self.evidence, self.causes, most),
            None => Story::whole(&self.evidence),
        };
        let mut lines = self.head(columns, Ink::Bad, '✗');
        lines.extend(self.history(columns, &story.operations));
        let (mut smallest, mut faults) = (self.smallest(columns), self.faults(columns));
        faults.extend(self.gone());
        faults.extend(self.traits(columns));
        faults.extend(self.remark(remark::PARTS).map(|parts| {
            let line = Line::indented(2).then(Ink::Strong, "parts   ");
            line.then(Ink::Plain, shown(parts, columns - 10))
        }));
        let advice = self.verdict.remarks.iter().filter(|(name, _)| name == ADVICE);
        faults.extend(advice.flat_map(|(_, text)| indented(text, columns, 2)));
        faults.extend(self.printed(columns).into_iter().filter(|_| rows.is_some()));
        let mut metrics = Vec::from_iter(self.metrics_in_brief());
        metrics.extend(self.refusals(columns));
        let (shapes, next) = (Snapshot::decisive(&self.evidence), self.next());
        let middle = match rows {
            Some(rows) => {
                let parts = room::Parts { story: &story.lines, shapes: &shapes, columns };
                let mut room = rows.saturating_sub(
                    lines.len() + smallest.len() + faults.len() + metrics.len() + next.len(),
                );
                if parts.is_crowded(self.causes, room) {
                    room += std::mem::take(&mut metrics).len();
                }
                if parts.lacks_room(self.causes, room) {
                    room += usize::from(smallest.pop().is_some());
                }
                parts.within(self.causes, room)
            }
            None => [causes::in_full(&story.lines), shapes.all(columns, usize::MAX)].concat(),
        };
        [lines, smallest, middle, faults, metrics, next].concat()
    }

    fn passed(&self, columns: usize) -> Vec<Line> {
        let worlds = no_error(self.counts.worlds, self.remark(remark::NOT_TESTED).is_some());
        let program = shown(self.program, 40);
        let elapsed = self.elapsed.map(span).unwrap_or_default();
        let mut lines = Line::default()
            .then(Ink::Good, "✓ ")
            .then(Ink::Strong, program)
            .then(Ink::Plain, format!("  {worlds}"))
            .beside(columns, Ink::Dim, elapsed);
        lines.extend(self.metrics_table(columns));
        // Remarks that weaken the verdict come first.
        let is_weak = |(name, _): &&(String, String)| remark::kind(name) == remark::Kind::Weakness;
        let remarks = self.verdict.remarks.iter();
        let (weak, others): (Vec<_>, Vec<_>) = remarks.partition(is_weak);
        for (name, value) in weak.iter().chain(&others).take(4) {
            if remark::kind(name) == remark::Kind::Weakness {
                lines.extend(indented(&format!("{name}: {value}"), columns, 2));
            } else {
                lines.push(row(name, value));
            }
        }
        lines.extend(self.next());
        lines
    }

    fn undecided(&self, columns: usize) -> Vec<Line> {
        let mut lines = self.head(columns, Ink::Strong, '?');
        for why in self.verdict.undecided.iter().take(4) {
            lines.extend(indented(why, columns, 2));
        }
        let note = "no error was found, but the run is inconclusive";
        lines.push(Line::indented(2).then(Ink::Dim, note));
        lines.extend(self.metrics_table(columns));
        lines.extend(self.next());
        lines
    }

    /// The program, the finding's id and its sentence, and on the right how much was tried.
    fn head(&self, columns: usize, ink: Ink, mark: char) -> Vec<Line> {
        let finding = self.verdict.findings.first();
        let id = shown(finding.map_or("inconclusive", |finding| &finding.id), 32);
        let name = Line::default().then(ink, format!("{mark} "));
        let name = name.then(Ink::Strong, shown(self.program, 32));
        let tried = self.tried();
        if let Some((finding, headline)) = finding.zip(self.remark(remark::HEADLINE)) {
            let headline = shown(headline, COLUMNS.saturating_sub(name.width() + 2));
            let mut lines = vec![name.then(ink, format!("  {headline}"))];
            lines.extend(Line::indented(2).then(Ink::Dim, id).beside(columns, Ink::Dim, tried));
            lines.extend(indented(&finding.sentence, columns, SENTENCE_LINES));
            return lines;
        }
        let head = name.then(ink, format!("  {id}"));
        let Some(finding) = finding else { return head.beside(columns, Ink::Dim, tried) };
        let quotes = finding.sentence.contains('`');
        let most = if quotes { QUOTING_LINES } else { SENTENCE_LINES };
        let sentence = shown(&finding.sentence, most * COLUMNS);
        if head.width() + 2 + width(&sentence) + 2 + width(&tried) <= columns {
            let line = head.then(Ink::Plain, format!("  {sentence}"));
            return line.beside(columns, Ink::Dim, tried);
        }
        let mut lines = head.beside(columns, Ink::Dim, tried);
        lines.extend(indented(&sentence, columns, most));
        lines
    }

    /// The first remark with this key.
    fn remark(&self, key: &str) -> Option<&str> {
        self.verdict.remarks.iter().find(|(known, _)| known == key).map(|(_, text)| text.as_str())
    }

    /// `seed 17 of 200 · 0.31 s`
    fn tried(&self) -> String {
        let Counts { seed, worlds, worlds_planned, .. } = self.counts;
        let tried = match seed {
            Some(seed) if worlds > worlds_planned => format!("seed {}", count(seed)),
            Some(seed) if seed <= worlds_planned => {
                format!("seed {} of {}", count(seed), count(worlds_planned))
            }
            Some(seed) => {
                format!("seed {seed}, run {} of {}", count(worlds), count(worlds_planned))
            }
            None if worlds > 0 => plural(worlds, "run"),
            None => String::new(),
        };
        let parts: Vec<String> = [Some(tried), self.elapsed.map(span)]
            .into_iter()
            .flatten()
            .filter(|part| !part.is_empty())
            .collect();
        parts.join(" · ")
    }

    /// The operations, each with its interval on a shared time axis: those that show the error, and
    /// the others if there are few. An error that no operation shows needs no history.
    fn history(&self, columns: usize, operations: &[OperationId]) -> Vec<Line> {
        let all = self.evidence.operations;
        let described: Vec<&Described> =
            if all.len() <= HISTORY_LINES && (!operations.is_empty() || all.len() <= 2) {
                all.iter().collect()
            } else {
                operations.iter().filter_map(|id| all.get(id.index())).collect()
            };
        // The first operations give the context, and the last one shows the error: the middle is
        // left out.
        let head = HISTORY_LINES.min(described.len());
        let (first, rest) = described.split_at(head);
        let (first, last) = match rest.last() {
            Some(last) => (&first[..head - 1], Some(*last)),
            None => (first, None),
        };
        let shown_operations: Vec<&Described> = first.iter().copied().chain(last).collect();
        let timeline = Timeline::around(&shown_operations, columns);
        let mut lines: Vec<Line> = Vec::new();
        let left_out = described.len() - shown_operations.len();
        for (at, operation) in (1..).zip(&shown_operations) {
            if left_out > 0 && at == shown_operations.len() {
                let note = format!("    … {} more", plural(left_out as u64, "operation"));
                lines.push(Line::default().then(Ink::Dim, note));
            }
            lines.extend(timeline.line(operation));
        }
        lines
    }

    /// Says why the answers are impossible, and how small the failing run is.
    fn smallest(&self, columns: usize) -> Vec<Line> {
        let Counts { operations, faults, nodes, .. } = self.counts;
        let mut lines = Vec::new();
        let finding = self.verdict.findings.first();
        if let Some(Proof::Cycle(edges)) = finding.and_then(|finding| finding.proof.as_ref()) {
            lines.extend(self.cycle(columns, edges));
        } else if self.remark(remark::HEADLINE).is_some() {
            // The headline has said it.
        } else if operations.0 > 1 && finding.is_some_and(|f| f.id.starts_with("LIN-")) {
            let text = format!(
                "no order of the {} operations is consistent with their timing and results",
                count(operations.0)
            );
            lines.push(Line::indented(2).then(Ink::Plain, text));
        }
        let part = |(left, found): (u64, u64), one: &str| match found {
            0 => None,
            _ if left == found => Some(plural(left, one)),
            _ => Some(format!("{} of {}", count(left), plural(found, one))),
        };
        // "2 of 5 nodes" would suggest that the other three nodes take part in this run.
        let cluster = (nodes.0 > 0).then(|| format!("a cluster of {}", nodes.0));
        let parts = [part(operations, "operation"), part(faults, "fault"), cluster];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        if !parts.is_empty() {
            let shrunk = [operations, faults, nodes].iter().any(|(left, found)| left < found);
            let smallest = if shrunk { "smallest failing run" } else { "the failing run" };
            let text = format!("{smallest}: {}", parts.join(", "));
            lines.push(Line::indented(2).then(Ink::Dim, text));
        }
        lines
    }

    /// The steps of a cycle: which client's operation came before which, and the evidence for it.
    fn cycle(&self, columns: usize, edges: &[Edge]) -> Vec<Line> {
        let who = |id: OperationId| {
            let operation = self.evidence.operations.get(id.index());
            operation.map_or(String::new(), |operation| operation.process.to_string())
        };
        let head = "these operations form a cycle: each must come before the next";
        let mut lines = vec![Line::indented(2).then(Ink::Strong, head)];
        for edge in edges.iter().take(CYCLE_LINES) {
            let step = format!("{} → {}  {}", who(edge.from), who(edge.to), shown(&edge.kind, 8));
            // On a narrow page, the line is broken between words and not cut.
            let room = if columns < COLUMNS { COLUMNS } else { COLUMNS - 26 };
            let line = Line::indented(4).then(Ink::Plain, format!("{step:<20}  "));
            lines.push(line.then(Ink::Plain, shown(&edge.why, room)));
        }
        if let Some(more) = edges.len().checked_sub(CYCLE_LINES + 1) {
            let note = format!("    … {}", plural(more as u64 + 1, "more step"));
            lines.push(Line::default().then(Ink::Dim, note));
        }
        lines
    }

    /// The cost of the operations in all runs before shrinking, in one line.
    fn metrics_in_brief(&self) -> Option<Line> {
        let metrics = self.metrics.as_ref()?;
        let mut parts = Vec::new();
        if let Some(messages) = metrics.messages {
            parts.extend(ratio(messages, metrics.operations).map(|r| format!("{r} messages/op")));
        }
        if let Some(latency) = metrics.latency {
            let share = metrics.requests.share();
            let name = share.map_or("latency".into(), |share| format!("{share} ok ·"));
            parts.push(format!("{name} p50 {} p99 {}", nanos(latency.p50), nanos(latency.p99)));
        }
        if let Some(syncs) = metrics.syncs {
            parts.extend(ratio(syncs, metrics.operations).map(|r| format!("{r} syncs/op")));
        }
        let line = |parts: &[String]| {
            Line::indented(2).then(Ink::Dim, format!("all runs: {}", parts.join(" · ")))
        };
        (1..=parts.len()).rev().map(|it| line(&parts[..it])).find(|it| it.width() <= COLUMNS)
    }

    fn refusals(&self, columns: usize) -> Vec<Line> {
        let text = self.metrics.as_ref().and_then(|metrics| metrics.refusals.as_deref());
        text.map_or_else(Vec::new, |text| indented(text, columns, SENTENCE_LINES))
    }

    fn metrics_table(&self, columns: usize) -> Vec<Line> {
        let Some(metrics) = &self.metrics else { return Vec::new() };
        let Metrics { operations, writes, .. } = *metrics;
        let succeeded = format!("{} succeeded, {}", count(operations), plural(writes, "write"));
        let mut lines = match metrics.requests.few_unsent() {
            None => vec![row("operations", &succeeded)],
            Some(unsent) if 29 + width(&succeeded) + 2 + width(&unsent) <= COLUMNS => {
                vec![row("operations", &format!("{succeeded}, {unsent}"))]
            }
            Some(unsent) => vec![row("operations", &succeeded), row("", &unsent)],
        };
        let mut per = |name: &str, total: Option<u64>| {
            let Some(total) = total else { return };
            let per_operation = ratio(total, operations);
            lines.extend(per_operation.map(|text| row(name, &format!("{text} per operation"))));
        };
        per("messages between servers", metrics.messages);
        per("syncs", metrics.syncs);
        per("bytes between servers", metrics.bytes);
        if let Some(latency) = metrics.latency {
            let share = metrics.requests.share();
            let name = share.map_or("latency".into(), |share| format!("latency ({share} ok)"));
            lines.push(row(&name, &quantiles(latency)));
        }
        if let Some(stable) = metrics.stable {
            lines.push(row("seen everywhere after", &quantiles(stable)));
        }
        if let Some((messages, time)) = metrics.idle {
            let tenths = u128::from(messages) * 10_000_000_000;
            let rate = tenths.checked_div(time.as_nanos()).unwrap_or(0);
            let text = format!("{}.{} messages per node per second", rate / 10, rate % 10);
            lines.push(row("when idle", &text));
        }
        lines.extend(self.refusals(columns));
        lines
    }

    fn next(&self) -> Vec<Line> {
        next_lines(&self.next)
    }
}

/// The words of a pass in so many clusters.
pub fn no_error(clusters: u64, has_gaps: bool) -> String {
    let gaps = if has_gaps { ", with coverage gaps" } else { "" };
    format!("{} passed{gaps}", plural(clusters, "run"))
}

/// The traits of its cluster that a failure needs.
pub fn needed_traits(verdict: &Verdict) -> Vec<&str> {
    verdict.remarks.iter().filter(|(name, _)| name == TRAIT).map(|(_, it)| it.as_str()).collect()
}

/// The commands that the user can type next, below an empty line.
pub fn next_lines(next: &[Step]) -> Vec<Line> {
    let steps = &next[..next.len().min(NEXT_LINES)];
    // A long command does not push the other commands' descriptions to the right.
    let widths = steps.iter().map(|step| width(&step.command)).filter(|width| *width <= 44);
    let column = widths.max().unwrap_or(0) + 4;
    let line = |step: &Step| {
        let command =
            Line::indented(2).then(Ink::Command, shown(&step.command, COLUMNS - 4)).up_to(column);
        // The command is always shown; its description only if there is room.
        let fits = command.width() + width(&step.what) <= COLUMNS;
        if fits { command.then(Ink::Dim, step.what.clone()) } else { command }
    };
    let blank = (!steps.is_empty()).then(Line::default);
    blank.into_iter().chain(steps.iter().map(line)).collect()
}

/// A text of at most `lines` lines, indented by two columns.
fn indented(text: &str, columns: usize, lines: usize) -> Vec<Line> {
    // The limit counts lines of the usual width.
    let lines = (lines * COLUMNS).div_ceil(columns);
    let text = wrapped(text, columns - 2, lines);
    text.into_iter().map(|text| Line::indented(2).then(Ink::Plain, text)).collect()
}

/// A row with a name and its value. A long name is shown in full, and leaves less room for the
/// value.
fn row(name: &str, value: &str) -> Line {
    let line = Line::indented(2).then(Ink::Dim, shown(name, 60)).up_to(27);
    let room = COLUMNS.saturating_sub(line.width() + 2);
    line.then(Ink::Plain, format!("  {}", shown(value, room)))
}

/// `12.0`; `None` if the divisor is zero.
fn ratio(total: u64, by: u64) -> Option<String> {
    let tenths = (u128::from(total) * 10 + u128::from(by) / 2).checked_div(u128::from(by))?;
    let whole = u64::try_from(tenths / 10).unwrap_or(u64::MAX);
    Some(format!("{}.{}", count(whole), tenths % 10))
}

fn nanos(nanos: u64) -> String {
    span(Duration::from_nanos(nanos))
}

fn quantiles(latency: Latency) -> String {
    let Latency { p50, p95, p99, max } = latency;
    format!("p50 {}  p95 {}  p99 {}  max {}", nanos(p50), nanos(p95), nanos(p99), nanos(max))
}

/// The operations on a shared time axis, from the first invocation to the last completion.
struct Timeline {
    from: Time,
    to: Time,
    /// The width of the page, of the requests with their answers, and of the axis. An axis without
    /// columns is not drawn.
    columns: usize,
    asks: usize,
    axis: usize,
}

/// The minimum width of a useful axis.
const AXIS_MIN: usize = 8;

impl Timeline {
    fn around(operations: &[&Described], columns: usize) -> Self {
        let from = operations.iter().map(|op| op.invoked).min().unwrap_or(Time::ZERO);
        let ends = operations.iter().map(|op| op.completed.unwrap_or(op.invoked));
        let to = ends.max().unwrap_or(from).max(from + Duration::from_nanos(1));
        let widest = |texts: &mut dyn Iterator<Item = String>| {
            texts.map(|text| width(&text)).max().unwrap_or(0)
        };
        let asks = widest(&mut operations.iter().map(|op| in_brief(op))).min(28);
        let axis = if columns >= COLUMNS {
            TIMELINE_COLUMNS
        } else {
            let intervals = widest(&mut operations.iter().map(|op| interval(op)));
            let room = columns.saturating_sub(asks + 8 + 3 + intervals);
            if room < AXIS_MIN { 0 } else { room.min(TIMELINE_COLUMNS) }
        };
        Self { from, to, columns, asks, axis }
    }

    /// The column of a point in time.
    fn column(&self, at: Time) -> usize {
        let whole = self.to.since(self.from).as_nanos().max(1);
        let part = at.min(self.to).since(self.from).as_nanos();
        usize::try_from(part * (self.axis as u128 - 1) / whole).unwrap_or(0)
    }

    /// `  c1  read x → 7          ├────┤          120ms – 214ms`
    fn line(&self, operation: &Described) -> Vec<Line> {
        let ink = if operation.end == End::Ok { Ink::Plain } else { Ink::Dim };
        let mut line = Line::indented(2)
            .then(Ink::Strong, format!("{:<3} ", operation.process.to_string()))
            .then(ink, shown(&in_brief(operation), self.asks));
        if self.axis > 0 {
            line = line.up_to(2 + 4 + self.asks + 2).then(Ink::Plain, self.bar(operation));
        }
        line.beside(self.columns, Ink::Dim, interval(operation))
    }

    /// `├────┤`, in its place on the axis.
    fn bar(&self, operation: &Described) -> String {
        let (start, end) =
            (self.column(operation.invoked), operation.completed.map(|at| self.column(at)));
        let mut bar = " ".repeat(start);
        bar.push('├');
        let last = end.unwrap_or(self.column(self.to)).max(start + 1);
        bar.push_str(&"─".repeat(last - start - 1));
        bar.push(match (operation.end, end) {
            (End::Unknown, _) | (_, None) => '…',
            (End::Ok | End::Failed, Some(_)) => '┤',
        });
        bar
    }
}

/// `120ms – 214ms`
fn interval(operation: &Described) -> String {
    match operation.completed {
        Some(completed) => format!("{} – {}", clock(operation.invoked), clock(completed)),
        None => format!("{} –", clock(operation.invoked)),
    }
}
