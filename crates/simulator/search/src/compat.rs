//! The released forms of exercises and their results. They convert to those of [`crate::grade`].
//!
//! RULES       Both have the same JSON. The functions that use it are `inline`, so that only a
//!             program that calls them compiles them.

#![expect(missing_docs, reason = "what they forward to has the documentation")]

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut, Range};
use std::path::Path;
use std::sync::atomic::AtomicBool;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use splitbrain_core::Validity;
use splitbrain_report::Style;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::{self, Amount, COSTS, Cost, Reading};
use splitbrain_sim::{Config, Duty, Metrics, Subject, Variety};

pub use crate::grade::task::Thousandths;
use crate::grade::{self, Examinee};
pub use crate::grade::{
    Ask, GradeError, Learner, Medal, PROGRESS, Prover, Runs, SHRINK, Standing, Without, prover,
    what_if,
};
use crate::{Control, Progress};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exercise {
    pub name: String,
    pub workload: String,
    pub worlds: Worlds,
    pub limits: Vec<Limit>,
    pub proofs: Vec<Proof>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Worlds {
    pub seeds: Range<u64>,
    pub config: Config,
    pub variety: Variety,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<Limit>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    Worlds(Box<Worlds>),
    Runs(Runs),
}

#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Assignment {
    pub exercise: Exercise,
    pub terms: Terms,
}

#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Terms {
    pub given: Vec<String>,
    pub stages: Vec<Stage>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub duties: Vec<Duty>,
}

