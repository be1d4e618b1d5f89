//! The sign test: can a fair coin explain that one side has won so many pairs?

/// A result counts if chance gives it less than once in so many trials. A comparison has fewer
/// than ten measures, so each of its rounds is wrong less than once in a thousand.
const TRIALS: u128 = 10_000;

/// With fewer pairs, even a loss in all of them may be chance.
pub(super) const PAIRS_MIN: u64 = 14;

/// Whether so many `wins`, or more, are too rare for a fair coin. Ties are not counted.
pub(super) fn is_no_chance(wins: u64, losses: u64) -> bool {
    is_rarer_than(TRIALS, wins, losses)
}

/// Whether the counts are uneven enough to be worth more runs. Four wins out of four qualify,
/// because four times as many runs would then be significant.
pub(super) fn leans(wins: u64, losses: u64) -> bool {
    is_rarer_than(15, wins, losses)
}

/// Whether the counts are uneven enough to point out to the user.
pub(super) fn is_lopsided(wins: u64, losses: u64) -> bool {
    is_rarer_than(100, wins, losses)
}

/// Whether a fair coin gets at least this many `wins` less than once in `trials` trials.
fn is_rarer_than(trials: u128, wins: u64, losses: u64) -> bool {
    let tosses = wins + losses;
    // The binomial coefficients from the middle on, scaled so that the first one is 2^64.
    let (mut weight, mut all, mut tail) = (1_u128 << 64, 0, 0);
    for heads in tosses.div_ceil(2)..=tosses {
        all += if heads * 2 == tosses { weight } else { 2 * weight };
        tail += if heads >= wins { weight } else { 0 };
        weight = weight * u128::from(tosses - heads) / u128::from(heads + 1);
    }
    wins > losses && tail * trials < all
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Beside each number of tosses is the least number of wins for which the exact sum of the
    /// binomial coefficients is below 2^tosses / 10,000.
    #[test]
    fn the_thresholds_are_those_of_the_binomial_distribution() {
        for (tosses, least) in [(PAIRS_MIN, PAIRS_MIN), (31, 26), (200, 127), (10_000, 5_187)] {
            assert!(is_no_chance(least, tosses - least), "{tosses}");
            assert!(!is_no_chance(least - 1, tosses - least + 1), "{tosses}");
        }
        assert!(!is_no_chance(PAIRS_MIN - 1, 0) && !is_no_chance(0, 0) && !is_no_chance(0, 500));
    }
}
