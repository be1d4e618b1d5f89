//! One band of the picture: its times, the numbers of the story, the faults and the names.

use splitbrain_checkers::show::sheet::{Layer, Paint, Pen, Sheet};
use splitbrain_core::{EventId, SharedSort};

use super::layout::{RIGHT, Row, TOP};
use super::places::{Inside, Near, Places};
use super::{Band, EDGE, badge_radius};

/// Numbers of the story that stand together, with the places of the first and the last event.
struct Mark {
    numbers: Vec<usize>,
    y: f64,
    from: f64,
    to: f64,
}

impl Mark {
    /// `5`, `5,6`, `2,5–7`.
    fn text(&self) -> String {
        let run = |run: &[usize]| match run {
            [first, _, .., last] => format!("{first}–{last}"),
            _ => run.iter().map(usize::to_string).collect::<Vec<_>>().join(","),
        };
        self.numbers.chunk_by(|a, b| a + 1 == *b).map(run).collect::<Vec<_>>().join(",")
    }

    /// The middle of the mark, and half its width.
    fn place(&self, left: f64) -> (f64, f64) {
        let wide = Pen::BOLD.width(&self.text()).max(self.to - self.from);
        let half =
            if self.numbers.len() > 1 { wide / 2.0 + 6.0 } else { badge_radius(&self.text()) };
        (((self.from + self.to) / 2.0).max(left + half).min(RIGHT - half), half)
    }
}

