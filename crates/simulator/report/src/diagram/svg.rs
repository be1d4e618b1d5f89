//! The diagram as one SVG file, for light and dark pages, that needs no other file.
//!
//! PROBLEM     The viewer draws with scripts. A file, a report and a learner's program have none.
//! IDEA        Draw the viewer's Story view at one width, from the same facts as the viewer has.
//! RULES       The shapes are those of the viewer, in the same order: the viewer's still.test.js
//!             compares them. So a change here needs the same change in crates/viewer/web.
//! READ NEXT   story.rs → layout.rs → band.rs → lanes.rs → messages.rs → places.rs

#![expect(clippy::float_arithmetic, reason = "positions as in the viewer; no run depends on them")]

mod band;
mod lanes;
mod layout;
mod messages;
mod places;
mod story;

use serde_json::Value;
use splitbrain_checkers::show::sheet::{self, Layer, Pen, Sheet};
use splitbrain_checkers::show::theme::Look;
use splitbrain_core::{EventId, EventKind, Time, Trace};
use splitbrain_term::text::{clock, plural};

use super::scene::Scene;
use crate::evidence::Evidence;
use crate::quoted::outside_quotes;
use crate::story::StoryLine;
use crate::trace_file::{About, Timing};
use layout::Layout;
use places::Places;
use story::Columns;

const WIDTH: f64 = 1_000.0;
const EDGE: f64 = 20.0;
/// The width of a column at which its texts fit.
const COLUMN: f64 = 56.0;

/// Whether a picture has the finding and the sentences of its story above it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Caption {
    /// It has: for a picture that stands alone.
    With,
    /// It has not: for a page that has these texts.
    Without,
}

/// Draws the events that explain the worst finding, as an SVG; without one, the end of the run.
pub fn svg(evidence: &Evidence<'_>) -> String {
    let about = About { time: Timing::Virtual, ..About::new(evidence, &Value::Null, None) };
    draw(&Run::new(&about, evidence), Caption::With)
}

/// The same for the content of a trace file, which also knows the wrong clocks, and whether the
/// times only number the steps.
pub fn picture(about: &About, trace: &Trace, caption: Caption) -> String {
    let evidence = Evidence { trace, operations: &trace.operations, findings: &[], faults: &[] };
    draw(&Run::new(about, &evidence), caption)
}

/// What is drawn.
struct Run<'a> {
    about: &'a About,
    evidence: Evidence<'a>,
    scene: Scene<'a>,
    /// The sentences of the story, and their events, by their numbers from 1 on.
    lines: Vec<StoryLine>,
    numbered: Vec<EventId>,
    troubles: Vec<Trouble<'a>>,
    /// The types of messages with their styles, the most frequent first.
    tones: Vec<(&'a str, Look)>,
    is_conversation: bool,
}

/// A fault that does not show on the lane of its node.
struct Trouble<'a> {
    begin: EventId,
    end: EventId,
    text: &'a str,
    cut: &'a [(u16, u16)],
}

/// A part of the picture. A long story continues below, like a text on its next line.
struct Band<'a> {
    run: &'a Run<'a>,
    columns: &'a Columns<'a>,
    layout: &'a Layout,
    /// The part of the columns.
    from: f64,
    to: f64,
    sheet: Sheet,
    places: Places,
    /// The texts without room in this band and those above. They are listed below the picture.
    notes: &'a mut Vec<String>,
}

