//! The rows of the picture: clients above, then faults, nodes, and services below.

use std::collections::BTreeSet;

use splitbrain_checkers::show::sheet::Pen;
use splitbrain_core::{EventId, LaneKind, Time};
use splitbrain_term::text::clock;

use super::story::{Columns, is_of_network};
use super::{EDGE, Run, WIDTH, shown};

pub(super) const TOP: f64 = 40.0;
pub(super) const RIGHT: f64 = WIDTH - EDGE * 2.0 - 2.0;
const CLIENT_ROW: f64 = 34.0;
const FAULT_ROW: f64 = 24.0;
const FAULT_ROWS: usize = 4;

pub(super) struct Row {
    pub(super) lane: u16,
    /// The middle of the bar, and half its height.
    pub(super) y: f64,
    pub(super) half: f64,
    pub(super) name: String,
    /// How wrong the node's clock is at the start; empty if it is right.
    pub(super) clock: String,
}

pub(super) struct Layout {
    pub(super) rows: Vec<Row>,
    /// For each fault, the middle of its bar; empty if none is shown.
    pub(super) faults: Vec<f64>,
    /// Where the picture begins, right of the names.
    pub(super) left: f64,
    pub(super) height: f64,
}

impl Layout {
    pub(super) fn new(run: &Run<'_>, columns: &Columns<'_>) -> Self {
        let (mut clients, others): (Vec<u16>, Vec<u16>) =
            lanes(run, columns).into_iter().partition(|lane| run.scene.threads.is_client(*lane));
        let (pitch, half) = match others.len() {
            0..=3 => (88.0, 11.0),
            4..=5 => (76.0, 11.0),
            6..=7 => (62.0, 11.0),
            8..=12 => (46.0, 10.0),
            13..=30 => (28.0, 7.0),
            _ => (15.0, 4.0),
        };
        let (levels, depth) = stacked(run, columns);
        let faults_top = TOP + CLIENT_ROW * clients.len() as f64;
        let nodes_top = faults_top + FAULT_ROW * depth as f64 + 8.0;
        let rows = |lanes: Vec<u16>, top: f64, pitch: f64, half: f64| {
            lanes.into_iter().zip(0..).map(move |(lane, at)| Row {
                lane,
                y: top + pitch * (f64::from(at) + 0.5),
                half,
                name: shown(run.evidence.trace.lane(lane), 14),
                clock: wrong_clock(run, lane),
            })
        };
        let height = nodes_top + pitch * others.len() as f64 + 6.0;
        let above = rows(std::mem::take(&mut clients), TOP, CLIENT_ROW, 10.0);
        let rows: Vec<Row> = above.chain(rows(others, nodes_top, pitch, half)).collect();
        let name = Pen { size: 13, ..Pen::BOLD };
        let widths = rows.iter().map(|row| name.width(&row.name).max(Pen::PLAIN.width(&row.clock)));
        let left = widths.fold(Pen::PLAIN.width("faults"), f64::max) + 22.0;
        let levels = levels.into_iter().filter(|_| depth > 0);
        let faults = levels.map(|level| faults_top + FAULT_ROW * (level as f64 + 0.5)).collect();
        Self { rows, faults, left, height }
    }

    pub(super) fn row_of(&self, lane: u16) -> Option<usize> {
        self.rows.iter().position(|row| row.lane == lane)
    }
}

/// The lanes to show: all nodes, and the clients and services that take part.
fn lanes(run: &Run<'_>, columns: &Columns<'_>) -> Vec<u16> {
    let threads = &run.scene.threads;
    let nodes =
        (0..=u16::MAX).zip(&threads.trace.lanes).filter(|(_, it)| it.kind == LaneKind::Node);
    let busy = columns.items.iter().flat_map(|item| {
        let own = (!is_of_network(threads.kind(item.event))).then(|| threads.lane(item.event));
        own.into_iter().chain(item.flight.map(|flight| flight.to))
    });
    let mut seen = BTreeSet::new();
    let all = nodes.map(|(lane, _)| lane).chain(busy);
    all.filter(|lane| run.scene.kind_of(*lane).is_some() && seen.insert(*lane)).collect()
}

/// For each fault a row in which it covers no other, and the number of rows.
fn stacked(run: &Run<'_>, columns: &Columns<'_>) -> (Vec<usize>, usize) {
    let (mut levels, mut ends) = (Vec::new(), Vec::<EventId>::new());
    for fault in &run.troubles {
        if Some(&fault.end) < columns.events.first() || Some(&fault.begin) > columns.events.last() {
            levels.push(0);
            continue;
        }
        let free = ends.iter().position(|end| *end <= fault.begin);
        let level = free.unwrap_or(ends.len().min(FAULT_ROWS - 1));
        match ends.get_mut(level) {
            Some(end) => *end = fault.end.max(*end),
            None => ends.push(fault.end),
        }
        levels.push(level);
    }
    (levels, ends.len())
}

fn wrong_clock(run: &Run<'_>, lane: u16) -> String {
    let ahead = run.about.clocks.iter().find(|it| it.lane == lane).map_or(0, |it| it.ahead_ns);
    let (sign, by) = (if ahead > 0 { '+' } else { '−' }, Time::from_nanos(ahead.unsigned_abs()));
    if ahead == 0 { String::new() } else { format!("clock {sign}{}", clock(by)) }
}
