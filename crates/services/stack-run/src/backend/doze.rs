//! Lets idle machines skip most of their brief sleeps, so that simulating a day takes a second.
//!
//! A dozing machine is awake at the start of each period of its wall clock, and after each packet.
//! In between, a brief sleep lasts until the next period. A scheduler that polls therefore still
//! sees the start of every minute, and one that sleeps until its job is due wakes on time.

use splitbrain_stack_model::time::{MS, SECOND};

const AWAKE: u64 = 100 * MS;

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Doze {
    period: u64,
    /// Longer sleeps end on time.
    brief: u64,
}

impl Doze {
    /// Supervisors such as gunicorn kill a worker that has been silent for 30 seconds.
    pub(crate) const SERVICE: Self = Self { period: 20 * SECOND, brief: 10 * SECOND };
    /// A SQL server only has timers for its own maintenance.
    pub(crate) const DATABASE: Self = Self { period: 3_600 * SECOND, brief: u64::MAX };

    /// When a machine wakes for a timer. `wall_offset` turns a time into its Unix time.
    pub(super) const fn postpone(
        self,
        due: u64,
        now: u64,
        last_input: u64,
        wall_offset: u64,
    ) -> u64 {
        let phase = due.wrapping_add(wall_offset) % self.period;
        let is_awake = phase < AWAKE || due < last_input + AWAKE;
        if is_awake || due.saturating_sub(now) >= self.brief {
            due
        } else {
            due + (self.period - phase)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_brief_sleep_of_an_idle_machine_is_lengthened() {
        let wake = |due_ms, input_ms| {
            Doze::SERVICE.postpone(due_ms * MS, 61 * SECOND, input_ms * MS, 10 * SECOND) / MS
        };
        assert_eq!(wake(61_500, 0), 70_000);
        assert_eq!(wake(70_001, 0), 70_001);
        assert_eq!(wake(61_050, 61_000), 61_050);
        assert_eq!(wake(75_000, 0), 75_000);
    }

    #[test]
    fn a_heartbeat_comes_before_a_supervisor_gives_up() {
        assert!(Doze::SERVICE.postpone(SECOND, 0, 0, 0) < 25 * SECOND);
    }
}
