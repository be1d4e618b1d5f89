//! The diagram as text for a terminal: time runs down, and each lane is a column.
//!
//! A message is one arrow in the row of its sending. If its receiver did something else before the
//! message arrived, the arrow has an open head, and a dashed arrow stands in the row of the
//! arrival. Equal heartbeats and timers share one row, until something more important happens.

use std::collections::BTreeMap;

use splitbrain_core::{EventId, LaneKind, NodeId, SharedSort, Time};

use super::scene::Scene;
use crate::evidence::{Evidence, Fate, Flight, Threads};
use crate::run_step::{Frame, RunStep};
use crate::story::{Changes, Item, ItemKind, Rank, Story, items, sentence};
use crate::style::{COLUMNS, Ink, Line, Style, write};
use splitbrain_term::text::{clock, plural, shown, width};

/// The first column of the picture; the time stands to the left of it.
const LEFT: usize = 11;
/// The maximum number of lanes: each needs about ten columns to have room for a message's name.
const LANES_MAX: usize = 7;

/// The number of diagram lines that fit on a terminal together with a story.
const LINES: usize = 40;

/// The text below a story: a heading, and a diagram of the same run.
pub fn same_as_text(evidence: &Evidence<'_>, style: Style) -> String {
    format!("\nA diagram, with time from top to bottom:\n\n{}", text(evidence, LINES, style))
}

/// Draws the run up to the last event that can explain the error, in at most `lines` lines of 80
/// columns. The names at the top and the note at the end about omitted events do not count.
pub fn text(evidence: &Evidence<'_>, lines: usize, style: Style) -> String {
    let evidence = &Evidence { trace: &evidence.decisive(), ..*evidence };
    let scene = Scene::new(evidence);
    let (picture, items, left_out) = drawn(evidence, &scene, lines);
    let mut out = vec![picture.head()];
    out.extend(picture.rows(&items, lines).iter().map(|row| picture.draw(row, &items)));
    if left_out > 0 {
        let note =
            format!("{:>9}  {} not shown", "…", plural(left_out as u64, "less important event"));
        out.push(Line::default().then(Ink::Dim, note));
    }
    write(out, style)
}

/// The meanings of the signs in a diagram.
pub fn signs(style: Style) -> String {
    const SIGNS: [&str; 5] = [
        "├──▶│ message delivered now       ├──▷│ delivered later or never",
        "├╌╌▶│ sent in an earlier row      ├──✗ lost",
        "↻ a message to itself, or a restart      ◷ a timer      ⇨ a new role",
        "⤓ writes synced to disk      ‖ paused      ┆ a fault begins or ends",
        "├~~▶│ forged message      ×12 repeats 12 times before the next change",
    ];
    write(SIGNS.map(|line| Line::indented(2).then(Ink::Dim, line)), style)
}

/// The same diagram, to be read step by step.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Frames {
    /// The names of the lanes.
    pub head: String,
    /// The rows, in order.
    pub frames: Vec<Frame>,
}

/// The diagram of the run up to the last event that can explain the error, row by row.
pub fn frames(evidence: &Evidence<'_>, lines: usize, style: Style) -> Frames {
    let (head, steps) = steps(evidence, lines, style);
    Frames { head, frames: steps.into_iter().map(|step| step.frame).collect() }
}

/// The maximum width of a message, in columns.
const SAYS: usize = 2_000;

