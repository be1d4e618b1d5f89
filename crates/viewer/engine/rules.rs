//! Runs a reader's rule in place of one line of a node.
//!
//! tools/site rewrites each line that the guide leaves blank, so that it calls [`decide`] while
//! its rule is open. Each such call is a *decision*, and a run numbers its decisions from 0.

use std::cell::RefCell;
use std::marker::PhantomData;
use std::ops::Range;

use serde_json::{Value as Json, json};
pub use splitbrain_rules::Value;
use splitbrain_rules::{ErrorKind, Input, Rule, Scope};

/// A rule can keep a node's loop from ending, and the simulator only counts events.
const DECISIONS_MAX: u64 = 200_000;

thread_local! {
    static OPEN: RefCell<Option<Open>> = const { RefCell::new(None) };
    /// An attack runs the same text hundreds of times.
    static COMPILED: RefCell<Option<(&'static str, String, Rule)>> = const { RefCell::new(None) };
}

/// A line that a reader can write.
pub struct Blank {
    /// The name of its file in guide/rules.
    pub name: &'static str,
    /// The text and the type of each value that the line may use.
    pub inputs: &'static [(&'static str, &'static str)],
    /// The type of the line's result.
    pub gives: &'static str,
    /// The identifiers in the line's source file, separated by spaces.
    pub words: &'static str,
}

/// The rule of the current run, and what it has done so far.
struct Open {
    name: &'static str,
    /// Before this time, the node's own line sets the scene, and no decision is counted.
    start_ns: u64,
    /// From this decision on, the node's own line decides again.
    until: u64,
    /// The decision to describe.
    watched: Option<u64>,
    decisions: u64,
    first_difference: Option<u64>,
    first_panic: Option<u64>,
    description: Option<Json>,
}

/// Opens the rule that an order names, if any. Returns the error in its text as JSON.
pub(crate) fn open(blanks: &'static [Blank], order: &Json) -> Result<Option<Json>, String> {
    OPEN.set(None);
    let Some(text) = order["text"].as_str() else { return Ok(None) };
    let blank = blanks.iter().find(|blank| order["name"] == blank.name);
    let blank = blank.ok_or("the rule is not in this module")?;

    let is_compiled = COMPILED.with_borrow(|compiled| {
        compiled.as_ref().is_some_and(|(name, known, _)| *name == blank.name && known == text)
    });
    if !is_compiled {
        match Rule::compile(text, &blank.scope()?) {
            Ok(rule) => COMPILED.set(Some((blank.name, text.into(), rule))),
            Err(error) => return Ok(Some(describe_error(text, &error))),
        }
    }

    OPEN.set(Some(Open {
        name: blank.name,
        start_ns: order["start"].as_u64().unwrap_or(0),
        until: order["until"].as_u64().unwrap_or(u64::MAX),
        watched: order["watched"].as_u64(),
        decisions: 0,
        first_difference: None,
        first_panic: None,
        description: None,
    }));
    Ok(None)
}

/// Closes the rule, and returns what it did in the run.
pub(crate) fn close() -> Json {
    let Some(open) = OPEN.take() else { return Json::Null };

    json!({
        "decisions": open.decisions,
        "firstDifference": open.first_difference,
        "firstPanic": open.first_panic,
        "watched": open.description,
    })
}

/// Whether the reader writes this line, at this point of the current run.
pub fn is_open(name: &str) -> bool {
    let (_, now) = splitbrain_core::running_handler();
    let applies = |open: &Open| open.name == name && now.as_nanos() >= open.start_ns;

    OPEN.with_borrow(|open| open.as_ref().is_some_and(applies))
}

/// The result of the open rule. `usual` is the result of the node's own line.
///
/// A real panic would end the module's instance, so the rule's panic is only recorded, and the run
/// goes on with the usual result. The page shows nothing after that moment.
pub fn decide(inputs: &[Value], usual: Value) -> Value {
    let mut open = OPEN.take().expect("the caller has checked that a rule is open");
    let result = open.decide(inputs, usual);
    let is_endless = open.decisions > DECISIONS_MAX;

    OPEN.set(Some(open));
    assert!(!is_endless, "the node keeps running your rule, and never finishes");
    result
}

/// Lets generated code state the exact type of a value, without any coercion.
pub fn type_of<T>(_: &T) -> PhantomData<T> {
    PhantomData
}

impl Open {
    fn decide(&mut self, inputs: &[Value], usual: Value) -> Value {
        let number = self.decisions;
        self.decisions += 1;
        if number >= self.until || self.first_panic.is_some() {
            return usual;
        }

        let outcome = COMPILED.with_borrow(|compiled| {
            let (_, _, rule) = compiled.as_ref().expect("an open rule has been compiled");
            rule.evaluate(inputs).map_err(|panic| panic.message)
        });
        if self.watched == Some(number) {
            self.description = Some(describe_decision(inputs, &outcome));
        }

        let Ok(result) = outcome else {
            self.first_panic = Some(number);
            return usual;
        };
        if result != usual {
            self.first_difference.get_or_insert(number);
        }
        result
    }
}

impl Blank {
    fn scope(&self) -> Result<Scope, String> {
        let input = |(text, ty): &(&str, &str)| Ok(Input { text: (*text).into(), ty: ty.parse()? });

        Ok(Scope {
            inputs: self.inputs.iter().map(input).collect::<Result<_, String>>()?,
            gives: self.gives.parse()?,
            other_words: self.words.split(' ').map(String::from).collect(),
        })
    }
}

fn describe_decision(inputs: &[Value], outcome: &Result<Value, String>) -> Json {
    let (node, time) = splitbrain_core::running_handler();

    json!({
        "node": node.0,
        "at": time.as_nanos(),
        "inputs": Vec::from_iter(inputs.iter().map(Value::to_string)),
        "result": outcome.as_ref().ok().map(Value::to_string),
        "panic": outcome.as_ref().err(),
    })
}

fn describe_error(text: &str, error: &splitbrain_rules::Error) -> Json {
    let kind = match error.kind {
        ErrorKind::Invalid => "invalid",
        ErrorKind::Unsupported => "unsupported",
        ErrorKind::TooLarge => "too large",
    };

    json!({ "kind": kind, "place": in_utf16(text, &error.place), "message": error.message })
}

/// JavaScript counts UTF-16 code units instead of bytes.
fn in_utf16(text: &str, bytes: &Range<usize>) -> [usize; 2] {
    [bytes.start, bytes.end].map(|end| text.get(..end).unwrap_or(text).encode_utf16().count())
}
