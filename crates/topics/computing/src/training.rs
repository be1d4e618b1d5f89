//! The `training` workload: workers and parameter servers train a spam filter in synchronous steps.
//!
//! Training hides bugs, because the loss still falls if a gradient is applied twice. This workload
//! uses integer arithmetic, so the order of a sum does not matter, and the weights must exactly
//! match those computed on one machine. Each value also records which node and step produced it, so
//! a call that combines the wrong values fails immediately.
//!
//! No node can train alone. A [`Shard`] holds one server's rows, a [`Replica`] holds one worker's
//! examples, and neither can be sent in a message.
//!
//! Read `model.rs` first, then `values.rs`, `shard.rs`, `replica.rs` and `judge.rs`.

mod judge;
mod model;
mod numbers;
mod plan;
mod replica;
mod shard;
#[cfg(test)]
mod tests;
mod values;

use serde::{Deserialize, Serialize};
use splitbrain_core::Api;
use splitbrain_core::workload::{Draw, Spelling, Workload};

pub use replica::Replica;
pub use shard::{Rows, Shard};
pub use values::{Checksum, Chunk, Gradient, Inputs, Product};

/// The `worker` and `server` nodes begin training at startup, and clients query their weights.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Training;

/// A client's request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Report the current weights.
    Read,
    /// Report the weights after the final step has been applied.
    Finish,
}

/// A node's response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The response to either request.
    Weights {
        /// The checksum of this node's shard or replica.
        checksum: Checksum,
    },
}

impl Api for Training {
    type Request = Request;
    type Response = Response;
}

impl Workload for Training {
    const NAME: &'static str = "training";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("read", |words| words.is_empty().then_some(Request::Read)),
        ("finish", |words| words.is_empty().then_some(Request::Finish)),
    ];

    fn generate(_: Draw) -> Request {
        Request::Read
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Finish)
    }

    fn is_query(_: &Request) -> bool {
        true
    }

    fn describe_request(request: &Request) -> String {
        format!("{request:?}").to_lowercase()
    }

    fn describe_response(Response::Weights { checksum }: &Response) -> String {
        format!("{checksum:?}")
    }
}
