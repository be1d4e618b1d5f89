//! A graph of the states in which a liveness property waits for its condition, and searches for
//! fair cycles in this graph.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};

use crate::state::{NONE, Numbers};

/// An action that fairness refers to: its kind, its node or client, and its input.
pub(super) type Action = (u8, u16, u32);

/// The states in which the condition does not hold, and the steps between them. Each state is given
/// by its row.
#[derive(Default)]
pub(super) struct Graph {
    /// For each row, the index of its first edge. The last entry is the number of edges.
    pub(super) begins: Vec<u32>,
    /// The row that a step leads to, and the number of the fair action that the step takes. The
    /// action is [`NONE`] if the step is not fair.
    pub(super) edges: Vec<(u32, u32)>,
    /// For each row, the fair actions that are possible.
    pub(super) enabled: Vec<Vec<u32>>,
    /// For each row, whether a fair action is impossible because its budget is used up.
    pub(super) starved: Vec<bool>,
    /// For each row, whether a fair step leads to a state in which the condition holds.
    pub(super) is_exit: Vec<bool>,
    pub(super) actions: Numbers<Action>,
}

/// The shortest paths to all rows.
pub(super) struct Distances {
    /// For each row, the length of the path to it; [`NONE`] if there is no path.
    pub(super) lengths: Vec<u32>,
    /// For each row, the row before it; [`NONE`] if the path begins here.
    before: Vec<u32>,
}

impl Distances {
    /// The rows on the path to a row.
    pub(super) fn path(&self, to: u32) -> Vec<u32> {
        let mut path = vec![to];
        let mut row = to;
        while self.before[row as usize] != NONE {
            row = self.before[row as usize];
            path.push(row);
        }
        path.reverse();
        path
    }
}

impl Graph {
    fn rows(&self) -> u32 {
        u32::try_from(self.enabled.len()).unwrap_or(NONE)
    }

    fn edges_of(&self, row: u32) -> &[(u32, u32)] {
        let (begin, end) = (self.begins[row as usize], self.begins[row as usize + 1]);
        &self.edges[begin as usize..end as usize]
    }

    /// The shortest paths from these rows. Each of these rows is given with the length of the path
    /// to it.
    pub(super) fn distances(&self, first: impl Iterator<Item = (u32, u32)>) -> Distances {
        let mut lengths = vec![NONE; self.enabled.len()];
        let mut before = vec![NONE; self.enabled.len()];
        let mut heap = BinaryHeap::new();
        for (row, length) in first {
            lengths[row as usize] = length;
            heap.push(Reverse((length, row)));
        }
        while let Some(Reverse((length, row))) = heap.pop() {
            if length > lengths[row as usize] {
                continue;
            }
            for (to, _) in self.edges_of(row) {
                if length + 1 < lengths[*to as usize] {
                    lengths[*to as usize] = length + 1;
                    before[*to as usize] = row;
                    heap.push(Reverse((length + 1, *to)));
                }
            }
        }
        Distances { lengths, before }
    }

    /// The largest strongly connected parts of these components that no fair step leaves.
    pub(super) fn closed(&self, within: Vec<Vec<u32>>) -> Vec<Vec<u32>> {
        let mut component_of = vec![NONE; self.enabled.len()];
        let mut components = within;
        loop {
            component_of.fill(NONE);
            for (number, component) in (0..).zip(&components) {
                component.iter().for_each(|row| component_of[*row as usize] = number);
            }
            let is_left = |row: u32| {
                let leaves = |(to, action): &(u32, u32)| {
                    *action != NONE && component_of[*to as usize] != component_of[row as usize]
                };
                self.is_exit[row as usize] || self.edges_of(row).iter().any(leaves)
            };
            let stay: Vec<u32> =
                components.iter().flatten().copied().filter(|row| !is_left(*row)).collect();
            if stay.len() == components.iter().map(Vec::len).sum::<usize>() {
                return components;
            }
            component_of.fill(NONE);
            stay.iter().for_each(|row| component_of[*row as usize] = 0);
            components = self.components(|row| component_of[row as usize] != NONE);
        }
    }

    /// Whether a fair run may stay in the component for ever.
    pub(super) fn is_fair(&self, component: &[u32]) -> bool {
        let within: BTreeSet<u32> = component.iter().copied().collect();
        let mut always: BTreeSet<u32> =
            self.enabled[component[0] as usize].iter().copied().collect();
        for row in component {
            let enabled = &self.enabled[*row as usize];
            always.retain(|action| enabled.binary_search(action).is_ok());
            for (to, action) in self.edges_of(*row) {
                if within.contains(to) {
                    always.remove(action);
                }
            }
        }
        always.is_empty()
    }

