//! The fewest operations that show that a history is not linearizable.
//!
//! PROBLEM     A failing history has hundreds of operations, and three of them show the reason. It
//!             proves nothing to delete the others: without the write of 7, a correct read of 7
//!             looks like an error.
//! IDEA        Free operations instead of deleting them. A freed write may take effect at any time,
//!             even before its request, or never. A freed read may return anything. Every order
//!             that explained the history still explains it afterwards. If freeing an operation
//!             makes an order possible, this operation is needed for the failure.
//! RULES       Freed operations stay free. An operation that could not be freed earlier cannot be
//!             freed later. So after one pass, every operation that is left is needed.

use splitbrain_core::SharedSort;

use super::breadth::Begin;
use super::{Answer, Entry, Recorded, Search, explore_from, search_undecided};
use crate::Budget;
use crate::sequential::Spec;

/// The configurations that each search may visit, however few the first one has needed.
const SEARCH_MIN: u64 = 10_000;
/// The total budget, as a number of searches that reach their limit.
const LONG_SEARCHES_MAX: u64 = 30;

/// The constraints on the time of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Hold {
    /// None: it may have happened at any time, or never.
    Free,
    /// It did not happen before its request.
    Begun,
    /// It happened between its request and its response.
    Whole,
}

/// Returns the constraint that each entry needs for the history to fail at the return of `at`, the
/// first return at which it fails. All searches together stay within `budget`. If the budget runs
/// out, the remaining entries keep their constraints. The result is `None` if not even the first
/// search fits into the budget.
pub fn minimal<S: Spec>(
    spec: &S,
    entries: &[Entry<S::Call>],
    at: usize,
    budget: Budget,
) -> Option<Vec<Hold>> {
    minimal_from(spec, &[], entries, at, budget)
}

/// Like [`minimal`], but returns `None` as soon as the budget runs out.
pub(super) fn minimal_within<S: Spec>(
    spec: &S,
    entries: &[Entry<S::Call>],
    at: usize,
    budget: Budget,
) -> Option<Vec<Hold>> {
    let (end, holds, search_max) = (entries[at].returned?, Vec::new(), u64::MAX);
    Shrink { spec, begins: &[], entries, end, budget, search_max, holds, gives_up: true }.run(at)
}

/// Like [`minimal`], for an object that may begin in any of the states in `begins`. If `begins` is
/// empty, the object begins in its initial state.
pub(super) fn minimal_from<S: Spec>(
    spec: &S,
    begins: &[Begin<S::State>],
    entries: &[Entry<S::Call>],
    at: usize,
    budget: Budget,
) -> Option<Vec<Hold>> {
    let (end, holds, search_max) = (entries[at].returned?, Vec::new(), u64::MAX);
    Shrink { spec, begins, entries, end, budget, search_max, holds, gives_up: false }.run(at)
}

struct Shrink<'a, S: Spec> {
    spec: &'a S,
    begins: &'a [Begin<S::State>],
    entries: &'a [Entry<S::Call>],
    /// The position of the failing return. Later events are ignored.
    end: u32,
    /// The remaining budget.
    budget: Budget,
    /// The most configurations that one search may take from it.
    search_max: u64,
    holds: Vec<Hold>,
    /// Whether there is no result if the budget runs out.
    gives_up: bool,
}

impl<S: Spec> Shrink<'_, S> {
    fn run(mut self, at: usize) -> Option<Vec<Hold>> {
        let entries = self.entries;
        self.holds = entries.iter().map(|entry| self.most(entry)).collect();
        let budget = self.budget.states;
        if !self.fails() {
            return None;
        }

        // Freed writes can be combined in countless ways, and each new combination is compared with
        // the earlier ones. A slightly longer explanation is not worth minutes.
        if self.begins.is_empty() && !self.gives_up {
            self.search_max = SEARCH_MIN.max(2 * (budget - self.budget.states));
            self.budget.states = self.budget.states.min(LONG_SEARCHES_MAX * self.search_max);
        }

        // The oldest operations are freed first, so that those that are left are close to the
        // failure.
        let mut order: Vec<usize> = (0..entries.len()).filter(|index| *index != at).collect();
        order.shared_sort_by_key(|index| entries[*index].invoked);
        self.lower(&order, Hold::Free);
        order.retain(|index| {
            self.holds[*index] == Hold::Whole && !self.spec.is_pure(&entries[*index].call)
        });
        self.lower(&order, Hold::Begun);
        (!self.has_given_up()).then_some(self.holds)
    }

    const fn has_given_up(&self) -> bool {
        self.gives_up && self.budget.states == 0
    }

    fn most(&self, entry: &Entry<S::Call>) -> Hold {
        match entry.returned {
            Some(returned) if returned <= self.end => Hold::Whole,
            _ if self.spec.is_pure(&entry.call) => Hold::Free,
            _ => Hold::Begun,
        }
    }

    /// Lowers the constraints of as many entries in `indices` as possible. Tries to lower all of
    /// them at once and, if that is impossible, does the same with each half.
    fn lower(&mut self, indices: &[usize], to: Hold) {
        let before: Vec<Hold> = indices.iter().map(|index| self.holds[*index]).collect();
        // From other states than the initial one, nothing is decided without a search.
        let is_spent = self.has_given_up() || self.budget.states == 0 && !self.begins.is_empty();
        if is_spent || before.iter().all(|hold| *hold <= to) {
            return;
        }
        for index in indices {
            self.holds[*index] = self.holds[*index].min(to);
        }
        if self.fails() {
            return;
        }
        for (index, hold) in indices.iter().zip(before) {
            self.holds[*index] = hold;
        }
        if indices.len() > 1 {
            let (older, newer) = indices.split_at(indices.len() / 2);
            self.lower(older, to);
            self.lower(newer, to);
        }
    }

    /// Whether no order exists with these constraints.
    fn fails(&mut self) -> bool {
        let held = |(entry, hold): (&Entry<S::Call>, &Hold)| {
            let began = entry.invoked < self.end;
            if !began || (*hold == Hold::Free && self.spec.is_pure(&entry.call)) {
                return None;
            }
            let invoked = if *hold == Hold::Free { 0 } else { entry.invoked };
            let returned = entry.returned.filter(|_| *hold == Hold::Whole);
            Some(Entry { call: entry.call.clone(), invoked, returned })
        };
        let all = || self.entries.iter().zip(&self.holds);
        if self.begins.is_empty() {
            let entries: Vec<_> = all().filter_map(held).collect();
            if let Some(holds) = self.spec.holds(&entries) {
                return !holds;
            }
            let budget = Budget { states: self.budget.states.min(self.search_max), ..self.budget };
            let Search { answer, configurations } = search_undecided(self.spec, &entries, budget);
            self.budget.states = self.budget.states.saturating_sub(configurations);
            return matches!(answer, Answer::NotLinearizable { .. });
        }
        self.begins.iter().all(|Begin { state, done }| {
            let left = all().enumerate().filter(|(number, _)| !done.contains(number));
            let entries: Vec<_> = left.filter_map(|(_, entry)| held(entry)).collect();
            let found = explore_from(self.spec, state, &entries, self.budget, Recorded::No);
            self.budget.states = self.budget.states.saturating_sub(found.configurations);
            matches!(found.answer, Answer::NotLinearizable { .. })
        })
    }
}
