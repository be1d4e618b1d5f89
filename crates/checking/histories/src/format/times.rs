//! The times in the record of an operation: whole numbers, decimal numbers, or dates [RFC 3339].

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::events::short;
use super::fields::{Field, Fields, Raw, Side};
use super::mapping::Meaning;
use crate::Value;

/// The names of the two times, without an ending.
pub(super) const CALL: &[&str] = &["call", "invoke", "invoked", "start", "begin"];
pub(super) const RETURN: &[&str] = &["return", "returned", "ret", "end", "complete", "completed"];
/// The names of the time of an event.
const EVENT: &[&str] = &["time", "timestamp", "ts"];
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

/// The field with one of these names, which may have an ending such as `_ns`.
pub(super) fn time_field<'f, 'a>(
    fields: &'f Fields<'a>,
    side: Side,
    names: &[&str],
) -> Option<&'f Field<'a>> {
    let is_it = |field: &Field<'_>, name| {
        let ending = field.name.strip_prefix(name).filter(|it| ENDINGS.contains(it));
        ending.is_some() && field.side == side && !field.is_map() && !fields.is_ignored(field)
    };
    names.iter().find_map(|name| fields.all.iter().find(|field| is_it(field, *name)))
}

/// The time in a field; `None` if it is nil.
pub(super) fn stamp(field: &Field<'_>) -> Result<Option<Stamp>, String> {
    let is_ns = !field.name.ends_with("ms") && !field.name.ends_with("us");
    let stamp = match field.value {
        Value::Nil => return Ok(None),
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
    let wrong = || {
        format!("a time must be a number or a valid date (RFC 3339), not {}", short(field.value))
    };
    stamp.map(Some).ok_or_else(wrong)
}

/// The times of the call and of the return. Events without times have their positions.
pub(super) fn of(raw: &Raw, fields: &Fields<'_>) -> Result<(Stamp, Option<Stamp>), String> {
    let time = |meaning, side, names| {
        let (side, names) =
            if raw.positions.is_some() { (side, EVENT) } else { (Side::Both, names) };
        let is_own = |it: &&Field<'_>| raw.positions.is_none() || it.side == side;
        let field = fields.mapped(meaning).find(is_own).or_else(|| time_field(fields, side, names));
        field.inspect(|it| it.taken.set(Some(meaning))).map(stamp).transpose().map(Option::flatten)
    };
    let call = time(Meaning::Call, Side::Request, CALL)?;
    let end = time(Meaning::Return, Side::Answer, RETURN)?;
    let place = |at: u64| Stamp { order: at.into(), at_ns: None };
    match (call, raw.positions) {
        (Some(_), Some(_)) if raw.second.is_some() && end.is_none() => {
            Err("the request has a timestamp, but its response does not".into())
        }
        (Some(call), _) => Ok((call, end.filter(|end| end.is_end_of(call)))),
        (None, Some([call, end]))
            if !fields.all.iter().any(|it| it.taken.get() == Some(Meaning::Return)) =>
        {
            Ok((place(call), raw.second.as_ref().map(|_| place(end))))
        }
        (None, _) => Err("the operation is missing a start time field, such as \"call\":5".into()),
    }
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
    OffsetDateTime::parse(text, &Rfc3339).ok().map(OffsetDateTime::unix_timestamp_nanos)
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

    #[test]
    fn an_impossible_date_is_rejected() {
        for wrong in [
            "2031-31-01T00:00:00Z",
            "2031-02-29T00:00:00Z",
            "2031-04-31T00:00:00Z",
            "2031-01-01T24:00:00Z",
            "2031-01-01T00:61:00Z",
            "2031-01-01T00:00:75Z",
            "2031-01-01T00:00:00+01:99",
        ] {
            assert_eq!(date(wrong), None, "{wrong}");
        }
        assert!(date("2016-12-31 23:59:60Z").is_some(), "a leap second");
    }
}