#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Stage {
    pub deployments: Vec<Deployment>,
    pub limits: Vec<measures::Limit>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ratios: BTreeMap<String, [String; 2]>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Measure {
    MessagesPerOperation,
    MessagesPerUpdate,
    BytesPerMessage,
    SyncsPerOperation,
    IdleMessagesPerSecond,
    UnansweredPercent,
    ReversedPercent,
    SpreadP50Ms,
    SpreadP99Ms,
    LatencyP50Ms,
    LatencyP99Ms,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Limit {
    pub measure: Measure,
    pub at_most: Thousandths,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Measured {
    pub limit: Limit,
    pub measured: Option<Thousandths>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Graded {
    pub exercise: String,
    pub verdict: Validity,
    pub medals: BTreeMap<Medal, Standing>,
    pub finding: Option<String>,
    pub seed: Option<u64>,
    pub worlds: u64,
    pub digest: String,
    pub limits: Vec<Measured>,
    pub proofs: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exceeded_in_proof: Option<Measured>,
    pub story: Vec<String>,
    pub run: Option<String>,
    pub screen: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Named {
    pub limit: measures::Limit,
    pub value: Option<Amount>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Grades {
    #[serde(flatten)]
    pub graded: Graded,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub named: Vec<Named>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_in_proof: Option<Named>,
}

impl From<Graded> for Grades {
    fn from(graded: Graded) -> Self {
        Self { graded, named: Vec::new(), missed_in_proof: None }
    }
}

impl Deref for Grades {
    type Target = Graded;

    fn deref(&self) -> &Graded {
        &self.graded
    }
}

impl DerefMut for Grades {
    fn deref_mut(&mut self) -> &mut Graded {
        &mut self.graded
    }
}

pub struct Grader<'a> {
    pub exercise: &'a Exercise,
    pub subject: &'a dyn Subject,
    pub prover: Option<Prover>,
    pub prove: bool,
    pub threads: usize,
    pub shrink: u32,
    pub style: Style,
    pub runs: Option<&'a Path>,
}

fn converted<T: DeserializeOwned>(value: &impl Serialize) -> T {
    serde_json::from_value(serde_json::json!(value)).expect("both types have the same JSON")
}

#[inline]
pub fn grade(
    grader: &Grader<'_>,
    progress: &(dyn Fn(Progress) + Sync),
    stop: &AtomicBool,
) -> Result<Graded, GradeError> {
    grade_for(&Learner::default(), grader, progress, stop)
}

#[inline]
pub fn grade_for(
    learner: &Learner,
    grader: &Grader<'_>,
    progress: &(dyn Fn(Progress) + Sync),
    stop: &AtomicBool,
) -> Result<Graded, GradeError> {
    grade_on(&Terms::default(), learner, grader, progress, stop).map(|grades| grades.graded)
}

#[inline]
pub fn grade_on(
    terms: &Terms,
    learner: &Learner,
    grader: &Grader<'_>,
    progress: &(dyn Fn(Progress) + Sync),
    stop: &AtomicBool,
) -> Result<Grades, GradeError> {
    let Grader { exercise, subject, prover, prove, threads, shrink, style, runs } = *grader;
    let exercise = &exercise.with(terms);
    let grader = grade::Grader { exercise, learner, prove, threads, shrink, style };
    Ok(converted(&grader.node(Examinee { subject, prover, runs }, Control { progress, stop })?))
}

impl Exercise {
    #[inline]
    fn with(&self, terms: &Terms) -> grade::Exercise {
        let text = Assignment::new(self.clone(), terms.clone()).to_json();
        grade::Exercise::from_json(&text).expect("this format is still read")
    }

    #[inline]
    pub fn name_of(&self, medal: Medal) -> &'static str {
        self.with(&Terms::default()).name_of(medal)
    }
}

impl Worlds {
    pub fn sizes(&self) -> String {
        grade::sizes(&self.config, self.variety)
    }
}

impl Assignment {
    pub const fn new(exercise: Exercise, terms: Terms) -> Self {
        Self { exercise, terms }
    }

    #[inline]
    pub fn from_json(text: &str) -> Result<Self, serde_json::Error> {
        let mut all: serde_json::Map<String, Value> = serde_json::from_str(text)?;
        if all.contains_key("clusters") {
            return grade::Exercise::from_json(text).map(|exercise| Self::from(&exercise));
        }
        let terms = all.remove("terms").map(serde_json::from_value).transpose()?;
        Ok(Self::new(serde_json::from_value(all.into())?, terms.unwrap_or_default()))
    }

    #[inline]
    pub fn to_json(&self) -> String {
        let mut all = serde_json::json!(self.exercise);
        if self.terms != Terms::default() {
            all["terms"] = serde_json::json!(self.terms);
        }
        all.to_string()
    }
}

impl From<&grade::Exercise> for Assignment {
    #[inline]
    fn from(new: &grade::Exercise) -> Self {
        let worlds = |it: &grade::Clusters| {
            let limits = it.limits.iter().filter_map(|limit| {
                let at_most = Thousandths(limit.at_most?.thousandths());
                Some(Limit { measure: Measure::new(&limit.measure)?, at_most })
            });
            let (seeds, config) = (it.seeds.clone(), it.config.clone());
            Worlds { seeds, config, variety: it.variety, limits: limits.collect() }
        };
        let proofs = new.proofs.iter().map(|proof| match proof {
            grade::Proof::Clusters(clusters) => Proof::Worlds(Box::new(worlds(clusters))),
            grade::Proof::Runs(runs) => Proof::Runs(runs.clone()),
        });
        let stage = |it: &grade::Clusters| Stage {
            deployments: it.deployments.clone(),
            limits: it.limits.iter().filter(|limit| !limit.is_cost()).cloned().collect(),
            ratios: it.ratios.clone(),
        };
        let mut stages = Vec::from_iter(new.all_clusters().map(stage));
        if stages.iter().all(|stage| *stage == Stage::default()) {
            stages.clear();
        }
        let grade::Exercise { name, workload, given, duties, .. } = new.clone();
        let (proofs, mut worlds) = (proofs.collect(), worlds(&new.clusters));
        let limits = std::mem::take(&mut worlds.limits);
        Self::new(
            Exercise { name, workload, worlds, limits, proofs },
            Terms { given, stages, duties },
        )
    }
}

impl Terms {
    pub fn stage(&self, number: usize) -> &Stage {
        static EMPTY: Stage =
            Stage { deployments: Vec::new(), limits: Vec::new(), ratios: BTreeMap::new() };
        self.stages.get(number).unwrap_or(&EMPTY)
    }

    pub fn cluster_of(&self, node: &str) -> String {
        self.exercise().cluster_of(node)
    }

    pub fn check_given(&self, type_name: &str) -> Result<(), String> {
        self.exercise().check_given(type_name)
    }

    fn exercise(&self) -> grade::Exercise {
        grade::Exercise { given: self.given.clone(), ..grade::Exercise::plain("", "", 0..0) }
    }
}

impl Stage {
    pub fn all_limits(&self) -> impl Iterator<Item = &measures::Limit> {
        self.deployments.iter().flat_map(|deployment| &deployment.limits).chain(&self.limits)
    }
}

impl Measure {
    pub const ALL: [Self; 11] = [
        Self::MessagesPerOperation,
        Self::MessagesPerUpdate,
        Self::BytesPerMessage,
        Self::SyncsPerOperation,
        Self::IdleMessagesPerSecond,
        Self::UnansweredPercent,
        Self::ReversedPercent,
        Self::SpreadP50Ms,
        Self::SpreadP99Ms,
        Self::LatencyP50Ms,
        Self::LatencyP99Ms,
    ];

    /// The released form of a measure, if it is a cost.
    pub fn new(measure: &measures::Measure) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.cost().measure == *measure)
    }

    const fn cost(self) -> &'static Cost {
        &COSTS[self as usize]
    }

    pub fn of(self, metrics: &Metrics) -> Option<Thousandths> {
        self.cost().measure.of(metrics).map(|amount| Thousandths(amount.thousandths()))
    }

    pub const fn id(self) -> &'static str {
        self.cost().id
    }

    pub const fn meaning(self) -> &'static str {
        self.cost().meaning
    }
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cost().measure.fmt(f)
    }
}

