//! The times in the record of an operation: whole numbers, decimal numbers, or dates [RFC 3339].

use super::events::short;
use crate::Value;

/// The names of the two times, without an ending.
pub(super) const CALL: &[&str] = &["call", "invoke", "invoked", "start", "begin"];
pub(super) const RETURN: &[&str] = &["return", "returned", "ret", "end", "complete", "completed"];
const ENDINGS: [&str; 9] = ["", "ns", "timens", "time", "ts", "at", "us", "ms", "timems"];

const BILLION: i128 = 1_000_000_000;

/// A time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stamp {
    /// Its place among the times of the file.
    pub(super) order: i128,
    /// The nanoseconds, if that seems to be its unit.
    pub(super) at_ns: Option<u64>,
}

impl Stamp {
    /// Whether this time is that of a return. For an operation that has none, programs write the
    /// largest number, 0 or -1.
    pub(super) fn is_end_of(self, call: Self) -> bool {
        let is_mark = self.order <= 0 && self.order < call.order;
        !is_mark && self.order < i128::from(i64::MAX) * BILLION
    }
}

/// The letters and digits of a name, in lowercase.
pub(super) fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(u8::is_ascii_alphanumeric).map(|byte| byte.to_ascii_lowercase())
}

/// The time in the field with one of these names: `None` without such a field, and `Ok(None)` if it
/// is nil.
pub(super) fn time_in(map: &Value, names: &[&str]) -> Option<Result<Option<Stamp>, String>> {
    let Value::Map(fields) = map else { return None };
    let (ending, value) = names.iter().find_map(|name| {
        fields.iter().find_map(|(key, value)| {
            let mut rest = letters(key.name()?);
            let begins = name.bytes().all(|byte| rest.next() == Some(byte));
            let rest: Vec<u8> = if begins { rest.collect() } else { return None };
            Some((ENDINGS.into_iter().find(|ending| ending.as_bytes() == rest)?, value))
        })
    })?;
    let is_ns = !ending.ends_with("ms") && ending != "us";
    let stamp = match value {
        Value::Nil => return Some(Ok(None)),
        Value::Int(time) => {
            let at_ns = u64::try_from(*time).ok().filter(|_| is_ns);
            Some(Stamp { order: i128::from(*time) * BILLION, at_ns })
        }
        Value::Number(text) => decimal(text).map(|order| Stamp { order, at_ns: None }),
        Value::Text(text) => {
            date(text).or_else(|| decimal(text)).map(|order| Stamp { order, at_ns: None })
        }
        _ => None,
    };
    let wrong = || format!("a time is a number or a date (RFC 3339), not {}", short(value));
    Some(stamp.map(Some).ok_or_else(wrong))
}

/// A number without an exponent, in billionths.
fn decimal(text: &str) -> Option<i128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits: String = fraction.chars().chain(std::iter::repeat('0')).take(9).collect();
    let is_plain = !whole.is_empty() && fraction.bytes().all(|byte| byte.is_ascii_digit());
    format!("{whole}{digits}").parse().ok().filter(|_| is_plain)
}

/// `2031-04-02T08:15:00.12+02:00`, in nanoseconds since 1970.
fn date(text: &str) -> Option<i128> {
    let number = |text: &str, from: usize, to: usize| text.get(from..to)?.parse::<i128>().ok();
    let (clock, zone) = text.get(17..)?.split_at(text.get(17..)?.find(['Z', 'z', '+', '-'])?);
    let east = match zone.as_bytes() {
        [b'Z' | b'z'] => 0,
        [b'+', _, _, b':', _, _] => number(zone, 1, 3)? * 60 + number(zone, 4, 6)?,
        [b'-', _, _, b':', _, _] => -number(zone, 1, 3)? * 60 - number(zone, 4, 6)?,
        _ => return None,
    };
    // In a year that begins with March, the leap day comes last.
    let month = number(text, 5, 7)? + 9;
    let year = number(text, 0, 4)? + month / 12 - 1;
    let days = year * 365 + year / 4 - year / 100 + year / 400 + (month % 12 * 153 + 2) / 5;
    let hours = (days + number(text, 8, 10)? - 719_469) * 24 + number(text, 11, 13)?;
    ((hours * 60 + number(text, 14, 16)? - east) * 60 * BILLION).checked_add(decimal(clock)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_count_from_1970() {
        assert_eq!(date("1970-01-01T00:00:00Z"), Some(0));
        assert_eq!(date("2000-03-01T01:30:00.25+01:30"), Some(951_868_800_250_000_000));
        assert_eq!(date("2024-02-29T19:00:07-05:00"), Some(1_709_251_207 * BILLION));
        for wrong in ["2024-02-29", "2024-02-29T19:00:07", "é024-02-29T19:00:07Z", ""] {
            assert_eq!(date(wrong), None, "{wrong}");
        }
        assert_eq!((decimal("-1.5"), decimal("1.5e3")), (Some(-1_500_000_000), None));
    }
}
