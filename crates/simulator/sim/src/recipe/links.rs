//! Network link settings.

use serde::{Deserialize, Serialize};
use splitbrain_core::{NodeId, Ratio};

use crate::Latency;

/// How network links behave when no fault is active.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Links {
    /// The variable part of a message's latency, which is added to `base`.
    pub latency: Latency,
    /// Each link's fixed latency in nanoseconds, indexed as `base[from][to]`. Use it to model
    /// multi-region clusters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<Vec<Vec<u64>>>,
    /// The probability that a message is lost.
    pub loss: Ratio,
    /// Additional losses in bursts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub burst: Option<Burst>,
    /// The probability that a message arrives twice.
    pub duplicate: Ratio,
    /// Whether messages on a link arrive in the order in which they were sent.
    pub fifo: bool,
    /// Specific messages to drop, regardless of `loss`. Shrinking lists all lost messages here, and
    /// then removes those that the failure does not depend on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<Sent>,
    /// Specific messages to duplicate, regardless of `duplicate`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubled: Vec<Sent>,
    /// The bandwidth of each link in bytes per second. The size of a message is the size of its
    /// fields in memory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<u64>,
}

/// Identifies a message by its position on a link, not counting messages blocked by a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sent {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The number of earlier messages on this link.
    pub after: u32,
}

/// A message that is guaranteed to arrive, with a fixed latency.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timed {
    /// The message.
    pub message: Sent,
    /// The latency, in nanoseconds.
    pub takes_ns: u64,
}

/// A link that sometimes loses every message for a while.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Burst {
    /// The probability that a message is the first one of a burst.
    pub begins: Ratio,
    /// How long a burst lasts.
    pub length: Latency,
}

impl Links {
    /// Creates links that never lose or duplicate messages, but may reorder them.
    pub const fn perfect(latency: Latency) -> Self {
        Self {
            latency,
            base: None,
            loss: Ratio::NEVER,
            burst: None,
            duplicate: Ratio::NEVER,
            fifo: false,
            lost: Vec::new(),
            doubled: Vec::new(),
            bandwidth: None,
        }
    }
}
