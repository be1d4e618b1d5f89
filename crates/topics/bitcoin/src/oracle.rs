//! The results that the grader expects. `demos/libraries/tests/bitcoin.rs` compares them with the
//! `bitcoin` crate.

use std::array;

use crate::hash::Hash256;
use crate::header::{Header, Params, RawHeader};
use crate::merkle::Proof;
use crate::u256::U256;
use crate::verifier::Verifier;

/// The grader's own verifier.
pub struct Oracle;

impl Verifier for Oracle {
    fn decode(bytes: &[u8]) -> Option<Header> {
        let bytes: &[u8; 80] = bytes.try_into().ok()?;
        let [version, time, bits, nonce] =
            [0, 68, 72, 76].map(|at| u32::from_le_bytes(array::from_fn(|i| bytes[at + i])));
        let [previous, merkle_root] = [4, 36].map(|at| Hash256(array::from_fn(|i| bytes[at + i])));
        Some(Header { version, previous, merkle_root, time, bits, nonce })
    }

    fn target(bits: u32) -> Option<U256> {
        let [mantissa @ .., size] = bits.to_le_bytes();
        let mut bytes = [0; 32];
        for (at, byte) in (usize::from(size)..).zip(mantissa) {
            if at >= 3 && byte != 0 {
                *bytes.get_mut(at - 3)? = byte;
            }
        }
        (mantissa[2] < 0x80 && bytes != [0; 32]).then(|| U256::from_le_bytes(bytes))
    }

    fn next_bits(params: &Params, chain: &[Header]) -> u32 {
        let period = chain.chunks(params.interval).next_back().expect("the chain is not empty");
        let (first, last) = (period[0], period[period.len() - 1]);
        if period.len() < params.interval {
            return last.bits;
        }
        let elapsed = last.time.saturating_sub(first.time);
        let elapsed = elapsed.clamp(params.timespan / 4, params.timespan * 4);
        let target = Self::target(last.bits).expect("the chain has valid targets");
        target.mul_div(elapsed, params.timespan).min(params.max_target).to_compact()
    }

    fn chain_work(params: &Params, chain: &[RawHeader]) -> Option<U256> {
        validate(params, chain).ok()
    }

    fn best_chain(params: &Params, chains: &[Vec<RawHeader>]) -> Option<usize> {
        let work = Vec::from_iter(chains.iter().map(|chain| Self::chain_work(params, chain)));
        let most = *work.iter().flatten().max()?;
        work.iter().position(|work| *work == Some(most))
    }

    fn is_included(txid: Hash256, proof: &Proof, root: Hash256) -> bool {
        climb(txid, proof) == (root, 0)
    }
}

/// Returns a chain's work, or the reason why it is invalid.
pub(crate) fn validate(params: &Params, chain: &[RawHeader]) -> Result<U256, String> {
    if chain.first().is_none_or(|first| Hash256::of(first) != params.genesis) {
        return Err("it does not start with the genesis header".into());
    }
    let (mut headers, mut work) = (Vec::new(), U256::ZERO);
    for (height, raw) in chain.iter().enumerate() {
        let Some(header) = Oracle::decode(raw) else {
            return Err(format!("header {height} has {} bytes", raw.len()));
        };
        if height > 0 {
            let (bits, required) = (header.bits, Oracle::next_bits(params, &headers));
            if header.previous != Hash256::of(&chain[height - 1]) {
                return Err(format!("header {height} does not link to header {}", height - 1));
            } else if bits != required {
                return Err(format!("header {height} has bits {bits:#x}, not {required:#x}"));
            }
        }
        match Oracle::target(header.bits) {
            Some(target) if Hash256::of(raw).to_number() <= target => work += target.work(),
            None => return Err(format!("header {height} has an invalid target")),
            _ => return Err(format!("the hash of header {height} is above its target")),
        }
        headers.push(header);
    }
    Ok(work)
}

/// Returns the hash that a proof leads to, and what remains of its position.
pub(crate) fn climb(txid: Hash256, proof: &Proof) -> (Hash256, u32) {
    proof.siblings.iter().fold((txid, proof.position), |(hash, position), &sibling| {
        let (left, right) = if position % 2 == 0 { (hash, sibling) } else { (sibling, hash) };
        (Hash256::of_pair(left, right), position / 2)
    })
}
