//! The events of a history in order. Each operation has a slot while it is pending.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::Entry;
use crate::sequential::Spec;

/// An invocation or a return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Event {
    pub(super) place: u32,
    pub(super) kind: EventKind,
    pub(super) entry: usize,
    /// The slot of the operation, if it returns.
    pub(super) slot: usize,
}

/// The kinds of events. Events at the same position are processed in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum EventKind {
    /// A completed operation begins.
    Invoke,
    /// An operation begins whose outcome is unknown: it may take effect at any later time, or
    /// never.
    Open,
    /// A completed operation ends.
    Return,
}

/// Hands out the lowest free slot.
#[derive(Clone, Default, Debug)]
pub(super) struct Slots {
    given_back: BinaryHeap<Reverse<usize>>,
    len: usize,
}

impl Slots {
    pub(super) fn take(&mut self) -> usize {
        self.given_back.pop().map_or_else(
            || {
                self.len += 1;
                self.len - 1
            },
            |Reverse(slot)| slot,
        )
    }

    pub(super) fn give_back(&mut self, slot: usize) {
        self.given_back.push(Reverse(slot));
    }
}

/// Returns the events of a history in order. An open operation that changes nothing has no events,
/// because it proves nothing.
pub(super) fn events<S: Spec>(spec: &S, entries: &[Entry<S::Call>]) -> Vec<Event> {
    let mut events = Vec::with_capacity(entries.len() * 2);
    for (entry, operation) in entries.iter().enumerate() {
        let place = operation.invoked;
        if let Some(returned) = operation.returned {
            events.push(Event { place, kind: EventKind::Invoke, entry, slot: 0 });
            events.push(Event { place: returned, kind: EventKind::Return, entry, slot: 0 });
        } else if !spec.is_pure(&operation.call) {
            events.push(Event { place, kind: EventKind::Open, entry, slot: 0 });
        }
    }
    sort(&mut events);
    give_slots(&mut events, entries.len());
    events
}

/// This is a separate function so that it is compiled once, and not for each model.
#[inline(never)]
fn sort(events: &mut [Event]) {
    events.sort_unstable_by_key(|event| (event.place, event.kind, event.entry));
}

fn give_slots(events: &mut [Event], entries: usize) {
    let mut slots = Slots::default();
    let mut slot_of = vec![0; entries];
    for event in events {
        match event.kind {
            EventKind::Invoke => {
                event.slot = slots.take();
                slot_of[event.entry] = event.slot;
            }
            EventKind::Open => (),
            EventKind::Return => {
                event.slot = slot_of[event.entry];
                slots.give_back(event.slot);
            }
        }
    }
}
