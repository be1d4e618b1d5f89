//! The stages of a search: goals that it must reach one after the other before its main part
//! begins.
//!
//! IDEA        Each stage is a search of its own. It ends with the first level in which a state
//!             reaches the goal, and the next search begins in all these states.

use super::checks::Stage;
use super::result::{ErrorPath, SearchResult};
use super::store::Store;
use super::system::{Search, System};
use crate::ExploreError;
use crate::plan::{Progress, Stopped};

/// The stages so far.
pub(crate) struct Stages {
    /// The states in which the next search begins: the start, or the end of the last stage.
    pub(crate) first: Vec<Vec<u32>>,
    /// The goals, each with the number of steps to it; `None` if it was not reached.
    pub(crate) goals: Vec<(String, Option<usize>)>,
    /// The states that each stage visited.
    visited: Vec<Store>,
    progress: Progress,
}

impl Stages {
    pub(crate) fn new(system: &System) -> Self {
        let progress = Progress::default();
        Self { first: system.first.clone(), goals: Vec::new(), visited: Vec::new(), progress }
    }

    /// Searches for one more goal. Returns the result if the whole search ends here, because of an
    /// error or because no state reaches the goal.
    pub(crate) fn reach(
        &mut self,
        search: &Search<'_>,
        name: &str,
    ) -> Result<Option<SearchResult>, ExploreError> {
        let goal = search.system.goals.iter().position(|goal| *goal == name);
        let number = u32::try_from(self.goals.len()).unwrap_or(u32::MAX);
        let goal = goal.and_then(|goal| u32::try_from(goal).ok());
        let stage = goal.map_or_else(|| Stage::Shows(name.into(), number), Stage::Goal);
        let visited = search.breadth_first(&self.first, Some(&stage))?;
        if visited.reached.is_empty() || visited.found.is_some() {
            self.goals.push((name.into(), None));
            return Ok(Some(self.complete(visited.result())));
        }
        let steps = self.steps() + visited.progress.depth.saturating_sub(1) as usize;
        self.goals.push((name.into(), Some(steps)));
        self.progress = self.progress.and(visited.progress);
        self.first = visited.reached.iter().map(|id| visited.store.state(*id).to_vec()).collect();
        self.visited.push(visited.store);
        Ok(None)
    }

    /// The result of the whole search, from the result of the search after these stages.
    pub(crate) fn complete(&self, last: SearchResult) -> SearchResult {
        let is_staged = !self.visited.is_empty();
        let staged = is_staged.then_some(Stopped::Staged).filter(|_| last.error.is_none());
        SearchResult {
            progress: self.progress.and(last.progress),
            stopped: last.stopped.or(staged),
            error: last.error.map(|path| self.extend(path)),
            is_shortest: last.is_shortest && !is_staged,
            goals: last.goals.iter().map(|steps| steps.map(|steps| steps + self.steps())).collect(),
        }
    }

    /// The number of steps from the start to the end of the last stage.
    fn steps(&self) -> usize {
        self.goals.iter().rev().find_map(|(_, steps)| *steps).unwrap_or(0)
    }

    /// Extends a path that begins after the last stage, so that it begins at the start.
    fn extend(&self, path: ErrorPath) -> ErrorPath {
        let mut states = path.states;
        for store in self.visited.iter().rev() {
            let Some(id) = states.first().and_then(|first| store.find(first)) else { break };
            let mut before = store.states_to(id);
            before.pop();
            states.splice(0..0, before);
        }
        ErrorPath { states, ..path }
    }
}
