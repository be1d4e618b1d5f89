//! A cache of transitions: how seats react, how records change, and which events remain possible.
//! Everything in it is a number.
//!
//! PROBLEM     A handler needs to run only once for each state of its node and each input, but the
//!             search needs the result in millions of states.
//! IDEA        A handler is a function, so its results can be cached under two numbers. The cache
//!             is flat and has no type parameters. So the search is compiled once, and not for each
//!             node type.
//! RULES       Each thread has its own copy of the entries that it has met, so threads do not wait
//!             for each other. For a new entry, a thread asks the shared cache behind the lock,
//!             which has the entries of all threads.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::ExploreError;
use crate::bounds::Order;
use crate::state::{
    BudgetedEvent, Budgets, Cluster, Cost, Layout, Link, Memo, NONE, NumberedReaction, Numbers,
    RecordSummary, SeatSummary, Summaries,
};

/// One possible reaction of a seat, in flat form: its messages and answers are stored elsewhere.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CachedReaction {
    /// The seat after the reaction.
    pub(crate) seat: u32,
    first: u32,
    sent: u16,
    answers: u16,
    pub(crate) cost: Cost,
    /// Whether the only change is that the input is consumed.
    pub(crate) is_idle: bool,
    /// The number of the error; 0 for none.
    pub(crate) error: u32,
}

impl CachedReaction {
    /// Whether an answer arrives at once, or a node reports a fact.
    pub(crate) const fn has_answers(self) -> bool {
        self.answers > 0
    }
}

/// The entries of a cache.
#[derive(Default)]
struct Entries {
    /// For each seat and input, a list of reactions.
    by_input: Memo,
    lists: Vec<(u32, u32)>,
    reactions: Vec<CachedReaction>,
    /// The messages and answers of all reactions.
    sent: Vec<u32>,
    /// For each record and event, a place in `next_records`.
    by_event: Memo,
    next_records: Vec<(u32, u32)>,
    next_budgets: Memo,
    broken_by_pair: Memo,
    shown: Memo,
    budgets: Vec<Budgets>,
    summaries: Summaries,
}

impl Entries {
    /// The places of the reactions in a list.
    #[inline]
    fn list(&self, list: u32) -> Range<usize> {
        let (first, end) = self.lists[list as usize];
        first as usize..end as usize
    }

    /// The messages that a reaction sends, and the answers that arrive at once.
    #[inline]
    fn sent(&self, reaction: CachedReaction) -> (&[u32], &[u32]) {
        let first = reaction.first as usize;
        let middle = first + usize::from(reaction.sent);
        (&self.sent[first..middle], &self.sent[middle..middle + usize::from(reaction.answers)])
    }

    /// Stores the possible reactions of a seat to an input. With `sort`, the messages of each
    /// reaction are sorted.
    fn add(&mut self, seat: u32, input: u32, reactions: &[NumberedReaction], sort: bool) -> u32 {
        let begin = number(self.reactions.len());
        for reaction in reactions {
            let first = self.sent.len();
            self.sent.extend_from_slice(&reaction.sent);
            if sort {
                self.sent[first..].sort_unstable();
            }
            self.sent.extend_from_slice(&reaction.answers);
            let is_silent = reaction.sent.is_empty() && reaction.answers.is_empty();
            self.reactions.push(CachedReaction {
                seat: reaction.seat,
                first: number(first),
                sent: u16::try_from(reaction.sent.len()).unwrap_or(u16::MAX),
                answers: u16::try_from(reaction.answers.len()).unwrap_or(u16::MAX),
                cost: reaction.cost,
                is_idle: is_silent && reaction.seat == seat && reaction.error == 0,
                error: reaction.error,
            });
        }
        self.add_list(seat, input, begin)
    }

    /// Copies a list of reactions from another cache.
    fn copy(&mut self, seat: u32, input: u32, from: &Self, list: u32) -> u32 {
        let begin = number(self.reactions.len());
        for at in from.list(list) {
            let reaction = from.reactions[at];
            let (sent, answers) = from.sent(reaction);
            let first = number(self.sent.len());
            self.sent.extend_from_slice(sent);
            self.sent.extend_from_slice(answers);
            self.reactions.push(CachedReaction { first, ..reaction });
        }
        self.add_list(seat, input, begin)
    }

