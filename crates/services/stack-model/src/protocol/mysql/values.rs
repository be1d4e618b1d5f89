//! Reads MySQL's length-encoded integers and strings, and the values of its binary protocol.

use bytes::Buf;

use crate::protocol::decoder::{take, text_of};

const TINY: u8 = 1;
const SHORT: u8 = 2;
const LONG: u8 = 3;
const FLOAT: u8 = 4;
const DOUBLE: u8 = 5;
const NULL: u8 = 6;
const TIMESTAMP: u8 = 7;
const LONGLONG: u8 = 8;
const INT24: u8 = 9;
const DATE: u8 = 10;
const TIME: u8 = 11;
const DATETIME: u8 = 12;
const YEAR: u8 = 13;

#[derive(Clone, Copy)]
pub(super) struct Type {
    pub(super) code: u8,
    pub(super) is_unsigned: bool,
}

pub(super) fn length(bytes: &mut &[u8]) -> Option<u64> {
    match bytes.try_get_u8().ok()? {
        small @ ..=0xfa => Some(small.into()),
        0xfc => bytes.try_get_uint_le(2).ok(),
        0xfd => bytes.try_get_uint_le(3).ok(),
        0xfe => bytes.try_get_u64_le().ok(),
        _ => None,
    }
}

pub(super) fn string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = length(bytes)?;
    take(bytes, length)
}

impl Type {
    pub(super) fn of_parameter(bytes: &mut &[u8]) -> Option<Self> {
        let [code, flags] = bytes.try_get_u16().ok()?.to_be_bytes();
        Some(Self { code, is_unsigned: flags & 0x80 != 0 })
    }

    /// Reads a value, unless its bit is set in the NULL bitmap.
    pub(super) fn read_nullable(
        self,
        bytes: &mut &[u8],
        nulls: &[u8],
        bit: usize,
    ) -> Option<Option<String>> {
        let is_null = self.code == NULL || nulls.get(bit / 8)? & (1 << (bit % 8)) != 0;
        if is_null { Some(None) } else { self.read(bytes).map(Some) }
    }

    pub(super) fn read(self, bytes: &mut &[u8]) -> Option<String> {
        let size = match self.code {
            TINY => 1,
            SHORT | YEAR => 2,
            LONG | INT24 => 4,
            LONGLONG => 8,
            FLOAT => return Some(bytes.try_get_f32_le().ok()?.to_string()),
            DOUBLE => return Some(bytes.try_get_f64_le().ok()?.to_string()),
            DATE | DATETIME | TIMESTAMP => return string(bytes).map(date),
            TIME => return string(bytes).map(time),
            _ => return string(bytes).map(text_of),
        };
        let (number, unused) = (bytes.try_get_uint_le(size).ok()?, 64 - 8 * size);
        Some(match self.is_unsigned {
            true => number.to_string(),
            false => ((number << unused).cast_signed() >> unused).to_string(),
        })
    }
}

/// Dates and times omit their trailing fields if those are zero.
fn date(mut bytes: &[u8]) -> String {
    let year = bytes.try_get_u16_le().unwrap_or(0);
    let [month, day] = bytes.try_get_u16().unwrap_or(0).to_be_bytes();
    let date = format!("{year:04}-{month:02}-{day:02}");
    if bytes.is_empty() { date } else { format!("{date} {}", clock(0, bytes)) }
}

fn time(mut bytes: &[u8]) -> String {
    let sign = if bytes.try_get_u8().unwrap_or(0) == 1 { "-" } else { "" };
    let days = bytes.try_get_u32_le().unwrap_or(0);
    format!("{sign}{}", clock(days.into(), bytes))
}

fn clock(days: u64, mut bytes: &[u8]) -> String {
    let [hours, minutes, seconds] = [(); 3].map(|()| u64::from(bytes.try_get_u8().unwrap_or(0)));
    let fraction = bytes.try_get_u32_le().ok().filter(|it| *it > 0).map(|it| format!(".{it:06}"));
    format!("{:02}:{minutes:02}:{seconds:02}{}", 24 * days + hours, fraction.unwrap_or_default())
}
