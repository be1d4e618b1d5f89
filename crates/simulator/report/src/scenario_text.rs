//! A scenario as readable text: a paragraph, then a picture of the events, and so on.
//!
//! PROBLEM     In a story of five nodes every election takes twenty messages, and with one line for
//!             each message the reader misses the one that matters.
//! IDEA        A node that sends the same message to all others does one thing, and so do the nodes
//!             that answer it: such a group is one line. The lanes stay narrow, and the events
//!             stand beside them in words.
//! RULES       A message is shown in the row where it was sent. If its receiver first gets a later
//!             message, or if something else happens to the receiver, the arrow has an open head,
//!             and the arrival has a row of its own.
//! CAVEATS     These events are left out: messages of a node to itself, disk events, and timers
//!             that expire as soon as they are armed.

use std::collections::BTreeMap;
use std::ops::Range;

use splitbrain_core::{DropReason, End, EventId, EventKind, LaneKind, OperationId};
use splitbrain_explore::{Played, Scenario, ScenarioPart};
use splitbrain_term::text::{shown, width, wrap};

use crate::evidence::{Evidence, Fate, Flight, Threads};
use crate::story::sentence;
use crate::style::{COLUMNS, Ink, Line, Style, write};

/// The first column of the picture.
const LEFT: usize = 2;
/// The minimum width of the captions.
const CAPTION: usize = 27;
/// The distance between two lanes, if there is room.
const APART: std::ops::RangeInclusive<usize> = 6..=10;

/// The story of a scenario, in pages that fit a terminal: each page begins with its text. The last
/// page has the findings, or says that there are none.
pub fn telling(scenario: &Scenario, played: &Played, style: Style) -> Vec<String> {
    let evidence = Evidence {
        trace: &played.trace,
        operations: &played.trace.operations,
        findings: &played.findings,
        faults: &played.faults,
    };
    let stage = Stage::new(&evidence, played);
    let mut pages: Vec<Page<'_>> = Vec::new();
    for told in &played.told {
        match (told, pages.last_mut()) {
            (ScenarioPart::Said(text), Some(page)) if page.rows.is_empty() => page.said.push(text),
            (ScenarioPart::Said(text), _) => {
                pages.push(Page { said: vec![text], rows: Vec::new() });
            }
            (_, None) => pages.push(Page { said: Vec::new(), rows: stage.rows(told) }),
            (_, Some(page)) => page.rows.extend(stage.rows(told)),
        }
    }
    let pages = pages.into_iter().map(|page| page.write(&stage, style));
    pages.chain([write(verdict(scenario, played), style)]).collect()
}

/// The findings, and whether they are the ones that the scenario expects.
fn verdict(scenario: &Scenario, played: &Played) -> Vec<Line> {
    let mut lines = Vec::new();
    for finding in &played.findings {
        let text =
            wrapped(&format!("✗ {}: {}", finding.id, shown(&finding.sentence, 500)), COLUMNS);
        lines.extend(text.into_iter().map(|line| Line::default().then(Ink::Bad, line)));
    }
    match &scenario.finds {
        Some(id) if !played.is_as_told(scenario) => {
            let text = format!("✗ expected the finding {id}, found none");
            lines.push(Line::default().then(Ink::Bad, text));
        }
        None if played.findings.is_empty() => {
            lines.push(Line::default().then(Ink::Good, "✓ no violation"));
        }
        _ => {}
    }
    lines
}

#[derive(Debug)]
struct Page<'a> {
    said: Vec<&'a str>,
    rows: Vec<Row>,
}

impl Page<'_> {
    fn write(&self, stage: &Stage<'_>, style: Style) -> String {
        let mut lines = Vec::new();
        let mut was_verbatim = false;
        for (nth, said) in self.said.iter().enumerate() {
            let verbatim = said.strip_prefix(Scenario::VERBATIM);
            if nth > 0 && !(was_verbatim && verbatim.is_some()) {
                lines.push(Line::default());
            }
            was_verbatim = verbatim.is_some();
            let plain = |line| Line::default().then(Ink::Plain, line);
            match verbatim {
                Some(line) => lines.push(plain(format!("  {line}"))),
                None => lines.extend(wrapped(said, COLUMNS).into_iter().map(plain)),
            }
        }
        if !self.rows.is_empty() {
            lines.push(Line::default());
            lines.push(stage.head());
            lines.extend(self.rows.iter().flat_map(|row| stage.draw(row)));
        }
        write(lines, style)
    }
}

