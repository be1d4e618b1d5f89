//! Measures the model itself, to compare it with queueing theory and with a real site.

use crate::report;
use crate::scenario::{PAGES_PER_DAY, PEAK_FACTOR};
use crate::setup::Setup;
use crate::simulation::Run;
use crate::topology::USER_LATENCY;

/// A single run is too short to measure a p99 near saturation.
const SEEDS: u64 = 4;
const PAGES_MAX: u64 = 1_000_000;

/// Finds the most pages per second at which a design meets the latency target, to within 1%.
pub(crate) fn capacity(mut setup: Setup) -> Result<u64, String> {
    let mut enough = 10_000_u64;
    let mut too_many = 1_000_000_000;
    while too_many - enough > enough / 100 {
        // Growing in small steps avoids simulating a site at a thousand times its capacity.
        setup.scenario.users = (enough * too_many).isqrt().min(4 * enough);
        if report::is_fast_enough(&Run::simulate(&setup)?) {
            enough = setup.scenario.users;
        } else {
            too_many = setup.scenario.users;
        }
    }
    setup.scenario.users = enough;
    Ok(setup.scenario.peak_pages())
}

/// The p99 of reads at this many pages per second, without the trip to the user and back.
pub(crate) fn p99(mut setup: Setup, pages: u64) -> Result<u64, String> {
    if !(10..=PAGES_MAX).contains(&pages) {
        return Err(format!("expected 10 to {PAGES_MAX} pages per second"));
    }
    setup.scenario.users = pages * 86_400 / (PAGES_PER_DAY * PEAK_FACTOR);
    let mut sum = 0;
    for seed in 1..=SEEDS {
        setup.seed = seed;
        sum += Run::simulate(&setup)?.analysis.phases[0].p99;
    }
    Ok((sum / SEEDS).saturating_sub(2 * USER_LATENCY))
}
