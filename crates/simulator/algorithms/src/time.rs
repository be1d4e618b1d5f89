//! Logical clocks, event ordering and clock synchronization.
//!
//! Physical clocks never agree exactly and can jump at any time, so programs that order events by
//! wall-clock time can lose updates. Logical clocks use counters to track causality instead. A
//! Lamport clock orders causes before their effects, a vector clock also detects concurrent events,
//! and a matrix clock tracks what every node knows. Physical time is still useful, as long as
//! correctness does not depend on it.
//!
//! Read `lamport.rs`, `conversation.rs`, `mutual_exclusion.rs`, `vector.rs`, `dotted.rs`,
//! `matrix.rs`, `hybrid.rs`, `hybrid_ids.rs`, `offset.rs` and `snapshot.rs` next.

pub mod conversation;
pub mod dotted;
pub mod hybrid;
pub mod hybrid_ids;
pub mod lamport;
pub mod matrix;
pub mod mutual_exclusion;
pub mod offset;
pub mod snapshot;
pub mod vector;

pub use conversation::Conversation;
pub use hybrid_ids::HybridIds;
pub use mutual_exclusion::MutualExclusion;
pub use snapshot::Snapshot;
