//! A chart for a terminal: bars are blocks, and a line is a dotted area behind them.

use splitbrain_term::text::{shown, width};

use super::{Axis, Chart, Kind, Panel, Span};
use crate::style::{COLUMNS, Ink, Line, Style, write};

/// The width of the names and the scales, left of the axis: usually, and at most.
const GUTTER: (usize, usize) = (19, 27);
/// The greatest height of a chart.
const LINES: usize = 12;
/// With more panels, none is high enough to be read.
const PANELS_MAX: usize = 3;
/// The maximum number of lines for the faults.
const STRIPS_MAX: usize = 2;

/// A cell that is filled to so many eighths, and to so many quarters.
const BLOCKS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
const DOTS: [char; 4] = ['⣀', '⣤', '⣶', '⣿'];

/// The chart with the widths of its parts.
struct Page<'a> {
    chart: &'a Chart,
    gutter: usize,
    columns: usize,
}

/// A line right of the gutter. The cell behind a wide character is empty.
struct Cells(Vec<(Ink, String)>);

impl Chart {
    /// The chart as text, 80 columns wide. It takes at most `lines` lines, within a range of 6 to
    /// 12. The last panels give way.
    pub fn text(&self, style: Style, lines: usize) -> String {
        write(self.lines(lines), style)
    }

    /// Draws the chart as text, in at most this many lines.
    pub fn lines(&self, most: usize) -> Vec<Line> {
        let needs = |panel: &Panel| {
            let scale = width(&shown(&panel.label(panel.top()), 9));
            let names = panel.series.iter().map(|series| width(&shown(&series.name, COLUMNS)));
            5 + names.max().unwrap_or(0) + scale
        };
        let gutter = self.panels.iter().map(needs).max().unwrap_or(0).clamp(GUTTER.0, GUTTER.1);
        let page = Page { chart: self, gutter, columns: COLUMNS - gutter - 1 };
        let most = most.clamp(6, LINES);
        let mut lines = Vec::from_iter(page.phases());
        let strips = page.strips(if most < 10 { 1 } else { STRIPS_MAX });
        let below = [vec![page.axis()], strips, Vec::from_iter(page.marks())].concat();
        let heights = heights(self.panels.len(), most - lines.len() - below.len());
        for (panel, height) in self.panels.iter().zip(heights) {
            lines.extend(page.panel(panel, height));
        }
        [lines, below].concat()
    }
}

/// The heights of the panels that fit into so many lines: two to five, the first one highest.
fn heights(panels: usize, lines: usize) -> Vec<usize> {
    let panels = panels.min((lines.saturating_sub(1) / 2).clamp(1, PANELS_MAX));
    let height = |at: usize| (lines / panels + usize::from(at < lines % panels)).min(5);
    (0..panels).map(height).collect()
}

