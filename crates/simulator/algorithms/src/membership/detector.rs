//! Heartbeat failure detectors: a fixed timeout, and the φ accrual detector.
//!
//! How long should we wait for a peer's next heartbeat before suspecting it? A fixed timeout is too
//! short when the network is slow, and too long the rest of the time.
//!
//! An accrual detector uses recent heartbeat intervals to estimate how unlikely the current delay
//! would be if the peer were alive. φ = 1 means a one in ten chance, and φ = 2 means one in a
//! hundred. Each caller picks its own threshold, such as 3 to stop sending work or 8 to start an
//! election [hayashibara2004 §4]. Like Cassandra, we model heartbeats as a Poisson process, so φ is
//! simply the delay divided by the mean interval, times the constant log₁₀ e.
//!
//! # Rules
//!
//! 1. φ grows until the next heartbeat, so a crashed peer is eventually suspected.
//! 2. A heartbeat resets φ to zero.
//! 3. The detector uses the monotonic clock, because a wall-clock jump would make it suspect every
//!    peer.
//! 4. A gap long enough to count as an outage is not sampled. Otherwise, one crash would make the
//!    detector slow to notice the next.
//!
//! # Limitations
//!
//! The detector starts from an estimate, because it has no samples at first. Real heartbeats are
//! more regular than a Poisson process, so it tends to underestimate φ.
//!
//! Next, read `swim.rs`.

use std::collections::VecDeque;
use std::time::Duration;

use splitbrain_core::Time;

/// The number of intervals in the sampling window.
const WINDOW: usize = 100;
/// 1000 × log₁₀ e.
const MILLI_LOG10_E: u64 = 434;

/// A detector with a fixed timeout, for comparison with [`PhiAccrual`].
///
/// ```
/// # use splitbrain_algorithms::membership::detector::TimeOut;
/// # use splitbrain_core::{Time, ms};
/// let at = |millis| Time::ZERO + ms(millis);
/// let mut detector = TimeOut::new(at(0), ms(300));
/// assert!(!detector.suspects(at(300)));
/// assert!(detector.suspects(at(301)));
/// detector.heard(at(310));
/// assert!(!detector.suspects(at(311)));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct TimeOut {
    last: Time,
    silence_max: Duration,
}

impl TimeOut {
    /// Creates a detector, as if a heartbeat had arrived `now`.
    pub const fn new(now: Time, silence_max: Duration) -> Self {
        Self { last: now, silence_max }
    }

    /// Records a heartbeat.
    pub const fn heard(&mut self, now: Time) {
        self.last = now;
    }

    /// Whether the time since the last heartbeat exceeds the timeout.
    pub fn suspects(&self, now: Time) -> bool {
        now.since(self.last) > self.silence_max
    }
}

/// A detector that computes a degree of suspicion.
///
/// ```
/// # use splitbrain_algorithms::membership::detector::PhiAccrual;
/// # use splitbrain_core::{Time, ms};
/// let at = |millis| Time::ZERO + ms(millis);
/// let mut detector = PhiAccrual::new(at(0), ms(100));
/// (1..=50).for_each(|beat| detector.heard(at(beat * 100)));
/// assert_eq!(detector.milli_phi(at(5_100)), 434, "a silence of one interval");
/// assert!(detector.milli_phi(at(7_000)) > 8_000);
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PhiAccrual {
    last: Time,
    /// The most recent intervals in nanoseconds, oldest first.
    intervals: VecDeque<u64>,
    sum: u64,
}

impl PhiAccrual {
    /// Above this suspicion level, a gap counts as an outage and is not sampled (rule 4).
    pub const AWAY_MILLI_PHI: u64 = 8_000;

    /// Creates a detector as if a heartbeat had arrived `now`, with `guess` as the initial
    /// interval.
    pub fn new(now: Time, guess: Duration) -> Self {
        let guess = nanos(guess).max(1);
        Self { last: now, intervals: VecDeque::from([guess]), sum: guess }
    }

    /// Records a heartbeat.
    pub fn heard(&mut self, now: Time) {
        if self.milli_phi(now) <= Self::AWAY_MILLI_PHI {
            let interval = nanos(now.since(self.last)).max(1);
            self.intervals.push_back(interval); // rule 4
            self.sum = self.sum.saturating_add(interval);
        }
        if self.intervals.len() > WINDOW {
            let oldest = self.intervals.pop_front().unwrap_or(0);
            self.sum = self.sum.saturating_sub(oldest);
        }
        self.last = now;
    }

    /// The mean interval.
    pub fn mean(&self) -> Duration {
        Duration::from_nanos(self.sum / u64::try_from(self.intervals.len().max(1)).unwrap_or(1))
    }

    /// Returns 1000 × φ, which measures how unlikely the current delay would be if the peer were
    /// alive [hayashibara2004 §4].
    pub fn milli_phi(&self, now: Time) -> u64 {
        let elapsed = u128::from(nanos(now.since(self.last)));
        let phi = elapsed * u128::from(MILLI_LOG10_E) / u128::from(nanos(self.mean()).max(1));
        u64::try_from(phi).unwrap_or(u64::MAX)
    }
}

fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}
