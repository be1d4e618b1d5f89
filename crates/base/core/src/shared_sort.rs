//! A stable sort that is compiled only once.
//!
//! The standard library's sorts are compiled again for every element type and closure, which slows
//! down the first build. Here, a single non-generic function sorts indexes, and the items are then
//! swapped into place. Each comparison is an indirect call, so use the standard sorts in hot paths.

use std::cmp::Ordering;
use std::collections::BTreeMap;

/// Stable sorts that trade speed for shorter compile times.
pub trait SharedSort<T> {
    /// Sorts like [`slice::sort`].
    fn shared_sort(&mut self)
    where
        T: Ord;

    /// Sorts like [`slice::sort_by_key`].
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        let swaps = swaps(self.len(), &|one, other| self[one].cmp(&self[other]));
        apply(self, &swaps);
    }

    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        let swaps = swaps(self.len(), &|one, other| key(&self[one]).cmp(&key(&self[other])));
        apply(self, &swaps);
    }
}

/// A map of these pairs. `collect` would compile a sort for each kind of iterator.
pub(crate) fn map_of<K: Ord, V>(pairs: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    map.extend(pairs);
    map
}

fn apply<T>(items: &mut [T], swaps: &[(usize, usize)]) {
    for (one, other) in swaps {
        items.swap(*one, *other);
    }
}

/// The pairs of positions that must be swapped, in this order, to sort `count` items.
#[inline(never)]
fn swaps(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    if (1..count).all(|at| compare(at - 1, at).is_le()) {
        return Vec::new();
    }
    // For each position, the position of the item that belongs there.
    let mut from: Vec<usize> = (0..count).collect();
    from.sort_by(|one, other| compare(*one, *other));
    let mut swaps = Vec::with_capacity(count);
    for first in 0..count {
        let mut at = first;
        while from[at] != first && from[at] != at {
            let next = std::mem::replace(&mut from[at], at);
            swaps.push((at, next));
            at = next;
        }
        from[at] = at;
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn sorts_like_the_standard_library() {
        for seed in 0..500 {
            let mut rng = Key::new(seed).rng();
            let items: Vec<(u64, u64)> = (0..rng.below(40)).map(|at| (rng.below(8), at)).collect();
            let (mut ours, mut theirs) = (items.clone(), items.clone());
            ours.shared_sort_by_key(|(key, _)| *key);
            theirs.sort_by_key(|(key, _)| *key);
            assert_eq!(ours, theirs, "seed {seed}");
            let mut whole = items;
            whole.reverse();
            whole.shared_sort();
            assert_eq!(whole, theirs, "seed {seed}");
        }
    }
}
