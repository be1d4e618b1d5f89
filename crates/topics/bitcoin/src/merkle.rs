//! Merkle proofs, as a full node builds them.

use serde::{Deserialize, Serialize};

use crate::hash::Hash256;

/// The path from a transaction to the Merkle root of its block.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Proof {
    /// The transaction's index in the block.
    pub position: u32,
    /// The other hash at each level, starting at the bottom.
    pub siblings: Vec<Hash256>,
}

impl Proof {
    /// Returns the proof for one of a block's transactions, and the block's Merkle root.
    ///
    /// # Panics
    /// If `position` is out of bounds.
    pub fn build(txids: &[Hash256], position: u32) -> (Self, Hash256) {
        let (mut level, mut index, mut siblings) = (txids.to_vec(), position as usize, Vec::new());
        assert!(index < level.len(), "the block has no transaction {position}");
        while level.len() > 1 {
            if level.len() % 2 == 1 {
                level.push(level[level.len() - 1]);
            }
            siblings.push(level[index ^ 1]);
            level = level.chunks(2).map(|pair| Hash256::of_pair(pair[0], pair[1])).collect();
            index /= 2;
        }
        (Self { position, siblings }, level[0])
    }
}
