//! Describes operations in a workload's words.

use super::Workload;
use crate::{Described, End, History, Operation, Outcome};

impl Described {
    /// Describes an operation as text.
    pub fn new<W: Workload>(operation: &Operation<W>) -> Self {
        let (end, answer) = match &operation.outcome {
            Outcome::Ok(response) => (End::Ok, W::describe_response(response)),
            Outcome::Failed { code, text } if text.is_empty() => (End::Failed, code.to_string()),
            Outcome::Failed { text, .. } => (End::Failed, text.clone()),
            Outcome::Unknown => (End::Unknown, String::new()),
        };
        Self {
            process: operation.process,
            node: operation.node,
            request: W::describe_request(&operation.request),
            answer,
            invoked: operation.invoked.at,
            completed: operation.completed.map(|stamp| stamp.at),
            end,
        }
    }

    /// Describes all operations of a history as text.
    pub fn all<W: Workload>(history: &History<W>) -> Vec<Self> {
        history.operations.iter().map(Self::new).collect()
    }
}
