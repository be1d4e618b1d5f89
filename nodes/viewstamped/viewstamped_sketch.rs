//! A replica in a few characters, for scenarios.

use splitbrain_algorithms::viewstamped::ViewstampedKv;

/// Its last normal view, and the length of its log.
pub(crate) fn log(replica: &ViewstampedKv) -> String {
    let state = replica.agreement().state();
    format!("{}: {}", state.normal, state.log.len())
}
