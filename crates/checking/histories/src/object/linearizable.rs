//! Judges histories of objects that have a [`Spec`]. The function (`:f`) and the value of a
//! recorded operation show which call it made.
//!
//! PROBLEM     `:f :read, :value nil` may mean that the register was empty, or that the result is
//!             unknown.
//! RULES       If registers are empty at first, a read of nil found an empty register. If they have
//!             an initial value, a read of nil proves nothing, as in Knossos. A failed operation
//!             proves nothing, unless its error describes the contents of the object: 20
//!             (`key-does-not-exist`) or 22 (`precondition-failed`).
//! READ NEXT   names.rs; spec.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::key_name;
use splitbrain_core::{End, ErrorCode, OperationId, Time, Verdict, remark};

use super::Question;
use super::names::{Call, Names, asked_and_answered};
use super::transactions::wrongly_answered;
use crate::linearizability::{Asked, Entry, OperationText, Parts, Words, judge_parts};
use crate::record::{Record, independent};
use crate::spec::{
    Access, Counter, CounterCall, Lock, LockCall, Log, LogCall, MultiRegister, Mutex, MutexCall,
    Register, RegisterCall, Set, SetCall, Spec, Stack, StackCall,
};
use crate::{FileError, Value, memory};

/// The call that an operation makes, or `None` if the operation proves nothing.
pub(super) type Meant<C> = Result<Option<C>, String>;

/// Judges the history. If it has independent keys, each key is judged separately.
pub(super) fn judge<S: Spec>(
    question: &Question<'_>,
    mut names: Names,
    spec: &S,
    mut meaning: impl FnMut(&mut Names, Call<'_>) -> Meant<S::Call>,
) -> Result<Verdict, FileError> {
    let keyed = independent(question.records);
    let mut parts = Parts::default();
    for (at, record) in question.records.iter().enumerate() {
        let (key, call) = Call::new(record, keyed);
        let refuse = |why| FileError { line: record.invoked.line, column: None, why };
        let Some(call) = meaning(&mut names, call).map_err(refuse)? else { continue };
        let key = names.key(key.unwrap_or(&Value::Nil));
        let returned = (record.end != End::Unknown)
            .then(|| record.completed.map_or(u32::MAX, |moment| moment.order));
        parts.add(key, at, Entry { call, invoked: record.invoked.order, returned });
    }
    let words = OfRecords { records: question.records, names: &names, keyed };
    let mut verdict = judge_parts(spec, parts, &words, question.budget, Asked::Verdict);
    let records = question.records;
    if !records.is_empty() && records.iter().all(|record| record.end == End::Unknown) {
        verdict.undecided.push("no operation completed".into());
    } else if !records.iter().any(|record| record.end == End::Ok) {
        verdict.remarks.push((remark::WEAK.into(), "no operation succeeded".into()));
    }
    Ok(verdict)
}

/// The texts with which a verdict describes a history of records. The number of an entry is the
/// index of its record.
struct OfRecords<'a> {
    records: &'a [Record],
    names: &'a Names,
    keyed: bool,
}

impl Words for OfRecords<'_> {
    fn id(&self, entry: usize) -> OperationId {
        OperationId(u32::try_from(entry).unwrap_or(u32::MAX))
    }

    fn operation(&self, entry: usize) -> OperationText {
        let record = &self.records[entry];
        let (what, answer) = asked_and_answered(record);
        let at = |moment: Option<u64>| moment.map(Time::from_nanos);
        OperationText {
            what: format!("{}'s {what}", record.process),
            answer,
            invoked: at(record.invoked.at_ns),
            completed: at(record.completed.and_then(|moment| moment.at_ns)),
        }
    }

    fn value(&self, value: u64) -> String {
        self.names.value_of(value).map_or_else(String::new, |value| value.to_string())
    }

    fn key(&self, key: u64) -> String {
        self.names.key_of(key).map_or_else(String::new, |key| key.to_string())
    }

    fn holder(&self, holder: u64) -> String {
        let process = u32::try_from(holder).map(splitbrain_core::ProcessId);
        process.map_or_else(|_| String::new(), |process| process.to_string())
    }

    fn part(&self, part: u64) -> String {
        if self.keyed { format!("key {}", self.key(part)) } else { String::new() }
    }

    fn failed_write(&self, entry: usize, value: u64) -> Option<OperationId> {
        let key = Call::new(&self.records[entry], self.keyed).0;
        let value = self.names.value_of(value)?;
        let is_it = |record: &Record| {
            let (other, call) = Call::new(record, self.keyed);
            let written = match call.asked.list() {
                Some([_, to]) if call.function == "cas" => to,
                _ => call.asked,
            };
            record.end == End::Failed && other == key && *written == value
        };
        let at = self.records.iter().position(is_it)?;
        u32::try_from(at).ok().map(OperationId)
    }

    fn failed_text(&self, entry: usize, begins: &str) -> Option<OperationId> {
        let key = Call::new(&self.records[entry], self.keyed).0;
        let is_it = |record: &Record| {
            let (other, call) = Call::new(record, self.keyed);
            let written = match call.function {
                "put" | "write" | "append" => call.asked.name(),
                _ => None,
            };
            let begun = written.is_some_and(|text| !text.is_empty() && begins.starts_with(text));
            record.end == End::Failed && other == key && begun
        };
        let at = self.records.iter().position(is_it)?;
        u32::try_from(at).ok().map(OperationId)
    }
}

