//! Leader election without voting, in which the node with the highest ID wins.
//!
//! Some tasks should run on only one node. When that node fails, another must take over, and
//! everyone must learn which one. Since nodes already have unique IDs, an election only needs to
//! find the highest ID that is still up.
//!
//! # Limitations
//!
//! Failure detection is unreliable and these algorithms use no quorum, so two nodes can be leader
//! at once. The task in these examples remains correct if that happens. If yours does not, see
//! `raft/election.rs`.
//!
//! Start with `bully.rs`, which detects failures with timeouts. Then read `ring.rs`, which assumes
//! that nodes never fail and can elect a leader with as few as n messages.

pub mod bully;
pub mod ring;

pub use bully::Bully;
pub use ring::Ring;
