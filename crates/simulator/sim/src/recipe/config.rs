//! The settings for a simulated run, and how they vary between runs.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::Topology;
use splitbrain_core::{FaultKind, NodeId, Ratio, ms};

use crate::{FaultPlan, Latency, Links, RecipeError, Sent};

/// The settings for a simulated run: its cluster size, duration, network and faults.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The number of servers. A search can use [`Config::ANY_SIZE`] to vary it between runs.
    pub nodes: u16,
    /// The number of clients. Client `i` sends its requests to node `i mod nodes`.
    pub clients: u16,
    /// The number of planned operations, spread over `duration`.
    pub operations: u32,
    /// The number of operations in a burst. There is a pause after each burst. With 1, the
    /// operations are spread evenly.
    pub burst: u32,
    /// The length of the main phase, during which clients send requests and faults occur.
    #[serde(rename = "duration_ns", with = "nanos")]
    pub duration: Duration,
    /// How long the cluster has to recover between the last fault and the final phase.
    #[serde(rename = "settle_ns", with = "nanos")]
    pub settle: Duration,
    /// The time limit for the final phase, including retries.
    #[serde(rename = "grace_ns", with = "nanos")]
    pub grace: Duration,
    /// How long a client waits for a response.
    #[serde(rename = "timeout_ns", with = "nanos")]
    pub timeout: Duration,
    /// The network's latency, loss and duplication settings.
    pub links: Links,
    /// How long a sync takes.
    pub sync: Latency,
    /// The maximum offset of a wall clock at the start, in either direction.
    #[serde(rename = "clock_offset_ns", with = "nanos")]
    pub clock_offset: Duration,
    /// The maximum clock drift, in parts per million.
    pub clock_drift: u32,
    /// The neighbours of each node, for workloads with a topology.
    pub topology: Topology,
    /// The kinds of faults that may occur.
    pub faults: BTreeSet<FaultKind>,
    /// The average time from one fault to the next.
    #[serde(rename = "fault_interval_ns", with = "nanos")]
    pub fault_interval: Duration,
    /// A node to target with about half of all faults, to test how the cluster copes without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aim: Option<NodeId>,
    /// Whether the run includes one or two power failures, in which all nodes crash and lose their
    /// unsynced writes. Nodes that sync before replying lose no acknowledged data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub power_failures: bool,
    /// A coordinated fault schedule to use instead of independent random faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault_plan: Option<FaultPlan>,
    /// The event limit. A run that exceeds it is treated as non-terminating.
    pub events_max: u64,
    /// The names of the consistency models to check. If empty, the checker uses the models that the
    /// program declares, or else the workload's default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub consistency_models: Vec<String>,
}

impl Config {
    /// Returns the default settings: five nodes with three clients each, and 150 operations in five
    /// seconds.
    ///
    /// The network is local, and loses and duplicates a few messages. The faults are those in
    /// [`FaultKind::ALL`], except for disk faults.
    pub fn standard() -> Self {
        Self {
            nodes: 5,
            clients: 15,
            operations: 150,
            burst: 1,
            duration: ms(5_000),
            settle: ms(5_000),
            grace: ms(15_000),
            timeout: ms(1_000),
            links: Links {
                loss: Ratio(1, 50),
                duplicate: Ratio(1, 50),
                ..Links::perfect(Latency::Uniform { low: 1_000_000, high: 10_000_000 })
            },
            sync: Latency::Uniform { low: 100_000, high: 2_000_000 },
            clock_offset: ms(100),
            clock_drift: 100,
            topology: Topology::Grid,
            faults: [
                FaultKind::Partition,
                FaultKind::Link,
                FaultKind::Crash,
                FaultKind::Pause,
                FaultKind::Slow,
                FaultKind::Clock,
            ]
            .into(),
            fault_interval: ms(1_000),
            aim: None,
            power_failures: false,
            fault_plan: None,
            events_max: 1_000_000,
            consistency_models: Vec::new(),
        }
    }

    /// Disables faults, message loss, duplication and clock errors.
    #[must_use]
    pub fn calm(self) -> Self {
        Self {
            links: Links { loss: Ratio::NEVER, duplicate: Ratio::NEVER, burst: None, ..self.links },
            clock_offset: Duration::ZERO,
            clock_drift: 0,
            faults: BTreeSet::new(),
            power_failures: false,
            fault_plan: None,
            ..self
        }
    }

