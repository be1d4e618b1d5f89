//! A chart as one SVG file, for light and dark pages, that needs no other file.

#![expect(clippy::float_arithmetic, reason = "positions in a picture; no run depends on them")]

use splitbrain_checkers::show::sheet::{self, Layer, Paint, Pen, Sheet};
use splitbrain_term::text::{shown, wrapped};

use super::{Axis, Chart, Kind, Panel, Series, Span};

const WIDTH: f64 = 860.0;
/// The edges of the panels.
const LEFT: f64 = 72.0;
const RIGHT: f64 = WIDTH - 28.0;
/// The heights of the first panel, of the others, and of the legend above each.
const HEIGHTS: (f64, f64) = (130.0, 84.0);
const LEGEND: f64 = 34.0;
/// The maximum number of bars, and of lines with the names of faults.
const BARS_MAX: usize = 190;
const LANES_MAX: usize = 4;
/// The maximum length of a name.
const NAME: usize = 60;

/// The panels take these colours in turn: of the bars, of the line, and of the area below it.
const TONES: [[&str; 3]; 3] =
    [["green", "amber", "band-1"], ["blue", "cyan", "band-0"], ["plum", "edge", "band-3"]];

/// A picture that grows downwards.
struct Drawing<'a> {
    chart: &'a Chart,
    sheet: Sheet,
    y: f64,
}

impl Chart {
    /// The chart as an SVG, with all its panels.
    pub fn svg(&self) -> String {
        let mut drawing = Drawing { chart: self, sheet: Sheet::default(), y: 12.0 };
        drawing.title();
        drawing.phases();
        for (at, panel) in self.panels.iter().enumerate() {
            drawing.panel(panel, if at == 0 { HEIGHTS.0 } else { HEIGHTS.1 }, TONES[at.min(2)]);
        }
        drawing.axis();
        drawing.faults();
        drawing.marks();
        let title = if self.title.is_empty() { "chart".into() } else { shown(&self.title, 400) };
        sheet::svg(&[drawing.sheet], [WIDTH, drawing.y + 12.0], &title)
    }
}

