//! The reasons why a model cannot be explored.

use std::fmt;

use splitbrain_core::NodeId;

/// The reason why a model cannot be explored. It says nothing about the correctness of the node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ExploreError {
    /// A handler reads a clock, but the bounds have no clocks.
    Clock {
        /// The node.
        node: NodeId,
        /// The handler and its input.
        call: String,
    },
    /// A handler has too many combinations of choices.
    Choices {
        /// The node.
        node: NodeId,
        /// The handler and its input.
        call: String,
    },
    /// The model is too large or contradictory.
    Model(String),
}

impl fmt::Display for ExploreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Clock { node, call } => write!(
                f,
                "{call} of {node} reads a clock; set Bounds::clocks or pass --ticks to bound the \
                 number of clock ticks"
            ),
            Self::Choices { node, call } => {
                write!(
                    f,
                    "{call} of {node} has more than 10,000 random outcomes; reduce the range of \
                     its random choices"
                )
            }
            Self::Model(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for ExploreError {}
