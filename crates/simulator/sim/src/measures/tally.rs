//! Metric totals for a row, a phase or several runs.

use std::borrow::Cow;
use std::collections::BTreeMap;

use splitbrain_core::NodeId;

use super::Durations;

/// Identifies a counter or gauge by name and node. A checker's counters have no node.
pub type Meter = (Cow<'static, str>, Option<NodeId>);

/// Metric totals for a period. A planned operation counts as a user who makes one attempt.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Tally {
    /// The length of the period, in nanoseconds.
    pub ns: u64,
    /// The number of users who arrived during the period.
    pub users: u64,
    /// The number of attempts that those users made.
    pub tries: u64,
    /// How many of those attempts returned an error.
    pub refused: u64,
    /// How many of those attempts timed out.
    pub timed_out: u64,
    /// The time from arrival to response for each user who was served, including retries.
    pub latency: Durations,
    /// The latency of each successful attempt on its own.
    pub try_latency: Durations,
    /// The number of attempts sent during the period, regardless of when the user arrived.
    pub offered: u64,
    /// The number of users served during the period, regardless of when they arrived.
    pub goodput: u64,
    /// The sums of `cx.count`. The engine counts `requests`, `messages`, `bytes`, `dropped`,
    /// `disk-writes`, `busy-us`, `disk-us`, `sending-us` and `receiving-us` for each node.
    pub counts: BTreeMap<Meter, u64>,
    /// The highest values of `cx.gauge`. The engine sets `backlog`, and at the end of the run
    /// `state-bytes` and `disk-bytes`.
    pub gauges: BTreeMap<Meter, u64>,
}

impl Tally {
    /// Adds the totals from another period.
    pub fn add(&mut self, other: &Self) {
        self.ns += other.ns;
        self.users += other.users;
        self.tries += other.tries;
        self.refused += other.refused;
        self.timed_out += other.timed_out;
        self.latency.add(&other.latency);
        self.try_latency.add(&other.try_latency);
        self.offered += other.offered;
        self.goodput += other.goodput;
        for (meter, count) in &other.counts {
            let sum = self.counts.entry(meter.clone()).or_default();
            *sum = sum.saturating_add(*count);
        }
        for (meter, value) in &other.gauges {
            let peak = self.gauges.entry(meter.clone()).or_default();
            *peak = (*peak).max(*value);
        }
    }
}

impl<'a> FromIterator<&'a Self> for Tally {
    fn from_iter<I: IntoIterator<Item = &'a Self>>(tallies: I) -> Self {
        let mut sum = Self::default();
        tallies.into_iter().for_each(|tally| sum.add(tally));
        sum
    }
}
