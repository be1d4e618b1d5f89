//! Formats numbers for the reader.

use std::ops::Range;

use crate::scenario::{MS, SECOND};

/// For example, `12,500`.
pub(crate) fn number(value: u64) -> String {
    match value {
        0..1_000 => value.to_string(),
        _ => format!("{},{:03}", number(value / 1_000), value % 1_000),
    }
}

/// Keeps three significant digits, as in `15,600` or `25 million`.
pub(crate) fn rounded(value: u64) -> String {
    let unit = 10_u64.pow(value.max(1).ilog10().saturating_sub(2));
    match (value + unit / 2) / unit * unit {
        value @ 1_000_000.. => format!("{} million", ratio(value, 1_000_000)),
        value => number(value),
    }
}

/// A quotient, with one decimal place if it is small.
pub(crate) fn ratio(value: u64, divisor: u64) -> String {
    match (10 * value + divisor / 2) / divisor {
        tenths @ 0..200 if tenths % 10 > 0 => format!("{}.{}", tenths / 10, tenths % 10),
        _ => number((value + divisor / 2) / divisor),
    }
}

pub(crate) fn percent(part: u64, whole: u64) -> String {
    if part > 0 && 1_000 * part < whole {
        return "under 0.1%".into();
    }
    format!("{}%", ratio(100 * part, whole.max(1)))
}

/// For example, `99.9%` or `70%`.
pub(crate) fn tenths_of_percent(tenths: u64) -> String {
    match tenths % 10 {
        0 => format!("{}%", tenths / 10),
        digit => format!("{}.{digit}%", tenths / 10),
    }
}

pub(crate) fn duration(microseconds: u64) -> String {
    match microseconds {
        0..500 => format!("{microseconds} µs"),
        500..SECOND => format!("{} ms", ratio(microseconds, MS)),
        _ => format!("{} s", ratio(microseconds, SECOND)),
    }
}

/// A part of the run, such as `from 8 to 20 s`.
pub(crate) fn period(span: &Range<u64>) -> String {
    format!("from {} to {} s", ratio(span.start, SECOND), ratio(span.end, SECOND))
}

pub(crate) fn plural(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
