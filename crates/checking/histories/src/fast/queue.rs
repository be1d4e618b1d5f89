//! Queues and bags in which all elements are different.
//!
//! PROBLEM     Each dequeue belongs to a known enqueue. Which errors are still possible?
//! IDEA        There are four, and each can be checked separately (Henzinger et al. 2013). A
//!             dequeue returns an element that was not enqueued before. Two dequeues return the
//!             same element. Two elements leave the queue in the wrong order, although their
//!             enqueues did not overlap. A dequeue finds the queue empty, although it had an
//!             element at every moment.
//! RULES       An element is certainly in the queue from the return of its enqueue to the request
//!             of its dequeue. An enqueue that has not returned, and whose element was not seen,
//!             may be left out.
//! CAVEATS     A dequeue without a response may have removed any element. It is left out. If the
//!             history fails without it, only a search can decide.

use std::collections::BTreeMap;

use crate::calls::QueueCall;
use crate::linearizability::Entry;
use crate::linearizability::cut::{Cut, NEVER, Span};
use crate::table::Numbers;

/// The order in which elements leave the container.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    /// First in, first out.
    Fifo,
    /// Any order.
    Any,
}

/// The times at which an element goes in and comes out.
#[derive(Clone, Copy, Debug)]
pub(super) struct Element {
    pub(super) into: Span,
    pub(super) out: Span,
}

/// The times of an operation that never happens.
const NOTHING: Span = Span { invoked: NEVER, returned: NEVER };

impl Element {
    /// The two moments between which the element is certainly there. If the second is not greater
    /// than the first, the element may be there for an instant only.
    pub(super) fn zone(&self) -> (i64, i64) {
        (self.into.returned.min(self.out.returned), self.into.invoked.max(self.out.invoked))
    }
}

/// An operation on a container, with its result.
#[derive(Clone, Copy, Debug)]
pub(super) enum Move {
    In(u32),
    Out(u32),
    Empty,
    Lost,
}

/// The elements in a prefix of a history, and the dequeues that found the container empty.
pub(super) struct Elements {
    pub(super) elements: Vec<Element>,
    empty: Vec<Span>,
    /// Whether a dequeue without a response may have removed an element that no other dequeue
    /// returned.
    pub(super) unsure: bool,
}

/// For a queue or a bag in which no value was enqueued twice, returns a function that says whether
/// a prefix of the history is linearizable.
pub(crate) fn prefixes(
    entries: &[Entry<QueueCall>],
    order: Order,
) -> Option<impl Fn(Cut) -> Option<bool>> {
    let mut values = Numbers::default();
    let moves: Vec<Move> = entries
        .iter()
        .map(|entry| match &entry.call {
            QueueCall::Enqueue(value) => Move::In(values.number(value)),
            QueueCall::Dequeue(value) => Move::Out(values.number(value)),
            QueueCall::Empty => Move::Empty,
            QueueCall::Lost => Move::Lost,
        })
        .collect();
    each_goes_in_once(&moves, values.values().len())?;
    Some(move |cut| {
        let elements = Elements::new(entries, &moves, values.values().len(), cut);
        let holds = elements.as_ref().is_some_and(|elements| {
            elements.may_be_empty() && (order == Order::Any || in_order(&elements.elements))
        });
        match elements {
            Some(elements) if !holds && elements.unsure => None,
            _ => Some(holds),
        }
    })
}

/// Returns `None` if a value goes in twice.
pub(super) fn each_goes_in_once(moves: &[Move], values: usize) -> Option<()> {
    let mut seen = vec![false; values];
    let again = |it: &Move| match it {
        Move::In(value) => std::mem::replace(&mut seen[*value as usize], true),
        _ => false,
    };
    let twice = moves.iter().any(again);
    (!twice).then_some(())
}

impl Elements {
    /// Returns `None` if an element came out twice, or came out without having gone in.
    pub(super) fn new<Call>(
        entries: &[Entry<Call>],
        moves: &[Move],
        values: usize,
        cut: Cut,
    ) -> Option<Self> {
        let mut into: Vec<Option<Span>> = vec![None; values];
        let mut out: Vec<Option<Span>> = vec![None; values];
        let (mut empty, mut lost) = (Vec::new(), false);
        for (number, (entry, it)) in entries.iter().zip(moves).enumerate() {
            let Some(span) = cut.span(number, entry) else { continue };
            match it {
                Move::In(value) => into[*value as usize] = Some(span),
                Move::Out(value) => {
                    let out = &mut out[*value as usize];
                    *out = match *out {
                        Some(other) if other.has_returned() && span.has_returned() => return None,
                        Some(other) if other.has_returned() => Some(other),
                        Some(other) if !span.has_returned() && other.invoked < span.invoked => {
                            Some(other)
                        }
                        _ => Some(span),
                    };
                }
                Move::Empty if span.has_returned() => empty.push(span),
                Move::Empty => (),
                Move::Lost => lost = true,
            }
        }
        let mut elements = Vec::with_capacity(values);
        let mut unsure = false;
        for (into, out) in into.into_iter().zip(out) {
            let taken = out.filter(|out| out.has_returned());
            match (into, taken) {
                (None, None) => (),
                (None, Some(_)) => return None,
                (Some(into), Some(out)) if out.returned < into.invoked => return None,
                // An enqueue that has not returned may be left out, together with a dequeue of its
                // element that has not returned either.
                (Some(into), None) if !into.has_returned() => (),
                (Some(into), _) => {
                    unsure |= lost && out.is_none();
                    elements.push(Element { into, out: out.unwrap_or(NOTHING) });
                }
            }
        }
        Some(Self { elements, empty, unsure })
    }

    /// Whether each dequeue that found nothing has a moment at which the container may be empty.
    pub(super) fn may_be_empty(&self) -> bool {
        if self.empty.is_empty() {
            return true;
        }
        // The ends of a zone do not count: an element with the zone from 3 to 7 is certainly there
        // at 4, 5 and 6. A zone from 3 to 4 contains no such moment.
        let zones = self.elements.iter().map(Element::zone);
        let mut full: Vec<(i64, i64)> = zones.filter(|(from, to)| from + 1 < *to).collect();
        full.sort_unstable();
        let mut merged: BTreeMap<i64, i64> = BTreeMap::new();
        let mut last: Option<(i64, i64)> = None;
        for (from, to) in full {
            last = match last {
                Some((first, end)) if from < end => Some((first, end.max(to))),
                _ => Some((from, to)),
            };
            merged.extend(last);
        }
        self.empty.iter().all(|span| {
            let before = merged.range(..span.invoked).next_back();
            before.is_none_or(|(_, end)| span.returned >= *end)
        })
    }
}

/// Whether the elements came out in the order in which they went in. If two enqueues overlapped,
/// their elements may come out in either order.
fn in_order(elements: &[Element]) -> bool {
    let mut by_return: Vec<&Element> = elements.iter().collect();
    let mut by_request = by_return.clone();
    by_return.sort_unstable_by_key(|element| element.into.returned);
    by_request.sort_unstable_by_key(|element| element.into.invoked);
    let mut earlier = by_return.into_iter().peekable();
    // The latest request to dequeue one of the elements that went in earlier.
    let mut last = -1;
    by_request.into_iter().all(|element| {
        while let Some(before) = earlier.next_if(|it| it.into.returned < element.into.invoked) {
            last = last.max(before.out.invoked);
        }
        element.out.returned >= last
    })
}
