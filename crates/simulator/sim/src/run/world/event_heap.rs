//! The event heap: everything that will happen in a run, the earliest event first.
//!
//! RULES       Events with the same time happen in the order in which they were scheduled.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use splitbrain_core::{OperationId, SharedSort};

use crate::run::cluster::Slot;
use crate::run::recorder::Cause;

/// An event that will happen. The number `boot` identifies a start of the node: if the node has
/// crashed since this start, the event is void.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Due {
    /// A message arrives.
    Deliver { from: u16, to: u16, message: Slot },
    /// A message reaches a machine that has a bandwidth.
    Reach { from: u16, to: u16, message: Slot },
    /// A user arrives.
    Arrival,
    /// A user tries again.
    Try { seat: u32 },
    /// An order of the operator has succeeded.
    Ordered { plan: u32 },
    /// A row of the measures ends.
    Row,
    /// A timer may expire.
    Timer { node: u16, timer: Slot, token: u32 },
    /// A client sends its next request.
    Request { client: u16 },
    /// A client stops waiting for an answer.
    TimeOut { operation: OperationId },
    /// A fault begins.
    FaultBegin { fault: u32 },
    /// A fault ends.
    FaultEnd { fault: u32 },
    /// A sync or a slow handler ends, and the remaining effects follow.
    Resume { node: u16, boot: u32 },
    /// A sync in the background ends.
    Synced { node: u16, boot: u32 },
    /// Two nodes try to connect.
    Connect { one: u16, other: u16 },
    /// A node hears that its connection is broken, or that it has a new one.
    Connection { node: u16, peer: u16, is_up: bool, boot: u32 },
    /// A node restarts after a crash that no fault has caused.
    Restart { node: u16, boot: u32 },
    /// A node crashes and never restarts.
    Leave { node: u16 },
    /// A reader makes a move on the stage.
    Move { number: u32 },
    /// A run on the stage is stopped.
    Stop,
    /// The stage looks at the nodes of a run under load.
    Sample,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) at: u64,
    sequence: u32,
    pub(super) cause: Cause,
    pub(super) due: Due,
}

impl Entry {
    /// The time and the sequence number as one number, which is compared without a branch.
    fn rank(&self) -> u128 {
        u128::from(self.at) << 64 | u128::from(self.sequence)
    }
}

impl Ord for Entry {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

#[derive(Default)]
pub(super) struct EventHeap {
    entries: BinaryHeap<Reverse<Entry>>,
    /// The number of events so far.
    sequence: u32,
}

impl EventHeap {
    /// Schedules an event.
    pub(super) fn push(&mut self, at: u64, cause: Cause, due: Due) {
        self.entries.push(Reverse(Entry { at, sequence: self.sequence, cause, due }));
        self.sequence += 1;
    }

    /// Removes the earliest event.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<Entry> {
        self.entries.pop().map(|Reverse(entry)| entry)
    }

    /// Removes one of the events that `is_wanted` accepts: the one after `skip` others, in the
    /// order of their causes.
    pub(super) fn take(&mut self, is_wanted: impl Fn(Due) -> bool, skip: usize) -> Option<Entry> {
        let mut wanted: Vec<Entry> = self.entries.iter().map(|it| it.0).collect();
        wanted.retain(|entry| is_wanted(entry.due));
        wanted.shared_sort_by_key(|entry| entry.cause);
        let taken = *wanted.get(skip)?;
        self.entries.retain(|it| it.0 != taken);
        Some(taken)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}
