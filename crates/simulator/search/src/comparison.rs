//! Compares two nodes in the same clusters: a node that passes may still be worse.
//!
//! PROBLEM     Many real bugs give no wrong answer. They cost answers, time or messages, and far
//!             less than the difference between one cluster and the next.
//! IDEA        Both nodes get the same operations and faults, so each cluster gives a pair of
//!             figures. If neither node is worse, each wins a pair with the same probability.
//! RULES       A node is worse in a measure if it loses more pairs than chance allows, and if its
//!             sum over the pairs that differ is higher by more than a tolerance. Equal nodes are
//!             called worse in fewer than one of a thousand rounds. While a measure leans one way,
//!             another round doubles the number of runs. Worse is never an error of safety.
//! READ NEXT   comparison/baseline.rs → measure.rs → sign_test.rs → screen.rs

mod baseline;
mod measure;
mod screen;
mod sign_test;

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::{Value, json};
use splitbrain_core::{Trace, Validity};
use splitbrain_report::Parting;
use splitbrain_term::text::shown;

pub use baseline::Baseline;
use baseline::Figures;
use measure::Measure;

/// The difference in per cent up to which a node is not called worse, unless the user chooses one.
pub const TOLERANCE_PERCENT: u32 = 2;

/// The most runs in a comparison whose seeds the user has not chosen.
pub const RUNS_MAX: u64 = 800;

/// So many equal clusters are compared even if most others differ. A new trait changes
/// none of the first fifty, so an older baseline stays useful.
const SAME_ENOUGH: usize = 50;

/// The result of comparing a new node with an old one.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The names of the old node and of the new one.
    names: [String; 2],
    /// The clusters that both have passed.
    pairs: Vec<[Figures; 2]>,
    /// The number of clusters that were not the same for both.
    unequal: usize,
    /// For each node, its failing clusters: the seed, and the id of the finding.
    failures: [Vec<(u64, String)>; 2],
    differences: Vec<Difference>,
    /// The first handler at which the two differ in the worst cluster, if it is known.
    parting: Option<Parting>,
}

/// The two nodes in one measure.
#[derive(Clone, Debug)]
struct Difference {
    measure: Measure,
    /// The number of pairs that have this measure, and their sums for the old and the new node.
    pairs: u64,
    sums: [u128; 2],
    /// The numbers of pairs in which the new node is worse, and better.
    worse_in: u64,
    better_in: u64,
    change: Change,
    /// Whether more runs might show a change.
    leans: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Change {
    Worse,
    Better,
    /// Chance or the tolerance explains the difference.
    None,
}

impl Comparison {
    /// Compares the clusters that both have.
    ///
    /// # Errors
    /// When the nodes serve different workloads, or have few clusters in common.
    pub fn of(old: &Baseline, new: &Baseline, tolerance_percent: u32) -> Result<Self, String> {
        old.check_workload(&new.program, &new.workload)?;
        let by_seed: BTreeMap<u64, &Figures> =
            old.clusters.iter().map(|it| (it.seed, it)).collect();
        let both = new.clusters.iter().filter_map(|new| Some([*by_seed.get(&new.seed)?, new]));
        let (same, other): (Vec<_>, Vec<_>) = both.partition(|[old, new]| old.plan == new.plan);
        if same.len() <= other.len() && same.len() < SAME_ENOUGH {
            return Err(format!(
                "{} and {} were not tested on the same runs: their options, settings or \
                 splitbrain versions differ",
                shown(&old.program, 60),
                shown(&new.program, 60)
            ));
        }
        let failures = [0, 1].map(|side| {
            let all = same.iter().chain(&other).map(|pair| pair[side]);
            all.filter_map(|it| Some((it.seed, it.failure.clone()?))).collect()
        });
        let passed = same.iter().filter(|pair| pair.iter().all(|it| it.failure.is_none()));
        let pairs: Vec<_> = passed.map(|pair| pair.map(Figures::clone)).collect();
        let differences = Measure::ALL.map(|it| Difference::of(it, &pairs, tolerance_percent));
        Ok(Self {
            names: [old.program.clone(), new.program.clone()],
            differences: differences.into_iter().filter(|it| it.sums != [0, 0]).collect(),
            unequal: other.len(),
            pairs,
            failures,
            parting: None,
        })
    }

    /// Whether the new node is worse in some measure, even if it is better in another one.
    pub fn is_worse(&self) -> bool {
        self.worst().is_some()
    }

