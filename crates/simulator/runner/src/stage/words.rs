//! The numbers and times in the script of a figure.

use crate::error::{Result, bail};

/// The maximum number of nodes on the stage.
pub(super) const NODES_MAX: u16 = 16;
/// The maximum of each span of time, in milliseconds.
pub(super) const MILLIS_MAX: u64 = 600_000;

pub(super) fn number<T: std::str::FromStr + Ord + Copy + std::fmt::Display>(
    text: &str,
    low: T,
    high: T,
) -> Result<T> {
    match text.parse() {
        Ok(number) if low <= number && number <= high => Ok(number),
        _ => bail!("{text:?} is not a number from {low} to {high}"),
    }
}

pub(super) fn millis(text: &str) -> Result<u64> {
    number(text.strip_suffix("ms").ok_or("expected a time such as '20ms'")?, 1, MILLIS_MAX)
}
