//! Deployments, which describe a cluster's structure, machines, load and performance limits.
//!
//! Simulating overload requires users who arrive independently, machines with limited capacity, and
//! nodes with different roles. A [`Deployment`] describes all of these, in the same format for
//! exercises, node descriptions and recipes. If a program has several deployments, consecutive
//! seeds cycle through them. Recipes without a deployment are unaffected.
//!
//! See [`Load`], [`Machines`] and [`Incident`] for the details, and [`measures`](crate::measures)
//! for the results.

mod incident;
mod load;
mod machines;

use std::collections::BTreeMap;
use std::num::NonZeroU8;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;
use splitbrain_core::place::Layout;
use splitbrain_core::workload::Sizes;

use crate::measures::Limit;
pub use incident::{Incident, Trouble};
pub(crate) use load::Keys;
pub use load::{Load, Phase};
pub use machines::{Machines, Region};

/// A cluster's structure and machines, the load on it, and the limits that it must meet.
///
/// ```
/// # use splitbrain_core::ms;
/// # use splitbrain_sim::deployment::{Deployment, Load, Part};
/// let load = Load::default().phase("calm", ms(10_000), 160).phase("spike", ms(10_000), 480);
/// let shop = Deployment::default()
///     .part(Part::new("gateway", 1).asked())
///     .part(Part::new("backend", 4))
///     .under(load);
/// assert_eq!(shop.nodes(), Some(5));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Deployment {
    /// A short description for reports, such as `the load triples`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The cluster's parts, in node ID order. If empty, all nodes have the same role.
    #[serde(rename = "part", skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Part>,
    /// The values that `cx.parameter` returns.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, u64>,
    /// The number of keys that planned operations use at a time, if the workload supports this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<NonZeroU8>,
    /// The maximum number of operations per transaction, for transactional workloads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transaction_length: Option<NonZeroU8>,
    /// The consistency models to check, unless the run's configuration specifies its own.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub consistency_models: Vec<String>,
    /// An open-loop load to use instead of the planned operations. Its phases determine the run's
    /// duration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<Load>,
    /// The machines' speed and queue sizes.
    pub machines: Machines,
    /// The regions, to which nodes are assigned round-robin.
    #[serde(rename = "region", skip_serializing_if = "Vec::is_empty")]
    pub regions: Vec<Region>,
    /// Disables random faults, message loss and duplication, regardless of other settings. This
    /// lets one test look for bugs in some runs and measure performance in others.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub calm: bool,
    /// Scheduled faults, which occur in addition to the random ones.
    #[serde(rename = "incident", skip_serializing_if = "Vec::is_empty")]
    pub incidents: Vec<Incident>,
    /// The operator's requests, in order.
    #[serde(rename = "order", skip_serializing_if = "Vec::is_empty")]
    pub orders: Vec<Order>,
    /// The limits that the metrics must meet.
    #[serde(rename = "limit", skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<Limit>,
}

/// A group of nodes with the same role. Use `cx.part` to list them.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Part {
    /// The part's name, such as `gateway`.
    pub name: String,
    /// The number of nodes, including spares.
    pub nodes: u16,
    /// How many of the part's last nodes are spares, which run but receive no requests until an
    /// [`Order`] adds them.
    pub spare: u16,
    /// Whether clients send requests to this part. If no part sets this, they use the first one.
    pub asked: bool,
    /// Whether the part's machines are exempt from random faults. They can still be partitioned.
    pub reliable: bool,
}

/// An operator request. It is sent after all earlier ones complete, and retried until it succeeds.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Order {
    /// The earliest time to send the request.
    pub at_ms: u64,
    /// The node to send it to.
    pub to: NodeId,
    /// The request, in scenario shorthand or JSON.
    pub request: String,
    /// A spare node that starts receiving client requests once this request succeeds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub adds: Option<NodeId>,
    /// A node that is permanently removed, along with its disk, once this request succeeds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removes: Option<NodeId>,
    /// A node that fails and loses its disk at the moment when the `removes` node is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dies: Option<NodeId>,
}

impl Part {
    /// Creates a part with the given name and node count.
    pub fn new(name: &str, nodes: u16) -> Self {
        Self { name: name.into(), nodes, ..Self::default() }
    }

    /// Directs client requests to this part.
    #[must_use]
    pub fn asked(self) -> Self {
        Self { asked: true, ..self }
    }
}

impl Deployment {
    /// Adds a part.
    #[must_use]
    pub fn part(mut self, part: Part) -> Self {
        self.parts.push(part);
        self
    }

    /// Sets the load.
    #[must_use]
    pub fn under(self, load: Load) -> Self {
        Self { load: Some(load), ..self }
    }

    /// Sets a value for `cx.parameter` to return.
    #[must_use]
    pub fn parameter(mut self, name: &str, value: u64) -> Self {
        self.parameters.insert(name.into(), value);
        self
    }

    /// Adds a scheduled fault.
    #[must_use]
    pub fn incident(mut self, incident: Incident) -> Self {
        self.incidents.push(incident);
        self
    }

    /// Adds a limit.
    #[must_use]
    pub fn limit(mut self, limit: Limit) -> Self {
        self.limits.push(limit);
        self
    }

    /// Returns the total number of nodes, or `None` if there are no parts.
    pub fn nodes(&self) -> Option<u16> {
        self.parts.iter().map(|part| part.nodes).reduce(u16::saturating_add)
    }

