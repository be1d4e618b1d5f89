//! The measures of many clusters, and what they mean for the limits of their deployment.

use splitbrain_core::NodeId;

use super::{Amount, Limit, Measures, Reading, Tally};

/// The measures of many clusters of one deployment.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Pool {
    clusters: u64,
    whole: Tally,
    parts: Vec<(String, Vec<NodeId>)>,
    limits: Vec<Pooled>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Pooled {
    limit: Limit,
    tally: Tally,
    /// The seed of the worst cluster, and its value.
    worst: (u64, Option<Amount>),
}

impl Pool {
    /// The measures of the cluster with this seed.
    pub fn of(seed: u64, measures: &Measures, limits: &[Limit]) -> Self {
        let whole = measures.tally(None);
        let pooled = |limit: &Limit| {
            let tally = measures.tally_for(limit);
            let worst = (seed, limit.value(&tally, &measures.parts));
            Pooled { limit: limit.clone(), tally, worst }
        };
        let limits = limits.iter().map(pooled).collect();
        Self { clusters: 1, whole, parts: measures.parts.clone(), limits }
    }

    /// Adds clusters with later seeds.
    pub fn add(&mut self, other: &Self) {
        if self.clusters == 0 {
            return self.clone_from(other);
        }
        self.clusters += other.clusters;
        self.whole.add(&other.whole);
        for (mine, theirs) in self.limits.iter_mut().zip(&other.limits) {
            mine.tally.add(&theirs.tally);
            if margin(&mine.limit, theirs.worst.1) < margin(&mine.limit, mine.worst.1) {
                mine.worst = theirs.worst;
            }
        }
    }

    /// The number of clusters.
    pub const fn clusters(&self) -> u64 {
        self.clusters
    }

    /// The sum of all clusters.
    pub const fn tally(&self) -> &Tally {
        &self.whole
    }

    /// Each limit with its value.
    pub fn readings(&self) -> Vec<Reading> {
        let reading = |Pooled { limit, tally, worst: (seed, worst) }: &Pooled| {
            let is_each = limit.each || limit.required;
            let value = if is_each { *worst } else { limit.value(tally, &self.parts) };
            Reading { limit: limit.clone(), ..Reading::new(limit, value).in_cluster(Some(*seed)) }
        };
        self.limits.iter().map(reading).collect()
    }
}

/// How far a value is from missing a limit. Nothing is worse than a value that is missing.
fn margin(limit: &Limit, value: Option<Amount>) -> Option<i128> {
    let signed = |amount: Amount| i128::from(amount.thousandths());
    let value = signed(value?);
    let above = limit.at_least.map(|low| value - signed(low));
    above.into_iter().chain(limit.at_most.map(|high| signed(high) - value)).min()
}
