//! Membership: failure detectors, and a member list that spreads by gossip.
//!
//! From the outside, a crashed node looks the same as one that is slow or partitioned. The cluster
//! still has to decide which nodes to wait for.
//!
//! A *failure detector* therefore only suspects nodes. It may be wrong, and must be able to change
//! its mind [cachin2011 §2.6]. It has two goals, either of which is easy to meet alone: eventually
//! suspect every crashed node (*completeness*), and never suspect a live one (*accuracy*).
//!
//! Read `detector.rs` and then `swim.rs`. For decisions that need more than a suspicion, see
//! `lease.rs`.

pub mod detector;
pub mod swim;

pub use swim::Swim;
