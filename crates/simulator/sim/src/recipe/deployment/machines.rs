//! A deployment's machines: their speed, their queues, and the latency between regions.
//!
//! `run/world/machines.rs` simulates them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{known, within};

/// Each machine's speed and queue sizes. By default, handlers take no time, and the backlog and
/// bandwidth are unlimited.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Machines {
    /// The time that each handler takes, in microseconds. A node runs one handler at a time.
    pub handler_us: u64,
    /// The additional handler time per byte of the incoming message, in nanoseconds.
    pub byte_ns: u64,
    /// How many requests and messages can queue at a busy node before new ones are dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backlog: Option<u32>,
    /// A machine's bandwidth in each direction, in bytes per second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<u64>,
    /// The size of each send and receive buffer. Messages are dropped when it is full. Defaults to
    /// 65,536.
    pub queue_bytes: u64,
    /// The factor by which a slow machine's work and handlers are slowed down. Defaults to 10.
    pub slowdown: u32,
}

/// A location, such as a data centre. Use `cx.part` to list its nodes.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Region {
    /// The region's name, such as `europe`.
    pub name: String,
    /// The extra one-way latency to or from each other region. For every pair of regions, one must
    /// list the other.
    pub latency_ms: BTreeMap<String, u64>,
}

impl Default for Machines {
    fn default() -> Self {
        Self {
            handler_us: 0,
            byte_ns: 0,
            backlog: None,
            bandwidth: None,
            queue_bytes: 65_536,
            slowdown: Self::SLOWDOWN,
        }
    }
}

impl Machines {
    pub(crate) const SLOWDOWN: u32 = 10;

    pub(super) fn check(&self) -> Result<(), String> {
        within("the handler time in µs", self.handler_us, 0, 60_000_000)?;
        within("the time per byte in ns", self.byte_ns, 0, 1_000_000)?;
        within("the bandwidth in bytes per second", self.bandwidth.unwrap_or(1), 1, 1 << 40)?;
        within("the queue size in bytes", self.queue_bytes, 0, 1 << 32)?;
        within("the slowdown", self.slowdown.into(), 1, 1_000)
    }
}

/// The fixed part of the latency of each link, in nanoseconds; `None` without regions.
pub(super) fn distances(regions: &[Region], nodes: u16) -> Result<Option<Vec<Vec<u64>>>, String> {
    let names: Vec<&str> = regions.iter().map(|region| region.name.as_str()).collect();
    for (name, millis) in regions.iter().flat_map(|region| &region.latency_ms) {
        known("region", name, &names)?;
        within("the latency between two regions in ms", *millis, 0, 60_000)?;
    }
    let between = |one: &Region, other: &Region| {
        let named = one.latency_ms.get(&other.name).or(other.latency_ms.get(&one.name));
        let millis = named.copied().or((one.name == other.name).then_some(0));
        let missing = || format!("the latency between {} and {} is missing", one.name, other.name);
        millis.map(|millis| millis * 1_000_000).ok_or_else(missing)
    };
    let homes = || regions.iter().cycle().take(nodes.into());
    let rows = homes().map(|from| homes().map(|to| between(from, to)).collect());
    Ok(Some(rows.collect::<Result<_, _>>()?).filter(|_| !regions.is_empty()))
}
