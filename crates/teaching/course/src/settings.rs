//! `exercise.toml`: the author's settings for an exercise. What describes its test has the keys
//! and the tables of a `node.toml`.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use splitbrain_runner::{Changes, SmallCluster, consistency_model};
use splitbrain_search::grade::{Clusters, Exercise, Medal, Proof};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{Config, Duty, Variety};

use crate::limits::{Cap, limited};
use crate::trials::Trial;

/// The author's settings for an exercise.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The version of this format: 1.
    format: u32,
    /// The position of the exercise in the course.
    pub order: u32,
    /// The title for people: `Broadcast to all nodes`.
    pub title: String,
    /// What the learner builds, in the words of the field: `Raft's log replication`.
    pub(crate) built: Option<String>,
    /// For a report, the faults of a step that has no simulated clusters.
    pub(crate) survives: Option<String>,
    /// The time that the exercise takes, in minutes.
    pub minutes: u32,
    /// The number of lines in the solution, without comments and blank lines. It tells
    /// learners how much to expect.
    pub lines: u32,
    /// The workload.
    pub workload: String,
    /// The exercise that this one continues: a learner may begin with their solution of that
    /// exercise.
    pub continues: Option<String>,
    /// For a step of the project: the name of its test.
    pub(crate) test: Option<String>,
    /// Whether it is a step that only leads up to a later one. Another design may skip it.
    #[serde(default)]
    pub(crate) optional: bool,
    /// The terms that the text introduces; each is in the glossary.
    pub vocabulary: Vec<String>,
    /// The finding with which the skeleton fails, or the name of the limit.
    pub skeleton: String,
    /// The library's nodes that run beside the learner's.
    #[serde(default)]
    given: Vec<String>,
    #[serde(default)]
    duties: Vec<Duty>,
    /// Whether the workload needs the judges of transactions.
    #[serde(default)]
    pub(crate) transactions: bool,
    #[serde(default)]
    promises: Vec<String>,
    clusters: Changes<Cap>,
    #[serde(rename = "deployment", default)]
    deployments: Vec<Deployment>,
    #[serde(rename = "trial", default)]
    pub(crate) trials: Vec<Trial>,
    /// In an exercise on the shop: what each check of its system file demands.
    #[serde(default)]
    pub(crate) checks: BTreeMap<String, String>,
    /// What has gone wrong if one of those checks fails, in words for a portfolio.
    #[serde(default)]
    pub(crate) symptoms: BTreeMap<String, String>,
    #[serde(rename = "limit", default)]
    pub(crate) limits: Vec<Cap>,
    #[serde(rename = "proof")]
    proofs: Vec<Proving>,
    /// Three hints for each finding.
    #[serde(rename = "hint", default)]
    pub hints: Vec<Hint>,
}

/// Three hints for a learner whose node has this finding.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Hint {
    /// The finding, or the limit that is exceeded.
    pub on: String,
    /// A question.
    pub question: String,
    /// Where to look.
    pub pointer: String,
    /// What to write.
    pub recipe: String,
}

/// A proof for a node: more clusters, or every run of a small cluster.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Proving {
    Clusters(Box<Changes<Cap>>),
    Explore(Box<SmallCluster>),
}

/// The reason why an `exercise.toml` is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingsError(pub(crate) String);

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SettingsError {}

impl Settings {
    /// Reads an `exercise.toml`.
    ///
    /// # Errors
    /// When the file is invalid. The error says what is wrong and, for a syntax error, in which
    /// line.
    pub fn parse(text: &str) -> Result<Self, SettingsError> {
        let settings: Self =
            toml::from_str(text).map_err(|error| SettingsError(error.to_string()))?;
        if settings.format != 1 {
            let why = format!("unsupported format version {} (expected 1)", settings.format);
            return Err(SettingsError(why));
        }
        settings.exercise("").map_err(SettingsError)?;
        Ok(settings)
    }

    /// The trials for the first or the last medal. A step without any for the last one repeats
    /// those of the first.
    pub(crate) fn trials_for(&self, medal: Medal) -> Vec<&Trial> {
        let is_last = medal == Medal::Proven && self.trials.iter().any(|trial| trial.last);
        self.trials.iter().filter(|trial| trial.last == is_last).collect()
    }

    /// The requirements on a node, in the form that the grader takes.
    pub(crate) fn exercise(&self, name: &str) -> Result<Exercise, String> {
        if !self.clusters.deployments.is_empty() || !self.clusters.limits.is_empty() {
            return Err("`[[deployment]]` and `[[limit]]` must be top-level tables, not part of \
                 `[clusters]`"
                .into());
        }
        let mut base = Config::standard();
        for model in &self.promises {
            let known = consistency_model(model);
            let known =
                known.map_err(|why| format!("unknown consistency model {model:?}; {why}"))?;
            base.consistency_models.push(known.name().into());
        }
        let own = limited(clusters(&self.clusters, &self.deployments, base, 200)?, &self.limits)?;
        let proof = |proving: &Proving| match proving {
            Proving::Clusters(changes) => {
                // Mixed clusters and an adversary do not work in deployments, so they inherit none.
                let is_plain = matches!(changes.variety, Some(Variety::Mixed | Variety::Adversary));
                let inherits = changes.deployments.is_empty() && !is_plain;
                let deployments = if inherits { &self.deployments } else { &changes.deployments };
                let more = clusters(changes, deployments, own.config.clone(), 2_000)?;
                Ok(Proof::Clusters(limited(more, &changes.limits)?.into()))
            }
            Proving::Explore(small) => Ok(Proof::Runs(small.runs())),
        };
        Ok(Exercise {
            name: name.into(),
            workload: self.workload.clone(),
            given: self.given.clone(),
            duties: self.duties.clone(),
            proofs: self.proofs.iter().map(proof).collect::<Result<_, String>>()?,
            clusters: own,
        })
    }
}

/// The maximum number of events in a cluster with this number of nodes. Correct designs have at
/// most 4,200 events. If 25 nodes forward each new message to all others, there are 146,000: such a
/// run goes on to its end, so that the learner sees its cost. A node with more events floods the
/// network, and the learner should not have to wait long for that result. Each operation has a few
/// events, too, which matters if there are thousands of operations.
fn events_max(nodes: u16, operations: u32) -> u64 {
    (50_000 + 8_000 * u64::from(nodes)).max(8 * u64::from(operations))
}

/// The clusters with these changes, without limits of their own.
fn clusters(
    changes: &Changes<Cap>,
    deployments: &[Deployment],
    mut config: Config,
    seeds: u64,
) -> Result<Clusters, String> {
    changes.apply(&mut config);
    config.nodes = deployments.iter().filter_map(Deployment::nodes).max().unwrap_or(config.nodes);
    config.events_max =
        changes.events_max.unwrap_or_else(|| events_max(config.nodes, config.operations));
    config.check().map_err(|why| why.to_string())?;
    let (seeds, (limits, ratios)) = (0..changes.seeds.unwrap_or(seeds), Default::default());
    let variety = changes.variety.unwrap_or(Variety::Temper);
    Ok(Clusters { seeds, config, variety, deployments: deployments.into(), limits, ratios })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_say_what_is_wrong_with_a_file() {
        let error = Settings::parse("format = 1\ntitel = \"x\"\n").unwrap_err().to_string();
        assert!(error.contains("line 2") && error.contains("titel"), "{error}");
    }
}
