//! How a caller follows a run that is still in progress.

use std::time::Duration;

use super::result::RunResult;
use crate::races::trial::Sighting;

pub trait Monitor {
    /// Whether the run should stop.
    fn is_cancelled(&self) -> bool;

    /// The run waits for this to return. That takes no simulated time.
    fn on_trials(&self, _news: TrialNews) {}

    /// How much of their share of a time limit the race trials have used, in percent.
    fn time_used(&self) -> u128 {
        0
    }
}

impl<F: Fn() -> bool> Monitor for F {
    fn is_cancelled(&self) -> bool {
        self()
    }
}

pub enum TrialNews {
    /// The number of pairs in each shard of the plan.
    Planned(Vec<usize>),
    /// The number of pairs that this run has yet to finish.
    PairsLeft(usize),
    TrialFinished,
    /// A suspect, with a run that shows it unless only a check has noticed it.
    Seen(Box<Sighting>, Option<Box<RunResult>>),
    Slow(SlowRequest),
}

/// A request that takes most of the real time of a visit.
pub struct SlowRequest {
    pub name: String,
    pub time: Duration,
    /// The time of all requests, including this one.
    pub total: Duration,
}