/// The names of the lanes, and the rows that [`frames`] returns.
pub fn steps(evidence: &Evidence<'_>, lines: usize, style: Style) -> (String, Vec<RunStep>) {
    let story = Story::tell(evidence, DECISIVE);
    let evidence = &Evidence { trace: &evidence.decisive(), ..*evidence };
    let scene = Scene::new(evidence);
    let (picture, items, _) = drawn(evidence, &scene, lines);
    let (rows, changes) = (picture.rows(&items, lines), Changes::new(&scene.threads));
    let has_row =
        |id: &EventId| rows.iter().any(|row| matches!(row, Row::Arrival(it, _) if it == id));
    let step = |row: &Row<'_>| {
        let (event, flight) = match row {
            Row::Item(Item { event, kind: ItemKind::Flight { flight, .. }, .. }) => {
                (*event, scene.threads.flights.get(*flight))
            }
            Row::Item(item) => (item.event, None),
            Row::Arrival(event, flight) => (*event, Some(*flight)),
        };
        let told = story.lines.iter().find(|line| line.event == event);
        let plain = || sentence(&scene.threads, event).unwrap_or_else(|| mark(&scene, row));
        // The line of code sends the message. An arrival has none.
        let sent = flight.filter(|flight| flight.send == event);
        let frame = Frame {
            row: write([picture.draw(row, &items)], style).trim_end().into(),
            sentence: told.map_or_else(plain, |line| line.sentence.clone()),
            source: sent
                .and_then(|flight| flight.source)
                .map(|text| shown(scene.threads.trace.text(text), 200)),
            is_decisive: told.is_some(),
        };
        let message = flight.map(|flight| whole(&scene.threads, flight));
        let message =
            message.filter(|it| !plain_letters(&frame.sentence).contains(&plain_letters(it)));
        // A message that arrives in the row in which it is sent has no row for its arrival.
        let handled = sent.and_then(Flight::arrival).filter(|it| !has_row(it)).unwrap_or(event);
        let says: Vec<String> = message.into_iter().chain(changes.in_words(handled, "")).collect();
        let says = says.join("\n");
        RunStep { says, nodes: parts(&scene.threads, event, flight), event, frame }
    };
    let head = write([picture.head()], style).trim_end().into();
    (head, rows.iter().map(step).collect())
}

/// The text of a row with a single node, after the name of the node.
fn mark(scene: &Scene<'_>, row: &Row<'_>) -> String {
    match row {
        Row::Item(Item { event, kind: ItemKind::Mark { what, .. }, .. }) => {
            format!("{}: {what}", scene.threads.name_at(*event))
        }
        Row::Item(_) | Row::Arrival(..) => String::new(),
    }
}

/// The whole message, with its fields.
fn whole(threads: &Threads<'_>, flight: &Flight) -> String {
    let (label, body) = threads.trace.message(flight.message);
    shown(if body.is_empty() { label } else { body }, SAYS)
}

/// The text without the differences between `ReadOk` and `read_ok`.
fn plain_letters(text: &str) -> String {
    text.chars().filter(|char| *char != '_').collect::<String>().to_lowercase()
}

/// The nodes that take part in an event, each with the time of its part.
fn parts(threads: &Threads<'_>, event: EventId, flight: Option<&Flight>) -> Vec<(NodeId, Time)> {
    let mut parts = match flight {
        None => vec![(threads.lane(event), threads.at(event))],
        Some(flight) => vec![(flight.from, flight.sent)],
    };
    if let Some(Flight { from, to, fate: Fate::Arrived(arrival), .. }) = flight
        && from != to
    {
        parts.push((*to, threads.at(*arrival)));
    }
    let nodes = parts.into_iter().filter(|(lane, _)| !threads.is_client(*lane));
    nodes.map(|(lane, at)| (NodeId(lane), at)).collect()
}

/// The number of events that count as decisive.
const DECISIVE: usize = 5;

/// The picture, its lines, and the number of events left out.
fn drawn<'a>(
    evidence: &Evidence<'_>,
    scene: &'a Scene<'a>,
    lines: usize,
) -> (Picture<'a>, Vec<Item>, usize) {
    let (all, left_out) = items(evidence, &scene.threads, lines.saturating_mul(FOLDED_MAX));
    let count = left_out + all.len();
    let (mut items, times) = folded(scene, all);
    items.shared_sort_by_key(|item| (item.rank, std::cmp::Reverse(item.event)));
    items.truncate(lines);
    items.shared_sort_by_key(|item| item.event);
    let columns = columns(scene, &items);
    items.retain(|item| lanes(scene, item).iter().all(|lane| columns.contains_key(lane)));
    let drawn: usize = items.iter().map(|item| times.get(&item.event).unwrap_or(&1)).sum();
    (Picture { scene, columns, times }, items, count - drawn)
}

