//! Stacks in which all elements are different.
//!
//! PROBLEM     A stack nests: an element that is pushed after another is popped before it. But
//!             overlapping pushes may have happened in either order.
//! IDEA        Some element was pushed first. An element is a candidate for this if no operation
//!             ended before its push began, and if its pop has a moment at which no other element
//!             must be on the stack. Remove a candidate and repeat (Bouajjani et al. 2015, Lee and
//!             Mathur 2025). If there are several candidates, any of them will do: the others can
//!             still be removed later.
//! RULES       An element that was not popped counts as popped after the end of the history, later
//!             than all popped elements.
//! CAVEATS     As for queues: a pop without a response is left out. If the history fails without
//!             it, only a search can decide.
//! READ NEXT   queue.rs

use super::queue::{Element, Elements, Move, each_goes_in_once};
use crate::calls::StackCall;
use crate::linearizability::Entry;
use crate::linearizability::cut::{Cut, NEVER};
use crate::table::Numbers;

/// For a stack on which no value was pushed twice, returns a function that says whether a prefix of
/// the history is linearizable.
pub(crate) fn prefixes(entries: &[Entry<StackCall>]) -> Option<impl Fn(Cut) -> Option<bool>> {
    let mut values = Numbers::default();
    let moves: Vec<Move> = entries
        .iter()
        .map(|entry| match &entry.call {
            StackCall::Push(value) => Move::In(values.number(value)),
            StackCall::Pop(value) => Move::Out(values.number(value)),
            StackCall::Empty => Move::Empty,
            StackCall::Lost => Move::Lost,
        })
        .collect();
    each_goes_in_once(&moves, values.values().len())?;
    Some(move |cut| {
        let elements = Elements::new(entries, &moves, values.values().len(), cut);
        let holds = elements
            .as_ref()
            .is_some_and(|elements| elements.may_be_empty() && nests(&elements.elements));
        match elements {
            Some(elements) if !holds && elements.unsure => None,
            _ => Some(holds),
        }
    })
}

/// Whether all elements can be removed one after the other, so that each can have been pushed
/// before all that are left.
fn nests(elements: &[Element]) -> bool {
    let moments = Moments::new(elements);
    let mut there = There::new(moments.0.len());
    for element in elements {
        there.add(moments.certain(element), 1);
    }
    let mut by_push: Vec<usize> = (0..elements.len()).collect();
    by_push.sort_unstable_by_key(|element| elements[*element].into.invoked);
    let mut by_return: Vec<(i64, usize)> = (elements.iter().enumerate())
        .flat_map(|(number, it)| [(it.into.returned, number), (it.out.returned, number)])
        .collect();
    by_return.sort_unstable();
    let mut taken = vec![false; elements.len()];
    // The elements that no other operation prevents from being pushed first, and the first return
    // among the remaining elements.
    let mut candidates: Vec<usize> = Vec::new();
    let (mut next_push, mut next_return) = (0, 0);
    for _ in elements {
        while taken[by_return[next_return].1] {
            next_return += 1;
        }
        let (first_return, _) = by_return[next_return];
        let may_be_first = |element: &&usize| elements[**element].into.invoked <= first_return;
        while let Some(element) = by_push.get(next_push).filter(may_be_first) {
            candidates.push(*element);
            next_push += 1;
        }
        let is_first = |element: &usize| there.least(moments.span(&elements[*element])) == 0;
        let found = candidates.iter().position(is_first);
        let Some(at) = found else { return false };
        let element = candidates.swap_remove(at);
        taken[element] = true;
        there.add(moments.certain(&elements[element]), -1);
    }
    true
}

/// The moments at which something happens, in ascending order. The last one is after the end.
struct Moments(Vec<i64>);

impl Moments {
    fn new(elements: &[Element]) -> Self {
        let moment =
            |it: &Element| [it.into.invoked, it.into.returned, it.out.invoked, it.out.returned];
        let mut moments: Vec<i64> = elements.iter().flat_map(moment).collect();
        moments.push(NEVER);
        moments.sort_unstable();
        moments.dedup();
        Self(moments)
    }

    /// The range of moments at which the element is certainly there. The end is exclusive.
    fn certain(&self, element: &Element) -> (usize, usize) {
        let (from, to) = element.zone();
        let (from, to) = (self.at(from) + 1, self.at(to));
        (from, to.max(from))
    }

    /// The range of moments at which the element may be popped.
    fn span(&self, element: &Element) -> (usize, usize) {
        (self.at(element.out.invoked), self.at(element.out.returned) + 1)
    }

    fn at(&self, moment: i64) -> usize {
        self.0.partition_point(|other| *other < moment)
    }
}

/// The number of elements that are certainly there at each moment. This is a tree of minimums: each
/// node also has the sum of what was added to its whole subtree.
struct There {
    leaves: usize,
    least: Vec<i32>,
    added: Vec<i32>,
}

impl There {
    fn new(moments: usize) -> Self {
        let leaves = moments.next_power_of_two();
        Self { leaves, least: vec![0; 2 * leaves], added: vec![0; 2 * leaves] }
    }

    fn add(&mut self, (from, to): (usize, usize), count: i32) {
        if from < to {
            self.add_below(1, (0, self.leaves), (from, to), count);
        }
    }

    fn add_below(
        &mut self,
        node: usize,
        (start, end): (usize, usize),
        wanted: (usize, usize),
        count: i32,
    ) {
        if wanted.1 <= start || end <= wanted.0 {
            return;
        }
        if wanted.0 <= start && end <= wanted.1 {
            self.added[node] += count;
            self.least[node] += count;
            return;
        }
        let middle = start.midpoint(end);
        self.add_below(2 * node, (start, middle), wanted, count);
        self.add_below(2 * node + 1, (middle, end), wanted, count);
        let below = self.least[2 * node].min(self.least[2 * node + 1]);
        self.least[node] = below + self.added[node];
    }

    /// The minimum over a range of moments.
    fn least(&self, wanted: (usize, usize)) -> i32 {
        self.least_below(1, (0, self.leaves), wanted)
    }

    fn least_below(
        &self,
        node: usize,
        (start, end): (usize, usize),
        wanted: (usize, usize),
    ) -> i32 {
        if wanted.1 <= start || end <= wanted.0 {
            return i32::MAX / 2;
        }
        if wanted.0 <= start && end <= wanted.1 {
            return self.least[node];
        }
        let middle = start.midpoint(end);
        let below = self.least_below(2 * node, (start, middle), wanted).min(self.least_below(
            2 * node + 1,
            (middle, end),
            wanted,
        ));
        below + self.added[node]
    }
}
