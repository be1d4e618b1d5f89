//! Dot stores: a single type that implements the OR-Set, OR-Map and multi-value register.
//!
//! A removed element must not reappear when we merge a stale replica, but it must reappear if it is
//! added again. A tombstone for the element cannot distinguish the two cases, and can never be
//! garbage collected.
//!
//! Instead, each add is tagged with a *dot*, which consists of a node ID and that node's counter. A
//! remove deletes only the dots that it has observed. If a replica's version vector includes a dot
//! that its store does not, the dot must have been removed, so no tombstones are needed (Bieniusa
//! et al. 2012).
//!
//! # Rules
//!
//! 1. Every add gets a new dot. The store must be persisted, because a node that lost its counter
//!    would reuse dots.
//! 2. A remove deletes only the dots that it has observed, so a concurrent add wins.
//! 3. A join keeps a dot if both sides have it, or if one side has it and the other has never seen
//!    it.
//!
//! # Cost and limitations
//!
//! The metadata is one counter for each node that has ever added an element, and one dot per
//! element. An element that two nodes add concurrently has two dots until it is written again.
//!
//! Each node's dots must be observed in order and without gaps. Exchanging full states guarantees
//! this, but sending deltas that may be lost does not.
//!
//! Next, read `or_set.rs`. `time/dotted.rs` applies the same idea to a single key.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::dotted::{Dot, pairs};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::NodeId;

use super::Join;

/// A map in which each value is tagged with the dot of the write that created it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(bound(
    serialize = "K: Serialize, V: Serialize",
    deserialize = "K: Deserialize<'de> + Ord, V: Deserialize<'de>"
))]
pub struct Dotted<K: Ord, V> {
    /// The values by key and dot. They are serialized as pairs, because the keys are not strings.
    #[serde(with = "pairs")]
    entries: BTreeMap<(K, Dot), V>,
    /// All dots that this replica has seen.
    seen: VectorClock,
}

/// A set from which elements can be removed and to which they can be added again
/// [shapiro2011 §3.3.5].
///
/// ```
/// # use splitbrain_algorithms::crdt::{Join, dotted::OrSet};
/// # use splitbrain_core::NodeId;
/// let mut one = OrSet::default();
/// one.put(NodeId(0), "milk", ());
/// let mut other = one.clone();
/// one.remove(&"milk");
/// other.put(NodeId(1), "milk", ()); // at the same time, another node adds it
/// one.join(&other);
/// assert!(one.contains(&"milk"), "add wins");
/// ```
pub type OrSet<T> = Dotted<T, ()>;
/// A map whose keys behave like an OR-Set. It keeps all concurrent writes to a key.
pub type OrMap<K, V> = Dotted<K, V>;
/// A register that keeps all writes that no later write has replaced [shapiro2011 §3.2.2].
pub type MvRegister<V> = Dotted<(), V>;

impl<K: Ord, V> Default for Dotted<K, V> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), seen: VectorClock::default() }
    }
}

const MIN_DOT: Dot = Dot { node: NodeId::N0, number: 0 };
const MAX_DOT: Dot = Dot { node: NodeId(u16::MAX - 1), number: u64::MAX };

impl<K: Ord + Clone, V> Dotted<K, V> {
    /// Writes a value on behalf of `node`, replacing every observed value for the key.
    pub fn put(&mut self, node: NodeId, key: K, value: V) {
        self.remove(&key);
        let dot = Dot { node, number: self.seen.tick(node) }; // rule 1
        self.entries.insert((key, dot), value);
    }

    /// Removes all observed values of the key.
    pub fn remove(&mut self, key: &K) {
        self.entries.retain(|(stored, _), _| stored != key); // rule 2
    }

    /// Returns a key's values, one for each write that has not been superseded.
    pub fn get(&self, key: &K) -> impl Iterator<Item = &V> {
        self.entries.range((key.clone(), MIN_DOT)..=(key.clone(), MAX_DOT)).map(|(_, value)| value)
    }

    /// Whether the key has a value.
    pub fn contains(&self, key: &K) -> bool {
        self.get(key).next().is_some()
    }

    /// Returns the distinct keys in order.
    pub fn keys(&self) -> Vec<&K> {
        let mut keys: Vec<&K> = self.entries.keys().map(|(key, _)| key).collect();
        keys.dedup();
        keys
    }
}

impl<K: Ord + Clone, V: Clone + Eq> Join for Dotted<K, V> {
    fn join(&mut self, other: &Self) {
        let survives = |tag: &(K, Dot)| other.entries.contains_key(tag) || !other.seen.has(tag.1);
        self.entries.retain(|tag, _| survives(tag)); // rule 3
        for (tag, value) in &other.entries {
            if !self.seen.has(tag.1) {
                self.entries.insert(tag.clone(), value.clone());
            }
        }
        self.seen.join(&other.seen);
    }
}

/// Messages must implement `Ord`. This order is arbitrary, and does not say which store is newer.
impl<K: Ord, V: Ord> Ord for Dotted<K, V> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.entries.cmp(&other.entries).then_with(|| self.seen.iter().cmp(other.seen.iter()))
    }
}

impl<K: Ord, V: Ord> PartialOrd for Dotted<K, V> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
