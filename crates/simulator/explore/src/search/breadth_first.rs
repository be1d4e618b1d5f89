//! Breadth-first search on several threads. It finds an error on a shortest path.
//!
//! PROBLEM     If threads run ahead of each other, they find a long path before a short one, and a
//!             different path each time.
//! IDEA        The search goes level by level, in rounds of two phases. In the first phase, each
//!             thread expands states and sorts the successors by the part of the store that they
//!             belong to. No thread writes to the store. In the second phase, each thread adds the
//!             successors of all threads to its own parts of the store, which no other thread reads
//!             meanwhile. The only lock protects the shared cache of transitions, which a thread
//!             uses only for new entries.
//! RULES       The number of states, the verdict and the length of the counterexample are the same
//!             for any number of threads. Among several equally short counterexamples, the reported
//!             one may differ.
//!             If a level contains an error, the search finishes this level and then ends. The
//!             search also ends after the current level if the number of states reaches the limit.
//!             It then discards all further successors, and reports the number of states that it
//!             has examined.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::checks::Stage;
use super::expand::Expander;
use super::sleep::{SleepSet, SleepingStep, WORDS};
use super::store::{PARTS, Part, Store, id, part_of, place};
use super::system::Search;
use crate::ExploreError;
use crate::plan::{Progress, Stopped};
use crate::state::{NONE, Step, Violation, hash_words, tag};

/// An error that was found: the state, and the wrong step from this state if there is one.
#[derive(Clone, Debug)]
pub(crate) struct Found {
    pub(crate) violation: Violation,
    pub(crate) state: u32,
    pub(crate) step: Option<Step>,
}

/// The result of a breadth-first search, with all visited states.
#[derive(Default)]
pub(crate) struct Visited {
    pub(crate) store: Store,
    pub(crate) progress: Progress,
    pub(crate) stopped: Option<Stopped>,
    pub(crate) found: Option<Found>,
    /// For each goal, a state that reaches it.
    pub(crate) goals: Vec<Option<u32>>,
    /// The states of the last level that reach the goal of the stage.
    pub(crate) reached: Vec<u32>,
}

/// Successors for one part of the store, one after the other. Each is stored as: tag (half of its
/// hash), parent, number of words, number of sleeping steps, the words, the sleeping steps.
type Successors = Vec<u32>;

/// The data of one thread.
struct Worker<'a> {
    expander: Expander<'a>,
    /// The successors for each part of the store.
    successors: Vec<Successors>,
    states: u64,
    expanded: u64,
    found: Option<Found>,
    goals: Vec<(u32, u32)>,
    reached: Vec<u32>,
}

/// A range of states in one part of the store: the part, the begin and the end.
type Batch = (usize, u32, u32);

/// The number of states that a thread takes at a time.
const BATCH: u32 = 256;
/// The maximum number of states that are expanded in one round.
const ROUND: u32 = 1 << 15;

impl<'a> Search<'a> {
    /// Searches breadth-first from the given states. If there is a stage, the search ends with the
    /// first level in which a state reaches its goal.
    pub(crate) fn breadth_first(
        &self,
        first: &[Vec<u32>],
        stage: Option<&Stage>,
    ) -> Result<Visited, ExploreError> {
        let goals = vec![None; self.system.goals.len()];
        let mut visited = Visited { goals, ..Visited::default() };
        for state in first {
            let hash = hash_words(state);
            let mut successors = Successors::new();
            push(&mut successors, hash, NONE, state);
            add(&mut visited.store.parts[part_of(hash)], self.sleep_sets, &successors);
        }
        let threads = self.control.threads.clamp(1, PARTS);
        let mut workers: Vec<Worker<'a>> = (0..threads).map(|_| Worker::new(self)).collect();
        let begun = first.len() as u64;
        let mut level: Vec<u32> = vec![0; PARTS];
        loop {
            let ends: Vec<u32> = visited.store.parts.iter().map(Part::len).collect();
            if level == ends {
                break;
            }
            visited.store.parts.iter_mut().for_each(Part::next_level);
            if visited.progress.depth > self.limits.depth {
                visited.stopped = Some(Stopped::Depth);
                break;
            }
            visited.progress.depth += 1;
            let batches = batches(&level, &ends);
            visited.stopped = self.level(&mut visited, &mut workers, &batches, begun, stage);
            if let Some(error) = workers.iter_mut().find_map(|w| w.expander.cache.error.take()) {
                return Err(error);
            }
            let found = workers.iter_mut().filter_map(|worker| worker.found.take());
            visited.found = found.min_by_key(Found::rank);
            visited.reached = workers.iter_mut().flat_map(|w| w.reached.drain(..)).collect();
            let ends_here = visited.stopped.is_some() || visited.found.is_some();
            if ends_here || !visited.reached.is_empty() {
                break;
            }
            level = ends;
        }
        Ok(visited)
    }

