//! Compact Viewstamped Replication summaries for scenario diagrams.

use splitbrain_algorithms::viewstamped::ViewstampedKv;

/// Formats a replica's last normal view and its log length.
pub(crate) fn log(replica: &ViewstampedKv) -> String {
    let state = replica.agreement().state();
    format!("{}: {}", state.normal, state.log.len())
}
