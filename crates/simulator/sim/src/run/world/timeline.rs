//! What the clients of a run get, and what it costs, over time: for comparing two runs.

use super::{Run, World, check, nanos, with_cluster};
use crate::run::subject::Subject;
use crate::{Detail, Recipe, RecipeError};

/// The number of steps into which the time with requests is divided.
const STEPS: u64 = 30;

/// The course of a run while its clients send their ordinary requests.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Timeline {
    /// The duration of a step.
    pub step_ns: u64,
    /// For each step, the operations that have succeeded in it.
    pub successes: Vec<u64>,
    /// For each step, the longest latency of the successful operations that have begun in it.
    pub latency_ns: Vec<u64>,
    /// For each step, the messages between nodes.
    pub messages: Vec<u64>,
    /// The time in which somebody had sent a request, and no request had succeeded since.
    pub stalled_ns: u64,
    stalled_since: Option<u64>,
    /// The beginnings and the ends of the faults, each with the first success of a write that was
    /// sent after it.
    changes: Vec<(u64, Option<u64>)>,
}

/// Runs `recipe`, and also returns its timeline.
///
/// # Errors
/// When the program cannot run the recipe, or the recipe is for another workload.
pub fn run_with_timeline(
    subject: &dyn Subject,
    recipe: &Recipe,
) -> Result<(Run, Timeline), RecipeError> {
    check(subject, recipe)?;
    with_cluster(subject, recipe, |cluster| {
        let mut world = World::new(recipe, cluster, Detail::Verdict);
        let lasts = if recipe.keeps_asking { world.last_at } else { nanos(recipe.config.duration) };
        let times = recipe.faults.iter().flat_map(|it| [it.at, it.ends()]).filter(|_| recipe.mild);
        let changes = times.map(|at| (at.as_nanos(), None)).collect();
        world.timeline = Some(Box::new(Timeline { changes, ..Timeline::new(lasts) }));
        world.run_to_end();
        let mut timeline = *world.timeline.take().expect("nothing else takes it");
        timeline.end_stall(lasts);
        (world.finish().run, timeline)
    })
}

impl Timeline {
    fn new(lasts: u64) -> Self {
        let zeros = || (0..STEPS).map(|_| 0).collect();
        Self {
            step_ns: lasts.div_ceil(STEPS).max(1),
            successes: zeros(),
            latency_ns: zeros(),
            messages: zeros(),
            stalled_ns: 0,
            stalled_since: None,
            changes: Vec::new(),
        }
    }

    /// In a mild cluster: the mean time from the beginning or the end of a fault until a write
    /// succeeds that was sent afterwards.
    pub fn recovery_ns(&self) -> Option<u64> {
        let end = self.step_ns * STEPS;
        let times = self.changes.iter().map(|(at, until)| until.unwrap_or(end).saturating_sub(*at));
        times.sum::<u64>().checked_div(self.changes.len() as u64)
    }

    pub(super) fn on_written(&mut self, now: u64, took: u64) {
        for (_, until) in self.changes.iter_mut().filter(|(at, _)| *at <= now - took) {
            until.get_or_insert(now);
        }
    }

    pub(super) fn on_request(&mut self, now: u64) {
        self.stalled_since.get_or_insert(now);
    }

    pub(super) fn on_success(&mut self, now: u64, took: u64) {
        self.end_stall(now);
        let (begun, ended) = (self.step(now - took), self.step(now));
        if let Some(count) = self.successes.get_mut(ended) {
            *count += 1;
        }
        if let Some(longest) = self.latency_ns.get_mut(begun) {
            *longest = took.max(*longest);
        }
    }

    #[cold]
    pub(super) fn on_message(&mut self, now: u64) {
        let step = self.step(now);
        if let Some(count) = self.messages.get_mut(step) {
            *count += 1;
        }
    }

    fn end_stall(&mut self, now: u64) {
        let now = now.min(self.step_ns * STEPS);
        self.stalled_ns += self.stalled_since.take().map_or(0, |since| now.saturating_sub(since));
    }

    fn step(&self, at: u64) -> usize {
        usize::try_from(at / self.step_ns).unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_lasts_from_the_first_request_to_any_success() {
        let mut timeline = Timeline::new(300);
        timeline.on_request(10);
        timeline.on_request(40);
        timeline.on_success(45, 5);
        timeline.on_success(90, 80);
        timeline.on_request(280);
        timeline.on_success(900, 620);
        assert_eq!(timeline.stalled_ns, 35 + 20);
        assert_eq!((timeline.latency_ns[1], timeline.latency_ns[4]), (80, 5));
        assert_eq!(timeline.successes.iter().sum::<u64>(), 2);
    }
}
