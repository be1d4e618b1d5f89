//! Depth-first search with fingerprints. It needs little memory.
//!
//! IDEA        One stack holds the path to the current state, and the states beside this path that
//!             were found but not yet examined. Of all other states, only a fingerprint is kept.
//! RULES       A state enters the set of fingerprints when it is pushed on the stack, so it is
//!             pushed only once.
//! CAVEATS     The path to an error is long; `path.rs` shortens it. The search runs on one thread,
//!             because several threads would visit the states in a different order each time.

use std::sync::atomic::Ordering;

use super::expand::Expander;
use super::fingerprints::Fingerprints;
use super::result::{ErrorPath, SearchResult};
use super::system::Search;
use crate::ExploreError;
use crate::plan::{Progress, Stopped};
use crate::state::{Step, Violation, hash_words};

/// A state on the stack.
struct Entry {
    begin: usize,
    end: usize,
    depth: u32,
    /// Whether the state is on the path to the current state. Its successors are above it on the
    /// stack.
    is_expanded: bool,
}

/// States one after the other, and where each of them begins.
#[derive(Default)]
struct Stack {
    words: Vec<u32>,
    entries: Vec<Entry>,
}

impl Stack {
    fn push(&mut self, state: &[u32], depth: u32) {
        let begin = self.words.len();
        self.words.extend_from_slice(state);
        self.entries.push(Entry { begin, end: self.words.len(), depth, is_expanded: false });
    }

    /// Removes the states that are finished, and copies the next state to examine into `state`.
    /// Returns its depth.
    fn next(&mut self, state: &mut Vec<u32>) -> Option<u32> {
        loop {
            let top = self.entries.last_mut()?;
            if !top.is_expanded {
                top.is_expanded = true;
                state.clear();
                state.extend_from_slice(&self.words[top.begin..top.end]);
                return Some(top.depth);
            }
            self.words.truncate(top.begin);
            self.entries.pop();
        }
    }

    /// The states on the path to the current state.
    fn path(&self) -> Vec<Vec<u32>> {
        let on_path = self.entries.iter().filter(|entry| entry.is_expanded);
        on_path.map(|entry| self.words[entry.begin..entry.end].to_vec()).collect()
    }

    const fn bytes(&self) -> u64 {
        let words = self.words.capacity() * size_of::<u32>();
        (words + self.entries.capacity() * size_of::<Entry>()) as u64
    }
}

/// The number of expanded states between two progress reports and checks of the limits.
const REPORT_EVERY: u64 = 1 << 12;

impl Search<'_> {
    /// Searches depth-first from the given states.
    pub(crate) fn depth_first(&self, first: &[Vec<u32>]) -> Result<SearchResult, ExploreError> {
        let mut result = self.no_result();
        let mut visited = Fingerprints::default();
        let mut stack = Stack::default();
        for state in first.iter().rev() {
            if visited.insert(hash_words(state)) {
                stack.push(state, 0);
            }
        }
        result.progress.states = first.len() as u64;
        let mut expander = self.system.expander();
        let mut state = Vec::new();
        while let Some(depth) = stack.next(&mut state) {
            result.progress.depth = result.progress.depth.max(depth.saturating_add(1));
            self.note_goals(&mut expander, &state, depth, &mut result);
            if let Some(violation) = self.system.checks.violation(&mut expander.cache, &state) {
                result.error = Some(ErrorPath { states: stack.path(), step: None, violation });
                break;
            }
            if depth >= self.limits.depth {
                result.stopped = Some(Stopped::Depth);
                continue;
            }
            let mut wrong_step = None;
            expander.expand(&state, &mut |step: Step, after: &[u32]| {
                result.progress.states += 1;
                if step.error != 0 {
                    wrong_step.get_or_insert(step);
                } else if visited.insert(hash_words(after)) {
                    stack.push(after, depth.saturating_add(1));
                }
            });
            result.progress.expanded += 1;
            if let Some(error) = expander.cache.error.take() {
                return Err(error);
            }
            if let Some(step) = wrong_step {
                let violation = Violation::Step(step.error);
                let (states, step) = (stack.path(), Some(step));
                result.error = Some(ErrorPath { states, step, violation });
                break;
            }
            if result.progress.expanded.is_multiple_of(REPORT_EVERY)
                && let Some(stopped) = self.report(&visited, &stack, &mut result.progress)
            {
                result.stopped = Some(stopped);
                break;
            }
        }
        self.report(&visited, &stack, &mut result.progress);
        result.stopped = result.stopped.filter(|_| result.error.is_none());
        Ok(result)
    }

    /// The empty result with which a search begins.
    pub(super) fn no_result(&self) -> SearchResult {
        SearchResult { goals: vec![None; self.system.goals.len()], ..SearchResult::default() }
    }

    /// Records the goals that a state is the first to reach.
    pub(super) fn note_goals(
        &self,
        expander: &mut Expander<'_>,
        state: &[u32],
        steps: u32,
        result: &mut SearchResult,
    ) {
        if result.goals.iter().any(Option::is_none) {
            let reached = self.system.checks.goals(&expander.cache, state);
            for (goal, first) in result.goals.iter_mut().enumerate() {
                if reached >> goal & 1 == 1 {
                    first.get_or_insert(steps as usize);
                }
            }
        }
    }

    /// Reports the progress. Returns the reason if the search must stop.
    fn report(
        &self,
        visited: &Fingerprints,
        stack: &Stack,
        progress: &mut Progress,
    ) -> Option<Stopped> {
        progress.unique = visited.len();
        let shared = self.system.shared().bytes() * 2;
        progress.memory_bytes = visited.bytes() + stack.bytes() + shared;
        (self.control.progress)(*progress);
        if self.control.stop.load(Ordering::Relaxed) {
            Some(Stopped::Asked)
        } else if progress.unique >= self.limits.states {
            Some(Stopped::States)
        } else if progress.memory_bytes >= self.limits.memory_bytes {
            Some(Stopped::Memory)
        } else {
            None
        }
    }
}
