//! Incidents: faults that a deployment plans. The seed decides only which nodes they hit.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::fault_names::{Engine, FaultName};
use splitbrain_core::fixed_point::exponential;
use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, Injection, Moment, NodeId, Rng, Target, Time, ms,
};

use super::{MS_MAX, within};

/// A scheduled fault that occurs in every run.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Incident {
    /// What happens to each affected node.
    pub fault: Trouble,
    /// The part or region to target. Defaults to the whole cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<String>,
    /// How many of the targeted nodes are affected. Defaults to all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<u16>,
    /// When the fault starts.
    #[serde(default)]
    pub at_ms: u64,
    /// How long the fault lasts.
    pub lasts_ms: u64,
    /// If set, the fault recurs on each node from `at_ms` onward, at random intervals with this
    /// mean.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every_ms: Option<u64>,
    /// If set, the fault ends by this time and does not recur afterwards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<u64>,
}

/// What an incident does to a node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", try_from = "String")]
#[non_exhaustive]
pub enum Trouble {
    /// The node slows down by a factor of [`Machines::slowdown`](super::Machines::slowdown).
    Slow,
    /// The node freezes, as in a garbage collection pause.
    Pause,
    /// The node crashes and loses its unsynced writes.
    Crash,
    /// The node is partitioned from all other nodes.
    Cut,
}

impl Incident {
    /// Creates a one-off incident that affects every node in `part`.
    pub fn new(fault: Trouble, part: &str, at: Duration, lasts: Duration) -> Self {
        let millis = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        let (at_ms, lasts_ms) = (millis(at), millis(lasts));
        let part = Some(part.into());
        Self { fault, part, nodes: None, at_ms, lasts_ms, every_ms: None, until_ms: None }
    }

    /// Its faults among these nodes, in a run of this duration.
    pub(crate) fn faults(
        &self,
        mut nodes: Vec<NodeId>,
        duration: Duration,
        rng: &mut Rng,
    ) -> Vec<Injection> {
        /// The maximum number of faults for one node.
        const TIMES_MAX: usize = 10_000;
        rng.shuffle(&mut nodes);
        nodes.truncate(self.nodes.map_or(usize::MAX, usize::from));
        let duration = self.until_ms.map_or(duration, |until| duration.min(ms(until)));
        let (mut faults, lasts, end) = (Vec::new(), ms(self.lasts_ms), Time::ZERO + duration);
        for node in nodes {
            let mut at = Time::ZERO + ms(self.at_ms);
            for _ in 0..self.every_ms.map_or(1, |_| TIMES_MAX) {
                if let Some(every) = self.every_ms {
                    let calm = (every - self.lasts_ms) * 1_000;
                    at += Duration::from_micros(exponential(calm, rng.next_u64()));
                }
                if at >= end {
                    break;
                }
                let lasts = lasts.min(end.since(at));
                faults.push(Injection { at, lasts, fault: self.fault.of(node) });
                at += lasts;
            }
        }
        faults
    }

    pub(super) fn check(&self) -> Result<(), String> {
        within("the incident start time in ms", self.at_ms, 0, MS_MAX)?;
        within("the incident duration in ms", self.lasts_ms, 1, MS_MAX)?;
        if let Some(until) = self.until_ms {
            within("the incident end time in ms", until, self.at_ms + 1, MS_MAX)?;
        }
        let every = self.every_ms.unwrap_or(MS_MAX);
        within("the time between two incidents in ms", every, self.lasts_ms, MS_MAX)
    }
}

impl TryFrom<String> for Trouble {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        Self::INCIDENTS.parse(&name)
    }
}

impl Trouble {
    const INCIDENTS: Engine<Self> = Engine {
        title: "incidents",
        kinds: &[Self::Crash, Self::Pause, Self::Slow, Self::Cut],
        name_of: Self::fault_name,
        elsewhere: None,
    };

    const fn fault_name(self) -> FaultName {
        match self {
            Self::Slow => FaultName::Slow,
            Self::Pause => FaultName::Pause,
            Self::Crash => FaultName::Crash,
            Self::Cut => FaultName::Partition,
        }
    }

    const fn of(self, node: NodeId) -> Fault {
        let target = Target::Node(node);
        match self {
            Self::Slow => Fault::Slow { target, handler: Duration::ZERO },
            Self::Pause => Fault::Pause { target },
            Self::Crash => Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::LoseAll },
            Self::Cut => Fault::Partition { cut: Cut::Isolate(target), mode: CutMode::Drop },
        }
    }
}
