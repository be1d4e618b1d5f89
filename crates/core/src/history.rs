//! The history of a run: the requests and answers of all clients. Judges see only the history.

use serde::{Deserialize, Serialize};

use crate::{Api, ErrorCode, NodeId, ProcessId, Time};

/// The moment of an invocation or a completion, in two forms. The position in the order of all
/// invocations and completions decides which of two moments came first. The true time is for
/// people.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Stamp {
    /// The position in the order. No two stamps of a history have the same position.
    pub order: u32,
    /// The true time, in nanoseconds.
    #[serde(rename = "at_ns")]
    pub at: Time,
}

/// The outcome of an operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome<Response> {
    /// The operation happened, with this response.
    Ok(Response),
    /// The operation did not happen and never will.
    Failed {
        /// The error code from the node.
        code: ErrorCode,
        /// The error text from the node.
        text: String,
    },
    /// The operation may have happened, may still happen, or may never happen. The client timed
    /// out, got an indefinite error, or the run ended first.
    Unknown,
}

/// One operation of one client.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(
    serialize = "A::Request: Serialize, A::Response: Serialize",
    deserialize = "A::Request: Deserialize<'de>, A::Response: Deserialize<'de>"
))]
pub struct Operation<A: Api> {
    /// The client process that sent the request. A process has one open operation at a time.
    pub process: ProcessId,
    /// The node that the request was sent to.
    pub node: NodeId,
    /// The request.
    pub request: A::Request,
    /// The moment at which the client sent the request.
    pub invoked: Stamp,
    /// The moment at which the client got an answer or gave up. `None` if the run ended first.
    pub completed: Option<Stamp>,
    /// The outcome.
    pub outcome: Outcome<A::Response>,
    /// Whether the operation belongs to the last phase: the client sent it after all faults had
    /// ended and the cluster had had time to settle.
    pub last: bool,
}

impl<A: Api> Operation<A> {
    /// The response, if the operation succeeded.
    pub const fn response(&self) -> Option<&A::Response> {
        match &self.outcome {
            Outcome::Ok(response) => Some(response),
            Outcome::Failed { .. } | Outcome::Unknown => None,
        }
    }

    /// The kind of the outcome.
    pub const fn end(&self) -> End {
        match &self.outcome {
            Outcome::Ok(_) => End::Ok,
            Outcome::Failed { .. } => End::Failed,
            Outcome::Unknown => End::Unknown,
        }
    }

    /// Whether this operation ended before `other` began.
    pub fn precedes(&self, other: &Self) -> bool {
        self.completed.is_some_and(|end| end.order < other.invoked.order)
    }
}

/// All operations of a run, in the order of their invocations.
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

/// An operation as text, for stories and diagrams. Its type is the same for all workloads.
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
    /// The true time at which the client got an answer or gave up.
    #[serde(rename = "completed_ns")]
    pub completed: Option<Time>,
    /// The kind of the outcome.
    pub end: End,
}

/// The kind of an operation's outcome.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    /// The operation happened.
    Ok,
    /// The operation did not happen.
    Failed,
    /// It is unknown whether the operation happened.
    Unknown,
}
