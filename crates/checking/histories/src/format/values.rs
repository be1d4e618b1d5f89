//! Reads values from bytes: the common part of EDN and JSON.

use std::io::Read;
use std::ops::Range;

use super::source::Source;
use crate::spec::Text;
use crate::{FileError, Value};

/// The maximum depth of nested lists. No real history exceeds it, and each level uses stack memory.
pub(super) const DEPTH_MAX: u32 = 100;

/// The notation of the values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Notation {
    Edn,
    Json,
}

/// Reads values.
#[derive(Debug)]
pub(super) struct Values<R> {
    pub(super) source: Source<R>,
    pub(super) notation: Notation,
    /// The items of the lists that are being read. Those of the innermost list are last.
    pub(super) stack: Vec<Value>,
    /// The contents of a text with escapes that is being read.
    scratch: Vec<u8>,
    /// The size in bytes of the values that were read since this counter was last reset.
    pub(super) bytes: u64,
}

impl<R: Read> Values<R> {
    pub(super) fn new(source: Source<R>, notation: Notation) -> Self {
        Self { source, notation, stack: Vec::new(), scratch: Vec::new(), bytes: 0 }
    }

    /// Reads one value.
    pub(super) fn value(&mut self) -> Result<Value, FileError> {
        self.nested(0)
    }

    /// Reads one value that is nested in `depth` others.
    pub(super) fn nested(&mut self, depth: u32) -> Result<Value, FileError> {
        if depth > DEPTH_MAX {
            return Err(self.source.error(format!("values are nested more than {DEPTH_MAX} deep")));
        }
        self.bytes += size_of::<Value>() as u64;
        match self.notation {
            Notation::Edn => self.edn(depth),
            Notation::Json => self.json(depth),
        }
    }

    /// Skips everything between values.
    #[inline]
    pub(super) fn space(&mut self) -> Result<(), FileError> {
        match self.notation {
            Notation::Edn => self.edn_space(0),
            Notation::Json => {
                self.json_space();
                Ok(())
            }
        }
    }

    /// Returns the text of a token.
    pub(super) fn text(&mut self, token: Range<usize>) -> Result<Text, FileError> {
        self.counted(made(self.source.bytes(token)))
    }

    /// Counts the bytes of a text, or turns the reason why it is invalid into an error.
    fn counted(&mut self, text: Result<Text, String>) -> Result<Text, FileError> {
        if let Ok(text) = &text
            && text.is_heap_allocated()
        {
            self.bytes += text.len() as u64;
        }
        text.map_err(|why| self.source.error(why))
    }

    /// Reads a text after its opening quote.
    pub(super) fn quoted(&mut self) -> Result<Text, FileError> {
        let (line, column) = (self.source.line(), self.source.column());
        let token = self.source.token(|byte| byte >= b' ' && byte != b'"' && byte != b'\\');
        if self.source.peek() == Some(b'"') {
            let text = self.text(token);
            self.source.pass();
            return text;
        }
        self.scratch.clear();
        self.scratch.extend_from_slice(self.source.bytes(token));
        loop {
            match self.source.peek() {
                None => {
                    let what = "unterminated string";
                    return Err(self.source.error_at(line, column.saturating_sub(1), what));
                }
                Some(b'"') => break,
                Some(b'\\') => self.escape()?,
                Some(b'\n') if self.notation == Notation::Edn => {
                    self.scratch.push(b'\n');
                    self.source.pass_line_end();
                }
                Some(byte) if byte < b' ' && self.notation == Notation::Json => {
                    return Err(self.source.error("control character in a string"));
                }
                Some(byte) => {
                    self.scratch.push(byte);
                    self.source.pass();
                }
            }
            let token = self.source.token(|byte| byte >= b' ' && byte != b'"' && byte != b'\\');
            self.scratch.extend_from_slice(self.source.bytes(token));
        }
        self.source.pass();
        self.counted(made(&self.scratch))
    }

    fn escape(&mut self) -> Result<(), FileError> {
        self.source.pass();
        let byte = match self.source.peek() {
            Some(b'n') => b'\n',
            Some(b't') => b'\t',
            Some(b'r') => b'\r',
            Some(b'b') => 8,
            Some(b'f') => 12,
            Some(byte @ (b'"' | b'\\' | b'/')) => byte,
            Some(b'u') => return self.unicode(),
            _ => return Err(self.source.error("invalid escape in a string")),
        };
        self.source.pass();
        self.scratch.push(byte);
        Ok(())
    }

