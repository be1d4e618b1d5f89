//! Responses that contradict what a checker assumes about them.
//!
//! Most files state an operation's arguments twice, in the invocation and in the completion, and a
//! checker reads only one of them. If they disagree, the file does not say what happened, so a
//! history without findings is unknown rather than valid.
//!
//! A completion may also hold a status or a result in place of the arguments. That is recognized by
//! its type, or because most completions of that function differ from their invocations.

use std::collections::BTreeMap;

use splitbrain_core::{End, ErrorCode, Validity, Verdict, remark};

use super::names::Call;
use super::{Fact, Object, Question};
use crate::Value;
use crate::record::{Record, independent};

const SUCCESSES: [&str; 7] = ["", "ok", "done", "success", "stored", "queued", "ack"];
const FAILURES: [&str; 7] = ["fail", "failed", "failure", "err", "error", "timeout", "timed-out"];
/// How many differing completions it takes to conclude that a function returns a result.
const RESULTS_MIN: usize = 10;

/// The completions of one function.
#[derive(Default)]
struct Tally<'a> {
    matching: usize,
    differing: usize,
    first_differing: Option<&'a Record>,
}

/// Makes a valid verdict unknown if a response contradicts the checker's assumptions.
pub(super) fn qualify(verdict: &mut Verdict, object: &Object, question: &Question<'_>) {
    if verdict.validity() != Validity::Valid {
        return;
    }
    let keyed = !object.is(Fact::OwnKeys) && independent(question.records);
    let is_preset =
        !question.initial.is_nil() && (object.is(Fact::Register) || object.is(Fact::Ladder));
    let mut tallies: BTreeMap<&str, Tally<'_>> = BTreeMap::new();
    for record in question.records {
        let call = Call::new(record, keyed).1;
        if is_preset && call.failed_with(ErrorCode::KEY_DOES_NOT_EXIST) {
            return verdict.undecided.push(format!(
                "the {} on line {} reported a missing key, but --initial implies that every key \
                 exists",
                call.function, record.invoked.line
            ));
        }
        if keyed && has_other_key(record) || has_other_micro_ops(record) || denies_success(&call) {
            return verdict.undecided.push(describe(record));
        }
        let is_offset = object.is(Fact::Offsets) && call.answered.int().is_some();
        if !repeats_arguments(call.function) || is_offset || is_transaction(call.asked) {
            continue;
        }
        let tally = tallies.entry(call.function).or_default();
        if !has_other_arguments(&call) {
            tally.matching += usize::from(call.end == End::Ok);
        } else if call.asked.list().is_some() && call.answered.list().is_some() {
            return verdict.undecided.push(describe(record));
        } else {
            tally.differing += 1;
            tally.first_differing.get_or_insert(record);
        }
    }
    for (function, tally) in tallies {
        if tally.differing >= RESULTS_MIN && tally.differing > tally.matching {
            let what = format!("{function} returns a result that is not checked");
            verdict.remarks.push((remark::ASSUMED.into(), what));
        } else {
            verdict.undecided.extend(tally.first_differing.map(describe));
        }
    }
}

/// Explains that an operation's completion does not match its invocation.
pub(super) fn describe(record: &Record) -> String {
    let [request, response] = [&record.asked, &record.answered].map(Value::to_string);
    format!(
        "the {} on line {} was invoked with {request:.60} but completed with {response:.60}, so \
         it is unclear what happened. Check how the client matches responses to requests",
        record.function, record.invoked.line
    )
}

/// Whether a transaction completed with other micro-operations than it was invoked with. One that
/// did not succeed may list only those that it got to.
pub(super) fn has_other_micro_ops(record: &Record) -> bool {
    let (Some(request), Some(response)) = (record.asked.list(), record.answered.list()) else {
        return false;
    };
    let is_same = |(request, response): (&Value, &Value)| {
        let (Some([f, arguments @ ..]), Some([g, results @ ..])) =
            (request.list(), response.list())
        else {
            return false;
        };
        match (f.name(), g.name(), arguments, results) {
            (Some("r" | "read"), Some("r" | "read"), ..) => arguments.first() == results.first(),
            (Some("poll"), Some("poll"), ..) => true,
            // The completion of a send has `[offset message]`.
            (Some("send"), Some("send"), [key, message], [other, Value::List(sent)]) => {
                request == response || key == other && sent.last() == Some(message)
            }
            _ => matches(request, response),
        }
    };
    let is_ok = record.end == End::Ok;
    is_transaction(&record.asked)
        && (is_ok || is_transaction(&record.answered))
        && (response.len() > request.len()
            || is_ok && response.len() < request.len()
            || !request.iter().zip(response).all(is_same))
}

