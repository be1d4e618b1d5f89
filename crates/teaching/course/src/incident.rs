//! An incident's `incident.toml`: the scenarios that test a fix, and the suspects that a learner
//! can remove from a replay.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

pub(crate) const FILE: &str = "incident.toml";
/// The `system.toml` for the fault and race search.
pub(crate) const SEARCH: &str = "search.toml";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Incident {
    /// The lesson in the guide that covers the cause. Only the last hint names it.
    pub(crate) lesson: String,
    /// The arguments for `splitbrain sim` in each stage of the search.
    pub(crate) search: Vec<String>,
    /// The first scenario is the incident itself, and the others are drills.
    #[serde(rename = "scenario")]
    pub(crate) scenarios: Vec<Scenario>,
    #[serde(rename = "suspect")]
    pub(crate) suspects: Vec<Suspect>,
    /// The requests that each latency limit applies to.
    #[serde(default)]
    pub(crate) latencies: BTreeMap<String, Latency>,
    /// The deploy steps that scenarios can use, each as the body of a `[deploy.NAME]` table.
    #[serde(default)]
    steps: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Latency {
    /// What the requests start with.
    pub(crate) request: String,
    /// Later requests are ignored, because faults may affect them.
    pub(crate) before_ms: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Scenario {
    pub(crate) name: String,
    /// What a drill does. The incident has no description, because finding out is the exercise.
    #[serde(default)]
    pub(crate) description: String,
    /// Faults as in a recipe. The extra key `suspect` lets a replay leave one out.
    #[serde(default)]
    faults: Vec<toml::Table>,
    /// The names of its deploy steps, in order.
    #[serde(default)]
    deploy: Vec<String>,
}

/// Something that happened during the incident, and may or may not have caused it.
#[derive(Clone, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Suspect {
    pub(crate) name: String,
    pub(crate) description: String,
}

impl Incident {
    /// Adapts the incident's `system.toml` to one scenario.
    pub(crate) fn system(&self, base: &str, scenario: &Scenario, without: &[String]) -> String {
        // The script decides which failures matter, so the built-in limits must not end the run.
        const NO_LIMITS: &str = "max-failed = 1000000\nmax-blocked = \"1h\"\n";
        let (name, without) = (&scenario.name, without.join(" "));
        let env = format!("[env]\nSCENARIO = \"{name}\"\nWITHOUT = \"{without}\"\n");
        let mut system = base.replacen("[env]\n", &env, 1);
        for (number, step) in (1..).zip(&scenario.deploy) {
            _ = write!(system, "\n[deploy.step{number}]\n{}{NO_LIMITS}", self.steps[step]);
        }
        system
    }
}

impl Scenario {
    pub(crate) fn faults_without(&self, suspects: &[String]) -> Vec<toml::Table> {
        let keep = |mut fault: toml::Table| {
            let suspect = fault.remove("suspect");
            let suspect = suspect.as_ref().and_then(toml::Value::as_str);
            suspects.iter().all(|it| Some(it.as_str()) != suspect).then_some(fault)
        };
        self.faults.iter().cloned().filter_map(keep).collect()
    }
}
