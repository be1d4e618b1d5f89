//! The depth-first search: one configuration at a time, none twice. This is the search of Wing and
//! Gong with the memoization of Lowe.
//!
//! If an order exists, this search may find it early, where the breadth-first search must keep
//! every configuration that could lead to one. But the depth-first search stores every
//! configuration that it has seen.

use super::candidates::{Candidates, Pending};
use super::frontier::{Frontier, Rows, Shape};
use super::plan::{Event, EventKind};
use super::trail::{ROOT, Recorded};
use super::{Answer, Entry, Explored, Progress};
use crate::sequential::Spec;

/// A search for a single order of the whole history.
pub(super) struct Depth<'a, S: Spec> {
    candidates: Candidates<'a, S>,
    calls: Vec<u32>,
    /// The number of events that `candidates` has processed.
    taken: usize,
    /// The configurations to continue from, the next one last, and the number of events that each
    /// has processed.
    stack: Rows,
    fronts: Vec<usize>,
    /// The configurations seen at a return. The upper half of the state's word has the number of
    /// the return event.
    seen: Frontier,
    successors: Rows,
    row: Vec<u64>,
    /// The furthest return that was reached and not passed, and the configuration there with the
    /// longest order.
    furthest: usize,
    longest: (Vec<u64>, u32),
    /// The trail node of the final configuration.
    end: u32,
    pub(super) looked_at: u64,
    memory_bytes: u64,
}

impl<'a, S: Spec> Depth<'a, S> {
    pub(super) fn new(
        spec: &'a S,
        begin: &S::State,
        entries: &[Entry<S::Call>],
        events: &[Event],
        memory_bytes: u64,
        recorded: Recorded,
    ) -> Self {
        let room = entries.len().saturating_mul(entries.len());
        let mut candidates = Candidates::new(spec, begin, room, recorded);
        let calls = entries.iter().map(|entry| candidates.steps.call(&entry.call)).collect();
        let slots = events.iter().map(|event| event.slot + 1).max().unwrap_or(0);
        let open = events.iter().filter(|event| event.kind == EventKind::Open).count();
        candidates.shape = candidates.needs(slots, open);
        candidates.pending.resize(slots, None);
        let mut stack = Rows::new(candidates.shape);
        let first = candidates.first();
        stack.push(&first, ROOT);
        Self {
            calls,
            taken: 0,
            fronts: vec![0],
            seen: Frontier::new(candidates.shape),
            successors: Rows::new(candidates.shape),
            row: Vec::new(),
            furthest: 0,
            longest: (first, ROOT),
            end: ROOT,
            looked_at: 1,
            memory_bytes,
            stack,
            candidates,
        }
    }

    /// Continues until it has visited `limit` configurations.
    pub(super) fn run(
        &mut self,
        entries: &[Entry<S::Call>],
        events: &[Event],
        limit: u64,
    ) -> Progress {
        while let Some(front) = self.fronts.pop() {
            let last = self.stack.len() - 1;
            self.row.clear();
            self.row.extend_from_slice(self.stack.row(last));
            let node = self.stack.node(last);
            self.stack.truncate(last);
            self.move_to(front, entries, events);
            let node = self.advance(node, entries, events);
            if self.taken == events.len() {
                self.end = node;
                return Progress::Done(Answer::Linearizable);
            }
            if self.is_new(node) {
                self.looked_at += 1;
                self.push_successors(node, events[self.taken].slot);
            }
            if self.looked_at > limit {
                return Progress::Paused;
            }
            if self.bytes() > self.memory_bytes {
                return Progress::Full;
            }
        }
        Progress::Done(Answer::NotLinearizable { at: events[self.furthest].entry })
    }

    /// Plans the next steps. The operation in `slot` returns now. The steps that linearize it come
    /// first, because all other operations can still take effect later.
    fn push_successors(&mut self, node: u32, slot: usize) {
        self.candidates.expand(&self.row, node, &mut self.successors);
        // The search continues from the last configuration on the stack.
        for is_done in [false, true] {
            for index in (0..self.successors.len()).rev() {
                let row = self.successors.row(index);
                if Shape::has_done(row, slot) == is_done {
                    self.stack.push(row, self.successors.node(index));
                    self.fronts.push(self.taken);
                }
            }
        }
        self.successors.clear();
    }

    /// Whether the configuration is new: at this event, the search has seen neither this
    /// configuration nor another one that can do everything that this one can.
    fn is_new(&mut self, node: u32) -> bool {
        let length = |node| self.candidates.trail.length(node);
        if (self.taken, length(node)) > (self.furthest, length(self.longest.1)) {
            self.longest.0.clone_from(&self.row);
            self.longest.1 = node;
        }
        self.furthest = self.furthest.max(self.taken);
        let front = (self.taken as u64) << 32;
        self.row[0] |= front;
        let new = self.seen.insert(&self.row, node);
        self.row[0] ^= front;
        new
    }

    /// Processes events while the configuration has linearized every returning operation.
    fn advance(&mut self, mut node: u32, entries: &[Entry<S::Call>], events: &[Event]) -> u32 {
        while let Some(event) = events.get(self.taken) {
            if event.kind == EventKind::Return {
                if !Shape::has_done(&self.row, event.slot) {
                    break;
                }
                Shape::flip_done(&mut self.row, event.slot);
            }
            self.take(*event, entries);
            if event.kind == EventKind::Invoke {
                node = self.candidates.begin(&mut self.row, node, event.slot);
            }
        }
        node
    }

    fn move_to(&mut self, front: usize, entries: &[Entry<S::Call>], events: &[Event]) {
        while self.taken > front {
            self.taken -= 1;
            let event = events[self.taken];
            match event.kind {
                EventKind::Invoke => self.candidates.pending[event.slot] = None,
                EventKind::Open => {
                    self.candidates.open.pop();
                }
                EventKind::Return => self.invoke(event, entries),
            }
        }
        while self.taken < front {
            self.take(events[self.taken], entries);
        }
        self.candidates.now = match self.taken {
            0 => 0,
            taken => events[taken - 1].place,
        };
    }

    fn take(&mut self, event: Event, entries: &[Entry<S::Call>]) {
        match event.kind {
            EventKind::Invoke => self.invoke(event, entries),
            EventKind::Open => self.candidates.add_open(event.entry, self.calls[event.entry]),
            EventKind::Return => self.candidates.pending[event.slot] = None,
        }
        self.candidates.now = event.place;
        self.taken += 1;
    }

    fn invoke(&mut self, event: Event, entries: &[Entry<S::Call>]) {
        let Event { entry, slot, .. } = event;
        let returned = entries[entry].returned.unwrap_or(u32::MAX);
        self.candidates.invoke(slot, Pending { entry, call: self.calls[entry], returned });
    }

    /// Returns the result of the search.
    pub(super) fn end(
        &mut self,
        answer: Answer,
        entries: &[Entry<S::Call>],
        events: &[Event],
    ) -> Explored<S::State> {
        let order = match answer {
            Answer::Linearizable => self.candidates.trail.order(self.end),
            _ => Vec::new(),
        };
        let stuck = matches!(answer, Answer::NotLinearizable { .. }).then(|| {
            self.move_to(self.furthest, entries, events);
            self.candidates.stuck(&self.longest.0, self.longest.1)
        });
        Explored { answer, configurations: self.looked_at, order, stuck }
    }

    fn bytes(&self) -> u64 {
        let fronts = (self.fronts.capacity() * 8) as u64;
        self.candidates.steps.bytes()
            + self.candidates.trail.bytes()
            + self.stack.bytes()
            + self.seen.bytes()
            + fronts
    }
}
