//! The bottleneck of a run under load: the part of a machine that has no time left.

use std::collections::BTreeSet;

use splitbrain_core::NodeId;
use splitbrain_sim::measures::{Measures, Tally};
use splitbrain_term::text::count;

/// From this share of the time on, queues grow long.
const PERCENT_MIN: u64 = 85;

/// The counters of the time that a machine spends, each with its words. A node does one thing at a
/// time, so the first two add up.
const USES: [(&str, &str); 4] = [
    ("busy-us", "works"),
    ("disk-us", "waits for its disk"),
    ("sending-us", "sends at its full bandwidth"),
    ("receiving-us", "receives at its full bandwidth"),
];

/// The node with the least time left in any phase, and what it spends it on: `n2 waits for its disk
/// 99 % of the time`. `None` if all nodes have time left.
pub(super) fn bottleneck(measures: &Measures) -> Option<String> {
    let phases = measures.rows.chunk_by(|one, other| one.phase == other.phase);
    let phases = phases.map(|rows| rows.iter().map(|row| &row.tally).collect::<Tally>());
    let (percent, words) = phases.filter_map(|tally| busiest(&tally)).max_by_key(|it| it.0)?;
    (percent >= PERCENT_MIN).then_some(words)
}

fn busiest(tally: &Tally) -> Option<(u64, String)> {
    let nodes: BTreeSet<NodeId> = tally.counts.keys().filter_map(|(_, node)| *node).collect();
    let of = |node: NodeId| {
        let percent = |name: &'static str| {
            let micros = tally.counts.get(&(name.into(), Some(node))).copied().unwrap_or(0);
            (micros.saturating_mul(100_000) / tally.ns.max(1)).min(100)
        };
        let [work, disk, sends, receives] = USES.map(|(name, words)| (percent(name), words));
        let own = (work.0 + disk.0, work.max(disk));
        let (all, (percent, words)) = own.max((sends.0, sends)).max((receives.0, receives));
        let backlog = tally.gauges.get(&("backlog".into(), Some(node))).filter(|it| **it > 1);
        let backlog = backlog.map(|it| format!("; its backlog reaches {}", count(*it)));
        (all, format!("{node} {words} {percent} % of the time{}", backlog.unwrap_or_default()))
    };
    nodes.into_iter().rev().map(of).max_by_key(|(all, _)| *all)
}
