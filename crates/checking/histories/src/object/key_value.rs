//! Judges a store of texts with keys. Keys that are incremented hold numbers, as in Redis.
//!
//! RULES       If a `get` has returned the empty text, or a `cas` expects it or nil, a missing key
//!             is the same as an empty text. A missing number counts as 0.

use std::collections::BTreeSet;

use splitbrain_core::{End, ErrorCode, Validity, Verdict};

use super::Question;
use super::linearizable::{Meant, judge};
use super::misfits::doubt;
use super::names::{Call, Names};
use crate::linearizability::Words;
use crate::record::independent;
use crate::spec::{KeyValue, KeyValueCall, Spec, Text};
use crate::{FileError, Value};

const INCREMENTS: [&str; 3] = ["incr", "decr", "get-and-add"];

fn text(value: &Value) -> Text {
    match value {
        Value::Text(text) => text.clone(),
        other => other.to_string().into(),
    }
}

pub(super) fn judged(question: &Question<'_>) -> Result<Verdict, FileError> {
    let keyed = independent(question.records);
    let calls = || question.records.iter().map(|record| Call::new(record, keyed).1);
    let is_empty = |value: &Value| value.name() == Some("");
    let finds_empty = |call: Call<'_>| match (call.function, call.asked.list()) {
        ("get" | "read", _) => call.end == End::Ok && is_empty(call.answered),
        ("cas", Some([from, _])) => from.is_nil() || is_empty(from),
        _ => false,
    };
    let initial = match question.initial {
        Value::Nil => calls().any(finds_empty).then(Text::default),
        value => Some(text(value)),
    };
    let store = KeyValue { initial };
    let counted: BTreeSet<_> =
        calls().filter(|it| INCREMENTS.contains(&it.function)).map(|it| it.key).collect();
    let mut verdict = judge(question, Names::default(), &store, |_, call| {
        if counted.contains(&call.key) { Ok(None) } else { plain(&store, call) }
    })?;
    if counted.is_empty() {
        return Ok(verdict);
    }
    let numbers = |answers_old: bool| {
        judge(question, Names::default(), &Numbers(&store), |_, call| match call.function {
            _ if !counted.contains(&call.key) => Ok(None),
            function if INCREMENTS.contains(&function) => increment(call, answers_old),
            _ => Ok(plain(&store, call)?.map(NumberCall::Plain)),
        })
    };
    let mut of_numbers = numbers(false)?;
    if of_numbers.validity() == Validity::Invalid && numbers(true)?.validity() == Validity::Valid {
        let why = "the history is valid if incr returns the previous value. In that case, pass \
             --rename incr=get-and-add";
        doubt(&mut of_numbers, why);
    }
    of_numbers.remarks.retain(|remark| !verdict.remarks.contains(remark));
    of_numbers.undecided.retain(|why| !verdict.undecided.contains(why));
    verdict.merge(of_numbers);
    Ok(verdict)
}

fn plain(store: &KeyValue, call: Call<'_>) -> Meant<KeyValueCall> {
    // Go's maps return this for a key that they lack.
    let missing = store.initial.clone().filter(|it| it.is_empty() || it == "0");
    let held = |value: &Value| if value.is_nil() { missing.clone() } else { Some(text(value)) };
    let sent = |value: &Value| held(value).unwrap_or_else(|| text(value));
    let is_missing = call.failed_with(ErrorCode::KEY_DOES_NOT_EXIST);
    Ok(match (call.function, call.end) {
        ("get" | "read" | "cas", _) if is_missing => Some(KeyValueCall::Get(missing.clone())),
        ("get" | "read", End::Ok) => {
            Some(KeyValueCall::Get(held(call.answered).or_else(|| store.initial.clone())))
        }
        ("get" | "read", _) | ("put" | "write" | "append" | "delete", End::Failed) => None,
        ("put" | "write", _) => Some(KeyValueCall::Put(sent(call.asked))),
        ("append", _) => Some(KeyValueCall::Append(sent(call.asked))),
        ("delete", _) => Some(missing.clone().map_or(KeyValueCall::Delete, KeyValueCall::Put)),
        ("cas", end) => {
            let [from, to] = call.two()?.map(sent);
            let is_refused = call.failed_with(ErrorCode::PRECONDITION_FAILED);
            match end {
                End::Ok | End::Unknown => Some(KeyValueCall::Cas { from, to }),
                // A store may refuse every `cas` of a key that is missing.
                End::Failed => (is_refused && Some(&from) != missing.as_ref())
                    .then_some(KeyValueCall::Refused(from)),
            }
        }
        _ => return call.unknown("get, put, append, cas, delete, incr, decr and get-and-add"),
    })
}

fn increment(call: Call<'_>, answers_old: bool) -> Meant<NumberCall> {
    let number = |value: &Value| {
        let wrong = |_| format!("{} takes an integer, not {value}", call.function);
        text(value).parse::<i64>().map(i128::from).map_err(wrong)
    };
    let size = if call.asked.is_nil() { 1 } else { number(call.asked)? };
    let delta = if call.function == "decr" { -size } else { size };
    let is_old = call.function == "get-and-add" || answers_old && call.function == "incr";
    let sum = match call.end {
        End::Failed => return Ok(None),
        End::Ok if !call.answered.is_nil() => {
            Some(number(call.answered)? + if is_old { delta } else { 0 })
        }
        End::Ok | End::Unknown => None,
    };
    Ok(Some(NumberCall::Add { delta, sum }))
}

/// A key that holds a number.
struct Numbers<'a>(&'a KeyValue);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum NumberCall {
    Plain(KeyValueCall),
    Add { delta: i128, sum: Option<i128> },
}

impl Spec for Numbers<'_> {
    type State = Option<Text>;
    type Call = NumberCall;
    type Next = Option<Option<Text>>;

    fn initial(&self) -> Option<Text> {
        self.0.initial()
    }

    fn step(&self, state: &Option<Text>, call: &NumberCall) -> Option<Option<Text>> {
        let number = state.as_deref().filter(|it| !it.is_empty()).unwrap_or("0");
        match call {
            NumberCall::Plain(KeyValueCall::Get(Some(found))) if found == number => {
                Some(state.clone())
            }
            NumberCall::Plain(call) => self.0.step(state, call),
            NumberCall::Add { delta, sum } => {
                let next = number.parse::<i128>().ok()?.checked_add(*delta)?;
                sum.is_none_or(|sum| sum == next).then(|| Some(next.to_string().into()))
            }
        }
    }

    fn is_pure(&self, call: &NumberCall) -> bool {
        matches!(call, NumberCall::Plain(call) if self.0.is_pure(call))
    }

    fn is_source(&self, writer: &NumberCall, reader: &NumberCall) -> bool {
        match (writer, reader) {
            (NumberCall::Plain(writer), NumberCall::Plain(reader)) => {
                self.0.is_source(writer, reader)
            }
            (
                NumberCall::Add { sum: Some(sum), .. },
                NumberCall::Plain(KeyValueCall::Get(found)),
            ) => found.as_deref() == Some(&sum.to_string()),
            _ => false,
        }
    }

    fn describe(&self, state: &Option<Text>, words: &dyn Words) -> String {
        self.0.describe(state, words)
    }
}
