//! Registers with versions. In Jepsen's test of etcd, each value is a pair `[version value]`, and
//! the request of a read is `[nil nil]`. In the key-value server of MIT's course 6.5840, a put
//! names the version that it replaces.
//!
//! RULES       An empty register has the version 0, and each change adds 1. A version of nil fits
//!             every version.

use splitbrain_core::{End, ErrorCode, Verdict, remark};

use super::Question;
use super::linearizable::judge;
use super::names::Names;
use crate::linearizability::Words;
use crate::record::Record;
use crate::spec::Spec;
use crate::{FileError, Value};

/// Judges the history, if it has this form.
pub(super) fn judged(question: &Question<'_>) -> Option<Result<Verdict, FileError>> {
    let read = question.records.iter().find(|record| &*record.function == "read")?;
    let is_blank = |value: &Value| matches!(value.list(), Some([Value::Nil, Value::Nil]));
    if !is_blank(&read.asked) {
        return is_blank(read.key_and_values(true).1).then(|| with_versions(question));
    }
    // Without a key of their own, the pairs would count as keys with values.
    let key = |record: &Record| record.key.clone().or(Some(Value::Int(0)));
    let keyed = question.records.iter().map(|it| Record { key: key(it), ..it.clone() });
    Some(with_versions(&Question { records: &keyed.collect::<Vec<_>>(), ..*question }))
}

fn with_versions(question: &Question<'_>) -> Result<Verdict, FileError> {
    if question.models.iter().any(|model| !model.eq_ignore_ascii_case("linearizable")) {
        let why = "versioned registers can only be checked for linearizability".into();
        return Ok(Verdict { undecided: vec![why], ..Verdict::NOTHING });
    }
    let mut names = Names::default();
    let initial = names.value(question.initial);
    let mut verdict = judge(question, names, &Versioned { initial }, |names, call| {
        let said = if call.end == End::Ok { call.answered } else { call.asked };
        let (version, value) = match said.list() {
            Some([version @ (Value::Nil | Value::Int(_)), value]) => (version.int(), value),
            _ if said.is_nil() && call.function == "read" => (None, said),
            _ => return Err(format!("this register takes [version value], not {said}")),
        };
        let (from, to) = match (call.function, value.list(), call.end) {
            ("read", _, End::Unknown) | ("read" | "write" | "cas", _, End::Failed) => {
                return Ok(None);
            }
            ("read", ..) => (Some(value), None),
            ("write", ..) => (None, Some(value)),
            ("cas", Some([from, to]), _) => (Some(from), Some(to)),
            _ => return call.unknown("read, write, and cas with [version [from to]]"),
        };
        let [from, to] = [from, to].map(|value| value.map(|value| names.value(value)));
        Ok(Some(Access { from, to, version, not_version: None }))
    })?;
    verdict.remarks.push((remark::ASSUMED.into(), "each value is a pair [version value]".into()));
    Ok(verdict)
}

/// Judges keys whose puts name the version that they replace.
pub(super) fn conditional(question: &Question<'_>) -> Result<Verdict, FileError> {
    let mut names = Names::default();
    let initial = names.value(&Value::Nil);
    judge(question, names, &Versioned { initial }, |names, call| {
        let none = Access { from: None, to: None, version: None, not_version: None };
        let parts = |pair: &Value| match pair.list() {
            Some([value, version @ (Value::Nil | Value::Int(0..))]) => {
                // Go returns the empty text for a missing key.
                Ok((
                    if value.name() == Some("") { Value::Nil } else { value.clone() },
                    version.int(),
                ))
            }
            _ => Err(format!("{} takes [value version], not {pair}", call.function)),
        };
        Ok(match (call.function, call.end) {
            ("versioned-get" | "versioned-put", _)
                if call.failed_with(ErrorCode::KEY_DOES_NOT_EXIST) =>
            {
                Some(Access { version: Some(0), ..none })
            }
            ("versioned-get", End::Ok) => {
                let (value, version) = parts(call.answered)?;
                Some(Access { from: Some(names.value(&value)), version, ..none })
            }
            ("versioned-put", _) if call.failed_with(ErrorCode::PRECONDITION_FAILED) => {
                Some(Access { not_version: parts(call.asked)?.1, ..none })
            }
            ("versioned-get", _) | ("versioned-put", End::Failed) => None,
            ("versioned-put", _) => {
                let (value, version) = parts(call.asked)?;
                Some(Access {
                    to: Some(names.value(&value)),
                    version: version.map(|it| it.saturating_add(1)),
                    ..none
                })
            }
            _ => return call.unknown("versioned-get and versioned-put"),
        })
    })
}

struct Versioned {
    initial: u64,
}

/// The value that an operation has found, the value that it has left, and the version after it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Access {
    from: Option<u64>,
    to: Option<u64>,
    version: Option<i64>,
    /// The version that a refused put has not found.
    not_version: Option<i64>,
}

impl Spec for Versioned {
    type State = (i64, u64);
    type Call = Access;
    type Next = Option<(i64, u64)>;

    fn initial(&self) -> (i64, u64) {
        (0, self.initial)
    }

    fn step(&self, (version, value): &(i64, u64), access: &Access) -> Option<(i64, u64)> {
        let next = access.to.map_or((*version, *value), |to| (version + 1, to));
        let fits =
            access.from.is_none_or(|from| from == *value) && access.not_version != Some(*version);
        (fits && access.version.is_none_or(|version| version == next.0)).then_some(next)
    }

    fn is_pure(&self, access: &Access) -> bool {
        access.to.is_none()
    }

    fn is_source(&self, writer: &Access, reader: &Access) -> bool {
        writer.to.is_some() && writer.to == reader.from
    }

    fn describe(&self, (version, value): &(i64, u64), words: &dyn Words) -> String {
        format!("the register holds {} at version {version}", words.value(*value))
    }
}