impl<'a> Run<'a> {
    fn new(about: &'a About, evidence: &Evidence<'a>) -> Self {
        let (scene, events) = (Scene::new(evidence), &evidence.trace.events);
        let first = |at| EventId(events.partition_point(|it| it.at < at).try_into().unwrap_or(0));
        let troubles = about.faults.iter().map(|fault| {
            let end = Time::from_nanos(fault.at.as_nanos().saturating_add(fault.lasts_ns));
            Trouble {
                begin: fault.begin.unwrap_or_else(|| first(fault.at)),
                end: fault.end.unwrap_or_else(|| first(end)),
                text: &fault.text,
                cut: fault.cut.as_deref().unwrap_or_default(),
            }
        });
        let has_bar = |it: &Trouble<'_>| {
            it.begin.index() < events.len()
                && !["crash ", "pause "].iter().any(|word| it.text.starts_with(word))
        };
        let lines = story::lines(about, evidence, &scene.threads);
        Self {
            about,
            evidence: *evidence,
            numbered: lines.iter().map(|line| line.event).collect(),
            lines,
            troubles: troubles.filter(has_bar).collect(),
            tones: messages::tones(&scene.threads),
            is_conversation: is_conversation(about, evidence.trace, &scene),
            scene,
        }
    }

    /// The time of an event. The steps of the explorer have none, only numbers.
    fn when(&self, id: EventId) -> String {
        let at = self.scene.threads.at(id);
        match self.about.time {
            Timing::None => format!("step {}", at.as_millis()),
            Timing::Virtual | Timing::Real => clock(at),
        }
    }

    /// A sentence of the judge. If the times only number the steps, `7ms` becomes `step 7`.
    fn words(&self, text: &str, most: usize) -> String {
        let text = shown(text, most);
        let is_gap = |char: char| !char.is_ascii_alphanumeric() && char != '_';
        let stepped = |piece: &str| match piece.trim_end_matches(is_gap).strip_suffix("ms") {
            Some(step) if self.about.time == Timing::None && step.parse::<u64>().is_ok() => {
                format!("step {}", piece.replacen("ms", "", 1))
            }
            _ => piece.into(),
        };
        outside_quotes(&text, |it| it.split_inclusive(is_gap).map(stepped).collect())
    }
}

fn draw(run: &Run<'_>, caption: Caption) -> String {
    let (columns, mut own) = (Columns::of(run, WIDTH / COLUMN), Sheet::default());
    let layout = Layout::new(run, &columns);
    let mut y = if caption == Caption::With { add_caption(run, &mut own) } else { 0.0 };
    let (mut sheets, mut notes) = (Vec::new(), Vec::new());
    for part in cuts(&columns).windows(2) {
        let (sheet, from, to) = (Sheet::at([EDGE, y + 8.0]), part[0], part[1]);
        let area = [layout.left + 2.0, layout::TOP - 6.0, layout::RIGHT, layout.height];
        let places = Places { area, ..Places::default() };
        let (columns, layout, notes) = (&columns, &layout, &mut notes);
        sheets.push(Band { run, columns, layout, from, to, sheet, places, notes }.draw());
        y += layout.height + 14.0;
    }
    y += 10.0;
    let numbers = run.numbered.len() + 1..;
    let mut notes: Vec<String> =
        numbers.zip(notes).map(|(at, text)| format!("{at}  {text}")).collect();
    if !columns.is_story {
        let others = run.evidence.trace.events.len() - columns.events.len();
        notes.push(format!("The end of the run; {} not shown", plural(others as u64, "event")));
    }
    for note in notes {
        own.text(Layer::Text, [EDGE + 28.0, y], &note, Pen::PLAIN);
        y += 18.0;
    }
    let mut x = EDGE;
    for (name, look) in messages::legend(run, &columns) {
        let wide = 32.0 + Pen::PLAIN.width(&name) + 22.0;
        if x + wide > WIDTH - EDGE && x > EDGE {
            (x, y) = (EDGE, y + 20.0);
        }
        own.swatch([x, y], &name, look);
        x += wide;
    }
    sheets.push(own);
    let title = run.about.findings.first().map_or_else(
        || "space-time diagram".into(),
        |found| format!("{}: {}", shown(&found.id, 60), run.words(&found.sentence, 1_000)),
    );
    sheet::svg(&sheets, [WIDTH, y + EDGE], &title)
}

