//! The result of grading.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::Validity;
use splitbrain_sim::measures::{LIMIT_MISSED, Reading};

use super::{Exercise, Medal, Standing, stored};

/// The result of grading, with everything that a program needs to inform a learner.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Graded {
    /// The exercise.
    pub exercise: String,
    /// The worst verdict.
    pub verdict: Validity,
    /// The state of each medal.
    pub medals: BTreeMap<Medal, Standing>,
    /// The id of the finding, if there is one.
    pub finding: Option<String>,
    /// The seed of the cluster that failed.
    pub seed: Option<u64>,
    /// The number of clusters that ran for *correct*.
    #[serde(rename = "worlds")]
    pub clusters: u64,
    /// A hash of the runs: equal runs of equal nodes have equal digests.
    pub digest: String,
    /// [All limits](super::Clusters::all_limits) of the first clusters, with their values.
    #[serde(flatten, with = "stored::readings")]
    pub readings: Vec<Reading>,
    /// The result of each proof that was tried, in words.
    pub proofs: Vec<String>,
    /// The limit of a proof that was missed, if there is one.
    #[serde(flatten, with = "stored::missed")]
    pub missed_in_proof: Option<Reading>,
    /// Whether every run was tried in all explorations that have passed; `None` if none has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_exhaustive: Option<bool>,
    /// Whether the last medal was missed because no liar has sent a false message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_lies: bool,
    /// The decisive events of the failed run, each as a sentence with its line of code.
    pub story: Vec<String>,
    /// The folder of the failed run.
    pub run: Option<String>,
    /// The whole result on one screen.
    pub screen: String,
}

impl Graded {
    /// The result before anything has run.
    pub fn new(exercise: &Exercise) -> Self {
        Self {
            exercise: exercise.name.clone(),
            verdict: Validity::Valid,
            medals: BTreeMap::new(),
            finding: None,
            seed: None,
            clusters: 0,
            digest: String::new(),
            readings: exercise.clusters.all_limits().map(|it| Reading::new(it, None)).collect(),
            proofs: Vec::new(),
            missed_in_proof: None,
            is_exhaustive: None,
            lacks_lies: false,
            story: Vec::new(),
            run: None,
            screen: String::new(),
        }
    }

    /// The state of this medal.
    pub fn standing(&self, medal: Medal) -> Standing {
        self.medals.get(&medal).copied().unwrap_or(Standing::Open)
    }

    /// The first medal that was tried for and not won.
    pub fn lost(&self) -> Option<Medal> {
        Medal::ALL.into_iter().find(|medal| self.standing(*medal) == Standing::Missed)
    }

    /// The exit status of a command with this result.
    pub fn exit_status(&self) -> u8 {
        self.verdict.exit_status().max(u8::from(self.lost().is_some()))
    }

    /// The limit that has cost a medal, if one has. The limits of proofs count last.
    pub fn missed(&self) -> Option<&Reading> {
        let own = match (self.finding.as_deref(), self.standing(Medal::Correct)) {
            (Some(LIMIT_MISSED), Standing::Missed) => failed_in(&self.readings, self.seed?),
            (Some(_), _) => None,
            (None, Standing::Won) => first_missed(&self.readings).or(self.exceeded()),
            (None, Standing::Open | Standing::Missed) => self.exceeded(),
        };
        own.or(self.missed_in_proof.as_ref())
    }

    /// What hints are about: the name of the limit that has cost a medal, or the id of the finding.
    pub fn problem(&self) -> Option<String> {
        self.missed().map(|it| it.limit.name.clone()).or_else(|| self.finding.clone())
    }

    /// The readings of costs.
    pub(super) fn costs(&self) -> impl DoubleEndedIterator<Item = &Reading> {
        self.readings.iter().filter(|reading| reading.limit.is_cost())
    }

    /// The cost that exceeds its limit most. Of equal ones, the first one counts.
    fn exceeded(&self) -> Option<&Reading> {
        self.costs().filter(|cost| !cost.holds()).rev().max_by_key(|cost| cost.share())
    }

    /// The name of a medal for this node. A node that was explored only in part is *tested*.
    pub(super) fn name_of(&self, medal: Medal, exercise: &Exercise) -> &'static str {
        let is_won = medal == Medal::Proven && self.standing(medal) == Standing::Won;
        if is_won && self.is_exhaustive != Some(true) { "tested" } else { exercise.name_of(medal) }
    }
}

/// The first of these limits that a cluster has failed by.
pub(super) fn failed_in(all: &[Reading], seed: u64) -> Option<&Reading> {
    all.iter().find(|it| it.limit.required && it.cluster() == Some(seed) && !it.holds())
}

/// The first of these limits that is missed, costs aside. An exercise lists the important ones
/// first.
pub(super) fn first_missed(all: &[Reading]) -> Option<&Reading> {
    Reading::worst_of_each(all).into_iter().find(|it| !it.limit.is_cost() && !it.holds())
}
