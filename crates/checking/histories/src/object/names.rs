//! Numbers for values and keys, and operations in words.

use std::fmt::Write as _;

use splitbrain_core::{End, ErrorCode, ProcessId};

use crate::Value;
use crate::format::failure_of;
use crate::record::Record;
use crate::table::Numbers;

/// An operation in the form that an object needs, without its key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call<'a> {
    pub(super) process: ProcessId,
    pub(super) key: Option<&'a Value>,
    pub(super) function: &'a str,
    pub(super) asked: &'a Value,
    pub(super) answered: &'a Value,
    pub(super) end: End,
    error: &'a Value,
}

impl<'a> Call<'a> {
    /// Returns the key of the operation, if the history has independent keys, and the operation
    /// without its key.
    pub(super) fn new(record: &'a Record, keyed: bool) -> (Option<&'a Value>, Self) {
        let (key, asked, answered) = record.key_and_values(keyed);
        let (function, error) = (&*record.function, &record.error);
        (
            key,
            Self {
                process: record.process,
                key,
                function,
                asked,
                answered,
                end: record.end,
                error,
            },
        )
    }

    /// Whether it failed with this code.
    pub(super) fn failed_with(&self, code: ErrorCode) -> bool {
        self.end == End::Failed && !self.error.is_nil() && failure_of(self.error).0 == code
    }

    /// The two values of the request.
    pub(super) fn two(&self) -> Result<[&'a Value; 2], String> {
        match self.asked.list() {
            Some([a, b]) => Ok([a, b]),
            _ => Err(format!("{} takes a list of two values, not {}", self.function, self.asked)),
        }
    }

    /// Returns an error: the object lacks this function, and has the functions in `has`.
    pub(super) fn unknown<T>(&self, has: &str) -> Result<T, String> {
        let name = self.function.escape_debug();
        Err(format!(
            "unknown function \"{name}\"; the functions are {has}. Ignore it with --skip {name}, \
             or map it with --rename {name}=FUNCTION"
        ))
    }
}

/// The numbers of values and keys.
#[derive(Default)]
pub(super) struct Names {
    values: Numbers<Value>,
    keys: Numbers<Value>,
    /// Whether all values are numbers, and whether all keys are. Such values or keys keep their own
    /// numbers.
    plain: [bool; 2],
}

impl Names {
    /// Creates the table. If all values, including `initial`, are numbers, they keep these numbers.
    /// The same holds for keys.
    pub(super) fn of_numbers(records: &[Record], initial: &Value, keyed: bool) -> Self {
        let number = |value: &Value| matches!(value, Value::Nil | Value::Int(0..));
        let numbers = |value: &Value| match value.list() {
            Some(items) => items.iter().all(number),
            None => number(value),
        };
        let mut plain = [number(initial), true];
        for record in records {
            let (key, asked, answered) = record.key_and_values(keyed);
            plain[0] &= numbers(asked) && numbers(answered);
            plain[1] &= key.is_none_or(number);
        }
        Self { plain, ..Self::default() }
    }

    pub(super) fn value(&mut self, value: &Value) -> u64 {
        number(&mut self.values, value, self.plain[0])
    }

    pub(super) fn key(&mut self, key: &Value) -> u64 {
        number(&mut self.keys, key, self.plain[1])
    }

    /// Returns the value with this number.
    pub(super) fn value_of(&self, number: u64) -> Option<Value> {
        named(&self.values, number, self.plain[0])
    }

    /// Returns the key with this number.
    pub(super) fn key_of(&self, number: u64) -> Option<Value> {
        named(&self.keys, number, self.plain[1])
    }
}

/// The number for nil if values keep their own numbers. No history has a value this large.
const NIL: u64 = u64::MAX;

fn number(numbers: &mut Numbers<Value>, value: &Value, plain: bool) -> u64 {
    match value {
        Value::Int(number) if plain => u64::try_from(*number).unwrap_or_default(),
        Value::Nil if plain => NIL,
        Value::Set(_) | Value::Map(_) | Value::List(_) | Value::Tagged(..) => {
            u64::from(numbers.number(&value.clone().canonical()))
        }
        value => u64::from(numbers.number(value)),
    }
}

fn named(numbers: &Numbers<Value>, number: u64, plain: bool) -> Option<Value> {
    match number {
        NIL if plain => Some(Value::Nil),
        number if plain => i64::try_from(number).ok().map(Value::Int),
        number => numbers.values().get(usize::try_from(number).ok()?).cloned(),
    }
}

/// Describes the operation in a few characters: `read x → 7`, `cas [1 2]`.
pub(super) fn described(record: &Record) -> String {
    let done = if record.end == End::Ok { &record.answered } else { &record.asked };
    if let Some(ops) = done.list().filter(|_| &*record.function == "txn") {
        let is_answered = record.end == End::Ok;
        return ops.iter().map(|op| micro_op(op, is_answered)).collect::<Vec<_>>().join(", ");
    }
    let (text, answer) = asked_and_answered(record);
    if answer.is_empty() { text } else { format!("{text} → {answer}") }
}

/// `append 5 to x`, `read y [1 4]`, `write z 3`. Only a read with a response can have found
/// nothing.
pub(super) fn micro_op(op: &Value, is_answered: bool) -> String {
    let what = op.list().and_then(|words| words.first()).and_then(Value::name);
    match (what, op.list()) {
        (Some("append"), Some([_, key, value])) => format!("append {value} to {}", bare(key)),
        (Some("r" | "read"), Some([_, key, Value::Nil] | [_, key])) => {
            format!("read {}{}", bare(key), if is_answered { " nothing" } else { "" })
        }
        (Some("r" | "read"), Some([_, key, value])) => format!("read {} {value}", bare(key)),
        (Some("w" | "write"), Some([_, key, value])) => format!("write {} {value}", bare(key)),
        _ => op.to_string(),
    }
}

/// The key without the notation of its type, if it is a single word: `x` for `"x"` and `:x`.
fn bare(key: &Value) -> String {
    match key.name() {
        Some(name) if !name.is_empty() && name.chars().all(char::is_alphanumeric) => name.into(),
        _ => key.to_string(),
    }
}

/// Describes the request and the response in a few characters each. A response that only repeats
/// the request is empty.
pub(super) fn asked_and_answered(record: &Record) -> (String, String) {
    let mut text = record.function.to_string();
    if let Some(key) = &record.key {
        _ = write!(text, " {}", bare(key));
    }
    let asks = matches!(&*record.function, "read" | "get" | "dequeue" | "pop");
    // In Knossos, the request of a read already contains the result.
    let told_already = asks && record.asked == record.answered;
    if !record.asked.is_nil() && !told_already {
        _ = write!(text, " {}", record.asked);
    }
    let answer = match record.end {
        End::Ok if record.answered == record.asked && !asks && record.function != "incr" => {
            String::new()
        }
        End::Ok if record.answered.is_nil() && !asks => String::new(),
        End::Ok => record.answered.to_string(),
        End::Failed | End::Unknown => String::new(),
    };
    (text, answer)
}
