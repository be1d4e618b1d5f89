//! A machine's simulated clocks. All times are in nanoseconds.

pub(super) const MICROSECOND: u64 = 1_000;
pub(super) const MILLISECOND: u64 = 1_000 * MICROSECOND;
pub(super) const SECOND: u64 = 1_000 * MILLISECOND;
/// Later than the end of any run, but safe to add to.
pub(super) const NEVER: u64 = u64::MAX / 4;
/// Deadlines are rounded up to a timer tick, so that many threads wake together.
pub(super) const TICK: u64 = MILLISECOND;
/// `CLOCK_MONOTONIC` at the start of a run.
const INITIAL_UPTIME: u64 = 1_000 * SECOND;

#[derive(Clone, Copy, Default)]
pub(super) struct Clock {
    /// The time since the start of the run, not counting suspensions.
    pub(super) now: u64,
    /// How far the simulator's wall clock is ahead of `now`. Wraps if it is behind.
    wall_offset: u64,
    /// The Unix time at which that wall clock is zero.
    epoch: u64,
}

/// Converts between the simulator's time and a machine's, which stops while it is suspended.
#[derive(Default)]
pub(super) struct Suspension {
    since: Option<u64>,
    /// The length of all earlier suspensions.
    total: u64,
}

impl Clock {
    /// `date` is in seconds.
    pub(super) const fn new(date: u64) -> Self {
        Self { now: 0, wall_offset: 0, epoch: date.saturating_mul(SECOND) }
    }

    /// Catches up with the simulator. The machine may already be slightly ahead.
    pub(super) fn synchronize(&mut self, now: u64, wall: u64) {
        self.now = self.now.max(now);
        self.wall_offset = wall.wrapping_sub(now);
    }

    pub(super) const fn realtime(self) -> u64 {
        self.realtime_at_start().wrapping_add(self.now)
    }

    pub(super) const fn realtime_at_start(self) -> u64 {
        self.epoch.wrapping_add(self.wall_offset)
    }

    pub(super) const fn monotonic(self) -> u64 {
        INITIAL_UPTIME + self.now
    }

    /// When a timeout that starts now expires, or `None` if no run is that long.
    pub(super) fn deadline(self, timeout: u64) -> Option<u64> {
        let end = self.now.checked_add(timeout).filter(|end| *end < NEVER)?;
        Some(if timeout == 0 { end } else { end.next_multiple_of(TICK) })
    }
}

impl Suspension {
    pub(super) fn begin(&mut self, now: u64) {
        self.since.get_or_insert(now);
    }

    pub(super) fn end(&mut self, now: u64) {
        self.total += self.since.take().map_or(0, |since| now - since);
    }

    pub(super) const fn is_active(&self) -> bool {
        self.since.is_some()
    }

    pub(super) fn machine_time(&self, simulator_time: u64) -> u64 {
        self.since.unwrap_or(simulator_time) - self.total
    }

    pub(super) const fn simulator_time(&self, machine_time: u64) -> u64 {
        machine_time.saturating_add(self.total)
    }
}