/// Breaks a paragraph into lines of at most `columns` columns.
fn wrapped(text: &str, columns: usize) -> Vec<String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    if words.is_empty() { Vec::new() } else { wrap(&words.join(" "), columns, "", "") }
}

/// One line of the picture: the marks on the lanes, the line between these marks, and a caption.
#[derive(Clone, Debug)]
struct Row {
    marks: BTreeMap<u16, (char, Ink)>,
    /// The texts on the lanes of the nodes, if the row shows the states of the nodes.
    texts: Vec<String>,
    line: Option<char>,
    caption: (Ink, String),
}

impl Row {
    /// A row with nothing but a caption beside the lanes.
    const fn of(ink: Ink, caption: String) -> Self {
        Self { marks: BTreeMap::new(), texts: Vec::new(), line: None, caption: (ink, caption) }
    }
}

/// The end of a message's arrow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Head {
    Arrives,
    Lost,
    /// The message has neither arrived nor been lost yet.
    Open,
}

struct Stage<'a> {
    threads: Threads<'a>,
    evidence: &'a Evidence<'a>,
    /// The lanes that are drawn, from left to right.
    lanes: Vec<u16>,
    apart: usize,
    /// The events that happened to a node and are not messages from another node, each with the
    /// lane of the node: see [`turns`].
    turns: Vec<(EventId, Option<u16>)>,
}

impl<'a> Stage<'a> {
    fn new(evidence: &'a Evidence<'a>, played: &Played) -> Self {
        let threads = Threads::new(evidence);
        let seen = |told: &ScenarioPart| match told {
            ScenarioPart::Done(events) => events.clone(),
            _ => 0..0,
        };
        let seen: Vec<Range<usize>> = played.told.iter().map(seen).collect();
        let is_seen = |lane: u16| {
            let mut events = seen.iter().flat_map(Clone::clone);
            events.any(|at| threads.trace.events[at].lane == lane)
        };
        let all = (0_u16..).zip(&threads.trace.lanes);
        let (mut lanes, nodes): (Vec<u16>, Vec<u16>) = (
            all.clone()
                .filter(|(at, l)| l.kind != LaneKind::Node && is_seen(*at))
                .map(first)
                .collect(),
            all.filter(|(_, l)| l.kind == LaneKind::Node).map(first).collect(),
        );
        lanes.extend(nodes);
        let sketches = played.told.iter().filter_map(|told| match told {
            ScenarioPart::Shown(_, sketches) => sketches.iter().map(|text| width(text) + 1).max(),
            _ => None,
        });
        let wanted = sketches.max().unwrap_or(0).max(*APART.start() + 1);
        let room = (COLUMNS - LEFT - CAPTION) / lanes.len().max(1);
        let apart = wanted.max(room.min(*APART.end())).clamp(*APART.start(), room.max(wanted));
        let turns = turns(&threads, &seen);
        Self { threads, evidence, lanes, apart, turns }
    }

    fn column(&self, lane: u16) -> Option<usize> {
        self.lanes.iter().position(|other| *other == lane).map(|at| LEFT + at * self.apart)
    }

    fn head(&self) -> Line {
        let mut line = Line::default();
        for lane in &self.lanes {
            let column = self.column(*lane).unwrap_or(0);
            line = line.up_to(column).then(Ink::Strong, self.threads.name(*lane));
        }
        line
    }

    fn rows(&self, told: &ScenarioPart) -> Vec<Row> {
        match told {
            ScenarioPart::Said(_) => Vec::new(),
            ScenarioPart::Done(events) => self.done(events.clone()),
            ScenarioPart::Shown(what, sketches) => {
                vec![Row { texts: sketches.clone(), ..Row::of(Ink::Dim, what.clone()) }]
            }
        }
    }

