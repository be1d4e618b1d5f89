//! Mines valid and invalid test chains, at a difficulty of at most a few thousand hashes.

use crate::hash::Hash256;
use crate::header::{Header, Params, RawHeader};
use crate::oracle::Oracle;
use crate::u256::U256;
use crate::verifier::Verifier as _;

/// The seconds between blocks at which the difficulty stays the same.
pub(crate) const STEADY: i32 = 600;

/// The only thing that is wrong with a header, so that no other check can catch it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Defect {
    UnknownParent,
    SkipsParent,
    TooLittleWork,
    EasierBits,
    HarderBits,
    /// The target is written with a larger size and a smaller mantissa.
    PaddedBits,
    NegativeBits,
    TooShort,
    TooLong,
}

#[derive(Clone)]
pub(crate) struct Chain {
    pub(crate) params: Params,
    pub(crate) raw: Vec<RawHeader>,
    headers: Vec<Header>,
}

impl Defect {
    pub(crate) const ALL: [Self; 9] = [
        Self::UnknownParent,
        Self::SkipsParent,
        Self::TooLittleWork,
        Self::EasierBits,
        Self::HarderBits,
        Self::PaddedBits,
        Self::NegativeBits,
        Self::TooShort,
        Self::TooLong,
    ];
}

impl Chain {
    /// Mines a genesis header. Defects that depend on a parent have no effect.
    pub(crate) fn new(
        interval: u32,
        bits: u32,
        merkle_root: Hash256,
        defect: Option<Defect>,
    ) -> Self {
        let (previous, time) = (Hash256::default(), 1_700_000_000);
        let header = Header { version: 1, previous, merkle_root, time, bits, nonce: 0 };
        let raw = solve(header, defect);
        let params = Params {
            genesis: Hash256::of(&raw),
            interval: interval as usize,
            timespan: (interval - 1) * STEADY.unsigned_abs(),
            max_target: U256::from(0x40) << 248,
        };
        Self { params, raw: vec![raw], headers: vec![header] }
    }

    pub(crate) fn prefix(&self, length: usize) -> Self {
        let (raw, headers) = (self.raw[..length].into(), self.headers[..length].into());
        Self { params: self.params, raw, headers }
    }

    /// Appends a header whose timestamp is `seconds` after the last one.
    pub(crate) fn mine(&mut self, merkle_root: Hash256, seconds: i32, defect: Option<Defect>) {
        let tip = self.headers[self.headers.len() - 1];
        let mut header = Header {
            previous: Hash256::of(&self.raw[self.raw.len() - 1]),
            merkle_root,
            time: tip.time.saturating_add_signed(seconds),
            bits: Oracle::next_bits(&self.params, &self.headers),
            ..tip
        };
        let required = target(&header);
        match defect {
            Some(Defect::UnknownParent) => {
                header.previous.0[usize::from(merkle_root.0[0] % 32)] ^= 1;
            }
            Some(Defect::SkipsParent) => header.previous = tip.previous,
            // The most plausible wrong target is the one from before an adjustment.
            Some(Defect::EasierBits) if target(&tip) > required => header.bits = tip.bits,
            Some(Defect::EasierBits) => header.bits = required.mul_div(3, 2).to_compact(),
            Some(Defect::HarderBits) => header.bits = required.mul_div(2, 3).to_compact(),
            Some(Defect::PaddedBits) => {
                let [size, high, middle, _] = header.bits.to_be_bytes();
                header.bits = u32::from_be_bytes([size + 1, 0, high, middle]);
            }
            _ => {}
        }
        self.raw.push(solve(header, defect));
        self.headers.push(header);
    }
}

fn solve(header: Header, defect: Option<Defect>) -> RawHeader {
    let target = target(&header);
    let wanted = match defect {
        // A near miss also catches code that only counts leading zeros.
        Some(Defect::TooLittleWork) => target + U256::from(1)..=target.mul_div(5, 4),
        _ => U256::ZERO..=target,
    };
    let mut raw = header.encode();
    match defect {
        Some(Defect::NegativeBits) => raw.0[74] |= 0x80,
        Some(Defect::TooShort) => raw.0.truncate(79),
        Some(Defect::TooLong) => raw.0.push(0),
        _ => {}
    }
    let mut nonce = 0_u32;
    while !wanted.contains(&Hash256::of(&raw).to_number()) {
        nonce += 1;
        raw.0[76..79].copy_from_slice(&nonce.to_le_bytes()[..3]);
    }
    raw
}

fn target(header: &Header) -> U256 {
    Oracle::target(header.bits).expect("test chains have valid targets")
}
