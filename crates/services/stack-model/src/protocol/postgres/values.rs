//! Displays binary values, mostly as PostgreSQL's text format would. Types are identified by their
//! OIDs in `pg_type`. A value of any other type is shown as text if possible, or else by its size.

use bytes::Buf;
use fallible_iterator::FallibleIterator;
use postgres_protocol::types::{self, Range, RangeBound};

use crate::protocol::decoder::{TEXT_MAX, is_printable, text_of};

/// The nesting limit for arrays, ranges and records.
const DEPTH_MAX: usize = 4;
const ELEMENTS_SHOWN: usize = 100;
const BYTES_SHOWN: usize = 32;
const DAY_US: i64 = 86_400_000_000;
/// 2000-01-01, from which dates are counted.
const EPOCH_JULIAN_DAY: i64 = 2_451_545;

/// The format of a parameter or column. A single format applies to all of them.
pub(super) fn format_at(formats: &[u16], index: usize) -> Option<u16> {
    formats.get(index).or(formats.first()).copied()
}

/// Reads a length-prefixed value. The inner `None` is NULL.
pub(super) fn nullable<'a>(bytes: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match usize::try_from(bytes.try_get_i32().ok()?) {
        Ok(length) => bytes.split_off(..length).map(Some),
        Err(_) => Some(None),
    }
}

/// `format` is 0 for text and 1 for binary.
pub(super) fn display(bytes: &[u8], oid: u32, format: u16) -> String {
    if format == 1 { binary(Some(bytes), oid, 0) } else { text_of(bytes) }
}

/// Displays a value that is in the text format, which writes a `bytea` in hex.
pub fn display_text(text: &str, is_bytea: bool) -> String {
    let byte = |at: usize| u8::from_str_radix(text.get(2 * at..2 * at + 2)?, 16).ok();
    if is_bytea { bytea(&Vec::from_iter((1..).map_while(byte))) } else { text_of(text.as_bytes()) }
}

fn binary(bytes: Option<&[u8]>, oid: u32, depth: usize) -> String {
    let Some(bytes) = bytes else { return "NULL".into() };
    let text = scalar(bytes, oid).or_else(|| container(bytes, oid, depth + 1));
    text_of(text.as_ref().map_or(bytes, String::as_bytes))
}

fn scalar(mut bytes: &[u8], oid: u32) -> Option<String> {
    Some(match oid {
        16 => types::bool_from_sql(bytes).ok()?.to_string(),
        17 => bytea(bytes),
        20 | 5069 => types::int8_from_sql(bytes).ok()?.to_string(), // int8, xid8
        21 => types::int2_from_sql(bytes).ok()?.to_string(),
        23 => types::int4_from_sql(bytes).ok()?.to_string(),
        24 | 26 | 28 | 29 | 2202..=2206 => types::oid_from_sql(bytes).ok()?.to_string(),
        27 => format!("({},{})", bytes.try_get_u32().ok()?, bytes.try_get_u16().ok()?), // tid
        600 => types::point_from_sql(bytes).map(|it| format!("({},{})", it.x(), it.y())).ok()?,
        650 | 869 => {
            let inet = types::inet_from_sql(bytes).ok()?;
            match (oid, inet.addr().is_ipv4(), inet.netmask()) {
                (869, true, 32) | (869, false, 128) => inet.addr().to_string(),
                (.., mask) => format!("{}/{mask}", inet.addr()),
            }
        }
        700 => types::float4_from_sql(bytes).ok()?.to_string(),
        701 => types::float8_from_sql(bytes).ok()?.to_string(),
        774 | 829 => hex(bytes, ":"), // macaddr8, macaddr
        790 => {
            let cents = types::int8_from_sql(bytes).ok()?; // money
            format!("{}{}.{:02}", minus(cents), (cents / 100).abs(), (cents % 100).abs())
        }
        1082 => match types::date_from_sql(bytes).ok()? {
            days @ (i32::MIN | i32::MAX) => format!("{}infinity", minus(days.into())),
            days => date(days.into())?,
        },
        1083 => clock(types::time_from_sql(bytes).ok()?),
        1114 => timestamp(bytes, "")?,
        1184 => timestamp(bytes, "+00")?,
        1186 => interval(bytes)?,
        1266 => {
            let (time, west) = (bytes.try_get_i64().ok()?, bytes.try_get_i32().ok()?); // timetz
            let (sign, minutes) = (if west > 0 { '-' } else { '+' }, west.unsigned_abs() / 60);
            format!("{}{sign}{:02}:{:02}", clock(time), minutes / 60, minutes % 60)
        }
        1560 | 1562 => {
            let length = usize::try_from(bytes.try_get_u32().ok()?).ok()?; // bit, varbit
            let bits = String::from_iter(bytes.iter().take(TEXT_MAX).map(|it| format!("{it:08b}")));
            bits.chars().take(length).collect()
        }
        1700 => numeric(bytes)?,
        2950 => {
            let uuid = types::uuid_from_sql(bytes).ok()?;
            [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| hex(&uuid[part], "")).join("-")
        }
        3220 => format!("{:X}/{:X}", bytes.try_get_u32().ok()?, bytes.try_get_u32().ok()?), // LSN
        3802 | 4072 => String::from_utf8_lossy(bytes.get(1..)?).into(), // jsonb, jsonpath
        _ => return None,
    })
}

