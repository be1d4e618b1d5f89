//! `nodes/seeds.json`: the seed at which the default test finds each bug that it does not find at
//! once.
//!
//! IDEA        If this cluster still shows the bug, the hundreds before it need not run. If it does
//!             not, they do, so a stale file costs only time.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result};
use splitbrain_builder::Node;
use splitbrain_trials::Outcome;

const FILE: &str = "nodes/seeds.json";
/// An earlier seed is reached quickly enough.
const LATE: u64 = 10;

pub(crate) fn read() -> Result<BTreeMap<String, u64>> {
    serde_json::from_str(&fs::read_to_string(FILE).context(FILE)?).context(FILE)
}

/// Keeps the seeds of these outcomes, and those of the other nodes.
pub(crate) fn write(nodes: &[Node], outcomes: &[Outcome]) -> Result<()> {
    let found = |outcome: &Outcome| {
        let (_, seed) = outcome.result.as_ref().ok()?.rsplit_once("with seed ")?;
        Some((outcome.node.clone(), seed.parse().ok()?))
    };
    let mut seeds = read()?;
    seeds.extend(outcomes.iter().filter(|it| it.trial == "dies").filter_map(found));
    seeds.retain(|name, seed| *seed >= LATE && nodes.iter().any(|node| node.name == *name));
    fs::write(FILE, serde_json::to_string_pretty(&seeds)? + "\n").context(FILE)
}