    /// Expands the states of one level, in rounds. Returns the reason if the search must stop.
    fn level(
        &self,
        visited: &mut Visited,
        workers: &mut [Worker<'a>],
        batches: &[Batch],
        begun: u64,
        stage: Option<&Stage>,
    ) -> Option<Stopped> {
        let examined = visited.store.parts.iter().map(|part| u64::from(part.len())).sum();
        let mut is_full = false;
        for round in batches.chunks((ROUND / BATCH) as usize) {
            self.round(visited, workers, round, is_full, stage);
            let progress = &mut visited.progress;
            progress.states = begun + workers.iter().map(|worker| worker.states).sum::<u64>();
            progress.expanded = workers.iter().map(|worker| worker.expanded).sum();
            progress.unique = visited.store.parts.iter().map(|part| u64::from(part.len())).sum();
            let successors = workers.iter().flat_map(|worker| &worker.successors);
            let successors: usize = successors.map(Vec::capacity).sum();
            progress.memory_bytes = visited.store.parts.iter().map(Part::bytes).sum::<u64>()
                + (successors * size_of::<u32>()) as u64
                + self.system.shared().bytes() * (1 + workers.len() as u64) / 2;
            (self.control.progress)(*progress);
            for worker in &mut *workers {
                for (goal, state) in worker.goals.drain(..) {
                    visited.goals[goal as usize].get_or_insert(state);
                }
            }
            if workers.iter().any(|worker| worker.expander.cache.error.is_some()) {
                return None;
            }
            if self.control.stop.load(Ordering::Relaxed) {
                return Some(Stopped::Asked);
            }
            is_full |= progress.unique >= self.limits.states;
            if progress.memory_bytes >= self.limits.memory_bytes {
                return Some(Stopped::Memory);
            }
        }
        if is_full {
            visited.progress.unique = examined;
            return Some(Stopped::States);
        }
        None
    }

    /// Expands these states. Adds their successors to the store, unless it is full.
    fn round(
        &self,
        visited: &mut Visited,
        workers: &mut [Worker<'a>],
        batches: &[Batch],
        is_full: bool,
        stage: Option<&Stage>,
    ) {
        let next = AtomicUsize::new(0);
        let (store, goals) = (&visited.store, &visited.goals);
        in_parallel(workers.iter_mut(), |worker| {
            worker.expander.cache.refresh();
            while let Some((part, begin, end)) = batches.get(next.fetch_add(1, Ordering::Relaxed)) {
                for at in *begin..*end {
                    let state = id(*part, at);
                    worker.check(self, store.state(state), state, goals, stage);
                    worker.expand(self, store, state);
                }
            }
        });
        if !is_full {
            let successors: Vec<&Vec<Successors>> =
                workers.iter().map(|worker| &worker.successors).collect();
            let share = PARTS.div_ceil(workers.len());
            let shares = visited.store.parts.chunks_mut(share).enumerate();
            in_parallel(shares, |(nth, parts)| {
                for (at, part) in (nth * share..).zip(parts) {
                    for successors in &successors {
                        add(part, self.sleep_sets, &successors[at]);
                    }
                }
            });
        }
        workers.iter_mut().flat_map(|worker| &mut worker.successors).for_each(Vec::clear);
    }
}

/// The states of one level in batches. The level is given by its begin and its end in each part of
/// the store.
fn batches(begins: &[u32], ends: &[u32]) -> Vec<Batch> {
    let mut batches = Vec::new();
    for (part, (begin, end)) in begins.iter().zip(ends).enumerate() {
        let mut at = *begin;
        while at < *end {
            let next = (*end).min(at + BATCH);
            batches.push((part, at, next));
            at = next;
        }
    }
    batches
}

/// Appends a state without sleeping steps.
#[inline]
fn push(successors: &mut Successors, hash: u64, parent: u32, state: &[u32]) {
    #[expect(clippy::cast_possible_truncation, reason = "a state has few words")]
    let length = state.len() as u32;
    successors.extend_from_slice(&[tag(hash), parent, length, 0]);
    successors.extend_from_slice(state);
}

/// Adds successors to their part of the store.
fn add(part: &mut Part, sleep_sets: bool, mut successors: &[u32]) {
    while let [tag, parent, length, asleep, rest @ ..] = successors {
        let (words, rest) = rest.split_at(*length as usize);
        let (asleep, rest) = rest.split_at(*asleep as usize * WORDS);
        if sleep_sets {
            part.insert_asleep(*tag, words, *parent, asleep);
        } else {
            part.insert(*tag, words, *parent);
        }
        successors = rest;
    }
}

impl Found {
    /// The order of errors: a wrong state comes before a wrong step.
    const fn rank(&self) -> (bool, Violation) {
        (self.step.is_some(), self.violation)
    }
}

impl<'a> Worker<'a> {
    fn new(search: &Search<'a>) -> Self {
        Self {
            expander: search.system.expander(),
            successors: vec![Successors::new(); PARTS],
            states: 0,
            expanded: 0,
            found: None,
            goals: Vec::new(),
            reached: Vec::new(),
        }
    }

    /// Checks a state for an error, for goals that no state has reached yet, and for the goal of
    /// the stage.
    #[inline]
    fn check(
        &mut self,
        search: &Search<'_>,
        words: &[u32],
        state: u32,
        goals: &[Option<u32>],
        stage: Option<&Stage>,
    ) {
        let (checks, cache) = (&search.system.checks, &mut self.expander.cache);
        if let Some(stage) = stage
            && checks.is_reached(cache, words, stage)
        {
            self.reached.push(state);
        }
        if let Some(violation) = checks.violation(cache, words) {
            let found = Found { violation, state, step: None };
            if self.found.as_ref().is_none_or(|other| found.rank() < other.rank()) {
                self.found = Some(found);
            }
        }
        if goals.iter().any(Option::is_none) {
            let reached = checks.goals(cache, words);
            for goal in (0..64).filter(|goal| reached >> goal & 1 == 1) {
                self.goals.push((goal, state));
            }
        }
    }

    /// Computes the successors of a state.
    #[inline]
    fn expand(&mut self, search: &Search<'_>, store: &Store, state: u32) {
        let words = store.state(state);
        let mut wrong_step = None;
        if search.sleep_sets {
            let (part, at) = place(state);
            wrong_step = self.expand_awake(words, state, store.parts[part].sleep_set(at));
        } else {
            let Self { expander, successors, states, .. } = self;
            expander.expand(words, &mut |step: Step, after: &[u32]| {
                *states += 1;
                if step.error != 0 {
                    wrong_step.get_or_insert(step);
                    return;
                }
                let hash = hash_words(after);
                push(&mut successors[part_of(hash)], hash, state, after);
            });
        }
        self.expanded += 1;
        if let (Some(step), None) = (wrong_step, &self.found) {
            let violation = Violation::Step(step.error);
            self.found = Some(Found { violation, state, step: Some(step) });
        }
    }

    /// Takes the steps that are not asleep. Returns the first wrong step.
    fn expand_awake(&mut self, words: &[u32], state: u32, asleep: SleepSet) -> Option<Step> {
        let mut wrong_step = None;
        let mut asleep = asleep;
        let Self { expander, successors, states, .. } = self;
        expander.expand(words, &mut |step: Step, after: &[u32]| {
            let sleeping = SleepingStep::new(&step);
            if asleep.contains(&sleeping) {
                return;
            }
            *states += 1;
            if step.error != 0 {
                wrong_step.get_or_insert(step);
                return;
            }
            let hash = hash_words(after);
            let successors = &mut successors[part_of(hash)];
            let begin = successors.len();
            push(successors, hash, state, after);
            successors[begin + 3] = asleep.write_after(&sleeping, successors);
            asleep.push(sleeping);
        });
        wrong_step
    }
}

/// Runs `work` on all items in parallel: the first item on this thread, each other item on a new
/// one.
fn in_parallel<T: Send>(items: impl Iterator<Item = T>, work: impl Fn(T) + Sync) {
    let mut items = items;
    let Some(first) = items.next() else { return };
    let work = &work;
    std::thread::scope(|scope| {
        for item in items {
            scope.spawn(move || work(item));
        }
        work(first);
    });
}
