//! The model that is explored: a node, its clients, the bounds, and the properties that must hold.

#![expect(clippy::type_complexity, reason = "the signature of a property documents it")]

use std::fmt;

use splitbrain_core::{Described, Disk, History, Node, NodeId, Request, Verdict};

use crate::bounds::Bounds;
use crate::error::ExploreError;

/// A system to model check: a cluster of `N` nodes, its clients, and the properties that must hold
/// in every run.
pub struct Model<N: Node> {
    /// The number of nodes; at most [`NODES_MAX`].
    pub nodes: u16,
    /// Each client's script, as an ordered list of `(node, request)` pairs.
    pub clients: Vec<Vec<(NodeId, Request<N>)>>,
    /// Builds the request that a node receives after every start, given its ID and the node count.
    pub setup: Option<fn(NodeId, u16) -> Option<Request<N>>>,
    /// The events that may happen, and how often.
    pub bounds: Bounds,
    /// Returns the forgeries that a Byzantine node may send instead of a message. Defaults to
    /// [`Node::lies`].
    pub forge: Option<fn(&N::Message) -> Vec<N::Message>>,
    /// The checker for client histories, which runs once per distinct history.
    pub judge: Option<fn(&History<N::Api>) -> Verdict>,
    /// Formats a history's operations for display. Defaults to their `Debug` output.
    pub describe: Option<fn(&History<N::Api>) -> Vec<Described>>,
    /// Serializes a history, so that counterexamples can include it.
    pub write: Option<fn(&History<N::Api>) -> String>,
    /// Describes a node in a few characters, for diagrams.
    pub sketch: Option<fn(&N) -> String>,
    /// Additional safety, liveness and reachability properties.
    pub properties: Vec<Property<N>>,
}

/// The maximum number of nodes. Link sets are 64-bit masks, which have room for eight nodes.
pub const NODES_MAX: u16 = 8;
/// The maximum number of clients.
pub const CLIENTS_MAX: usize = 32;
/// The maximum number of operations per client.
pub const OPERATIONS_MAX: usize = 200;

/// A node whose state, messages, timers and disk can be sent between threads. Any node made of
/// plain data qualifies.
pub trait Shareable: Node<Message: Send, Timer: Send, Disk: Disk + Send, Api: Send> + Send {}
impl<N> Shareable for N where N: Node<Message: Send, Timer: Send, Disk: Send, Api: Send> + Send {}

impl<N: Node> Model<N> {
    /// Creates a model with `nodes` nodes and no clients, faults or properties.
    pub fn new(nodes: u16) -> Self {
        Self {
            nodes,
            clients: Vec::new(),
            setup: None,
            bounds: Bounds::calm(),
            forge: None,
            judge: None,
            describe: None,
            write: None,
            sketch: None,
            properties: Vec::new(),
        }
    }
}

impl<N: Node> Model<N> {
    /// The names of the properties of one kind.
    pub(crate) fn names(&self, kind: fn(&Says<N>) -> bool) -> Vec<&'static str> {
        let mut names = Vec::new();
        for property in &self.properties {
            if kind(&property.says) {
                names.push(property.name);
            }
        }
        names
    }

    /// The names of the goals: the conditions that some run should reach.
    pub(crate) fn goals(&self) -> Vec<&'static str> {
        self.names(|says| matches!(says, Says::Reachable(_)))
    }

    /// Checks that the model is small enough, and that its clients and liars name existing nodes.
    pub(crate) fn check_size(&self) -> Result<(), ExploreError> {
        let (nodes, clients) = (self.nodes, &self.clients);
        let bad = |why: String| Err(ExploreError::Model(why));
        if !(1..=NODES_MAX).contains(&nodes) {
            return bad(format!("the explorer supports 1 to {NODES_MAX} nodes, not {nodes}"));
        }
        if clients.len() > CLIENTS_MAX {
            return bad(format!(
                "the explorer supports at most {CLIENTS_MAX} clients, not {}",
                clients.len()
            ));
        }
        if clients.iter().any(|script| script.len() > OPERATIONS_MAX) {
            return bad(format!("a client has more than {OPERATIONS_MAX} operations"));
        }
        let asked = clients.iter().flatten().map(|(node, _)| node);
        if let Some(node) = asked.chain(&self.bounds.liars).find(|node| node.0 >= nodes) {
            return bad(format!("unknown node {node}: there are only {nodes} nodes"));
        }
        Ok(())
    }
}

