//! All configurations at once, event by event: Lowe's just-in-time linearization.
//!
//! The search keeps only the current configurations, not the events behind them. So it can follow a
//! history while it is being recorded. The return at which the last configuration fails is the
//! first return that no order explains.

use super::candidates::{Candidates, Open, Pending};
use super::frontier::{Frontier, Rows, Shape};
use super::plan::{Event, EventKind};
use super::trail::{ROOT, Recorded};
use super::{Answer, Entry, Explored, Progress};
use crate::sequential::Spec;

/// A search that follows all configurations that explain the history so far.
pub(super) struct Breadth<'a, S: Spec> {
    candidates: Candidates<'a, S>,
    /// The configurations after the last event.
    frontier: Rows,
    /// While an operation returns: `reached` has the configurations in which the operation has not
    /// taken effect, `expanded` counts those that were expanded, and `survivors` has the
    /// configurations in which it has taken effect.
    reached: Frontier,
    expanded: usize,
    survivors: Frontier,
    successors: Rows,
    returning: Option<usize>,
    /// Whether the caller will return to an earlier frontier. Then no state may be forgotten.
    remembered: bool,
    /// The number of events that were processed.
    taken: usize,
    /// The number of configurations that were visited.
    pub(super) looked_at: u64,
    memory_bytes: u64,
}

/// A starting point for an order of the later operations.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Begin<State> {
    pub(super) state: State,
    /// The entries that have taken effect already.
    pub(super) done: Vec<usize>,
}

/// A saved position of the search.
pub(super) struct Remembered {
    shape: Shape,
    frontier: Rows,
    pending: Vec<Option<Pending>>,
    open: Vec<Open>,
    now: u32,
}

impl<'a, S: Spec> Breadth<'a, S> {
    /// Creates a search that begins in the state `begin`.
    pub(super) fn new(
        spec: &'a S,
        begin: &S::State,
        room: usize,
        memory_bytes: u64,
        recorded: Recorded,
    ) -> Self {
        let candidates = Candidates::new(spec, begin, room, recorded);
        let mut frontier = Rows::new(candidates.shape);
        frontier.push(&candidates.first(), ROOT);
        Self {
            frontier,
            reached: Frontier::new(candidates.shape),
            expanded: 0,
            survivors: Frontier::new(candidates.shape),
            successors: Rows::new(candidates.shape),
            returning: None,
            remembered: false,
            taken: 0,
            looked_at: 1,
            memory_bytes,
            candidates,
        }
    }

    /// Processes further events until it has visited `limit` configurations.
    pub(super) fn run(
        &mut self,
        entries: &[Entry<S::Call>],
        events: &[Event],
        limit: u64,
    ) -> Progress {
        while let Some(event) = events.get(self.taken) {
            let entry = &entries[event.entry];
            match self.advance(*event, &entry.call, entry.returned, limit) {
                Progress::Done(Answer::Linearizable) => self.taken += 1,
                other => return other,
            }
        }
        Progress::Done(Answer::Linearizable)
    }

    /// Processes one event, or continues with it. The answer is about the history so far.
    pub(super) fn advance(
        &mut self,
        event: Event,
        call: &S::Call,
        returned: Option<u32>,
        limit: u64,
    ) -> Progress {
        if self.returning.is_none() {
            self.take(event, call, returned);
        }
        match self.finish_return(limit) {
            Progress::Done(_) if self.frontier.len() == 0 => {
                Progress::Done(Answer::NotLinearizable { at: event.entry })
            }
            Progress::Done(answer) => {
                self.candidates.now = event.place;
                Progress::Done(answer)
            }
            other => other,
        }
    }

    fn take(&mut self, event: Event, call: &S::Call, returned: Option<u32>) {
        let Event { entry, slot, .. } = event;
        match event.kind {
            EventKind::Invoke => {
                let call = self.candidates.steps.call(call);
                self.make_room(slot + 1, self.candidates.open.len());
                let returned = returned.unwrap_or(u32::MAX);
                self.candidates.invoke(slot, Pending { entry, call, returned });
                self.candidates.now = event.place;
                for index in 0..self.frontier.len() {
                    let node = self.frontier.node(index);
                    let node = self.candidates.begin(self.frontier.row_mut(index), node, slot);
                    self.frontier.set_node(index, node);
                }
            }
            EventKind::Open => {
                let call = self.candidates.steps.call(call);
                self.make_room(self.candidates.pending.len(), self.candidates.open.len() + 1);
                self.candidates.add_open(entry, call);
            }
            EventKind::Return => self.begin_return(slot),
        }
    }

    fn make_room(&mut self, slots: usize, open: usize) {
        let shape = self.candidates.needs(slots, open);
        if shape != self.candidates.shape {
            self.candidates.shape = shape;
            self.frontier.reshape(shape);
            self.reached.reshape(shape);
            self.survivors.reshape(shape);
            self.successors = Rows::new(shape);
        }
    }

