//! Time units. Every time in this crate is in nanoseconds, unless its name ends in `_ms`.

use std::time::Duration;

use splitbrain_term::text::span;

pub const MS: u64 = 1_000_000;
pub const SECOND: u64 = 1_000 * MS;

/// Formats a duration, such as `1.9 s`.
pub fn duration(nanos: u64) -> String {
    span(Duration::from_nanos(nanos))
}
