//! A baseline: the figures of one node in each of its clusters, and their file.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Fault, Fingerprint};
use splitbrain_sim::{Recipe, RecipeError, Subject, run_with_timeline};
use splitbrain_term::text::{count, shown};

use super::measure::Measure;
use crate::campaign::{Control, Plan, each_seed};

const FORMAT: &str = "splitbrain-baseline";
const VERSION: u32 = 1;

/// The figures of a node, with which a later version or another node is compared.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Baseline {
    pub(super) program: String,
    pub(super) workload: String,
    options: Vec<String>,
    pub(super) clusters: Vec<Figures>,
}

/// The figures of one cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Figures {
    pub(super) seed: u64,
    /// A hash of what the cluster has in store for any node.
    pub(super) plan: u32,
    /// The id of the finding, if the node fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) failure: Option<String>,
    /// The values, by the keys of their measures.
    pub(super) figures: BTreeMap<String, u64>,
    /// The timeline, for the chart.
    pub(super) step_us: u64,
    pub(super) successes: Vec<u64>,
    pub(super) latency_ms: Vec<u64>,
    pub(super) messages: Vec<u64>,
}

impl Baseline {
    /// The maximum number of clusters.
    pub const CLUSTERS_MAX: u64 = 50_000;

    /// Runs the clusters of the plan. A `luck` other than 0 gives them other random delays. If it
    /// is stopped, the baseline has the clusters that have run.
    ///
    /// # Errors
    /// When the program cannot run in these clusters, or there are too many.
    pub fn measure(
        subject: &dyn Subject,
        plan: &Plan,
        luck: u64,
        control: Control<'_>,
    ) -> Result<Self, RecipeError> {
        if plan.seeds.end.saturating_sub(plan.seeds.start) > Self::CLUSTERS_MAX {
            let most = count(Self::CLUSTERS_MAX);
            return Err(RecipeError::Config(format!("a comparison is limited to {most} runs")));
        }
        let one = |seed| Figures::measure(subject, &Self::recipe(subject, plan, luck, seed));
        Ok(Self {
            program: subject.name().into(),
            workload: subject.workload().into(),
            options: Vec::new(),
            clusters: each_seed(plan, control, &one)?,
        })
    }

    /// The recipe that [`measure`](Self::measure) runs for this seed.
    pub fn recipe(subject: &dyn Subject, plan: &Plan, luck: u64, seed: u64) -> Recipe {
        let mut recipe = plan.recipe(subject, seed).with_health_check();
        recipe.luck = luck;
        recipe
    }

    /// The same baseline, which remembers the options that have chosen its clusters.
    #[must_use]
    pub fn with_options(self, options: Vec<String>) -> Self {
        Self { options, ..self }
    }

    /// Adds the runs of `later`, whose seeds must follow those of this baseline.
    pub fn append(&mut self, later: Self) {
        self.clusters.extend(later.clusters);
    }

    /// These options.
    pub fn options(&self) -> &[String] {
        &self.options
    }

    /// The seeds from its first cluster to its last.
    pub fn seeds(&self) -> Range<u64> {
        let (first, last) = (self.clusters.first(), self.clusters.last());
        first.zip(last).map_or(0..0, |(first, last)| first.seed..last.seed.saturating_add(1))
    }

    /// The first cluster in which the node fails: its seed, and the id of the finding.
    pub fn failure(&self) -> Option<(u64, &str)> {
        self.clusters.iter().find_map(|it| Some((it.seed, it.failure.as_deref()?)))
    }

    /// Checks that the node with this name and workload can be compared with the baseline.
    ///
    /// # Errors
    /// When the baseline has another workload.
    pub fn check_workload(&self, program: &str, workload: &str) -> Result<(), String> {
        let [old, its, new, other] =
            [&*self.program, &self.workload, program, workload].map(|text| shown(text, 60));
        match self.workload == workload {
            true => Ok(()),
            false => {
                Err(format!("{old} implements the workload {its}, but {new} implements {other}"))
            }
        }
    }

    /// The text of its file, with a line for each cluster.
    pub fn to_json(&self) -> String {
        let line = |it| serde_json::to_string(it).unwrap_or_default();
        let text = |it: &str| serde_json::Value::from(it);
        format!(
            "{{\"format\":\"{FORMAT}\",\"version\":{VERSION},\"program\":{},\"workload\":{},\
             \"options\":{},\"clusters\":[\n{}\n]}}\n",
            text(&self.program),
            text(&self.workload),
            serde_json::Value::from(self.options.clone()),
            self.clusters.iter().map(line).collect::<Vec<_>>().join(",\n")
        )
    }

    /// Reads a file.
    ///
    /// # Errors
    /// Says why the text is no baseline.
    pub fn from_json(text: &str) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Head {
            format: String,
            version: u32,
        }
        if text.lines().any(|line| line.starts_with("<<<<<<<")) {
            return Err("this baseline contains a git merge conflict; regenerate it".into());
        }
        let wrong = |why: serde_json::Error| format!("not a baseline: {why}");
        let Head { format, version } = serde_json::from_str(text).map_err(wrong)?;
        if format != FORMAT {
            return Err(format!("expected a baseline, found a {}", shown(&format, 40)));
        }
        if version != VERSION {
            return Err(format!("baseline version {version} requires a newer splitbrain"));
        }
        let mut baseline: Self = serde_json::from_str(text).map_err(wrong)?;
        splitbrain_sim::migrate_node_name(&mut baseline.program, &baseline.workload);
        let Range { start, end } = baseline.seeds();
        if !baseline.clusters.is_sorted_by(|one, other| one.seed < other.seed) {
            return Err("the baseline's seeds are not in ascending order".into());
        }
        if !(1..=Self::CLUSTERS_MAX).contains(&(end - start)) {
            return Err(format!("a baseline must have 1 to {} seeds", count(Self::CLUSTERS_MAX)));
        }
        Ok(baseline)
    }
}

impl Figures {
    fn measure(subject: &dyn Subject, recipe: &Recipe) -> Result<Self, RecipeError> {
        let (run, timeline) = run_with_timeline(subject, recipe)?;
        let value =
            |it: Measure| Some((it.key().into(), it.of_run(recipe.mild, &run.metrics, &timeline)?));
        Ok(Self {
            seed: recipe.seed,
            plan: plan_of(recipe),
            failure: run.verdict.findings.first().map(|finding| finding.id.to_string()),
            figures: Measure::ALL.into_iter().filter_map(value).collect(),
            step_us: timeline.step_ns / 1_000,
            latency_ms: timeline.latency_ns.iter().map(|ns| ns.div_ceil(1_000_000)).collect(),
            successes: timeline.successes,
            messages: timeline.messages,
        })
    }
}

/// A hash of the settings, the operations, the load, and the faults that depend on a promise. It
/// leaves out the other faults, because an adversary times them for each node anew. It also leaves
/// out the machines and parameters of a deployment, which may be the very thing that is compared.
fn plan_of(recipe: &Recipe) -> u32 {
    let mut hash = Fingerprint::default();
    let disks = recipe.faults.iter().filter(|it| matches!(it.fault, Fault::Disk { .. })).count();
    let load = recipe.deployment.as_ref().and_then(|it| it.load.as_ref()).map(|it| &it.phases);
    (&recipe.config, &recipe.operations, &recipe.gone, disks, load).hash(&mut hash);
    u32::try_from(hash.finish() >> 32).unwrap_or(0)
}