    fn begin_return(&mut self, slot: usize) {
        self.reached.clear();
        self.survivors.clear();
        self.expanded = 0;
        self.returning = Some(slot);
        std::mem::swap(&mut self.successors, &mut self.frontier);
        self.frontier.clear();
        self.reach(slot);
    }

    /// Sorts the new configurations by whether the returning operation has taken effect.
    fn reach(&mut self, returning: usize) {
        for index in 0..self.successors.len() {
            let node = self.successors.node(index);
            let row = self.successors.row_mut(index);
            let added = if Shape::has_done(row, returning) {
                Shape::flip_done(row, returning);
                self.survivors.insert(row, node)
            } else {
                self.reached.insert(row, node)
            };
            self.looked_at += u64::from(added);
        }
        self.successors.clear();
    }

    /// Keeps the configurations in which the returning operation has taken effect. The others are
    /// expanded: pending operations take effect until the returning one has.
    fn finish_return(&mut self, limit: u64) -> Progress {
        let Some(slot) = self.returning else { return Progress::Done(Answer::Linearizable) };
        while self.expanded < self.reached.len() {
            if self.looked_at > limit {
                return Progress::Paused;
            }
            if self.bytes() > self.memory_bytes {
                return Progress::Full;
            }
            if let Some((row, node)) = self.reached.get(self.expanded) {
                self.candidates.expand(row, node, &mut self.successors);
                self.reach(slot);
            }
            self.expanded += 1;
        }
        for (row, node) in self.survivors.iter() {
            self.frontier.push(row, node);
        }
        self.returning = None;
        if self.frontier.len() > 0 {
            self.candidates.pending[slot] = None;
            if !self.remembered {
                self.candidates.steps.tidy(&mut self.frontier);
            }
        }
        Progress::Done(Answer::Linearizable)
    }

    /// Returns the possible states of the object after the last event, each with the pending and
    /// open entries that have taken effect by then. Returns `None` if there are more than `most`.
    pub(super) fn begins(&self, most: usize) -> Option<Vec<Begin<S::State>>> {
        let begin = |index: usize| {
            let row = self.frontier.row(index);
            let pending = self.candidates.pending.iter().enumerate();
            let done = pending.filter(|(slot, _)| Shape::has_done(row, *slot));
            let open = self.candidates.open.iter().enumerate();
            let used = open.filter(|(at, _)| self.candidates.shape.has_used(row, *at));
            let done = done.filter_map(|(_, pending)| Some((*pending)?.entry));
            let done = done.chain(used.map(|(_, open)| open.entry)).collect();
            Begin { state: self.candidates.steps.state(row[0]).clone(), done }
        };
        (self.frontier.len() <= most).then(|| (0..self.frontier.len()).map(begin).collect())
    }

    /// Saves the position of the search, for [`Self::go_back`].
    pub(super) fn remember(&mut self) -> Remembered {
        self.remembered = true;
        Remembered {
            shape: self.candidates.shape,
            frontier: self.frontier.clone(),
            pending: self.candidates.pending.clone(),
            open: self.candidates.open.clone(),
            now: self.candidates.now,
        }
    }

    /// Returns to a saved position.
    pub(super) fn go_back(&mut self, to: Remembered) {
        self.remembered = false;
        self.returning = None;
        if self.candidates.shape != to.shape {
            self.candidates.shape = to.shape;
            self.reached.reshape(to.shape);
            self.survivors.reshape(to.shape);
            self.successors = Rows::new(to.shape);
        }
        self.successors.clear();
        self.frontier = to.frontier;
        self.candidates.pending = to.pending;
        self.candidates.open = to.open;
        self.candidates.now = to.now;
    }

    /// Returns the result of the search.
    pub(super) fn end(&self, answer: Answer) -> Explored<S::State> {
        let trail = &self.candidates.trail;
        let longest = || self.reached.iter().max_by_key(|(_, node)| trail.length(*node));
        Explored {
            answer,
            configurations: self.looked_at,
            order: match answer {
                Answer::Linearizable => trail.order(self.frontier.node(0)),
                _ => Vec::new(),
            },
            stuck: match answer {
                Answer::NotLinearizable { .. } => {
                    longest().map(|(row, node)| self.candidates.stuck(row, node))
                }
                _ => None,
            },
        }
    }

    const fn bytes_of_rows(&self) -> u64 {
        self.frontier.bytes() + self.reached.bytes() + self.survivors.bytes()
    }

    fn bytes(&self) -> u64 {
        self.candidates.steps.bytes() + self.candidates.trail.bytes() + self.bytes_of_rows()
    }
}
