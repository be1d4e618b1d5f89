//! Details of operations for the sentences of findings: the client, the node and the times.
//!
//! PROBLEM     A run of splitbrain records the node and the time of each operation. A file from
//!             another tool may have neither, and its values may be texts instead of numbers.
//! IDEA        Judges decide only by numbers and by the order of events. The sentences of findings
//!             get everything else from this trait. Unknown details are omitted.
//! READ NEXT   set_full.rs → object/recorded.rs

use splitbrain_core::workload::Workload;
use splitbrain_core::{History, ProcessId, Time};

/// Details of the operations of a history. An operation is given by its index in the history.
pub trait Details {
    /// The process that sent the request.
    fn process(&self, operation: usize) -> ProcessId;

    /// The node that received the request, if it is known.
    fn node(&self, operation: usize) -> Option<String>;

    /// The time of the request, if it is known.
    fn invoked(&self, operation: usize) -> Option<Time>;

    /// The time of the end, if it is known.
    fn completed(&self, operation: usize) -> Option<Time>;

    /// The text of the value with this number.
    fn value(&self, number: u64) -> String {
        number.to_string()
    }

    /// ` on n3`.
    fn on(&self, operation: usize) -> String {
        self.node(operation).map_or_else(String::new, |node| format!(" on {node}"))
    }

    /// ` at 5ms`, with the time of the request.
    fn at_begin(&self, operation: usize) -> String {
        self.invoked(operation).map_or_else(String::new, |time| format!(" at {time}"))
    }

    /// ` at 5ms`, with the time of the end.
    fn at_end(&self, operation: usize) -> String {
        self.completed(operation).map_or_else(String::new, |time| format!(" at {time}"))
    }
}

impl<W: Workload> Details for History<W> {
    fn process(&self, operation: usize) -> ProcessId {
        self.operations[operation].process
    }

    fn node(&self, operation: usize) -> Option<String> {
        Some(self.operations[operation].node.to_string())
    }

    fn invoked(&self, operation: usize) -> Option<Time> {
        Some(self.operations[operation].invoked.at)
    }

    fn completed(&self, operation: usize) -> Option<Time> {
        let operation = &self.operations[operation];
        Some(operation.completed.unwrap_or(operation.invoked).at)
    }
}
