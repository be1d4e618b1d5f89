//! Numbers as people type them: `10,000`, `10k`, `2s`, `500ms`, `2GB`.
//!
//! RULES       A text that could mean two numbers is refused: `1,5` and, for a count, `10.000`.

use std::ops::RangeInclusive;
use std::time::Duration;

const BILLION: u128 = 1_000_000_000;

/// The units in which times are shown, with their nanoseconds.
const SHOWN_UNITS: [(&str, u128); 6] = [
    ("h", 3_600 * BILLION),
    ("m", 60 * BILLION),
    ("s", BILLION),
    ("ms", 1_000_000),
    ("us", 1_000),
    ("ns", 1),
];

/// What an option takes for a time.
#[derive(Clone, Debug)]
pub struct Span {
    /// The unit of a number that has none.
    pub unit: Duration,
    /// The allowed times. Each is a multiple of `step`.
    pub range: RangeInclusive<Duration>,
    /// The finest difference between two of them.
    pub step: Duration,
    /// A number without a unit outside this range was probably meant in another unit.
    pub usual: RangeInclusive<u64>,
}

impl Span {
    /// Seconds, in steps of a millisecond.
    pub const fn seconds(least: Duration, most: u64) -> Self {
        Self::of(Duration::from_secs(1), least, Duration::from_secs(most))
    }

    /// Milliseconds, in steps of one.
    pub const fn millis(least: u64, most: u64) -> Self {
        let [least, most] = [Duration::from_millis(least), Duration::from_millis(most)];
        Self::of(Duration::from_millis(1), least, most)
    }

    /// Any unit, in steps of a millisecond.
    pub const fn of(unit: Duration, least: Duration, most: Duration) -> Self {
        Self { unit, range: least..=most, step: Duration::from_millis(1), usual: 0..=u64::MAX }
    }

    /// Reads a time.
    ///
    /// # Errors
    /// When it is none, or is not allowed. The text says what is.
    pub fn read(&self, text: &str) -> Result<Duration, String> {
        let [least, most] = [self.range.start(), self.range.end()].map(|end| shown(*end));
        let example = format!("such as 500ms or 2s; a plain 2 means {}", shown(self.unit * 2));
        let span = time(text, self.unit).filter(|span| self.range.contains(span));
        let span =
            span.ok_or_else(|| format!("expected a time from {least} to {most}, {example}"))?;
        match span.as_nanos() % self.step.as_nanos() {
            0 => Ok(span),
            _ => Err(format!("expected a multiple of {}", shown(self.step))),
        }
    }

    /// A sentence for the user, if this value of an option is probably a mistake.
    pub fn doubt(&self, option: &str, text: &str) -> Option<String> {
        let number = count(text).filter(|it| *it > 0 && !self.usual.contains(it))?;
        let is_small = number < *self.usual.start();
        let other = if is_small { self.unit * 1_000 } else { self.unit / 1_000 };
        let (is, meant) = (time(text, self.unit)?, time(text, other)?);
        let unit = shown(other).replace('1', "");
        Some(format!(
            "--{option} {text} means {}; for {}, use {text}{unit}",
            shown(is),
            shown(meant)
        ))
        .filter(|_| text.ends_with(|last: char| last.is_ascii_digit()))
    }
}

/// A time in the largest unit of which it is a multiple, as [`time`] reads it.
pub fn shown(span: Duration) -> String {
    let nanos = span.as_nanos();
    let unit = SHOWN_UNITS.into_iter().find(|(_, unit)| nanos > 0 && nanos.is_multiple_of(*unit));
    let (name, unit) = unit.unwrap_or(("s", BILLION));

    format!("{}{name}", nanos / unit)
}

/// A whole number: `10000`, `10,000`, `10_000`, `10k`, `1.5M`, `1e4`.
pub fn count(text: &str) -> Option<u64> {
    // A point before three digits separates thousands in many countries.
    let is_unclear = text.contains('.') && text.ends_with(|last: char| last.is_ascii_digit());
    let billionths = number(text).filter(|_| !is_unclear || text.contains(['e', 'E']))?;
    u64::try_from(billionths / BILLION).ok().filter(|_| billionths.is_multiple_of(BILLION))
}