/// Whether the run records real services, whose clients send more than the operations themselves.
fn is_conversation(about: &About, trace: &Trace, Scene { threads, .. }: &Scene<'_>) -> bool {
    let first = threads.flights.iter().find(|it| threads.is_client(it.from));
    let Some(first) = first else { return false };
    let operation = match threads.cause(first.send).map(|it| trace.events[it.index()].kind) {
        Some(EventKind::Invoke { operation }) => trace.operations.get(operation.index()),
        _ => None,
    };
    about.story.iter().any(|line| line.event.index() < trace.events.len())
        && operation.is_none_or(|it| it.request != trace.message(first.message).1)
}

/// Half the width of a number's badge.
fn badge_radius(number: &str) -> f64 {
    (5 + 4 * number.len()) as f64
}

/// Writes the finding and its story. Returns the height.
fn add_caption(run: &Run<'_>, sheet: &mut Sheet) -> f64 {
    let mut y = EDGE + 8.0;
    let write = |sheet: &mut Sheet, y: &mut f64, [x, width]: [f64; 2], text: &str, size| {
        let pen = Pen { size, ..Pen::PLAIN };
        for line in wrapped(text, width, pen) {
            sheet.text(Layer::Text, [x, *y], &line, pen);
            *y += f64::from(size * 2 - 8);
        }
    };
    if let Some(found) = run.about.findings.first() {
        let id = format!("✗ {}", shown(&found.id, 60));
        let pen = Pen { fill: "bad", size: 15, ..Pen::BOLD };
        sheet.text(Layer::Text, [EDGE, y], &id, pen);
        let x = EDGE + pen.width(&id) + 16.0;
        write(sheet, &mut y, [x, WIDTH - x - EDGE], &run.words(&found.sentence, 1_000), 14);
        y += 8.0;
    }
    for (number, line) in (1_u32..).zip(&run.lines) {
        let muted = Pen { size: 13, ..Pen::MUTED };
        let number = number.to_string();
        sheet.number([EDGE + 9.0, y], &number, badge_radius(&number));
        sheet.text(Layer::Text, [EDGE + 28.0, y], &run.when(line.event), muted);
        let file =
            shown(line.source.as_ref().and_then(|it| it.rsplit('/').next()).unwrap_or(""), 60);
        if !file.is_empty() {
            sheet.text(Layer::Text, [WIDTH - EDGE, y], &file, Pen { anchor: "end", ..muted });
        }
        let room = WIDTH - EDGE * 2.0 - 120.0 - muted.width(&file);
        write(sheet, &mut y, [EDGE + 108.0, room], &run.words(&line.sentence, 300), 13);
        y += 4.0;
    }
    y
}

/// At most `most` characters of a text, safe to show. The viewer counts them in units of UTF-16.
fn shown(text: &str, most: usize) -> String {
    if text.encode_utf16().nth(most).is_none() {
        return splitbrain_term::text::shown(text, usize::MAX);
    }
    let mut units = 0;
    let fits = |char: &char| {
        units += char.len_utf16();
        units < most
    };
    splitbrain_term::text::shown(&text.chars().take_while(fits).collect::<String>(), usize::MAX)
        + "…"
}

/// Breaks a text into lines.
fn wrapped(text: &str, width: f64, pen: Pen) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(last) if last.is_empty() => *last = word.into(),
            Some(last) if pen.width(&format!("{last} {word}")) <= width => {
                *last += &format!(" {word}");
            }
            _ => lines.push(word.into()),
        }
    }
    lines
}

/// The places where the bands begin and end: between two columns, so that they are about equally
/// long.
fn cuts(columns: &Columns<'_>) -> Vec<f64> {
    let (from, to) = (-0.35, columns.size - 0.5);
    let count = ((to - from) * COLUMN / (WIDTH - EDGE * 2.0) - 0.1).ceil();
    let mut all = vec![from];
    for band in (1..).map(f64::from).take_while(|band| *band < count) {
        let away = |place: f64| (place - (from + (to - from) * band / count)).abs();
        let stops = columns.stops.iter().map(|(place, ..)| place + from);
        let cut = stops.fold(from, |best, stop| if away(stop) < away(best) { stop } else { best });
        if Some(&cut) > all.last() && cut < to {
            all.push(cut);
        }
    }
    all.push(to);
    all
}
