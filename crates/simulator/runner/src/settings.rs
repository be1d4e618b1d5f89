//! What a node promises, and the clusters that it needs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::Deserialize;
use splitbrain_checkers::Judge;
use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::{FaultKind, ms};
use splitbrain_search::judging;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{Config, Declared, FaultPlan, Hosted, Judging, Tolerance, Variety};

use crate::changes::Changes;
use crate::clusters::{Clusters, consistency_model};
use crate::error::{Result, bail};
use crate::model::SmallCluster;

/// An optional guarantee that goes beyond correctness. It is tested only if a node declares it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Tolerates {
    /// Every request gets a response even if a minority of the nodes is permanently down.
    MinorityGone,
    /// A node recovers from disk corruption with help from its peers.
    DamagedDisk,
    /// A node with the role `leader` or `primary` keeps it as long as it can reach its peers.
    SteadyLeader,
    /// Old requests are compacted into snapshots, so a long history does not slow the node down.
    LongHistory,
    /// Fewer than a third of the nodes may be Byzantine. Runs then use four to seven nodes.
    Liars,
}

/// The settings of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The faults that it survives beyond the usual ones.
    pub tolerance: Tolerance,
    /// The consistency models that it promises; without any, those of its workload.
    pub promises: Vec<&'static str>,
    /// Whether it never reverses what a read has shown, even if its workload allows that.
    pub is_final: bool,
    /// Its usual clusters.
    pub config: Config,
    /// The numbers of nodes that it supports, if its usual clusters name one of them.
    pub sizes: Option<RangeInclusive<u16>>,
    /// The cluster in which it is explored.
    pub explore: SmallCluster,
    /// Its deployments. The seeds take turns among them.
    pub deployments: Vec<Deployment>,
    /// The number of its clusters, if it has its own.
    pub seeds: Option<u64>,
    /// The only way in which its clusters differ from one another, if they are not mixed.
    pub variety: Option<Variety>,
}

/// The number of clusters under a load, each of which has thousands of requests.
pub(crate) const SEEDS_UNDER_LOAD: u64 = 20;

/// The settings as a `node.toml` has them.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Described {
    tolerates: Vec<Tolerates>,
    promises: Vec<String>,
    #[serde(rename = "final")]
    is_final: bool,
    sizes: Option<[u16; 2]>,
    clusters: Changes<()>,
    deployment: Vec<Deployment>,
    explore: SmallCluster,
    draws: BTreeMap<String, [u64; 2]>,
    keeps: Vec<String>,
    survives: Option<BTreeSet<FaultKind>>,
}

/// The built-in node `N` with the settings of its `node.toml`, as JSON, and its clusters. It must
/// keep the rules that are only remarks for other nodes.
///
/// # Errors
/// When a key or a value is unknown.
pub fn described<N: OpaqueNode<Api: Judge>>(
    name: &str,
    text: &str,
) -> Result<(Hosted<N>, Clusters)> {
    let Described { draws, keeps, survives, .. } = serde_json::from_str(text)?;
    let (settings, mut declared) = (Settings::from_json(text)?, Declared::default());
    declared.parameters = draws.into_iter().map(|(name, [low, high])| (name, low..=high)).collect();
    (declared.keeps, declared.survives, declared.recovers) = (Some(keeps), survives, true);
    let mut clusters = settings.clusters();
    if !settings.deployments.is_empty() {
        let (with_traits, measured) = clusters.with_traits();
        (clusters, declared.measured) = (with_traits, Some(measured));
    }
    Ok((settings.subject(name).declaring(declared), clusters))
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            tolerance: Tolerance::default(),
            promises: Vec::new(),
            is_final: false,
            config: Config { nodes: Config::ANY_SIZE, ..Config::standard() },
            sizes: None,
            explore: SmallCluster::default(),
            deployments: Vec::new(),
            seeds: None,
            variety: None,
        }
    }
}

impl Settings {
    /// Reads the settings of a `node.toml`, converted to JSON.
    ///
    /// # Errors
    /// When a key or a value is unknown.
    pub fn from_json(text: &str) -> Result<Self> {
        let Described {
            tolerates, promises, is_final, sizes, clusters, deployment, explore, ..
        } = serde_json::from_str(text)?;
        let mut settings = Self { is_final, explore, ..Self::default() };
        tolerates.into_iter().for_each(|what| settings.tolerate(what));
        promises.iter().try_for_each(|model| settings.promise(model))?;
        settings.change(|config| clusters.apply(config));
        sizes.into_iter().try_for_each(|[least, most]| settings.support(least..=most))?;
        (settings.seeds, settings.variety) = (clusters.seeds, clusters.variety);
        settings.deployments = [deployment, clusters.deployments].concat();
        Ok(settings)
    }