    /// A short fair cycle that begins in the row `entry`: the rows after it, each with the action
    /// that must be taken to get there, or [`NONE`] if any step will do. The cycle is empty if the
    /// run stays in `entry`.
    pub(super) fn cycle(&self, component: &[u32], entry: u32) -> Vec<(u32, u32)> {
        let within: BTreeSet<u32> = component.iter().copied().collect();
        // The actions that are neither taken on the cycle nor impossible in one of its states.
        let mut neglected: BTreeSet<u32> = self.enabled[entry as usize].iter().copied().collect();
        let mut cycle = Vec::new();
        let mut row = entry;
        while let Some(action) = neglected.first().copied() {
            let is_disabled = |row: u32| self.enabled[row as usize].binary_search(&action).is_err();
            let Some(path) = self.path(&within, row, is_disabled, action) else { break };
            for (to, taken) in path {
                let enabled = &self.enabled[to as usize];
                neglected
                    .retain(|action| *action != taken && enabled.binary_search(action).is_ok());
                row = to;
                cycle.push((to, taken));
            }
        }
        let has_loop = self.edges_of(entry).iter().any(|(to, _)| within.contains(to));
        if row != entry || cycle.is_empty() && has_loop {
            cycle.extend(self.path(&within, row, |row| row == entry, NONE).unwrap_or_default());
        }
        cycle
    }

    /// A shortest path of at least one step that ends in a row for which `is_end` is true, or with
    /// a step that takes the wanted action.
    fn path(
        &self,
        within: &BTreeSet<u32>,
        from: u32,
        is_end: impl Fn(u32) -> bool,
        wanted: u32,
    ) -> Option<Vec<(u32, u32)>> {
        let mut queue = VecDeque::from([from]);
        let mut before: BTreeMap<u32, (u32, u32)> = BTreeMap::new();
        while let Some(row) = queue.pop_front() {
            for (to, action) in self.edges_of(row) {
                if !within.contains(to) {
                    continue;
                }
                let is_taken = wanted != NONE && *action == wanted;
                if is_taken || is_end(*to) {
                    let mut path = vec![(*to, *action)];
                    let mut at = row;
                    while let Some((earlier, action)) = before.get(&at).filter(|_| at != from) {
                        path.push((at, *action));
                        at = *earlier;
                    }
                    path.reverse();
                    return Some(path);
                }
                if *to != from && !before.contains_key(to) {
                    before.insert(*to, (row, *action));
                    queue.push_back(*to);
                }
            }
        }
        None
    }

    /// The strongly connected components of the rows for which `is_part` is true, by Tarjan's
    /// algorithm (Tarjan 1972).
    pub(super) fn components(&self, is_part: impl Fn(u32) -> bool) -> Vec<Vec<u32>> {
        const UNSEEN: u32 = NONE;
        let count = self.enabled.len();
        let (mut index, mut low) = (vec![UNSEEN; count], vec![0_u32; count]);
        let mut on_stack = vec![false; count];
        let (mut stack, mut calls): (Vec<u32>, Vec<(u32, usize)>) = (Vec::new(), Vec::new());
        let (mut next, mut found) = (0, Vec::new());
        for root in 0..self.rows() {
            if !is_part(root) || index[root as usize] != UNSEEN {
                continue;
            }
            calls.push((root, 0));
            while let Some((row, at)) = calls.pop() {
                let r = row as usize;
                if at == 0 {
                    (index[r], low[r]) = (next, next);
                    next += 1;
                    stack.push(row);
                    on_stack[r] = true;
                }
                if let Some((to, _)) = self.edges_of(row).get(at) {
                    calls.push((row, at + 1));
                    let t = *to as usize;
                    if !is_part(*to) {
                        continue;
                    }
                    if index[t] == UNSEEN {
                        calls.push((*to, 0));
                    } else if on_stack[t] {
                        low[r] = low[r].min(index[t]);
                    }
                    continue;
                }
                if let Some((parent, _)) = calls.last() {
                    low[*parent as usize] = low[*parent as usize].min(low[r]);
                }
                if low[r] == index[r] {
                    let begin = stack.iter().rposition(|other| *other == row).unwrap_or(0);
                    let component = stack.split_off(begin);
                    component.iter().for_each(|row| on_stack[*row as usize] = false);
                    found.push(component);
                }
            }
        }
        found
    }
}
