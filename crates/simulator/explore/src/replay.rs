//! Replays the steps of a counterexample.

use splitbrain_core::{Request, Response};

use crate::ExploreError;
use crate::describe::{CYCLE, Counterexample, first_state, step_text};
use crate::model::{Model, Shareable};
use crate::search::System;
use crate::state::{Run, Step, Violation};

/// The result of a replay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Replay {
    /// A violation occurred, possibly before the last step.
    Fails(Box<Counterexample>),
    /// All steps completed without a violation.
    Holds,
    /// A step is no longer possible, because the node behaved differently earlier in the run.
    Diverges {
        /// The index of the step, from 0.
        at: usize,
        /// The step.
        step: String,
    },
}

/// Replays the steps of a [`Counterexample`].
///
/// # Errors
/// Returns an error if the model cannot be explored.
pub fn replay<N>(model: Model<N>, steps: &[impl AsRef<str>]) -> Result<Replay, ExploreError>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    System::new(model, N::start)?.replay(steps)
}

impl System {
    /// Repeats the steps of a counterexample, which are given in words.
    pub(crate) fn replay(&self, lines: &[impl AsRef<str>]) -> Result<Replay, ExploreError> {
        if let Some(failure) = self.start_counterexample() {
            return Ok(Replay::Fails(Box::new(failure)));
        }
        let mut lines = lines.iter().map(AsRef::as_ref).enumerate().peekable();
        let begin = (0..self.first.len())
            .find(|at| lines.next_if(|(_, line)| *line == first_state(*at)).is_some());
        let first = &self.first[begin.unwrap_or(0)];
        let fails = |steps, violation| {
            let run = Run { first: first.clone(), steps, violation };
            Ok(Replay::Fails(Box::new(self.counterexample(&run))))
        };
        let mut state = first.clone();
        let mut expander = self.expander();
        let mut steps: Vec<(Vec<u32>, Step)> = Vec::new();
        let mut stem = None;
        loop {
            let violation = match steps.last().map_or(0, |(_, step)| step.error) {
                0 => self.checks.violation(&mut expander.cache, &state),
                error => Some(Violation::Step(error)),
            };
            if let Some(violation) = violation {
                return fails(steps, violation);
            }
            let Some((at, line)) = lines.next() else { break };
            if line == CYCLE {
                stem = Some(steps.len());
                continue;
            }
            let successors = expander.successors(&state);
            if let Some(error) = expander.cache.error.take() {
                return Err(error);
            }
            let is_wanted = |step: Step| {
                step_text(&mut *self.shared().cluster, &self.layout, &state, step) == line
            };
            let taken = successors.into_iter().find(|(step, _)| is_wanted(*step));
            let Some((step, after)) = taken else {
                return Ok(Replay::Diverges { at, step: line.into() });
            };
            steps.push((std::mem::replace(&mut state, after), step));
        }
        let Some(stem) = stem else { return Ok(Replay::Holds) };
        match self.violated_by_cycle(&steps, &state, stem)? {
            Some(property) => {
                let length = steps.len() - stem;
                fails(steps, Violation::cycle(property, length))
            }
            None => Ok(Replay::Holds),
        }
    }
}
