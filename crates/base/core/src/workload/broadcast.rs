//! `broadcast`: a message that one node accepts must reach all nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Topology, Workload, list, list_or_null, scattered};
use crate::{Api, NodeId};

/// Clients broadcast messages through any node, and read the messages that a node has received.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Broadcast;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Suggests which neighbours each node should forward messages to. A node receives this request
    /// every time it starts, and is free to ignore the suggestion.
    Topology {
        /// The neighbours of every node.
        topology: BTreeMap<NodeId, Vec<NodeId>>,
    },
    /// Send a message to all nodes.
    Broadcast {
        /// The message, which is unique within a run.
        message: u64,
    },
    /// Read all messages that this node has received.
    Read,
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// Acknowledges the topology.
    TopologyOk,
    /// Acknowledges the broadcast. The message must now eventually reach every node.
    BroadcastOk,
    /// All messages that this node has received.
    ReadOk {
        /// The messages, in any order.
        #[serde(deserialize_with = "list_or_null")]
        messages: Vec<u64>,
    },
}

impl Api for Broadcast {
    type Request = Request;
    type Response = Response;
}

impl Workload for Broadcast {
    const NAME: &'static str = "broadcast";
    const SHOWS_ALL: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("broadcast", |words| match *words {
            [message] => Some(Request::Broadcast { message }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    fn setup(_: NodeId, node_count: u16, topology: Topology) -> Option<Request> {
        Some(Request::Topology { topology: topology.map(node_count) })
    }

    /// Generates reads and broadcasts with equal probability. Each message is its operation index.
    fn generate(draw: Draw) -> Request {
        if draw.rng().below(2) == 0 {
            Request::Broadcast { message: u64::from(draw.index) }
        } else {
            Request::Read
        }
    }

    fn scattered(request: Request) -> Request {
        match request {
            Request::Broadcast { message } => Request::Broadcast { message: scattered(message) },
            Request::Topology { .. } | Request::Read => request,
        }
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Read)
    }

    fn is_query(request: &Request) -> bool {
        !matches!(request, Request::Broadcast { .. })
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Topology { .. } => "topology".into(),
            Request::Broadcast { message } => format!("broadcast {message}"),
            Request::Read => "read".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::TopologyOk | Response::BroadcastOk => String::new(),
            Response::ReadOk { messages } => list(messages),
        }
    }

    fn accesses(operation: &crate::Operation<Self>) -> Vec<(u64, super::Access)> {
        match (&operation.request, operation.response()) {
            (Request::Broadcast { message }, _) => vec![(0, super::Access::Adds(*message))],
            (_, Some(Response::ReadOk { messages })) => {
                vec![(0, super::Access::Lists(messages.clone()))]
            }
            _ => Vec::new(),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Broadcast { message }, _) => vec![Fact::Adds(*message)],
            (_, Some(Response::ReadOk { messages })) => Fact::of_elements(messages.iter().copied()),
            _ => Vec::new(),
        }
    }
}