    /// The rows for these events. Equal messages share a row.
    fn done(&self, events: Range<usize>) -> Vec<Row> {
        let mut rows = Vec::new();
        let mut group: Vec<&Flight> = Vec::new();
        for at in events.clone() {
            let id = EventId(u32::try_from(at).unwrap_or(u32::MAX));
            let flight = self.threads.flight(id).filter(|flight| flight.from != flight.to);
            match (self.threads.kind(id), flight) {
                (EventKind::Send { .. }, Some(flight)) => {
                    if !self.is_alike(&group, flight) {
                        rows.push(self.messages(&std::mem::take(&mut group)));
                    }
                    group.push(flight);
                }
                (EventKind::Deliver { .. } | EventKind::Drop { .. }, Some(flight))
                    if flight.copies.contains(&id)
                        || flight.send.index() < events.start && self.is_held(flight) =>
                {
                    rows.extend((!group.is_empty()).then(|| self.messages(&group)));
                    group.clear();
                    rows.push(self.late(flight, flight.copies.contains(&id)));
                }
                (kind, _) => {
                    let Some(row) = self.mark(id, kind, at == events.start) else { continue };
                    rows.extend((!group.is_empty()).then(|| self.messages(&group)));
                    group.clear();
                    rows.push(row);
                }
            }
        }
        rows.extend((!group.is_empty()).then(|| self.messages(&group)));
        rows
    }

    /// Whether a message belongs in the same row as those before it: the same handler sent it to
    /// another node, or another node sent it to the same receiver.
    fn is_alike(&self, group: &[&Flight], next: &Flight) -> bool {
        let cause = |flight: &Flight| self.threads.cause(flight.send);
        let arrives = |flight: &Flight| self.fate(flight) == Head::Arrives;
        let tells_all = |flight: &&Flight| {
            flight.from == next.from && cause(flight) == cause(next) && flight.to != next.to
        };
        let answers = |flight: &&Flight| {
            flight.to == next.to && flight.from != next.from && arrives(flight) && arrives(next)
        };
        group.iter().all(|flight| self.says(flight) == self.says(next))
            && (group.iter().all(tells_all) || group.iter().all(answers))
    }

    /// The end of a message's arrow in the row where the message was sent.
    fn fate(&self, flight: &Flight) -> Head {
        match flight.fate {
            _ if self.is_held(flight) => Head::Open,
            Fate::Arrived(_) => Head::Arrives,
            Fate::Lost(..) => Head::Lost,
            Fate::Flying => Head::Open,
        }
    }

    /// Whether something else happened to the receiver between the sending of a message and its
    /// arrival or loss.
    fn is_held(&self, flight: &Flight) -> bool {
        let (Fate::Arrived(end) | Fate::Lost(end, _)) = flight.fate else { return false };
        let between = |event: EventId| flight.send < event && event < end;
        let overtakes = |other: &Flight| match other.fate {
            Fate::Arrived(arrival) => {
                other.to == flight.to && between(other.send) && between(arrival)
            }
            _ => false,
        };
        let struck = |(at, lane): &(EventId, Option<u16>)| {
            between(*at) && lane.is_none_or(|l| l == flight.to)
        };
        !self.is_of_a_client(flight)
            && (self.threads.flights.iter().any(overtakes) || self.turns.iter().any(struck))
    }

    fn is_of_a_client(&self, flight: &Flight) -> bool {
        self.threads.is_client(flight.from) || self.threads.is_client(flight.to)
    }

    /// The text of a message, in a few words.
    fn says(&self, flight: &Flight) -> String {
        let operations = (0..).map(OperationId).zip(self.evidence.operations);
        let ends = |id: OperationId| match flight.fate {
            Fate::Arrived(arrival) => {
                self.threads.completed(id).and_then(|end| self.threads.cause(end)) == Some(arrival)
            }
            _ => false,
        };
        let begins = |id| self.threads.invoked(id) == self.threads.cause(flight.send);
        let is_its = |(id, _): &(OperationId, _)| {
            if self.threads.is_client(flight.from) { begins(*id) } else { ends(*id) }
        };
        let mut of_a_client = operations.filter(|_| self.is_of_a_client(flight));
        match of_a_client.find(is_its).map(|(_, operation)| operation) {
            Some(operation) if self.threads.is_client(flight.from) => operation.request.clone(),
            Some(operation) if operation.end == End::Ok && operation.answer.is_empty() => {
                "ok".into()
            }
            Some(operation) if !operation.answer.is_empty() => operation.answer.clone(),
            _ => self.threads.label(flight),
        }
    }

