//! The exact store of the visited states.
//!
//! PROBLEM     A search ends when it finds no new states. A set of fingerprints can mistake a new
//!             state for a known one, and so miss a bug. A set of complete states takes gigabytes.
//! IDEA        A state is a short row of numbers, and the rows stand one after the other in an
//!             arena, in the order in which they were found. A hash table finds the place of a
//!             state in the arena and compares the rows word by word. In a breadth-first search,
//!             the arena is also the queue.
//! RULES       Each state stores the state from which it was found. So a path leads from each state
//!             back to the start.

use super::sleep::SleepSet;
use crate::state::{NONE, Slots, hash_words, tag};

/// The number of parts of the store. The hash of a state selects its part. So threads can share the
/// work, and the tables of the parts double at different times.
pub(crate) const PARTS: usize = 1 << PART_BITS;
const PART_BITS: u32 = 4;

/// The visited states.
pub(crate) struct Store {
    pub(crate) parts: Vec<Part>,
}

/// One part of the store.
#[derive(Default)]
pub(crate) struct Part {
    words: Vec<u32>,
    ends: Vec<u32>,
    parents: Vec<u32>,
    slots: Slots,
    /// The sleep sets of two levels: the level that is being expanded, and the level that is being
    /// built. For each level: the place of its first state, then a set for each state. Empty if the
    /// search has no sleep sets.
    sleep_sets: [(u32, Vec<SleepSet>); 2],
}

/// The part that a state with this hash belongs to.
#[expect(clippy::cast_possible_truncation, reason = "the low bits")]
pub(crate) const fn part_of(hash: u64) -> usize {
    (hash as usize) & (PARTS - 1)
}

/// The number of a state: its part and its place there.
#[expect(clippy::cast_possible_truncation, reason = "there are few parts")]
pub(crate) const fn id(part: usize, at: u32) -> u32 {
    at << PART_BITS | part as u32
}

/// The part of a state and its place there.
pub(crate) const fn place(id: u32) -> (usize, u32) {
    (id as usize & (PARTS - 1), id >> PART_BITS)
}

impl Default for Store {
    fn default() -> Self {
        Self { parts: (0..PARTS).map(|_| Part::default()).collect() }
    }
}

impl Store {
    /// The words of a state.
    #[inline]
    pub(crate) fn state(&self, id: u32) -> &[u32] {
        let (part, at) = place(id);
        self.parts[part].state(at)
    }

    /// The number of a known state.
    pub(crate) fn find(&self, state: &[u32]) -> Option<u32> {
        let hash = hash_words(state);
        let part = part_of(hash);
        Some(id(part, self.parts[part].find(tag(hash), state)?))
    }

    /// The numbers of the states on the path to a state, from the first state on.
    pub(crate) fn path(&self, mut id: u32) -> Vec<u32> {
        let mut path = Vec::new();
        while id != NONE {
            path.push(id);
            let (part, at) = place(id);
            id = self.parts[part].parents[at as usize];
        }
        path.reverse();
        path
    }

    /// The states on the path to a state, from the first state on.
    pub(crate) fn states_to(&self, id: u32) -> Vec<Vec<u32>> {
        self.path(id).into_iter().map(|id| self.state(id).to_vec()).collect()
    }
}

impl Part {
    /// Adds a state if it is new, and returns its place. Returns `None` for a known state.
    #[inline]
    pub(crate) fn insert(&mut self, tag: u32, words: &[u32], parent: u32) -> Option<u32> {
        if self.find(tag, words).is_some() {
            return None;
        }
        Some(self.add(tag, words, parent))
    }

    /// Adds a new state, and returns its place.
    #[inline]
    fn add(&mut self, tag: u32, words: &[u32], parent: u32) -> u32 {
        let at = self.len();
        self.words.extend_from_slice(words);
        self.ends.push(u32::try_from(self.words.len()).expect("16 GiB of one part"));
        self.parents.push(parent);
        self.slots.insert(tag, at);
        at
    }

    /// Adds a state with its sleep set. If the state is already part of the level that is being
    /// built, its sleep set keeps only the steps that are in both sets.
    pub(crate) fn insert_asleep(&mut self, tag: u32, words: &[u32], parent: u32, asleep: &[u32]) {
        let known = self.find(tag, words);
        let (begin, next) = &mut self.sleep_sets[1];
        let Some(at) = known else {
            next.push(SleepSet::from_words(asleep));
            self.add(tag, words, parent);
            return;
        };
        if let Some(set) = at.checked_sub(*begin).and_then(|at| next.get_mut(at as usize)) {
            set.intersect(asleep);
        }
    }

    /// The sleep set of a state in the level that is being expanded.
    pub(crate) fn sleep_set(&self, at: u32) -> SleepSet {
        let (begin, now) = &self.sleep_sets[0];
        let set = at.checked_sub(*begin).and_then(|at| now.get(at as usize));
        set.cloned().unwrap_or_default()
    }

    /// Moves to the next level: the level that was built is now expanded.
    pub(crate) fn next_level(&mut self) {
        let end = self.len();
        let [now, next] = &mut self.sleep_sets;
        *now = std::mem::replace(next, (end, Vec::new()));
    }

    /// The place of a known state.
    #[inline]
    fn find(&self, tag: u32, words: &[u32]) -> Option<u32> {
        self.slots.find(tag, |at| self.state(at) == words)
    }

    /// The words of a state.
    #[inline]
    fn state(&self, at: u32) -> &[u32] {
        let at = at as usize;
        let begin = if at == 0 { 0 } else { self.ends[at - 1] as usize };
        &self.words[begin..self.ends[at] as usize]
    }

    /// The number of states in this part.
    pub(crate) fn len(&self) -> u32 {
        u32::try_from(self.parents.len()).unwrap_or(NONE)
    }

    /// The memory in use.
    pub(crate) const fn bytes(&self) -> u64 {
        let words = self.words.capacity() + self.ends.capacity() + self.parents.capacity();
        (words * size_of::<u32>()) as u64 + self.slots.bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_new_once_and_knows_the_path_to_it() {
        let mut store = Store::default();
        let mut add = |words: &[u32], parent| {
            let hash = hash_words(words);
            let part = part_of(hash);
            store.parts[part].insert(tag(hash), words, parent).map(|at| id(part, at))
        };
        let first = add(&[1, 2], NONE).unwrap();
        let second = add(&[1], first).unwrap();
        assert_eq!(add(&[1, 2], second), None);
        let third = add(&[2], second).unwrap();
        assert_eq!(store.path(third), [first, second, third]);
        assert_eq!(store.states_to(third), [vec![1, 2], vec![1], vec![2]]);
        assert_eq!((store.find(&[1]), store.find(&[3])), (Some(second), None));
    }
}
