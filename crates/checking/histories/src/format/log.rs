//! Reads Jepsen's log, as in the test data of Porcupine:
//! `INFO  jepsen.util - 0  :invoke  :read  nil`.
//!
//! An event consists of the process number, the type, the function and the value, with blanks
//! between them. Text before the number is ignored, and so are lines without an event. After
//! `:fail` or `:info`, the rest of the line is the error; without one, a keyword in place of the
//! value (`:timed-out`) is.

use std::io::Read;

use splitbrain_core::ProcessId;

use super::NO_HISTORY;
use super::values::Values;
use crate::record::{Event, Kind, Who};
use crate::{FileError, Value};

/// The maximum number of bytes before the first event. No test writes that much before it starts.
const PREAMBLE_MAX: u64 = 64 << 20;

/// Two words with which Jepsen announces the start or the end of a run.
const ANNOUNCEMENTS: [(&[u8], &[u8]); 3] =
    [(b"Running", b"test:"), (b"Relative", b"time"), (b"Run", b"complete,")];

impl<R: Read> Values<R> {
    /// Returns the first event. A file without one is not a log.
    pub(super) fn first_log_event(&mut self) -> Result<Event, FileError> {
        self.log_event_before(PREAMBLE_MAX)?.ok_or_else(|| FileError {
            line: 1,
            column: Some(1),
            why: NO_HISTORY.into(),
        })
    }

    /// Returns the next event, or `None` at the end.
    pub(super) fn log_event(&mut self) -> Result<Option<Event>, FileError> {
        self.log_event_before(u64::MAX)
    }

    /// Returns the next event, or `None` if no event begins before this position in the file.
    fn log_event_before(&mut self, limit: u64) -> Result<Option<Event>, FileError> {
        let mut is_announced = false;
        while self.source.position() < limit {
            self.source.begin_operation();
            let line = self.source.line();
            let head = self.log_head(&mut is_announced);
            let event = match head {
                Some((process, kind)) => {
                    Some(Event { is_announced, ..self.log_rest(process, kind, line)? })
                }
                None => None,
            };
            self.source.token(|byte| byte != b'\n');
            match self.source.peek() {
                Some(_) => self.source.pass_line_end(),
                None if event.is_none() => return self.source.failure().map_or(Ok(None), Err),
                None => (),
            }
            if event.is_some() {
                return Ok(event);
            }
        }
        Ok(None)
    }

    /// Skips words up to a process and a type. Returns `None` if the line has no such pair. Notes
    /// whether they announce the start or the end of a run.
    fn log_head(&mut self, is_announced: &mut bool) -> Option<(Who, Kind)> {
        let (mut process, mut announcing) = (None, None);
        loop {
            self.blanks();
            let word = self.source.token(|byte| byte > b' ');
            let word = self.source.bytes(word);
            if word.is_empty() {
                return None;
            }
            *is_announced |= announcing == Some(word);
            announcing = ANNOUNCEMENTS.iter().find(|it| it.0 == word).map(|it| it.1);
            let kind = word.strip_prefix(b":").and_then(Kind::named);
            if let (Some(process), Some(kind)) = (process, kind) {
                return Some((process, kind));
            }
            process = match std::str::from_utf8(word) {
                Ok(":nemesis") => Some(Who::Nemesis),
                Ok(word) => word.parse().ok().map(|number| Who::Process(ProcessId(number))),
                Err(_) => None,
            };
        }
    }

    fn log_rest(&mut self, process: Who, kind: Kind, line: u64) -> Result<Event, FileError> {
        self.blanks();
        let function = match self.source.peek() {
            Some(b':') => Some(self.edn_name()?),
            _ => {
                return Err(self
                    .source
                    .error("expected a function such as :read after the event type"));
            }
        };
        let mut value = self.log_value(process)?;
        let mut error = Value::Nil;
        if matches!(kind, Kind::Fail | Kind::Info) && process != Who::Nemesis {
            let rest = self.source.token(|byte| byte != b'\n');
            error = error_in(String::from_utf8_lossy(self.source.bytes(rest)).trim());
            if error.is_nil() && matches!(value, Value::Keyword(_)) {
                error = std::mem::take(&mut value);
            }
        }
        Ok(Event {
            extras: Vec::new(),
            is_json: false,
            kind,
            process,
            node: None,
            function,
            key: None,
            value,
            error,
            at_ns: None,
            index: None,
            last: false,
            is_announced: false,
            line,
        })
    }

    /// Reads the value from the rest of the line. For the nemesis, the rest is ignored, because it
    /// may be anything.
    fn log_value(&mut self, process: Who) -> Result<Value, FileError> {
        self.blanks();
        match self.source.peek() {
            None | Some(b'\n') => Ok(Value::Nil),
            Some(_) if process == Who::Nemesis => Ok(Value::Nil),
            Some(_) => self.value(),
        }
    }

    fn blanks(&mut self) {
        while let Some(byte) = self.source.peek()
            && byte <= b' '
            && byte != b'\n'
        {
            self.source.pass();
        }
    }
}

/// The error at the end of a line. Jepsen prints its texts without quotes, so it may not be EDN:
/// `[:key-does-not-exist no such key]`.
fn error_in(text: &str) -> Value {
    let inner = text.strip_prefix('[').map(|inner| inner.strip_suffix(']').unwrap_or(inner));
    let (head, rest) = inner.unwrap_or(text).split_once(' ').unwrap_or((text, ""));
    let has_words = |value: &Value| {
        value.list().is_some_and(|items| items.iter().any(|it| matches!(it, Value::Symbol(_))))
    };
    match (Value::parse(text), Value::parse(head)) {
        _ if text.is_empty() => Value::Nil,
        (Ok(error), _) if !has_words(&error) => error,
        (_, Ok(name @ (Value::Keyword(_) | Value::Int(_)))) => Value::from([name, rest.into()]),
        _ => Value::text(text),
    }
}