    fn messages(&self, group: &[&Flight]) -> Row {
        let mut marks = BTreeMap::new();
        let mut lost = None;
        for flight in group {
            marks.insert(flight.from, ('●', Ink::Plain));
        }
        let side = |flight: &&&Flight| self.column(flight.from) < self.column(flight.to);
        // If answers reach a node from both sides, one mark on its lane stands for all of them.
        let meets = group.iter().all(|flight| flight.to == group[0].to)
            && group.iter().any(|flight| side(&flight))
            && group.iter().any(|flight| !side(&flight));
        for flight in group {
            let rightward = side(&flight);
            let head = match (self.fate(flight), rightward) {
                (Head::Arrives, _) if meets => ('▼', Ink::Plain),
                (Head::Arrives, true) => ('▶', Ink::Plain),
                (Head::Arrives, false) => ('◀', Ink::Plain),
                (Head::Open, true) => ('▷', Ink::Dim),
                (Head::Open, false) => ('◁', Ink::Dim),
                (Head::Lost, _) => ('✗', Ink::Bad),
            };
            if let (Head::Lost, Fate::Lost(_, reason)) = (self.fate(flight), flight.fate) {
                lost = Some(reason);
            }
            marks.insert(flight.to, head);
        }
        let says = group.first().map_or_else(String::new, |flight| self.says(flight));
        let caption = match lost {
            Some(reason) => (Ink::Plain, format!("{says} ({})", why(reason))),
            None if group.iter().any(|flight| self.fate(flight) == Head::Open) => {
                (Ink::Plain, format!("{says} (late)"))
            }
            None => (Ink::Plain, says),
        };
        Row { marks, texts: Vec::new(), line: Some('─'), caption }
    }

    /// The row for a message that was sent in an earlier row, and arrives or is lost now.
    fn late(&self, flight: &Flight, again: bool) -> Row {
        let rightward = self.column(flight.from) < self.column(flight.to);
        let says = self.says(flight);
        let (head, caption) = match flight.fate {
            Fate::Lost(_, reason) => (('✗', Ink::Bad), format!("{says} ({})", why(reason))),
            _ => {
                let when = if again { "again" } else { "now" };
                let head = if rightward { '▶' } else { '◀' };
                ((head, Ink::Plain), format!("{says} arrives {when}"))
            }
        };
        let marks = BTreeMap::from([(flight.from, ('┊', Ink::Dim)), (flight.to, head)]);
        Row { marks, texts: Vec::new(), line: Some('╌'), caption: (Ink::Plain, caption) }
    }

    /// The row for an event on one lane. A timer has a row only if a step of the scenario made it
    /// expire.
    fn mark(&self, id: EventId, kind: EventKind, is_first: bool) -> Option<Row> {
        let mark = match kind {
            EventKind::Role { .. } => ('★', Ink::Strong),
            EventKind::Crash { .. } | EventKind::Violated { .. } => ('✗', Ink::Bad),
            EventKind::Start => ('↻', Ink::Plain),
            EventKind::Note { .. } => ('·', Ink::Plain),
            EventKind::TimerFire { .. } if is_first => ('◷', Ink::Plain),
            EventKind::Complete { operation } => {
                let operation = self.evidence.operations.get(operation.index())?;
                if operation.end != End::Unknown || self.threads.cause(id).is_some() {
                    return None;
                }
                ('✗', Ink::Plain)
            }
            EventKind::FaultBegin { .. } | EventKind::FaultEnd { .. } => return self.cut(id, kind),
            _ => return None,
        };
        let says = match kind {
            EventKind::Complete { .. } => {
                format!("{} gives up waiting", self.threads.name_at(id))
            }
            EventKind::Note { text } => shown(self.threads.trace.text(text), 60),
            EventKind::Role { text } => {
                let role = shown(self.threads.trace.text(text), 24);
                format!("{} becomes {role}", self.threads.name_at(id))
            }
            EventKind::TimerFire { timer } => {
                let timer = shown(self.threads.trace.text(timer), 24);
                let timer = timer.split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
                format!("{}: {timer} expires", self.threads.name_at(id))
            }
            _ => sentence(&self.threads, id)?,
        };
        let marks = BTreeMap::from([(self.threads.lane(id), mark)]);
        Some(Row { marks, ..Row::of(Ink::Plain, says) })
    }

