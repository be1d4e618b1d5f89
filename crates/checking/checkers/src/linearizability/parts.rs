//! The independent parts of a history.

use super::Entry;
use crate::sequential::Spec;
use crate::table::Numbers;

/// The entries of one part of the object.
pub(super) struct Part<Call> {
    /// The number of the part in the spec.
    pub(super) name: Option<u64>,
    pub(super) entries: Vec<Entry<Call>>,
    /// The index of each entry among all entries.
    pub(super) index: Vec<usize>,
}

/// A history that is split into parts while its entries arrive.
pub struct Parts<Call> {
    names: Numbers<u64>,
    parts: Vec<Part<Call>>,
}

impl<Call> Default for Parts<Call> {
    fn default() -> Self {
        Self { names: Numbers::default(), parts: Vec::new() }
    }
}

impl<Call> Parts<Call> {
    /// Adds entry number `index` to the part with this name.
    pub fn add(&mut self, name: u64, index: usize, entry: Entry<Call>) {
        let number = self.names.number(&name) as usize;
        if number == self.parts.len() {
            self.parts.push(Part { name: Some(name), entries: Vec::new(), index: Vec::new() });
        }
        self.parts[number].entries.push(entry);
        self.parts[number].index.push(index);
    }

    /// The parts, in the order of their first entries.
    pub(super) fn all(self) -> Vec<Part<Call>> {
        self.parts
    }
}

/// Splits a history into its parts, in the order of their first entries. Returns `None` if there is
/// only one part, or if a call concerns several parts.
pub(super) fn parts<S: Spec>(spec: &S, entries: &[Entry<S::Call>]) -> Option<Vec<Part<S::Call>>> {
    let first = spec.part(&entries.first()?.call)?;
    if entries.iter().all(|entry| spec.part(&entry.call) == Some(first)) {
        return None;
    }
    let mut parts = Parts::default();
    for (index, entry) in entries.iter().enumerate() {
        parts.add(spec.part(&entry.call)?, index, entry.clone());
    }
    Some(parts.all())
}