fn container(bytes: &[u8], oid: u32, depth: usize) -> Option<String> {
    match oid {
        _ if depth > DEPTH_MAX => None,
        3904 => range(bytes, 23, depth),
        3906 => range(bytes, 1700, depth),
        3908 => range(bytes, 1114, depth),
        3910 => range(bytes, 1184, depth),
        3912 => range(bytes, 1082, depth),
        3926 => range(bytes, 20, depth),
        2249 => record(bytes, depth),
        // Arrays and records name their element types, so user-defined ones work too.
        _ => array(bytes, depth).or_else(|| record(bytes, depth)),
    }
}

const fn minus(number: i64) -> &'static str {
    if number < 0 { "-" } else { "" }
}

fn hex(bytes: &[u8], separator: &str) -> String {
    let digits = bytes.iter().take(BYTES_SHOWN).map(|it| format!("{it:02x}"));
    Vec::from_iter(digits).join(separator)
}

/// Long binary data is left out: it may be a serialized object, and hex would evade redaction.
fn bytea(bytes: &[u8]) -> String {
    if str::from_utf8(bytes).is_ok_and(is_printable) || bytes.len() > BYTES_SHOWN {
        text_of(bytes)
    } else {
        format!("\\x{}", hex(bytes, ""))
    }
}

/// The digits are in base 10,000, and `weight` is the exponent of the first.
fn numeric(mut bytes: &[u8]) -> Option<String> {
    const GROUPS_MAX: usize = TEXT_MAX / 4 + 2;
    let mut next = || bytes.try_get_u16().ok();
    let (count, weight, sign, scale) = (next()?, next()?, next()?, usize::from(next()?));
    let digits = (0..count).map(|_| next()).collect::<Option<Vec<_>>>()?;
    let weight = i32::from(weight.cast_signed());
    let sign = match sign {
        0 => "",
        0x4000 => "-",
        0xC000 => return Some("NaN".into()),
        0xD000 => return Some("Infinity".into()),
        0xF000 => return Some("-Infinity".into()),
        _ => return None,
    };
    let group = |index: i32| {
        format!("{:04}", usize::try_from(index).ok().and_then(|it| digits.get(it)).unwrap_or(&0))
    };
    let whole = String::from_iter((0..=weight).take(GROUPS_MAX).map(group));
    let fraction = (weight + 1..).take(scale.div_ceil(4).min(GROUPS_MAX)).map(group);
    let (whole, point) = (whole.trim_start_matches('0'), if scale > 0 { "." } else { "" });
    Some(format!("{sign}{whole:0>1}{point}{:.scale$}", String::from_iter(fraction)))
}

