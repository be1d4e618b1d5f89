//! Names of the interchangeable nodes of a model. They have no effect on a search.
//!
//! CAVEATS     Programs that name them still compile and get the same verdicts. The search visits
//!             every state, whatever its nodes are called.

use std::marker::PhantomData;

use splitbrain_core::{Node, NodeId, Request, RequestId, Response};

/// Interchangeable nodes, and functions that rename everything a node knows. This has no effect.
pub struct Symmetry<N: Node> {
    /// The interchangeable nodes.
    pub alike: Vec<NodeId>,
    /// Renames a node's state.
    pub node: fn(&N, &Renaming) -> N,
    /// Renames the content of a disk.
    pub disk: fn(&N::Disk, &Renaming) -> N::Disk,
    /// Renames a message.
    pub message: fn(&N::Message, &Renaming) -> N::Message,
    /// Renames a timer.
    pub timer: fn(&N::Timer, &Renaming) -> N::Timer,
    /// Renames a request.
    pub request: fn(&Request<N>, &Renaming) -> Request<N>,
    /// Renames a response.
    pub response: fn(&Response<N>, &Renaming) -> Response<N>,
    /// Renames the subject and the value that nodes [agree](splitbrain_core::Context::agree) on;
    /// the first argument is the name.
    pub claim: fn(&'static str, u64, u64, &Renaming) -> (u64, u64),
    /// The value from [`Symmetry::of`].
    pub with: Renamer<N>,
}

/// A part of [`Symmetry`].
pub struct Renamer<N: Node>(PhantomData<fn(&N)>);

/// The maximum number of interchangeable nodes.
pub const ALIKE_MAX: usize = 5;

impl<N: Node> Symmetry<N> {
    /// A symmetry of these nodes, in which no value contains a node's name or the id of a request.
    pub fn of(alike: impl Into<Vec<NodeId>>) -> Self {
        Self {
            alike: alike.into(),
            node: |node, _| node.clone(),
            disk: |disk, _| disk.clone(),
            message: |message, _| message.clone(),
            timer: |timer, _| timer.clone(),
            request: |request, _| request.clone(),
            response: |response, _| response.clone(),
            claim: |_, subject, value, _| (subject, value),
            with: Renamer(PhantomData),
        }
    }
}

/// New names for nodes and clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Renaming {
    nodes: Vec<NodeId>,
    clients: Vec<u32>,
}

impl Renaming {
    /// A renaming from the new name of each node, and of each client counted from 0.
    pub const fn new(nodes: Vec<NodeId>, clients: Vec<u32>) -> Self {
        Self { nodes, clients }
    }

    /// The new name of a node.
    pub fn node(&self, node: NodeId) -> NodeId {
        self.nodes.get(node.index()).copied().unwrap_or(node)
    }

    /// The new id of a request.
    pub fn request(&self, request: RequestId) -> RequestId {
        let client = self.clients.get(request.client as usize).copied();
        RequestId { client: client.unwrap_or(request.client), ..request }
    }
}