fn is_transaction(value: &Value) -> bool {
    let function = value.list().and_then(|ops| ops.first()?.list()?.first()?.name());
    matches!(function, Some("r" | "read" | "w" | "write" | "append" | "send" | "poll"))
}

/// Whether a function has no result, so that its completion normally repeats its arguments.
fn repeats_arguments(function: &str) -> bool {
    matches!(function, "write" | "put" | "cas" | "versioned-put" | "append" | "insert" | "store")
        || matches!(function, "add" | "remove" | "enqueue" | "push" | "broadcast" | "post")
        || matches!(function, "transfer" | "pay" | "release")
        || matches!(function, "assign" | "subscribe" | "commit_offsets")
}

fn has_other_key(record: &Record) -> bool {
    let (Some([key, _]), Some([other, _])) = (record.asked.list(), record.answered.list()) else {
        return false;
    };
    record.key.is_none() && !is_transaction(&record.asked) && !matches(key, other)
}

/// Whether an operation is marked as successful although its value reports a failure.
fn denies_success(call: &Call<'_>) -> bool {
    // A set returns false if the operation succeeded without changing anything.
    let is_false =
        *call.answered == Value::Bool(false) && !matches!(call.function, "add" | "remove");
    call.end == End::Ok
        && (is_false || is_among(call.answered, &FAILURES))
        && (repeats_arguments(call.function) || call.function == "acquire")
        && call.asked != call.answered
}

fn has_other_arguments(call: &Call<'_>) -> bool {
    let (request, response) = (call.asked, call.answered);
    if matches(request, response) {
        return false;
    }
    let is_number = |it: &Value| matches!(it, Value::Int(_) | Value::Number(_));
    let is_ok = call.end == End::Ok;
    match (request, response) {
        (Value::List(sent), Value::List(got)) if call.function == "cas" => {
            // The arguments may be followed by a status, or end with one.
            let is_status = |(sent, got): (&Value, &Value)| {
                matches!(got, Value::Bool(_)) && !matches!(sent, Value::Bool(_))
            };
            !sent.iter().zip(got).all(|pair| matches(pair.0, pair.1) || is_status(pair))
        }
        (Value::Map(sent), Value::Map(got)) if call.function == "transfer" || !is_ok => {
            let got: BTreeMap<_, _> = got.iter().map(|(key, value)| (key, value)).collect();
            sent.iter().any(|(key, value)| got.get(key).is_some_and(|it| !matches(value, it)))
        }
        _ if is_number(request) && is_number(response) => true,
        // Any other value of an unsuccessful operation may describe the error.
        _ if !is_ok => false,
        // A cas may return the old or the new value.
        (Value::List(sent), _) if call.function == "cas" && is_number(response) => {
            !sent.contains(response)
        }
        _ => match (request.name(), response.name()) {
            (Some(sent), Some(got)) => sent != got && !is_among(response, &SUCCESSES),
            (None, Some(got)) => {
                request.int().zip(got.parse::<i64>().ok()).is_some_and(|(a, b)| a != b)
            }
            _ => std::mem::discriminant(request) == std::mem::discriminant(response),
        },
    }
}

/// Whether the response equals the request, except where the request has nil.
fn matches(request: &Value, response: &Value) -> bool {
    match (request, response) {
        (Value::Nil, _) => true,
        (Value::List(sent), Value::List(got)) => {
            sent.len() == got.len() && sent.iter().zip(got).all(|(sent, got)| matches(sent, got))
        }
        _ => request == response || request.clone().canonical() == response.clone().canonical(),
    }
}

fn is_among(value: &Value, words: &[&str]) -> bool {
    value.name().is_some_and(|name| words.iter().any(|word| name.eq_ignore_ascii_case(word)))
}
