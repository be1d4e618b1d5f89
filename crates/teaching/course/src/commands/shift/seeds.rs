//! Which causes a seed selects. A released seed must keep its causes.

use std::ops::RangeInclusive;

use splitbrain_core::Rng;

pub(super) const SEEDS: RangeInclusive<u64> = 1..=1_999_999;
/// From this seed on, the shop varies, every lever has a price, and a shift ends with a diagnosis.
pub(super) const FIRST_VARIED: u64 = 1_000_001;

/// The causes that can happen together without hiding each other.
const PAIRS: [[u64; 2]; 3] = [[1, 4], [2, 8], [6, 4]];
/// The first round starts with what a new learner can find and fix in an hour.
const SINGLES: [u64; 10] = [5, 10, 8, 9, 1, 2, 4, 7, 6, 3];
/// How many of those are easy enough for a lab's first shift.
const EASY_CAUSES: usize = 4;
const ROUND_LENGTH: u64 = (SINGLES.len() + PAIRS.len()) as u64;
/// The last round that a lab can begin with. Thousands more follow it.
const LAST_FIRST_ROUND: u64 = 70_000;

pub(super) const fn is_varied(seed: u64) -> bool {
    seed >= FIRST_VARIED
}

/// The numbers of a seed's causes.
pub(super) fn causes(seed: u64) -> Vec<u64> {
    if is_varied(seed) { varied_causes(seed - FIRST_VARIED) } else { vec![plain_cause(seed)] }
}

/// The first seed of a random round that begins with an easy cause.
pub(super) fn random_start(rng: &mut Rng) -> u64 {
    loop {
        let seed = FIRST_VARIED + ROUND_LENGTH * rng.between(1, LAST_FIRST_ROUND);
        if SINGLES[..EASY_CAUSES].contains(&causes(seed)[0]) {
            return seed;
        }
    }
}

/// Seeds 1 to 8 select each of the first eight causes once, and so do 9 to 16.
fn plain_cause(seed: u64) -> u64 {
    let index = seed.saturating_sub(1);
    let mut numbers = [1, 2, 3, 4, 5, 6, 7, 8];
    Rng::new(index / 8).shuffle(&mut numbers);
    numbers[(index % 8) as usize]
}

/// Each round has every cause by itself, and then every pair.
fn varied_causes(index: u64) -> Vec<u64> {
    let mut singles = SINGLES;
    let round = index / ROUND_LENGTH;
    if round > 0 {
        Rng::new(round).shuffle(&mut singles);
    }
    let position = usize::try_from(index % ROUND_LENGTH).expect("a round is short");
    match singles.get(position) {
        Some(cause) => vec![*cause],
        None => PAIRS[position - singles.len()].to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn seeds_keep_their_causes() {
        let plain = Vec::from_iter((1..=16).flat_map(causes));
        assert_eq!(plain, [2, 3, 7, 6, 5, 1, 4, 8, 1, 4, 8, 2, 3, 7, 6, 5]);
        let varied = Vec::from_iter((FIRST_VARIED..FIRST_VARIED + 13).flat_map(causes));
        assert_eq!(varied, [5, 10, 8, 9, 1, 2, 4, 7, 6, 3, 1, 4, 2, 8, 6, 4]);
    }

    #[test]
    fn a_lab_starts_with_an_easy_cause_and_meets_each_one_before_any_repeats() {
        let starts = BTreeSet::from_iter((0..100).map(|lab| random_start(&mut Rng::new(lab))));
        assert!(starts.len() > 95, "{starts:?}");

        for start in starts {
            let mut met = Vec::from_iter((start..start + 10).flat_map(causes));
            assert!([5, 8, 9, 10].contains(&met[0]) && SEEDS.contains(&(start + 1_000)), "{start}");

            met.sort_unstable();
            assert_eq!(met, Vec::from_iter(1..=10), "{start}");
        }
    }
}
