//! The parameters that a node offers: thresholds, first numbers and sizes of batches.
//!
//! PROBLEM     A simulated cluster is young. Its counters are small, and it seldom reaches the
//!             threshold for a snapshot, so a snapshot seldom meets a crash.
//! IDEA        Move the thresholds to the cluster. Most bugs hide near the ends of a range, so each
//!             order of magnitude of the distance from an end is equally likely.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use splitbrain_core::{Fingerprint, Key, Rng};

use crate::Subject;
use crate::recipe::stream;

/// Draws parameters for most mild clusters, and for a quarter of the others.
pub(super) fn draw(subject: &dyn Subject, seed: u64, is_mild: bool) -> BTreeMap<String, u64> {
    let key = Key::new(seed).derive(stream::PARAMETERS);
    let has_some = key.at(0) % 4 < if is_mild { 3 } else { 1 };
    let offered = subject.declared().filter(|_| has_some).into_iter().flat_map(|it| &it.parameters);
    let drawn = offered.filter_map(|(name, range)| {
        let mut rng = key.derive(Fingerprint::of(name).0).rng();
        (rng.below(4) > 0).then(|| (name.clone(), near_an_end(range, &mut rng)))
    });
    drawn.collect()
}

fn near_an_end(range: &RangeInclusive<u64>, rng: &mut Rng) -> u64 {
    let width = range.end().saturating_sub(*range.start());
    let bits = rng.below(u64::from(u64::BITS - width.leading_zeros()) + 1);
    let distance = rng.next_u64().checked_shr(64 - u32::try_from(bits).unwrap_or(64));
    let distance = distance.unwrap_or(0).min(width);
    if rng.below(3) == 0 { range.end() - distance } else { range.start() + distance }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ends_of_any_range_are_common() {
        for range in [7..=7, 1..=80, 0..=u64::MAX] {
            let mut rng = Rng::new(1);
            let drawn: Vec<u64> = (0..1_000).map(|_| near_an_end(&range, &mut rng)).collect();
            assert!(drawn.iter().all(|it| range.contains(it)));
            for end in [range.start(), range.end()] {
                assert!(drawn.iter().filter(|it| it.abs_diff(*end) < 30).count() > 15, "{range:?}");
            }
        }
    }
}
