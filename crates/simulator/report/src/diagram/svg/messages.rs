//! The messages of the SVG: their styles, their lines and their labels. A lost message is a short
//! line towards its receiver.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use splitbrain_checkers::show::sheet::{Layer, Paint, Pen};
use splitbrain_checkers::show::theme::{ANSWER, DASHES, LIE, LOST, Look, REQUEST, TONES};
use splitbrain_core::SharedSort;

use super::layout::RIGHT;
use super::places::Near;
use super::story::{BEFORE, Columns, Item};
use super::{Band, Run, shown};
use crate::evidence::{Flight, Threads};
use crate::story::lost;

/// The maximum number of types of messages in the legend.
const TYPES: usize = 10;

/// The style of each type of message: those between nodes first, by their frequency.
pub(super) fn tones<'a>(threads: &Threads<'a>) -> Vec<(&'a str, Look)> {
    // For each type: its first message; and how many go between nodes, from and to clients.
    let mut counts: BTreeMap<&str, (usize, [usize; 3])> = BTreeMap::new();
    for (at, message) in threads.trace.messages.iter().enumerate() {
        counts.entry(&message.label).or_insert((at, [0; 3]));
    }
    for flight in &threads.flights {
        let client = [flight.from, flight.to].iter().position(|lane| threads.is_client(*lane));
        let label = threads.trace.message(flight.message).0;
        counts.entry(label).or_default().1[client.map_or(0, |end| end + 1)] += 1;
    }
    let mut all: Vec<_> = counts.into_iter().filter(|(_, (_, ways))| *ways != [0; 3]).collect();
    all.shared_sort_by_key(|(_, (first, [own, asked, answered]))| {
        (asked + answered > *own, Reverse(own + asked + answered), *first)
    });
    let look = |(at, (label, (_, [own, asked, answered]))): (usize, (&'a str, (_, [usize; 3])))| {
        let (tone, dash) = (TONES[at % TONES.len()], DASHES[at / TONES.len() % DASHES.len()]);
        let of_client = if answered > asked { ANSWER } else { REQUEST };
        (label, if asked + answered > own { of_client } else { Look { tone, dash } })
    };
    all.into_iter().enumerate().map(look).collect()
}

/// The meaning of each line in the picture.
pub(super) fn legend(run: &Run<'_>, columns: &Columns<'_>) -> Vec<(String, Look)> {
    let flights = || columns.items.iter().filter_map(|item| item.flight);
    let is_seen = |label: &str| {
        let mut plain = flights().filter(|it| it.loss().is_none() && !run.scene.is_lie(it));
        plain.any(|it| run.evidence.trace.message(it.message).0 == label)
    };
    let seen: Vec<_> = run.tones.iter().filter(|(label, _)| is_seen(label)).collect();
    let own = seen.iter().filter(|(_, look)| ![REQUEST, ANSWER].contains(look)).take(TYPES);
    let others = [
        ("request", REQUEST, seen.iter().any(|(_, look)| *look == REQUEST)),
        ("response", ANSWER, seen.iter().any(|(_, look)| *look == ANSWER)),
        ("never arrives ✗", LOST, flights().any(|flight| flight.loss().is_some())),
        ("a lie", LIE, flights().any(|flight| run.scene.is_lie(flight))),
    ];
    let others =
        others.into_iter().filter_map(|(name, look, is_seen)| is_seen.then_some((name, look)));
    own.map(|it| **it).chain(others).map(|(name, look)| (shown(name, 30), look)).collect()
}

impl Band<'_> {
    pub(super) fn add_messages(&mut self) {
        let flights = self.columns.items.iter().filter_map(|item| Some((item, item.flight?)));
        let mut arrows: Vec<_> =
            flights.filter_map(|(item, flight)| Some((item, flight, self.line(flight)?))).collect();
        let mut copies = Vec::new();
        for (_, flight, line) in arrows.iter().filter(|(.., line)| line[1] != line[3]) {
            copies.extend(flight.copies.iter().map(|copy| (*copy, self.look(flight).tone, *line)));
        }
        copies.shared_sort_by_key(|(copy, ..)| *copy);
        for (copy, tone, [x0, y0, _, y1]) in copies {
            let line = [x0, y0, self.x(copy), y1];
            self.sheet.lines(Layer::Lines, &[line], Paint::line(tone, 1.5).dashed(&[1, 3]));
            self.sheet.head(line, tone);
        }
        arrows.retain(|(.., line)| line[2] >= self.layout.left && line[0] <= RIGHT);
        for (item, flight, line) in &mut arrows {
            self.add_arrow(item, flight, line);
        }
        arrows.shared_sort_by_key(|(item, flight, _)| (flight.loss().is_none(), item.rank));
        for (item, flight, line) in arrows {
            self.add_label(item, flight, line);
        }
    }

    /// The two ends of the line of a message; `None` if an end has no row.
    fn line(&self, flight: &Flight) -> Option<[f64; 4]> {
        let (rows, from) = (&self.layout.rows, self.layout.row_of(flight.from)?);
        let exists = self.run.scene.kind_of(flight.to).is_some();
        let to = if exists { self.layout.row_of(flight.to)? } else { rows.len() };
        let step = to.cmp(&from) as i8;
        let way = f64::from(step);
        let (x, y) = (self.x(flight.send), rows[from].y + way * rows[from].half);
        if let (Some(arrival), Some(there)) = (flight.arrival(), rows.get(to)) {
            return Some([x, y, self.x(arrival), there.y - way * there.half]);
        }
        // The run does not show an arrival: the line ends half the way to the next bar.
        let next = rows.get(from.wrapping_add_signed(step.into()));
        Some([x, y, x + 9.0, next.map_or(y + 14.0, |next| (y + next.y - way * next.half) / 2.0)])
    }

    fn look(&self, flight: &Flight) -> Look {
        let label = self.run.evidence.trace.message(flight.message).0;
        let own = self.run.tones.iter().find(|(known, _)| *known == label).map(|(_, look)| *look);
        let look = own.filter(|_| !self.run.scene.is_lie(flight)).unwrap_or(LIE);
        if flight.loss().is_some() { Look { tone: LOST.tone, ..look } } else { look }
    }

    fn add_arrow(&mut self, item: &Item<'_>, flight: &Flight, line: &mut [f64; 4]) {
        let (Look { tone, dash }, [x, y, end, _]) = (self.look(flight), *line);
        let is_lie = self.run.scene.is_lie(flight);
        if y == line[3] {
            // A message of a node to itself.
            let half = self.layout.rows.iter().find(|row| row.y == y).map_or(10.0, |row| row.half);
            let (y, low, end) = (y + half, y + half + 9.0, end.max(x + 12.0));
            let lines = [[x, y, x, low], [x, low, end, low], [end, low, end, y]];
            self.sheet.lines(Layer::Lines, &lines, Paint::line(tone, 1.5));
            self.sheet.head(lines[2], tone);
            *line = lines[1];
        } else {
            let width = if item.times > 1 { 3.0 } else { 1.75 };
            // No honest message may hide a lie.
            let (layer, width) = if is_lie { (Layer::Front, 3.5) } else { (Layer::Lines, width) };
            self.sheet.lines(layer, &[*line], Paint::line(tone, width).dashed(dash));
            let (label, body) = self.run.evidence.trace.message(flight.message);
            self.sheet.tip(layer, &shown(if body.is_empty() { label } else { body }, 160));
            if item.times > 1 {
                self.sheet.lines(layer, &[*line], Paint::line("page", 1.0));
            }
            if flight.arrival().is_some() {
                self.sheet.head(*line, tone);
            }
        }
        let [x0, y0, x, y] = *line;
        if flight.loss().is_some() {
            let cross = [4.0, -4.0].map(|way| [x - 4.0, y - way, x + 4.0, y + way]);
            self.sheet.lines(Layer::Front, &cross, Paint::line(tone, 2.0));
            self.places.take([x - 6.0, y - 6.0, 12.0, 12.0]);
            // A label on so short a line would hide it.
            self.places.take([x0 - 1.0, y0.min(y + 8.0), 11.0, (y - y0).abs() - 8.0]);
        }
        self.places.lines.push(*line);
    }

    /// Labels a message on its line, near its sender.
    fn add_label(&mut self, item: &Item<'_>, flight: &Flight, line @ [_, y0, x, y]: [f64; 4]) {
        let (threads, loss) = (&self.run.scene.threads, flight.loss());
        // The bar of the client's operation already shows the request and the answer.
        if loss.is_none() && (threads.is_client(flight.from) || threads.is_client(flight.to)) {
            return;
        }
        let many = match item.times {
            0..=1 => String::new(),
            1_000.. => " ×1000+".into(),
            times => format!(" ×{times}"),
        };
        let lie = if self.run.scene.is_lie(flight) { ", a lie" } else { "" };
        let name = format!("{}{many}{lie}", shown(threads.trace.message(flight.message).0, 40));
        let whole = loss.map_or_else(|| name.clone(), |why| format!("{name}, {}", lost(why)));
        let pen =
            Pen { fill: if whole == name && lie.is_empty() { "ink" } else { "bad" }, ..Pen::PLAIN };
        let beyond = if y == y0 { y } else { y + (y - y0).signum() * 17.0 };
        let cross =
            [[x + 6.0, y, 1.0], [x - 6.0, y, -1.0], [x, beyond, 1.0], [x + 40.0, beyond, -1.0]];
        let near = if loss.is_some() { cross.into() } else { self.between(line) };
        let is_done = self.is_labelled(&near, &whole, pen)
            || loss.is_some() && self.is_labelled(&near, &name, pen);
        if !is_done && item.rank < BEFORE {
            self.add_note(&cross[..2], &whole);
        }
    }

    /// Places on a line that are between two bars, beginning at the sender.
    fn between(&self, [x0, y0, x1, y1]: [f64; 4]) -> Vec<Near> {
        let mut all = Vec::new();
        for rows in self.layout.rows.windows(2) {
            let (above, below) = (rows[0].y + rows[0].half, rows[1].y - rows[1].half);
            if above >= y0.min(y1) - 1.0 && below <= y0.max(y1) + 1.0 && below - above >= 18.0 {
                let ys = [0.5, 0.3, 0.7].map(|part| above + 9.0 + (below - above - 18.0) * part);
                all.extend(ys.map(|y| [x0 + (x1 - x0) * (y - y0) / (y1 - y0), y, 0.0]));
            }
        }
        if y0 >= y1 {
            all.reverse();
        }
        all
    }
}
