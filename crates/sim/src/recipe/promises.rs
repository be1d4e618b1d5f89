//! Promises: what a node must do or survive beyond the answers to its clients.
//!
//! PROBLEM     Tickets can be unique without any election, and a chain needs no check among honest
//!             nodes. An assertion or a lie in the node's own file does not help: its author can
//!             remove it.
//! IDEA        A node declares its [`Tolerance`]. An exercise puts each [`Duty`] into the recipe.
//!             The simulator tests both.
//! READ NEXT   ../run/world/mandates.rs, ../run/hosted/forger.rs

use serde::{Deserialize, Serialize};
use splitbrain_core::{FaultKind, Time};

use crate::Recipe;

/// Something that a node must do, although its workload does not require it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Duty {
    /// A node serves no client before it has heard from a majority.
    BeElected,
    /// A ledger survives liars whose blocks the simulator forges. Its messages must be encoded.
    CheckBlocks,
    /// The cluster answers while a minority is down for ever, as in some mixed clusters.
    OutliveMinority,
}

/// One in so many clusters with an election begins with its partition.
const DIVIDED_EVERY: u64 = 8;

impl Recipe {
    /// Returns the same recipe with these duties.
    #[doc(hidden)]
    #[must_use]
    pub fn with_duties(mut self, duties: &[Duty]) -> Self {
        self.duties = duties.into();
        // Any early message could pass for a vote, unless a node is cut off from the start.
        if duties.contains(&Duty::BeElected)
            && self.seed % DIVIDED_EVERY == DIVIDED_EVERY - 1
            && let Some(first) =
                self.faults.iter().position(|it| it.fault.kind() == FaultKind::Partition)
        {
            self.faults[first].at = Time::ZERO;
            self.faults[..=first].rotate_right(1);
        }
        self
    }
}

/// What a program promises beyond correctness. A correct program need not keep these promises, so
/// they are checked only for programs that make them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Tolerance {
    /// The program answers every request while a minority of the nodes is down forever.
    pub minority_gone: bool,
    /// The program repairs a damaged disk with the help of the other nodes.
    pub damaged_disk: bool,
    /// A node that leads, and can reach the others, stays the leader. Its role is `leader` or
    /// `primary`.
    pub steady_leader: bool,
    /// The program replaces old requests by snapshots, so that a long history slows nothing down.
    pub long_history: bool,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn only_elections_begin_in_a_partition_and_a_file_keeps_the_duty() {
        let config = Config { faults: [FaultKind::Partition].into(), ..Config::standard() };
        let plain = Recipe::draw("x", "unique-ids", config, 7);
        assert_eq!(plain.clone().with_duties(&[]), plain);
        assert!(!plain.to_json().contains("duties"));
        let elected = plain.with_duties(&[Duty::BeElected]);
        assert_eq!(elected.faults[0].at, Time::ZERO);
        assert_eq!(Recipe::from_json(&elected.to_json()), Ok(elected));
    }
}
