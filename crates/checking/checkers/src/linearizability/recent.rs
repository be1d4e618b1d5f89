//! Explains why a long history is not linearizable, by its last operations.
//!
//! PROBLEM     To find out which of ten thousand operations are needed for a failure takes ten
//!             thousand searches. And if a register has few different values, almost all operations
//!             are needed: any old write that might happen now would explain everything.
//! IDEA        Forget the beginning of the history, and keep only the state in which it left the
//!             object. From that state, the last few operations show the error. Often they even
//!             show it from every state that the object was seen in.
//! RULES       An operation that began before the last events and ended within them may have taken
//!             effect already. If the explanation must hold for every state, such an operation may
//!             also take effect much later, or never.
//! CAVEATS     If the breadth-first search takes too long, or leaves too many possible states at
//!             the beginning, there is no explanation.

use super::breadth::{Begin, Breadth};
use super::minimal::{Hold, minimal_from};
use super::plan::{Event, EventKind, events};
use super::{Answer, Entry, Progress, Recorded};
use crate::Budget;
use crate::sequential::Spec;

/// The last operations, which no order explains.
pub(super) struct Recent<State> {
    /// The entries that are all needed for the failure.
    pub(super) held: Vec<usize>,
    /// The possible states of the object before these entries. Empty if the state does not matter.
    pub(super) before: Vec<State>,
}

/// The numbers of events before the failing return that are searched. They are tried in this order.
const LENGTHS: [usize; 3] = [32, 128, 512];

/// The maximum number of possible starting points for the last operations.
const BEGINS: usize = 256;

/// The maximum number of configurations for each length.
const SHARE: u64 = 1 << 20;

/// Returns the last operations of a history that first fails at the return of `at`.
pub(super) fn recent<S: Spec>(
    spec: &S,
    entries: &[Entry<S::Call>],
    at: usize,
    budget: Budget,
) -> Option<Recent<S::State>> {
    let events = events(spec, entries);
    let fails = |event: &Event| event.kind == EventKind::Return && event.entry == at;
    let end = events.iter().position(fails)?;
    let until = events[end].place;
    let initial = spec.initial();
    let mut search = Breadth::new(spec, &initial, events.len(), budget.memory_bytes, Recorded::No);
    let mut windows = Vec::new();
    for length in LENGTHS.into_iter().rev().filter(|length| *length < end) {
        let Some(from) = begin(&events, end - length) else { continue };
        let progress = search.run(entries, &events[..from], budget.states);
        if !matches!(progress, Progress::Done(Answer::Linearizable)) {
            return None;
        }
        let window = Window::new(entries, events[from - 1].place, until);
        windows.extend(search.begins(BEGINS).map(|begins| (window, begins)));
    }
    let mut seen = vec![initial];
    for Begin { state, .. } in windows.iter().flat_map(|(_, begins)| begins) {
        if !seen.contains(state) {
            seen.push(state.clone());
        }
    }
    let budget = Budget { states: budget.states.min(SHARE), ..budget };
    let in_any = windows.iter().rev().find_map(|(window, _)| {
        let begins = seen.iter().map(|state| Begin { state: state.clone(), done: Vec::new() });
        let held = window.unbound().held(spec, &begins.collect::<Vec<_>>(), at, budget)?;
        Some(Recent { held, before: Vec::new() })
    });
    in_any.or_else(|| {
        windows.iter().rev().find_map(|(window, begins)| {
            let held = window.held(spec, &window.own(begins), at, budget)?;
            let mut before: Vec<S::State> = Vec::new();
            for Begin { state, .. } in begins {
                if !before.contains(state) {
                    before.push(state.clone());
                }
            }
            Some(Recent { held, before })
        })
    })
}

/// Returns the last event up to number `at` that has a later position than the event before it.
fn begin(events: &[Event], at: usize) -> Option<usize> {
    (1..=at).rev().find(|at| events[*at].place > events[at - 1].place)
}

/// The entries that began before one position and ended after another.
struct Window<Call> {
    from: u32,
    entries: Vec<Entry<Call>>,
    /// The index of each entry among all entries.
    index: Vec<usize>,
}

impl<Call: Clone> Window<Call> {
    fn new(all: &[Entry<Call>], from: u32, until: u32) -> Self {
        let is_in = |entry: &Entry<Call>| {
            entry.invoked <= until && entry.returned.is_none_or(|returned| returned > from)
        };
        let index: Vec<usize> = (0..all.len()).filter(|number| is_in(&all[*number])).collect();
        let entries = index.iter().map(|number| all[*number].clone()).collect();
        Self { from, entries, index }
    }

    /// The same window, but operations that began before it may take effect at any time, or never.
    fn unbound(&self) -> Self {
        let unbound = |entry: &Entry<Call>| {
            let returned = entry.returned.filter(|_| entry.invoked > self.from);
            Entry { call: entry.call.clone(), returned, ..*entry }
        };
        let entries = self.entries.iter().map(unbound).collect();
        Self { from: self.from, entries, index: self.index.clone() }
    }

    /// Converts the starting points to the entry numbers of this window.
    fn own<State: Clone>(&self, begins: &[Begin<State>]) -> Vec<Begin<State>> {
        let number = |entry: &usize| self.index.binary_search(entry).ok();
        let own = |Begin { state, done }: &Begin<State>| Begin {
            state: state.clone(),
            done: done.iter().filter_map(number).collect(),
        };
        begins.iter().map(own).collect()
    }

    /// If no order exists, returns the entries (numbered among all entries) that are needed for
    /// that.
    fn held<S: Spec<Call = Call>>(
        &self,
        spec: &S,
        begins: &[Begin<S::State>],
        at: usize,
        budget: Budget,
    ) -> Option<Vec<usize>> {
        let at = self.index.binary_search(&at).ok()?;
        let holds = minimal_from(spec, begins, &self.entries, at, budget)?;
        let held = self.index.iter().zip(holds).filter(|(_, hold)| *hold != Hold::Free);
        Some(held.map(|(entry, _)| *entry).collect())
    }
}
