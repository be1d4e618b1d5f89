//! Dotted version vectors, which keep exactly one sibling per concurrent write.
//!
//! Suppose two clients read a value from the same server and then both update it. The second write
//! must not replace the first, which its client never saw. A per-server version vector treats the
//! second write as newer and loses an update. A per-client vector avoids that, but grows with every
//! client that has ever connected.
//!
//! The solution is to separate a write's identity from its causal history (Preguiça et al. 2010).
//! The identity is a *dot*, which names one event on one server. The history is the *context*, the
//! vector that the client received when it read the value. The context needs just one counter per
//! server that has accepted a write, however many clients there are.
//!
//! # Rules
//!
//! 1. Each write gets a unique dot by incrementing the server's counter.
//! 2. A write replaces exactly the values whose dots are in its context.
//! 3. When replicas merge, a value that only one of them has is kept, unless the other has already
//!    seen its dot and discarded it.
//! 4. A read returns all siblings and a single context that covers them.
//!
//! # Limitations
//!
//! A client that writes without reading first creates a new sibling each time. Servers must persist
//! their counters, or they will reuse dots after a restart.
//!
//! See `dynamo.rs` for a store that keeps siblings, and `crdt/or_set.rs` for a set that tags its
//! elements with dots.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::vector::VectorClock;

/// A unique identifier for a write, consisting of a node and its event counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Dot {
    /// The node.
    pub node: NodeId,
    /// The event's sequence number on that node, starting at 1.
    pub number: u64,
}

impl VectorClock {
    /// Returns whether this clock includes the event.
    pub fn has(&self, dot: Dot) -> bool {
        self.get(dot.node) >= dot.number
    }
}

/// A key's concurrent values, along with the dots of all writes seen so far.
///
/// ```
/// # use splitbrain_algorithms::time::dotted::Siblings;
/// # use splitbrain_core::NodeId;
/// let mut cart = Siblings::default();
/// let (_, context) = cart.read();
/// cart.write(NodeId(0), &context, "milk");
/// cart.write(NodeId(0), &context, "bread"); // from a client that has not seen "milk"
/// let (values, context) = cart.read();
/// assert_eq!(values, [&"milk", &"bread"]);
/// cart.write(NodeId(0), &context, "milk, bread");
/// assert_eq!(cart.read().0, [&"milk, bread"]);
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(bound(serialize = "T: Serialize", deserialize = "T: Deserialize<'de>"))]
pub struct Siblings<T> {
    #[serde(with = "pairs")]
    values: BTreeMap<Dot, T>,
    /// All dots that this replica has seen, including those of replaced values.
    seen: VectorClock,
}

impl<T> Default for Siblings<T> {
    fn default() -> Self {
        Self { values: BTreeMap::new(), seen: VectorClock::default() }
    }
}

impl<T: Clone> Siblings<T> {
    /// Returns all values in dot order, and the context for the client's next write.
    pub fn read(&self) -> (Vec<&T>, VectorClock) {
        (self.values.values().collect(), self.seen.clone()) // rule 4
    }

    /// All writes that this replica has seen, including replaced ones.
    pub const fn seen(&self) -> &VectorClock {
        &self.seen
    }

    /// Applies a write at `node` from a client that has seen `context`, and returns the new dot.
    pub fn write(&mut self, node: NodeId, context: &VectorClock, value: T) -> Dot {
        self.values.retain(|dot, _| !context.has(*dot)); // rule 2
        self.seen.join(context);
        let dot = Dot { node, number: self.seen.tick(node) }; // rule 1
        self.values.insert(dot, value);
        dot
    }

    /// Merges another replica's state, adding its new values and dropping those it has replaced.
    pub fn merge(&mut self, other: &Self) {
        // Rule 3.
        self.values.retain(|dot, _| other.values.contains_key(dot) || !other.seen.has(*dot));
        for (dot, value) in &other.values {
            if !self.seen.has(*dot) {
                self.values.insert(*dot, value.clone());
            }
        }
        self.seen.join(&other.seen);
    }
}

/// An arbitrary total order, which messages require. It says nothing about which value is newer.
impl<T: Ord> Ord for Siblings<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.values.cmp(&other.values).then_with(|| self.seen.iter().cmp(other.seen.iter()))
    }
}

impl<T: Ord> PartialOrd for Siblings<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Serializes a map as a list of pairs, because JSON object keys must be strings.
pub mod pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// Serializes the map.
    ///
    /// # Errors
    /// Propagates errors from the serializer.
    pub fn serialize<K, V, S>(map: &BTreeMap<K, V>, serializer: S) -> Result<S::Ok, S::Error>
    where
        K: Serialize,
        V: Serialize,
        S: Serializer,
    {
        serializer.collect_seq(map)
    }

    /// Deserializes the map.
    ///
    /// # Errors
    /// Propagates errors from the deserializer.
    pub fn deserialize<'de, K, V, D>(deserializer: D) -> Result<BTreeMap<K, V>, D::Error>
    where
        K: Deserialize<'de> + Ord,
        V: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        Ok(Vec::<(K, V)>::deserialize(deserializer)?.into_iter().collect())
    }
}
