//! The `cart` workload: a replicated shopping cart that behaves as an observed-remove set (OR-Set).
//!
//! Nodes update the cart without coordinating. If one removes milk while another adds it, the
//! correct result depends on which additions the first node had seen, and an ordinary history does
//! not record that. Each addition therefore has an ID, and a removal returns the additions that it
//! removed.
//!
//! The checker is in `cart/judge.rs`. See `versioned_cart.rs` for Dynamo's weaker guarantees.

mod judge;
#[cfg(test)]
mod tests;

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::Api;
use splitbrain_core::workload::{Draw, Spelling, Workload, key_name};

use crate::cart_findings::braced;

/// Clients add items to one cart, remove them, and read the cart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Cart;

/// A single addition of an item. Item 0 with ID 7 is printed as `x:7`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Addition {
    /// The item that was added. A cart can hold several additions of the same item.
    pub item: u64,
    /// A unique ID. IDs say nothing about the order of additions.
    pub id: u64,
}

/// A client's request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Add an item to the cart.
    Add(Addition),
    /// Remove every addition of an item that this node has seen.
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
    /// The addition is in the cart.
    AddOk,
    /// The item is no longer in this node's cart.
    RemoveOk {
        /// The additions that this request removed, in any order.
        removed: Vec<Addition>,
    },
    /// The node's cart.
    ReadOk {
        /// Its additions, in any order.
        cart: Vec<Addition>,
    },
}

impl Api for Cart {
    type Request = Request;
    type Response = Response;
}

impl Workload for Cart {
    const NAME: &'static str = "cart";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("add", |words| match *words {
            [item, id] | [item @ id] => Some(Request::Add(Addition { item, id })),
            _ => None,
        }),
        ("remove", |words| match *words {
            [item] => Some(Request::Remove { item }),
            _ => None,
        }),
        ("read", |words| words.is_empty().then_some(Request::Read)),
    ];

    /// Uses only four items at a time, so that operations conflict. Items are then retired, so that
    /// a later removal does not hide the outcome.
    fn generate(draw: Draw) -> Request {
        let (mut rng, index) = (draw.rng(), u64::from(draw.index));
        let item = (index / 10 + rng.below(4)) % 64;
        match rng.below(8) {
            // Increasing IDs could be used as a clock, which real clients do not provide.
            0..3 => Request::Add(Addition { item, id: index ^ 31 }),
            3..6 => Request::Remove { item },
            _ => Request::Read,
        }
    }

    fn for_key(request: Request, item: u64) -> Request {
        match request {
            Request::Add(addition) => Request::Add(Addition { item, ..addition }),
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
            Request::Add(addition) => format!("add {addition}"),
            Request::Remove { item } => format!("remove {}", key_name(*item)),
            Request::Read => "read".into(),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::AddOk => String::new(),
            Response::RemoveOk { removed: shown } | Response::ReadOk { cart: shown } => {
                braced(shown.iter())
            }
        }
    }
}

impl fmt::Display for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", key_name(self.item), self.id)
    }
}

impl fmt::Debug for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
