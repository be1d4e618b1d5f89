//! The timers behind `alarm`, `setitimer` and timerfds.

use std::collections::BTreeMap;

use super::clock::{Clock, MICROSECOND, TICK};
use super::tracee::Tid;

#[derive(Default)]
pub(super) struct Timers(BTreeMap<TimerId, Timer>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct TimerId {
    pub(super) pid: Tid,
    /// The timerfd, or `None` for the process's SIGALRM timer.
    pub(super) fd: Option<i32>,
}

/// A timer as programs see it, in nanoseconds.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct Setting {
    /// Zero if the timer is disarmed.
    pub(super) remaining: u64,
    /// Zero if it expires only once.
    pub(super) interval: u64,
}

struct Timer {
    deadline: u64,
    /// What rounding up to a tick added to the deadline. Programs do not see it.
    slack: u64,
    interval: u64,
}

impl Timers {
    pub(super) fn get(&self, id: TimerId, clock: Clock) -> Setting {
        self.0.get(&id).map_or_else(Setting::default, |timer| Setting {
            remaining: timer.deadline.saturating_sub(clock.now + timer.slack).max(MICROSECOND),
            interval: timer.interval,
        })
    }

    /// Returns the previous setting.
    pub(super) fn set(&mut self, id: TimerId, setting: Setting, clock: Clock) -> Setting {
        let previous = self.get(id, clock);
        self.cancel(id);
        if let Some(deadline) = clock.deadline(setting.remaining).filter(|_| setting.remaining > 0)
        {
            let slack = deadline - clock.now - setting.remaining;
            self.0.insert(id, Timer { deadline, slack, interval: setting.interval });
        }
        previous
    }

    pub(super) fn cancel(&mut self, id: TimerId) {
        self.0.remove(&id);
    }

    pub(super) fn next_deadline(&self) -> Option<u64> {
        self.0.values().filter_map(|timer| timer.deadline.checked_next_multiple_of(TICK)).min()
    }

    /// Returns the timers that are due, each with its number of expirations.
    pub(super) fn expire(&mut self, now: u64) -> Vec<(TimerId, u64)> {
        let mut expired = Vec::new();
        self.0.retain(|id, timer| {
            let Some(late) = now.checked_sub(timer.deadline) else { return true };
            let count = 1 + late.checked_div(timer.interval).unwrap_or(0);
            expired.push((*id, count));
            timer.deadline = timer.deadline.saturating_add(timer.interval.saturating_mul(count));
            timer.interval > 0
        });
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periodic_timer_counts_missed_expirations() {
        let (mut timers, id) = (Timers::default(), TimerId { pid: 3, fd: None });
        timers.set(id, Setting { remaining: TICK, interval: 2 * TICK }, Clock::default());
        assert_eq!(timers.expire(TICK - 1), []);
        assert_eq!(timers.expire(6 * TICK), [(id, 3)]);
        assert_eq!(timers.next_deadline(), Some(7 * TICK));
        timers.set(id, Setting::default(), Clock::default());
        assert_eq!(timers.next_deadline(), None);
    }
}
