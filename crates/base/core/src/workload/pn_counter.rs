//! `pn-counter`: a counter that supports increments and decrements.

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload};
use crate::Api;

/// Clients add to a counter and read it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PnCounter;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Add to the counter.
    Add {
        /// The amount, which may be negative.
        delta: i64,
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
    /// The sum of all updates that this node has seen.
    ReadOk {
        /// The sum.
        value: i64,
    },
}

impl Api for PnCounter {
    type Request = Request;
    type Response = Response;
}

impl Workload for PnCounter {
    const NAME: &'static str = "pn-counter";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("add", |words| match *words {
            [delta] => Some(Request::Add { delta: i64::try_from(delta).ok()? }),
            _ => None,
        }),
        ("subtract", |words| match *words {
            [delta] => Some(Request::Add { delta: -i64::try_from(delta).ok()? }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// Half of the operations are reads, chosen at random.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        if rng.below(2) == 0 {
            Request::Add { delta: i64::try_from(rng.below(10)).unwrap_or(0) - 5 }
        } else {
            Request::Read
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