/// The texts with which the judges of a shared memory describe keys and values.
pub(super) struct OfRegisters {
    pub(super) names: Names,
    pub(super) initial: Option<u64>,
}

impl memory::Names for OfRegisters {
    fn key(&self, key: u64) -> String {
        match self.names.key_of(key).unwrap_or_default() {
            Value::Int(number @ 0..) => key_name(number.cast_unsigned()),
            key => key.to_string(),
        }
    }

    fn value(&self, value: u64) -> String {
        self.names.value_of(value).unwrap_or_default().to_string()
    }

    fn initial(&self) -> Option<u64> {
        self.initial
    }
}

/// The meaning of `nil` in a history of registers.
pub(super) struct Registers {
    /// Whether a register is empty at first.
    empty: bool,
    /// Whether an operation writes or replaces nil. Then nil is a value.
    nil: bool,
}

impl Registers {
    pub(super) fn of(question: &Question<'_>, keyed: bool) -> Self {
        let empty = question.initial.is_nil();
        let writes_nil = |record| {
            let call = Call::new(record, keyed).1;
            let cas = match call.asked.list() {
                // A `cas` from nil makes nil a value only if registers are empty at first.
                // Otherwise, a register can hold nil only if an operation writes it.
                Some([Value::Nil, _]) => empty,
                Some([_, Value::Nil]) => true,
                _ => false,
            };
            call.function == "write" && call.asked.is_nil() || call.function == "cas" && cas
        };
        Self { empty, nil: question.records.iter().any(writes_nil) }
    }

    /// Returns the contents of a register whose read shows `value`, or `None` if the read proves
    /// nothing.
    pub(super) fn held(&self, names: &mut Names, value: &Value) -> Option<Option<u64>> {
        match value {
            Value::Nil if self.nil => Some(Some(names.value(value))),
            Value::Nil => self.empty.then_some(None),
            value => Some(Some(names.value(value))),
        }
    }
}

/// Judges a register with compare-and-set.
pub(super) fn register(question: &Question<'_>) -> Result<Verdict, FileError> {
    let keyed = independent(question.records);
    let registers = Registers::of(question, keyed);
    let mut names = Names::of_numbers(question.records, question.initial, keyed);
    let initial = registers.held(&mut names, question.initial).flatten();
    judge(question, names, &Register { initial }, |names, call| {
        register_call(&registers, names, call)
    })
}

/// Returns the call that an operation makes to a register.
pub(super) fn register_call(
    registers: &Registers,
    names: &mut Names,
    call: Call<'_>,
) -> Meant<RegisterCall> {
    let nothing = registers.held(names, &Value::Nil).map(RegisterCall::Read);
    Ok(match (call.function, call.end) {
        ("read", _) if call.failed_with(ErrorCode::KEY_DOES_NOT_EXIST) => nothing,
        ("read", End::Ok) => registers.held(names, call.answered).map(RegisterCall::Read),
        ("read", _) | ("write", End::Failed) => None,
        ("write", _) => Some(RegisterCall::Write(names.value(call.asked))),
        ("cas", end) => {
            let [from, to] = call.two()?;
            let (from, to) = (names.value(from), names.value(to));
            match end {
                End::Ok | End::Unknown => Some(RegisterCall::Cas { from, to }),
                _ if call.failed_with(ErrorCode::KEY_DOES_NOT_EXIST) => nothing,
                _ if call.failed_with(ErrorCode::PRECONDITION_FAILED) => {
                    Some(RegisterCall::Refused(from))
                }
                End::Failed => None,
            }
        }
        _ => return call.unknown("read, write and cas"),
    })
}