impl Band<'_> {
    /// Labels take their places in this order, the most important first.
    pub(super) fn draw(mut self) -> Sheet {
        self.add_axis();
        self.add_numbers();
        let numbers = Places { boxes: self.places.boxes.clone(), ..Places::default() };
        self.add_faults();
        self.add_lanes(numbers);
        self.add_messages();
        self.add_marks();
        self.add_gutter();
        self.sheet
    }

    fn at(&self, place: f64) -> f64 {
        self.layout.left + (place - self.from) / (self.to - self.from) * (RIGHT - self.layout.left)
    }

    pub(super) fn x(&self, event: EventId) -> f64 {
        self.at(self.columns.place(event))
    }

    pub(super) fn is_inside(&self, x: f64) -> bool {
        (self.layout.left..=RIGHT).contains(&x)
    }

    /// The first and the last event in view.
    pub(super) fn ends(&self) -> (EventId, EventId) {
        (self.columns.event(self.from), self.columns.event(self.to))
    }

    /// The beginning and the width of the part of a period that can be seen.
    pub(super) fn clipped(&self, begin: EventId, end: Option<EventId>) -> Option<(f64, f64)> {
        let end = end.filter(|end| end.index() < self.run.evidence.trace.events.len());
        let from = self.x(begin).max(self.layout.left);
        let to = end.map_or(RIGHT, |end| self.x(end).min(RIGHT));
        (to >= from && from < RIGHT && begin <= self.ends().1).then_some((from, to - from))
    }

    /// Writes a text where it has room. Returns false if it has none.
    pub(super) fn is_labelled(&mut self, near: &[Near], text: &str, pen: Pen) -> bool {
        self.places.find(near, text, pen).map(|at| self.sheet.label(at, text, pen)).is_some()
    }

    /// For a text without room: writes a number near its place, and the text in the list below.
    pub(super) fn add_note(&mut self, near: &[Near], text: &str) {
        let number = (self.run.numbered.len() + self.notes.len() + 1).to_string();
        let Some([x, y]) = self.places.find(near, &number, Pen::BOLD) else { return };
        let paint = Paint::new("page", "ink").round(4);
        self.sheet.rect(Layer::Text, [x - 8.0, y - 8.0, 16.0, 16.0], paint);
        self.sheet.text(Layer::Text, [x, y], &number, Pen { anchor: "middle", ..Pen::BOLD });
        self.notes.push(text.into());
    }

    /// Thin diagonal lines.
    pub(super) fn hatch(&mut self, [x, y, width, height]: [f64; 4], stroke: &'static str) {
        let all = (1..).map(|at| f64::from(at) * 7.0).take_while(|at| *at < width + height);
        let line = |at: f64| {
            let right = at.min(width);
            [x + (at - height).max(0.0), y + at.min(height), x + right, y + at - right]
        };
        self.sheet.lines(Layer::Bars, &all.map(line).collect::<Vec<_>>(), Paint::line(stroke, 1.0));
    }

    /// The times of the columns, and a faint line for each.
    fn add_axis(&mut self) {
        let (left, mut lines) = (self.layout.left, Vec::new());
        let (mut free, mut before) = ([left - 8.0; 2], String::new());
        for (place, first, last) in &self.columns.stops {
            let (x, from, to) = (self.at(*place), self.run.when(*first), self.run.when(*last));
            if !self.is_inside(x) {
                continue;
            }
            lines.push([x, TOP - 6.0, x, self.layout.height - 6.0]);
            let short = if to.ends_with("ms") { from.replace("ms", "") } else { from.clone() };
            let text =
                if from == to { to } else { format!("{short}–{}", to.replace("step ", "")) };
            let half = Pen::PLAIN.width(&text) / 2.0;
            let middle = x.max(left + half).min(RIGHT - half);
            // Steps at the same time share a label, so another time must not lack its own.
            let line = free.iter().position(|edge| middle - half >= *edge);
            if let Some(line) = line.filter(|_| text != before) {
                let pen = Pen { anchor: "middle", ..Pen::MUTED };
                self.sheet.text(Layer::Text, [middle, [24.0, 10.0][line]], &text, pen);
                (free[line], before) = (middle + half + 10.0, text);
            }
        }
        self.sheet.lines(Layer::Back, &lines, Paint::line("grid", 1.0));
    }

    /// Each number covers the place of its event, so those that would cover one another share a
    /// mark.
    fn add_numbers(&mut self) {
        let (run, layout) = (self.run, self.layout);
        let bar_of = |event: EventId| {
            let fault = run.troubles.iter().position(|it| it.begin == event || it.end == event);
            let row = || Some(layout.rows[layout.row_of(run.scene.threads.lane(event))?].y);
            fault.and_then(|at| layout.faults.get(at).copied()).or_else(row)
        };
        let mark = |(number, event): (usize, &EventId)| {
            let x = Some(self.x(*event)).filter(|x| self.is_inside(*x))?;
            Some(Mark { numbers: vec![number], y: bar_of(*event)?, from: x, to: x })
        };
        let mut all: Vec<Mark> = (1..).zip(&run.numbered).filter_map(mark).collect();
        // Positive numbers have the order of their bits.
        all.shared_sort_by_key(|mark| (mark.y.to_bits(), mark.from.to_bits()));
        let mut marks: Vec<Mark> = Vec::new();
        for mut next in all {
            while let Some(last) = marks.pop_if(|last| {
                let ((x, half), (other, its)) = (last.place(layout.left), next.place(layout.left));
                last.y == next.y && x + half > other - its
            }) {
                next.numbers.extend(last.numbers);
                next.numbers.shared_sort();
                next.from = last.from;
            }
            marks.push(next);
        }
        for mark in marks {
            let (x, half) = mark.place(layout.left);
            self.sheet.number([x, mark.y], &mark.text(), half);
            self.places.take([x - half - 1.0, mark.y - 10.0, half * 2.0 + 2.0, 20.0]);
        }
    }

    /// The faults, and walls between the nodes that a partition separates.
    fn add_faults(&mut self) {
        let mut outside = Vec::new();
        let inside = Inside { text: "", pen: Pen::PLAIN, is_whole: false, ground: "panel" };
        for (fault, &y) in self.run.troubles.iter().zip(&self.layout.faults) {
            let span = self.clipped(fault.begin, Some(fault.end));
            let Some((x, width)) = span.filter(|(_, width)| *width >= 1.0) else { continue };
            let (width, text) = (width.max(3.0), self.run.words(fault.text, 120));
            let area = [x, y - 9.0, width, 18.0];
            self.sheet.rect(Layer::Bars, area, Paint::new("panel", "rule").round(3));
            self.hatch(area, "grid");
            if Pen::PLAIN.width(&text) + 10.0 < width {
                self.places.inside(
                    &mut self.sheet,
                    [x, y, width],
                    Inside { text: &text, ..inside },
                );
            } else {
                outside.push((text, [x, y, width]));
            }
            self.places.take(area);
            let wall = |rows: &[Row]| {
                let (one, other) = (&rows[0], &rows[1]);
                let middle = (one.y + one.half + other.y - other.half) / 2.0;
                let links = [(one.lane, other.lane), (other.lane, one.lane)];
                links.iter().any(|it| fault.cut.contains(it)).then_some([
                    x,
                    middle,
                    x + width,
                    middle,
                ])
            };
            let walls: Vec<_> = self.layout.rows.windows(2).filter_map(wall).collect();
            self.sheet.lines(Layer::Back, &walls, Paint::line("edge", 2.0).dashed(&[2, 4]));
        }
        for (text, bar @ [x, y, width]) in outside {
            let near = [[x + width + 2.0, y, 1.0], [x - 2.0, y, -1.0]];
            if !self.is_labelled(&near, &text, Pen::PLAIN) {
                Places::default().inside(&mut self.sheet, bar, Inside { text: &text, ..inside });
            }
        }
    }

    /// The names of the lanes, on top of what passes behind them.
    fn add_gutter(&mut self) {
        let (layout, sheet) = (self.layout, &mut self.sheet);
        let (x, muted) = (layout.left - 12.0, Pen { anchor: "end", ..Pen::MUTED });
        // No line may reach into the margins.
        for [x, width] in [[-EDGE, EDGE + layout.left - 1.0], [RIGHT + 2.0, EDGE]] {
            sheet.rect(Layer::Gutter, [x, 0.0, width, layout.height], Paint::new("page", ""));
        }
        if let Some(y) = layout.faults.iter().copied().reduce(f64::min) {
            sheet.text(Layer::Gutter, [x, y], "faults", muted);
        }
        for row in &layout.rows {
            let size = if self.run.scene.threads.is_client(row.lane) { 12 } else { 13 };
            let y = if row.clock.is_empty() { row.y } else { row.y - 6.0 };
            sheet.text(Layer::Gutter, [x, y], &row.name, Pen { size, anchor: "end", ..Pen::BOLD });
            if !row.clock.is_empty() {
                sheet.text(Layer::Gutter, [x, row.y + 9.0], &row.clock, muted);
            }
        }
    }
}