    /// The clusters that are run unless an option says otherwise.
    pub fn clusters(&self) -> Clusters {
        let is_loaded = self.deployments.iter().any(|deployment| deployment.load.is_some());
        let mut clusters = Clusters::default();
        clusters.seeds = self.seeds.or(is_loaded.then_some(SEEDS_UNDER_LOAD)).map(|end| 0..end);
        clusters.variety = self.variety.or(is_loaded.then_some(Variety::None));
        clusters.has_sizes = self.sizes.is_some();
        clusters
    }

    /// Changes the usual clusters. If their number of nodes changes, all clusters have this number.
    pub fn change(&mut self, change: impl FnOnce(&mut Config)) {
        let nodes = self.config.nodes;
        change(&mut self.config);
        self.sizes.take_if(|_| self.config.nodes != nodes);
    }

    /// Declares that the node works in clusters of these sizes.
    ///
    /// # Errors
    /// When no cluster can have them.
    pub fn support(&mut self, sizes: RangeInclusive<u16>) -> Result<()> {
        let (least, most, config) = (*sizes.start(), *sizes.end(), &mut self.config);
        if least == 0 || least > most || most > 1_000 {
            bail!("invalid cluster sizes {least} to {most}: expected a range within 1 to 1000");
        }
        let is_any = config.nodes == Config::ANY_SIZE;
        let usual = if is_any { Config::standard().nodes } else { config.nodes };
        config.nodes = usual.clamp(least, most);
        config.clients = (config.clients / usual).max(1).saturating_mul(config.nodes);
        self.sizes = Some(sizes);
        Ok(())
    }

    /// Declares that the node survives this.
    pub fn tolerate(&mut self, what: Tolerates) {
        match what {
            Tolerates::MinorityGone => self.tolerance.minority_gone = true,
            Tolerates::DamagedDisk => self.tolerance.damaged_disk = true,
            Tolerates::SteadyLeader => self.tolerance.steady_leader = true,
            Tolerates::LongHistory => self.tolerance.long_history = true,
            Tolerates::Liars => {
                // The smallest cluster that survives a liar.
                (self.config.nodes, self.config.clients) = (4, 12);
                self.sizes = Some(4..=7);
                self.config.faults =
                    [FaultKind::Partition, FaultKind::Crash, FaultKind::Lie].into();
                self.config.fault_interval = ms(400);
                self.config.fault_plan = Some(FaultPlan::SameLiars);
            }
        }
    }

    /// Declares that the node keeps this consistency model.
    ///
    /// # Errors
    /// When there is no such model.
    pub fn promise(&mut self, model: &str) -> Result<()> {
        let known = consistency_model(model);
        let known = known.map_err(|why| format!("unknown consistency model {model:?}; {why}"))?;
        self.promises.push(known.name());
        Ok(())
    }

    /// The node `N` with these settings, for the simulator.
    pub fn subject<N: OpaqueNode<Api: Judge>>(&self, name: &str) -> Hosted<N> {
        let mut judging = judging();
        if self.is_final {
            judging = Judging { judge: |history, _| N::Api::judge_final(history), ..judging };
        }
        Hosted::new(name, judging)
            .knowing_faults(N::Api::judge_faults)
            .promising(self.promises.clone().leak())
            .tolerating(self.tolerance)
            .deployed(self.deployments.clone())
            .sized(self.sizes.clone())
            .living_in(Some(self.config.clone()))
            .declaring(Declared::default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_changes_what_its_tolerances_have_set() {
        let text = r#"{"tolerates": ["liars", "long-history"], "clusters": {"clients": 5}}"#;
        let Settings { config, tolerance, .. } = Settings::from_json(text).unwrap();
        assert_eq!((config.nodes, config.clients), (4, 5));
        assert_eq!(tolerance, Tolerance { long_history: true, ..Tolerance::default() });
    }

    #[test]
    fn a_node_under_load_has_few_clusters() {
        let clusters = |text: &str| Settings::from_json(text).unwrap().clusters();
        let load = r#""deployment": [{"load": {}}]"#;
        assert_eq!(clusters("{}").count(), 200);
        assert_eq!(clusters(&format!("{{{load}}}")).count(), 20);
        assert_eq!(clusters(&format!(r#"{{{load}, "clusters": {{"seeds": 6}}}}"#)).count(), 6);
    }

    #[test]
    fn a_misspelled_description_is_refused() {
        for (text, why) in [
            (r#"{"tolerate": []}"#, "unknown field `tolerate`"),
            (r#"{"tolerates": ["liar"]}"#, "unknown variant `liar`"),
            (r#"{"promises": ["read-comitted"]}"#, "did you mean \"read-committed\"?"),
            (r#"{"explore": {"clients": [["write x=1"]]}}"#, "such as \"n1: write x=1\""),
        ] {
            let error = Settings::from_json(text).unwrap_err().to_string();
            assert!(error.contains(why), "{text}: {error}");
        }
    }
}