/// The same, within a range.
///
/// # Errors
/// When the text is no such number. The error says which numbers there are.
pub fn count_within<T>(text: &str, range: &RangeInclusive<T>) -> Result<T, String>
where
    T: TryFrom<u64> + PartialOrd + std::fmt::Display,
{
    let number = count(text).and_then(|number| T::try_from(number).ok());
    let why = || format!("expected a number from {} to {}", range.start(), range.end());
    number.filter(|number| range.contains(number)).ok_or_else(why)
}

/// A number that may have a fraction, in billionths.
pub fn number(text: &str) -> Option<u128> {
    let (billionths, rest) = leading(text.trim())?;
    let factor = match rest {
        "" => 1,
        "k" | "K" => 1_000,
        "m" | "M" => 1_000_000,
        "g" | "G" => BILLION,
        _ => 10_u128.checked_pow(rest.strip_prefix(['e', 'E'])?.parse().ok()?)?,
    };
    billionths.checked_mul(factor)
}

/// A time: `2s`, `1.5 min`, `1h30m`, or a number of `unit`s.
pub fn time(text: &str, unit: Duration) -> Option<Duration> {
    let text = text.trim().to_lowercase();
    let (mut rest, mut billionths) = (text.as_str(), 0_u128);
    if let Some(plain) = number(rest).filter(|_| !rest.ends_with('m')) {
        (rest, billionths) = ("", plain.checked_mul(unit.as_nanos())?);
    }
    while !rest.is_empty() {
        let (number, after) = leading(rest)?;
        let (name, after) =
            after.split_at(after.find(|it: char| !it.is_alphabetic()).unwrap_or(after.len()));

        let name = match name {
            "millisecond" | "milliseconds" => "ms",
            "micros" | "microsecond" | "microseconds" | "μs" => "us",
            known_to_humantime => known_to_humantime,
        };

        // humantime only gets the unit: it would reject `1,500ms`, and read `1 5s` as 15 seconds.
        let unit = humantime::parse_duration(&format!("1{name}")).ok()?;
        billionths = billionths.checked_add(number.checked_mul(unit.as_nanos())?)?;
        rest = after.trim_start();
    }
    u64::try_from(billionths / BILLION).ok().filter(|_| !text.is_empty()).map(Duration::from_nanos)
}

/// A number of bytes: `10MB`, `2GiB`, `100Mbit`, or a number of `unit`s. If the unit is a mebibyte,
/// as for memory, `2G` and `2GB` are powers of two, too.
pub fn bytes(text: &str, unit: u64) -> Option<u64> {
    let text = text.trim().to_lowercase();
    let (billionths, name) = leading(text.strip_suffix("/s").unwrap_or(&text))?;
    if name.is_empty() || name.starts_with('e') {
        return count(text.trim_end_matches("/s"))?.checked_mul(unit);
    }
    let power = name.chars().next().and_then(|first| "kmgt".find(first)).map_or(0, |at| at + 1);
    let name = &name[power.min(1)..];
    let base: u128 = if name.starts_with('i') || unit > 1 { 1_024 } else { 1_000 };
    let divisor = match name.trim_start_matches('i') {
        "" | "b" => 1,
        "bit" | "bits" | "bps" => 8,
        _ => return None,
    };
    let all = billionths.checked_mul(base.pow(u32::try_from(power).ok()?))?;
    u64::try_from(all / divisor / BILLION).ok()
}

/// The items of a list with commas. A comma between the thousands of a number separates no items,
/// if a leading zero shows that: `10,000` is one item, and `10,500` are two.
pub fn items(text: &str) -> Vec<String> {
    let is_group = |item: &str| item.len() == 3 && item.bytes().all(|it| it.is_ascii_digit());
    let is_inner = |item: &str| is_group(item) && item.starts_with('0');
    if text.split(',').skip(1).any(is_inner) && count(text).is_some() {
        return vec![text.into()];
    }
    let mut items: Vec<String> = Vec::new();
    for item in text.split(',') {
        match items.last_mut().filter(|last| last.ends_with(|it: char| it.is_ascii_digit())) {
            Some(last) if is_inner(item) => *last += item,
            _ => items.push(item.into()),
        }
    }
    items
}

