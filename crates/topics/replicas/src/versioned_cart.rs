//! The `versioned-cart` workload: a shopping cart stored as one value, with Dynamo's guarantees.
//!
//! Dynamo merges concurrent versions of a cart by taking their union. It never loses an addition,
//! but a removed item can reappear [decandia2007 §4.4]. If the checker always allowed that, a store
//! could ignore removals entirely. So, as in Dynamo's API, each response includes a context with
//! the versions that the request saw. This tells the checker which versions are concurrent.
//!
//! The checker is in `versioned_cart/judge.rs`.

mod judge;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::{Draw, Spelling, Workload};
use splitbrain_core::{Api, NodeId};

use crate::cart_findings::braced;

/// Clients add items to one cart, remove them, and read the cart. Each change writes a version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct VersionedCart;

/// A version's ID, printed as `n1#3`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Version {
    /// The node that wrote this version.
    pub node: NodeId,
    /// Each node numbers its versions from 1, without gaps.
    pub number: u64,
}

/// The state that a request saw before making its own change.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Found {
    /// The union of all siblings, which are the versions that have not been superseded.
    pub items: BTreeSet<u64>,
    /// A version vector that covers the siblings and their ancestors, with each node's latest
    /// version.
    pub context: Vec<Version>,
}

/// A client's request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Write a version with this item.
    Add {
        /// The item.
        item: u64,
    },
    /// Write a version without this item.
    Remove {
        /// The item.
        item: u64,
    },
    /// Read the cart.
    Read,
}

/// A node's response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The addition or the removal is stored.
    WriteOk {
        /// What the new version replaces.
        found: Found,
        /// The new version.
        version: Version,
    },
    /// The cart.
    ReadOk {
        /// Its items and versions.
        found: Found,
    },
}

impl Api for VersionedCart {
    type Request = Request;
    type Response = Response;
}

impl Workload for VersionedCart {
    const NAME: &'static str = "versioned-cart";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("add", |words| match *words {
            [item] => Some(Request::Add { item }),
            _ => None,
        }),
        ("remove", |words| match *words {
            [item] => Some(Request::Remove { item }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// Six items are in use at a time, and each gets about four requests before it goes out of use.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        let item = (u64::from(draw.index) / 4 + rng.below(6)) % 128;
        match rng.below(10) {
            0..3 => Request::Add { item },
            3..5 => Request::Remove { item },
            _ => Request::Read,
        }
    }

    fn for_key(request: Request, item: u64) -> Request {
        match request {
            Request::Add { .. } => Request::Add { item },
            Request::Remove { .. } => Request::Remove { item },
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
            Request::Add { item } => format!("add {item}"),
            Request::Remove { item } => format!("remove {item}"),
            Request::Read => "read".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::WriteOk { version, .. } => format!("version {version}"),
            Response::ReadOk { found } => {
                format!("{} at {}", braced(found.items.iter()), braced(found.context.iter()))
            }
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.node, self.number)
    }
}