    /// Reads `\uXXXX`, or a pair of them that forms one character.
    fn unicode(&mut self) -> Result<(), FileError> {
        let mut code = self.four_digits()?;
        if (0xD800..0xDC00).contains(&code) && self.source.take(b'\\') {
            if self.source.peek() != Some(b'u') {
                return Err(self.source.error("unpaired surrogate: expected a second \\u escape"));
            }
            let low = self.four_digits()?;
            code = 0x10000 + ((code - 0xD800) << 10) + (low.wrapping_sub(0xDC00) & 0x3FF);
        }
        let Some(c) = char::from_u32(code) else {
            return Err(self.source.error("unpaired surrogate: its other \\u escape is missing"));
        };
        let mut bytes = [0; 4];
        self.scratch.extend_from_slice(c.encode_utf8(&mut bytes).as_bytes());
        Ok(())
    }

    fn four_digits(&mut self) -> Result<u32, FileError> {
        self.source.pass();
        let mut code = 0;
        for _ in 0..4 {
            let digit = self.source.peek().and_then(|byte| char::from(byte).to_digit(16));
            let Some(digit) = digit else {
                return Err(self.source.error("expected four hexadecimal digits after \\u"));
            };
            code = code * 16 + digit;
            self.source.pass();
        }
        Ok(code)
    }

    /// Reads small numbers that are followed by this separator, and puts them on the stack. Most
    /// long lists consist of such numbers. Returns whether there were any.
    pub(super) fn small_ints(&mut self, separator: u8) -> bool {
        let before = self.stack.len();
        while let Some(number) = self.source.small_int(separator) {
            self.stack.push(Value::Int(number));
            // Some tools write a space after a comma.
            if separator == b',' {
                self.source.take(b' ');
            }
        }
        let count = self.stack.len() - before;
        self.bytes += (count * size_of::<Value>()) as u64;
        count > 0
    }

    /// Removes and returns all items of the stack after the first `start`.
    pub(super) fn unstack(&mut self, start: usize) -> Vec<Value> {
        self.stack.split_off(start)
    }

    /// Like [`Self::unstack`], but returns pairs.
    pub(super) fn unstack_pairs(&mut self, start: usize) -> Vec<(Value, Value)> {
        let mut items = self.stack.drain(start..);
        let mut pairs = Vec::with_capacity(items.len() / 2);
        while let (Some(key), Some(value)) = (items.next(), items.next()) {
            pairs.push((key, value));
        }
        pairs
    }
}

/// Returns the number if the token is an integer with so few digits that it certainly fits into 64
/// bits.
pub(super) fn small_int(token: &[u8]) -> Option<i64> {
    let (negative, digits) = match token {
        [b'-', digits @ ..] => (true, digits),
        digits => (false, digits),
    };
    if digits.is_empty() || digits.len() > 18 || digits[0] == b'0' && digits.len() > 1 {
        return None;
    }
    let mut number = 0;
    for digit in digits {
        if !digit.is_ascii_digit() {
            return None;
        }
        number = number * 10 + i64::from(digit - b'0');
    }
    Some(if negative { -number } else { number })
}

/// Converts a text to a number. An integer has the same value in every notation: databases and
/// other languages write 7 as `7.0`, `7N` or `+7`. Any other number keeps its text.
pub(super) fn number(text: Text) -> Value {
    let (sign, rest) = match text.as_bytes().first() {
        Some(b'-') => ("-", &text[1..]),
        Some(b'+') => ("", &text[1..]),
        _ => ("", &text[..]),
    };
    let rest = rest.strip_suffix(['N', 'M']).unwrap_or(rest);
    let (whole, fraction) = rest.split_once('.').unwrap_or((rest, "0"));
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    // In Clojure, a number with a leading 0 is octal.
    let is_plain = digits(whole) && (whole == "0" || !whole.starts_with('0'));
    if !is_plain || fraction.bytes().any(|byte| byte != b'0') {
        return Value::Number(text);
    }
    let whole = format!("{sign}{whole}");
    whole.parse().map_or_else(|_| Value::Number(whole.into()), Value::Int)
}

/// Converts the bytes to a text.
fn made(bytes: &[u8]) -> Result<Text, String> {
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(text.into()),
        Err(why) => {
            let byte = bytes.get(why.valid_up_to()).copied().unwrap_or_default();
            Err(format!("the byte {byte:#04x} is not UTF-8: convert the file to UTF-8 first"))
        }
    }
}