impl Drawing<'_> {
    fn x(&self, at: u64) -> f64 {
        let at = match self.chart.axis {
            Axis::Seconds => at,
            Axis::Rate => at.saturating_sub(self.chart.step / 2),
        };
        LEFT + (at as f64 / self.chart.end() as f64).min(1.0) * (RIGHT - LEFT)
    }

    /// The left edge and the width of a time.
    fn extent(&self, span: &Span) -> (f64, f64) {
        (self.x(span.from), (self.x(span.to) - self.x(span.from)).max(1.5))
    }

    fn title(&mut self) {
        for line in wrapped(&self.chart.title, 96, 3).iter().filter(|line| !line.is_empty()) {
            self.sheet.text(
                Layer::Text,
                [20.0, self.y + 10.0],
                line,
                Pen { size: 14, ..Pen::BOLD },
            );
            self.y += 22.0;
        }
    }

    fn phases(&mut self) {
        for phase in &self.chart.phases {
            let (x, wide) = self.extent(phase);
            let area = [x + 1.0, self.y + 6.0, wide - 2.0, 20.0];
            self.sheet.rect(Layer::Back, area, Paint::new("panel", "rule").round(3));
            let name = Pen::PLAIN.fitted(&shown(&phase.name, NAME), wide - 6.0);
            let pen = Pen { anchor: "middle", ..Pen::PLAIN };
            self.sheet.text(Layer::Text, [x + wide / 2.0, self.y + 16.0], &name, pen);
        }
        self.y += if self.chart.phases.is_empty() { 0.0 } else { 26.0 };
    }

    fn panel(&mut self, panel: &Panel, height: f64, tones: [&'static str; 3]) {
        self.legend(panel, tones);
        let (chart, top, most) = (self.chart, self.y, panel.top());
        let y = |value: u64| top + height - value as f64 / most as f64 * height;
        for band in chart.bands.iter().filter(|band| band.from < chart.end()) {
            let (x, wide) = self.extent(band);
            self.sheet.rect(Layer::Back, [x, top, wide, height], Paint::new("grid", ""));
        }
        for value in [0, most / 2, most] {
            let rule = Paint::line(if value == 0 { "edge" } else { "rule" }, 1.0);
            self.sheet.lines(Layer::Back, &[[LEFT, y(value), RIGHT, y(value)]], rule);
            let label = if value == 0 { "0".into() } else { shown(&panel.label(value), 9) };
            let pen = Pen { anchor: "end", ..Pen::MUTED };
            self.sheet.text(Layer::Text, [LEFT - 8.0, y(value)], &label, pen);
        }
        for series in &panel.series {
            self.series(series, &y, tones);
        }
        let upright = |at: u64| [self.x(at), top, self.x(at), top + height];
        let phases: Vec<_> = chart.phases.iter().skip(1).map(|it| upright(it.from)).collect();
        let marks: Vec<_> = chart.marks.iter().map(|mark| upright(mark.at)).collect();
        self.sheet.lines(Layer::Front, &phases, Paint::line("edge", 1.0).dashed(&[2, 3]));
        self.sheet.lines(Layer::Front, &marks, Paint::line("bad", 1.5));
        if let Some(bound) = panel.bound {
            let paint = Paint::line("bad", 1.5).dashed(&[7, 4]);
            self.sheet.lines(Layer::Front, &[[LEFT, y(bound), RIGHT, y(bound)]], paint);
            let text = format!("- - limit {}", shown(&panel.label(bound), 9));
            let pen = Pen { fill: "bad", anchor: "end", ..Pen::PLAIN };
            self.sheet.text(Layer::Text, [RIGHT, top - 12.0], &text, pen);
        }
        self.y += height;
    }

    fn legend(&mut self, panel: &Panel, [bars, line, area]: [&'static str; 3]) {
        self.y += LEGEND;
        let (mut x, y) = (LEFT, self.y - 12.0);
        for series in &panel.series {
            let paint = match series.kind {
                Kind::Bars => Paint::new(bars, ""),
                Kind::Line => Paint::new(area, line),
            };
            self.sheet.rect(Layer::Text, [x, y - 5.0, 10.0, 10.0], paint);
            let name = Pen::BOLD.fitted(&shown(&series.name, NAME), 200.0);
            self.sheet.text(Layer::Text, [x + 15.0, y], &name, Pen::BOLD);
            x += Pen::BOLD.width(&name) + 30.0;
        }
        let title = Pen::MUTED.fitted(&shown(&panel.title, NAME), RIGHT - 120.0 - x);
        self.sheet.text(Layer::Text, [x, y], &title, Pen::MUTED);
    }

    fn series(&mut self, series: &Series, y: &dyn Fn(u64) -> f64, tones: [&'static str; 3]) {
        let steps = self.chart.steps();
        let values = series.columns(steps, steps.min(BARS_MAX));
        let (wide, mut lines, mut last) = ((RIGHT - LEFT) / values.len() as f64, Vec::new(), None);
        let (layer, fill) = match series.kind {
            Kind::Bars => (Layer::Bars, tones[0]),
            Kind::Line => (Layer::Lines, tones[2]),
        };
        for (at, value) in values.into_iter().enumerate() {
            let (x, before) = (LEFT + at as f64 * wide, std::mem::replace(&mut last, value));
            let Some(value) = value else { continue };
            if value > 0 {
                let (gap, high) = (wide / 8.0, (y(0) - y(value)).max(1.0));
                let area = [x + gap / 2.0, y(0) - high, wide - gap, high];
                self.sheet.rect(layer, area, Paint::new(fill, ""));
            }
            lines.extend(before.map(|before| [x, y(before), x, y(value)]));
            lines.push([x, y(value), x + wide, y(value)]);
        }
        if series.kind == Kind::Line {
            self.sheet.lines(Layer::Front, &lines, Paint::line(tones[1], 1.75));
        }
    }

    fn axis(&mut self) {
        for (at, name) in self.chart.ticks(12) {
            if at > 0 || self.chart.axis == Axis::Seconds {
                let (x, pen) = (self.x(at), Pen { anchor: "middle", ..Pen::MUTED });
                let tick = [x, self.y, x, self.y + 4.0];
                self.sheet.lines(Layer::Back, &[tick], Paint::line("edge", 1.0));
                self.sheet.text(Layer::Text, [x, self.y + 14.0], &name, pen);
            }
        }
        if self.chart.axis == Axis::Rate {
            let pen = Pen { anchor: "end", ..Pen::MUTED };
            self.sheet.text(Layer::Text, [LEFT - 8.0, self.y + 14.0], "users", pen);
        }
        self.y += 26.0;
    }

    /// Each fault is a bar in the first line that has room for it and its name.
    fn faults(&mut self) {
        let (chart, mut ends) = (self.chart, Vec::<f64>::new());
        for band in chart.bands.iter().filter(|band| band.from < chart.end()) {
            let ((x, wide), name) = (self.extent(band), shown(&band.name, NAME));
            let lane = ends.iter().position(|end| *end <= x).unwrap_or(ends.len());
            let y = self.y + 20.0 * lane.min(LANES_MAX - 1) as f64;
            self.sheet.rect(Layer::Bars, [x, y, wide, 16.0], Paint::new("grid", "edge").round(2));
            self.sheet.tip(Layer::Bars, &name);
            if lane < LANES_MAX {
                let from = if Pen::PLAIN.width(&name) + 8.0 <= wide { x } else { x + wide } + 4.0;
                let name = Pen::PLAIN.fitted(&name, WIDTH - from);
                self.sheet.text(Layer::Text, [from, y + 8.0], &name, Pen::PLAIN);
                ends.resize(ends.len().max(lane + 1), 0.0);
                ends[lane] = (x + wide).max(from + Pen::PLAIN.width(&name) + 4.0);
            }
        }
        self.y += 20.0 * ends.len() as f64;
    }

    fn marks(&mut self) {
        let (pen, mut free) = (Pen { fill: "bad", ..Pen::BOLD }, 0.0);
        for mark in &self.chart.marks {
            let (x, name) = (self.x(mark.at), shown(&mark.name, NAME));
            self.sheet.head([x, self.y + 12.0, x, self.y + 4.0], "bad");
            let wide = pen.width(&name);
            let from = if x + 10.0 + wide <= WIDTH { x + 10.0 } else { x - 10.0 - wide };
            if from >= free {
                self.sheet.text(Layer::Text, [from, self.y + 8.0], &name, pen);
                free = from + wide;
            }
        }
        self.y += if self.chart.marks.is_empty() { 0.0 } else { 18.0 };
    }
}
