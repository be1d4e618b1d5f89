//! The measures in which nodes are compared. In each of them, less is better.

use splitbrain_sim::{Metrics, Timeline};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Measure {
    Unanswered,
    UnansweredMild,
    Missed,
    Stalled,
    Recovery,
    Latency,
    Spread,
    Messages,
}

impl Measure {
    /// The most important one is the first.
    pub(super) const ALL: [Self; 8] = [
        Self::Unanswered,
        Self::UnansweredMild,
        Self::Missed,
        Self::Stalled,
        Self::Recovery,
        Self::Latency,
        Self::Spread,
        Self::Messages,
    ];

    /// Its name in files.
    pub(super) const fn key(self) -> &'static str {
        match self {
            Self::Unanswered => "unanswered",
            Self::UnansweredMild => "unanswered_mild",
            Self::Recovery => "recovery_us",
            Self::Missed => "missed",
            Self::Stalled => "stalled_us",
            Self::Latency => "latency_us",
            Self::Spread => "spread_us",
            Self::Messages => "messages",
        }
    }

    /// Its name on the screen.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Unanswered => "unsuccessful operations",
            Self::UnansweredMild => "failures in mild runs",
            Self::Recovery => "recovery from a fault",
            Self::Missed => "missed look-ups",
            Self::Stalled => "time without a success",
            Self::Latency => "median latency",
            Self::Spread => "median spread",
            Self::Messages => "messages",
        }
    }

    /// Whether its values are microseconds. The others are counts.
    pub(super) const fn is_time(self) -> bool {
        matches!(self, Self::Stalled | Self::Recovery | Self::Latency | Self::Spread)
    }

    /// Its value in a run; `None` if there was nothing to measure.
    pub(super) fn of_run(
        self,
        is_mild: bool,
        metrics: &Metrics,
        timeline: &Timeline,
    ) -> Option<u64> {
        let value = match self {
            Self::UnansweredMild if !is_mild => return None,
            Self::Recovery => timeline.recovery_ns()?,
            Self::Unanswered | Self::UnansweredMild => {
                (metrics.operations + metrics.unsent()).saturating_sub(metrics.ok)
            }
            Self::Missed => metrics.missed,
            Self::Stalled => timeline.stalled_ns,
            Self::Latency => metrics.latency.quantile(1, 2)?,
            Self::Spread => metrics.spread.quantile(1, 2)?,
            Self::Messages => metrics.messages,
        };
        Some(if self.is_time() { value / 1_000 } else { value })
    }
}
