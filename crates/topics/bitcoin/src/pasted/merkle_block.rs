//! Converts the partial Merkle tree of BIP 37, which `gettxoutproof` prints, into plain proofs.
//!
//! The tree is stored depth first, with one flag per node. A set flag means that the node is, or
//! leads to, a matched transaction. Leaves and unflagged nodes each consume a hash.

use super::Claim;
use crate::hash::Hash256;
use crate::header::RawHeader;
use crate::merkle::Proof;

const TRUNCATED: &str = "the proof is truncated";
/// The maximum block weight divided by the minimum transaction weight.
const MAX_TRANSACTIONS: u32 = 4_000_000 / 240;

struct Tree<'a> {
    leaves: u32,
    hashes: &'a [[u8; 32]],
    flags: &'a [u8],
    flags_used: usize,
    matches: Vec<(Hash256, Proof)>,
}

pub(super) fn parse(bytes: &[u8]) -> Result<Claim, String> {
    let (header, rest) = bytes.split_at_checked(80).ok_or(TRUNCATED)?;
    let (leaves, rest) = rest.split_first_chunk().ok_or(TRUNCATED)?;
    let leaves = u32::from_le_bytes(*leaves);
    if !(1..=MAX_TRANSACTIONS).contains(&leaves) {
        return Err(format!("the hex is not a proof: a block cannot have {leaves} transactions"));
    }
    let (hashes, rest) = split_list(rest, 32).ok_or(TRUNCATED)?;
    let (flags, rest) = split_list(rest, 1).ok_or(TRUNCATED)?;
    let hashes = hashes.as_chunks().0;
    let mut tree = Tree { leaves, hashes, flags, flags_used: 0, matches: Vec::new() };
    tree.visit(leaves.next_power_of_two().ilog2(), 0)?;
    if !rest.is_empty() || !tree.hashes.is_empty() || tree.flags_used.div_ceil(8) < flags.len() {
        return Err("there is extra data after the proof".into());
    } else if tree.matches.is_empty() {
        return Err("the proof contains no transaction".into());
    }
    Ok(Claim { header: RawHeader(header.into()), transactions: tree.matches })
}

/// Splits off a length-prefixed list. No valid list needs the prefixes longer than three bytes.
fn split_list(bytes: &[u8], item_size: usize) -> Option<(&[u8], &[u8])> {
    let (count, rest) = match bytes {
        [count @ ..0xfd, rest @ ..] => (u16::from(*count), rest),
        [0xfd, low, high, rest @ ..] => (u16::from_le_bytes([*low, *high]), rest),
        _ => return None,
    };
    rest.split_at_checked(usize::from(count) * item_size)
}

impl Tree<'_> {
    /// Returns a node's hash, and extends the proofs of the matches below it.
    fn visit(&mut self, height: u32, position: u32) -> Result<Hash256, &'static str> {
        let byte = self.flags.get(self.flags_used / 8).ok_or(TRUNCATED)?;
        let is_flagged = byte >> (self.flags_used % 8) & 1 == 1;
        self.flags_used += 1;
        if height == 0 || !is_flagged {
            let hash = Hash256(*self.hashes.split_off_first().ok_or(TRUNCATED)?);
            if is_flagged {
                self.matches.push((hash, Proof { position, siblings: Vec::new() }));
            }
            return Ok(hash);
        }
        let start = self.matches.len();
        let left = self.visit(height - 1, 2 * position)?;
        let middle = self.matches.len();
        let has_right = (2 * position + 1) << (height - 1) < self.leaves;
        let right = if has_right { self.visit(height - 1, 2 * position + 1)? } else { left };
        if has_right && left == right {
            return Err("the proof repeats a transaction");
        }
        for (index, (_, proof)) in self.matches.iter_mut().enumerate().skip(start) {
            proof.siblings.push(if index < middle { right } else { left });
        }
        Ok(Hash256::of_pair(left, right))
    }
}
