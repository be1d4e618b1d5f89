//! The grow-only set (G-Set), and the two-phase set (2P-Set), which supports permanent removal.
//!
//! A set that merges by union cannot simply delete an element, because the next merge would bring
//! it back. A 2P-Set therefore records removals in a second grow-only set. An element is present if
//! it has been added and not removed [shapiro2011 §3.3.2].
//!
//! # Rules
//!
//! 1. An element can be removed only if it is present.
//! 2. Removal is permanent on every replica.
//!
//! # Limitations
//!
//! A removed element can never be added again, and its *tombstone* is kept forever. `or_set.rs` has
//! neither problem.
//!
//! Next, read `dotted.rs`.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Join;

/// A set that only grows [shapiro2011 §3.3.1].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct GSet<T: Ord> {
    elements: BTreeSet<T>,
}

impl<T: Ord> Default for GSet<T> {
    fn default() -> Self {
        Self { elements: BTreeSet::new() }
    }
}

impl<T: Ord> GSet<T> {
    /// Adds an element.
    pub fn insert(&mut self, element: T) {
        self.elements.insert(element);
    }

    /// Whether the element is in the set.
    pub fn contains(&self, element: &T) -> bool {
        self.elements.contains(element)
    }

    /// The elements, in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.elements.iter()
    }
}

impl<T: Ord> FromIterator<T> for GSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Self {
        Self { elements: elements.into_iter().collect() }
    }
}

impl<T: Ord + Clone> Join for GSet<T> {
    fn join(&mut self, other: &Self) {
        self.elements.extend(other.elements.iter().cloned());
    }
}

/// A set from which elements can be removed once, and not added again [shapiro2011 §3.3.2].
///
/// ```
/// # use splitbrain_algorithms::crdt::{Join, set::TwoPhaseSet};
/// let mut one = TwoPhaseSet::default();
/// one.insert("a");
/// let other = one.clone();
/// one.remove(&"a");
/// one.join(&other); // a replica that missed the removal does not undo it
/// one.insert("a"); // a later insert does not undo it either
/// assert!(!one.contains(&"a"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TwoPhaseSet<T: Ord> {
    added: GSet<T>,
    removed: GSet<T>,
}

impl<T: Ord> Default for TwoPhaseSet<T> {
    fn default() -> Self {
        Self { added: GSet::default(), removed: GSet::default() }
    }
}

impl<T: Ord + Clone> TwoPhaseSet<T> {
    /// Adds an element, unless it was ever removed.
    pub fn insert(&mut self, element: T) {
        self.added.insert(element);
    }

    /// Removes an element if it is present.
    pub fn remove(&mut self, element: &T) {
        if self.contains(element) {
            self.removed.insert(element.clone()); // rule 1
        }
    }

    /// Whether the element is in the set.
    pub fn contains(&self, element: &T) -> bool {
        self.added.contains(element) && !self.removed.contains(element) // rule 2
    }

    /// The elements, in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.added.iter().filter(|element| !self.removed.contains(element))
    }
}

impl<T: Ord + Clone> Join for TwoPhaseSet<T> {
    fn join(&mut self, other: &Self) {
        self.added.join(&other.added);
        self.removed.join(&other.removed);
    }
}
