//! The long fault-free run that ends the default test.
//!
//! Ordinary runs are too short to overflow a counter or fill a buffer, and their crashes keep
//! resetting the nodes. This run sends thousands of requests at the usual rate. It has a reserved
//! seed, so it can be repeated with `--seed` and does not displace any other run.

use std::time::Duration;

use super::settings::with_time_to_recover;
use super::with_own_size;
use crate::{Config, Recipe, Subject};

/// The seed of the long fault-free run.
pub const LONG_RUN_SEED: u64 = 1_000_000_000_000;

/// How many times longer than usual the run is, unless that would exceed a limit below.
const FACTOR: u32 = 32;
/// The factor for workloads that keep every value. Their cost is often quadratic in the run length.
const FACTOR_ACCUMULATING: u32 = 8;
const OPERATIONS_MAX: u32 = 5_000;
const DURATION_MAX: Duration = Duration::from_secs(600);

/// Whether the program gets a long run. Graded exercises, programs in other languages and
/// deployments do not.
pub fn has_long_run(subject: &dyn Subject) -> bool {
    subject.declared().is_some() && subject.deployments().is_empty()
}

pub(crate) fn draw(subject: &dyn Subject, config: &Config) -> Recipe {
    let usual = with_own_size(subject, config).sized(LONG_RUN_SEED).calm();
    let fits = |factor: &u32| {
        usual.operations.saturating_mul(*factor) <= OPERATIONS_MAX
            && usual.duration.saturating_mul(*factor) <= DURATION_MAX
    };
    let accumulates = subject.declared().is_some_and(|it| it.accumulates);
    let most = if accumulates { FACTOR_ACCUMULATING } else { FACTOR };
    let factor = (1..=most).rfind(fits).unwrap_or(1);
    let (operations, duration) = (usual.operations * factor, usual.duration * factor);
    let config = with_time_to_recover(Config { operations, duration, ..usual.clone() }, &usual);
    Recipe::draw(subject.name(), subject.workload(), config, LONG_RUN_SEED)
}
