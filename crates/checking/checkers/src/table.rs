//! Hash tables that hide their order, and numbers for values.

#![expect(clippy::disallowed_types, reason = "this file hides the order of the map")]

use std::borrow::Borrow;
use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hash};

use splitbrain_core::Fingerprint;

/// A hash table without iteration, so its order cannot influence a verdict.
#[derive(Clone, Debug)]
pub struct Table<K, V> {
    entries: HashMap<K, V, BuildHasherDefault<Fingerprint>>,
}

impl<K, V> Default for Table<K, V> {
    fn default() -> Self {
        Self { entries: HashMap::default() }
    }
}

impl<K: Eq + Hash, V> Table<K, V> {
    /// The value of a key, if it has one.
    pub fn get<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key)
    }

    /// Returns the value of the key. If there is none, inserts `value()` first.
    pub fn or_insert_with(&mut self, key: K, value: impl FnOnce() -> V) -> &mut V {
        self.entries.entry(key).or_insert_with(value)
    }

    /// Returns the value that the key had before.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.entries.insert(key, value)
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }
}

/// Numbers values, from 0, in the order of their first occurrence.
#[derive(Clone, Debug)]
pub struct Numbers<T> {
    numbers: Table<T, u32>,
    values: Vec<T>,
}

impl<T> Default for Numbers<T> {
    fn default() -> Self {
        Self { numbers: Table::default(), values: Vec::new() }
    }
}

impl<T: Clone + Eq + Hash> Numbers<T> {
    /// Returns the number of the value.
    ///
    /// # Panics
    /// If there are 4,294,967,296 different values. The readers of histories prevent this.
    pub fn number(&mut self, value: &T) -> u32 {
        if let Some(number) = self.numbers.get(value) {
            return *number;
        }
        let number = u32::try_from(self.values.len()).expect("readers limit the size of a history");
        self.values.push(value.clone());
        self.numbers.insert(value.clone(), number);
        number
    }

    /// Returns the number of a value that was numbered before.
    pub fn find(&self, value: &T) -> Option<u32> {
        self.numbers.get(value).copied()
    }

    /// All values. The index of a value is its number.
    pub fn values(&self) -> &[T] {
        &self.values
    }
}
