//! Displays a protobuf message without its schema, as in `{1: "order-7", 2: {1: 250}}`.
//!
//! The wire format doesn't distinguish strings from nested messages, or floats from fixed-width
//! integers, so those are guesses. Reading the four wire types is too little work for a library.

use bytes::Buf;

use crate::protocol::decoder::{TEXT_MAX, is_printable, take, text_of};

const DEPTH_MAX: usize = 8;

/// `bytes` is the start of a message of this size. It may also be text, such as JSON.
pub(super) fn display(bytes: &[u8], size: u64) -> String {
    let (fields, is_valid) = fields(bytes, 0);
    let text = match (bytes.len() as u64 == size, fields.is_empty()) {
        (true, _) if is_valid => format!("{{{fields}}}"),
        (true, _) => return text_of(bytes),
        (false, true) => format!("({size} bytes)"),
        (false, false) => format!("{{{fields}, …}} ({size} bytes)"),
    };
    text_of(text.as_bytes())
}

/// The leading fields, and whether nothing malformed was found.
fn fields(mut bytes: &[u8], depth: usize) -> (String, bool) {
    let mut text = String::new();
    while !bytes.is_empty() && text.len() <= TEXT_MAX {
        let Some(field) = field(&mut bytes, depth) else { return (text, false) };
        let separator = if text.is_empty() { "" } else { ", " };
        text.extend([separator, &field]);
    }
    (text, true)
}

fn field(bytes: &mut &[u8], depth: usize) -> Option<String> {
    let key = u32::try_from(varint(bytes)?).ok().filter(|it| it >> 3 > 0)?;
    let is_plausible = |float: f64| (1e-6..1e12).contains(&float.abs());
    let value = match key & 7 {
        0 => varint(bytes)?.cast_signed().to_string(),
        1 => match bytes.try_get_f64_le().ok()? {
            float if is_plausible(float) => float.to_string(),
            other => other.to_bits().to_string(),
        },
        2 => varint(bytes).and_then(|length| take(bytes, length)).map(|it| nested(it, depth))?,
        5 => match bytes.try_get_f32_le().ok()? {
            float if is_plausible(float.into()) => float.to_string(),
            other => other.to_bits().to_string(),
        },
        _ => return None,
    };
    Some(format!("{}: {value}", key >> 3))
}

fn nested(bytes: &[u8], depth: usize) -> String {
    let text = str::from_utf8(bytes).ok();
    if text.is_none_or(|it| it.contains(char::is_control))
        && depth < DEPTH_MAX
        && let (fields, true) = fields(bytes, depth + 1)
    {
        format!("{{{fields}}}")
    } else if text.is_some_and(is_printable) {
        format!("\"{}\"", text_of(bytes))
    } else {
        format!("({} bytes)", bytes.len())
    }
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(10).position(|it| it & 0x80 == 0)?;
    let groups = bytes.split_off(..=last)?.iter().rev();
    Some(groups.fold(0, |number, it| number << 7 | u64::from(it & 0x7f)))
}