impl<N: Node> fmt::Debug for Model<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Model")
            .field("nodes", &self.nodes)
            .field("clients", &self.clients)
            .field("bounds", &self.bounds)
            .field("properties", &self.properties)
            .finish_non_exhaustive()
    }
}

/// A named condition for the explorer to check.
pub struct Property<N: Node> {
    /// The name shown in findings, such as `one leader per term`.
    pub name: &'static str,
    /// The condition.
    pub says: Says<N>,
}

/// The condition of a property.
pub enum Says<N: Node> {
    /// An invariant for each running node, evaluated once per node state.
    Node(Box<dyn Fn(NodeId, &N, &N::Disk) -> bool + Send + Sync>),
    /// An invariant for each pair of running nodes, evaluated once per pair of states.
    Pair(Box<dyn Fn(&N, &N) -> bool + Send + Sync>),
    /// An invariant for the whole cluster.
    World(Box<dyn Fn(&View<'_, N>) -> bool + Send + Sync>),
    /// A condition that every fair run must eventually satisfy.
    Eventually(Box<dyn Fn(&View<'_, N>) -> bool + Send + Sync>),
    /// In every fair run, whenever the first condition holds, the second must hold then or later.
    LeadsTo(
        Box<dyn Fn(&View<'_, N>) -> bool + Send + Sync>,
        Box<dyn Fn(&View<'_, N>) -> bool + Send + Sync>,
    ),
    /// A condition that at least one reachable state must satisfy.
    Reachable(Box<dyn Fn(&View<'_, N>) -> bool + Send + Sync>),
}

impl<N: Node> Property<N> {
    /// Creates an invariant that every running node must satisfy.
    pub fn node(
        name: &'static str,
        holds: impl Fn(NodeId, &N, &N::Disk) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, says: Says::Node(Box::new(holds)) }
    }

    /// Creates an invariant that every pair of running nodes must satisfy.
    pub fn pair(
        name: &'static str,
        holds: impl Fn(&N, &N) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, says: Says::Pair(Box::new(holds)) }
    }
}

impl<N: Node> Property<N> {
    /// Creates an invariant for the whole cluster.
    pub fn world(
        name: &'static str,
        holds: impl Fn(&View<'_, N>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, says: Says::World(Box::new(holds)) }
    }

    /// Creates a liveness property that every fair run must eventually satisfy.
    pub fn eventually(
        name: &'static str,
        holds: impl Fn(&View<'_, N>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, says: Says::Eventually(Box::new(holds)) }
    }

    /// Creates a liveness property: whenever `when` holds, every fair run must reach a state in
    /// which `then` holds.
    pub fn leads_to(
        name: &'static str,
        when: impl Fn(&View<'_, N>) -> bool + Send + Sync + 'static,
        then: impl Fn(&View<'_, N>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, says: Says::LeadsTo(Box::new(when), Box::new(then)) }
    }

    /// Creates a property that at least one reachable state must satisfy.
    pub fn reachable(
        name: &'static str,
        holds: impl Fn(&View<'_, N>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, says: Says::Reachable(Box::new(holds)) }
    }
}

impl<N: Node> Says<N> {
    /// Whether this is a liveness condition.
    pub(crate) const fn is_live(&self) -> bool {
        matches!(self, Self::Eventually(_) | Self::LeadsTo(..))
    }
}

impl<N: Node> fmt::Debug for Property<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.says {
            Says::Node(_) => "node",
            Says::Pair(_) => "pair",
            Says::World(_) => "world",
            Says::Eventually(_) => "eventually",
            Says::LeadsTo(..) => "leads to",
            Says::Reachable(_) => "reachable",
        };
        write!(f, "{kind} {:?}", self.name)
    }
}

/// A read-only view of the cluster's state, passed to properties.
pub struct View<'a, N: Node> {
    /// The nodes, indexed by ID. A node that is down is `None`.
    pub nodes: Vec<Option<&'a N>>,
    /// Each node's disk.
    pub disks: Vec<&'a N::Disk>,
    /// The messages in flight between nodes, as `(sender, receiver, message)`.
    pub messages: Vec<(NodeId, NodeId, &'a N::Message)>,
    /// The number of responses that each client has received.
    pub answered: Vec<usize>,
}
