//! Distributed transactions: either every participant applies a transaction, or none does.
//!
//! When data is sharded, a transaction may involve several nodes. Any of them may reject it, crash
//! or stop responding partway through.
//!
//! Once a participant has voted yes, it can no longer decide on its own. These protocols differ in
//! who decides instead, and in what other transactions can see in the meantime:
//!
//! - *Two-phase commit* holds its locks until the coordinator decides. Its variants differ in what
//!   the coordinator is allowed to forget.
//! - *Three-phase commit* does not wait, but is unsafe if an unresponsive node is still running.
//! - A *saga* takes no locks, and undoes its completed steps if a later one fails.
//!
//! Start with `two_phase_commit.rs`, which runs a single transaction so that the explorer can check
//! it. Then read `shard.rs`, `presumed_abort.rs`, `presumed_commit.rs`, `three_phase_commit.rs` and
//! `saga.rs`.

pub mod presumed_abort;
pub mod presumed_commit;
pub mod saga;
pub mod shard;
pub mod three_phase_commit;

pub use presumed_abort::PresumedAbort;
pub use presumed_commit::PresumedCommit;
pub use saga::Saga;
pub use shard::{Shard, Txn, parts, whole};
pub use three_phase_commit::ThreePhaseCommit;
