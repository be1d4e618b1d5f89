//! An event as it stands in a log for ShiViz.

use std::collections::BTreeMap;

/// For each host, how many of its events an event knows of.
pub(super) type Clock = BTreeMap<String, u64>;

pub(super) struct Found {
    pub(super) host: String,
    pub(super) clock: Clock,
    pub(super) text: String,
    /// Nanoseconds, if the log has them.
    pub(super) at: Option<u64>,
    /// Its line in the file, from 1.
    pub(super) line: usize,
}

/// Reads a clock in JSON. TLA+ prints it with a backslash before each quote.
pub(super) fn clock(text: &str) -> serde_json::Result<Clock> {
    serde_json::from_str(text).or_else(|_| serde_json::from_str(&text.replace("\\\"", "\"")))
}
