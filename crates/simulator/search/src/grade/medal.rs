//! The three medals, and their states.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A medal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Medal {
    /// The node survives the clusters of the exercise.
    Correct,
    /// The node's costs stay within the limits.
    Efficient,
    /// The node passes the proofs: it survives many more clusters and, where that is possible,
    /// every run of a small cluster.
    Proven,
}

impl Medal {
    /// All medals, in the order in which they are won.
    pub const ALL: [Self; 3] = [Self::Correct, Self::Efficient, Self::Proven];
}

impl fmt::Display for Medal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Correct => "correct",
            Self::Efficient => "efficient",
            Self::Proven => "proven",
        })
    }
}

/// The state of a medal for a node; the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// The node has won the medal.
    Won,
    /// The node was not tested for the medal, or not to the end.
    Open,
    /// The node was tested for the medal and did not win it.
    Missed,
}