fn date(days: i64) -> Option<String> {
    Some(time::Date::from_julian_day((days + EPOCH_JULIAN_DAY).try_into().ok()?).ok()?.to_string())
}

fn clock(us: i64) -> String {
    let (seconds, fraction) = ((us / 1_000_000).abs(), format!(".{:06}", (us % 1_000_000).abs()));
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    let fraction = fraction.trim_end_matches(['0', '.']);
    format!("{}{hours:02}:{minutes:02}:{seconds:02}{fraction}", minus(us))
}

fn timestamp(bytes: &[u8], zone: &str) -> Option<String> {
    Some(match types::timestamp_from_sql(bytes).ok()? {
        us @ (i64::MIN | i64::MAX) => format!("{}infinity", minus(us)),
        us => format!("{} {}{zone}", date(us.div_euclid(DAY_US))?, clock(us.rem_euclid(DAY_US))),
    })
}

fn interval(mut bytes: &[u8]) -> Option<String> {
    let us = bytes.try_get_i64().ok()?;
    let (days, months) = (bytes.try_get_i32().ok()?, bytes.try_get_i32().ok()?);
    let units = [(months / 12, "year"), (months % 12, "mon"), (days, "day")];
    let part = |(count, unit)| format!("{count} {unit}{}", if count == 1 { "" } else { "s" });
    let mut parts = Vec::from_iter(units.into_iter().filter(|it| it.0 != 0).map(part));
    if us != 0 || parts.is_empty() {
        parts.push(clock(us));
    }
    Some(parts.join(" "))
}

fn array(bytes: &[u8], depth: usize) -> Option<String> {
    // The header starts with the number of dimensions and a flag for NULLs.
    let [0, 0, 0, 0..=6, 0, 0, 0, 0 | 1, ..] = bytes else { return None };
    let array = types::array_from_sql(bytes).ok()?;
    let lengths: Vec<_> = array.dimensions().map(|it| Ok(it.len)).collect().ok()?;
    let mut rest = bytes.get(12 + 8 * lengths.len()..)?;
    let mut items = Vec::new();
    while !rest.is_empty() && items.len() < ELEMENTS_SHOWN {
        items.push(binary(nullable(&mut rest)?, array.element_type(), depth));
    }
    items.extend((!rest.is_empty()).then(|| "…".into()));
    let braced = |items: &[String]| format!("{{{}}}", items.join(","));
    for length in lengths.into_iter().skip(1).rev() {
        items = items.chunks(usize::try_from(length).ok()?.max(1)).map(braced).collect();
    }
    Some(braced(&items))
}

fn record(mut bytes: &[u8], depth: usize) -> Option<String> {
    let count = bytes.try_get_u32().ok().filter(|it| (1..=1664).contains(it))?;
    let fields = (0..count).map(|_| {
        let oid = bytes.try_get_u32().ok()?;
        Some(binary(nullable(&mut bytes)?, oid, depth))
    });
    let fields = fields.collect::<Option<Vec<_>>>()?;
    bytes.is_empty().then(|| format!("({})", fields.join(",")))
}

fn range(bytes: &[u8], oid: u32, depth: usize) -> Option<String> {
    let Range::Nonempty(lower, upper) = types::range_from_sql(bytes).ok()? else {
        return Some("empty".into());
    };
    let bound = |bound, inclusive, exclusive| match bound {
        RangeBound::Inclusive(value) => (inclusive, binary(value, oid, depth)),
        RangeBound::Exclusive(value) => (exclusive, binary(value, oid, depth)),
        RangeBound::Unbounded => (exclusive, String::new()),
    };
    let ((open, lower), (close, upper)) = (bound(lower, '[', '('), bound(upper, ']', ')'));
    Some(format!("{open}{lower},{upper}{close}"))
}
