//! The history of a run: every client request and its outcome. Checkers see only the history.

use serde::{Deserialize, Serialize};

use crate::{Api, ErrorCode, NodeId, ProcessId, Time};

/// When an operation was invoked or completed. Use `order` to decide which of two stamps came
/// first, and `at` for display.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Stamp {
    /// The position among all invocations and completions, unique within a history.
    pub order: u32,
    /// The true time, in nanoseconds.
    #[serde(rename = "at_ns")]
    pub at: Time,
}

/// The outcome of an operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome<Response> {
    /// The operation succeeded with this response.
    Ok(Response),
    /// The operation did not take effect and never will.
    Failed {
        /// The error code from the node.
        code: ErrorCode,
        /// The error message from the node.
        text: String,
    },
    /// The operation may have taken effect, may do so later, or may never do so. Either the client
    /// timed out or received an indefinite error, or the run ended first.
    Unknown,
}

/// A client request and its outcome.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(
    serialize = "A::Request: Serialize, A::Response: Serialize",
    deserialize = "A::Request: Deserialize<'de>, A::Response: Deserialize<'de>"
))]
pub struct Operation<A: Api> {
    /// The client process that sent the request. A process has at most one operation in flight.
    pub process: ProcessId,
    /// The node that the request was sent to.
    pub node: NodeId,
    /// The request.
    pub request: A::Request,
    /// When the client sent the request.
    pub invoked: Stamp,
    /// When the client received a response or gave up, or `None` if the run ended first.
    pub completed: Option<Stamp>,
    /// The outcome.
    pub outcome: Outcome<A::Response>,
    /// Whether the request was sent in the final phase, after all faults had ended and the cluster
    /// had been given time to recover.
    pub last: bool,
}

impl<A: Api> Operation<A> {
    /// Returns the response, if the operation succeeded.
    pub const fn response(&self) -> Option<&A::Response> {
        match &self.outcome {
            Outcome::Ok(response) => Some(response),
            Outcome::Failed { .. } | Outcome::Unknown => None,
        }
    }

    /// Returns whether the operation succeeded, failed or has an unknown outcome.
    pub const fn end(&self) -> End {
        match &self.outcome {
            Outcome::Ok(_) => End::Ok,
            Outcome::Failed { .. } => End::Failed,
            Outcome::Unknown => End::Unknown,
        }
    }

    /// Returns whether this operation completed before `other` was invoked.
    pub fn precedes(&self, other: &Self) -> bool {
        self.completed.is_some_and(|end| end.order < other.invoked.order)
    }
}

/// All client operations in a run, in invocation order.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(
    serialize = "A::Request: Serialize, A::Response: Serialize",
    deserialize = "A::Request: Deserialize<'de>, A::Response: Deserialize<'de>"
))]
pub struct History<A: Api> {
    /// The operations.
    pub operations: Vec<Operation<A>>,
}

impl<A: Api> Default for History<A> {
    fn default() -> Self {
        Self { operations: Vec::new() }
    }
}

/// A workload-independent description of an operation, for failure timelines and diagrams.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Described {
    /// The client process that sent the request.
    pub process: ProcessId,
    /// The node that the request was sent to.
    pub node: NodeId,
    /// The request, such as `write x=7`.
    pub request: String,
    /// The response, such as `7`, or the reason for the failure. It may be empty.
    pub answer: String,
    /// The true time at which the client sent the request.
    #[serde(rename = "invoked_ns")]
    pub invoked: Time,
    /// The true time at which the client received a response or gave up.
    #[serde(rename = "completed_ns")]
    pub completed: Option<Time>,
    /// How the operation ended.
    pub end: End,
}

/// How an operation ended: an [`Outcome`] without its data.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    /// The operation took effect.
    Ok,
    /// The operation did not take effect.
    Failed,
    /// The operation may or may not have taken effect.
    Unknown,
}
