//! `membership`: each node keeps a list of the nodes that are up.
//!
//! PROBLEM     The answers alone do not show whether a list is right: all nodes may agree that a
//!             healthy node is dead.
//! IDEA        The judge compares each list with the faults that have really happened. News needs
//!             time, so after each fault, both answers are right for a while.
//! RULES       1. A node that has been down for [`DEADLINE`] is in no list.
//!             2. A node that has worked for as long, or since the start, is in every list. A
//!                [`SHORT_PAUSE`] or one bad link is no reason to remove it.
//!             3. A node that works answers, and lists itself.
//! CAVEATS     Only the simulator knows the faults; elsewhere, only the end of rule 3 is checked.
//!             The judge does not know the usual latency of the network, nor the number of
//!             nodes: it takes the highest node that was asked, listed or stopped. A limit on the
//!             remark `highest-listed` finds a node that does not exist.
//! READ NEXT   membership/truth.rs → membership/judge.rs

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

/// The time between two probes of a node, for which the other times are chosen.
pub const PERIOD: Duration = ms(200);
/// The time in which all nodes must learn of a crash, or of a return.
pub const DEADLINE: Duration = ms(6_000);
/// The longest pause after which a node must still be in every list.
pub const SHORT_PAUSE: Duration = ms(600);

/// Clients ask a node which nodes are up.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Membership;

/// A request of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Which nodes are up?
    Members,
}

/// A response of a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The node's list.
    MembersOk {
        /// All nodes that it has not declared dead, with itself, in any order.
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

    /// Three or more neighbours are a range, so that a gap stands out: `{n1-n6 n8}`.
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
