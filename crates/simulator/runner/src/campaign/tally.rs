//! The sum of the results of clusters.
//!
//! RULES       Addition is commutative and associative. So the sum does not depend on the order in
//!             which clusters, units and folders are added.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Finding, Fingerprint};
use splitbrain_sim::Metrics;

/// The number of failing clusters that are kept: those with the lowest seeds.
const FAILURES_MAX: usize = 10;

/// The results of some clusters, added up.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Tally {
    pub(super) worlds: u64,
    /// The sum of a hash for each cluster, so it does not depend on their order.
    #[serde(with = "hex")]
    pub(super) digest: u64,
    /// How many clusters failed, by their worst finding.
    pub(super) findings: BTreeMap<String, u64>,
    /// The first failing clusters, by their seeds.
    pub(super) failures: BTreeMap<u64, Failure>,
    /// The number of clusters that could not be judged.
    pub(super) undecided: u64,
    /// The first cluster that could not be judged, and the reason.
    pub(super) why_undecided: Option<(u64, String)>,
    pub(super) metrics: Metrics,
}

/// A cluster in which the node failed. Its seed repeats the run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Failure {
    pub(super) finding: String,
    pub(super) sentence: String,
}

impl Tally {
    /// The tally of one cluster.
    pub(super) fn of(
        seed: u64,
        digest: u64,
        metrics: Metrics,
        failed: Option<&Finding>,
        undecided: Option<String>,
    ) -> Self {
        let failure = failed.map(|finding| Failure {
            finding: finding.id.to_string(),
            sentence: finding.sentence.clone(),
        });
        Self {
            worlds: 1,
            digest: Fingerprint::of(&(seed, digest)).0,
            findings: failure.iter().map(|failure| (failure.finding.clone(), 1)).collect(),
            failures: failure.into_iter().map(|failure| (seed, failure)).collect(),
            undecided: u64::from(undecided.is_some()),
            why_undecided: undecided.map(|why| (seed, why)),
            metrics,
        }
    }

    /// Adds the results of other clusters.
    pub(super) fn add(&mut self, other: Self) {
        self.worlds += other.worlds;
        self.digest = self.digest.wrapping_add(other.digest);
        for (id, count) in other.findings {
            *self.findings.entry(id).or_default() += count;
        }
        self.failures.extend(other.failures);
        while self.failures.len() > FAILURES_MAX {
            self.failures.pop_last();
        }
        self.undecided += other.undecided;
        self.why_undecided = match (self.why_undecided.take(), other.why_undecided) {
            (Some(mine), Some(theirs)) => Some(mine.min(theirs)),
            (mine, theirs) => mine.or(theirs),
        };
        self.metrics.add(&other.metrics);
    }

    /// The number of clusters that failed.
    pub(super) fn failed(&self) -> u64 {
        self.findings.values().sum()
    }
}

/// A digest as text, because many programs round large numbers.
mod hex {
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it with a reference")]
    pub(super) fn serialize<S: Serializer>(digest: &u64, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(&format_args!("{digest:016x}"))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
        let text = String::deserialize(from)?;
        u64::from_str_radix(&text, 16)
            .map_err(|_| D::Error::custom("a digest must have 16 hex digits"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A cluster that fails if its seed is a multiple of three.
    fn world(seed: u64) -> Tally {
        let id = if seed.is_multiple_of(2) { "G1a" } else { "G1b" };
        let finding = Finding::new(id, format!("at {seed}"));
        let why = (seed % 5 == 1).then(|| format!("too long: {seed}"));
        let metrics = Metrics { worlds: 1, ok: seed, ..Metrics::default() };
        let failed = Some(&finding).filter(|_| seed.is_multiple_of(3));
        Tally::of(seed, seed * 7, metrics, failed, why)
    }

    fn sum(seeds: impl IntoIterator<Item = u64>) -> Tally {
        let mut sum = Tally::default();
        seeds.into_iter().for_each(|seed| sum.add(world(seed)));
        sum
    }

    #[test]
    fn the_order_does_not_matter() {
        let all = sum(0..100);
        assert_eq!(all, sum((0..100).rev()));
        let mut halves = sum((0..100).filter(|seed| seed % 2 == 1));
        halves.add(sum((0..100).filter(|seed| seed % 2 == 0)));
        assert_eq!(all, halves);
        assert_eq!((all.worlds, all.failed(), all.undecided), (100, 34, 20));
        assert_eq!(
            all.failures.keys().copied().collect::<Vec<_>>(),
            [0, 3, 6, 9, 12, 15, 18, 21, 24, 27]
        );
        assert_eq!(all.why_undecided, Some((1, "too long: 1".into())));
        assert_ne!(all.digest, sum(0..99).digest);
    }

    #[test]
    fn a_tally_is_the_same_after_a_file() {
        let all = sum(0..100);
        let text = serde_json::to_string(&all).unwrap();
        assert_eq!(serde_json::from_str::<Tally>(&text).unwrap(), all);
    }
}
