//! A limit with its measured value.

use std::fmt;

use super::{Amount, Limit};

/// A limit with its measured value.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Reading {
    /// The limit.
    pub limit: Limit,
    /// The value in all clusters together or, if each must keep the limit, in the worst one. `None`
    /// if there was nothing to measure.
    pub value: Option<Amount>,
    /// The seed of the worst cluster.
    pub seed: u64,
    pub(super) has_cluster: bool,
}

impl Reading {
    /// Whether the limit is kept.
    pub fn holds(&self) -> bool {
        self.value.is_some_and(|value| self.limit.allows(value))
    }
}

/// For the grading of exercises.
impl Reading {
    /// A value of no single cluster. The limit loses the reason for its value.
    pub fn new(limit: &Limit, value: Option<Amount>) -> Self {
        let limit = Limit { why: String::new(), ..limit.clone() };
        Self { limit, value, seed: 0, has_cluster: false }
    }

    /// The same reading with this worst cluster.
    #[must_use]
    pub fn in_cluster(self, seed: Option<u64>) -> Self {
        Self { seed: seed.unwrap_or(0), has_cluster: seed.is_some(), ..self }
    }

    /// The seed of the worst cluster, if there is one.
    pub fn cluster(&self) -> Option<u64> {
        self.has_cluster.then_some(self.seed)
    }

    /// How much of the limit is used, in thousandths: about 1,000 at the limit, and more beyond it.
    pub fn share(&self) -> u64 {
        let Some(value) = self.value.map(Amount::thousandths) else { return u64::MAX };
        // A limit of zero counts as one thousandth, so that any cost exceeds it by far.
        let ratio = |part: u64, whole: u64| part.saturating_mul(1_000) / whole.max(1);
        let above = self.limit.at_most.map(|high| ratio(value, high.thousandths()));
        let below = self.limit.at_least.map(|low| ratio(low.thousandths(), value));
        above.max(below).unwrap_or(0)
    }

    /// For each name, the limit that is kept worst, in the order in which the names first occur.
    pub fn worst_of_each(all: &[Self]) -> Vec<&Self> {
        let strain = |reading: &Self| (!reading.holds(), reading.share());
        let mut worst: Vec<&Self> = Vec::new();
        for reading in all {
            match worst.iter_mut().find(|known| known.limit.name == reading.limit.name) {
                Some(known) if strain(reading) > strain(known) => *known = reading,
                Some(_) => {}
                None => worst.push(reading),
            }
        }
        worst
    }
}

impl fmt::Display for Reading {
    /// `recovery: 98 % of users served, at least 95`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.limit.sentence(self.value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measures::Measure;

    fn reading(limit: &Limit, thousandths: u64) -> Reading {
        Reading::new(limit, Some(Amount::from_thousandths(thousandths)))
    }

    #[test]
    fn of_limits_with_one_name_the_worst_one_counts() {
        let served = Limit::new("served", Measure::ServedPercent).at_least(90);
        let tail = |most| Limit::new("tail", Measure::P99Ms).at_most(most);
        let all = [
            reading(&served, 99_000),
            reading(&tail(100), 100_001),
            reading(&served, 91_500),
            reading(&tail(200), 200_000),
        ];
        assert_eq!(Reading::worst_of_each(&all), [&all[2], &all[1]]);
        assert_eq!(all[2].to_string(), "served: 91.5 % of users served, at least 90");
        assert!(!Reading::new(&served, None).holds());
    }

    #[test]
    fn costs_are_compared_by_their_limits() {
        let syncs = |most, value| {
            let most = Amount::from_thousandths(most);
            reading(&Limit::on_cost(Measure::SyncsPerOperation, most), value)
        };
        assert!(syncs(500, 500).holds() && !syncs(500, 501).holds());
        assert_eq!((syncs(500, 250).share(), syncs(500, 750).share()), (500, 1_500));
        assert!(syncs(0, 1).share() > 0 && syncs(0, 0).share() == 0);
        assert_eq!(syncs(500, 1_210).to_string(), "syncs per operation 1.3, but at most 0.5");
    }
}