/// Judges registers that are read and written together.
pub(super) fn multi_register(question: &Question<'_>) -> Result<Verdict, FileError> {
    let Some((records, mut verdict)) = wrongly_answered(question.records) else {
        return together(question);
    };
    verdict.merge(together(&Question { records: &records, ..*question })?);
    Ok(verdict)
}

fn together(question: &Question<'_>) -> Result<Verdict, FileError> {
    let mut names = Names::default();
    let registers = Registers { empty: question.initial.is_nil(), nil: false };
    let mut initial = BTreeMap::new();
    for record in question.records {
        for access in record.asked.list().unwrap_or_default() {
            let Some([_, key, ..]) = access.list() else { continue };
            let given = match question.initial {
                Value::Map(_) => key.name().and_then(|name| question.initial.field(name)),
                value => Some(value).filter(|value| !value.is_nil()),
            };
            if let Some(given) = given {
                initial.insert(names.key(key), names.value(given));
            }
        }
    }
    judge(question, names, &MultiRegister { initial }, |names, call| {
        if call.function != "txn" {
            return call.unknown("txn");
        }
        let (value, answered) = match call.end {
            End::Failed => return Ok(None),
            End::Ok if !call.answered.is_nil() => (call.answered, true),
            End::Ok | End::Unknown => (call.asked, false),
        };
        let wrong = || {
            let what = call.function;
            format!("{what} takes a list of [:read key value] and [:write key value], not {value}")
        };
        let mut accesses = Vec::new();
        for access in value.list().ok_or_else(wrong)? {
            let (what, key, value) = match access.list() {
                Some([what, key, value]) => (what.name(), names.key(key), value),
                Some([what, key]) => (what.name(), names.key(key), &Value::Nil),
                _ => return Err(wrong()),
            };
            match what {
                Some("read" | "r") if !answered => (),
                Some("read" | "r") => {
                    let held = registers.held(names, value);
                    accesses.extend(held.map(|value| Access::Read { key, value }));
                }
                Some("write" | "w") => {
                    accesses.push(Access::Write { key, value: names.value(value) });
                }
                _ => return Err(wrong()),
            }
        }
        Ok(Some(accesses).filter(|accesses| !accesses.is_empty()))
    })
}

/// Judges a set whose reads return all elements.
pub(super) fn set(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge(question, Names::default(), &Set, |names, call| {
        let answer = match call.answered {
            Value::Bool(answer) if call.end == End::Ok => Some(*answer),
            _ => None,
        };
        Ok(match (call.function, call.end) {
            (_, End::Failed) | ("contains" | "read", End::Unknown) => None,
            ("add", _) => Some(SetCall::Add { value: names.value(call.asked), new: answer }),
            ("remove", _) => {
                Some(SetCall::Remove { value: names.value(call.asked), found: answer })
            }
            ("contains", End::Ok) => match answer {
                Some(found) => Some(SetCall::Contains { value: names.value(call.asked), found }),
                None => {
                    return Err(format!(
                        "contains must return true or false, not {}",
                        call.answered
                    ));
                }
            },
            ("read", End::Ok) if call.answered.is_nil() => Some(SetCall::Read(BTreeSet::new())),
            ("read", End::Ok) => match call.answered.items() {
                Some(items) => {
                    Some(SetCall::Read(items.iter().map(|item| names.value(item)).collect()))
                }
                None => {
                    return Err(format!(
                        "expected the set's elements as a list or set, found {}",
                        call.answered
                    ));
                }
            },
            _ => return call.unknown("add, remove, contains and read"),
        })
    })
}

