//! Compact PBFT replica summaries for scenario diagrams.

use splitbrain_algorithms::pbft::Pbft;

/// Formats a replica's view and the number of requests that it has executed.
pub(crate) fn progress(replica: &Pbft) -> String {
    let (view, executed) = replica.progress();
    format!("{view}: {executed}")
}
