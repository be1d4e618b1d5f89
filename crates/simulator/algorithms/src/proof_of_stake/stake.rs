//! The validator set, its stakes, and proposer selection.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;
use splitbrain_core::workload::ledger;

/// The stakes of the first four nodes. Any other node has the default stake.
const STAKES: [u64; 4] = [9, 8, 7, 6];
const DEFAULT_STAKE: u64 = 8;
/// This node splits its stake among many validators. Identities are free, which is why votes must
/// be weighted by stake.
const SYBIL_NODE: u16 = 3;

/// A validator, whose votes are backed by a deposit. A node may run several.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Validator(pub u16);

impl fmt::Debug for Validator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}", self.0 + 1)
    }
}

/// The validator set, with each validator's node and stake.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Stakes(Vec<(NodeId, u64)>);

impl Stakes {
    /// The validators of a cluster. In a cluster of 3f + 1 nodes, any f of them have less than a
    /// third of the stake.
    pub fn new(nodes: u16) -> Self {
        let mut validators = Vec::new();
        for node in NodeId::all(nodes) {
            let stake = STAKES.get(node.index()).copied().unwrap_or(DEFAULT_STAKE);
            if node.0 == SYBIL_NODE {
                validators.extend((0..stake).map(|_| (node, 1)));
            } else {
                validators.push((node, stake));
            }
        }
        Self(validators)
    }

    /// The node that signs for a validator.
    pub fn node(&self, validator: Validator) -> Option<NodeId> {
        self.0.get(usize::from(validator.0)).map(|(node, _)| *node)
    }

    /// All validators.
    pub fn all(&self) -> impl Iterator<Item = Validator> {
        (0..).zip(&self.0).map(|(id, _)| Validator(id))
    }

    /// Returns the validators that a node runs.
    pub fn of(&self, node: NodeId) -> impl Iterator<Item = Validator> {
        (0..)
            .zip(&self.0)
            .filter(move |(_, (owner, _))| *owner == node)
            .map(|(id, _)| Validator(id))
    }

    /// Returns the combined stake of these validators.
    pub fn sum<'a>(&self, validators: impl Iterator<Item = &'a Validator>) -> u64 {
        validators.filter_map(|id| self.0.get(usize::from(id.0))).map(|(_, stake)| stake).sum()
    }

    /// The stake of all validators.
    pub fn total(&self) -> u64 {
        self.0.iter().map(|(_, stake)| stake).sum()
    }

    /// Whether these validators have at least two thirds of the stake [casper §2].
    pub fn are_enough<'a>(&self, validators: impl Iterator<Item = &'a Validator>) -> bool {
        3 * self.sum(validators) >= 2 * self.total()
    }

    /// Returns the validator that may propose a block in this slot (rule 1).
    pub fn proposer(&self, slot: u64) -> Validator {
        let mut coin = ledger::hash(&slot) % self.total().max(1);
        for (validator, (_, stake)) in (0..).zip(&self.0) {
            if coin < *stake {
                return Validator(validator);
            }
            coin -= stake;
        }
        Validator(0)
    }
}
