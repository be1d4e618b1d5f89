//! Slows down a program that retries failed connections without a pause. A failure that never
//! leaves the machine takes only microseconds, so simulated time would barely advance.

use crate::supervisor::clock::MILLISECOND;

/// Failures at most this far apart belong to one burst.
const GAP_MAX: u64 = 2 * MILLISECOND;
/// The failures of a burst that are not delayed, enough for a connection pool or a DNS search.
const FREE_FAILURES: u64 = 50;
/// Each further failure is delayed a millisecond more than the last, up to this limit.
const DELAY_MAX: u64 = 50 * MILLISECOND;

#[derive(Default)]
pub(crate) struct Pacing {
    failures: u64,
    burst_end: u64,
}

impl Pacing {
    /// Records a failure, and returns how long to delay its thread.
    pub(crate) fn on_failure(&mut self, now: u64) -> u64 {
        self.failures = if now <= self.burst_end { self.failures + 1 } else { 1 };
        let delay = (self.failures.saturating_sub(FREE_FAILURES) * MILLISECOND).min(DELAY_MAX);
        self.burst_end = now + delay + GAP_MAX;
        delay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tight_loops_are_delayed() {
        let duration = |pause| {
            let mut pacing = Pacing::default();
            (0..200).fold(0, |now, _| now + pacing.on_failure(now) + pause)
        };
        assert!(duration(0) > 100 * DELAY_MAX);
        assert_eq!(duration(5 * MILLISECOND), 1_000 * MILLISECOND);
    }
}
