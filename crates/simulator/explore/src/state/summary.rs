//! Summaries of seats, messages and records: the facts that the search needs. A seat is one state
//! of one node. A record is what the clients have seen in a run so far.

use super::table::NONE;
use crate::bounds::Order;

/// The facts about a seat that the search needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SeatSummary {
    pub(crate) is_up: bool,
    pub(crate) clock: u16,
    /// The first property that the seat breaks, counted from 1; 0 for none.
    pub(crate) broken: u16,
    /// The timers that may expire: a start and a length in [`Summaries::timers`].
    timers: (u32, u16),
}

/// The ends of a message's link. Clients are numbered after the nodes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Link {
    pub(crate) from: u16,
    pub(crate) to: u16,
}

/// The facts about a record that the search needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecordSummary {
    /// The clients that may send a request now, as bits.
    pub(crate) may_ask: u32,
    /// The clients that wait for an answer, as bits.
    pub(crate) waiting: u32,
    /// Whether the judge calls the record invalid, or facts in it contradict each other.
    pub(crate) is_invalid: bool,
}

/// The summaries of all seats, messages and records, in the order of their numbers. They are only
/// added, never changed.
#[derive(Clone, Default, Debug)]
pub(crate) struct Summaries {
    pub(crate) seats: Vec<SeatSummary>,
    timers: Vec<u32>,
    pub(crate) links: Vec<Link>,
    pub(crate) records: Vec<RecordSummary>,
}

impl Summaries {
    /// Adds a seat, with the timers that may expire in it.
    pub(crate) fn add_seat(&mut self, is_up: bool, clock: u16, broken: u16, timers: &[u32]) {
        let first = u32::try_from(self.timers.len()).unwrap_or(NONE);
        let count = u16::try_from(timers.len()).unwrap_or(u16::MAX);
        self.timers.extend_from_slice(timers);
        self.seats.push(SeatSummary { is_up, clock, broken, timers: (first, count) });
    }

    /// The places of the timers that may expire in a seat.
    pub(crate) fn timers(&self, seat: SeatSummary) -> std::ops::Range<usize> {
        let first = seat.timers.0 as usize;
        first..first + usize::from(seat.timers.1)
    }

    /// The number of the timer at this place.
    pub(crate) fn timer(&self, at: usize) -> u32 {
        self.timers[at]
    }

    /// Sorts messages, so that states are equal if they differ only in an order that no node can
    /// observe. If links deliver messages in the order of sending ([`Order::Fifo`]), the messages
    /// of each link stay in that order.
    pub(crate) fn sort_messages(&self, order: Order, messages: &mut [u32]) {
        match order {
            Order::Any => messages.sort_unstable(),
            Order::Fifo => messages.sort_by_key(|number| {
                let link = self.links[*number as usize];
                (link.to, link.from)
            }),
        }
    }

    /// Copies the summaries that only `other` has.
    pub(crate) fn copy_new(&mut self, other: &Self) {
        fn extend<T: Copy>(mine: &mut Vec<T>, theirs: &[T]) {
            mine.extend_from_slice(&theirs[mine.len()..]);
        }
        extend(&mut self.seats, &other.seats);
        extend(&mut self.timers, &other.timers);
        extend(&mut self.links, &other.links);
        extend(&mut self.records, &other.records);
    }
}
