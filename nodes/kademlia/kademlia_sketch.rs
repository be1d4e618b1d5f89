//! Compact Kademlia node summaries for scenario diagrams.

use splitbrain_algorithms::kademlia::Kademlia;

/// Formats the values stored on a node.
pub(crate) fn values(table: &Kademlia) -> String {
    let values: Vec<String> = table.values().map(|value| value.to_string()).collect();
    if values.is_empty() { "·".into() } else { values.join(" ") }
}
