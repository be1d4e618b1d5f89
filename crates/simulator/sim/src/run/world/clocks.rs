//! The clocks of a node, and their errors.
//!
//! Each node has a monotonic clock and a wall clock. Both run at the same rate, which may be wrong.
//! The wall clock may also be ahead or behind. Timers follow the node's clocks, not the true time.

use splitbrain_core::{ClockFault, Key, Time};

use crate::Config;
use crate::run::cluster::Clocks;

/// The time that a correct wall clock shows at the start of a run. It is not zero, so that a clock
/// that is behind still shows a positive time.
const EPOCH: u64 = 1_000_000_000_000_000;

/// A node's clocks. Their time grows linearly since the last change of the rate.
#[derive(Clone, Copy)]
pub(super) struct Clock {
    /// The true time of the last change of the rate, and the time that the monotonic clock showed.
    since: u64,
    at_since: u64,
    rate_ppm: i64,
    wall_offset: i64,
}

impl Clock {
    /// Draws the errors that the clocks have from the start.
    pub(super) fn new(config: &Config, key: Key) -> Self {
        let mut rng = key.rng();
        let mut around = |most: u64| {
            let most = most.min(i64::MAX as u64 / 4);
            i64::try_from(rng.below(2 * most + 1)).unwrap_or(0) - i64::try_from(most).unwrap_or(0)
        };
        let wall_offset = around(u64::try_from(config.clock_offset.as_nanos()).unwrap_or(0));
        let rate_ppm = around(u64::from(config.clock_drift));
        Self { since: 0, at_since: 0, rate_ppm, wall_offset }
    }

    /// The times that the clocks show at the true time `now`.
    #[inline]
    pub(super) fn read(&self, now: u64) -> Clocks {
        let mono = self.monotonic(now);
        let wall = (EPOCH + mono).saturating_add_signed(self.wall_offset);
        Clocks { now: Time::from_nanos(mono), wall: Time::from_nanos(wall) }
    }

    /// How far the wall clock is ahead of the true time `now`, in nanoseconds.
    pub(super) fn ahead(&self, now: u64) -> i64 {
        let wall = i128::from(self.read(now).wall.as_nanos());
        let ahead = wall - i128::from(EPOCH) - i128::from(now);
        i64::try_from(ahead).unwrap_or(if ahead < 0 { i64::MIN } else { i64::MAX })
    }

    /// How many nanoseconds the clocks gain in each millisecond.
    pub(super) const fn rate_ppm(&self) -> i64 {
        self.rate_ppm
    }

    #[inline]
    fn monotonic(&self, now: u64) -> u64 {
        let elapsed = now - self.since;
        if self.rate_ppm == 0 {
            return self.at_since.saturating_add(elapsed);
        }
        // `elapsed * self.rate_ppm` can overflow, so it is computed in two parts. These do not
        // overflow in a run of thirty days, even if the clock runs at half the normal speed.
        let millions = i64::try_from(elapsed / 1_000_000).unwrap_or(i64::MAX >> 20);
        let rest = i64::try_from(elapsed % 1_000_000).unwrap_or(0);
        let drift = millions.saturating_mul(self.rate_ppm) + rest * self.rate_ppm / 1_000_000;
        self.at_since.saturating_add(elapsed).saturating_add_signed(drift)
    }

    /// Converts a span of these clocks to true time.
    pub(super) fn to_true(self, span: u64) -> u64 {
        if self.rate_ppm == 0 {
            return span;
        }
        let span = i128::from(span) * 1_000_000 / i128::from(1_000_000 + self.rate_ppm);
        u64::try_from(span).unwrap_or(u64::MAX)
    }

    pub(super) fn begin_fault(&mut self, now: u64, fault: ClockFault) {
        match fault {
            ClockFault::Offset(by) | ClockFault::Jump(by) => {
                self.wall_offset = self.wall_offset.saturating_add(by);
            }
            ClockFault::Drift(ppm) => self.change_rate(now, i64::from(ppm)),
        }
    }

    /// Ends a fault. After a jump, the wall clock stays wrong.
    pub(super) fn end_fault(&mut self, now: u64, fault: ClockFault) {
        match fault {
            ClockFault::Offset(by) => self.wall_offset = self.wall_offset.saturating_sub(by),
            ClockFault::Drift(ppm) => self.change_rate(now, -i64::from(ppm)),
            ClockFault::Jump(_) => {}
        }
    }

    fn change_rate(&mut self, now: u64, by_ppm: i64) {
        let rate_ppm = (self.rate_ppm + by_ppm).clamp(-900_000, 9_000_000);
        (self.at_since, self.since, self.rate_ppm) = (self.monotonic(now), now, rate_ppm);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;
    const CORRECT: Clock = Clock { since: 0, at_since: 0, rate_ppm: 0, wall_offset: 0 };

    #[test]
    fn a_clock_does_not_jump_when_its_rate_changes() {
        let mut clock = CORRECT;
        clock.begin_fault(SECOND, ClockFault::Drift(1_000));
        assert_eq!(clock.monotonic(SECOND), SECOND);
        assert_eq!(clock.monotonic(2 * SECOND), 2 * SECOND + 1_000_000);
        assert_eq!(clock.to_true(SECOND + 1_000_000), SECOND);
        clock.end_fault(2 * SECOND, ClockFault::Drift(1_000));
        assert_eq!(clock.monotonic(2 * SECOND), 2 * SECOND + 1_000_000);
        assert_eq!(clock.monotonic(3 * SECOND), 3 * SECOND + 1_000_000);
    }

    #[test]
    fn an_offset_ends_with_its_fault_and_a_jump_stays() {
        for (fault, stays) in [(ClockFault::Offset(-5), 0), (ClockFault::Jump(-5), 5)] {
            let mut clock = CORRECT;
            let wall = |clock: &Clock| clock.read(SECOND).wall.as_nanos();
            clock.begin_fault(0, fault);
            assert_eq!(wall(&clock), wall(&CORRECT) - 5, "{fault:?}");
            clock.end_fault(0, fault);
            assert_eq!(wall(&clock), wall(&CORRECT) - stays, "{fault:?}");
        }
    }
}
