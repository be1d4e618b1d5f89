//! What the author of a node says about it, so that its clusters and its rules fit it.
//!
//! RULES       A program without this gets the clusters of the first releases: no mild ones, and no
//!             drawn parameters. Graders hide it, so that a medal keeps its meaning.
//! READ NEXT   ../draw/traits/mild.rs, ../run/world/twin.rs

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::OnceLock;
use std::time::Duration;

use splitbrain_core::FaultKind;

use crate::Variety;

/// What the author of a node says about it.
#[derive(Clone, Default, Debug)]
pub struct Declared {
    /// The numbers of `cx.parameter` that are drawn for each cluster, each with its range.
    pub parameters: Vec<(String, RangeInclusive<u64>)>,
    /// The times after which the node does something, if no timer of a run shows them.
    pub periods: Vec<Duration>,
    /// The fields that may grow with the past requests. Without a list, growth is only a remark.
    pub keeps: Option<Vec<String>>,
    /// Whether worse service after the faults is a finding, and not only a remark.
    pub recovers: bool,
    /// The names of all kinds of messages, if they are known.
    pub messages: Vec<String>,
    /// In deployments: so many seeds measure them as they are, in this variety. Later ones have
    /// traits, and no limits.
    pub measured: Option<(u64, Variety)>,
    /// The kinds of faults in these later clusters, if the settings have none.
    pub survives: Option<BTreeSet<FaultKind>>,
    /// Whether the workload keeps every value that was ever written, as a set or a ledger does.
    pub(crate) accumulates: bool,
    pub(crate) habits: OnceLock<Habits>,
}

/// What one run shows of a program.
#[derive(Clone, Default, Debug)]
pub(crate) struct Habits {
    /// The durations of its long timers.
    pub(crate) periods: Vec<Duration>,
    /// The role of its leader, if it has one.
    pub(crate) leader: Option<&'static str>,
    /// The number of handlers in a second without requests, and the number of nodes in that run.
    pub(crate) idle_handlers: u64,
    pub(crate) nodes: u16,
}

impl Declared {
    /// The longest period around which outages are drawn.
    pub const PERIOD_MAX: Duration = Duration::from_secs(12 * 3_600);

    /// Whether the field with this path, such as `raft.log.entries`, may grow.
    pub(crate) fn is_kept(&self, path: &str) -> bool {
        let path = format!(".{path}.");
        self.keeps.iter().flatten().any(|name| path.contains(&format!(".{name}.")))
    }
}
