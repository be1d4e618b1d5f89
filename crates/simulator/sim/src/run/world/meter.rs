//! The meter of a cluster with a deployment: it fills the rows of the [`Measures`], and checks the
//! required limits.

use std::borrow::Cow;

use splitbrain_core::place::Meters;
use splitbrain_core::{Finding, NodeId, Time, Verdict};

use super::event_heap::Due;
use super::observed::Observed;
use super::{World, nanos};
use crate::Recipe;
use crate::measures::{LIMIT_MISSED, Limit, Measure, Measures, Row, Tally};
use crate::recipe::deployment::Deployment;
use crate::run::recorder::NO_EVENT;

/// The length of a row, and the number of rows above which they become longer.
const ROW: u64 = 100_000_000;
const ROWS_MAX: u64 = 1_200;
/// The gauges for the sizes of a node.
const SIZES: [&str; 2] = ["state-bytes", "disk-bytes"];

pub(super) struct Meter {
    measures: Measures,
    /// The row of the present; after the last one, their number.
    pub(super) row: usize,
    /// What the engine has counted for each node in this row.
    pub(super) nodes: Vec<Counted>,
    /// Whether each row has the sizes of the nodes. That takes time, so a limit must need it.
    follows_sizes: bool,
    /// The names of all counters and gauges so far.
    names: Observed,
}

/// The engine's own counters and gauges for a node.
#[derive(Clone, Copy, Default)]
pub(super) struct Counted {
    pub(super) requests: u64,
    pub(super) messages: u64,
    pub(super) bytes: u64,
    pub(super) dropped: u64,
    pub(super) disk_writes: u64,
    pub(super) busy_ns: u64,
    pub(super) disk_ns: u64,
    pub(super) sending_ns: u64,
    pub(super) receiving_ns: u64,
    pub(super) backlog: u64,
}

/// How a try has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Served,
    Refused,
    TimedOut,
}

impl Meter {
    pub(super) fn new(recipe: &Recipe, deployment: &Deployment) -> Self {
        let duration = nanos(recipe.config.duration);
        let step = duration.div_ceil(ROW * ROWS_MAX).max(1) * ROW;
        let phases = deployment.load.iter().flat_map(|load| &load.phases);
        let phases = phases.map(|phase| (phase.name.as_str(), phase.ms * 1_000_000));
        let (mut rows, mut at) = (Vec::new(), 0_u64);
        for (name, lasts) in phases.chain([("", duration)]) {
            let ends = at.saturating_add(lasts).min(duration);
            while at < ends {
                let tally = Tally { ns: step.min(ends - at), ..Tally::default() };
                let begins = Time::from_nanos(at);
                at += tally.ns;
                rows.push(Row { at: begins, phase: name.into(), tally });
            }
        }
        let parts = deployment.layout(recipe.config.nodes).parts;
        let nodes = vec![Counted::default(); recipe.config.nodes.into()];
        let is_size =
            |it: &Limit| matches!(&it.measure, Measure::Gauge(name) if SIZES.contains(&&**name));
        let follows_sizes = deployment.limits.iter().any(|it| is_size(it) && it.phase.is_some());
        let measures = Measures { rows, parts, ..Measures::default() };
        Self { measures, row: 0, nodes, follows_sizes, names: Observed::default() }
    }

    pub(super) fn take_names(&mut self) -> Observed {
        std::mem::take(&mut self.names)
    }

    fn tally(&mut self, row: usize) -> &mut Tally {
        let Measures { rows, rest, .. } = &mut self.measures;
        rows.get_mut(row).map_or(rest, |row| &mut row.tally)
    }

    /// The row that contains this time, which is not in the future.
    fn row_at(&self, at: u64) -> usize {
        let rows = &self.measures.rows;
        rows.partition_point(|row| row.at.as_nanos() + row.tally.ns <= at)
    }

    /// Counts a try of the user who has arrived at this time.
    pub(super) fn tries(&mut self, arrived: u64, is_first: bool) {
        let theirs = self.tally(self.row_at(arrived));
        theirs.users += u64::from(is_first);
        theirs.tries += 1;
        self.tally(self.row).offered += 1;
    }

    /// Counts the end of a try.
    pub(super) fn ends(&mut self, fate: Fate, arrived: u64, sent: u64, now: u64) {
        let theirs = self.tally(self.row_at(arrived));
        match fate {
            Fate::Refused => theirs.refused += 1,
            Fate::TimedOut => theirs.timed_out += 1,
            Fate::Served => {
                theirs.latency.record(now - arrived);
                theirs.try_latency.record(now - sent);
                self.tally(self.row).goodput += 1;
            }
        }
    }

