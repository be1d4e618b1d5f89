//! The lanes: roles, crashes, pauses and notes of nodes, and the operations of clients.

use splitbrain_checkers::show::sheet::{Layer, Paint, Pen};
use splitbrain_checkers::show::theme::{OTHER_ROLES, ROLES};
use splitbrain_core::{End, EventId, EventKind, OperationId, SharedSort};
use splitbrain_term::text::plural;

use super::super::scene::{Span, first_word};
use super::layout::{RIGHT, Row};
use super::places::{Inside, Places};
use super::{Band, shown};
use crate::evidence::exchange;

/// The maximum number of broken rules with a mark.
const BROKEN: usize = 100;

/// An operation whose text has no place yet.
struct Bar {
    text: String,
    invoked: EventId,
    /// The left edge, the middle and the width.
    place: [f64; 3],
    is_wrong: bool,
}

impl Band<'_> {
    /// `numbers` has the places of the story's numbers: in a bar, only they take room.
    pub(super) fn add_lanes(&mut self, mut numbers: Places) {
        let mut bars = Vec::new();
        for row in &self.layout.rows {
            if self.run.scene.threads.is_client(row.lane) {
                let line = [self.layout.left, row.y, RIGHT, row.y];
                self.sheet.lines(Layer::Back, &[line], Paint::line("rule", 1.0));
                self.add_operations(row, &mut bars);
            } else {
                self.add_node(row);
            }
        }
        bars.shared_sort_by_key(|bar| !bar.is_wrong);
        for Bar { text, invoked, place: place @ [x, y, width], is_wrong } in bars {
            let pen = Pen { is_bold: is_wrong, ..Pen::PLAIN };
            let whole = Inside { text: &text, pen, is_whole: true, ground: "" };
            let beside = [[x + width, y, 1.0], [x, y, -1.0]];
            if numbers.inside(&mut self.sheet, place, whole)
                || self.is_labelled(&beside, &text, pen)
            {
                continue;
            }
            numbers.inside(&mut self.sheet, place, Inside { is_whole: false, ..whole });
            // Where an operation only continues, its text is in the band above.
            if is_wrong && self.x(invoked) >= self.layout.left {
                self.add_note(&beside, &text);
            }
        }
    }

    fn add_node(&mut self, row: &Row) {
        let (scene, left) = (&self.run.scene, self.layout.left);
        let area = |x, width| [x, row.y - row.half, width, row.half * 2.0];
        self.sheet.rect(Layer::Bars, area(left, RIGHT - left), Paint::new("panel", "rule"));
        let roles = self.visible(scene.roles.get(&row.lane));
        for (role, x, width) in &roles {
            let word = first_word(role.name);
            let known =
                ROLES.iter().find(|(_, all)| all.iter().any(|it| it.eq_ignore_ascii_case(word)));
            let other = OTHER_ROLES[scene.role_names[role.name] % OTHER_ROLES.len()];
            let fill = known.map_or(other, |(fill, _)| fill);
            self.sheet.rect(Layer::Bars, area(*x, *width), Paint::new(fill, "rule"));
        }
        for (lost, x, width) in self.visible(scene.gaps.get(&row.lane)) {
            let width = width.max(3.0);
            let (hatch, edge, name, fill) = match lost {
                None => ("rule", Paint::line("edge", 1.0), "paused", "ink"),
                Some(_) => ("bad-band", Paint::line("bad", 1.0).dashed(&[4, 3]), "down", "bad"),
            };
            self.sheet.rect(Layer::Bars, area(x, width), Paint::new("page", ""));
            if width > 8.0 {
                self.hatch(area(x, width), hatch);
            }
            self.sheet.rect(Layer::Bars, area(x, width), edge);
            self.add_name(row, [x, width], name, fill);
            self.places.take(area(x, width));
            if let Some(lost @ 1..) = *lost {
                let near = [1.0, -1.0].map(|way| [x, row.y + way * (row.half + 10.0), 1.0]);
                let text = format!("{} lost", plural(lost.into(), "write"));
                self.is_labelled(&near, &text, Pen { fill, ..Pen::PLAIN });
            }
        }
        // The name of a bar that cannot be seen would seem to belong to the next one.
        for (role, x, width) in roles.into_iter().filter(|(.., width)| *width >= 1.0) {
            self.add_name(row, [x, width], &shown(&role.text, 60), "ink");
        }
    }

    /// The visible spans, with their positions and widths. Of several in one pixel, the first.
    fn visible<'a, T>(&self, spans: Option<&'a Vec<Span<T>>>) -> Vec<(&'a T, f64, f64)> {
        let (spans, first) = (spans.map_or(&[][..], |spans| spans), self.ends().0);
        let mut all: Vec<(&T, f64, f64)> = Vec::new();
        for span in &spans[spans.partition_point(|span| span.begin < first).saturating_sub(1)..] {
            if let Some((x, width)) = self.clipped(span.begin, span.end)
                && (width >= 1.0 || all.last().is_none_or(|last| last.1.floor() != x.floor()))
            {
                all.push((&span.what, x, width));
            }
        }
        all
    }

    /// Writes the name of a part of a bar: inside if there is room, otherwise above or below. It is
    /// shortened only if it has no room there either.
    fn add_name(&mut self, row: &Row, [x, width]: [f64; 2], text: &str, fill: &'static str) {
        let (bar, pen) = ([x, row.y, width], Pen { fill, ..Pen::BOLD });
        let whole = Inside { text, pen, is_whole: true, ground: "" };
        let near = [-1.0, 1.0].map(|way| [x, row.y + way * (row.half + 10.0), 1.0]);
        if !self.places.inside(&mut self.sheet, bar, whole) && !self.is_labelled(&near, text, pen) {
            self.places.inside(&mut self.sheet, bar, Inside { is_whole: false, ..whole });
        }
    }

    /// Draws the operations of a client of which the story shows an event.
    fn add_operations(&mut self, row: &Row, bars: &mut Vec<Bar>) {
        let (run, threads) = (self.run, &self.run.scene.threads);
        let is_own = |id: &EventId| threads.lane(*id) == row.lane;
        let own: Vec<EventId> = self.columns.events.iter().copied().filter(is_own).collect();
        for (id, operation) in (0..).map(OperationId).zip(run.evidence.operations) {
            let Some(invoked) = threads.invoked(id).filter(is_own) else { continue };
            let end = threads.completed(id).unwrap_or(EventId(u32::MAX));
            let (from, to) = (self.x(invoked).max(self.layout.left), self.x(end).min(RIGHT));
            if to < from || !own.iter().any(|id| (invoked..=end).contains(id)) {
                continue;
            }
            let is_wrong = run.about.findings.first().is_some_and(|it| it.operations.contains(&id));
            let width = (to - from).max(6.0);
            let area = [from, row.y - row.half, width, row.half * 2.0];
            self.sheet.operation(area, operation.end, is_wrong);
            self.places.take(area);
            let text = match operation.end {
                // A tick would look like a passed check.
                End::Ok if self.run.is_conversation && operation.answer.is_empty() => {
                    format!("{} → acknowledged", shown(&operation.request, 60))
                }
                _ => exchange(operation, |text| shown(text, 60)),
            };
            bars.push(Bar { text, invoked, place: [from, row.y, width], is_wrong });
        }
    }

    /// Broken rules, and the notes that the story shows.
    pub(super) fn add_marks(&mut self) {
        let ((first, last), trace) = (self.ends(), self.run.evidence.trace);
        let broken = (first.0..=last.0).map(EventId).filter_map(|id| {
            let EventKind::Violated { text } = trace.events.get(id.index())?.kind else {
                return None;
            };
            Some((id, text, "breaks ", "bad"))
        });
        let notes = self.columns.items.iter().filter_map(|item| {
            let EventKind::Note { text } = trace.events[item.event.index()].kind else {
                return None;
            };
            Some((item.event, text, "", "ink"))
        });
        for (id, text, before, fill) in broken.take(BROKEN).chain(notes) {
            let (x, left) = (self.x(id), self.layout.left);
            let row =
                self.layout.row_of(trace.events[id.index()].lane).filter(|_| self.is_inside(x));
            let Some(Row { y, half, .. }) = row.map(|row| &self.layout.rows[row]) else { continue };
            let (text, pen) = (format!("{before}“{}”", shown(trace.text(text), 60)), Pen::PLAIN);
            let (above, below) = (y - half - 10.0, y + half + 10.0);
            self.sheet.disc(Layer::Front, [x, y - half], 3, Paint::new(fill, "page"));
            let mut near =
                vec![[x, above, 1.0], [x, above, -1.0], [x, below, 1.0], [x, below, -1.0]];
            // A text may move to an edge of the picture only if it is then still above its event.
            near.extend((RIGHT - x < pen.width(&text)).then_some([RIGHT, above, -1.0]));
            near.extend((x - left < pen.width(&text)).then_some([left + 4.0, above, 1.0]));
            if !self.is_labelled(&near, &text, Pen { fill, ..pen }) {
                self.add_note(&near, &text);
            }
        }
    }
}
