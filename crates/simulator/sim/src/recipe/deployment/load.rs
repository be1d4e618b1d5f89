//! Open-loop load, in which users arrive at random whether or not earlier users have been served.
//!
//! A client that waits for each response slows down along with the cluster, so it never causes
//! overload and under-reports latency (*coordinated omission*). Here, the times between arrivals
//! are exponentially distributed, and latency is measured from each user's arrival. A recipe stores
//! only the phases, and `run/world/users.rs` generates the users one at a time.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::fixed_point::{ONE, exponential};
use splitbrain_core::{Rng, ms};

use super::{MS_MAX, within};
use crate::recipe::latency::times_power_of_two;

/// The maximum number of tries in a run. The history keeps each of them in memory.
const TRIES_MAX: u64 = 50_000_000;

/// An open-loop load: users keep arriving whether or not earlier users have been served.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Load {
    /// The phases, in order.
    #[serde(rename = "phase")]
    pub phases: Vec<Phase>,
    /// The timeout for each attempt. Defaults to 1,000.
    pub timeout_ms: u64,
    /// The maximum number of attempts per user. After a timeout or rejection, the user retries with
    /// a new request for the same key. Defaults to 1.
    pub tries: u32,
    /// The delay before the first retry, which doubles with each further retry. Defaults to 0.
    pub backoff_ms: u64,
    /// Whether to pick each delay at random between zero and the current backoff (full jitter).
    pub jitter: bool,
    /// The number of keys. If unset, the workload chooses the keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u32>,
    /// The Zipf exponent for key popularity, in hundredths. At 0, all keys are equally likely. At
    /// 100, the first key is requested ten times as often as the tenth.
    pub skew: u32,
}

/// A period with a constant arrival rate.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Phase {
    /// The name that limits and charts use. Several phases may share a name.
    pub name: String,
    /// The duration, in milliseconds.
    pub ms: u64,
    /// The average number of users arriving per second.
    pub rate: u32,
}

impl Default for Load {
    fn default() -> Self {
        let phases = Vec::new();
        Self {
            phases,
            timeout_ms: 1_000,
            tries: 1,
            backoff_ms: 0,
            jitter: false,
            keys: None,
            skew: 0,
        }
    }
}

impl Load {
    /// Adds a phase in which `rate` users arrive per second.
    #[must_use]
    pub fn phase(mut self, name: &str, lasts: Duration, rate: u32) -> Self {
        let ms = u64::try_from(lasts.as_millis()).unwrap_or(u64::MAX);
        self.phases.push(Phase { name: name.into(), ms, rate });
        self
    }

    /// Returns the total duration of all phases.
    pub fn duration(&self) -> Duration {
        ms(self.phases.iter().fold(0, |sum: u64, phase| sum.saturating_add(phase.ms)))
    }

    /// The number of tries if the average number of users arrives, and no try succeeds.
    pub(crate) fn tries_max(&self) -> u64 {
        let users = |phase: &Phase| phase.ms.saturating_mul(phase.rate.into()) / 1_000;
        self.phases.iter().map(users).fold(0, u64::saturating_add).saturating_mul(self.tries.into())
    }

    /// The pause after this number of failed tries, in nanoseconds.
    pub(crate) fn pause(&self, failed: u32, rng: &mut Rng) -> u64 {
        let longest = (self.backoff_ms * 1_000_000) << (failed - 1).min(10);
        if self.jitter { rng.between(0, longest) } else { longest }
    }

    pub(super) fn check(&self) -> Result<(), String> {
        within("the number of phases", self.phases.len() as u64, 1, 1_000)?;
        for phase in &self.phases {
            within("the phase duration in ms", phase.ms, 1, MS_MAX)?;
            within("the rate", phase.rate.into(), 0, 10_000_000)?;
        }
        within("the timeout in ms", self.timeout_ms, 1, MS_MAX)?;
        within("the number of tries", self.tries.into(), 1, 100)?;
        within("the backoff in ms", self.backoff_ms, 0, 3_600_000)?;
        within("the number of keys", self.keys.unwrap_or(1).into(), 1, 1_000_000)?;
        within("the skew in hundredths", self.skew.into(), 0, 400)?;
        if self.skew > 0 && self.keys.is_none() {
            return Err("`skew` requires `keys`".into());
        }
        within("the number of requests (rate × time × tries)", self.tries_max(), 0, TRIES_MAX)
    }
}

/// The distribution of the keys.
pub(crate) enum Keys {
    /// The workload chooses them.
    Any,
    /// So many keys, all equally likely.
    Uniform(u32),
    /// For each key, the sum of the weights up to it.
    Zipf(Vec<u64>),
}

impl Keys {
    pub(crate) fn new(load: &Load) -> Self {
        /// The logarithm of e to base 2, in fixed point.
        const LOG2_E: i128 = 6_196_328_019;
        let Some(keys) = load.keys else { return Self::Any };
        if load.skew == 0 {
            return Self::Uniform(keys);
        }
        let weight = |rank: u64| {
            let ln = i128::from(exponential(ONE, u64::MAX / rank));
            times_power_of_two(1 << 40, -((ln * LOG2_E) >> 32) * i128::from(load.skew) / 100)
        };
        let sums = (1..=u64::from(keys)).scan(0, |sum, rank| {
            *sum += weight(rank);
            Some(*sum)
        });
        Self::Zipf(sums.collect())
    }

    pub(crate) fn draw(&self, rng: &mut Rng) -> Option<u64> {
        match self {
            Self::Any => None,
            Self::Uniform(keys) => Some(rng.below(u64::from(*keys))),
            Self::Zipf(sums) => {
                let drawn = rng.below(*sums.last()?);
                Some(sums.partition_point(|sum| *sum <= drawn) as u64)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_follow_zipfs_law() {
        // The shares of the first and the tenth of 1,000 keys, in a million: 1/H and 1/(10^s H).
        for (skew, first, tenth) in [(100, 133_592, 13_359), (50, 16_181, 5_117), (0, 1_000, 1_000)]
        {
            let keys = Keys::new(&Load { keys: Some(1_000), skew, ..Load::default() });
            let (mut rng, mut counts) = (Rng::new(1), [0_u64; 1_000]);
            (0..1_000_000)
                .for_each(|_| counts[usize::try_from(keys.draw(&mut rng).unwrap()).unwrap()] += 1);
            for (found, expected) in [(counts[0], first), (counts[9], tenth)] {
                assert!(found.abs_diff(expected) < 4 * expected.isqrt(), "{skew}: {found}");
            }
        }
    }
}
