//! Random walks: runs in which every step is chosen at random.
//!
//! IDEA        If there are too many states, a walk still gets deep, and thousands of walks reach
//!             many different states. Each walk has its own random numbers, so a walk that finds an
//!             error can be repeated.
//! CAVEATS     A search by walks that finds nothing proves nothing.

use std::sync::atomic::Ordering;

use splitbrain_core::{Key, Rng};

use super::expand::Expander;
use super::result::{ErrorPath, SearchResult};
use super::system::Search;
use crate::ExploreError;
use crate::plan::Stopped;
use crate::state::{Step, Violation};

/// The maximum length of a walk if the plan sets no lower limit: the model may have runs without an
/// end.
const LENGTH_MAX: u32 = 1_000;
/// The number of walks between two progress reports.
const REPORT_EVERY: u64 = 64;

/// The successors of a state, one after the other.
#[derive(Default)]
struct Successors {
    words: Vec<u32>,
    /// Each step, and the end of the state after it.
    steps: Vec<(Step, usize)>,
}

impl Search<'_> {
    /// Takes random walks from the given states, with random numbers from `seed`. Stops early if a
    /// walk finds an error.
    pub(crate) fn walks(
        &self,
        first: &[Vec<u32>],
        walks: u64,
        seed: u64,
    ) -> Result<SearchResult, ExploreError> {
        let mut result = self.no_result();
        let mut expander = self.system.expander();
        for walk in 0..walks {
            let mut rng = Key::new(seed).derive(walk).rng();
            result.error = self.walk(first, &mut rng, &mut expander, &mut result)?;
            if result.error.is_some() {
                result.stopped = None;
                break;
            }
            if walk % REPORT_EVERY == REPORT_EVERY - 1 {
                (self.control.progress)(result.progress);
            }
            result.stopped = Some(Stopped::Walked);
            if self.control.stop.load(Ordering::Relaxed) {
                result.stopped = Some(Stopped::Asked);
                break;
            }
        }
        result.progress.memory_bytes = self.system.shared().bytes() * 2;
        Ok(result)
    }

    fn walk(
        &self,
        first: &[Vec<u32>],
        rng: &mut Rng,
        expander: &mut Expander<'_>,
        result: &mut SearchResult,
    ) -> Result<Option<ErrorPath>, ExploreError> {
        let mut states = vec![rng.pick(first).clone()];
        let mut next = Successors::default();
        result.progress.states += 1;
        loop {
            let steps = u32::try_from(states.len() - 1).unwrap_or(u32::MAX);
            result.progress.depth = result.progress.depth.max(steps.saturating_add(1));
            result.progress.unique += 1;
            let Some(state) = states.last() else { return Ok(None) };
            self.note_goals(expander, state, steps, result);
            if let Some(violation) = self.system.checks.violation(&mut expander.cache, state) {
                return Ok(Some(ErrorPath { states, step: None, violation }));
            }
            if steps >= self.limits.depth.min(LENGTH_MAX) {
                return Ok(None);
            }
            next.words.clear();
            next.steps.clear();
            expander.expand(state, &mut |step: Step, after: &[u32]| {
                next.words.extend_from_slice(after);
                next.steps.push((step, next.words.len()));
            });
            result.progress.expanded += 1;
            result.progress.states += next.steps.len() as u64;
            if let Some(error) = expander.cache.error.take() {
                return Err(error);
            }
            // If a wrong step is possible, the walk takes it and not a random one.
            if let Some((step, _)) = next.steps.iter().find(|(step, _)| step.error != 0) {
                let violation = Violation::Step(step.error);
                return Ok(Some(ErrorPath { states, step: Some(*step), violation }));
            }
            if next.steps.is_empty() {
                return Ok(None);
            }
            let drawn = usize::try_from(rng.below(next.steps.len() as u64)).unwrap_or(0);
            let begin = if drawn == 0 { 0 } else { next.steps[drawn - 1].1 };
            states.push(next.words[begin..next.steps[drawn].1].to_vec());
        }
    }
}
