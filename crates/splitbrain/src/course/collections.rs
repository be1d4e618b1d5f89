//! The collections that nodes use, compiled once with optimisation.
//!
//! PROBLEM     A learner's node is built without optimisation, so that it builds quickly. But then
//!             its sets and maps are slow, and a cluster of 25 nodes spends most of its time in
//!             them.
//! IDEA        Use the collections in this crate, which is optimised. A program without
//!             optimisation takes generic code from a dependency, if the dependency has already
//!             compiled it.
//! RULES       Only types that many nodes use. If rustc compiles its own copy anyway, only the
//!             speed changes.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{NodeId, RequestId};

/// Never called. It exists so that the collections are compiled.
#[used]
static COMPILED: fn() = || {
    set::<u64>();
    set::<NodeId>();
    set::<RequestId>();
    map::<NodeId, u64>();
    map::<u64, u64>();
    map::<u64, i64>();
    map::<NodeId, BTreeSet<u64>>();
};

fn set<T: Copy + Ord>() {
    let mut set = BTreeSet::<T>::new();
    let copy: BTreeSet<T> = set.iter().copied().collect();
    set.extend(&copy);
    set.extend(copy.difference(&set).copied().collect::<BTreeSet<T>>());
    set.extend(copy.union(&set).copied().collect::<Vec<T>>());
    for member in copy.clone() {
        if !set.contains(&member) && set.insert(member) && set != copy {
            set.remove(&member);
        }
    }
}

fn map<K: Copy + Ord, V: Clone + Default + PartialEq>() {
    let mut map = BTreeMap::<K, V>::new();
    for (key, value) in map.clone() {
        *map.entry(key).or_default() = value.clone();
        if map.get(&key) == Some(&value) && map.insert(key, value).is_some() {
            map.remove(&key);
        }
    }
    for value in map.values_mut() {
        *value = V::default();
    }
    for (key, value) in &map.clone() {
        map.extend([(*key, value.clone())]);
    }
}
