//! Starts runs with faults on the job queue, and hands their results back one by one.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, mpsc};

use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::run::{Halt, RunResult};

use crate::jobs::{Jobs, Priority};

/// Runs a recipe, and stops early when the second argument returns `true`.
type Execute<'env> = dyn Fn(&Recipe, &dyn Fn() -> bool) -> Result<RunResult, Halt> + Sync + 'env;
/// Is `None` if the run never started.
type Outcome = Option<Result<RunResult, Halt>>;

pub(crate) struct Runs<'a, 'env> {
    jobs: &'a Jobs<'env>,
    execute: &'env Execute<'env>,
    /// Whether the time budget is spent, so that no further run should start.
    is_out_of_time: &'env (dyn Fn() -> bool + Sync),
    started: Vec<Started>,
}

/// Dropping it cancels the run.
struct Started {
    recipe: Recipe,
    is_cancelled: Arc<AtomicBool>,
    outcome: mpsc::Receiver<Outcome>,
    /// Whether it has failed, which makes the later seeds pointless.
    has_failed: Arc<AtomicBool>,
}

impl Drop for Started {
    fn drop(&mut self) {
        self.is_cancelled.store(true, Relaxed);
    }
}

impl<'a, 'env> Runs<'a, 'env> {
    pub(crate) fn new(
        jobs: &'a Jobs<'env>,
        execute: &'env Execute<'env>,
        is_out_of_time: &'env (dyn Fn() -> bool + Sync),
    ) -> Self {
        Self { jobs, execute, is_out_of_time, started: Vec::new() }
    }

    pub(crate) fn is_out_of_time(&self) -> bool {
        (self.is_out_of_time)()
    }

    /// Starts these recipes, and cancels all others. If `needs_first`, the first one starts even
    /// without time.
    pub(crate) fn expect(&mut self, recipes: &[Recipe], needs_first: bool) {
        self.started.retain(|run| recipes.contains(&run.recipe));
        for (position, recipe) in recipes.iter().enumerate() {
            if self.started.iter().all(|run| run.recipe != *recipe) {
                self.start(recipe.clone(), needs_first && position == 0, true);
            }
        }
    }

    /// Starts a run that is needed whatever the others find, and however late it is.
    pub(crate) fn require(&mut self, recipe: &Recipe) {
        if self.started.iter().all(|run| run.recipe != *recipe) {
            self.start(recipe.clone(), true, false);
        }
    }

    /// Waits for a run. Returns `None` if there was no time left to start it.
    pub(crate) fn take(&mut self, recipe: &Recipe) -> Outcome {
        let outcome = self.wait_for(recipe);
        let was_cut_short = matches!(outcome, None | Some(Err(Halt::Cancelled)));
        if !was_cut_short || self.is_out_of_time() {
            return outcome;
        }
        // It gave way to a failure in a run that was started on a wrong guess.
        self.require(recipe);
        self.wait_for(recipe)
    }

    /// Waits for these runs, and returns the first that has a finding or an error.
    pub(crate) fn first_failure(&mut self, recipes: &[Recipe]) -> Outcome {
        self.started.retain(|run| recipes.contains(&run.recipe));
        let mut outcomes = recipes.iter().filter_map(|recipe| self.wait_for(recipe));
        outcomes.find(is_failure)
    }

    pub(crate) fn cancel_all(&mut self) {
        self.started.clear();
    }

    fn wait_for(&mut self, recipe: &Recipe) -> Outcome {
        let position = self.started.iter().position(|run| run.recipe == *recipe)?;
        self.started.remove(position).outcome.recv().ok().flatten()
    }

    fn start(&mut self, recipe: Recipe, is_needed: bool, gives_way: bool) {
        let earlier = self.started.iter().filter(|run| gives_way && run.recipe.seed < recipe.seed);
        let earlier = Vec::from_iter(earlier.map(|run| Arc::clone(&run.has_failed)));
        let (sender, outcome) = mpsc::channel();
        let is_cancelled = Arc::<AtomicBool>::default();
        let has_failed = Arc::<AtomicBool>::default();
        self.started.push(Started {
            recipe: recipe.clone(),
            is_cancelled: Arc::clone(&is_cancelled),
            outcome,
            has_failed: Arc::clone(&has_failed),
        });

        let Self { execute, is_out_of_time, .. } = *self;
        self.jobs.submit(Priority::of_seed(recipe.seed), move |_| {
            let is_obsolete =
                || is_cancelled.load(Relaxed) || earlier.iter().any(|failed| failed.load(Relaxed));
            let should_start = !is_obsolete() && (is_needed || !is_out_of_time());
            let outcome = should_start.then(|| execute(&recipe, &is_obsolete));
            has_failed.store(outcome.as_ref().is_some_and(is_failure), Relaxed);
            _ = sender.send(outcome);
        });
    }
}

fn is_failure(result: &Result<RunResult, Halt>) -> bool {
    !matches!(result, Err(Halt::Cancelled) | Ok(RunResult { failure: None, .. }))
}