    /// Makes a list of the reactions from `begin` on.
    fn add_list(&mut self, seat: u32, input: u32, begin: u32) -> u32 {
        let list = number(self.lists.len());
        self.lists.push((begin, number(self.reactions.len())));
        self.by_input.insert(seat, input, list);
        list
    }

    fn bytes(&self) -> u64 {
        let flat = self.lists.capacity() * size_of::<(u32, u32)>()
            + self.reactions.capacity() * size_of::<CachedReaction>()
            + self.sent.capacity() * size_of::<u32>()
            + self.summaries.seats.capacity() * size_of::<SeatSummary>();
        self.by_input.bytes() + self.by_event.bytes() + flat as u64
    }
}

fn number(index: usize) -> u32 {
    u32::try_from(index).expect("memory runs out first")
}

/// The data that all threads share: the cluster, and the cache with the entries of all threads.
pub(crate) struct Shared {
    pub(crate) cluster: Box<dyn Cluster>,
    entries: Entries,
    budgets: Numbers<Budgets>,
    partitions: Vec<u64>,
    /// Whether messages arrive in any order. If so, lists of messages are sorted and can be merged.
    is_sorted: bool,
    /// The number of times that a handler ran.
    pub(crate) calls: u64,
}

impl Shared {
    pub(crate) fn new(cluster: Box<dyn Cluster>, layout: &Layout) -> Self {
        let mut budgets = Numbers::default();
        budgets.number(Budgets::new(&layout.bounds));
        let partitions = layout.partitions.clone();
        let is_sorted = layout.bounds.order == Order::Any;
        Self { cluster, entries: Entries::default(), budgets, partitions, is_sorted, calls: 0 }
    }

    /// The approximate memory in use.
    pub(crate) fn bytes(&self) -> u64 {
        self.cluster.bytes() + self.entries.bytes()
    }
}

/// Locks the shared data, even after a panic in another thread. A panic leaves no incomplete list,
/// because each list is added as a whole.
pub(crate) fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The cache of one thread, with access to the shared one.
pub(crate) struct Cache<'a> {
    shared: &'a Mutex<Shared>,
    entries: Entries,
    /// The first error that made an entry incomplete.
    pub(crate) error: Option<ExploreError>,
}

impl<'a> Cache<'a> {
    pub(crate) fn new(shared: &'a Mutex<Shared>) -> Self {
        let mut cache = Self { shared, entries: Entries::default(), error: None };
        cache.refresh();
        cache
    }

    /// Copies the summaries and budgets that other threads have added.
    pub(crate) fn refresh(&mut self) {
        let shared = lock(self.shared);
        self.entries.summaries.copy_new(shared.cluster.summaries());
        for at in self.entries.budgets.len()..shared.budgets.len() {
            self.entries.budgets.push(*shared.budgets.get(number(at)));
        }
    }

    // Summaries, by number.

    #[inline]
    pub(crate) fn seat(&self, seat: u32) -> SeatSummary {
        self.entries.summaries.seats[seat as usize]
    }

    /// The places of the timers that may expire in a seat.
    #[inline]
    pub(crate) fn timers(&self, seat: SeatSummary) -> Range<usize> {
        self.entries.summaries.timers(seat)
    }

    /// The number of the timer at this place.
    #[inline]
    pub(crate) fn timer(&self, at: usize) -> u32 {
        self.entries.summaries.timer(at)
    }

    #[inline]
    pub(crate) fn link(&self, envelope: u32) -> Link {
        self.entries.summaries.links[envelope as usize]
    }

    #[inline]
    pub(crate) fn record(&self, record: u32) -> RecordSummary {
        self.entries.summaries.records[record as usize]
    }

    #[inline]
    pub(crate) fn budgets(&self, budgets: u32) -> Budgets {
        self.entries.budgets[budgets as usize]
    }

    // Transitions.

    /// The places of the seat's reactions to an input.
    #[inline]
    pub(crate) fn reactions(&mut self, seat: u32, input: u32) -> Range<usize> {
        let list = match self.entries.by_input.get(seat, input) {
            Some(list) => list,
            None => self.ask_for_reactions(seat, input),
        };
        self.entries.list(list)
    }