/// The number at the beginning of a text in billionths, and the rest.
fn leading(text: &str) -> Option<(u128, &str)> {
    const MARKS: [char; 6] = [',', '_', '\'', ' ', '\u{a0}', '\u{202f}'];
    let text = text.strip_prefix('+').unwrap_or(text);
    let is_other = |it: char| !it.is_ascii_digit() && it != '.' && !MARKS.contains(&it);
    let (number, rest) = text.split_at(text.find(is_other).unwrap_or(text.len()));
    let number = number.trim_end();
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let groups: Vec<&str> = whole.split(MARKS).collect();
    let is_grouped = match &groups[..] {
        [first, rest @ ..] if !rest.is_empty() => {
            let leads = (1..=3).contains(&first.len()) && !first.starts_with('0');
            leads && rest.iter().all(|group| group.len() == 3)
        }
        _ => whole.len() + fraction.len() > 0,
    };
    let digits = format!("{}{fraction:0<9}", groups.concat());
    Some((digits.parse().ok().filter(|_| is_grouped && fraction.len() <= 9)?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Rng, ms};

    #[test]
    fn counts_have_many_spellings() {
        for text in ["10000", "+10000", "10,000", "10_000", "10 000", "10k", "10 K", "1e4", "0.01M"]
        {
            assert_eq!(count(text), Some(10_000), "{text}");
        }
        assert_eq!(count("18446744073709551615"), Some(u64::MAX));
        for text in ["", "k", ".", "1,5", "10.000", "1.5", "0,500", "-1", "1,0000", "2s", "1e99"] {
            assert_eq!(count(text), None, "{text}");
        }
    }

    #[test]
    fn a_time_has_its_own_unit_or_that_of_its_option() {
        let second = ms(1_000);
        for (text, millis) in [
            ("2", 2_000),
            ("0.5", 500),
            ("2s", 2_000),
            ("500ms", 500),
            ("1,500 MS", 1_500),
            ("10m", 600_000),
            ("1h30m", 5_400_000),
            ("1k", 1_000_000),
            (".5 minutes", 30_000),
            ("1d", 86_400_000),
            ("500 milliseconds", 500),
            ("2000μs", 2),
        ] {
            assert_eq!(time(text, second), Some(ms(millis)), "{text}");
            assert_eq!(time(&shown(ms(millis)), Duration::ZERO), Some(ms(millis)));
        }
        for text in ["", "s", "1h30", "-1s", "2 apples", "1 5s", "99999999999h"] {
            assert_eq!(time(text, second), None, "{text}");
        }
    }

    #[test]
    fn an_unusual_number_without_a_unit_is_doubted() {
        let timeout = Span { usual: 11..=u64::MAX, ..Span::millis(1, 9_000) };
        assert_eq!(timeout.doubt("t", "2").unwrap(), "--t 2 means 2ms; for 2s, use 2s");
        assert_eq!([timeout.doubt("t", "2ms"), timeout.doubt("t", "200")], [None, None]);
        assert!(timeout.read("10s").unwrap_err().starts_with("expected a time from 1ms to 9s"));
        assert_eq!(timeout.read("1500us").unwrap_err(), "expected a multiple of 1ms");
    }

    #[test]
    fn sizes_are_decimal_unless_they_are_memory() {
        let sizes = ["125000", "125k", "125 kB/s", "1Mbit"].map(|text| bytes(text, 1));
        assert_eq!(sizes, [Some(125_000); 4]);
        let memory = ["2048", "2,048", "2G", "2GiB", "2048MB"].map(|text| bytes(text, 1 << 20));
        assert_eq!(memory, [Some(2 << 30); 5]);
        assert_eq!(bytes("2 apples", 1), None);
    }

    #[test]
    fn a_list_keeps_its_thousands_together() {
        for (text, expected) in [
            ("10,000", &["10,000"][..]),
            ("1,500,000", &["1,500,000"]),
            ("160,480,160", &["160", "480", "160"]),
            ("calm=1,000,spike=2,050,0", &["calm=1000", "spike=2050", "0"]),
        ] {
            assert_eq!(items(text), expected);
        }
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces =
            ["1", "000", "99999999999999", ",", ".", " ", "k", "e", "m", "s", "µ", "i", "/"];
        let mut rng = Rng::new(1);
        for _ in 0..20_000 {
            let text: String = (0..rng.below(7)).map(|_| *rng.pick(&pieces)).collect();
            _ = (count(&text), time(&text, ms(1)), bytes(&text, 1 << 20), items(&text));
        }
    }
}
