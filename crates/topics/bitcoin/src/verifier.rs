//! The functions that learners write.

use crate::hash::Hash256;
use crate::header::{Header, Params, RawHeader};
use crate::merkle::Proof;
use crate::u256::U256;

/// The checks that a light client performs. Every chain starts at height 0.
pub trait Verifier {
    /// Decodes a header, or returns `None` if it is not exactly 80 bytes long.
    fn decode(bytes: &[u8]) -> Option<Header>;

    /// Expands a compact target, or returns `None` if it is negative, zero or too large.
    fn target(bits: u32) -> Option<U256>;

    /// Returns the `bits` required of the next header. `chain` is not empty and has valid targets.
    fn next_bits(params: &Params, chain: &[Header]) -> u32;

    /// Returns the total work of a chain, or `None` if it is invalid.
    fn chain_work(params: &Params, chain: &[RawHeader]) -> Option<U256>;

    /// Returns the index of the first valid chain with the most work.
    fn best_chain(params: &Params, chains: &[Vec<RawHeader>]) -> Option<usize>;

    /// Returns whether the proof leads from a transaction to this Merkle root.
    fn is_included(txid: Hash256, proof: &Proof, root: Hash256) -> bool;
}
