//! Time series for runs with a deployment: users, responses, latencies, counters and gauges.
//!
//! An average over a whole run hides when a problem started and whether it ended, so metrics are
//! collected in rows of about 100 ms. Rows can be summed, and the same [`Tally`] type describes a
//! row, a phase, a chart column or a whole search.
//!
//! A user and all their attempts are counted in the row in which the user arrived. Only `offered`
//! and `goodput` are counted when the event occurs.
//!
//! Read `measures/measure.rs` first, then `limit.rs`, `reading.rs` and `pool.rs`. Whole-run metrics
//! are in `metrics.rs`.

mod amount;
mod durations;
mod limit;
mod measure;
pub(crate) mod metrics;
mod pool;
mod reading;
mod tally;

use splitbrain_core::{Injection, NodeId, Time, ms};

pub use amount::Amount;
pub use durations::Durations;
pub use limit::Limit;
pub use measure::Measure;
pub use measure::{COSTS, Cost};
pub use pool::Pool;
pub use reading::Reading;
pub use tally::{Meter, Tally};

/// The finding ID for a run that misses a required limit.
pub const LIMIT_MISSED: &str = "LOAD-LIMIT";

/// All metrics from one run.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Measures {
    /// Consecutive intervals, from the start of the run until the load and all faults have ended.
    pub rows: Vec<Row>,
    /// Everything outside the rows: later counts, final node sizes and the checker's statistics.
    pub rest: Tally,
    /// The nodes in each part and region.
    pub parts: Vec<(String, Vec<NodeId>)>,
    /// The faults as they actually occurred.
    pub faults: Vec<Injection>,
}

/// The metrics for one interval, which lasts 100 ms, or longer if the run exceeds two minutes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Row {
    /// The start of the interval.
    pub at: Time,
    /// The name of the load phase that contains the interval.
    pub phase: String,
    /// The totals for the interval.
    pub tally: Tally,
}

impl Measures {
    /// Returns the totals for `phase`, or for the whole run if it is `None`.
    pub fn tally(&self, phase: Option<&str>) -> Tally {
        let rows = self.rows.iter().filter(|row| phase.is_none_or(|phase| row.phase == phase));
        rows.map(|row| &row.tally).chain(phase.is_none().then_some(&self.rest)).collect()
    }

    /// Returns this run's value for a limit's metric, or `None` if there was nothing to measure.
    pub fn value(&self, limit: &Limit) -> Option<Amount> {
        limit.value(&self.tally_for(limit), &self.parts)
    }

    /// The sum of the rows in which a limit is measured.
    fn tally_for(&self, limit: &Limit) -> Tally {
        if limit.measure != Measure::PeakGoodput || limit.phase.is_some() {
            return self.tally(limit.phase.as_deref());
        }
        let phases = self.rows.chunk_by(|one, other| one.phase == other.phase);
        let phases = phases.map(|rows| rows.iter().map(|row| &row.tally).collect::<Tally>());
        phases.max_by_key(|tally| limit.value(tally, &self.parts)).unwrap_or_default()
    }

    /// Returns the start of the worst period in which the limit was missed every second,
    /// considering only periods that overlap the limit's phase.
    pub fn trouble_begins(&self, limit: &Limit) -> Option<Time> {
        const SECOND: u64 = 1_000_000_000;
        if limit.measure == Measure::PeakGoodput {
            return None;
        }
        let window = |from: usize| {
            let is_in = |row: &&Row| row.at.as_nanos() < self.rows[from].at.as_nanos() + SECOND;
            self.rows[from..].iter().take_while(is_in).map(|row| &row.tally).collect::<Tally>()
        };
        let is_missed =
            |tally: &Tally| limit.value(tally, &self.parts).is_some_and(|it| !limit.allows(it));
        let windows: Vec<Tally> = (0..self.rows.len()).map(window).collect();
        let missed: Vec<(usize, bool)> = windows.iter().map(is_missed).enumerate().collect();
        // A spike counts for less than a lasting excess.
        let excess = |(at, _): &(usize, bool)| {
            Reading::new(limit, limit.value(&windows[*at], &self.parts)).share().min(4_000)
        };
        let is_in_phase =
            |at: usize| limit.phase.as_ref().is_none_or(|it| *it == self.rows[at].phase);
        let times = missed.chunk_by(|one, other| one.1 == other.1);
        let times = times.filter(|time| time[0].1 && time.iter().any(|(at, _)| is_in_phase(*at)));
        let longest = times.rev().max_by_key(|time| time.iter().map(excess).sum::<u64>())?;
        // The first second may miss the limit only because of its last rows.
        let first = longest.iter().find(|(at, _)| is_missed(&self.rows[*at].tally));
        Some(self.rows[first.unwrap_or(&longest[0]).0].at)
    }

    /// The last change before this moment that may explain trouble, with its time: a fault that
    /// still lasts or has just ended, or a phase with more users.
    #[doc(hidden)]
    pub fn cause_of(&self, trouble: Time) -> Option<(Time, String)> {
        // A user's latency counts at the arrival, which may be before the fault.
        let (early, late) = (ms(250), ms(1_000));
        let faults = self.faults.iter().filter(|it| trouble <= it.ends() + late);
        let faults = faults.map(|it| (it.at, it.fault.to_string()));
        let faults = faults.map(|(at, name)| (at, name.split(',').next().unwrap_or("").into()));
        let phases = Vec::from_iter(self.rows.chunk_by(|one, other| one.phase == other.phase));
        let rate = |rows: &[Row]| {
            let tally: Tally = rows.iter().map(|row| &row.tally).collect();
            u128::from(tally.users) * 1_000_000_000 / u128::from(tally.ns.max(1))
        };
        let rises = phases.windows(2).filter(|pair| 4 * rate(pair[1]) > 5 * rate(pair[0]));
        let rises = rises.map(|pair| (pair[1][0].at, "the load rises".into()));
        rises.chain(faults).filter(|(at, _)| *at <= trouble + early).max_by_key(|(at, _)| *at)
    }
}