/// For each row, this number of events is searched for repeats.
const FOLDED_MAX: usize = 50;

/// The items without their repeats, and how often each repeated one happens. Only what follows from
/// no operation is folded, and never across another item, or a different message of its type.
fn folded(scene: &Scene<'_>, all: Vec<Item>) -> (Vec<Item>, BTreeMap<EventId, usize>) {
    let (threads, mut kept, mut times) = (&scene.threads, Vec::new(), BTreeMap::new());
    let mut open: BTreeMap<_, (EventId, Option<&Flight>)> = BTreeMap::new();
    for item in all {
        let (name, flight) = match &item.kind {
            ItemKind::Flight { flight, .. } => {
                let flight = &threads.flights[*flight];
                (threads.label(flight), Some(flight))
            }
            ItemKind::Mark { what, .. } => (what.clone(), None),
        };
        let key = (lanes(scene, &item), name);
        let is_equal = |first: Option<&Flight>| {
            first.zip(flight).is_none_or(|(one, other)| scene.are_equal(one, other))
        };
        match open.get(&key) {
            _ if item.rank < Rank::Chatter => open.clear(),
            Some((event, first)) if is_equal(*first) => {
                *times.entry(*event).or_insert(1) += 1;
                continue;
            }
            _ => _ = open.insert(key, (item.event, flight)),
        }
        kept.push(item);
    }
    (kept, times)
}

/// The lanes of an item: those of the sender and the receiver, or that of the event.
fn lanes(scene: &Scene<'_>, item: &Item) -> Vec<u16> {
    match &item.kind {
        ItemKind::Flight { flight, .. } => {
            let flight = &scene.threads.flights[*flight];
            vec![flight.from, flight.to]
        }
        ItemKind::Mark { .. } => vec![scene.threads.lane(item.event)],
    }
}

/// The columns of the busiest lanes: clients, services, nodes.
fn columns(scene: &Scene<'_>, items: &[Item]) -> BTreeMap<u16, usize> {
    // Lanes with operations that the finding names stay, even if little else happens on them.
    let mut busy: BTreeMap<u16, (bool, usize)> = BTreeMap::new();
    for item in items {
        for lane in lanes(scene, item) {
            let (is_named, count) = busy.entry(lane).or_default();
            *is_named |= item.rank == Rank::Named;
            *count += 1;
        }
    }
    let mut order: Vec<u16> = Vec::new();
    for kind in [LaneKind::Client, LaneKind::Service, LaneKind::Node] {
        order.extend(busy.keys().filter(|lane| scene.kind_of(**lane) == Some(kind)));
    }
    while order.len() > LANES_MAX {
        let Some(idlest) = order.iter().min_by_key(|lane| busy[lane]).copied() else { break };
        order.retain(|lane| *lane != idlest);
    }
    let apart = (COLUMNS - LEFT) / order.len().max(1);
    let apart = apart.min(20);
    order.into_iter().enumerate().map(|(at, lane)| (lane, LEFT + at * apart)).collect()
}

/// The content of a row: an event, or a late arrival.
enum Row<'a> {
    Item(&'a Item),
    Arrival(EventId, &'a Flight),
}

struct Picture<'a> {
    scene: &'a Scene<'a>,
    columns: BTreeMap<u16, usize>,
    /// The number of equal events that a row stands for, if there are several.
    times: BTreeMap<EventId, usize>,
}

