//! Builds sets and maps without compiling a sort for each one.
//!
//! `BTreeSet::from_iter` and `BTreeMap::from_iter` sort their input first. That code is compiled
//! again for every item type, and for maps, for every iterator too, which slows down the build.

use std::collections::{BTreeMap, BTreeSet};

pub fn set_of<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeSet<T> {
    let mut set = BTreeSet::new();
    set.extend(items);
    set
}

/// If a key is repeated, its last value wins.
pub fn map_of<K: Ord, V>(pairs: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    map.extend(pairs);
    map
}
