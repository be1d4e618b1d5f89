//! The clocks of a server: a monotonic one, and a wall clock.
//!
//! PROBLEM     Clocks run too fast or too slowly, and people or time servers set them. A test
//!             cannot do that to the clocks of the machine.
//! IDEA        The server reads its clocks here and nowhere else. `splitbrain chaos` writes their
//!             errors as lines to the server's standard input. `clock 200000 -3000000000` makes
//!             both clocks a fifth too fast, and the wall clock three seconds late. The
//!             server confirms each such line on stderr.
//! RULES       The monotonic clock never goes back. Timers follow it.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use splitbrain_core::Time;

/// The clocks of a server. Copies show the same time.
#[derive(Clone, Debug)]
pub struct Clocks(Arc<Mutex<Shown>>);

/// What the clocks show.
#[derive(Clone, Copy, Debug)]
struct Shown {
    /// The last change of the error, and what the monotonic clock showed then.
    since: Instant,
    at_since: Duration,
    /// How far the wall clock was ahead then.
    ahead_ns: i64,
    error: ClockError,
}

/// The error of a server's clocks.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct ClockError {
    /// Both clocks gain this many microseconds in each second.
    pub(crate) rate_ppm: i64,
    /// The wall clock is ahead by this many nanoseconds.
    pub(crate) offset_ns: i64,
}

/// A server confirms a line about its clocks by writing it to stderr behind these words.
pub(crate) const OBEYS: &str = "obeys: ";
/// No clock stands still, or runs more than twice as fast.
const RATE_MAX_PPM: i64 = 900_000;

impl Default for Clocks {
    fn default() -> Self {
        let (since, at_since, error) = (Instant::now(), Duration::ZERO, ClockError::default());
        Self(Arc::new(Mutex::new(Shown { since, at_since, ahead_ns: 0, error })))
    }
}

impl Clocks {
    /// The monotonic clock. It begins at zero.
    pub(crate) fn now(&self) -> Time {
        Time::ZERO + self.shown().monotonic(Instant::now())
    }

    /// The wall clock.
    pub(crate) fn wall(&self) -> Time {
        let (shown, now) = (self.shown(), Instant::now());
        let right = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let right = u64::try_from(right.as_nanos()).unwrap_or(u64::MAX);
        let ahead = shown.ahead_ns.saturating_add(shown.gained(now));
        let ahead = ahead.saturating_add(shown.error.offset_ns);
        Time::from_nanos(right.saturating_add_signed(ahead))
    }

    /// The true duration of a span that these clocks measure.
    pub(crate) fn to_true(&self, span: Duration) -> Duration {
        let rate = u32::try_from(1_000_000 + self.shown().error.rate_ppm).unwrap_or(1_000_000);
        if rate == 1_000_000 { span } else { span.saturating_mul(1_000_000) / rate }
    }

    /// Takes a line from `splitbrain chaos`. Other lines have no meaning.
    pub(crate) fn obey(&self, line: &str) {
        if let Some(error) = ClockError::from_line(line) {
            let now = Instant::now();
            let mut shown = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            shown.ahead_ns = shown.ahead_ns.saturating_add(shown.gained(now));
            (shown.at_since, shown.since, shown.error) = (shown.monotonic(now), now, error);
            drop(shown);
            // In one piece, so that a kill cannot leave half a line in the log.
            let confirmation = format!("{OBEYS}{}", error.line());
            eprint!("{confirmation}");
        }
    }

    fn shown(&self) -> Shown {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Shown {
    fn monotonic(&self, now: Instant) -> Duration {
        let passed = now.saturating_duration_since(self.since);
        let gained = Duration::from_nanos(self.gained(now).unsigned_abs());
        let shown = self.at_since + passed;
        if self.error.rate_ppm < 0 { shown - gained } else { shown + gained }
    }

    /// The nanoseconds that the clocks have gained since the last change.
    fn gained(&self, now: Instant) -> i64 {
        let passed = now.saturating_duration_since(self.since).as_nanos();
        let gained = i128::try_from(passed).unwrap_or(0) * i128::from(self.error.rate_ppm);
        i64::try_from(gained / 1_000_000).unwrap_or(0)
    }
}

impl ClockError {
    /// The line that tells a server this error.
    pub(crate) fn line(self) -> String {
        format!("clock {} {}\n", self.rate_ppm, self.offset_ns)
    }

    fn from_line(line: &str) -> Option<Self> {
        let (rate, offset) = line.trim_end().strip_prefix("clock ")?.split_once(' ')?;
        let rate_ppm = rate.parse::<i64>().ok()?.clamp(-RATE_MAX_PPM, RATE_MAX_PPM);
        Some(Self { rate_ppm, offset_ns: offset.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_slow_clock_shows_less_time_and_never_goes_back() {
        let since = Instant::now();
        let (at_since, ahead_ns) = (SECOND, 0);
        let after = |rate_ppm, passed| {
            let error = ClockError { rate_ppm, offset_ns: 0 };
            Shown { since, at_since, ahead_ns, error }.monotonic(since + passed)
        };
        assert_eq!(after(0, SECOND), 2 * SECOND);
        assert_eq!(after(500_000, 2 * SECOND), 4 * SECOND);
        assert_eq!(after(-900_000, 10 * SECOND), 2 * SECOND);
        assert_eq!(after(-900_000, Duration::ZERO), SECOND);
    }

    #[test]
    fn a_server_is_told_the_error_of_its_clocks() {
        let clocks = Clocks::default();
        let error = ClockError { rate_ppm: -500_000, offset_ns: 3_600_000_000_000 };
        let (now, wall) = (clocks.now(), clocks.wall());
        clocks.obey(&error.line());
        assert_eq!(clocks.shown().error, error);
        assert_eq!(clocks.to_true(SECOND), 2 * SECOND);
        assert!(clocks.now() >= now && clocks.wall() - wall >= 3_600 * SECOND);
        for other in ["", "clock", "clock 1", "clock x 1", "clocks 1 1", "\u{0}"] {
            clocks.obey(other);
        }
        assert_eq!(clocks.shown().error, error);
        clocks.obey("clock -9000000 0");
        assert_eq!(clocks.shown().error.rate_ppm, -RATE_MAX_PPM);
    }
}
