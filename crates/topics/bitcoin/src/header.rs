//! Block headers and the parameters of a chain.

use std::fmt;
use std::ops::Deref;

use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::u256::U256;

/// The fields of a block header.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Header {
    /// The block format, and flags with which miners signal support for new rules.
    pub version: u32,
    /// The hash of the previous header.
    pub previous: Hash256,
    /// The root of the Merkle tree over the block's transactions.
    pub merkle_root: Hash256,
    /// The miner's clock, in seconds since 1970.
    pub time: u32,
    /// The target in compact form.
    pub bits: u32,
    /// The number that the miner varies to get a different hash.
    pub nonce: u32,
}

/// The unchecked bytes of a header. They may have any length.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RawHeader(pub Vec<u8>);

/// What a client knows about a chain without asking anyone.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Params {
    /// The hash of the header at height 0.
    pub genesis: Hash256,
    /// The number of blocks between difficulty adjustments.
    pub interval: usize,
    /// How long those blocks should take, in seconds.
    pub timespan: u32,
    /// The easiest target allowed.
    pub max_target: U256,
}

impl Header {
    pub(crate) fn encode(&self) -> RawHeader {
        let [version, time, bits, nonce] =
            [self.version, self.time, self.bits, self.nonce].map(u32::to_le_bytes);
        let fields = [&version[..], &self.previous.0, &self.merkle_root.0, &time, &bits, &nonce];
        RawHeader(fields.concat())
    }
}

impl Deref for RawHeader {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for RawHeader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Hash256::of(self).fmt(f)
    }
}
