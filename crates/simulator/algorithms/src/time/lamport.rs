//! Lamport clocks, which number events in an order consistent with causality.
//!
//! When two nodes write concurrently, the replicas must agree on which write came last, even if the
//! clock skew exceeds the time between the writes. One event can affect another only through a
//! chain of local steps and messages. If such a chain exists, the first event *happened before* the
//! second [lamport1978 p. 559]. A Lamport clock is a counter that increases along every such chain.
//!
//! # Rules
//!
//! 1. A node increments its clock between any two of its events [lamport1978 IR1].
//! 2. A message carries the sender's timestamp, and the receiver advances its clock past it
//!    [lamport1978 IR2].
//! 3. As a result, an event's timestamp is greater than that of every event that happened before
//!    it. Ties are broken by node ID, although any shared rule would work [lamport1978 p. 561].
//!
//! # Limitations
//!
//! A lower timestamp does not imply that an event happened before another, because the two may be
//! concurrent. Vector clocks (see `vector.rs`) can tell these cases apart.
//!
//! See `conversation.rs` and `mutual_exclusion.rs` for algorithms that use this ordering.

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

/// A Lamport timestamp with the node ID as a tiebreaker, which gives a total order of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// The value of the node's clock.
    pub time: u64,
    /// The node on which the event occurred.
    pub node: NodeId,
}

/// A node's clock.
///
/// ```
/// # use splitbrain_algorithms::time::lamport::LamportClock;
/// let (mut one, mut other) = (LamportClock::default(), LamportClock::default());
/// let sent = one.tick();
/// let received = other.receive(sent);
/// assert!(sent < received && received < other.tick());
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default)]
pub struct LamportClock {
    time: u64,
}

impl LamportClock {
    /// Returns the timestamp of the latest event.
    pub const fn now(self) -> u64 {
        self.time
    }

    /// Advances the clock for a local or send event, and returns the event's timestamp.
    pub const fn tick(&mut self) -> u64 {
        self.time += 1; // [lamport1978 IR1]
        self.time
    }

    /// Advances the clock past a received timestamp, and returns the receive event's timestamp.
    pub const fn receive(&mut self, sent: u64) -> u64 {
        if sent > self.time {
            self.time = sent; // [lamport1978 IR2]
        }
        self.tick()
    }
}
