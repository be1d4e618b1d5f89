//! Decides whether a load test can be trusted, and whether the proxy met its targets.

use std::time::Duration;

use splitbrain_term::text::listed;

use crate::samples::{LoadTest, Sample, Stats};
use crate::settings::{Phase, Scenario};

/// oha spaces its requests evenly, so a longer gap means that it or the proxy was not running.
const MAX_GAP: Duration = Duration::from_millis(150);

/// Explains why a test is invalid, if the load was off schedule or oha saw different results.
pub(crate) fn load_problem(
    test: &LoadTest,
    scenario: &Scenario,
    oha_served: u64,
) -> Option<String> {
    let wrong_rate = scenario.schedule().find_map(|(Phase { rate, .. }, period)| {
        let load = test.stats(period).load;
        differs(load, *rate)
            .then(|| format!("oha sent {load} requests per second instead of {rate}"))
    });
    // Each phase has its own oha process, which may be slow to start. The rate check covers that.
    let is_within_phase = |pair: &&[Sample]| {
        let around = pair[0].arrived.saturating_sub(MAX_GAP)..pair[1].arrived + MAX_GAP;
        scenario.schedule().all(|(_, period)| !around.contains(&period.end))
    };
    let gaps = test
        .samples
        .windows(2)
        .filter(is_within_phase)
        .map(|pair| pair[1].arrived - pair[0].arrived);
    let gap = gaps.max().filter(|gap| *gap > MAX_GAP);
    let pause = gap.map(|gap| format!("the load paused for {} ms", gap.as_millis()));
    let Stats { served, requests, .. } = test.total();
    let mismatch = (served.abs_diff(oha_served) * 100 > requests)
        .then(|| format!("the proxy sent {served} timely responses, but oha counted {oha_served}"));
    let problem = wrong_rate.or(pause).or(mismatch)?;
    Some(format!("{problem}. Try again when this machine is less busy."))
}

/// Whether a value is more than 10% away from the expected one.
pub(crate) const fn differs(value: u64, expected: u64) -> bool {
    value.abs_diff(expected) * 10 > expected
}

/// Returns whether every target was met, and a summary that names the first miss if not.
pub(crate) fn check_targets(test: &LoadTest, scenario: &Scenario) -> (bool, String) {
    let mut results = Vec::new();
    for (phase, period) in scenario.schedule() {
        let (name, stats) = (&phase.name, test.stats(period));
        let goodput = phase.min_goodput.map(|min| {
            (
                stats.goodput >= min,
                format!("kept a goodput of {}/s during {name} (target: {min}/s)", stats.goodput),
            )
        });
        let served = phase.min_served_percent.map(|min| {
            let is_met = stats.served * 100 >= stats.requests.max(1) * min;
            (
                is_met,
                format!(
                    "served {} of requests during {name} (target: {min}%)",
                    stats.percent(stats.served)
                ),
            )
        });
        let p99 = phase.max_p99_ms.map(|max| {
            let is_met = stats.p99_ms.is_some_and(|p99| p99 <= max);
            (is_met, format!("had a p99 of {} during {name} (limit: {max} ms)", stats.p99()))
        });
        for (is_met, result) in [goodput, served, p99].into_iter().flatten() {
            if !is_met {
                return (false, format!("Failed: your proxy {result}."));
            }
            results.push(result);
        }
    }
    (true, format!("Passed: your proxy {}.", listed(&results)))
}

#[cfg(test)]
mod tests {
    use splitbrain_core::ms;

    use super::*;
    use crate::samples::Outcome;

    fn scenario() -> Scenario {
        let phase = Phase {
            seconds: 10,
            rate: 100,
            min_goodput: Some(40),
            max_p99_ms: Some(500),
            ..Phase::default()
        };
        Scenario {
            description: String::new(),
            timeout_ms: 1_000,
            backends: Vec::new(),
            phases: vec![phase],
        }
    }

    /// 1,000 evenly spaced requests, whose outcomes repeat this pattern.
    fn test(interval_ms: u64, pattern: &[Outcome]) -> LoadTest {
        let sample = |(index, &outcome)| Sample { arrived: ms(index * interval_ms), outcome };
        let samples: Vec<_> = (0..1_000_u64).zip(pattern.iter().cycle()).map(sample).collect();
        LoadTest::new(&samples, ms(1_000))
    }

    #[test]
    fn a_test_is_valid_only_if_the_planned_load_arrived() {
        let problem = |test: &LoadTest, served| load_problem(test, &scenario(), served);
        let mut steady = test(10, &[Outcome::Served(ms(5))]);
        assert_eq!(problem(&steady, 1_000), None);
        assert!(problem(&steady, 900).unwrap().contains("oha counted 900"));
        assert!(problem(&test(10, &[]), 0).unwrap().contains("sent 0 requests"));
        assert!(problem(&test(20, &[Outcome::Rejected]), 0).unwrap().contains("sent 50 requests"));
        steady.samples.drain(100..160);
        assert!(problem(&steady, 940).unwrap().contains("paused for 610 ms"));
    }

    #[test]
    fn rejecting_everything_or_ignoring_requests_fails() {
        let passes = |pattern: &[Outcome]| check_targets(&test(10, pattern), &scenario()).0;
        assert!(passes(&[Outcome::Served(ms(200)), Outcome::Rejected]));
        assert!(!passes(&[Outcome::Served(ms(200)), Outcome::TimedOut]));
        assert!(!passes(&[Outcome::Rejected]));
    }
}
