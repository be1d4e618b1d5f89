//! A duration histogram with an exact mean, and percentiles accurate to 0.5%.

/// Each power of two has 2 to the power of this many buckets.
const BITS: u32 = 7;

/// A histogram of durations, in nanoseconds.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Durations {
    /// The buckets that are not empty, in their order.
    buckets: Vec<(u32, u64)>,
    count: u64,
    sum: u128,
    max: u64,
}

impl Durations {
    /// Records a duration.
    pub fn record(&mut self, nanos: u64) {
        let shift = (u64::BITS - nanos.leading_zeros()).saturating_sub(BITS + 1);
        self.put((shift << BITS) + u32::try_from(nanos >> shift).unwrap_or(0), 1);
        self.count += 1;
        self.sum += u128::from(nanos);
        self.max = self.max.max(nanos);
    }

    /// Returns the number of recorded durations.
    pub const fn count(&self) -> u64 {
        self.count
    }

    /// Returns the mean, or `None` if the histogram is empty.
    pub fn mean(&self) -> Option<u64> {
        u64::try_from(self.sum.checked_div(self.count.into())?).ok()
    }

    /// Returns the `part / whole` quantile, or `None` if the histogram is empty. For example,
    /// `quantile(99, 100)` is the 99th percentile.
    pub fn quantile(&self, part: u64, whole: u64) -> Option<u64> {
        let rank = (self.count * part).div_ceil(whole.max(1)).max(1);
        if rank == self.count {
            return Some(self.max);
        }
        let mut seen = 0;
        let (bucket, _) = self.buckets.iter().find(|(_, count)| {
            seen += count;
            seen >= rank
        })?;
        Some(middle(*bucket).min(self.max))
    }

    /// Returns the approximate number of durations longer than `nanos`.
    pub fn longer_than(&self, nanos: u64) -> u64 {
        self.buckets.iter().filter(|(bucket, _)| middle(*bucket) > nanos).map(|it| it.1).sum()
    }

    pub(super) fn add(&mut self, other: &Self) {
        other.buckets.iter().for_each(|(bucket, count)| self.put(*bucket, *count));
        self.count += other.count;
        self.sum += other.sum;
        self.max = self.max.max(other.max);
    }

    fn put(&mut self, bucket: u32, count: u64) {
        match self.buckets.binary_search_by_key(&bucket, |(known, _)| *known) {
            Ok(at) => self.buckets[at].1 += count,
            Err(at) => self.buckets.insert(at, (bucket, count)),
        }
    }
}

/// The duration in the middle of a bucket.
fn middle(bucket: u32) -> u64 {
    let shift = (bucket >> BITS).saturating_sub(1);
    (u64::from(bucket - (shift << BITS)) << shift) + (1 << shift) / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mean_is_exact_and_percentiles_are_close() {
        let (mut odd, mut even) = <(Durations, Durations)>::default();
        (1..=100_001).step_by(2).for_each(|value| odd.record(value * 1_000));
        (2..=100_000).step_by(2).for_each(|value| even.record(value * 1_000));
        odd.add(&even);
        assert_eq!((odd.count(), odd.mean()), (100_001, Some(50_001_000)));
        for part in [1, 500, 990, 999, 1_000] {
            let (found, exact) = (odd.quantile(part, 1_000).unwrap(), part * 100_000);
            assert!(
                found.abs_diff(exact) <= exact / 50
                    && (part < 2 || found.abs_diff(exact) <= exact / 200)
            );
        }
        assert!(odd.longer_than(90_000_000).abs_diff(10_000) < 400);
        assert_eq!(Durations::default().quantile(1, 2), None);
    }

    #[test]
    fn extreme_durations_do_no_harm() {
        for value in [0, 1, 255, 256, 257, u64::MAX] {
            let mut durations = Durations::default();
            (0..3).for_each(|_| durations.record(value));
            assert!(durations.quantile(1, 2).unwrap().abs_diff(value) <= value / 200);
        }
    }
}
