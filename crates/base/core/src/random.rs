//! Reproducible random numbers: the same seed gives the same numbers, in every version and on every
//! machine.
//!
//! Replaying a seed must repeat the run exactly. In addition, when shrinking removes a fault, the
//! random numbers used by other faults must not change. SplitMix64 [splitmix §3] allows both,
//! because it applies a mixing function to a counter: [`Key::at`] computes any value from
//! `(seed, stream, counter)` alone.
//!
//! This module uses only integer arithmetic, and its golden test vectors must never change.

use serde::{Deserialize, Serialize};

/// The step of the counter: 2^64 divided by the golden ratio, as an odd number [splitmix §3].
const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;

/// The finaliser of SplitMix64 (Stafford's variant 13 of MurmurHash3's): a bijection on 64 bits. A
/// change of one input bit changes about half of the output bits.
#[inline]
const fn mix(mut z: u64) -> u64 {
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}

/// Identifies a stream of random numbers, any of which can be computed directly from its position.
///
/// ```
/// # use splitbrain_core::Key;
/// let link = Key::new(42).derive(7);
/// assert_eq!(link.at(1_000), link.at(1_000));
/// assert_ne!(link.at(1_000), link.derive(1).at(1_000));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Key(u64);

impl Key {
    /// Creates the root stream for `seed`.
    #[inline]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Derives a stream for `label` that is independent of this one and of those for other labels.
    #[must_use]
    #[inline]
    pub const fn derive(self, label: u64) -> Self {
        Self(mix(self.0 ^ mix(label.wrapping_mul(GOLDEN).wrapping_add(GOLDEN))))
    }

    /// Returns the number at position `counter` in this stream.
    #[inline]
    pub const fn at(self, counter: u64) -> u64 {
        mix(self.0.wrapping_add(counter.wrapping_add(1).wrapping_mul(GOLDEN)))
    }

    /// Returns a generator that yields this stream from the beginning.
    #[inline]
    pub const fn rng(self) -> Rng {
        Rng { state: self.0 }
    }
}

/// A deterministic random number generator (SplitMix64).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Rng {
    state: u64,
}

impl Rng {
    /// Creates a generator from `seed`.
    pub const fn new(seed: u64) -> Self {
        Key::new(seed).rng()
    }

    /// Returns the next 64 random bits.
    #[inline]
    pub const fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(GOLDEN);
        mix(self.state)
    }

    /// Returns a random number in `0..bound`.
    ///
    /// # Panics
    /// Panics if `bound` is zero.
    #[inline]
    pub const fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "below(0): the range is empty");
        scale(self.next_u64(), bound)
    }

    /// Returns a random number in `low..=high`.
    ///
    /// # Panics
    /// Panics if `low > high`.
    #[inline]
    pub const fn between(&mut self, low: u64, high: u64) -> u64 {
        assert!(low <= high, "between: the range is empty");
        match (high - low).checked_add(1) {
            Some(width) => low + scale(self.next_u64(), width),
            None => self.next_u64(),
        }
    }

    /// Returns `true` with probability `ratio`.
    #[inline]
    pub const fn chance(&mut self, ratio: Ratio) -> bool {
        ratio.hit(self.next_u64())
    }

    /// Returns a random element of `items`.
    ///
    /// # Panics
    /// Panics if `items` is empty.
    #[expect(clippy::cast_possible_truncation, reason = "below the length, which is a usize")]
    pub const fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len() as u64) as usize]
    }

    /// Shuffles `items` in place, using the Fisher-Yates algorithm.
    #[expect(clippy::cast_possible_truncation, reason = "below the length, which is a usize")]
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last as u64 + 1) as usize);
        }
    }
}

/// Maps 64 random bits to 0..bound by multiplication (Lemire 2019); the bias is below bound / 2^64.
#[inline]
pub(crate) const fn scale(bits: u64, bound: u64) -> u64 {
    ((bits as u128 * bound as u128) >> 64) as u64
}

/// A probability, written as a fraction. For example, `Ratio(1, 20)` is one in twenty.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Ratio(pub u32, pub u32);

impl Ratio {
    /// A probability of zero.
    pub const NEVER: Self = Self(0, 1);

    /// Uses 64 random bits to decide whether an event with this probability occurs.
    ///
    /// # Panics
    /// Panics if the denominator is zero.
    #[inline]
    pub const fn hit(self, bits: u64) -> bool {
        assert!(self.1 > 0, "a ratio's denominator must not be zero");
        scale(bits, self.1 as u64) < self.0 as u64
    }

    /// Returns whether the probability is zero.
    #[inline]
    pub const fn is_never(self) -> bool {
        self.0 == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first outputs of SplitMix64 for seed 1234567, as published with the algorithm's
    /// reference implementation.
    #[test]
    fn golden_vectors() {
        let mut rng = Rng::new(1_234_567);
        let golden = [
            6_457_827_717_110_365_317,
            3_203_168_211_198_807_973,
            9_817_491_932_198_370_423,
            4_593_380_528_125_082_431,
            16_408_922_859_458_223_821,
        ];
        for (at, expected) in golden.into_iter().enumerate() {
            assert_eq!(Key::new(1_234_567).at(at as u64), expected, "draw {at} by position");
            assert_eq!(rng.next_u64(), expected, "draw {at} in order");
        }
    }

    #[test]
    fn golden_derived_streams() {
        let key = Key::new(42);
        assert_eq!(key.derive(0).at(0), GOLDEN_DERIVED[0]);
        assert_eq!(key.derive(1).at(0), GOLDEN_DERIVED[1]);
        assert_eq!(key.derive(1).derive(2).at(3), GOLDEN_DERIVED[2]);
    }
    const GOLDEN_DERIVED: [u64; 3] =
        [14_585_004_453_952_745_724, 828_722_927_148_087_974, 3_011_396_027_400_359_114];

    #[test]
    fn draws_stay_in_range_and_reach_its_ends() {
        let mut rng = Rng::new(1);
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..1_000 {
            seen.insert(rng.between(10, 15));
        }
        assert_eq!(seen, (10..=15).collect());
        assert_eq!(rng.between(7, 7), 7);
        rng.between(0, u64::MAX);
    }

    #[test]
    fn chance_is_about_its_ratio() {
        let mut rng = Rng::new(2);
        let hits = (0..100_000).filter(|_| rng.chance(Ratio(1, 20))).count();
        assert!((4_700..5_300).contains(&hits), "{hits} of 100,000 at one in twenty");
        assert!(!(0..1_000).any(|_| rng.chance(Ratio::NEVER)));
        assert!((0..1_000).all(|_| rng.chance(Ratio(1, 1))));
    }

    #[test]
    fn shuffle_keeps_every_item() {
        let mut items: Vec<u32> = (0..100).collect();
        Rng::new(3).shuffle(&mut items);
        assert_ne!(items, (0..100).collect::<Vec<_>>());
        items.sort_unstable();
        assert_eq!(items, (0..100).collect::<Vec<_>>());
    }
}
