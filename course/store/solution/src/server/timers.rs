//! A set of timers, indexed by both name and deadline.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

pub struct Timers<T> {
    deadlines: BTreeMap<T, Instant>,
    order: BTreeSet<(Instant, T)>,
}

impl<T: Clone + Ord> Timers<T> {
    pub fn new() -> Self {
        Self { deadlines: BTreeMap::new(), order: BTreeSet::new() }
    }

    pub fn set(&mut self, timer: T, after: Duration) {
        self.cancel(timer.clone());
        let deadline = Instant::now() + after;
        self.deadlines.insert(timer.clone(), deadline);
        self.order.insert((deadline, timer));
    }

    pub fn cancel(&mut self, timer: T) {
        if let Some(deadline) = self.deadlines.remove(&timer) {
            self.order.remove(&(deadline, timer));
        }
    }

    pub fn until_next(&self) -> Duration {
        let next = self.order.first();
        next.map_or(Duration::MAX, |(deadline, _)| {
            deadline.saturating_duration_since(Instant::now())
        })
    }

    /// Removes and returns the earliest timer that had expired by `instant`.
    pub fn pop(&mut self, instant: Instant) -> Option<T> {
        let (_, timer) = self.order.first().filter(|(deadline, _)| *deadline <= instant)?.clone();
        self.cancel(timer.clone());
        Some(timer)
    }
}
