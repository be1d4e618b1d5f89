//! The settings of the links between the nodes.

use serde::{Deserialize, Serialize};
use splitbrain_core::{NodeId, Ratio};

use crate::Latency;

/// The behaviour of the links without faults.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Links {
    /// How long a message takes, without the fixed part in `base`.
    pub latency: Latency,
    /// The fixed part of the latency of each link in nanoseconds, as `base[from][to]`. It describes
    /// clusters across regions.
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
    /// Messages that are lost, whatever the probability of a loss. Shrinking lists the lost
    /// messages here, and then removes each one that need not be lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<Sent>,
    /// Messages that arrive twice, whatever the probability of a duplicate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubled: Vec<Sent>,
    /// The bandwidth of each link in bytes per second. The size of a message is the size of its
    /// fields in memory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<u64>,
}

/// One message of a link, by its number. Messages that a partition stopped are not counted.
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

/// A message that arrives for certain, and takes this time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timed {
    /// The message.
    pub message: Sent,
    /// The time from its sending to its arrival, in nanoseconds.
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
    /// Links without losses and duplicates. They may reorder messages.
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