impl Page<'_> {
    /// The column of a place on the axis.
    fn column(&self, at: u64) -> usize {
        let column = u128::from(at) * self.columns as u128 / u128::from(self.chart.end());
        usize::try_from(column).unwrap_or(usize::MAX).min(self.columns)
    }

    fn cells(&self, filler: char) -> Cells {
        Cells(vec![(Ink::Dim, filler.into()); self.columns])
    }

    /// A line without a scale.
    fn beside(&self, name: &str, edge: &str, cells: Cells) -> Line {
        let name = Line::indented(2).then(Ink::Plain, shown(name, self.gutter - 3));
        cells.after(name.up_to(self.gutter).then(Ink::Dim, edge))
    }

    fn phases(&self) -> Option<Line> {
        let mut cells = self.cells(' ');
        for Span { from, to, name } in &self.chart.phases {
            let (from, to) = (self.column(*from), self.column(*to));
            cells.put(from, Ink::Plain, &shown(&format!("▏{name}"), to.saturating_sub(from)));
        }
        (!self.chart.phases.is_empty()).then(|| self.beside("", " ", cells))
    }

    fn panel(&self, panel: &Panel, height: usize) -> Vec<Line> {
        let (top, steps) = (panel.top(), self.chart.steps());
        // How many of the `parts` of each line a value fills, in all lines together.
        let level = |value: u64, parts: usize| {
            let all = (height * parts) as u128;
            let level = (u128::from(value) * all + u128::from(top / 2)) / u128::from(top);
            usize::try_from(level).unwrap_or(0).max(usize::from(value > 0))
        };
        let bound = panel.bound.map(|bound| (bound, level(bound, 8).saturating_sub(1) / 8));
        let mut rows: Vec<Cells> = (0..height).map(|_| self.cells(' ')).collect();
        for (row, cells) in rows.iter_mut().enumerate() {
            if bound.is_some_and(|(_, at)| at == row) {
                cells.put(0, Ink::Bad, &"╌".repeat(self.columns));
            }
            for mark in &self.chart.marks {
                cells.put(self.column(mark.at).min(self.columns - 1), Ink::Bad, "┊");
            }
        }
        for kind in [Kind::Line, Kind::Bars] {
            let (ink, glyphs) = look(kind);
            for series in panel.series.iter().filter(|series| series.kind == kind) {
                for (column, value) in series.columns(steps, self.columns).into_iter().enumerate() {
                    let level = level(value.unwrap_or(0), glyphs.len());
                    for (row, cells) in rows.iter_mut().enumerate() {
                        let filled = level.saturating_sub(row * glyphs.len()).min(glyphs.len());
                        if filled > 0 {
                            cells.0[column] = (ink, glyphs[filled - 1].into());
                        }
                    }
                }
            }
        }
        let line = |(at, cells): (usize, Cells)| {
            let scale = match bound {
                _ if at == 0 => Some((Ink::Plain, top)),
                Some((bound, row)) if row + at + 1 == height => Some((Ink::Bad, bound)),
                _ => None,
            };
            cells.after(self.legend(panel, at, scale))
        };
        rows.into_iter().rev().enumerate().map(line).collect()
    }

    /// What is left of line `at` of a panel: the name of a series or the title, and the scale.
    fn legend(&self, panel: &Panel, at: usize, scale: Option<(Ink, u64)>) -> Line {
        let (ink, value) = scale.unwrap_or((Ink::Plain, 0));
        let label = if scale.is_some() { shown(&panel.label(value), 9) } else { String::new() };
        let line = match panel.series.get(at) {
            Some(series) => {
                let (ink, glyphs) = look(series.kind);
                let sample = Line::indented(2).then(ink, glyphs[glyphs.len() - 1]);
                sample.then(Ink::Plain, format!(" {}", shown(&series.name, self.gutter)))
            }
            None if at == panel.series.len() => {
                Line::indented(4).then(Ink::Dim, shown(&panel.title, self.gutter))
            }
            None => Line::default(),
        };
        let room = self.gutter - width(&label);
        let line = line.cut(room - 1).up_to(room).then(ink, label);
        line.then(Ink::Dim, if scale.is_some() { "┤" } else { "│" })
    }

    fn axis(&self) -> Line {
        let (mut cells, mut free) = (self.cells('─'), 0);
        // The rates stand in a table below the chart.
        let most = if self.chart.axis == Axis::Rate { 0 } else { usize::MAX };
        for (at, name) in self.chart.ticks(6).into_iter().skip(1).take(most) {
            let (column, room) = (self.column(at).min(self.columns - 1), width(&name) + 1);
            let (from, text) = match column + room <= self.columns {
                true => (column, format!("┴{name}")),
                false => (column + 1 - room, format!("{name}┴")),
            };
            if from >= free {
                cells.put(from, Ink::Dim, &text);
                free = from + room;
            }
        }
        self.beside("", "└", cells)
    }

    /// The faults: a line for each kind, the longest fault first. The last line has all the rest.
    fn strips(&self, most: usize) -> Vec<Line> {
        let kind = |band: &Span| band.name.split(' ').next().unwrap_or_default().to_owned();
        let mut rest: Vec<&Span> = self.chart.bands.iter().collect();
        rest.retain(|band| band.from < self.chart.end());
        let mut lines = Vec::new();
        while let Some(longest) = rest.iter().copied().max_by_key(|it| it.to.abs_diff(it.from)) {
            let is_in = |band: &&Span| lines.len() + 1 == most || kind(band) == kind(longest);
            let (bands, others): (Vec<&Span>, _) = rest.into_iter().partition(is_in);
            let name = match bands.len() {
                1 if width(&longest.name) <= self.gutter - 3 => longest.name.clone(),
                1 => kind(longest),
                count if bands.iter().all(|band| kind(band) == kind(longest)) => {
                    format!("{count} × {}", kind(longest))
                }
                count => format!("{count} faults"),
            };
            lines.push(self.beside(&name, " ", self.strip(&bands, &name)));
            rest = others;
        }
        lines
    }

    /// Shades the columns of these faults, and names those that have room for it.
    fn strip(&self, bands: &[&Span], named: &str) -> Cells {
        let mut cells = self.cells(' ');
        let columns = |band: &Span| {
            let from = self.column(band.from);
            (from, self.column(band.to).saturating_sub(from).max(1))
        };
        for (from, wide) in bands.iter().map(|band| columns(band)) {
            cells.put(from, Ink::Fault, &"░".repeat(wide));
        }
        let mut free = 0;
        for band in bands.iter().filter(|band| band.name != named) {
            let ((from, wide), name) = (columns(band), shown(&band.name, COLUMNS));
            if from >= free && width(&name) + 2 <= wide {
                cells.put(from + 1, Ink::Plain, &name);
                free = from + width(&name) + 1;
            }
        }
        cells
    }

    /// The marks, and the name of the first one.
    fn marks(&self) -> Option<Line> {
        let (first, mut cells) = (self.chart.marks.first()?, self.cells(' '));
        let column = |at: u64| self.column(at).min(self.columns - 1);
        self.chart.marks.iter().for_each(|mark| cells.put(column(mark.at), Ink::Bad, "▲"));
        if self.chart.marks.len() > 1 {
            return Some(self.beside(&first.name, " ", cells));
        }
        let (at, name) = (column(first.at), shown(&first.name, self.columns / 2 - 2));
        let fits = at + 2 + width(&name) <= self.columns;
        cells.put(if fits { at + 2 } else { at - 1 - width(&name) }, Ink::Bad, &name);
        Some(self.beside("", " ", cells))
    }
}

const fn look(kind: Kind) -> (Ink, &'static [char]) {
    match kind {
        Kind::Bars => (Ink::Bars, &BLOCKS),
        Kind::Line => (Ink::Dim, &DOTS),
    }
}

impl Cells {
    /// Writes a text from this column on, as far as it fits.
    fn put(&mut self, mut column: usize, ink: Ink, text: &str) {
        for char in text.chars().map(String::from) {
            let Some(cells) = self.0.get_mut(column..column + width(&char)) else { return };
            column += cells.len();
            cells.fill((ink, String::new()));
            cells[0].1 = char;
        }
    }

    fn after(self, line: Line) -> Line {
        self.0.chunk_by(|one, other| one.0 == other.0).fold(line, |line, cells| {
            line.then(cells[0].0, cells.iter().map(|cell| cell.1.as_str()).collect::<String>())
        })
    }
}
