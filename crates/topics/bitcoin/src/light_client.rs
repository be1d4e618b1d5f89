//! The `light-client` workload: a wallet counts a payment's confirmations while its peers lie.
//!
//! The chain follows a fixed schedule, so the checker knows the true count at every moment without
//! trusting any node. Seeds vary the requests, the network and the lies.
//!
//! Read `message.rs` first, then `peer.rs`, `world.rs` and `judge.rs`.

mod judge;
mod message;
mod peer;
mod world;

use serde::{Deserialize, Serialize};
use splitbrain_core::Api;
use splitbrain_core::workload::{Draw, Workload};

use crate::hash::Hash256;
use crate::header::{Params, RawHeader};
pub use message::Message;
pub use peer::Peer;
use world::WORLD;

/// Clients ask how many confirmations a transaction has.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LightClient;

/// A client's request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Counts a transaction's confirmations.
    Confirmations {
        /// The transaction's ID.
        txid: Hash256,
    },
}

/// The wallet's response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The result for the valid chain with the most work.
    ConfirmationsOk {
        /// The transaction's block plus all later blocks, or 0 if it is not in the chain.
        count: usize,
    },
}

/// The parameters of the simulated chain.
pub fn params() -> Params {
    WORLD.honest(0).chain.params
}

/// The first header of the simulated chain.
pub fn genesis() -> RawHeader {
    WORLD.honest(0).chain.raw[0].clone()
}

impl Api for LightClient {
    type Request = Request;
    type Response = Response;
}

impl Workload for LightClient {
    const NAME: &'static str = "light-client";
    const NEEDS_GIVEN: bool = true;

    fn generate(draw: Draw) -> Request {
        Request::Confirmations { txid: world::random_payment(&mut draw.rng()) }
    }

    fn last(draw: Draw) -> Option<Request> {
        Some(Self::generate(draw))
    }

    fn is_query(_: &Request) -> bool {
        true
    }

    fn describe_request(Request::Confirmations { txid }: &Request) -> String {
        format!("check {txid:?}")
    }

    fn describe_response(Response::ConfirmationsOk { count }: &Response) -> String {
        count.to_string()
    }
}
