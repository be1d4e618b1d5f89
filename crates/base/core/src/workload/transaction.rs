//! The common parts of the two transaction workloads: the keys that a transaction accesses, and the
//! JSON form of a micro-operation.
//!
//! Only a few keys are active at a time, each in a numbered slot (`place` in the code). If writes
//! per key are limited, a key that reaches the limit is replaced by a new one. A slot's current key
//! thus depends on the number of earlier writes to that slot, which the generator counts by
//! regenerating the earlier operations without running them.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::Draw;

/// The default maximum number of micro-operations in a transaction.
const LENGTH_MAX: u16 = 4;
/// The default number of keys in use at any moment. The first key gets half of the
/// micro-operations, the second a quarter, and so on. So some keys have many conflicts and others
/// few.
const KEYS_AT_ONCE: usize = 4;
/// The number of operations in an era. In the next era, new keys replace the old ones, so that
/// lists stay short.
const OPERATIONS_PER_ERA: u32 = 64;
/// The number of values that are reserved for each operation, unless a transaction can be longer.
const VALUES: u64 = 10;

/// The access of a micro-operation to a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Access {
    Read {
        key: u64,
    },
    /// Write a value that no other write of the run has.
    Write {
        key: u64,
        value: u64,
    },
}

/// The micro-operations of the drawn transaction. Half of the writes follow a read of the same key.
/// Such a read shows a judge which value the write has replaced.
pub(super) fn draw(draw: Draw) -> Vec<Access> {
    let mut written = written(draw);
    let mut accesses = Vec::new();
    for (place, value) in touched(draw) {
        let key = key(draw, place, written[place]);
        accesses.push(match value {
            None => Access::Read { key },
            Some(value) => {
                written[place] += 1;
                Access::Write { key, value }
            }
        });
    }
    accesses
}

/// The keys that are read at the end of a run: the keys in use, and the keys that they have
/// replaced.
pub(super) fn last(draw: Draw) -> impl Iterator<Item = u64> {
    let begins = draw.index / OPERATIONS_PER_ERA * OPERATIONS_PER_ERA;
    let before = begins.checked_sub(1).map(|index| Draw { index, ..draw });
    let mut keys = Vec::new();
    for draw in before.into_iter().chain([draw]) {
        let each = draw.sizes.writes.unwrap_or(0);
        for (place, written) in written(draw).into_iter().enumerate() {
            keys.extend([written.saturating_sub(each), written].map(|it| key(draw, place, it)));
        }
    }
    keys.sort_unstable();
    keys.dedup();
    keys.into_iter()
}

/// The number of keys in use.
fn places(draw: Draw) -> usize {
    draw.sizes.keys.map_or(KEYS_AT_ONCE, usize::from)
}

/// The accesses of the drawn transaction. Each has the place of its key and, if it is a write, its
/// value.
fn touched(draw: Draw) -> Vec<(usize, Option<u64>)> {
    let mut rng = draw.rng();
    let most = u64::from(draw.sizes.transaction.unwrap_or(LENGTH_MAX));
    let (length, count) = (rng.between(1, most), places(draw));
    let mut touched = Vec::new();
    while (touched.len() as u64) < length {
        // If there are many keys, halving the share from key to key would leave the last ones
        // unused. So all keys are equally likely.
        let rank = match count {
            ..=KEYS_AT_ONCE => u64::from(rng.between(1, (1 << count) - 1).ilog2()),
            _ => rng.below(count as u64),
        };
        let place = count - 1 - usize::try_from(rank).unwrap_or(0);
        let write = rng.below(2) == 0;
        let reads_first = rng.below(2) == 0 && touched.len() as u64 + 1 < length;
        if !write || reads_first {
            touched.push((place, None));
        }
        if write {
            let value = u64::from(draw.index) * VALUES.max(most) + touched.len() as u64;
            touched.push((place, Some(value)));
        }
    }
    touched
}

/// The number of writes to each place in this era before this operation. Writes are not counted if
/// their number per key is unlimited.
fn written(draw: Draw) -> Vec<u32> {
    let begins = draw.index / OPERATIONS_PER_ERA * OPERATIONS_PER_ERA;
    let mut written = vec![0; places(draw)];
    if draw.sizes.writes.is_some() {
        for index in begins..draw.index {
            for (place, value) in touched(Draw { index, ..draw }) {
                written[place] += u32::from(value.is_some());
            }
        }
    }
    written
}

