//! The cost of a run. Every run measures it, together with the correctness and under the same
//! faults.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::evidence::Successes;
use splitbrain_core::{Verdict, remark};

/// The cost of one run, or of many runs together.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Metrics {
    /// The number of clusters in these figures.
    pub worlds: u64,
    /// Operations that have begun, without those of the last phase.
    pub operations: u64,
    /// Operations that change something.
    pub updates: u64,
    /// Operations with the answer `ok`.
    pub ok: u64,
    /// Operations with the answer `ok` that change something.
    #[serde(default)]
    pub written: u64,
    /// Operations with a definite error.
    pub failed: u64,
    /// Operations with an unknown outcome.
    pub unknown: u64,
    /// How the operations of each kind have ended.
    #[serde(default, skip_serializing_if = "Successes::is_empty")]
    pub successes: Successes,
    /// Messages between nodes before the end of the faults.
    pub messages: u64,
    /// The size of these messages in bytes, [encoded](crate::Hosted::encoded) or estimated.
    pub bytes: u64,
    /// Messages that were lost for any reason.
    pub lost: u64,
    /// Messages that the network duplicated.
    pub duplicated: u64,
    /// Syncs that were completed.
    pub syncs: u64,
    /// Messages between nodes in the second half of the time to settle, when clients send nothing.
    pub idle_messages: u64,
    /// The length of that period times the number of nodes, in nanoseconds.
    pub idle_node_ns: u64,
    /// The latencies of the operations with the answer `ok`.
    pub latency: Histogram,
    /// The times from the acknowledgement of a value until every read returned it.
    pub spread: Histogram,
    /// Payments that a read of a ledger has shown.
    #[serde(default)]
    pub confirmed: u64,
    /// Payments that a read has shown and that were not in the ledger at the end.
    #[serde(default)]
    pub reversed: u64,
    /// Look-ups in a hash table that found a stored value.
    #[serde(default)]
    pub found: u64,
    /// Look-ups in a hash table that did not find a stored value.
    #[serde(default)]
    pub missed: u64,
    /// The number of events.
    pub events: u64,
    /// For each name, the number of calls of `cx.sometimes`.
    pub reached: BTreeMap<String, u64>,
    /// How often a fault of each kind began.
    pub faults: BTreeMap<String, u64>,
}

impl Metrics {
    /// Takes the figures that only the judge of a run knows.
    pub fn take_from(&mut self, verdict: &Verdict) {
        verdict.spread_ns.iter().for_each(|delay| self.spread.record(*delay));
        self.confirmed = verdict.count(remark::CONFIRMED);
        self.reversed = verdict.count(remark::REVERSED);
        self.found = verdict.count(remark::FOUND);
        self.missed = verdict.count(remark::MISSED);
    }

    /// Says what is missing, if too few operations succeeded in these `runs`.
    pub fn evidence_gap(&self, runs: u64) -> Option<String> {
        self.successes.supported().gap(runs)
    }

    /// Whether a search without a failure may pass. The checker must have decided most of its
    /// `runs`, and enough operations must have succeeded.
    pub fn is_conclusive(&self, runs: u64, undecided_runs: u64) -> bool {
        let is_mostly_decided = undecided_runs < runs && undecided_runs <= runs / 2;
        is_mostly_decided && self.evidence_gap(runs).is_none()
    }

    /// Planned operations that were never sent, because their clients were still waiting for
    /// earlier answers when the time was over.
    pub const fn unsent(&self) -> u64 {
        self.latency.unsent
    }

    pub(crate) const fn count_unsent(&mut self, operations: u64) {
        self.latency.unsent += operations;
    }

    /// Adds the figures of another run.
    pub fn add(&mut self, other: &Self) {
        for (mine, theirs) in [
            (&mut self.worlds, other.worlds),
            (&mut self.operations, other.operations),
            (&mut self.updates, other.updates),
            (&mut self.ok, other.ok),
            (&mut self.written, other.written),
            (&mut self.failed, other.failed),
            (&mut self.unknown, other.unknown),
            (&mut self.messages, other.messages),
            (&mut self.bytes, other.bytes),
            (&mut self.lost, other.lost),
            (&mut self.duplicated, other.duplicated),
            (&mut self.syncs, other.syncs),
            (&mut self.idle_messages, other.idle_messages),
            (&mut self.idle_node_ns, other.idle_node_ns),
            (&mut self.events, other.events),
            (&mut self.confirmed, other.confirmed),
            (&mut self.reversed, other.reversed),
            (&mut self.found, other.found),
            (&mut self.missed, other.missed),
        ] {
            *mine += theirs;
        }
        self.successes.add(&other.successes);
        self.latency.add(&other.latency);
        self.spread.add(&other.spread);
        for (name, count) in &other.reached {
            *self.reached.entry(name.clone()).or_default() += count;
        }
        for (name, count) in &other.faults {
            *self.faults.entry(name.clone()).or_default() += count;
        }
    }
}

