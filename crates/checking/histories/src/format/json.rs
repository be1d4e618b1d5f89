//! Reads values in JSON (RFC 8259).

use std::io::Read;

use super::values::{Values, number, small_int};
use crate::{FileError, Value};

impl<R: Read> Values<R> {
    pub(super) fn json_space(&mut self) {
        while let Some(byte) = self.source.peek() {
            match byte {
                b' ' | b'\t' | b'\r' => self.source.pass(),
                b'\n' => self.source.pass_line_end(),
                _ => break,
            }
        }
    }

    pub(super) fn json(&mut self, depth: u32) -> Result<Value, FileError> {
        self.json_space();
        match self.source.peek() {
            None => Err(self.source.error("expected a value, but the file ends here")),
            Some(b'[') => self.json_list(depth),
            Some(b'{') => self.json_map(depth),
            Some(b'"') => {
                self.source.pass();
                Ok(Value::Text(self.quoted()?))
            }
            Some(_) => self.json_word(),
        }
    }

    fn json_list(&mut self, depth: u32) -> Result<Value, FileError> {
        let (line, column) = (self.source.line(), self.source.column());
        self.source.pass();
        let start = self.stack.len();
        self.json_space();
        if self.source.take(b']') {
            return Ok(Value::List(Vec::new()));
        }
        loop {
            self.small_ints(b',');
            let item = self.nested(depth + 1)?;
            self.stack.push(item);
            if !self.json_next(b']', line, column)? {
                return Ok(Value::List(self.unstack(start)));
            }
        }
    }

    fn json_map(&mut self, depth: u32) -> Result<Value, FileError> {
        let (line, column) = (self.source.line(), self.source.column());
        self.source.pass();
        let start = self.stack.len();
        self.json_space();
        if self.source.take(b'}') {
            return Ok(Value::Map(Vec::new()));
        }
        loop {
            self.json_space();
            if !self.source.take(b'"') {
                return Err(self.source.error("expected a field name in quotes"));
            }
            let name = self.quoted()?;
            self.json_colon()?;
            let value = self.nested(depth + 1)?;
            self.stack.push(Value::Text(name));
            self.stack.push(value);
            if !self.json_next(b'}', line, column)? {
                return Ok(Value::Map(self.unstack_pairs(start)));
            }
        }
    }

    pub(super) fn json_colon(&mut self) -> Result<(), FileError> {
        self.json_space();
        if self.source.take(b':') {
            return Ok(());
        }
        Err(self.source.error("expected ':' between the field name and its value"))
    }

    /// Reads a comma, or the closing bracket of the list or map that began in this line and column.
    /// Returns whether another item must follow.
    pub(super) fn json_next(
        &mut self,
        close: u8,
        line: u64,
        column: u64,
    ) -> Result<bool, FileError> {
        self.json_space();
        match self.source.peek() {
            Some(b',') => {
                self.source.pass();
                Ok(true)
            }
            Some(byte) if byte == close => {
                self.source.pass();
                Ok(false)
            }
            None => {
                let what = "unclosed delimiter: the file may be truncated";
                Err(self.source.error_at(line, column, what))
            }
            Some(_) => {
                let close = char::from(close);
                Err(self.source.error(format!("expected ',' or '{close}'")))
            }
        }
    }

    /// A number, `null`, `true` or `false`.
    fn json_word(&mut self) -> Result<Value, FileError> {
        let (line, column) = (self.source.line(), self.source.column());
        let in_word = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.');
        let token = self.source.token(in_word);
        let bytes = self.source.bytes(token.clone());
        if let Some(number) = small_int(bytes) {
            return Ok(Value::Int(number));
        }
        Ok(match bytes {
            b"null" => Value::Nil,
            b"true" => Value::Bool(true),
            b"false" => Value::Bool(false),
            token_text if is_json_number(token_text) => number(self.text(token)?),
            _ => return Err(self.source.error_at(line, column, "this is not a JSON value")),
        })
    }
}

/// Whether the token is a valid JSON number.
pub(super) fn is_json_number(token: &[u8]) -> bool {
    let digits = |rest: &[u8]| rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let rest = token.strip_prefix(b"-").unwrap_or(token);
    let whole = digits(rest);
    if whole == 0 || rest[0] == b'0' && whole > 1 {
        return false;
    }
    let mut rest = &rest[whole..];
    if let Some(fraction) = rest.strip_prefix(b".") {
        let length = digits(fraction);
        if length == 0 {
            return false;
        }
        rest = &fraction[length..];
    }
    if let [b'e' | b'E', power @ ..] = rest {
        let power = power.strip_prefix(b"+").or(power.strip_prefix(b"-")).unwrap_or(power);
        let length = digits(power);
        return length > 0 && length == power.len();
    }
    rest.is_empty()
}
