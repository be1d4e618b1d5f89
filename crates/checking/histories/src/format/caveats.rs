//! What the reader of a file had to assume. A verdict must say it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::End;

use super::clocks::Disorder;
use super::proposal::Proposal;
use super::usage::{Doubt, Usage};
use crate::Value;
use crate::record::{Record, may_answer};
use crate::spec::Text;

/// The assumptions under which a file was read.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Caveats {
    /// Each assumption, with the first line that needed it.
    pub assumed: BTreeMap<String, u64>,
    /// The functions that were left out as idle.
    pub idle: BTreeSet<Text>,
    /// Two events that are out of order.
    pub disorder: Option<Disorder>,
    /// Whether any two operations overlap in the order of the lines.
    pub overlaps: bool,
    /// The line of a write whose answer has another value than its request.
    pub other_value: Option<u64>,
    /// Whether a write got its value from its answer.
    pub is_filled: bool,
    /// Whether the file has a layout of its author's own.
    pub has_own_layout: bool,
    /// Which field was taken for what, as entries of a mapping.
    pub used: Vec<String>,
    /// The other fields.
    pub unused: Vec<String>,
    /// Why a verdict may be about another history.
    pub doubts: Vec<Doubt>,
    /// The options that would remove the doubts.
    pub proposal: Proposal,
    /// The entries of options that fit nothing in the file.
    pub without_effect: Vec<String>,
    /// The line of a write without a value and without an answer.
    without_value: Option<u64>,
}

/// The functions whose answer may repeat the value of the request.
const WRITES: [&str; 8] = ["write", "cas", "put", "append", "add", "enqueue", "push", "broadcast"];

const FILLED: &str = "write requests with a nil value use the value from their response";

impl Caveats {
    /// The line of a write that may have happened, and whose value nobody knows.
    pub fn unknown_value(&self) -> Option<u64> {
        self.without_value.filter(|_| self.is_filled)
    }

    pub(super) fn account(&mut self, usage: &Usage, proposal: Proposal) {
        (self.used, self.unused) = (usage.used(), usage.unused());
        (self.doubts, self.proposal) = (usage.doubts(), proposal);
    }

    pub(super) fn assume(&mut self, what: &str, line: u64) {
        /// A file may give any number of causes.
        const MOST: usize = 8;
        if self.assumed.len() < MOST && !self.assumed.contains_key(what) {
            self.assumed.insert(what.into(), line);
        }
    }

    /// Completes a write with what its answer says about it. A client may choose the value while
    /// it works, and then only the answer has it, as in Knossos.
    pub(super) fn complete(&mut self, record: &mut Record) {
        if record.function == "txn" {
            return self.complete_transaction(record);
        }
        let (asked, answered, line) = (&record.asked, &record.answered, record.invoked.line);
        if record.end == End::Ok && asked == answered || !WRITES.contains(&&*record.function) {
            return;
        }
        let said = last_leaf(answered);
        let is_status = matches!(said, Value::Nil | Value::Bool(_))
            || record.end != End::Ok && matches!(said, Value::Keyword(_))
            || said.name().is_some_and(|name| name.eq_ignore_ascii_case("ok"));
        if record.end == End::Ok && &*record.function == "cas" && *said == Value::Bool(false) {
            if !matches!(last_leaf(asked), Value::Bool(_)) {
                self.assume("a cas that returned false had no effect", line);
                record.end = End::Failed;
            }
        } else if is_status || asked == answered {
            if record.end == End::Unknown && last_leaf(asked).is_nil() {
                self.without_value.get_or_insert(line);
            }
        } else if may_answer(asked, answered) {
            if fill(&mut record.asked, &record.answered) {
                self.assume(FILLED, line);
                self.is_filled = true;
            }
        } else if record.end == End::Ok && matches!(&*record.function, "write" | "put" | "cas") {
            self.other_value.get_or_insert(line);
        }
    }

    fn complete_transaction(&mut self, record: &mut Record) {
        let Value::List(ops) = &mut record.asked else { return };
        let answered = record.answered.list().unwrap_or_default();
        for (at, op) in ops.iter_mut().enumerate() {
            let Some([what, _, Value::Nil]) = op.list() else { continue };
            if !matches!(what.name(), Some("w" | "write" | "append")) {
                continue;
            }
            match answered.get(at).filter(|it| *it != op && !it.is_nil() && may_answer(op, it)) {
                Some(done) => {
                    self.assume(FILLED, record.invoked.line);
                    (*op, self.is_filled) = (done.clone(), true);
                }
                None if record.end == End::Unknown => {
                    self.without_value.get_or_insert(record.invoked.line);
                }
                None => (),
            }
        }
    }
}

/// Replaces each nil in a request with that part of the response. Returns whether any changed.
fn fill(request: &mut Value, response: &Value) -> bool {
    match (request, response) {
        (Value::List(request), Value::List(response)) => {
            request.iter_mut().zip(response).fold(false, |any, (part, with)| fill(part, with) | any)
        }
        (request @ Value::Nil, _) => {
            request.clone_from(response);
            !response.is_nil()
        }
        _ => false,
    }
}

/// The value itself, or the last one in nested lists: `v` of `[k v]`.
fn last_leaf(value: &Value) -> &Value {
    value.list().and_then(<[Value]>::last).map_or(value, last_leaf)
}
