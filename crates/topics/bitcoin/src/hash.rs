//! Bitcoin's double SHA-256 and its hex notation.

use std::cell::Cell;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::u256::U256;

thread_local! {
    static HASH_COUNT: Cell<u64> = const { Cell::new(0) };
}

/// A hash, in the byte order of SHA-256 and of headers. As in block explorers, its text form has
/// the bytes in reverse.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Hash256(pub [u8; 32]);

impl Hash256 {
    /// Applies SHA-256 twice.
    pub fn of(bytes: &[u8]) -> Self {
        HASH_COUNT.set(HASH_COUNT.get() + 1);
        Self(Sha256::digest(Sha256::digest(bytes)).into())
    }

    pub(crate) fn of_pair(left: Self, right: Self) -> Self {
        Self::of([left.0, right.0].as_flattened())
    }

    pub(crate) fn to_number(self) -> U256 {
        U256::from_le_bytes(self.0)
    }
}

impl FromStr for Hash256 {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bytes = hex::decode(text).ok().and_then(|bytes| bytes.try_into().ok());
        let mut hash = Self(bytes.ok_or("a hash must have 64 hex digits")?);
        hash.0.reverse();
        Ok(hash)
    }
}

impl TryFrom<String> for Hash256 {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Hash256> for String {
    fn from(hash: Hash256) -> Self {
        hash.to_string()
    }
}

impl fmt::Display for Hash256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.to_number())
    }
}

impl fmt::Debug for Hash256 {
    /// Writes the last six digits, because the first digits of a block hash are zeros.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:02x}{:02x}{:02x}", self.0[2], self.0[1], self.0[0])
    }
}

/// Returns the function's result and the number of hashes that it computed.
pub(crate) fn count_hashes<T>(function: impl FnOnce() -> T) -> (T, u64) {
    let before = HASH_COUNT.get();
    (function(), HASH_COUNT.get() - before)
}
