//! Registers with versions, as in Jepsen's test of etcd: each value is a pair `[version value]`.
//!
//! RULES       The request of a read is `[nil nil]`: this shows the form. An empty register has the
//!             version 0, and each change adds 1. A version of nil fits every version.

use splitbrain_core::{End, Verdict, remark};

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
        let why = "registers with versions are judged only for linearizability".into();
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
        Ok(Some(Access { from, to, version }))
    })?;
    verdict.remarks.push((remark::ASSUMED.into(), "each value is a pair [version value]".into()));
    Ok(verdict)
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
        let fits = access.from.is_none_or(|from| from == *value);
        (fits && access.version.is_none_or(|version| version == next.0)).then_some(next)
    }

    fn is_pure(&self, access: &Access) -> bool {
        access.to.is_none()
    }

    fn describe(&self, (version, value): &(i64, u64), words: &dyn Words) -> String {
        format!("the register holds {} in version {version}", words.value(*value))
    }
}
