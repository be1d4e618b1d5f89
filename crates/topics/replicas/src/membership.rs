//! The `membership` workload: each node maintains a list of the nodes that are up.
//!
//! Responses alone cannot show whether a list is correct, because all nodes might agree that a
//! healthy node is dead. The checker therefore compares each list with the faults that were
//! injected. Updates take time to spread, so either response is accepted for a while after a fault.
//! The rules are:
//!
//! 1. A node that has been down for [`DEADLINE`] must not appear in any list.
//! 2. A node that has been healthy for that long, or since the start, must appear in every list. A
//!    [`SHORT_PAUSE`] or a single bad link does not justify removing it.
//! 3. A healthy node must respond, and must list itself.
//!
//! Only the simulator records faults, so other engines check only that a node lists itself. The
//! checker knows neither the network's normal latency nor the cluster size, which it infers from
//! the highest node that was queried, listed or stopped. To detect nodes that do not exist, set a
//! limit on `highest-listed`.
//!
//! Read `truth.rs` first, then `judge.rs`.

#[cfg(test)]
mod first_probe;
mod judge;
#[cfg(test)]
mod tests;
mod truth;

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::{Draw, Spelling, Workload};
use splitbrain_core::{Api, NodeId, ms};

/// The protocol period, or time between a node's probes. The other durations assume this value.
pub const PERIOD: Duration = ms(200);
/// How soon every node must detect a crash or a recovery.
pub const DEADLINE: Duration = ms(6_000);
/// The longest pause that must not get a node removed from any list.
pub const SHORT_PAUSE: Duration = ms(600);

/// Clients ask a node which nodes are up.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Membership;

/// A client's request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Which nodes are up?
    Members,
}

/// A node's response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The node's membership list.
    MembersOk {
        /// Every node that it has not declared dead, including itself, in any order.
        members: Vec<NodeId>,
    },
}

impl Api for Membership {
    type Request = Request;
    type Response = Response;
}

impl Workload for Membership {
    const NAME: &'static str = "membership";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] =
        &[("members", |numbers| numbers.is_empty().then_some(Request::Members))];

    fn generate(_: Draw) -> Request {
        Request::Members
    }

    fn last(_: Draw) -> Option<Request> {
        Some(Request::Members)
    }

    fn is_query(_: &Request) -> bool {
        true
    }

    fn describe_request(_: &Request) -> String {
        "members".into()
    }

    /// Prints three or more consecutive nodes as a range, so that gaps stand out: `{n1-n6 n8}`.
    fn describe_response(Response::MembersOk { members }: &Response) -> String {
        let mut sorted = members.clone();
        sorted.sort_unstable();
        let mut words = Vec::new();
        for range in sorted.chunk_by(|one, next| one.index() + 1 == next.index()) {
            match range {
                [first, _, .., last] => words.push(format!("{first}-{last}")),
                few => words.extend(few.iter().map(NodeId::to_string)),
            }
        }
        format!("{{{}}}", words.join(" "))
    }
}
