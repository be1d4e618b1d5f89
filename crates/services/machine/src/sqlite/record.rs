//! Decodes the values of a row.

use serde_json::Value;

use super::image::{Image, u32_at};

const ENCODING_OFFSET: usize = 56;
const UTF16_LITTLE_ENDIAN: u32 = 2;
const UTF16_BIG_ENDIAN: u32 = 3;

/// Reads seven bits from each of up to eight bytes, and all eight from a ninth.
pub(super) fn varint(bytes: &mut &[u8]) -> Option<i64> {
    let mut value = 0;
    for _ in 0..8 {
        let byte = *bytes.split_off_first()?;
        value = value << 7 | i64::from(byte & 0x7f);
        if byte < 0x80 {
            return Some(value);
        }
    }
    Some(value << 8 | i64::from(*bytes.split_off_first()?))
}

/// A blob becomes a string of hex digits.
pub(super) fn values(image: &Image, record: &[u8]) -> Option<Vec<Value>> {
    let header_length = usize::try_from(varint(&mut &*record)?).ok()?;
    let (mut header, mut body) = record.split_at_checked(header_length)?;
    varint(&mut header)?;

    let mut values = Vec::new();
    while !header.is_empty() {
        let serial_type = usize::try_from(varint(&mut header)?).ok()?;
        let bytes = body.split_off(..length_of(serial_type))?;
        values.push(match serial_type {
            0 | 10 | 11 => Value::Null,
            1..=6 => integer(bytes).into(),
            7 => f64::from_be_bytes(bytes.try_into().ok()?).into(),
            8 | 9 => (serial_type - 8).into(),
            _ if serial_type % 2 == 0 => hex::encode_upper(bytes).into(),
            _ => text(image, bytes)?.into(),
        });
    }
    Some(values)
}

const fn length_of(serial_type: usize) -> usize {
    match serial_type {
        0..=4 => serial_type,
        5 => 6,
        6 | 7 => 8,
        8..=11 => 0,
        _ => (serial_type - 12) / 2,
    }
}

fn integer(bytes: &[u8]) -> i64 {
    let sign = if bytes[0] >= 0x80 { -1 } else { 0 };
    bytes.iter().fold(sign, |value, byte| value << 8 | i64::from(*byte))
}

fn text(image: &Image, bytes: &[u8]) -> Option<String> {
    let unit = match u32_at(image.page(1)?, ENCODING_OFFSET)? {
        UTF16_LITTLE_ENDIAN => u16::from_le_bytes,
        UTF16_BIG_ENDIAN => u16::from_be_bytes,
        _ => return Some(String::from_utf8_lossy(bytes).into()),
    };
    let (pairs, _) = bytes.as_chunks();
    Some(String::from_utf16_lossy(&Vec::from_iter(pairs.iter().copied().map(unit))))
}
