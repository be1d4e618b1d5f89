//! A known result, repeated with the solution of the exercise `swim`: the first probe of a dead
//! node comes after e/(e-1) = 1.58 periods on average.

#[path = "../../../../../course/swim/solution.rs"]
#[expect(dead_code, unreachable_pub, reason = "it is a program of its own")]
mod solution;

use std::collections::BTreeMap;

use splitbrain_core::EventKind;
use splitbrain_sim::{Config, Detail, Hosted, Recipe, run};

use super::PERIOD;

const NODES: u16 = 64;

/// For each node, the period in which it is first probed. Until then, no other node can tell
/// whether it is up. So one run without a crash gives the result for each node that might be dead.
fn first_probes(seed: u64) -> Vec<u128> {
    let subject = Hosted::<solution::Member>::new("swim", splitbrain::judging());
    let (duration, calm) = (PERIOD * 11, Config::standard().calm());
    let config = Config { nodes: NODES, operations: 0, duration, settle: PERIOD, ..calm };
    let recipe = Recipe::draw("swim", "membership", config, seed);
    let trace = run(&subject, &recipe, Detail::Full).unwrap().trace.unwrap();
    let mut first = BTreeMap::new();
    for event in &trace.events {
        if let EventKind::Send { to, message, .. } = event.kind
            && trace.messages[message.index()].label == "Ping"
        {
            first.entry(to).or_insert(u128::from(event.at.as_nanos()) / PERIOD.as_nanos());
        }
    }
    assert_eq!(first.len(), usize::from(NODES));
    first.into_values().collect()
}

#[test]
fn the_first_probe_comes_after_1_58_periods() {
    const EXPECTED: u128 = 1_582;
    let periods: Vec<u128> = (0..32).flat_map(first_probes).collect();
    let thousandths = periods.iter().sum::<u128>() * 1_000 / periods.len() as u128;
    assert!(thousandths.abs_diff(EXPECTED) <= EXPECTED / 20, "{thousandths}");
    assert_eq!((thousandths + 5) / 10, 155, "the figure in docs/internals/accuracy.md");
}