impl Picture<'_> {
    fn head(&self) -> Line {
        let mut line = Line::default();
        for (lane, column) in self.in_order() {
            let name = self.scene.threads.name(lane);
            line = line.up_to(column).then(Ink::Strong, name);
        }
        line
    }

    fn in_order(&self) -> Vec<(u16, usize)> {
        let mut lanes: Vec<(u16, usize)> = self.columns.iter().map(|(a, b)| (*a, *b)).collect();
        lanes.shared_sort_by_key(|(_, column)| *column);
        lanes
    }

    /// All rows in order. Late arrivals stand between the items, if there is room for them.
    fn rows<'a>(&'a self, items: &'a [Item], lines: usize) -> Vec<Row<'a>> {
        let mut rows: Vec<(EventId, Row<'_>)> =
            items.iter().map(|item| (item.event, Row::Item(item))).collect();
        for item in items {
            let Some((event, flight)) = self.late(item, items) else { continue };
            if rows.len() < lines {
                rows.push((event, Row::Arrival(event, flight)));
            }
        }
        rows.shared_sort_by_key(|(event, _)| *event);
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// The arrival of the item's message, if its receiver did something else first.
    fn late(&self, item: &Item, items: &[Item]) -> Option<(EventId, &Flight)> {
        let ItemKind::Flight { flight, .. } = &item.kind else { return None };
        let flight = &self.scene.threads.flights[*flight];
        let Fate::Arrived(arrival) = flight.fate else { return None };
        let first = items.partition_point(|other| other.event <= item.event);
        let between = items[first..].iter().take_while(|other| other.event < arrival);
        let is_overtaken =
            between.into_iter().any(|other| self.scene.threads.lane(other.event) == flight.to);
        is_overtaken.then_some((arrival, flight))
    }

    fn draw(&self, row: &Row<'_>, items: &[Item]) -> Line {
        match row {
            Row::Item(item) => self.item(item, items),
            Row::Arrival(event, flight) => self.arrival(*event, flight),
        }
    }

    /// An empty row: the line of each lane, with a gap where the node is down.
    fn row(&self, at: Time) -> Cells {
        let mut cells = Cells(vec![(' ', Ink::Plain); COLUMNS]);
        for (lane, column) in &self.columns {
            let (threads, gaps) = (&self.scene.threads, self.scene.gaps.get(lane));
            let gap = gaps.into_iter().flatten().find(|gap| {
                threads.at(gap.begin) < at && gap.end.is_none_or(|end| at < threads.at(end))
            });
            cells.0[*column] = match gap.map(|gap| gap.what) {
                None => ('│', Ink::Dim),
                Some(None) => ('‖', Ink::Dim),
                Some(Some(_)) => (' ', Ink::Dim),
            };
        }
        cells.put(0, 9, Ink::Dim, &format!("{:>9}", clock(at)));
        cells
    }

    fn item(&self, item: &Item, items: &[Item]) -> Line {
        let mut cells = self.row(self.scene.threads.at(item.event));
        let times = self.times.get(&item.event).map_or(String::new(), |it| format!(" ×{it}"));
        match &item.kind {
            ItemKind::Flight { flight, says } => {
                let flight = &self.scene.threads.flights[*flight];
                let head = match flight.fate {
                    Fate::Lost(..) => Head::Lost,
                    Fate::Arrived(_) if self.late(item, items).is_none() => Head::Arrives,
                    Fate::Arrived(_) | Fate::Flying => Head::Open,
                };
                self.arrow(&mut cells, flight, [says, &times], head);
            }
            ItemKind::Mark { mark, ink, what, why } => {
                let column = self.columns[&self.scene.threads.lane(item.event)];
                let why = if why.is_empty() { String::new() } else { format!(" ({why})") };
                cells.mark(column, *mark, *ink, &format!("{what}{times}"), &why);
            }
        }
        cells.into_line()
    }

    fn arrival(&self, event: EventId, flight: &Flight) -> Line {
        let mut cells = self.row(self.scene.threads.at(event));
        let label = self.scene.threads.brief(flight);
        self.arrow(&mut cells, flight, [&label, ""], Head::Late);
        cells.into_line()
    }

    fn arrow(&self, cells: &mut Cells, flight: &Flight, [says, times]: [&str; 2], head: Head) {
        let (from, to) = (self.columns[&flight.from], self.columns[&flight.to]);
        if from == to {
            cells.mark(
                from,
                '↻',
                Ink::Plain,
                &format!("{}{times}", shown(says, 48)),
                " (to itself)",
            );
            return;
        }
        let (low, high) = (from.min(to), from.max(to));
        let rightward = from < to;
        let is_lie = self.scene.is_lie(flight);
        let ink = if head == Head::Lost || is_lie { Ink::Bad } else { Ink::Plain };
        let dash = match head {
            Head::Late => '╌',
            _ if is_lie => '~',
            _ => '─',
        };
        for cell in &mut cells.0[low + 1..high] {
            *cell = (dash, ink);
        }
        let (tail, tip) = if rightward { ('├', high - 1) } else { ('┤', low + 1) };
        cells.0[from] = (tail, Ink::Plain);
        let tip_char = match (head, rightward) {
            (Head::Lost, _) => '✗',
            (Head::Arrives | Head::Late, true) => '▶',
            (Head::Arrives | Head::Late, false) => '◀',
            (Head::Open, true) => '▷',
            (Head::Open, false) => '◁',
        };
        let tip = match (head, rightward) {
            (Head::Lost, true) => {
                cells.0[tip] = (' ', ink);
                tip - 1
            }
            (Head::Lost, false) => {
                cells.0[tip] = (' ', ink);
                tip + 1
            }
            _ => tip,
        };
        cells.0[tip] = (tip_char, ink);
        let (first, last) = if rightward { (low + 1, tip) } else { (tip + 1, high) };
        let room = last - first;
        let label = self.scene.threads.label(flight);
        let is_roomy = width(says) + 2 <= room || room > 24;
        let says = shown(if is_roomy { says } else { &label }, room.min(room.max(26) - 2));
        cells.put(high + 1, width(times), ink, times);
        let start = first + (last - first - width(&says).min(last - first)) / 2;
        cells.put(start, room, ink, &says);
    }
}

/// The end of an arrow.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Head {
    /// The message arrives in this row.
    Arrives,
    /// The message arrives in a later row, or not within this run.
    Open,
    /// The message arrives in this row, and was sent in an earlier one.
    Late,
    /// The message is lost on the way.
    Lost,
}

