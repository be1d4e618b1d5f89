//! `g-set`: a grow-only set.

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload, list, list_or_null, scattered};
use crate::Api;

/// Clients add elements and read the set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct GSet;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Add an element.
    Add {
        /// The element, which is unique within a run.
        element: u64,
    },
    /// Read the set.
    Read,
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The element is in the set.
    AddOk,
    /// The whole set.
    ReadOk {
        /// The elements, in any order.
        #[serde(deserialize_with = "list_or_null")]
        value: Vec<u64>,
    },
}

impl Api for GSet {
    type Request = Request;
    type Response = Response;
}

impl Workload for GSet {
    const NAME: &'static str = "g-set";
    const SHOWS_ALL: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("add", |words| match *words {
            [element] => Some(Request::Add { element }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// Generates reads and adds with equal probability. Each element is its operation index.
    fn generate(draw: Draw) -> Request {
        if draw.rng().below(2) == 0 {
            Request::Add { element: u64::from(draw.index) }
        } else {
            Request::Read
        }
    }

    fn scattered(request: Request) -> Request {
        match request {
            Request::Add { element } => Request::Add { element: scattered(element) },
            Request::Read => request,
        }
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Read)
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Read)
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Add { element } => format!("add {element}"),
            Request::Read => "read".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::AddOk => String::new(),
            Response::ReadOk { value } => list(value),
        }
    }

    fn accesses(operation: &crate::Operation<Self>) -> Vec<(u64, super::Access)> {
        match (&operation.request, operation.response()) {
            (Request::Add { element }, _) => vec![(0, super::Access::Adds(*element))],
            (_, Some(Response::ReadOk { value })) => vec![(0, super::Access::Lists(value.clone()))],
            _ => Vec::new(),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Add { element }, _) => vec![Fact::Adds(*element)],
            (_, Some(Response::ReadOk { value })) => Fact::of_elements(value.iter().copied()),
            _ => Vec::new(),
        }
    }
}