impl Measured {
    pub fn new(limit: &Limit, metrics: &Metrics) -> Self {
        Self { limit: limit.clone(), measured: limit.measure.of(metrics) }
    }

    fn reading(&self) -> Reading {
        let amount = |it: Thousandths| Amount::from_thousandths(it.0);
        let Limit { measure, at_most } = self.limit;
        let limit = measures::Limit::on_cost(measure.cost().measure.clone(), amount(at_most));
        Reading::new(&limit, self.measured.map(amount))
    }

    pub fn holds(&self) -> bool {
        self.reading().holds()
    }

    pub fn share(&self) -> u64 {
        self.reading().share()
    }
}

impl fmt::Display for Measured {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.reading().fmt(f)
    }
}

impl Named {
    pub fn new(limit: &measures::Limit, thousandths: Option<u64>) -> Self {
        let Reading { limit, value, .. } =
            Reading::new(limit, thousandths.map(Amount::from_thousandths));
        Self { limit, value, seed: None }
    }

    fn reading(&self) -> Reading {
        Reading::new(&self.limit, self.value).in_cluster(self.seed)
    }

    pub fn worst_of_each(all: &[Self]) -> Vec<&Self> {
        let readings = Vec::from_iter(all.iter().map(Self::reading));
        let worst = Reading::worst_of_each(&readings).into_iter();
        worst.filter_map(|worst| all.iter().find(|named| named.reading() == *worst)).collect()
    }

    pub fn holds(&self) -> bool {
        self.reading().holds()
    }

    pub fn share(&self) -> u64 {
        self.reading().share()
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.reading().fmt(f)
    }
}

impl Graded {
    pub fn exceeded(&self) -> Option<&Measured> {
        let exceeded = self.limits.iter().filter(|measured| !measured.holds());
        exceeded.rev().max_by_key(|measured| measured.share()).or(self.exceeded_in_proof.as_ref())
    }

    pub fn standing(&self, medal: Medal) -> Standing {
        self.medals.get(&medal).copied().unwrap_or(Standing::Open)
    }
}

impl Grades {
    #[inline]
    pub fn missed(&self) -> Option<&Named> {
        let graded: grade::Graded = converted(self);
        let missed = graded.missed()?;
        self.named.iter().chain(&self.missed_in_proof).find(|named| named.reading() == *missed)
    }

    #[inline]
    pub fn problem(&self) -> Option<String> {
        converted::<grade::Graded>(self).problem()
    }
}