    /// The row for the start or the end of a partition.
    fn cut(&self, id: EventId, kind: EventKind) -> Option<Row> {
        let (EventKind::FaultBegin { injection, .. } | EventKind::FaultEnd { injection }) = kind
        else {
            return None;
        };
        let fault = &self.evidence.faults.get(injection as usize)?.fault;
        if !matches!(fault, splitbrain_core::Fault::Partition { .. }) {
            return None;
        }
        let begins = matches!(self.threads.kind(id), EventKind::FaultBegin { .. });
        let says = if begins { fault.to_string() } else { "the network heals".into() };
        let ink = if begins { Ink::Bad } else { Ink::Good };
        Some(Row::of(ink, says))
    }

    /// The lines of a row: more than one if its caption is long.
    fn draw(&self, row: &Row) -> Vec<Line> {
        let beside = LEFT + self.lanes.len() * self.apart;
        let (ink, caption) = &row.caption;
        let words = wrapped(caption, COLUMNS - beside);
        let nothing = Row::of(*ink, String::new());
        let lines = words.iter().enumerate().map(|(nth, words)| {
            let lanes = self.draw_lanes(if nth == 0 { row } else { &nothing });
            lanes.up_to(beside).then(*ink, words.clone())
        });
        lines.collect()
    }

    fn draw_lanes(&self, row: &Row) -> Line {
        let columns =
            |lanes: &[u16]| lanes.iter().filter_map(|l| self.column(*l)).collect::<Vec<_>>();
        let marked = columns(&row.marks.keys().copied().collect::<Vec<_>>());
        let (from, to) = (marked.iter().min().copied(), marked.iter().max().copied());
        let between =
            |column: usize| from.is_some_and(|f| f < column) && to.is_some_and(|t| column < t);
        let mut line = Line::default();
        let mut at = 0;
        let nodes = self.lanes.iter().position(|lane| *lane == 0).unwrap_or(0);
        for (place, lane) in self.lanes.iter().enumerate() {
            let column = LEFT + place * self.apart;
            let gap = match row.line.filter(|_| between(column) || Some(column) == to) {
                Some(dash) if Some(column) != from => dash,
                _ => ' ',
            };
            line = line.then(Ink::Dim, gap.to_string().repeat(column.saturating_sub(at)));
            let text = place.checked_sub(nodes).and_then(|node| row.texts.get(node));
            let (ink, text) = match (row.marks.get(lane), text) {
                (Some((mark, ink)), _) => (*ink, mark.to_string()),
                (None, Some(text)) => (Ink::Strong, shown(text, self.apart - 1)),
                (None, None) if row.line.is_some() && between(column) => (Ink::Dim, "┼".into()),
                (None, None) => (Ink::Dim, "│".into()),
            };
            at = column + width(&text);
            line = line.then(ink, text);
        }
        line
    }
}

/// The events that happened to a node and are not messages from another node: crashes, restarts,
/// client requests, and timers that a step of the scenario made expire.
fn turns(threads: &Threads<'_>, seen: &[Range<usize>]) -> Vec<(EventId, Option<u16>)> {
    let mut turns = Vec::new();
    for (id, event) in (0..).map(EventId).zip(&threads.trace.events) {
        let is_turn = match event.kind {
            EventKind::Crash { .. } | EventKind::Start => true,
            EventKind::TimerFire { .. } => seen.iter().any(|events| events.start == id.index()),
            EventKind::Deliver { from, .. } => threads.is_client(from),
            _ => false,
        };
        if is_turn {
            turns.push((id, Some(event.lane)));
        }
    }
    turns
}

const fn why(reason: DropReason) -> &'static str {
    match reason {
        DropReason::Loss => "lost",
        DropReason::Partition => "cut off",
        DropReason::Down => "down",
        DropReason::NoSuchNode => "nobody there",
    }
}

fn first<T>((first, _): (u16, T)) -> u16 {
    first
}
