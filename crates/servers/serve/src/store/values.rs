//! The values of the store: an ordered map that can be copied at once.
//!
//! PROBLEM     A snapshot is the state of one moment, but writing a gigabyte takes seconds, in
//!             which the state changes. And a copy of a gigabyte takes too long, too.
//! IDEA        The map consists of small parts. A copy of the map shares all of them. A change
//!             first copies the part that it changes, if another map shares it.
//! RULES       1. The name of a part is a key that is not greater than the part's first key. The
//!                first part has the empty name, so there is a part for each key.
//!             2. Two maps with the same pairs are equal, even if they are divided into different
//!                parts.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::Bytes;

/// A key and its value.
pub(crate) type Pair = (Bytes, Bytes);

/// The maximum number of pairs in a part. Copying such a part takes microseconds.
const PART_MAX: usize = 128;
/// The maximum number of parts, and of bytes, that are freed at once.
const FREED: usize = 16;
pub(crate) const FREED_BYTES: usize = 16 << 20;

/// The values of all keys.
#[derive(Clone, Default, Debug)]
pub(crate) struct Values {
    /// The parts by their names. Each is in the order of its keys.
    parts: BTreeMap<Bytes, Arc<Vec<Pair>>>,
    length: usize,
}

impl Values {
    /// The number of keys.
    pub(crate) const fn len(&self) -> usize {
        self.length
    }

    /// The value of a key.
    pub(crate) fn get(&self, key: &Bytes) -> Option<&Bytes> {
        let (_, part) = self.parts.range::<Bytes, _>(..=key).next_back()?;
        let place = part.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
        part.get(place).map(|(_, value)| value)
    }

    /// Sets a value. Returns the earlier one.
    pub(crate) fn insert(&mut self, key: Bytes, value: Bytes) -> Option<Bytes> {
        if self.parts.is_empty() {
            self.parts.insert(Bytes::default(), Arc::default()); // rule 1
        }
        let (_, part) = self.parts.range_mut::<Bytes, _>(..=&key).next_back()?;
        let part = Arc::make_mut(part);
        match part.binary_search_by(|(other, _)| other.cmp(&key)) {
            Ok(place) => return Some(std::mem::replace(&mut part[place].1, value)),
            Err(place) => part.insert(place, (key, value)),
        }
        self.length += 1;
        if part.len() > PART_MAX {
            // Keys often come in ascending order. Then no more keys come into the first of the two
            // parts, so it gets three quarters of the pairs, and not half of them.
            let later = part.split_off(PART_MAX * 3 / 4);
            self.parts.insert(later[0].0.clone(), Arc::new(later));
        }
        None
    }

    /// Removes a key. Returns its value.
    pub(crate) fn remove(&mut self, key: &Bytes) -> Option<Bytes> {
        let (name, part) = self.parts.range_mut::<Bytes, _>(..=key).next_back()?;
        let place = part.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
        let part = Arc::make_mut(part);
        let (_, value) = part.remove(place);
        self.length -= 1;
        if part.is_empty() && name.len() > 0 {
            let name = name.clone();
            self.parts.remove(&name);
        }
        Some(value)
    }

    /// All pairs, in the order of their keys.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Pair> {
        self.parts.values().flat_map(|part| part.iter())
    }

    /// The pairs after a key, or from the first one on.
    pub(crate) fn iter_after(&self, key: Option<&Bytes>) -> impl Iterator<Item = &Pair> {
        let first = key.and_then(|key| self.parts.range::<Bytes, _>(..=key).next_back());
        let from = first.map_or_else(Bytes::default, |(name, _)| name.clone());
        let pairs = self.parts.range::<Bytes, _>(from..).flat_map(|(_, part)| part.iter());
        pairs.skip_while(move |(other, _)| key.is_some_and(|key| other <= key))
    }

    /// About `bytes` bytes of these pairs. None if there are no more.
    pub(crate) fn after(&self, key: Option<&Bytes>, bytes: usize) -> Vec<Pair> {
        let mut total = 0;
        let is_in = |(key, value): &&Pair| {
            let has_room = total < bytes;
            total += key.len() + value.len();
            has_room
        };
        self.iter_after(key).take_while(is_in).cloned().collect()
    }

    /// Frees a few parts. Returns whether there are more: freeing millions of values takes time.
    pub(crate) fn free_some(&mut self) -> bool {
        let mut bytes = 0;
        for _ in 0..FREED {
            let Some((_, part)) = self.parts.pop_last() else { return false };
            bytes += part.iter().map(|(_, value)| value.len()).sum::<usize>();
            if bytes > FREED_BYTES {
                break;
            }
        }
        !self.parts.is_empty()
    }
}

/// Rule 2.
impl PartialEq for Values {
    fn eq(&self, other: &Self) -> bool {
        self.length == other.length && self.iter().eq(other.iter())
    }
}

impl Eq for Values {}

impl Hash for Values {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.length.hash(state);
        self.iter().for_each(|pair| pair.hash(state));
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    fn bytes(number: u64) -> Bytes {
        number.to_string().into_bytes().into()
    }

    #[test]
    fn it_does_what_an_ordinary_map_does_and_copies_stay_as_they_were() {
        let mut rng = Key::new(0).rng();
        let (mut values, mut map) = (Values::default(), BTreeMap::new());
        let mut copies = Vec::new();
        for step in 0..40_000 {
            let key = if rng.below(500) == 0 { Bytes::default() } else { bytes(rng.below(3_000)) };
            // Now and then, nearly everything is deleted.
            let (before, after) = if rng.below(5) < 1 + (step / 8_000) % 4 {
                (map.remove(&key), values.remove(&key))
            } else {
                (map.insert(key.clone(), bytes(step)), values.insert(key.clone(), bytes(step)))
            };
            assert_eq!(before, after, "step {step}");
            assert_eq!((values.get(&key), values.len()), (map.get(&key), map.len()));
            if step % 4_000 == 0 {
                copies.push((values.clone(), map.clone()));
            }
        }
        for (values, map) in copies {
            assert!(values.iter().map(|(key, value)| (key, value)).eq(&map));
        }
    }

    #[test]
    fn pieces_contain_everything_once() {
        let mut values = Values::default();
        for number in 0..1_000 {
            values.insert(bytes(number), bytes(number));
        }
        let (mut found, mut last) = (Vec::new(), None);
        loop {
            let piece = values.after(last.as_ref(), 50);
            let Some((key, _)) = piece.last() else { break };
            assert!(piece.len() <= 25);
            last = Some(key.clone());
            found.extend(piece);
        }
        assert!(found.iter().eq(values.iter()));
        while values.free_some() {}
    }
}
