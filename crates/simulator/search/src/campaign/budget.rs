//! How long a search goes on after the seeds of its plan.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use splitbrain_sim::Metrics;

/// The work of a search. The seeds of its plan run in any case; the following ones run until the
/// budget is spent.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Budget {
    /// No further seeds run.
    #[default]
    Seeds,
    /// This number of events. The same clusters run on every machine.
    Events(u64),
    /// This time.
    Time(Duration),
    /// This number of events, unless a slow node needs more than this time of the cores. The time
    /// also ends the seeds of the plan.
    EventsWithin(u64, Duration),
}

/// So many bytes of messages count as one event, and an operation as so many events. Large messages
/// and the judge take time, too.
const BYTES_PER_EVENT: u64 = 128;
const EVENTS_PER_OPERATION: u64 = 4;
/// Setting up a cluster counts as so many events.
const EVENTS_PER_WORLD: u64 = 100;

impl Budget {
    /// The events that an optimised build handles in about five seconds on two cores.
    pub const EVENTS: u64 = 8_000_000;

    /// The default: about five seconds. A debug build is slower, so it gets a tenth of the events.
    pub const STANDARD: Self =
        Self::Events(if cfg!(debug_assertions) { Self::EVENTS / 10 } else { Self::EVENTS });

    /// The events that runs with these metrics take from a budget.
    pub const fn events_of(metrics: &Metrics) -> u64 {
        metrics.events
            + metrics.bytes / BYTES_PER_EVENT
            + metrics.operations * EVENTS_PER_OPERATION
            + metrics.worlds * EVENTS_PER_WORLD
    }

    /// The default for code of unknown speed.
    pub const FOREIGN: Self = match Self::STANDARD {
        Self::Events(events) => Self::EventsWithin(events, Duration::from_secs(10)),
        other => other,
    };

    /// Whether the time is over. The first clusters run in any case: traits begin with seed 50.
    pub(super) fn is_late(self, metrics: &Metrics, worked: &dyn Fn() -> Duration) -> bool {
        const CLUSTERS_MIN: u64 = 64;
        matches!(self, Self::EventsWithin(_, time) if worked() >= time)
            && metrics.worlds >= CLUSTERS_MIN
    }

    /// Lets `shrink` run with a flag that tells it to stop: when the user does, or after twice the
    /// time of a slow node.
    pub(super) fn limiting<T>(
        self,
        worked: &(dyn Fn() -> Duration + Sync),
        stop: &AtomicBool,
        shrink: impl FnOnce(&AtomicBool) -> T,
    ) -> T {
        const STEP: Duration = Duration::from_millis(50);
        let Self::EventsWithin(_, time) = self else { return shrink(stop) };
        let (is_over, (running, ended)) = (&AtomicBool::new(false), mpsc::channel::<()>());
        std::thread::scope(|scope| {
            scope.spawn(move || {
                let is_running = || ended.recv_timeout(STEP) == Err(RecvTimeoutError::Timeout);
                while is_running() && !stop.load(Ordering::Relaxed) && worked() < time * 2 {}
                is_over.store(true, Ordering::Relaxed);
            });
            let _running = running;
            shrink(is_over)
        })
    }

    pub(super) fn is_spent(self, metrics: &Metrics, elapsed: Duration) -> bool {
        let (spent, all) = self.share(metrics, elapsed);
        spent >= all
    }

    /// The number of clusters that the budget will last for, if the others are like these.
    pub(super) fn expected_worlds(self, metrics: &Metrics, elapsed: Duration) -> u64 {
        let (spent, all) = self.share(metrics, elapsed);
        let worlds = u128::from(metrics.worlds).saturating_mul(all) / spent.max(1);
        u64::try_from(worlds).unwrap_or(u64::MAX)
    }

    fn share(self, metrics: &Metrics, elapsed: Duration) -> (u128, u128) {
        match self {
            Self::Seeds => (0, 0),
            Self::Events(all) | Self::EventsWithin(all, _) => {
                (Self::events_of(metrics).into(), all.into())
            }
            Self::Time(all) => (elapsed.as_micros(), all.as_micros()),
        }
    }
}