/// The key at a place after this many writes to the place.
fn key(draw: Draw, place: usize, written: u32) -> u64 {
    let count = places(draw) as u64;
    let most = u64::from(draw.sizes.transaction.unwrap_or(LENGTH_MAX));
    let (round, rounds) = match draw.sizes.writes {
        None => (0, 1),
        Some(each) => (u64::from(written / each), u64::from(OPERATIONS_PER_ERA) * most + 1),
    };
    (u64::from(draw.index / OPERATIONS_PER_ERA) * rounds + round) * count + place as u64
}

/// A micro-operation in JSON: the function, the key and the value, such as `["r", 3, null]`.
#[derive(Serialize, Deserialize)]
pub(super) struct Triple(pub(super) Cow<'static, str>, pub(super) u64, pub(super) Value);

/// The value that a micro-operation writes or has read.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Value {
    Nothing,
    One(u64),
    Many(Vec<u64>),
}

/// The micro-operations as text, separated by commas. If there are many, only the first ones are
/// shown, with the total number.
pub(super) fn words(all: &[String]) -> String {
    const SHOWN: usize = 8;
    match all.len() {
        0 => "nothing".into(),
        1..=SHOWN => all.join(", "),
        many => format!("{}, … ({many} in all)", all[..SHOWN].join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::super::Sizes;
    use super::*;
    use crate::Key;

    #[test]
    fn keys_have_conflicts_and_values_are_unique() {
        let key = Key::new(5);
        let at = |index| Draw::new(key, index);
        let all: Vec<Vec<Access>> = (0..640).map(|index| draw(at(index))).collect();
        assert_eq!(draw(at(321)), all[321], "none depends on another");
        let (mut values, mut writes) = (BTreeSet::new(), BTreeMap::<u64, u32>::new());
        for accesses in &all {
            assert!((1..=4).contains(&accesses.len()));
            for access in accesses {
                if let Access::Write { key, value } = access {
                    assert!(values.insert(*value), "{value} is written twice");
                    *writes.entry(*key).or_default() += 1;
                }
            }
        }
        assert!(writes.keys().all(|key| *key < 40), "four keys to each of ten eras");
        for era in 0..10 {
            let count =
                |rank| writes.get(&(era * KEYS_AT_ONCE as u64 + rank)).copied().unwrap_or(0);
            assert!((20..70).contains(&count(0)) && count(3) < 20, "{writes:?}");
        }
        assert_eq!(last(at(70)).collect::<Vec<_>>(), Vec::from_iter(0..8));
    }

    /// The keys of each operation, the number of writes to each key, and the length of the longest
    /// transaction.
    fn run(sizes: Sizes) -> (Vec<BTreeSet<u64>>, BTreeMap<u64, u32>, usize) {
        let (mut keys, mut writes, mut longest) = (Vec::new(), BTreeMap::new(), 0);
        for index in 0..640 {
            let accesses = draw(Draw { key: Key::new(5), index, sizes });
            longest = longest.max(accesses.len());
            for access in &accesses {
                if let Access::Write { key, .. } = access {
                    *writes.entry(*key).or_default() += 1;
                }
            }
            let touched = accesses.iter().map(|access| match access {
                Access::Read { key } | Access::Write { key, .. } => *key,
            });
            keys.push(touched.collect());
        }
        (keys, writes, longest)
    }

    #[test]
    fn sizes_are_kept() {
        for most in [1, 3, 16] {
            let (_, writes, longest) = run(Sizes { writes: Some(most), ..Sizes::default() });
            assert_eq!((writes.values().max(), longest), (Some(&most), 4));
        }
        assert_eq!(run(Sizes { transaction: Some(1), ..Sizes::default() }).2, 1);
        assert_eq!(run(Sizes { transaction: Some(30), ..Sizes::default() }).2, 30);
        for count in [1, 2, 4, 20] {
            let (keys, ..) = run(Sizes { keys: Some(count), ..Sizes::default() });
            let first: BTreeSet<u64> = keys[..64].iter().flatten().copied().collect();
            assert_eq!(first.len(), usize::from(count), "{count} keys at once");
        }
    }

    #[test]
    fn the_last_reads_find_the_keys_of_the_last_writes() {
        let sizes = Sizes { writes: Some(2), ..Sizes::default() };
        let (keys, ..) = run(sizes);
        let end: BTreeSet<u64> = last(Draw { key: Key::new(5), index: 640, sizes }).collect();
        assert!(keys[639].iter().any(|key| end.contains(key)), "{:?} {end:?}", keys[639]);
    }
}
