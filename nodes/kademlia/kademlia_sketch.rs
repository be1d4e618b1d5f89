//! A node of the table in a few characters, for scenarios.

use splitbrain_algorithms::kademlia::Kademlia;

/// The values that it stores.
pub(crate) fn values(table: &Kademlia) -> String {
    let values: Vec<String> = table.values().map(|value| value.to_string()).collect();
    if values.is_empty() { "·".into() } else { values.join(" ") }
}
