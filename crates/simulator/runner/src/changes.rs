//! What differs from the standard clusters: the table `[clusters]` of a `node.toml` or of an
//! `exercise.toml`.

use std::collections::BTreeSet;

use serde::Deserialize;
use splitbrain_core::workload::Topology;
use splitbrain_core::{FaultKind, NodeId, Ratio, ms};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{Config, FaultPlan, Latency, Variety};

/// The settings of clusters. A missing setting keeps its value. `L` is a limit of an exercise.
#[derive(Clone, PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Changes<L> {
    /// The number of clusters.
    pub seeds: Option<u64>,
    /// How they differ from one another.
    pub variety: Option<Variety>,
    nodes: Option<u16>,
    clients: Option<u16>,
    operations: Option<u32>,
    seconds: Option<u64>,
    settle_seconds: Option<u64>,
    /// The maximum duration of the last operations.
    grace_seconds: Option<u64>,
    timeout_ms: Option<u64>,
    /// The minimum and the maximum.
    latency_ms: Option<[u64; 2]>,
    loss_percent: Option<u32>,
    duplicate_percent: Option<u32>,
    fifo: Option<bool>,
    clock_offset_ms: Option<u64>,
    topology: Option<Topology>,
    faults: Option<BTreeSet<FaultKind>>,
    fault_interval_ms: Option<u64>,
    /// The node that half of the faults affect.
    aim: Option<NodeId>,
    /// A plan for all faults, in place of `faults`.
    fault_plan: Option<FaultPlan>,
    /// The number of operations in each burst. No operations begin between two bursts.
    burst: Option<u32>,
    /// The maximum number of events in a cluster.
    pub events_max: Option<u64>,
    /// The limits on the costs, if these are the clusters of an exercise's last medal.
    #[serde(rename = "limit", default = "Vec::new")]
    pub limits: Vec<L>,
    /// The deployments of these clusters.
    #[serde(rename = "deployment", default)]
    pub deployments: Vec<Deployment>,
}

impl<L> Changes<L> {
    /// Changes the settings of a cluster.
    pub fn apply(&self, config: &mut Config) {
        config.nodes = self.nodes.unwrap_or(config.nodes);
        config.clients = self.clients.unwrap_or(config.clients);
        config.operations = self.operations.unwrap_or(config.operations);
        let span = |seconds: Option<u64>, usual| {
            seconds.map_or(usual, |seconds| ms(seconds.saturating_mul(1_000)))
        };
        config.duration = span(self.seconds, config.duration);
        config.settle = span(self.settle_seconds, config.settle);
        config.grace = span(self.grace_seconds, config.grace);
        config.timeout = self.timeout_ms.map_or(config.timeout, ms);
        if let Some([low, high]) = self.latency_ms {
            let nanos = |millis: u64| millis.saturating_mul(1_000_000);
            config.links.latency = Latency::Uniform { low: nanos(low), high: nanos(high) };
        }
        let percent = |percent: Option<u32>, usual| percent.map_or(usual, |part| Ratio(part, 100));
        config.links.loss = percent(self.loss_percent, config.links.loss);
        config.links.duplicate = percent(self.duplicate_percent, config.links.duplicate);
        config.links.fifo = self.fifo.unwrap_or(config.links.fifo);
        config.clock_offset = self.clock_offset_ms.map_or(config.clock_offset, ms);
        config.topology = self.topology.unwrap_or(config.topology);
        if let Some(faults) = &self.faults {
            config.faults.clone_from(faults);
        }
        config.fault_interval = self.fault_interval_ms.map_or(config.fault_interval, ms);
        config.aim = self.aim.or(config.aim);
        config.fault_plan = self.fault_plan.or(config.fault_plan);
        config.burst = self.burst.unwrap_or(config.burst);
        config.events_max = self.events_max.unwrap_or(config.events_max);
    }
}
