//! Hybrid logical clocks, which stay close to wall-clock time while preserving causality.
//!
//! Users want to know when a value was written, and to query "all values as of noon". Lamport
//! clocks say nothing about the time of day, while wall clocks can order an effect before its
//! cause.
//!
//! A hybrid clock uses the wall clock whenever that is ahead of every timestamp seen so far.
//! Otherwise, it keeps the highest time it has seen and increments a counter. Each timestamp is
//! therefore greater than those of its causes, but never ahead of the fastest wall clock involved
//! (Kulkarni et al. 2014).
//!
//! # Rules
//!
//! 1. A node's timestamps are strictly increasing.
//! 2. A receive event has a greater timestamp than the message.
//! 3. The counter resets to 0 exactly when the wall clock moves past the highest time seen.
//! 4. Timestamps that are too far in the future are rejected. Otherwise, one clock that is a year
//!    fast would drag all the others forward with it.
//!
//! # Limitations
//!
//! Rule 1 holds across crashes only if the node persists some state, as in `hybrid_ids.rs`. A node
//! that rejects a message's timestamp must also discard its contents.
//!
//! Read `hybrid_ids.rs` and `offset.rs` next.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::Time;

/// A hybrid timestamp, ordered by wall-clock time and then by a logical counter.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub struct HybridStamp {
    /// The highest wall-clock time seen, in milliseconds (`l` in the paper).
    pub wall_ms: u64,
    /// A counter that orders timestamps with the same `wall_ms` (`c` in the paper).
    pub count: u64,
}

/// A node's clock.
///
/// ```
/// # use splitbrain_algorithms::time::hybrid::HybridClock;
/// # use splitbrain_core::{Time, ms};
/// let (mut fast, mut slow) = (HybridClock::default(), HybridClock::default());
/// let sent = fast.tick(Time::ZERO + ms(70));
/// let received = slow.receive(Time::ZERO + ms(10), sent, ms(500)).expect("not too far ahead");
/// assert_eq!((received.wall_ms, received.count), (70, 1));
/// assert!(slow.tick(Time::ZERO + ms(11)) > received);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default)]
pub struct HybridClock {
    last: HybridStamp,
}

impl HybridClock {
    /// Creates a clock whose timestamps are all greater than `last`.
    pub const fn after(last: HybridStamp) -> Self {
        Self { last }
    }

    /// Returns the timestamp of the latest event.
    pub const fn now(self) -> HybridStamp {
        self.last
    }

    /// Returns the timestamp for a local or send event at wall-clock time `wall`
    /// [kulkarni2014 fig. 5].
    pub fn tick(&mut self, wall: Time) -> HybridStamp {
        self.advance(wall, self.last)
    }

    /// Returns the timestamp for receiving a message sent at `sent` [kulkarni2014 fig. 5]. Returns
    /// `None` if `sent` is more than `ahead_max` ahead of the wall clock, in which case the caller
    /// must discard the message.
    pub fn receive(
        &mut self,
        wall: Time,
        sent: HybridStamp,
        ahead_max: Duration,
    ) -> Option<HybridStamp> {
        let latest = (wall + ahead_max).as_millis();
        (sent.wall_ms <= latest).then(|| self.advance(wall, sent.max(self.last))) // rule 4
    }

    /// Advances the clock past `seen`, using the wall-clock time if possible.
    fn advance(&mut self, wall: Time, seen: HybridStamp) -> HybridStamp {
        let wall_ms = wall.as_millis();
        self.last = if wall_ms > seen.wall_ms {
            HybridStamp { wall_ms, count: 0 } // rule 3
        } else {
            HybridStamp { count: seen.count + 1, ..seen } // rules 1 and 2
        };
        self.last
    }
}
