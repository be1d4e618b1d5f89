//! A set.

use std::collections::BTreeSet;

use super::Spec;
pub use crate::calls::SetCall;
use crate::fast::growing;
use crate::linearizability::cut::{Cut, by_beginnings};
use crate::linearizability::refute::{Cells, Content, Event, Touch, events};
use crate::linearizability::{Answer, Entry, Failure, Named, Placed, Refutation, Words};

/// A set, empty at first.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Set;

impl Spec for Set {
    type State = BTreeSet<u64>;
    type Call = SetCall;
    type Next = Option<BTreeSet<u64>>;

    fn initial(&self) -> BTreeSet<u64> {
        BTreeSet::new()
    }

    fn step(&self, state: &BTreeSet<u64>, call: &SetCall) -> Option<BTreeSet<u64>> {
        match call {
            SetCall::Add { value, new } => {
                let mut state = state.clone();
                let is_new = state.insert(*value);
                new.is_none_or(|new| new == is_new).then_some(state)
            }
            SetCall::Remove { value, found } => {
                let mut state = state.clone();
                let was_there = state.remove(value);
                found.is_none_or(|found| found == was_there).then_some(state)
            }
            SetCall::Contains { value, found } => {
                (state.contains(value) == *found).then(|| state.clone())
            }
            SetCall::Read(values) => (state == values).then(|| values.clone()),
        }
    }

    /// An add of an existing value and a removal of a missing one change nothing, so they are pure,
    /// too.
    fn is_pure(&self, call: &SetCall) -> bool {
        match call {
            SetCall::Add { new: changed, .. } | SetCall::Remove { found: changed, .. } => {
                *changed == Some(false)
            }
            SetCall::Contains { .. } | SetCall::Read(_) => true,
        }
    }

    fn part(&self, call: &SetCall) -> Option<u64> {
        match call {
            SetCall::Add { value, .. }
            | SetCall::Remove { value, .. }
            | SetCall::Contains { value, .. } => Some(*value),
            SetCall::Read(_) => None,
        }
    }

    fn bytes(&self, state: &BTreeSet<u64>) -> u64 {
        (size_of::<BTreeSet<u64>>() + 2 * state.len() * size_of::<u64>()) as u64
    }

    fn decide(&self, entries: &[Entry<SetCall>]) -> Option<Answer> {
        by_beginnings(entries, growing::prefixes(entries)?)
    }

    fn holds(&self, entries: &[Entry<SetCall>]) -> Option<bool> {
        growing::prefixes(entries)?(Cut::END)
    }

    /// Each element is a cell. A read finds all of them, but of the missing elements only those
    /// matter that were there at their last sight.
    fn refute(&self, entries: &[Entry<SetCall>]) -> Option<Refutation> {
        let mut cells = Cells::new(&|_| None, |words, element, content| {
            let with = if content == THERE { "with" } else { "without" };
            format!("the set {with} {}", words.value(element))
        });
        let mut there = BTreeSet::new();
        events(entries).find_map(|event| match event {
            Event::Request(at) => {
                cells.request(at, &entries[at], touches(&entries[at].call, &there));
                None
            }
            Event::Response(at) => {
                match &entries[at].call {
                    SetCall::Add { value, .. } | SetCall::Contains { value, found: true } => {
                        there.insert(*value);
                    }
                    SetCall::Remove { value, .. } => _ = there.remove(value),
                    SetCall::Read(shown) => there.extend(&(shown - &there)),
                    SetCall::Contains { .. } => (),
                }
                cells.response(at)
            }
        })
    }

    fn order(&self, entries: &[Entry<SetCall>]) -> Option<Vec<Placed>> {
        growing::explained(entries)
    }

    fn describe(&self, state: &BTreeSet<u64>, words: &dyn Words) -> String {
        let values: Vec<u64> = state.iter().copied().collect();
        match values.len() {
            0 => "the set is empty".into(),
            _ => format!("the set contains {}", words.values(&values)),
        }
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        let SetCall::Read(shown) = &failure.entries[failure.at].call else { return None };
        let removed: BTreeSet<u64> = (failure.entries.iter())
            .filter_map(|entry| match entry.call {
                SetCall::Remove { value, .. } => Some(value),
                _ => None,
            })
            .collect();
        failure.lacks(|call| match call {
            SetCall::Add { value, .. } if !shown.contains(value) && !removed.contains(value) => {
                Some(*value)
            }
            _ => None,
        })
    }
}

/// The contents of the cell of an element that is in the set.
const THERE: Content = Some(0);

/// Returns what a call does to the elements that it names, and a read also to those in `there`.
fn touches(call: &SetCall, there: &BTreeSet<u64>) -> Vec<Touch> {
    let content = |is_there: bool| THERE.filter(|_| is_there);
    let touch = |cell: u64, found: Option<bool>, left: Option<bool>| Touch {
        cell,
        found: found.map(content),
        left: left.map(content),
    };
    match call {
        SetCall::Add { value, new } => vec![touch(*value, new.map(|new| !new), Some(true))],
        SetCall::Remove { value, found } => vec![touch(*value, *found, Some(false))],
        SetCall::Contains { value, found } => vec![touch(*value, Some(*found), None)],
        SetCall::Read(shown) => {
            let missing = there.difference(shown).map(|value| touch(*value, Some(false), None));
            shown.iter().map(|value| touch(*value, Some(true), None)).chain(missing).collect()
        }
    }
}
