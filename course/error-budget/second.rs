//! A monitor with bounded memory, which uses sliding windows and a countdown.
//!
//! There is no short window. Instead, each bad minute of an incident resets the countdown, and the
//! alert keeps firing until it reaches zero.

use std::collections::VecDeque;

use splitbrain::task::error_budget::{self, Minute, Monitor};

const MILLION: i64 = 1_000_000;
/// The number of consecutive healthy minutes after which the alert resolves.
const RECOVERY_MINUTES: u32 = 10;

struct Countdown {
    allowed_per_million: i64,
    /// The remaining budget, in millionths of a failure.
    balance: i64,
    hour: Window,
    six_hours: Window,
    /// The minutes until the alert resolves.
    minutes_left: u32,
}

/// A sliding window of the allowed and actual failures per minute, in millionths.
#[derive(Default)]
struct Window {
    minutes: VecDeque<(i64, i64)>,
    earned: i64,
    spent: i64,
}

impl Monitor for Countdown {
    fn new(allowed_per_million: u64) -> Self {
        Self {
            allowed_per_million: allowed_per_million.cast_signed(),
            balance: 0,
            hour: Window::default(),
            six_hours: Window::default(),
            minutes_left: 0,
        }
    }

    fn on_minute(&mut self, minute: Minute) -> bool {
        let failures = (minute.errors + minute.timeouts).cast_signed();
        let earned = (minute.ok.cast_signed() + failures) * self.allowed_per_million;
        let spent = failures * MILLION;
        self.balance += earned - spent;
        self.hour.slide(60, earned, spent);
        self.six_hours.slide(360, earned, spent);
        let is_incident =
            self.minutes_left > 0 || self.hour.exceeds(144) || self.six_hours.exceeds(60);
        let is_bad = spent > 3 * earned;
        self.minutes_left = if is_incident && is_bad {
            RECOVERY_MINUTES
        } else {
            self.minutes_left.saturating_sub(1)
        };
        self.minutes_left > 0
    }

    fn remaining(&self) -> i64 {
        self.balance / MILLION
    }
}

impl Window {
    fn slide(&mut self, length: usize, earned: i64, spent: i64) {
        self.minutes.push_back((earned, spent));
        let evicted = if self.minutes.len() > length { self.minutes.pop_front() } else { None };
        let (old_earned, old_spent) = evicted.unwrap_or_default();
        self.earned += earned - old_earned;
        self.spent += spent - old_spent;
    }

    /// Returns whether the burn rate exceeds a threshold given in tenths.
    fn exceeds(&self, tenths: i64) -> bool {
        10 * self.spent > tenths * self.earned
    }
}

fn main() -> std::process::ExitCode {
    error_budget::exercise::<Countdown>()
}
