//! A row of the diagram as text: the unit in which a reader steps through a run.

use splitbrain_core::{EventId, NodeId, Time};

/// One row of the diagram, and its description.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Frame {
    /// The row.
    pub row: String,
    /// What happens, in a sentence. Safe to print.
    pub sentence: String,
    /// The line of code that sent the message, `file:line`.
    pub source: Option<String>,
    /// Whether the event is one of the few that decide the run, as in the story.
    pub is_decisive: bool,
}

/// One row of the diagram, with everything that a reader may ask about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunStep {
    /// The row, and its description.
    pub frame: Frame,
    /// The event of the row.
    pub event: EventId,
    /// The whole message with its fields, and in a second line the changes of the node's state.
    /// The message is left out if the row and its description already contain everything. Safe to
    /// print.
    pub says: String,
    /// The nodes that take part, each with the time of its part: for a message, first the sender
    /// and then the receiver, if the message arrived.
    pub nodes: Vec<(NodeId, Time)>,
}
