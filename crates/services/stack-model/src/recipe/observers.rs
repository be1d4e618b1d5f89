//! What a run records apart from its traffic.
//!
//! Observers can change a run's timing, so the search runs without them. A shrunk failure is then
//! repeated with them, and that run is reported as a whole. Nothing is copied between runs.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Observers {
    /// Whether to find the source line of each call.
    pub source: bool,
    /// Whether to find the rows that each commit changed.
    pub rows: bool,
    /// Is added to the seed, in case the observers have made the failure disappear.
    pub seed_offset: u64,
}

impl Observers {
    pub const NONE: Self = Self { source: false, rows: false, seed_offset: 0 };
    pub const ALL: Self = Self { source: true, rows: true, seed_offset: 0 };
}
