//! The lists that reads showed. Each list is stored once, and its beginnings share its storage.

use super::{Key, Value};

/// How many lists of the same key a new list is compared with, the newest first.
const TRIED: usize = 8;

/// Stands for "no list".
const NONE: u32 = u32::MAX;

/// A list, and the number of the previous list of the same key.
#[derive(Clone)]
struct Kept {
    elements: Vec<Value>,
    older: u32,
}

/// Stored lists. None of them is a beginning of another list of the same key, as far as they were
/// compared.
#[derive(Clone, Default)]
pub(super) struct Lists {
    kept: Vec<Kept>,
    /// By key: its newest list.
    newest: Vec<u32>,
    /// The number of elements of all lists together.
    elements: u64,
}

impl Lists {
    /// Returns the number of a stored list that begins with `list`, and stores `list` if needed.
    pub(super) fn intern(&mut self, key: Key, list: &[Value]) -> u32 {
        if key.index() >= self.newest.len() {
            self.newest.resize(key.index() + 1, NONE);
        }
        let mut at = self.newest[key.index()];
        let mut extended = NONE;
        for _ in 0..TRIED {
            let Some(kept) = self.kept.get(at as usize) else { break };
            if kept.elements.starts_with(list) {
                return at;
            }
            if extended == NONE && list.starts_with(&kept.elements) {
                extended = at;
            }
            at = kept.older;
        }
        if extended != NONE {
            let elements = &mut self.kept[extended as usize].elements;
            self.elements += (list.len() - elements.len()) as u64;
            elements.extend_from_slice(&list[elements.len()..]);
            return extended;
        }
        self.elements += list.len() as u64;
        let number = super::number(self.kept.len());
        let older = std::mem::replace(&mut self.newest[key.index()], number);
        self.kept.push(Kept { elements: list.to_vec(), older });
        number
    }

    /// The first `length` elements of a list.
    pub(super) fn list(&self, number: u32, length: u32) -> &[Value] {
        &self.kept[number as usize].elements[..length as usize]
    }

    /// About how many bytes the lists take. A growing list may reserve twice the memory that it
    /// needs.
    pub(super) const fn bytes(&self) -> u64 {
        self.elements * 2 * size_of::<Value>() as u64
            + (self.kept.len() * size_of::<Kept>() + self.newest.len() * 4) as u64
    }

    #[cfg(test)]
    pub(super) const fn count(&self) -> usize {
        self.kept.len()
    }
}