    /// The reaction at this place.
    #[inline]
    pub(crate) fn reaction(&self, at: usize) -> CachedReaction {
        self.entries.reactions[at]
    }

    /// The messages that a reaction sends, and the answers that arrive at once.
    #[inline]
    pub(crate) fn sent(&self, reaction: CachedReaction) -> (&[u32], &[u32]) {
        self.entries.sent(reaction)
    }

    #[cold]
    fn ask_for_reactions(&mut self, seat: u32, input: u32) -> u32 {
        let mut guard = lock(self.shared);
        let shared = &mut *guard;
        let list = shared.entries.by_input.get(seat, input).unwrap_or_else(|| {
            shared.calls += 1;
            let reactions = shared.cluster.react(seat, input).unwrap_or_else(|error| {
                self.error.get_or_insert(error);
                Vec::new()
            });
            shared.entries.add(seat, input, &reactions, shared.is_sorted)
        });
        let mine = self.entries.copy(seat, input, &shared.entries, list);
        self.entries.summaries.copy_new(shared.cluster.summaries());
        mine
    }

    /// The record after an event, and the request that the client sends next, if it sends one.
    /// `None` if the event changes nothing.
    #[inline]
    pub(crate) fn record_after(&mut self, record: u32, event: u32) -> Option<(u32, Option<u32>)> {
        let at = match self.entries.by_event.get(record, event) {
            Some(at) => at,
            None => self.ask_for_record(record, event),
        };
        let (record, request) = self.entries.next_records[at as usize];
        (record != NONE).then_some((record, (request != NONE).then_some(request)))
    }

    #[cold]
    fn ask_for_record(&mut self, record: u32, event: u32) -> u32 {
        let mut shared = lock(self.shared);
        let next = shared.cluster.record_after(record, event);
        let next = next.map_or((NONE, NONE), |(next, request)| (next, request.unwrap_or(NONE)));
        let at = number(self.entries.next_records.len());
        self.entries.by_event.insert(record, event, at);
        self.entries.next_records.push(next);
        self.entries.summaries.copy_new(shared.cluster.summaries());
        at
    }

    /// The budgets after an event; `None` if the budget for it is used up.
    #[inline]
    pub(crate) fn budgets_after(&mut self, budgets: u32, event: BudgetedEvent) -> Option<u32> {
        let after = match self.entries.next_budgets.get(budgets, event.code()) {
            Some(after) => after,
            None => self.ask_for_budgets(budgets, event),
        };
        (after != NONE).then_some(after)
    }

    #[cold]
    fn ask_for_budgets(&mut self, budgets: u32, event: BudgetedEvent) -> u32 {
        let after = {
            let mut shared = lock(self.shared);
            let after = shared.budgets.get(budgets).after(event, &shared.partitions);
            after.map_or(NONE, |after| shared.budgets.number(after).0)
        };
        self.entries.next_budgets.insert(budgets, event.code(), after);
        self.refresh();
        after
    }

    // Properties.

    /// The first pair property that two seats break.
    #[inline]
    pub(crate) fn broken_by_pair(&mut self, one: u32, other: u32) -> Option<u16> {
        let broken = match self.entries.broken_by_pair.get(one, other) {
            Some(broken) => broken,
            None => {
                let broken = lock(self.shared).cluster.broken_by_pair([one, other]);
                let broken = broken.map_or(NONE, u32::from);
                self.entries.broken_by_pair.insert(one, other, broken);
                broken
            }
        };
        u16::try_from(broken).ok()
    }

    /// The first property of the whole cluster that the state breaks.
    pub(crate) fn broken_by_state(&self, state: &[u32]) -> Option<u16> {
        lock(self.shared).cluster.broken_by_state(state)
    }

    /// The goals that the state reaches, as bits.
    pub(crate) fn goals(&self, state: &[u32]) -> u64 {
        lock(self.shared).cluster.goals(state)
    }

    /// Whether the `Debug` output of the node in a seat contains the text of a stage.
    #[inline]
    pub(crate) fn shows(&mut self, seat: u32, text: &str, stage: u32) -> bool {
        let shows = self.entries.shown.get(seat, stage).unwrap_or_else(|| {
            let shows = u32::from(lock(self.shared).cluster.shows(seat, text));
            self.entries.shown.insert(seat, stage, shows);
            shows
        });
        shows != 0
    }
}
