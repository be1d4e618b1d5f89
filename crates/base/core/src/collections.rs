//! Compiles the collections that most nodes use.
//!
//! PROBLEM     A learner's node is compiled after each save, without optimisation. In a node with
//!             large sets, unoptimised sets take most of the time of a run.
//! IDEA        The compiler does not compile a generic function again if a dependency already
//!             contains it for the same types. This crate is compiled with optimisation, and the
//!             functions below make it contain the sets and maps of numbers, nodes and requests.
//! CAVEATS     Nothing calls these functions. They help only in cargo profiles that compile this
//!             crate with `opt-level = 1`: at a higher level, the compiler does not share them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;

use crate::{Fingerprint, NodeId, RequestId};

/// Uses the usual methods of sets and maps.
pub fn compile(print: &mut Fingerprint, numbers: &[u64], nodes: &[NodeId], ids: &[RequestId]) {
    set(print, numbers);
    set(print, nodes);
    set(print, ids);
    map(print, numbers, numbers);
    map(print, numbers, ids);
    map(print, nodes, numbers);
}

fn set<T: Copy + Ord + Hash>(print: &mut Fingerprint, items: &[T]) {
    let mut set: BTreeSet<T> = items.iter().copied().collect();
    let mut other = set.clone();
    for item in items {
        set.insert(*item);
        other.remove(item);
    }
    let new: BTreeSet<T> = set.difference(&other).copied().collect();
    other.extend(&new);
    other.extend(new.iter().copied());
    other.extend(new);
    set.retain(|item| other.contains(item));
    (set == other, set.is_subset(&other), set.len()).hash(print);
    let list: Vec<T> = set.iter().copied().collect();
    list.hash(print);
    set.hash(print);
    set.into_iter().collect::<Vec<T>>().hash(print);
}

fn map<K: Copy + Ord + Hash, V: Copy + Ord + Hash>(
    print: &mut Fingerprint,
    keys: &[K],
    values: &[V],
) {
    let mut map: BTreeMap<K, V> = keys.iter().copied().zip(values.iter().copied()).collect();
    let mut other = map.clone();
    for (key, value) in keys.iter().zip(values) {
        map.insert(*key, *value);
        *map.entry(*key).or_insert(*value) = *value;
        other.remove(key);
        map.get(key).hash(print);
        if let Some(found) = map.get_mut(key) {
            *found = *value;
        }
        map.contains_key(key).hash(print);
    }
    map.retain(|key, _| other.contains_key(key));
    map.values_mut().for_each(|value| *value = values[0]);
    (map == other, map.len(), map.keys().max(), map.values().max()).hash(print);
    map.iter().for_each(|pair| pair.hash(print));
    map.hash(print);
    map.into_iter().collect::<Vec<(K, V)>>().hash(print);
}
