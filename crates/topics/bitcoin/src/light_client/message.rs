//! The messages between a wallet and its peers.

use serde::{Deserialize, Serialize};

use crate::hash::Hash256;
use crate::header::RawHeader;
use crate::merkle::Proof;

/// A wallet's query or a peer's response. Any part of a response may be false.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    /// Asks for the headers that the wallet is missing.
    GetHeaders {
        /// Hashes of headers that the wallet has, newest first.
        locator: Vec<Hash256>,
    },
    /// The peer's chain after the first locator hash that is in it, or else after the genesis.
    Headers {
        /// The headers, oldest first.
        headers: Vec<RawHeader>,
    },
    /// Asks for a transaction's Merkle proof.
    GetProof {
        /// The transaction's ID.
        txid: Hash256,
    },
    /// The transaction is in the peer's chain.
    Found {
        /// The transaction's ID.
        txid: Hash256,
        /// The hash of its block's header.
        block: Hash256,
        /// The path to that header's Merkle root.
        proof: Proof,
    },
    /// The transaction is not in the peer's chain.
    NotFound {
        /// The transaction's ID.
        txid: Hash256,
    },
}
