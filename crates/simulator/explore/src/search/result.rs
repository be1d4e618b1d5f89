//! The result of a search in numbers, without the visited states.

use crate::plan::{Progress, Stopped};
use crate::state::{Step, Violation};

/// The result of a search.
#[derive(Default)]
pub(crate) struct SearchResult {
    pub(crate) progress: Progress,
    /// The reason why the search did not see everything. `None` if it found an error.
    pub(crate) stopped: Option<Stopped>,
    pub(crate) error: Option<ErrorPath>,
    /// Whether no path to an error is shorter.
    pub(crate) is_shortest: bool,
    /// For each goal, the number of steps of a path to it.
    pub(crate) goals: Vec<Option<usize>>,
}

/// A path to an error: its states, and the step out of the last state if this step is wrong.
#[derive(Clone, Debug)]
pub(crate) struct ErrorPath {
    pub(crate) states: Vec<Vec<u32>>,
    pub(crate) step: Option<Step>,
    pub(crate) violation: Violation,
}

impl ErrorPath {
    /// The number of steps.
    pub(crate) fn len(&self) -> usize {
        self.states.len() - 1 + usize::from(self.step.is_some())
    }
}
