//! Proof of stake: a ledger in which two thirds of the stake can finalize a block.
//!
//! With proof of work, a payment is never final, because a chain with more work can always replace
//! it. Giving each node a vote does not help, since one person can run a thousand nodes.
//!
//! Proof of stake counts money instead of nodes. A *validator* deposits coins, and its votes are
//! weighted by that *stake*. Finalizing a block takes a two-thirds supermajority, and any two
//! supermajorities share a third of the stake. Conflicting blocks can therefore be finalized only
//! if a third of the stake votes for both. The signed votes identify those validators, so their
//! deposits can be *slashed* [casper §2.1].
//!
//! # Rules
//!
//! 1. Time is divided into slots. In each slot, one validator may propose a block, and it is chosen
//!    in proportion to its stake.
//! 2. Every few blocks, there is a *checkpoint*. Validators vote for a link from the last justified
//!    checkpoint (the *source*) to a later one (the *target*). A supermajority link *justifies* its
//!    target [casper §2].
//! 3. A justified checkpoint is *finalized* once a supermajority link leads from it to the very
//!    next checkpoint [casper §2].
//! 4. A validator must not vote twice for the same height, or cast a vote that surrounds another of
//!    its votes. Any such pair of votes is evidence for slashing [casper §2].
//! 5. Nodes follow the longest chain that contains the highest justified checkpoint [casper §2.2],
//!    and never revert a finalized checkpoint [casper §4.1].
//! 6. A payment is confirmed once its block is finalized, and is never reversed after that.
//! 7. A validator persists its votes before sending them, so that a restart cannot make it vote
//!    twice.
//!
//! # Cost and limitations
//!
//! A block takes n - 1 messages and a checkpoint takes n². Each also takes one disk sync on every
//! node.
//!
//! The validator set and the stakes are fixed, so no deposit is actually slashed, and the paper's
//! rules for joining and leaving are not implemented. If more than a third of the stake goes
//! offline permanently, finalization stops. Clocks must be accurate to within one slot. Payments
//! are unsigned, because these nodes never try to steal coins.
//!
//! In a real network, proposers must not be predictable far in advance, so Ethereum selects them
//! with randomness that the validators generate together. It also aggregates thousands of
//! signatures into one with BLS (see the `blst` crate).
//!
//! Read `signature.rs` first, followed by `stake.rs`, `block.rs`, `finality.rs`, `validator.rs` and
//! `lies.rs` in `proof_of_stake/`.

mod block;
mod finality;
mod stake;

mod lies;
mod validator;

pub use block::{Block, BlockId, Checkpoint, Link, SPACING, Tree, Vote};
pub use finality::Finality;
pub use stake::{Stakes, Validator};
pub use validator::{Message, ProofOfStake, Record, Timer};
