//! CRDTs: replicated data types that converge despite concurrent updates.
//!
//! Any node may write at any time, even during a partition. Afterwards, all replicas must end up
//! with the same value without needlessly losing writes.
//!
//! The states of a CRDT form a *join semilattice*, which means that any two states have a least
//! upper bound, called their join. Every update moves a state up the lattice, and replicas merge
//! states by joining them. Replicas that have received the same updates then have the same state,
//! regardless of ordering or duplication [shapiro2011 §2.3]. The hard part is to find a lattice in
//! which operations like removing an element or inserting text move the state up.
//!
//! # Rules
//!
//! 1. The join is associative, commutative and idempotent.
//! 2. Every update moves the state up the lattice.
//!
//! `paper_tests/crdt.rs` checks both properties on reachable states of every type in this module.
//!
//! # Limitations
//!
//! Replicas are only eventually consistent. A CRDT cannot enforce an invariant that requires
//! rejecting operations, such as never overdrawing an account or double-booking a seat.
//!
//! Read `register.rs`, `set.rs`, `dotted.rs`, `or_set.rs`, `text.rs` and `delta_counter.rs`, in
//! that order. For simpler examples, see `g_set.rs`, `g_counter.rs` and `pn_counter.rs`.

pub mod delta_counter;
pub mod dotted;
pub mod or_set;
pub mod register;
pub mod set;
pub mod text;

pub use delta_counter::DeltaCounter;
pub use or_set::OrSetNode;

/// A state that can be joined with another.
pub trait Join: Clone + Eq {
    /// Merges `other` into this state: the result is the least state that includes both.
    fn join(&mut self, other: &Self);

    /// Whether this state includes all of `other`.
    ///
    /// ```
    /// # use splitbrain_algorithms::crdt::{Join, set::GSet};
    /// let (mut one, two) = (GSet::default(), GSet::from_iter([1, 2]));
    /// one.insert(1);
    /// assert!(two.includes(&one) && !one.includes(&two));
    /// ```
    fn includes(&self, other: &Self) -> bool {
        let mut joined = self.clone();
        joined.join(other);
        joined == *self
    }
}
