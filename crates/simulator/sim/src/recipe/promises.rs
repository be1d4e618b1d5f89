//! Promises: what a node must do or survive beyond the answers to its clients.
//!
//! PROBLEM     Tickets can be unique without any election, and a chain needs no check among honest
//!             nodes. An assertion or a lie in the node's own file does not help: its author can
//!             remove it.
//! IDEA        A node declares its [`Tolerance`]. An exercise puts each [`Duty`] into the recipe.
//!             The simulator tests both.
//! READ NEXT   ../run/world/mandates.rs, ../run/hosted/forger.rs

use serde::{Deserialize, Serialize};
use splitbrain_core::{
    DiskLoss, Fault, FaultKind, Injection, Moment, NodeId, SharedSort, Target, Time, ms,
};

use crate::Recipe;
use crate::recipe::stream;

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
    /// A node survives a crash after any write of a compaction, and any threshold for it: the
    /// parameter `entries`.
    CompactSafely,
    /// A node does not go back behind a term that it has synced, and a leader ignores older terms.
    /// The terms are read from the messages.
    KeepTerms,
    /// No client asks anything, not even at the end: the nodes need only elect a leader.
    OnlyElect,
}

/// One in so many clusters with an election begins with its partition.
const DIVIDED_EVERY: u64 = 8;

impl Recipe {
    /// Returns the same recipe with these duties.
    #[must_use]
    pub fn with_duties(mut self, duties: &[Duty]) -> Self {
        self.duties = duties.into();
        // Any early message could pass for a vote, unless a node is cut off from the start.
        if duties.contains(&Duty::BeElected)
            && !duties.contains(&Duty::OnlyElect)
            && self.seed % DIVIDED_EVERY == DIVIDED_EVERY - 1
            && let Some(first) =
                self.faults.iter().position(|it| it.fault.kind() == FaultKind::Partition)
        {
            self.faults[first].at = Time::ZERO;
            self.faults[..=first].rotate_right(1);
        }
        if duties.contains(&Duty::OnlyElect) {
            self.operations.clear();
            self.health_check.clear();
        }
        let is_rough = self.config.faults.contains(&FaultKind::Crash) && !self.is_under_load();
        if duties.contains(&Duty::CompactSafely) && is_rough {
            self.aim_at_compactions();
        }
        self
    }

    /// Draws a small threshold for most clusters. In a third of all, each node crashes in its next
    /// compaction, again and again: see `World::sync`.
    fn aim_at_compactions(&mut self) {
        const THRESHOLD: &str = "entries";
        const QUICK_SYNC: u64 = 5_000_000;
        let rng = &mut self.key().derive(stream::PARAMETERS).derive(0).rng();
        let is_set = self.deployment.iter().any(|it| it.parameters.contains_key(THRESHOLD));
        if rng.below(3) > 0 && !is_set {
            let threshold = *rng.pick(&[1, 2, 3, 5, 8, 13]);
            // Each compaction takes a sync. So many would overload a slow disk, in any design.
            if self.config.sync.usual() <= QUICK_SYNC {
                self.parameters.insert(THRESHOLD.into(), threshold);
            }
        }
        if rng.below(3) > 0 {
            return;
        }
        self.faults.retain(|it| it.fault.kind() != FaultKind::Crash);
        let mut at = Time::ZERO + ms(rng.between(100, 600));
        while at < Time::ZERO + self.config.duration {
            let lasts = ms(rng.between(200, 500));
            for target in NodeId::all(self.config.nodes).map(Target::Node) {
                let disk = DiskLoss::KeepPrefix(u32::try_from(rng.below(60)).unwrap_or(0));
                let fault = Fault::Crash { target, moment: Moment::Unsynced, disk };
                self.faults.push(Injection { at, lasts, fault });
            }
            at += lasts + ms(rng.between(500, 1_000));
        }
        self.faults.shared_sort_by_key(|it| it.at);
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
