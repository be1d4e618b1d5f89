//! What the header of a film says about a deployment: its parts, and what was measured under load.

use serde_json::{Value, json};
use splitbrain_core::NodeId;
use splitbrain_report::chart::Chart;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::{Limit, Measure, Measures, Meter, Tally};
use splitbrain_term::text::count;

/// The gauges that the engine sets only at the end of a run.
const SIZES: [&str; 2] = ["state-bytes", "disk-bytes"];

/// Each part with its nodes, and whether clients ask it.
pub(super) fn parts(deployment: &Deployment, nodes: u16) -> Value {
    let has_asked = deployment.parts.iter().any(|part| part.asked);
    let parts = deployment.parts.iter().enumerate().map(|(nth, part)| {
        let nodes: Vec<u16> =
            deployment.nodes_of(&part.name, nodes).iter().map(|it| it.0).collect();
        let is_asked = if has_asked { part.asked } else { nth == 0 };
        json!({ "name": part.name, "nodes": nodes, "is_asked": is_asked })
    });
    parts.collect()
}

/// The chart, the values of these gauges and counters at each node, and the whole run in words.
pub(super) fn load<'a>(
    measures: &Measures,
    limits: impl IntoIterator<Item = &'a Limit>,
    meters: &[String],
    nodes: u16,
) -> Value {
    let whole = measures.tally(None);
    let is_missed = |it: &&Limit| !measures.value(it).is_some_and(|value| it.allows(value));
    let missed = limits.into_iter().filter(|limit| limit.required).find(is_missed);
    let gauges = whole.gauges.iter().filter(|((name, _), _)| !SIZES.contains(&&**name));
    let highest = gauges.max_by_key(|(_, peak)| **peak).map_or("busy-us", |((name, _), _)| name);
    let names = meters.iter().map(String::as_str).chain(meters.is_empty().then_some(highest));
    let ends = measures.rows.iter().map(|row| row.at.as_nanos() + row.tally.ns);
    json!({
        "chart": Chart::of(measures, missed),
        "rows": ends.collect::<Vec<_>>(),
        "meters": names.take(2).map(|name| meter(measures, &whole, name, nodes)).collect::<Value>(),
        "summary": summary(measures, &whole),
    })
}

/// A gauge or a counter, with a list of its rows for each node; an empty one if the node lacks it.
fn meter(measures: &Measures, whole: &Tally, name: &str, nodes: u16) -> Value {
    let is_counter = whole.counts.keys().any(|(known, _)| known == name);
    let of = |node: NodeId| {
        let key: Meter = (name.to_owned().into(), Some(node));
        let value =
            |it: &Tally| if is_counter { &it.counts } else { &it.gauges }.get(&key).copied();
        let rows = measures.rows.iter().filter(|_| value(whole).is_some());
        rows.map(|row| value(&row.tally).unwrap_or(0)).collect::<Vec<_>>()
    };
    let values: Vec<_> = NodeId::all(nodes).map(of).collect();
    json!({ "name": name, "is_counter": is_counter, "values": values })
}

fn summary(measures: &Measures, whole: &Tally) -> String {
    let value = |measure| Limit::new("", measure).value(whole, &measures.parts);
    let served = value(Measure::ServedPercent).unwrap_or_default().thousandths() / 100;
    let (percent, tenths, users) = (served / 10, served % 10, count(whole.users));
    let mut words = format!("In all, {percent}.{tenths} % of {users} users are served");
    if let [Some(p50), Some(p99), Some(p999)] =
        [Measure::P50Ms, Measure::P99Ms, Measure::P999Ms].map(value)
    {
        let [p50, p99, p999] = [p50, p99, p999].map(|it| (it.thousandths() + 500) / 1_000);
        words += &format!(": p50 {p50} ms, p99 {p99} ms, p99.9 {p999} ms");
    }
    words
}