    /// Invalid if the new node is worse, or fails in a cluster. Unknown if there are too few
    /// clusters to show any difference.
    pub fn validity(&self) -> Validity {
        if self.is_worse() || !self.failures[1].is_empty() {
            Validity::Invalid
        } else if (self.pairs.len() as u64) < sign_test::PAIRS_MIN {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }

    /// The seeds to add to the first `done` runs, if a measure leans one way but is not yet
    /// significant.
    pub fn next_seeds(&self, done: u64) -> Option<Range<u64>> {
        let leans = self.differences.iter().any(|it| it.leans);
        (leans && done < RUNS_MAX && self.validity() == Validity::Valid)
            .then(|| done..RUNS_MAX.min(done * 2))
    }

    /// If the new node is worse: the seed of the cluster with the largest difference.
    pub fn worst_seed(&self) -> Option<u64> {
        self.worst_pair().map(|[_, new]| new.seed)
    }

    /// Adds the first handler at which the two nodes differ, from their traces for the recipe of
    /// the [worst seed](Self::worst_seed).
    #[must_use]
    pub fn with_traces(self, old: &Trace, new: &Trace) -> Self {
        Self { parting: Parting::of(old, new), ..self }
    }

    /// The comparison as JSON, with stable names.
    pub fn describe(&self) -> Value {
        let verdict = match self.validity() {
            Validity::Invalid if !self.failures[1].is_empty() => "fails",
            Validity::Invalid => "worse",
            Validity::Valid => "no worse",
            Validity::Unknown => "unknown",
        };
        let measure = |it: &Difference| {
            let [old, new] = it.means();
            json!({
                "measure": it.measure.key(),
                "change": it.change.word(),
                "old": old,
                "new": new,
                "worse_in": it.worse_in,
                "better_in": it.better_in,
                "lopsided": it.is_lopsided(),
            })
        };
        json!({
            "verdict": verdict,
            "old": self.names[0],
            "new": self.names[1],
            "clusters": self.pairs.len(),
            "clusters_unequal": self.unequal,
            "failures": self.failures[1],
            "measures": self.differences.iter().map(measure).collect::<Vec<_>>(),
            "worst_seed": self.worst_seed(),
        })
    }

    /// The most important measure in which the new node is worse.
    fn worst(&self) -> Option<&Difference> {
        self.differences.iter().find(|it| it.change == Change::Worse)
    }

    fn worst_pair(&self) -> Option<&[Figures; 2]> {
        let measure = self.worst()?.measure;
        let loss = |pair: &&[Figures; 2]| values(pair, measure).map(|[a, b]| b.saturating_sub(a));
        self.pairs.iter().rev().max_by_key(loss)
    }
}

/// The values of a measure in two runs, if both have one.
fn values([old, new]: &[Figures; 2], measure: Measure) -> Option<[u64; 2]> {
    Some([*old.figures.get(measure.key())?, *new.figures.get(measure.key())?])
}

impl Difference {
    fn of(measure: Measure, all: &[[Figures; 2]], tolerance_percent: u32) -> Self {
        let (mut pairs, mut sums, mut worse_in, mut better_in) = (0, [0_u128; 2], 0, 0);
        // Clusters in which a bug has no effect must not water it down.
        let mut differing = [0_u128; 2];
        for [old, new] in all.iter().filter_map(|pair| values(pair, measure)) {
            pairs += 1;
            sums = [sums[0] + u128::from(old), sums[1] + u128::from(new)];
            if old != new {
                differing = [differing[0] + u128::from(old), differing[1] + u128::from(new)];
            }
            worse_in += u64::from(new > old);
            better_in += u64::from(new < old);
        }
        let exceeds = |one: u128, other: u128| {
            one * 100 > other.saturating_mul(100 + u128::from(tolerance_percent))
        };
        let change = if sign_test::is_no_chance(worse_in, better_in)
            && exceeds(differing[1], differing[0])
        {
            Change::Worse
        } else if sign_test::is_no_chance(better_in, worse_in)
            && exceeds(differing[0], differing[1])
        {
            Change::Better
        } else {
            Change::None
        };
        let [old, new] = differing;
        let leans = change == Change::None
            && (sign_test::leans(worse_in, better_in) && exceeds(new, old)
                || sign_test::leans(better_in, worse_in) && exceeds(old, new));
        Self { measure, pairs, sums, worse_in, better_in, change, leans }
    }

    /// Whether the new node loses far more often than it wins, without counting as worse.
    fn is_lopsided(&self) -> bool {
        self.change == Change::None && sign_test::is_lopsided(self.worse_in, self.better_in)
    }

    /// The means of the old and the new node, rounded.
    fn means(&self) -> [u64; 2] {
        self.scaled_means(1)
    }

    fn scaled_means(&self, factor: u128) -> [u64; 2] {
        let pairs = u128::from(self.pairs.max(1));
        self.sums.map(|sum| u64::try_from((sum * factor + pairs / 2) / pairs).unwrap_or(u64::MAX))
    }
}

impl Change {
    const fn word(self) -> &'static str {
        match self {
            Self::Worse => "worse",
            Self::Better => "better",
            Self::None => "none",
        }
    }
}
