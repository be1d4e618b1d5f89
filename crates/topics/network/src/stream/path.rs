//! The network path to the receiver: a queue, a bottleneck link, a delay and random faults.
//!
//! Each packet occupies the link for 50% to 150% of the mean transmission time. Without this
//! jitter, two senders would synchronize, and the queue would always drop the same sender's
//! packets. The entire round-trip delay is applied on the way to the receiver, since a sender
//! cannot tell the difference.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use splitbrain_core::{Rng, Time, ms, us};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Path {
    pub(super) round_trip: Duration,
    rate: u64,
    queue_max: u64,
    /// The period, in milliseconds, during which the link runs at `trouble_rate`.
    trouble: Range<u64>,
    trouble_rate: u64,
    /// Fault probabilities, per thousand packets.
    loss: u64,
    ack_loss: u64,
    duplicate: u64,
    late: u64,
    /// The length of a loss burst, and the number of packets left in the current burst.
    burst: u64,
    doomed: u64,
    /// The time at which each queued packet finishes transmitting.
    queue: VecDeque<Time>,
    rng: Rng,
}

impl Path {
    pub(super) fn new(parameter: &dyn Fn(&str, u64) -> u64, rng: Rng) -> Self {
        const HOUR_MS: u64 = 3_600_000;
        let (rate, round_trip) = (parameter("rate", 200), parameter("round-trip-ms", 50));
        let begins = parameter("trouble-at-ms", 0);
        Self {
            round_trip: ms(round_trip.min(HOUR_MS)),
            rate,
            queue_max: parameter("queue", (rate.saturating_mul(round_trip) / 1_000).max(4)),
            trouble: begins..begins.saturating_add(parameter("trouble-ms", 0)),
            trouble_rate: parameter("trouble-rate", 0),
            loss: parameter("loss", 0),
            ack_loss: parameter("ack-loss", 0),
            duplicate: parameter("duplicate", 0),
            late: parameter("late", 0),
            burst: parameter("burst", 1),
            doomed: 0,
            queue: VecDeque::new(),
            rng,
        }
    }

    /// Enqueues a packet. Returns its arrival time, or the reason why it was dropped.
    pub(super) fn enter(&mut self, now: Time) -> Result<Time, &'static str> {
        let is_troubled = self.trouble.contains(&now.as_millis());
        let rate = if is_troubled { self.trouble_rate } else { self.rate };
        let mean_us = 1_000_000_u64.checked_div(rate).ok_or("the link is down")?;
        if self.happens(self.loss) {
            self.doomed = self.burst;
        }
        if self.doomed > 0 {
            self.doomed -= 1;
            return Err("noise");
        }
        if self.queued(now) as u64 > self.queue_max {
            return Err("the queue is full");
        }
        let takes = us(self.rng.between(mean_us / 2, mean_us * 3 / 2));
        let passed = self.queue.back().copied().unwrap_or(now) + takes;
        self.queue.push_back(passed);
        // One or two packets can overtake it.
        let detour = if self.happens(self.late) { mean_us * 3 / 2 } else { 0 };
        Ok(passed + self.round_trip + us(detour))
    }

    /// Returns the number of queued packets, including the one being transmitted.
    pub(super) fn queued(&mut self, now: Time) -> usize {
        while self.queue.pop_front_if(|passed| *passed <= now).is_some() {}
        self.queue.len()
    }

    pub(super) const fn duplicates(&mut self) -> bool {
        self.happens(self.duplicate)
    }

    pub(super) const fn loses_ack(&mut self) -> bool {
        self.happens(self.ack_loss)
    }

    const fn happens(&mut self, per_thousand: u64) -> bool {
        self.rng.below(1_000) < per_thousand
    }
}
