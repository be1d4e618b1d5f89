//! Does the same work for each seed of a plan, on all its threads.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use splitbrain_sim::RecipeError;

use super::claim::claim;
use super::{Control, Plan, Progress, lock, stopwatch};

/// The results in the order of the seeds. If the work is stopped, the last ones are missing.
pub(crate) fn each_seed<T: Send>(
    plan: &Plan,
    control: Control<'_>,
    work: &(dyn Fn(u64) -> Result<T, RecipeError> + Sync),
) -> Result<Vec<T>, RecipeError> {
    let (start, end, elapsed) = (plan.seeds.start, plan.seeds.end, stopwatch());
    let (next, results) = (AtomicU64::new(start), Mutex::new(BTreeMap::new()));
    let take = |seed: u64| (seed < end && !control.is_stopped()).then(|| seed + 1);
    let thread = || {
        while let Some(seed) = claim(&next, take) {
            let result = work(seed);
            if result.is_err() {
                next.store(end, Ordering::Relaxed);
            }
            lock(&results).insert(seed, result);
            (control.progress)(Progress::of(seed - start, end - start, elapsed(), false));
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..plan.threads {
            scope.spawn(thread);
        }
        thread();
    });
    std::mem::take(&mut *lock(&results)).into_values().collect()
}