/// A row of characters with their ink. The second half of a wide character is a NUL.
struct Cells(Vec<(char, Ink)>);

impl Cells {
    /// Writes a text over the row, cut to this number of columns and to the end of the row.
    fn put(&mut self, column: usize, columns: usize, ink: Ink, text: &str) {
        let room = columns.min(COLUMNS.saturating_sub(column));
        let mut at = column;
        for char in shown(text, room).chars() {
            self.0[at] = (char, ink);
            let wide = width(char.encode_utf8(&mut [0; 4]));
            if wide == 2 {
                self.0[at + 1] = ('\0', ink);
            }
            at += wide;
        }
    }

    /// Writes a description next to a lane's line: on the right if there is room, otherwise on the
    /// left.
    fn mark(&mut self, column: usize, mark: char, ink: Ink, what: &str, why: &str) {
        self.0[column] = (mark, ink);
        let right = COLUMNS - column - 2;
        let left = column - LEFT.min(column);
        let long = width(what) + width(why);
        let text =
            if long <= right || right >= left { format!("{what}{why}") } else { what.into() };
        let space = |text: &str| format!(" {text} ");
        if width(&text) <= right || right >= left {
            self.put(column + 1, right + 1, ink, &space(&text));
        } else {
            let text = shown(&text, left.saturating_sub(2));
            let start = column - width(&text) - 2;
            self.put(start, left, ink, &space(&text));
        }
    }

    fn into_line(self) -> Line {
        let mut line = Line::default();
        let mut piece = String::new();
        let mut ink = Ink::Plain;
        for (char, next) in self.0 {
            if next != ink && !piece.is_empty() {
                line = line.then(ink, std::mem::take(&mut piece));
            }
            ink = next;
            if char != '\0' {
                piece.push(char);
            }
        }
        line.then(ink, piece)
    }
}
