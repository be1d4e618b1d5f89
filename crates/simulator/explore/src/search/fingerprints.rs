//! A set of fingerprints: it stores eight bytes for each visited state, and nothing else.
//!
//! PROBLEM     A state takes about a hundred bytes.
//! IDEA        A 64-bit hash represents the state. The table has parts, and each part grows by a
//!             quarter at a time. So the table is always well filled, and growth never needs a
//!             second copy of the whole table.
//! CAVEATS     Two states can have the same fingerprint; then the second one is never examined.
//!             Among n states there are n²/2 pairs, and each pair has equal fingerprints with a
//!             probability of 2⁻⁶⁴.

use super::store::{PARTS, part_of};

/// A set of fingerprints, in several tables.
pub(crate) struct Fingerprints {
    parts: Vec<Table>,
    count: u64,
}

/// A hash table with open addressing. A slot with 0 is free.
struct Table {
    slots: Vec<u64>,
    used: usize,
}

impl Default for Fingerprints {
    fn default() -> Self {
        let table = || Table { slots: vec![0; 64], used: 0 };
        Self { parts: (0..PARTS).map(|_| table()).collect(), count: 0 }
    }
}

impl Fingerprints {
    /// Adds a fingerprint. Returns whether it is new.
    #[inline]
    pub(crate) fn insert(&mut self, fingerprint: u64) -> bool {
        let is_new = self.parts[part_of(fingerprint)].insert(fingerprint.max(1));
        self.count += u64::from(is_new);
        is_new
    }

    /// The number of fingerprints.
    pub(crate) const fn len(&self) -> u64 {
        self.count
    }

    /// The memory in use.
    pub(crate) fn bytes(&self) -> u64 {
        let slots: usize = self.parts.iter().map(|part| part.slots.capacity()).sum();
        (slots * size_of::<u64>()) as u64
    }
}

impl Table {
    #[inline]
    fn insert(&mut self, fingerprint: u64) -> bool {
        // At most four of five slots are used.
        if (self.used + 1) * 5 > self.slots.len() * 4 {
            let larger = vec![0; self.slots.len() + self.slots.len() / 4];
            for old in std::mem::replace(&mut self.slots, larger) {
                if old != 0 {
                    self.put(old);
                }
            }
        }
        let is_new = self.put(fingerprint);
        self.used += usize::from(is_new);
        is_new
    }

    fn put(&mut self, fingerprint: u64) -> bool {
        let mut at = place(fingerprint, self.slots.len());
        loop {
            match self.slots[at] {
                0 => {
                    self.slots[at] = fingerprint;
                    return true;
                }
                other if other == fingerprint => return false,
                _ => at += 1,
            }
            if at == self.slots.len() {
                at = 0;
            }
        }
    }
}

/// The slot where the search for a fingerprint begins. It is proportional to the fingerprint, so it
/// depends on the top bits, however long the table is.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "less than the length")]
const fn place(fingerprint: u64, length: usize) -> usize {
    ((fingerprint as u128 * length as u128) >> 64) as usize
}

/// A search of `states` states mistakes a new state for a known one with a probability of at most
/// 1/n. Returns `n`, or `None` if `n` needs more than 64 bits.
pub(crate) fn one_in(states: u64) -> Option<u64> {
    let pairs = u128::from(states) * u128::from(states.saturating_sub(1)) / 2;
    u64::try_from((1_u128 << 64).checked_div(pairs)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::hash_words;

    #[test]
    fn a_fingerprint_is_new_once() {
        let mut set = Fingerprints::default();
        for round in 0..2 {
            for word in 0..100_000_u32 {
                assert_eq!(set.insert(hash_words(&[word, 7])), round == 0, "{word}");
            }
        }
        assert_eq!(set.len(), 100_000);
        assert!(set.bytes() < 100_000 * 14, "{} bytes", set.bytes());
        assert!(set.insert(0) && !set.insert(0), "0 is a fingerprint, too");
    }

    #[test]
    fn the_chance_of_an_omission_is_the_birthday_bound() {
        assert_eq!(one_in(1), None);
        assert_eq!(one_in(2), None);
        assert_eq!(one_in(3), Some((1_u128 << 64).div_euclid(3).try_into().unwrap()));
        assert_eq!(one_in(10_000_000), Some(368_934));
        assert_eq!(one_in(u64::MAX), Some(0));
    }
}