/// Counts of durations, in buckets with a width of at most 1/16 of their values. So quantiles are
/// correct to about six per cent.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Histogram {
    counts: BTreeMap<u32, u64>,
    total: u64,
    max: u64,
    /// Operations that have no duration, because they never began.
    #[serde(default, skip_serializing_if = "is_zero")]
    unsent: u64,
}

const fn is_zero(count: &u64) -> bool {
    *count == 0
}

const STEPS: u64 = 16;

impl Histogram {
    /// Counts one value.
    pub fn record(&mut self, value: u64) {
        *self.counts.entry(Self::bucket(value)).or_default() += 1;
        self.total += 1;
        self.max = self.max.max(value);
    }

    /// The number of counted values.
    pub const fn count(&self) -> u64 {
        self.total
    }

    /// The largest counted value. It is exact.
    pub const fn max(&self) -> u64 {
        self.max
    }

    /// Returns the value that `part` of `whole` values do not exceed; `None` if nothing was
    /// counted. `quantile(99, 100)` is the 99th percentile.
    pub fn quantile(&self, part: u64, whole: u64) -> Option<u64> {
        let rank = (self.total * part).div_ceil(whole.max(1)).max(1);
        let mut seen = 0;
        for (bucket, count) in &self.counts {
            seen += count;
            if seen >= rank {
                return Some(Self::upper(*bucket).min(self.max));
            }
        }
        None
    }

    fn add(&mut self, other: &Self) {
        for (bucket, count) in &other.counts {
            *self.counts.entry(*bucket).or_default() += count;
        }
        self.total += other.total;
        self.unsent += other.unsent;
        self.max = self.max.max(other.max);
    }

    /// Returns the bucket of a value. Small values have a bucket each; above them, each power of
    /// two has 16 buckets.
    fn bucket(value: u64) -> u32 {
        let shift = (u64::BITS - value.leading_zeros()).saturating_sub(5);
        let step = u32::try_from(value >> shift).unwrap_or(0);
        shift * 16 + step
    }

    /// The largest value of a bucket.
    fn upper(bucket: u32) -> u64 {
        if u64::from(bucket) < 2 * STEPS {
            return u64::from(bucket);
        }
        let shift = bucket / 16 - 1;
        let step = u64::from(bucket % 16) + STEPS;
        ((step + 1) << shift) - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_right_to_a_sixteenth() {
        let mut histogram = Histogram::default();
        for value in 1..=100_000_u64 {
            histogram.record(value);
        }
        for (part, exact) in [(50, 50_000), (95, 95_000), (99, 99_000), (100, 100_000)] {
            let found = histogram.quantile(part, 100).unwrap();
            assert!(found >= exact && found - exact <= exact / 16, "p{part}: {found}");
        }
        assert_eq!(Histogram::default().quantile(1, 2), None);
    }

    #[test]
    fn buckets_cover_every_value_once() {
        let mut last = None;
        for value in (0..5_000).chain([u64::MAX / 2, u64::MAX / 2 + 1]) {
            let bucket = Histogram::bucket(value);
            assert!(last.is_none_or(|last| bucket >= last), "{value}");
            assert!(value <= Histogram::upper(bucket), "{value} in {bucket}");
            last = Some(bucket);
        }
    }

    #[test]
    fn adding_is_like_counting_together() {
        let (mut one, mut other, mut both) = <(Histogram, Histogram, Histogram)>::default();
        for value in [1, 50, 7_000] {
            one.record(value);
            both.record(value);
        }
        for value in [3, 900_000] {
            other.record(value);
            both.record(value);
        }
        one.add(&other);
        assert_eq!(one, both);
    }
}
