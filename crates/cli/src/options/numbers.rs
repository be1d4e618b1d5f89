//! The parsers of options that take numbers, as people type them: `10,000`, `10k`, `2s`.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::time::Duration;

use splitbrain_core::quantity::{self, Span};
use splitbrain_term::write_err;

/// The parser of a count in this range.
pub(crate) fn count<T>(range: RangeInclusive<T>) -> impl Fn(&str) -> Result<T, String> + Clone
where
    T: TryFrom<u64> + PartialOrd + Display + Clone,
{
    move |text| quantity::count_within(text, &range)
}

/// The parser of a time. It tells the user of a value that was probably meant in another unit.
pub(crate) fn time(
    option: &'static str,
    span: Span,
) -> impl Fn(&str) -> Result<Duration, String> + Clone {
    move |text| {
        let time = span.read(text)?;
        span.doubt(option, text).inspect(|doubt| _ = write_err(&format!("note: {doubt}\n")));
        Ok(time)
    }
}

/// The parser of a wait, in seconds unless it has a unit.
pub(crate) fn wait(
    option: &'static str,
    least: Duration,
) -> impl Fn(&str) -> Result<Duration, String> + Clone {
    time(option, Span { usual: 0..=199, ..Span::seconds(least, 3_600) })
}

/// Reads a size of memory in megabytes.
pub(crate) fn megabytes(text: &str) -> Result<u64, String> {
    let bytes = quantity::bytes(text, 1 << 20).filter(|bytes| *bytes == 0 || *bytes >= 1 << 20);
    let huge = quantity::count(text).filter(|_| text.ends_with(|it: char| it.is_ascii_digit()));
    bytes
        .map(|bytes| bytes >> 20)
        .or(huge)
        .ok_or_else(|| "expected a size, such as 4096 or 4GB".into())
}
