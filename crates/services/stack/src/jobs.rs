//! One queue for all the runs of a test, so that no core waits for a stage to end.
//!
//! Jobs finish in any order. Whoever submits them must use their results in a fixed order, so that
//! the number of threads never changes the verdict.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;

/// The first comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    Confirmation,
    /// The shards of the race trials and the runs with faults take turns.
    Turn(u64),
}

impl Priority {
    pub(crate) const fn of_shard(shard: usize) -> Self {
        Self::Turn(2 * shard as u64)
    }

    /// The first seed with faults is 1, and follows the second shard.
    pub(crate) const fn of_seed(seed: u64) -> Self {
        Self::Turn(seed.saturating_mul(2).saturating_add(1))
    }
}

type Job<'env> = Box<dyn FnOnce(&Jobs<'env>) + Send + 'env>;

pub(crate) struct Jobs<'env> {
    state: Mutex<State<'env>>,
    has_changed: Condvar,
}

#[derive(Default)]
struct State<'env> {
    /// Jobs with the same priority start in the order in which they were submitted.
    waiting: BTreeMap<(Priority, u64), Job<'env>>,
    submitted: u64,
    idle_threads: usize,
    is_closed: bool,
    panic: Option<Box<dyn Any + Send>>,
}

/// Lets the threads end, even if the caller panics.
struct CloseOnDrop<'a, 'env>(&'a Jobs<'env>);

impl<'env> Jobs<'env> {
    /// Once `work` returns, the jobs that have not started are dropped, and the others are awaited.
    pub(crate) fn with<T>(threads: usize, work: impl FnOnce(&Self) -> T) -> T {
        let threads = threads.max(1);
        let state = State { idle_threads: threads, ..State::default() };
        let jobs = Self { state: Mutex::new(state), has_changed: Condvar::new() };
        let result = thread::scope(|scope| {
            let _close = CloseOnDrop(&jobs);
            for _ in 0..threads {
                scope.spawn(|| jobs.serve());
            }
            work(&jobs)
        });
        if let Some(payload) = jobs.lock().panic.take() {
            panic::resume_unwind(payload);
        }
        result
    }

    pub(crate) fn submit(&self, priority: Priority, job: impl FnOnce(&Self) + Send + 'env) {
        let mut state = self.lock();
        state.submitted += 1;
        let key = (priority, state.submitted);
        state.waiting.insert(key, Box::new(job));
        self.has_changed.notify_one();
    }

    /// Lets a job start another one at once. If no thread is free, the caller waits for it.
    pub(crate) fn run_next(&self, job: impl FnOnce(&Self) + Send + 'env) {
        let has_free_thread = {
            let state = self.lock();
            state.idle_threads > state.waiting.len()
        };
        if has_free_thread {
            self.submit(Priority::Confirmation, job);
        } else {
            job(self);
        }
    }

    fn serve(&self) {
        let mut state = self.lock();
        while !state.is_closed {
            let Some((_, job)) = state.waiting.pop_first() else {
                state = self.has_changed.wait(state).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            state.idle_threads -= 1;
            drop(state);
            // The thread has to go on, or the caller would wait forever for the remaining jobs.
            let outcome = panic::catch_unwind(AssertUnwindSafe(|| job(self)));
            state = self.lock();
            state.idle_threads += 1;
            state.panic = state.panic.take().or(outcome.err());
        }
    }

    fn lock(&self) -> MutexGuard<'_, State<'env>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for CloseOnDrop<'_, '_> {
    fn drop(&mut self) {
        let Self(jobs) = self;
        jobs.lock().is_closed = true;
        jobs.has_changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_confirmation_comes_before_the_rest_of_its_job_and_faults_take_turns_with_trials() {
        let (sender, receiver) = mpsc::channel();
        let order = Jobs::with(1, |jobs| {
            jobs.submit(Priority::of_shard(0), move |jobs| {
                let say = |name| {
                    let sender = sender.clone();
                    move |_: &Jobs<'_>| sender.send(name).unwrap()
                };
                jobs.submit(Priority::of_seed(2), say("seed 2"));
                jobs.submit(Priority::of_seed(1), say("seed 1"));
                jobs.submit(Priority::of_shard(1), say("shard 1"));
                jobs.submit(Priority::of_shard(2), say("shard 2"));
                jobs.run_next(say("confirmation"));
                sender.send("own shard").unwrap();
            });
            Vec::from_iter(receiver)
        });
        assert_eq!(order, ["confirmation", "own shard", "shard 1", "seed 1", "shard 2", "seed 2"]);
    }
}
