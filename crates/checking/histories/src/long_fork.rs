//! A long fork: two readers disagree about which of two writes came first.
//!
//! PROBLEM     Two clients write different keys at the same time. One reader sees only the first
//!             write, and another reader sees only the second. Each read is correct on its own.
//! IDEA        If each key is written once, a read of several keys shows the set of keys that were
//!             written by then. In a single order of writes, this set only grows. So of any two
//!             such sets, one contains the other.
//! RULES       `LONG-FORK`  two reads of the same keys each show a write that the other lacks.
//! CAVEATS     A key that is written twice is ignored. If there are no findings then, the verdict
//!             is unknown. Reads of different keys are not compared.
//!
//! This is Jepsen's long-fork test. Snapshot isolation forbids a long fork, and parallel snapshot
//! isolation allows it (Sovran, Power, Aguilera, Li 2011).

use std::collections::BTreeMap;

use splitbrain_core::{End, Verdict};

use crate::cases::Cases;
use crate::transaction::{MicroOp, Seen, Transactions};

/// The results of reads of keys that are written once.
#[derive(Clone, Default, Debug)]
pub struct Sightings {
    /// The answered reads, in the order of their requests.
    pub reads: Vec<Sighting>,
    /// The names of the keys, by number.
    pub keys: Vec<String>,
    /// The keys that were written more than once.
    pub written_twice: Vec<u32>,
}

/// The result of one read.
#[derive(Clone, Default, Debug)]
pub struct Sighting {
    /// The index of the operation in the history.
    pub operation: usize,
    /// The keys that the read returned, and whether each had been written.
    pub of: BTreeMap<u32, bool>,
}

impl Sighting {
    /// Returns a key for which this read shows a write and the other read does not.
    fn ahead_of(&self, other: &Self) -> Option<u32> {
        let is_ahead = |(key, seen): &(&u32, &bool)| **seen && other.of.get(key) == Some(&false);
        self.of.iter().find(is_ahead).map(|(key, _)| *key)
    }
}

/// Returns the reads of a history if it looks like a test for long forks: each transaction either
/// writes one key, or reads several keys. No key is written twice, all writes write the same value,
/// and all reads have the same number of keys.
pub(crate) fn sightings(history: &Transactions) -> Option<Sightings> {
    let mut is_written = vec![false; history.key_count()];
    let (mut written, mut size) = (None, None);
    let mut reads = Vec::new();
    for id in history.ids() {
        let mut of = BTreeMap::new();
        for op in history.ops(id) {
            match op {
                MicroOp::Write { key, value } if history.ops(id).len() == 1 => {
                    let is_first = !std::mem::replace(&mut is_written[key.index()], true);
                    if !is_first || *written.get_or_insert(value) != value {
                        return None;
                    }
                }
                MicroOp::Read { key, seen } => {
                    let key = u32::try_from(key.index()).unwrap_or(u32::MAX);
                    of.insert(key, seen != Seen::Nothing);
                }
                _ => return None,
            }
        }
        if !of.is_empty() {
            if of.len() < 2 || *size.get_or_insert(of.len()) != of.len() {
                return None;
            }
            if history.outcome(id) == End::Ok {
                reads.push(Sighting { operation: id.index(), of });
            }
        }
    }
    written?;
    let keys = (0..history.key_count()).map(|_| String::new()).collect();
    Some(Sightings { reads, keys, written_twice: Vec::new() })
}

/// Finds the long forks among the reads. `what` describes an operation: `c1's read`.
///
/// ```
/// use splitbrain_histories::long_fork::{Sighting, Sightings, judge};
///
/// let read = |operation, x, y| Sighting { operation, of: [(0, x), (1, y)].into() };
/// let reads = vec![read(0, true, false), read(1, false, true)];
/// let keys = vec!["x".into(), "y".into()];
/// let verdict = judge(Sightings { reads, keys, written_twice: vec![] }, &|_| "a read".into());
/// assert_eq!(verdict.findings[0].id, "LONG-FORK");
/// ```
pub fn judge(mut sightings: Sightings, what: &dyn Fn(usize) -> String) -> Verdict {
    let mut verdict = Verdict::default();
    if sightings.reads.is_empty() {
        verdict.undecided.push("no read completed".into());
    }
    for key in &sightings.written_twice {
        let name = &sightings.keys[*key as usize];
        verdict.undecided.push(format!("key {name} is written more than once"));
        sightings.reads.iter_mut().for_each(|read| _ = read.of.remove(key));
    }
    let mut groups: BTreeMap<Vec<u32>, Vec<&Sighting>> = BTreeMap::new();
    for read in &sightings.reads {
        groups.entry(read.of.keys().copied().collect()).or_default().push(read);
    }
    let mut cases = Cases::new("LONG-FORK");
    for reads in groups.values_mut() {
        let seen = |read: &&Sighting| read.of.values().filter(|seen| **seen).count();
        reads.sort_by_key(seen);
        // If each read includes the previous one, it includes all earlier ones.
        for pair in reads.windows(2) {
            let (less, more) = (pair[0], pair[1]);
            let (Some(first), Some(second)) = (less.ahead_of(more), more.ahead_of(less)) else {
                continue;
            };
            let sentence = || {
                let (first, second) =
                    (&sightings.keys[first as usize], &sightings.keys[second as usize]);
                format!(
                    "{} saw the write of {first} but not {second}, and {} saw {second} but not \
                     {first}, so they disagree on the order of the writes",
                    what(less.operation),
                    what(more.operation)
                )
            };
            cases.add(sentence, [less.operation, more.operation]);
        }
    }
    cases.into_verdict(&mut verdict);
    verdict
}
