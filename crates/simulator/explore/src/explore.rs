//! Explores a model: first the stages of the plan, then the main search, then the liveness
//! properties.

use std::sync::atomic::AtomicBool;

use splitbrain_core::{Request, Response};

use crate::ExploreError;
use crate::explored::Explored;
use crate::liveness::Decision;
use crate::model::{Model, Shareable};
use crate::plan::{Control, Plan, Strategy};
use crate::search::{Search, Stages, Store, System};

impl<N> Model<N>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    /// Explores all runs, breadth-first, on one thread, within
    /// [`Limits::STANDARD`](crate::Limits::STANDARD).
    ///
    /// # Errors
    /// Returns an error if the model cannot be explored.
    pub fn run(self) -> Result<Explored, ExploreError> {
        self.run_as(Plan::STANDARD)
    }

    /// Explores the model according to `plan`, on one thread.
    ///
    /// # Errors
    /// Returns an error if the model cannot be explored.
    pub fn run_as(self, plan: impl Into<Plan>) -> Result<Explored, ExploreError> {
        let stop = AtomicBool::new(false);
        let control = Control { progress: &|_| (), stop: &stop, threads: 1 };
        explore(self, plan, control)
    }
}

/// Explores the runs of a model according to a plan. With [`Limits`](crate::Limits) as the plan,
/// the search is breadth-first.
///
/// # Errors
/// Returns an error if the model cannot be explored.
pub fn explore<N>(
    model: Model<N>,
    plan: impl Into<Plan>,
    control: Control<'_>,
) -> Result<Explored, ExploreError>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    let plan = plan.into();
    System::new(model, N::start)?.explore(&plan, control)
}

impl System {
    /// Explores as the plan says.
    pub(crate) fn explore(
        &self,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Explored, ExploreError> {
        if let Some(failure) = self.start_failure(plan.strategy) {
            return Ok(failure);
        }
        let sleep_sets = plan.sleep_sets;
        let search = Search { system: self, sleep_sets, limits: plan.limits, control };
        let mut stages = Stages::new(self);
        let mut last = None;
        for goal in &plan.reach {
            last = stages.reach(&search, goal)?;
            if last.is_some() {
                break;
            }
        }
        let explored = match last {
            Some(result) => self.describe(plan.strategy, result),
            None => self.explore_after(&stages, &search, plan.strategy)?,
        };
        Ok(Explored { stages: stages.goals, ..explored })
    }

    /// The main search, which begins at the end of the last stage.
    fn explore_after(
        &self,
        stages: &Stages,
        search: &Search<'_>,
        strategy: Strategy,
    ) -> Result<Explored, ExploreError> {
        let result = match strategy {
            Strategy::BreadthFirst => {
                let visited = search.breadth_first(&stages.first, None)?;
                let explored = self.describe(strategy, stages.complete(visited.result()));
                return self.decide_liveness(&visited.store, explored);
            }
            Strategy::DepthFirst => search.depth_first(&stages.first)?,
            Strategy::Walks { walks, seed } => search.walks(&stages.first, walks, seed)?,
        };
        Ok(self.describe(strategy, search.shorten_error(stages.complete(result))?))
    }

    /// Decides the liveness properties, if the search saw all states and found no error.
    fn decide_liveness(&self, store: &Store, explored: Explored) -> Result<Explored, ExploreError> {
        let mut explored = explored;
        if explored.counterexample.is_some() || explored.stopped.is_some() {
            return Ok(explored);
        }
        explored.undecided.clear();
        for (property, name) in self.liveness.iter().enumerate() {
            match self.decide(store, property)? {
                Decision::Holds => {}
                Decision::Undecided(states) => explored.undecided.push((*name, states)),
                Decision::Fails(run) => {
                    explored.counterexample = Some(self.counterexample(&run));
                    break;
                }
            }
        }
        Ok(explored)
    }
}
