//! Block headers: the checks that let a Bitcoin wallet verify what its server reports.
//| //!
//| //! Read README.md in this directory first. There are six TODOs.

use splitbrain_bitcoin::{Hash256, Header, Params, Proof, RawHeader, U256, Verifier};

struct Bitcoin;

impl Verifier for Bitcoin {
    //<
    fn decode(bytes: &[u8]) -> Option<Header> {
        if bytes.len() != 80 {
            return None;
        }
        let number = |at: usize| bytes[at..].first_chunk().copied().map(u32::from_le_bytes);
        let hash = |at: usize| bytes[at..].first_chunk().copied().map(Hash256);
        Some(Header {
            version: number(0)?,
            previous: hash(4)?,
            merkle_root: hash(36)?,
            time: number(68)?,
            bits: number(72)?,
            nonce: number(76)?,
        })
    }

    fn target(bits: u32) -> Option<U256> {
        let (size, mantissa) = (bits >> 24, U256::from(bits & 0x7f_ffff));
        let is_negative = bits & 0x80_0000 != 0;
        let target = match size {
            ..3 => mantissa >> (8 * (3 - size)),
            _ if mantissa.bit_len() + 8 * (size - 3) > 256 => return None,
            _ => mantissa << (8 * (size - 3)),
        };
        (!is_negative && target != U256::ZERO).then_some(target)
    }

    fn next_bits(params: &Params, chain: &[Header]) -> u32 {
        let last = chain[chain.len() - 1];
        if !chain.len().is_multiple_of(params.interval) {
            return last.bits;
        }
        let first = chain[chain.len() - params.interval];
        let elapsed = last.time.saturating_sub(first.time);
        let elapsed = elapsed.clamp(params.timespan / 4, params.timespan * 4);
        let target = Self::target(last.bits).expect("the chain has valid targets");
        target.mul_div(elapsed, params.timespan).min(params.max_target).to_compact()
    }

    fn chain_work(params: &Params, chain: &[RawHeader]) -> Option<U256> {
        let (mut headers, mut tip, mut work) = (Vec::new(), None, U256::ZERO);
        for raw in chain {
            let (header, hash) = (Self::decode(raw)?, Hash256::of(raw));
            let is_valid_link = match tip {
                None => hash == params.genesis,
                Some(tip) if header.previous != tip => false,
                Some(_) => header.bits == Self::next_bits(params, &headers),
            };
            let target = Self::target(header.bits)?;
            if !is_valid_link || U256::from_le_bytes(hash.0) > target {
                return None;
            }
            work += target.work();
            tip = Some(hash);
            headers.push(header);
        }
        tip.and(Some(work))
    }

    fn best_chain(params: &Params, chains: &[Vec<RawHeader>]) -> Option<usize> {
        let (mut best, mut most_work) = (None, None);
        for (index, chain) in chains.iter().enumerate() {
            let work = Self::chain_work(params, chain);
            // `None` is less than any `Some`, so an invalid chain never wins.
            if work > most_work {
                (best, most_work) = (Some(index), work);
            }
        }
        best
    }

    fn is_included(txid: Hash256, proof: &Proof, root: Hash256) -> bool {
        let (mut hash, mut position) = (txid, proof.position);
        for sibling in &proof.siblings {
            let pair = if position & 1 == 0 { [hash.0, sibling.0] } else { [sibling.0, hash.0] };
            hash = Hash256::of(&pair.concat());
            position /= 2;
        }
        hash == root && position == 0
    }
    //>
    //| fn decode(_bytes: &[u8]) -> Option<Header> {
    //|     // TODO 1: read the six fields.
    //|     None
    //| }
    //|
    //| fn target(_bits: u32) -> Option<U256> {
    //|     // TODO 2: shift the mantissa into place.
    //|     None
    //| }
    //|
    //| fn next_bits(_params: &Params, _chain: &[Header]) -> u32 {
    //|     // TODO 3: repeat or adjust the last header's bits.
    //|     0
    //| }
    //|
    //| fn chain_work(_params: &Params, _chain: &[RawHeader]) -> Option<U256> {
    //|     // TODO 4: check each header, and add up the work.
    //|     None
    //| }
    //|
    //| fn best_chain(_params: &Params, _chains: &[Vec<RawHeader>]) -> Option<usize> {
    //|     // TODO 5: compare the valid chains.
    //|     None
    //| }
    //|
    //| fn is_included(_txid: Hash256, _proof: &Proof, _root: Hash256) -> bool {
    //|     // TODO 6: hash your way up to the root.
    //|     false
    //| }
}

fn main() -> std::process::ExitCode {
    splitbrain_bitcoin::block_headers::exercise::<Bitcoin>()
}
