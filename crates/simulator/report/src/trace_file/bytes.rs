//! Numbers, texts and checksums in trace files.

/// The largest number in a file: the largest integer that JavaScript represents exactly.
pub(super) const VALUE_MAX: u64 = (1 << 53) - 1;

/// Appends a number, seven bits per byte. A number above [`VALUE_MAX`] is written as `VALUE_MAX`.
pub(super) fn put(out: &mut Vec<u8>, value: u64) {
    let mut rest = value.min(VALUE_MAX);
    while rest >= 0x80 {
        out.push(rest.to_le_bytes()[0] | 0x80);
        rest >>= 7;
    }
    out.push(rest.to_le_bytes()[0]);
}

/// Appends a text with its length.
pub(super) fn put_text(out: &mut Vec<u8>, text: &str) {
    put(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

/// Bytes that are read from their beginning. Each method returns `None` if they are malformed.
pub(super) struct Input<'a> {
    rest: &'a [u8],
}

impl<'a> Input<'a> {
    pub(super) const fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    /// The next byte.
    pub(super) fn byte(&mut self) -> Option<u8> {
        let (first, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(*first)
    }

    /// A number of at most [`VALUE_MAX`].
    #[inline]
    pub(super) fn value(&mut self) -> Option<u64> {
        let mut value = 0;
        for (at, byte) in self.rest.iter().take(8).enumerate() {
            value |= u64::from(byte & 0x7f) << (7 * at);
            if byte & 0x80 == 0 {
                self.rest = &self.rest[at + 1..];
                return (value <= VALUE_MAX).then_some(value);
            }
        }
        None
    }

    /// A number of at most 32 bits.
    #[inline]
    pub(super) fn number(&mut self) -> Option<u32> {
        u32::try_from(self.value()?).ok()
    }

    /// A number of at most 16 bits.
    #[inline]
    pub(super) fn small(&mut self) -> Option<u16> {
        u16::try_from(self.value()?).ok()
    }

    pub(super) fn text(&mut self) -> Option<&'a str> {
        let length = usize::try_from(self.value()?).ok()?;
        let (text, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        str::from_utf8(text).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_take_few_bytes_and_end() {
        for (value, length) in [(0, 1), (127, 1), (128, 2), (1 << 21, 4), (VALUE_MAX, 8)] {
            let mut out = Vec::new();
            put(&mut out, value);
            assert_eq!(out.len(), length, "{value}");
            assert_eq!(Input::new(&out).value(), Some(value));
            assert_eq!(Input::new(&out[..length - 1]).value(), None, "{value}, cut short");
        }
        assert_eq!(Input::new(&[0xff; 9]).value(), None, "it never ends");
        assert_eq!(Input::new(&[5, b'a']).text(), None, "it is too short");
    }
}