    /// Moves what was measured of a node into the present row.
    fn collect(&mut self, node: NodeId, reported: Option<&mut Meters>) {
        let own = std::mem::take(&mut self.nodes[node.index()]);
        let mut nothing = Meters::default();
        let reported = reported.unwrap_or(&mut nothing);
        let busy = (own.busy_ns + std::mem::take(&mut reported.busy_ns)) / 1_000;
        let counts = [
            ("requests", own.requests),
            ("messages", own.messages),
            ("bytes", own.bytes),
            ("dropped", own.dropped),
            ("disk-writes", own.disk_writes),
            ("busy-us", busy),
            ("disk-us", own.disk_ns / 1_000),
            ("sending-us", own.sending_ns / 1_000),
            ("receiving-us", own.receiving_ns / 1_000),
        ];
        let named = |name| (Cow::Borrowed(name), Some(node));
        if self.row == 0 {
            self.names.counters.extend(counts.map(|(name, _)| named(name)));
            self.names.gauges.extend(SIZES.into_iter().chain(["backlog"]).map(named));
        }
        self.names.counters.extend(reported.counts.iter().map(|(name, _)| named(name)));
        self.names.gauges.extend(reported.gauges.iter().map(|gauge| named(gauge.name)));
        let tally = self.tally(self.row);
        for (name, count) in counts.into_iter().chain(reported.counts.drain(..)) {
            if count > 0 {
                *tally.counts.entry((Cow::Borrowed(name), Some(node))).or_default() += count;
            }
        }
        let peaks = reported.gauges.iter_mut();
        let peaks = peaks.map(|it| (it.name, std::mem::replace(&mut it.peak, it.now)));
        for (name, peak) in peaks.chain([("backlog", own.backlog)]).filter(|(_, peak)| *peak > 0) {
            tally.gauges.insert((Cow::Borrowed(name), Some(node)), peak);
        }
    }
}

impl World<'_> {
    /// Schedules the end of the present row.
    pub(super) fn schedule_row(&mut self) {
        let Some(meter) = &self.meter else { return };
        if let Some(row) = meter.measures.rows.get(meter.row) {
            self.events.push(row.at.as_nanos() + row.tally.ns, NO_EVENT, Due::Row);
        }
    }

    pub(super) fn end_row(&mut self) {
        let Some(meter) = &mut self.meter else { return };
        for (node, host) in NodeId::all(self.recipe.config.nodes).zip(&self.hosts) {
            meter.collect(node, self.cluster.meters(node));
            meter.nodes[node.index()].backlog = host.backlog.len() as u64;
            if meter.follows_sizes {
                note_sizes(meter.tally(meter.row), node, self.cluster.sizes(node));
            }
        }
        meter.row += 1;
        self.schedule_row();
    }

    /// Counts something for a node, if the cluster has a meter.
    #[inline]
    pub(super) fn count(&mut self, node: NodeId, count: impl FnOnce(&mut Counted)) {
        if let Some(meter) = &mut self.meter {
            count(&mut meter.nodes[node.index()]);
        }
    }

    /// Whether a node has been busy nearly all the time since the load has ended. It is then not
    /// stuck: it still works through what the users have left.
    pub(super) fn is_overloaded(&mut self) -> bool {
        let Some(meter) = self.meter.as_ref().filter(|_| self.users.is_some()) else {
            return false;
        };
        let most = (self.now.saturating_sub(self.duration) / 10 * 9).max(1);
        NodeId::all(self.recipe.config.nodes).any(|node| {
            let work = self.cluster.meters(node).map_or(0, |meters| meters.busy_ns);
            meter.nodes[node.index()].busy_ns + work >= most
        })
    }

    /// The measures of the run, after its last row has ended. Adds a finding for each required
    /// limit that is missed, unless the run has ended early.
    pub(super) fn read_meter(&mut self, verdict: &mut Verdict) -> Option<Measures> {
        let Measures { mut rest, rows, parts, .. } = self.meter.take()?.measures;
        for node in NodeId::all(self.recipe.config.nodes) {
            note_sizes(&mut rest, node, self.cluster.sizes(node));
        }
        for (name, value) in &verdict.remarks {
            if let Ok(count) = value.parse::<u64>() {
                *rest.counts.entry((name.clone().into(), None)).or_default() += count;
            }
        }
        let measures = Measures { rows, rest, parts, faults: self.true_faults() };
        let limits = self.recipe.deployment.iter().flat_map(|deployment| &deployment.limits);
        let mut missed = Vec::new();
        for limit in limits.filter(|limit| limit.required && !self.stopped) {
            let value = measures.value(limit);
            if !value.is_some_and(|value| limit.allows(value)) {
                let since = measures.trouble_begins(limit).map(|at| format!("; degrades at {at}"));
                let sentence = limit.sentence(value) + &since.unwrap_or_default();
                missed.push(Finding::new(LIMIT_MISSED, sentence));
            }
        }
        // An overloaded cluster may not answer the last requests, either. The limit says why.
        let at = verdict.findings.iter().rposition(|it| it.id != "LIVE-NO-PROGRESS");
        let at = at.map_or(0, |at| at + 1);
        verdict.findings.splice(at..at, missed);
        Some(measures)
    }
}

fn note_sizes(tally: &mut Tally, node: NodeId, sizes: (u64, u64)) {
    for (name, size) in SIZES.into_iter().zip(<[u64; 2]>::from(sizes)) {
        tally.gauges.insert((name.into(), Some(node)), size);
    }
}
