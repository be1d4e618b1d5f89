//! The place of a node in a deployment: the parts of its cluster, and what is measured of the node.
//!
//! RULES       Measurements are no effects: nothing that a node can read depends on them, and they
//!             are not part of a run's digest.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::NodeId;

/// What all nodes of a deployment know about it.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Layout {
    /// The nodes of each part and of each region.
    pub parts: Vec<(String, Vec<NodeId>)>,
    /// The nodes that are not in service at the start.
    pub spare: Vec<NodeId>,
    /// The numbers that nodes can ask for.
    pub parameters: BTreeMap<String, u64>,
}

impl Layout {
    /// The nodes of a part; none if there is no such part.
    pub fn part(&self, name: &str) -> &[NodeId] {
        self.parts.iter().find(|(known, _)| known == name).map_or(&[], |(_, nodes)| nodes)
    }
}

/// A value that a node reports again and again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Gauge {
    /// Its name.
    pub name: &'static str,
    /// The latest value.
    pub now: u64,
    /// The highest value since the engine has last looked.
    pub peak: u64,
}

/// What a node has reported since the engine has last looked. There are few names, so lists are
/// faster than maps.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Meters {
    /// The time that its work takes, in nanoseconds.
    pub busy_ns: u64,
    /// Its counters.
    pub counts: Vec<(&'static str, u64)>,
    /// Its gauges.
    pub gauges: Vec<Gauge>,
}

impl Meters {
    /// Adds to a counter.
    pub fn count(&mut self, name: &'static str, more: u64) {
        match self.counts.iter_mut().find(|(known, _)| *known == name) {
            Some((_, count)) => *count = count.saturating_add(more),
            None => self.counts.push((name, more)),
        }
    }

    /// Sets a gauge.
    pub fn gauge(&mut self, name: &'static str, value: u64) {
        match self.gauges.iter_mut().find(|gauge| gauge.name == name) {
            Some(gauge) => (gauge.now, gauge.peak) = (value, gauge.peak.max(value)),
            None => self.gauges.push(Gauge { name, now: value, peak: value }),
        }
    }
}

/// The part of a [`Context`](crate::Context) that exists only in a deployment.
#[derive(Clone, Default, Debug)]
pub(crate) struct Place {
    pub(crate) layout: Arc<Layout>,
    pub(crate) meters: Meters,
}
