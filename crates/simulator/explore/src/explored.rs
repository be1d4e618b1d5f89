//! Search results.

use crate::describe::Counterexample;
use crate::plan::{Progress, Stopped, Strategy};
use crate::search::{SearchResult, System, one_in};
use crate::state::Run;

/// The result of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explored {
    /// Statistics about the search.
    pub progress: Progress,
    /// Why the search was incomplete, or `None` if it was exhaustive or found a violation.
    pub stopped: Option<Stopped>,
    /// The violation and the run that leads to it, if the search found one.
    pub counterexample: Option<Counterexample>,
    /// Whether the counterexample is known to be as short as possible.
    pub is_shortest: bool,
    /// The number of steps to each goal, or `None` if it was not reached. This is the shortest
    /// distance in a breadth-first search, and the length of the first path found otherwise.
    pub goals: Vec<(&'static str, Option<usize>)>,
    /// The plan's intermediate goals, each with the step count from which the search continued, or
    /// `None` if the goal was not reached.
    pub stages: Vec<(String, Option<usize>)>,
    /// The liveness properties that could not be decided, each with the number of states that
    /// prevented a decision.
    pub undecided: Vec<(&'static str, u64)>,
    /// The order in which the search visited the states.
    pub strategy: Strategy,
    /// How much of the simulated run was reproduced, when searching around a run.
    pub followed: Option<Followed>,
    /// The number of times that a handler ran.
    pub calls: u64,
}

/// How much of a simulated run the explorer could reproduce.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Followed {
    /// The number of inputs reproduced, counting messages, requests, timers, crashes and starts.
    pub inputs: usize,
    /// The total number of inputs in the run.
    pub of: usize,
    /// The first input that no explorer step matched, if any. If this is `None` but `inputs < of`,
    /// the explorer found a violation or the run was too long.
    pub diverged: Option<String>,
}

impl Explored {
    /// Returns whether the search was exhaustive, decided every property and found no violation.
    pub const fn holds(&self) -> bool {
        self.counterexample.is_none() && self.stopped.is_none() && self.undecided.is_empty()
    }

    /// Estimates the odds, as one in `n`, that a hash collision made the search skip a state and
    /// possibly miss a violation. Returns `None` if that cannot happen. The estimate assumes
    /// uniformly random hashes.
    pub fn omission(&self) -> Option<u64> {
        match self.strategy {
            Strategy::DepthFirst => one_in(self.progress.unique),
            Strategy::BreadthFirst | Strategy::Walks { .. } => None,
        }
    }

    /// Asserts that [`holds`](Self::holds) is true, for tests.
    ///
    /// # Panics
    /// Panics with the counterexample's steps if the search found a violation. Also panics if the
    /// search was incomplete or left a property undecided.
    pub fn assert_holds(&self) {
        if let Some(found) = &self.counterexample {
            let steps = found.steps.join("\n  ");
            panic!("{}: {}\n  {steps}", found.finding.id, found.finding.sentence);
        }
        assert!(self.holds(), "stopped: {:?}, inconclusive: {:?}", self.stopped, self.undecided);
    }
}

impl System {
    /// Describes the result of a search.
    pub(crate) fn describe(&self, strategy: Strategy, result: SearchResult) -> Explored {
        let SearchResult { progress, stopped, error, is_shortest, goals } = result;
        let undecided = if error.is_some() { &[][..] } else { &self.liveness };
        Explored {
            progress,
            stopped,
            counterexample: error.map(|path| self.counterexample(&self.run(&path))),
            is_shortest,
            goals: self.goals.iter().copied().zip(goals).collect(),
            stages: Vec::new(),
            undecided: undecided.iter().map(|name| (*name, progress.unique)).collect(),
            strategy,
            followed: None,
            calls: self.shared().calls,
        }
    }

    /// Describes a run that ends in an error.
    pub(crate) fn counterexample(&self, run: &Run) -> Counterexample {
        Counterexample::new(&mut *self.shared().cluster, &self.layout, &self.first, run)
    }

    /// The error that a node makes when it starts, if there is one.
    pub(crate) fn start_counterexample(&self) -> Option<Counterexample> {
        let violation = self.start_error?;
        Some(self.counterexample(&Run { first: Vec::new(), steps: Vec::new(), violation }))
    }

    /// The result if a node makes an error when it starts.
    pub(crate) fn start_failure(&self, strategy: Strategy) -> Option<Explored> {
        let counterexample = self.start_counterexample()?;
        let goals = vec![None; self.goals.len()];
        let result = SearchResult { is_shortest: true, goals, ..SearchResult::default() };
        let explored = self.describe(strategy, result);
        Some(Explored { counterexample: Some(counterexample), undecided: Vec::new(), ..explored })
    }
}
