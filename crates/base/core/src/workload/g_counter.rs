//! `g-counter`: a grow-only counter.

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload};
use crate::Api;

/// Clients add to a counter and read it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct GCounter;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Add to the counter.
    Add {
        /// The amount to add, which may be zero.
        delta: u64,
    },
    /// Read the counter.
    Read,
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The amount was added.
    AddOk,
    /// The sum of all increments that this node has seen.
    ReadOk {
        /// The sum.
        value: u64,
    },
}

impl Api for GCounter {
    type Request = Request;
    type Response = Response;
}

impl Workload for GCounter {
    const NAME: &'static str = "g-counter";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("add", |words| match *words {
            [delta] => Some(Request::Add { delta }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// Half of the operations are reads, chosen at random.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        if rng.below(2) == 0 { Request::Add { delta: rng.below(5) } } else { Request::Read }
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Read)
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Read)
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Add { delta } => format!("add {delta}"),
            Request::Read => "read".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::AddOk => String::new(),
            Response::ReadOk { value } => value.to_string(),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Add { delta }, _) => vec![Fact::Counts((*delta).into())],
            (_, Some(Response::ReadOk { value })) => vec![Fact::SeesCount((*value).into())],
            _ => Vec::new(),
        }
    }
}