/// Judges a counter.
pub(super) fn counter(question: &Question<'_>) -> Result<Verdict, FileError> {
    let number = |value: &Value| {
        value.int().ok_or_else(|| match value {
            Value::Number(text) if text.parse::<i128>().is_ok() => {
                format!("{value} does not fit in a 64-bit counter: try -m pn-counter")
            }
            _ => format!("a counter value must be an integer, not {value}"),
        })
    };
    judge(question, Names::default(), &Counter, |_, call| {
        Ok(match (call.function, call.end) {
            ("add" | "add-and-get" | "read", End::Failed) | ("read", End::Unknown) => None,
            ("add-and-get", End::Ok) => Some(CounterCall::AddAndGet {
                delta: number(call.asked)?,
                sum: number(call.answered)?,
            }),
            ("add" | "add-and-get", _) => Some(CounterCall::Add(number(call.asked)?)),
            ("read", End::Ok) => Some(CounterCall::Read(number(call.answered)?)),
            _ => return call.unknown("add, add-and-get and read"),
        })
    })
}

/// Whether an operation found nothing.
pub(super) fn found_nothing(call: &Call<'_>) -> bool {
    call.end == End::Ok && call.answered.is_nil() || call.failed_with(ErrorCode::KEY_DOES_NOT_EXIST)
}

/// Judges a stack.
pub(super) fn stack(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge(question, Names::default(), &Stack, |names, call| {
        Ok(match (call.function, call.end) {
            ("push", End::Failed) => None,
            ("push", _) => Some(StackCall::Push(names.value(call.asked))),
            ("pop", _) if found_nothing(&call) => Some(StackCall::Empty),
            ("pop", End::Ok) => Some(StackCall::Pop(names.value(call.answered))),
            ("pop", End::Unknown) => Some(StackCall::Lost),
            ("pop", End::Failed) => None,
            _ => return call.unknown("push and pop"),
        })
    })
}

/// Judges a mutex that does not know its holder.
pub(super) fn mutex(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge(question, Names::default(), &Mutex, |_, call| {
        Ok(match (call.function, call.end) {
            ("acquire" | "release", End::Failed) => None,
            ("acquire", _) => Some(MutexCall::Acquire),
            ("release", _) => Some(MutexCall::Release),
            _ => return call.unknown("acquire and release"),
        })
    })
}

/// Judges a lock that only its holder can release. Responses may contain fencing tokens.
pub(super) fn lock(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge(question, Names::default(), &Lock, |_, call| {
        let holder = u64::from(call.process.0);
        let token = call.answered.int().filter(|_| call.end == End::Ok);
        Ok(match (call.function, call.end) {
            ("acquire" | "release", End::Failed) => None,
            ("acquire", _) => {
                let token = token.and_then(|token| u64::try_from(token).ok());
                Some(LockCall::Acquire { holder, token })
            }
            ("release", _) => Some(LockCall::Release { holder }),
            _ => return call.unknown("acquire and release"),
        })
    })
}

/// Judges a log that only grows.
pub(super) fn log(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge(question, Names::default(), &Log, |names, call| {
        let place = |value: &Value| value.int().and_then(|place| u64::try_from(place).ok());
        Ok(match (call.function, call.end) {
            ("append", End::Failed) | ("read", End::Failed | End::Unknown) => None,
            ("append", _) => {
                // If the response only repeats the request, it contains no offset.
                let repeats = call.answered == call.asked || call.end != End::Ok;
                let offset = if repeats { None } else { place(call.answered) };
                Some(LogCall::Append { value: names.value(call.asked), offset })
            }
            ("read", End::Ok) => match (call.asked, call.answered.items()) {
                (Value::Nil, None) if call.answered.is_nil() => Some(LogCall::Read(Vec::new())),
                (Value::Nil, Some(items)) => {
                    Some(LogCall::Read(items.iter().map(|item| names.value(item)).collect()))
                }
                (Value::Nil, None) => {
                    return Err(format!("a log read must return a list, not {}", call.answered));
                }
                (asked, _) => {
                    let offset = place(asked)
                        .ok_or_else(|| format!("a log offset must be a number, not {asked}"))?;
                    let there = Some(call.answered).filter(|value| !value.is_nil());
                    Some(LogCall::ReadAt { offset, value: there.map(|value| names.value(value)) })
                }
            },
            _ => return call.unknown("append and read"),
        })
    })
}