    /// Returns the nodes in the named part or region, for a cluster of `nodes` nodes.
    pub fn nodes_of(&self, name: &str, nodes: u16) -> Vec<NodeId> {
        self.layout(nodes).part(name).into()
    }

    /// Each part with its nodes.
    fn members(&self) -> impl Iterator<Item = (&Part, Vec<NodeId>)> {
        self.parts.iter().scan(0_u16, |first, part| {
            let from = std::mem::replace(first, first.saturating_add(part.nodes));
            Some((part, (from..*first).map(NodeId).collect()))
        })
    }

    /// The nodes to which clients send their requests, including spare ones.
    pub(crate) fn asked(&self, nodes: u16) -> Vec<NodeId> {
        let asked = self.members().filter(|(part, _)| part.asked);
        let asked: Vec<NodeId> = asked.flat_map(|(_, nodes)| nodes).collect();
        match self.members().next() {
            None => NodeId::all(nodes).collect(),
            Some((_, first)) if asked.is_empty() => first,
            Some(_) => asked,
        }
    }

    /// What the nodes know about the deployment.
    pub(crate) fn layout(&self, nodes: u16) -> Layout {
        let mut layout = Layout { parameters: self.parameters.clone(), ..Layout::default() };
        for (part, members) in self.members() {
            layout.spare.extend(&members[usize::from(part.nodes.saturating_sub(part.spare))..]);
            layout.parts.push((part.name.clone(), members));
        }
        for (at, region) in self.regions.iter().enumerate() {
            let members = NodeId::all(nodes).skip(at).step_by(self.regions.len());
            layout.parts.push((region.name.clone(), members.collect()));
        }
        layout
    }

    /// The sizes for the workload's generator.
    pub(crate) fn sizes(&self) -> Sizes {
        let [keys, transaction] =
            [self.keys, self.transaction_length].map(|size| size.map(|it| it.get().into()));
        Sizes { keys, transaction, writes: None }
    }

    /// Takes a node out of its part.
    pub(crate) fn remove(&mut self, gone: NodeId) {
        let at = self.members().position(|(_, nodes)| nodes.contains(&gone));
        if let Some(at) = at {
            self.parts[at].nodes -= 1;
        }
    }

    /// Validates the deployment for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Returns an error that names the invalid setting and its allowed values.
    pub fn check(&self, nodes: u16) -> Result<(), String> {
        if let Some(sum) = self.nodes().filter(|sum| *sum != nodes) {
            return Err(format!(
                "the deployment's parts add up to {sum} nodes, but the cluster has {nodes}"
            ));
        }
        // A further part may wait as a whole, so that an incident can hit just the newcomers.
        let may_wait = |at, part: &Part| at > 0 && !part.asked && part.nodes == part.spare;
        let is_empty = |(at, part): &(usize, &Part)| {
            part.nodes == 0 || part.nodes <= part.spare && !may_wait(*at, part)
        };
        if let Some((_, part)) = self.parts.iter().enumerate().find(is_empty) {
            return Err(format!(
                "the part {:?} needs at least one node that is not a spare",
                part.name
            ));
        }
        let Layout { parts, .. } = self.layout(nodes);
        let names: Vec<&str> = parts.iter().map(|(name, _)| name.as_str()).collect();
        if let Some(at) = (0..names.len()).find(|at| names[..*at].contains(&names[*at])) {
            return Err(format!("duplicate part or region name {:?}", names[at]));
        }
        let aimed = self.incidents.iter().map(|incident| &incident.part);
        for part in aimed.chain(self.limits.iter().map(|limit| &limit.part)).flatten() {
            known("part", part, &names)?;
        }
        let phases = self.load.iter().flat_map(|load| &load.phases);
        let phases: Vec<&str> = phases.map(|phase| phase.name.as_str()).collect();
        for limit in &self.limits {
            limit.check()?;
            limit.phase.iter().try_for_each(|phase| known("phase", phase, &phases))?;
        }
        for order in &self.orders {
            let mut named =
                [Some(order.to), order.adds, order.removes, order.dies].into_iter().flatten();
            if order.dies.is_some() && order.removes.is_none() {
                return Err("an `order` entry with `dies` must also set `removes`".into());
            }
            if let Some(node) = named.find(|node| node.0 >= nodes) {
                return Err(format!(
                    "an `order` entry refers to {node}, but there are only {nodes} nodes"
                ));
            }
            within("the time of an `order` entry", order.at_ms, 0, MS_MAX)?;
        }
        self.incidents.iter().try_for_each(Incident::check)?;
        self.load.iter().try_for_each(Load::check)?;
        self.machines.check()?;
        self.distances(nodes).map(drop)
    }

    /// The fixed part of the latency of each link, in nanoseconds; `None` without regions.
    pub(crate) fn distances(&self, nodes: u16) -> Result<Option<Vec<Vec<u64>>>, String> {
        machines::distances(&self.regions, nodes)
    }
}

/// The maximum of each span of time: thirty days.
const MS_MAX: u64 = 30 * 24 * 3_600_000;

fn known(kind: &str, name: &str, names: &[&str]) -> Result<(), String> {
    match names {
        _ if names.contains(&name) => Ok(()),
        [] => Err(format!("unknown {kind} {name:?}: the deployment has none")),
        _ => Err(format!("unknown {kind} {name:?}: expected {}", names.join(", "))),
    }
}

fn within(what: &str, value: u64, low: u64, high: u64) -> Result<(), String> {
    match (low..=high).contains(&value) {
        true => Ok(()),
        false => Err(format!("{what} is {value}, but must be {low} to {high}")),
    }
}
