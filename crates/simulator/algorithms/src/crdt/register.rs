//! A last-writer-wins register, in which every replica picks the same winner among concurrent
//! writes.
//!
//! Each write has a unique timestamp, and the value with the highest timestamp wins
//! [shapiro2011 §3.2.1]. Lamport timestamps respect causality, so a write always replaces any value
//! that its writer has read.
//!
//! # Rules
//!
//! 1. A write's timestamp is higher than that of the value it replaces.
//! 2. Ties are broken by node ID, so every replica resolves them the same way.
//!
//! # Limitations
//!
//! When two writes are concurrent, one is silently lost. With wall-clock timestamps, a write could
//! even lose to an earlier one that its writer had seen. To keep every concurrent write, use
//! [`MvRegister`](super::dotted::MvRegister) and merge its values.
//!
//! Next, read `set.rs`.

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::lamport::Stamp;
use splitbrain_core::NodeId;

use super::Join;

/// A value and the timestamp at which it was written. The register is initially empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LwwRegister<T> {
    held: Option<(Stamp, T)>,
}

impl<T> Default for LwwRegister<T> {
    fn default() -> Self {
        Self { held: None }
    }
}

impl<T> LwwRegister<T> {
    /// Returns the value, or `None` if the register has never been written.
    pub fn get(&self) -> Option<&T> {
        self.held.as_ref().map(|(_, value)| value)
    }

    /// Writes a value on behalf of `node`.
    pub fn set(&mut self, node: NodeId, value: T) {
        let time = self.held.as_ref().map_or(0, |(stamp, _)| stamp.time) + 1; // rule 1
        self.held = Some((Stamp { time, node }, value));
    }
}

impl<T: Clone + Eq> Join for LwwRegister<T> {
    fn join(&mut self, other: &Self) {
        let stamp = |register: &Self| register.held.as_ref().map(|(stamp, _)| *stamp);
        if stamp(other) > stamp(self) {
            self.held.clone_from(&other.held); // rule 2
        }
    }
}
