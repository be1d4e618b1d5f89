//! The ways in which a secret can be spelled on its way through a system.
//!
//! Encoders disagree about which characters they escape, and they are often nested, as with JSON
//! in a form. So instead of listing the spellings, this module undoes all escapes in both the text
//! and the secret. Base64 and hex have few spellings, and those are listed.

use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};

const NESTING_MAX: usize = 4;
/// The Base64 of a shorter secret would match other text.
const ENCODED_MIN: usize = 6;
const ENTITIES: [(&str, char); 5] =
    [("&amp;", '&'), ("&apos;", '\''), ("&gt;", '>'), ("&lt;", '<'), ("&quot;", '"')];

/// A text without its URL, JSON, HTML and SQL escapes, and with single spaces for `+` and any
/// whitespace.
pub(super) struct Unescaped {
    pub(super) text: String,
    /// For each byte, and for the end, its position in the original.
    offsets: Vec<usize>,
}

impl Unescaped {
    /// Returns `None` if the text has nothing to undo.
    pub(super) fn of(text: &str) -> Option<Self> {
        let mut result = Self::one_level(text)?;
        for _ in 1..NESTING_MAX {
            let Some(mut inner) = Self::one_level(&result.text) else { break };
            for offset in &mut inner.offsets {
                *offset = result.offsets[*offset];
            }
            result = inner;
        }
        Some(result)
    }

    pub(super) fn original(&self, range: &Range<usize>) -> Range<usize> {
        self.offsets[range.start]..self.offsets[range.end]
    }

    fn one_level(original: &str) -> Option<Self> {
        let is_special =
            |pair: &[u8]| b"%\\&+\t\n\r".contains(&pair[0]) || pair == b"  " || pair == b"''";
        if !original.as_bytes().windows(2).any(is_special) && !original.ends_with('+') {
            return None;
        }
        let mut result = Self { text: String::new(), offsets: Vec::new() };
        let mut at = 0;
        while let Some(next) = original[at..].chars().next() {
            let (letter, length) = unescape(&original[at..]).unwrap_or((next, next.len_utf8()));
            let is_dropped = letter == CUT_OFF || letter == ' ' && result.text.ends_with(' ');
            if !is_dropped {
                result.text.push(letter);
                result.offsets.resize(result.text.len(), at);
            }
            at += length;
        }
        result.offsets.push(at);
        (result.text != original).then_some(result)
    }
}

/// Stands for an escape that an ellipsis has cut in two.
const CUT_OFF: char = '\0';

/// The character that the escape at the start of a text stands for, and the escape's length.
fn unescape(text: &str) -> Option<(char, usize)> {
    match text.as_bytes() {
        [b'+' | b'\t' | b'\n' | b'\r', ..] => Some((' ', 1)),
        [b'\'', b'\'', ..] => Some(('\'', 2)),
        [b'%', ..] => percent(text).or_else(|| cut_off(text)).or_else(|| latin1(text)),
        [b'\\', ..] => backslash(text).or_else(|| cut_off(text)),
        [b'&', ..] => entity(text),
        _ => None,
    }
}

fn percent(text: &str) -> Option<(char, usize)> {
    let mut bytes = Vec::new();
    for start in [0, 3, 6, 9] {
        bytes.push(u8::try_from(hex(text.get(start..start + 3)?.strip_prefix('%')?)?).ok()?);
        if let Ok(decoded) = str::from_utf8(&bytes) {
            return Some((decoded.chars().next()?, start + 3));
        }
    }
    None
}

/// Older pages send their forms in Latin-1.
fn latin1(text: &str) -> Option<(char, usize)> {
    Some((char::from_u32(hex(text.get(1..3)?)?)?, 3))
}

fn backslash(text: &str) -> Option<(char, usize)> {
    match text.as_bytes()[1..] {
        [b'u', b'{', ..] => {
            let end = text.bytes().take(10).position(|byte| byte == b'}')?;
            Some((char::from_u32(hex(&text[3..end])?)?, end + 1))
        }
        [b'u', ..] => {
            let unit = |start: usize| u16::try_from(hex(text.get(start + 2..start + 6)?)?).ok();
            let letter = char::decode_utf16([unit(0)?, unit(6).unwrap_or(0)]).next()?.ok()?;
            Some((letter, 6 * letter.len_utf16()))
        }
        [b'x', ..] => Some((char::from_u32(hex(text.get(2..4)?)?)?, 4)),
        [b'n' | b'r' | b't', ..] => Some((' ', 2)),
        [escaped @ (b'\\' | b'"' | b'\'' | b'/' | b'$'), ..] => Some((escaped.into(), 2)),
        _ => None,
    }
}

fn entity(text: &str) -> Option<(char, usize)> {
    if let Some((name, letter)) = ENTITIES.iter().find(|(name, _)| text.starts_with(name)) {
        return Some((*letter, name.len()));
    }
    let end = text.bytes().take(10).position(|byte| byte == b';')?;
    let number = text[..end].strip_prefix("&#")?;
    let code = number.strip_prefix(['x', 'X']).map_or_else(|| number.parse().ok(), hex)?;
    Some((char::from_u32(code)?, end + 1))
}

fn cut_off(text: &str) -> Option<(char, usize)> {
    let is_part = |byte: &u8| byte.is_ascii_hexdigit() || b"%\\u".contains(byte);
    let length = text.bytes().take(12).take_while(is_part).count();
    let rest = &text[length..];
    (rest.starts_with('…') || rest.starts_with("...")).then_some((CUT_OFF, length))
}

fn hex(digits: &str) -> Option<u32> {
    u32::from_str_radix(digits, 16).ok().filter(|_| !digits.starts_with('+'))
}

/// The secret in hex, and the part of any Base64 text that depends on the secret alone.
pub(super) fn binary_spellings(secret: &str) -> Vec<String> {
    if secret.len() < ENCODED_MIN {
        return Vec::new();
    }
    let mut spellings = vec![hex::encode_upper(secret), hex::encode(secret)];
    // Base64 encodes three bytes at a time, so a secret can start at three different positions.
    for offset in 0..3 {
        let bytes = [&[0; 2][..offset], secret.as_bytes()].concat();
        let own_part = (offset * 4).div_ceil(3)..bytes.len() * 4 / 3;
        for alphabet in [STANDARD_NO_PAD, URL_SAFE_NO_PAD] {
            spellings.push(alphabet.encode(&bytes)[own_part.clone()].into());
        }
    }
    spellings
}
