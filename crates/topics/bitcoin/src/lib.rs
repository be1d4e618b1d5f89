//! Types, checkers and lying peers for the Bitcoin light client exercises.
//!
//! A light client checks that a payment happened without downloading any blocks. It follows the
//! chain of 80-byte headers with the most work, and asks untrusted peers for a Merkle proof.
//!
//! Start with [`Verifier`], which learners implement. [`block_headers`] grades it, [`pasted`] reads
//! proofs from block explorers, and [`light_client`] provides the simulated peers.
//!
//! This is teaching code. It does not check timestamps, block versions or transactions.

pub mod block_headers;
mod command;
mod hash;
mod header;
pub mod light_client;
#[doc(hidden)] // for the comparison with the `bitcoin` crate
pub mod mainnet;
mod merkle;
mod mining;
#[doc(hidden)] // for the same comparison
pub mod oracle;
pub mod pasted;
mod u256;
mod verifier;

pub use hash::Hash256;
pub use header::{Header, Params, RawHeader};
pub use merkle::Proof;
pub use u256::U256;
pub use verifier::Verifier;
