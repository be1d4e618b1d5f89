//! Units of work: how the seeds of a campaign are divided into files and among workers.
//!
//! RULES       The units depend only on the seeds of the campaign, and not on the number of parts.
//!             A unit has 2^k seeds, and begins at a multiple of 2^k. So of two units, one contains
//!             the other, or they have no seed in common: see union.rs.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

/// The maximum number of seeds in a campaign. Even an echo server needs weeks for so many.
pub(super) const SEEDS_MAX: u64 = 10_000_000_000;

/// The size of the smallest and the largest unit. The ends of a campaign may need smaller ones.
const UNIT: (u64, u64) = (256, 4_096);
/// If a campaign would have more units than this, the units are made larger, up to the maximum
/// size.
const UNITS: u64 = 1_024;

/// The units of these seeds, in order.
pub(super) fn units(seeds: &Range<u64>) -> impl Iterator<Item = Range<u64>> + use<> {
    let Range { start: mut next, end } = seeds.clone();
    let usual = ((end - next) / UNITS).next_power_of_two().clamp(UNIT.0, UNIT.1);
    std::iter::from_fn(move || {
        let first = next;
        let mut count = usual;
        while !first.is_multiple_of(count) || count > end - first {
            count /= 2;
            if count == 0 {
                return None;
            }
        }
        next = first + count;
        Some(first..next)
    })
}

/// Whether these seeds can be a unit.
pub(super) fn is_unit(seeds: &Range<u64>) -> bool {
    let count = seeds.end.saturating_sub(seeds.start);
    count.is_power_of_two() && count <= UNIT.1 && seeds.start.is_multiple_of(count)
}

/// The part of one worker: `17/1000`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Share {
    number: u64,
    of: u64,
}

impl Share {
    /// The whole campaign.
    pub const ALL: Self = Self { number: 1, of: 1 };

    /// Whether the unit with this position belongs to the part. The parts 0 and N are the same, for
    /// schedulers that count from 0.
    pub const fn has(self, unit: u64) -> bool {
        (unit + 1) % self.of == self.number % self.of
    }
}

impl FromStr for Share {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once('/').and_then(|(number, of)| {
            let (number, of) = (number.parse().ok()?, of.parse().ok()?);
            (number <= of && of > 0).then_some(Self { number, of })
        });
        numbers.ok_or_else(|| "expected I/N, such as 17/1000, with I from 1 to N".into())
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

#[cfg(test)]
mod tests {
    use super::super::seeds::joined;
    use super::*;

    #[test]
    fn units_cover_every_seed_once_and_never_overlap_in_part() {
        let mut all = Vec::new();
        for seeds in [0..1, 0..200, 7..20_000, 4_095..4_097, 5..3_000_000, u64::MAX - 300..u64::MAX]
        {
            let units: Vec<Range<u64>> = units(&seeds).collect();
            assert!(units.iter().all(is_unit), "{seeds:?}");
            assert!(units.windows(2).all(|pair| pair[0].end == pair[1].start), "{seeds:?}");
            assert_eq!(joined(units.clone()), [seeds]);
            all.extend(units.into_iter().step_by(97));
        }
        let contains = |a: &Range<u64>, b: &Range<u64>| a.start <= b.start && b.end <= a.end;
        for one in &all {
            for other in &all {
                let apart = one.end <= other.start || other.end <= one.start;
                assert!(apart || contains(one, other) || contains(other, one), "{one:?} {other:?}");
            }
        }
    }

    #[test]
    fn every_unit_belongs_to_one_part() {
        for of in [1, 2, 7, 1_000] {
            for first in [0, 1] {
                let parts: Vec<Share> = (first..first + of)
                    .map(|number| format!("{number}/{of}").parse().unwrap())
                    .collect();
                for unit in 0..2_000 {
                    assert_eq!(parts.iter().filter(|part| part.has(unit)).count(), 1);
                }
            }
        }
        for wrong in ["", "3", "3/2", "0/0", "-1/2", "a/b", "1/2/3"] {
            assert!(wrong.parse::<Share>().is_err(), "{wrong}");
        }
    }
}
