//! Reads bytes one by one from any source, within limits, and counts lines and columns.

use std::io::{self, Read};
use std::ops::Range;

use splitbrain_text_file::{Reader, reader};

use super::Limits;
use crate::FileError;

/// The number of bytes that are read at once.
const CHUNK: usize = 64 << 10;

/// A file that is being read.
///
/// The bytes that were read but not yet processed are in `buffer[at..end]`. All bytes of a token
/// stay in the buffer until the token is complete, even if it spans several chunks.
#[derive(Debug)]
pub(super) struct Source<R> {
    from: Reader<R>,
    buffer: Vec<u8>,
    at: usize,
    end: usize,
    /// The position in the file of the buffer's first byte.
    base: u64,
    /// The number of the current line, from 1, and its position in the file.
    line: u64,
    line_start: u64,
    /// The buffer index of the first byte of the current token.
    token: Option<usize>,
    /// The position in the file where the current operation began.
    operation: u64,
    limits: Limits,
    ended: bool,
    /// The reason why there are no more bytes, unless it is the end of the file.
    failed: Option<String>,
}

impl<R: Read> Source<R> {
    pub(super) fn new(from: R, limits: Limits) -> Self {
        Self {
            from: reader(from),
            buffer: vec![0; CHUNK],
            at: 0,
            end: 0,
            base: 0,
            line: 1,
            line_start: 0,
            token: None,
            operation: 0,
            limits,
            ended: false,
            failed: None,
        }
    }

    /// Returns the next byte without consuming it, or `None` at the end.
    #[inline]
    pub(super) fn peek(&mut self) -> Option<u8> {
        if self.at < self.end || self.more() { Some(self.buffer[self.at]) } else { None }
    }

    /// Consumes the byte that was peeked. It must not be a line end.
    #[inline]
    pub(super) const fn pass(&mut self) {
        self.at += 1;
    }

    /// Consumes a line end.
    #[inline]
    pub(super) const fn pass_line_end(&mut self) {
        self.at += 1;
        self.line += 1;
        self.line_start = self.position();
    }

    /// Consumes the next byte if it equals `byte`.
    #[inline]
    pub(super) fn take(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        if is_next {
            self.pass();
        }
        is_next
    }

    /// Reads a number with few digits and the separator after it. Reads nothing and returns `None`
    /// if something else comes next, or if the number is not completely in the buffer.
    #[inline]
    pub(super) fn small_int(&mut self, separator: u8) -> Option<i64> {
        const DIGITS: usize = 18;
        let rest = &self.buffer[self.at..self.end];
        let mut number = 0;
        for (length, byte) in rest.iter().take(DIGITS + 1).enumerate() {
            if byte.is_ascii_digit() && length < DIGITS {
                number = number * 10 + i64::from(byte - b'0');
            } else if *byte == separator && (length == 1 || length > 1 && rest[0] != b'0') {
                self.at += length + 1;
                return Some(number);
            } else {
                return None;
            }
        }
        None
    }

    /// Reads a token: all bytes for which `wanted` returns true. None of them may be a line end.
    #[inline]
    pub(super) fn token(&mut self, wanted: impl Fn(u8) -> bool) -> Range<usize> {
        self.token = Some(self.at);
        loop {
            let rest = &self.buffer[self.at..self.end];
            if let Some(length) = rest.iter().position(|byte| !wanted(*byte)) {
                self.at += length;
                break;
            }
            self.at = self.end;
            if !self.more() {
                break;
            }
        }
        let start = self.token.take().unwrap_or(self.at);
        start..self.at
    }

    /// The bytes of a token. They are valid until the next byte is read.
    pub(super) fn bytes(&self, token: Range<usize>) -> &[u8] {
        &self.buffer[token]
    }

    /// Puts the token back, so that it is read again. No byte may have been read since.
    pub(super) const fn put_back(&mut self, token: Range<usize>) {
        self.at = token.start;
    }

    /// Returns the next `count` bytes without consuming them. There are fewer only at the end.
    pub(super) fn front(&mut self, count: usize) -> &[u8] {
        while self.end - self.at < count && self.more() {}
        &self.buffer[self.at..self.end.min(self.at + count)]
    }

    /// The position of the next byte in the file.
    pub(super) const fn position(&self) -> u64 {
        self.base + self.at as u64
    }

    pub(super) const fn line(&self) -> u64 {
        self.line
    }

    /// The column of the next byte, from 1.
    pub(super) const fn column(&self) -> u64 {
        self.position() - self.line_start + 1
    }

    /// Marks the beginning of an operation, to limit its length.
    pub(super) const fn begin_operation(&mut self) {
        self.operation = self.position();
    }

    /// Reads more bytes. Returns whether there are any.
    #[cold]
    fn more(&mut self) -> bool {
        if self.ended {
            return false;
        }
        let keep = self.token.unwrap_or(self.at);
        self.buffer.copy_within(keep..self.end, 0);
        self.base += keep as u64;
        self.at -= keep;
        self.end -= keep;
        self.token = self.token.map(|_| 0);
        if self.position().saturating_sub(self.operation) > self.limits.line_bytes {
            return self
                .stop(format!("the operation is longer than {} bytes", self.limits.line_bytes));
        }
        if self.base + self.end as u64 >= self.limits.file_bytes {
            return self.stop(format!("the file is longer than {} bytes", self.limits.file_bytes));
        }
        if self.end + CHUNK > self.buffer.len() {
            self.buffer.resize((self.end + CHUNK).next_power_of_two(), 0);
        }
        let before = self.end;
        while self.end < self.buffer.len() && !self.ended {
            match self.from.read(&mut self.buffer[self.end..]) {
                Ok(0) => self.ended = true,
                Ok(count) => self.end += count,
                Err(why) if why.kind() == io::ErrorKind::Interrupted => (),
                Err(why) => {
                    self.stop(format!("failed to read the file: {why}"));
                }
            }
        }
        self.end > before
    }

    fn stop(&mut self, why: String) -> bool {
        self.ended = true;
        self.failed = Some(why);
        false
    }

    /// Returns an error at the next byte.
    pub(super) fn error(&self, why: impl Into<String>) -> FileError {
        self.error_at(self.line, self.column(), why)
    }

    /// Returns an error in this line and column. If reading failed, returns that error instead.
    pub(super) fn error_at(&self, line: u64, column: u64, why: impl Into<String>) -> FileError {
        self.failure().unwrap_or_else(|| FileError { line, column: Some(column), why: why.into() })
    }

    /// Returns the error because of which there are no more bytes; `None` at the end of the file.
    pub(super) fn failure(&self) -> Option<FileError> {
        let why = self.failed.clone()?;
        Some(FileError { line: self.line, column: Some(self.column()), why })
    }
}
