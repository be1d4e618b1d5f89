//! A replica in a few characters, for scenarios.

use splitbrain_algorithms::pbft::Pbft;

/// Its view, and the number of requests that it has executed.
pub(crate) fn progress(replica: &Pbft) -> String {
    let (view, executed) = replica.progress();
    format!("{view}: {executed}")
}