    /// A placeholder node count that tells [`Variety::settings`] to pick a random size for each
    /// run.
    pub const ANY_SIZE: u16 = 0;

    /// Returns the smallest node count that [`Config::swarm`] can pick.
    pub fn least_nodes(&self) -> u16 {
        // A cluster needs at least four nodes to survive one lying node.
        let least = if self.has_few_liars() { 4 } else { 2 };
        least.min(self.nodes)
    }

    /// Whether the plan of faults promises that fewer than a third of the nodes lie.
    pub(crate) const fn has_few_liars(&self) -> bool {
        matches!(
            self.fault_plan,
            Some(
                FaultPlan::SameLiars
                    | FaultPlan::LongLies
                    | FaultPlan::HiddenDecision
                    | FaultPlan::TwoValues
            )
        )
    }

    /// Validates the settings.
    ///
    /// # Errors
    /// Returns an error that names the invalid setting and its allowed values.
    pub fn check(&self) -> Result<(), RecipeError> {
        let bad = |why: String| Err(RecipeError::Config(why));
        if !(1..=1_000).contains(&self.nodes) {
            return bad(format!("the number of nodes must be 1 to 1000, not {}", self.nodes));
        }
        if self.clients > 10_000 {
            return bad(format!("clients must be at most 10000, not {}", self.clients));
        }
        if self.operations > 1_000_000 {
            return bad(format!("operations must be at most 1000000, not {}", self.operations));
        }
        for (name, span) in [
            ("duration", self.duration),
            ("settle", self.settle),
            ("grace", self.grace),
            ("timeout", self.timeout),
            ("fault interval", self.fault_interval),
            ("clock offset", self.clock_offset),
        ] {
            if span > Duration::from_secs(30 * 24 * 3_600) {
                return bad(format!("{name} is {span:?}, but must be at most 30 days"));
            }
        }
        let zero = |ratio: Ratio| ratio.1 == 0;
        let burst = self.links.burst.map_or(Ratio::NEVER, |burst| burst.begins);
        if zero(self.links.loss) || zero(self.links.duplicate) || zero(burst) {
            return bad("a probability has a zero denominator".into());
        }
        if self.clock_drift > 500_000 {
            return bad(format!(
                "clock drift is {} ppm, but must be at most 500000",
                self.clock_drift
            ));
        }
        let named = self.links.lost.iter().chain(&self.links.doubled);
        if let Some(sent) = named.clone().find(|sent| sent.from.max(sent.to).0 >= self.nodes) {
            let (Sent { from, to, .. }, nodes) = (sent, self.nodes);
            return bad(format!(
                "the recipe lists a message from {from} to {to}, but there are only {nodes} nodes"
            ));
        }
        let wide = |row: &Vec<u64>| row.len() < usize::from(self.nodes);
        if let Some(base) = &self.links.base
            && (base.len() < usize::from(self.nodes) || base.iter().any(wide))
        {
            return bad(format!(
                "the latency matrix must have {0} rows of {0} numbers",
                self.nodes
            ));
        }
        let burst = self.links.burst.map(|burst| burst.length);
        for latency in [Some(self.links.latency), Some(self.sync), burst].into_iter().flatten() {
            latency.check().map_err(RecipeError::Config)?;
        }
        Ok(())
    }
}

/// How the runs in a search differ from each other, apart from their operations and faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Variety {
    /// Every run uses the given settings.
    None,
    /// Runs use varied test conditions. See [`Config::tempered`].
    Temper,
    /// Like `Temper`, but every parameter is also randomized. See [`Config::swarm`].
    Swarm,
    /// Like `Temper`, but an adversary also injects faults at critical moments. See
    /// [`provoked`](crate::provoked).
    Adversary,
    /// Each run combines several test conditions, such as late messages and a long outage. See
    /// [`draw_world`](crate::draw_world).
    Mixed,
}

mod nanos {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(span: &Duration, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        u64::deserialize(from).map(Duration::from_nanos)
    }
}
