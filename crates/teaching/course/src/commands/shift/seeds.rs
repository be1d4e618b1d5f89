//! Which causes a seed selects. A released seed must keep its causes.

use std::ops::RangeInclusive;

use splitbrain_core::Rng;

pub(super) const SEEDS: RangeInclusive<u64> = 1..=1_999_999;
/// From this seed on, the shop varies, every lever has a price, and a shift ends with a diagnosis.
pub(super) const FIRST_VARIED: u64 = 1_000_001;

/// The causes that can happen together without hiding each other.
const PAIRS: [[u64; 2]; 3] = [[1, 4], [2, 8], [6, 4]];

pub(super) const fn is_varied(seed: u64) -> bool {
    seed >= FIRST_VARIED
}

/// The numbers of a seed's causes.
pub(super) fn causes(seed: u64) -> Vec<u64> {
    if is_varied(seed) { varied_causes(seed - FIRST_VARIED) } else { vec![plain_cause(seed)] }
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
    // The first round starts with what a new learner can find and fix in an hour.
    let mut singles = [5, 10, 8, 9, 1, 2, 4, 7, 6, 3];
    let length = (singles.len() + PAIRS.len()) as u64;
    let round = index / length;
    if round > 0 {
        Rng::new(round).shuffle(&mut singles);
    }
    let position = usize::try_from(index % length).expect("a round is short");
    match singles.get(position) {
        Some(cause) => vec![*cause],
        None => PAIRS[position - singles.len()].to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_keep_their_causes() {
        let plain = Vec::from_iter((1..=16).flat_map(causes));
        assert_eq!(plain, [2, 3, 7, 6, 5, 1, 4, 8, 1, 4, 8, 2, 3, 7, 6, 5]);
        let varied = Vec::from_iter((FIRST_VARIED..FIRST_VARIED + 13).flat_map(causes));
        assert_eq!(varied, [5, 10, 8, 9, 1, 2, 4, 7, 6, 3, 1, 4, 2, 8, 6, 4]);
    }
}
