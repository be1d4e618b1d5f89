//! Paths to errors, and a method to shorten them.
//!
//! PROBLEM     A depth-first search, a walk and a run of the simulator reach an error on a long
//!             path. A search from the start for a shortest path may take too long.
//! IDEA        Near the end of the path, the error is only a few steps away. So a breadth-first
//!             search begins near the end of the path, the next one begins one state earlier, and
//!             so on back to the start. Each search ends before a new path would be as long as the
//!             old one. If it finds an error, the new path replaces the old one.
//! RULES       If the searches get back to the start within their limits, no path is shorter.

use super::breadth_first::Visited;
use super::result::{ErrorPath, SearchResult};
use super::system::{Search, System};
use crate::ExploreError;
use crate::plan::{Limits, Progress, Stopped};
use crate::state::{Run, Step, Violation};

/// The maximum number of states that are used to shorten the path of a depth-first search or of a
/// walk.
const STATES_MAX: u64 = 1 << 20;

/// The result of an attempt to shorten a path.
pub(crate) struct Shortened {
    pub(crate) path: ErrorPath,
    /// Whether no path is shorter.
    pub(crate) is_shortest: bool,
    pub(crate) progress: Progress,
}

impl Visited {
    /// The result of the search, without its states.
    pub(crate) fn result(&self) -> SearchResult {
        let steps = |state: &u32| self.store.path(*state).len() - 1;
        SearchResult {
            progress: self.progress,
            stopped: self.stopped.filter(|_| self.found.is_none()),
            error: self.error_path(),
            is_shortest: true,
            goals: self.goals.iter().map(|state| state.as_ref().map(steps)).collect(),
        }
    }

    /// The path to the error that the search found.
    pub(crate) fn error_path(&self) -> Option<ErrorPath> {
        let found = self.found.as_ref()?;
        let states = self.store.states_to(found.state);
        Some(ErrorPath { states, step: found.step, violation: found.violation })
    }
}

impl System {
    /// The steps of a path to an error.
    pub(crate) fn run(&self, path: &ErrorPath) -> Run {
        let mut steps = self.steps_between(&path.states);
        let mut violation = path.violation;
        if let (Some(wrong), Some(last)) = (path.step, path.states.last()) {
            let successors = self.expander().successors(last);
            let step = successors
                .into_iter()
                .map(|(step, _)| step)
                .find(|step| step.error != 0 && step.kind == wrong.kind);
            let step = step.unwrap_or(wrong);
            steps.push((last.clone(), step));
            violation = Violation::Step(step.error);
        }
        Run { first: path.states[0].clone(), steps, violation }
    }

    /// The steps between consecutive states, each with the state before it.
    pub(crate) fn steps_between(&self, states: &[Vec<u32>]) -> Vec<(Vec<u32>, Step)> {
        let mut expander = self.expander();
        let mut steps = Vec::new();
        for pair in states.windows(2) {
            let mut found = None;
            expander.expand(&pair[0], &mut |step: Step, after: &[u32]| {
                if step.error == 0 && after == pair[1] {
                    found.get_or_insert(step);
                }
            });
            steps.extend(found.map(|step| (pair[0].clone(), step)));
        }
        steps
    }
}

impl Search<'_> {
    /// Shortens the path to the error, if there is one.
    pub(crate) fn shorten_error(&self, result: SearchResult) -> Result<SearchResult, ExploreError> {
        let Some(path) = result.error else { return Ok(result) };
        let states = STATES_MAX.min(self.limits.states);
        let search = Self { limits: Limits { states, ..self.limits }, ..*self };
        let Shortened { path, is_shortest, .. } = search.shorten(path)?;
        Ok(SearchResult { error: Some(path), is_shortest, ..result })
    }

    /// Searches for a shorter path to any error, within the limits.
    pub(crate) fn shorten(&self, path: ErrorPath) -> Result<Shortened, ExploreError> {
        let mut path = path;
        let mut progress = Progress::default();
        for at in (0..path.states.len()).rev() {
            let Some(depth) = path.len().checked_sub(1 + at) else { continue };
            let depth = u32::try_from(depth).unwrap_or(u32::MAX);
            let states = self.limits.states.saturating_sub(progress.unique);
            let search = Self { limits: Limits { states, depth, ..self.limits }, ..*self };
            let visited = if at == 0 {
                search.breadth_first(&self.system.first, None)?
            } else {
                search.breadth_first(&path.states[at..=at], None)?
            };
            progress.states += visited.progress.states;
            progress.unique += visited.progress.unique;
            progress.expanded += visited.progress.expanded;
            progress.depth = progress.depth.max(visited.progress.depth);
            progress.memory_bytes = progress.memory_bytes.max(visited.progress.memory_bytes);
            if let Some(rest) = visited.error_path() {
                let before = path.states[..at].iter().cloned();
                let states = before.chain(rest.states).collect();
                let found = ErrorPath { states, ..rest };
                if found.len() < path.len() {
                    path = found;
                }
            } else if visited.stopped.is_some_and(|why| why != Stopped::Depth) {
                return Ok(Shortened { path, is_shortest: false, progress });
            }
        }
        Ok(Shortened { path, is_shortest: true, progress })
    }
}
