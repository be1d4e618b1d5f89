//! `lin-kv`: each key must behave as if there were only one copy of it.
//!
//! PROBLEM     Clients read, write and compare-and-set replicated keys. Does some order explain
//!             every answer?
//! IDEA        A history is linearizable if and only if the history of each key is linearizable
//!             [herlihy1990 §3.1]. So a store is one register per key. An option decides whether a
//!             refused operation says anything about the key's value.
//! RULES       `LIN-PHANTOM-READ`  a read returns a value that nobody had written.
//!             `LIN-LOST-WRITE`    no client ever saw an acknowledged write, and the value that it
//!                                 replaced is still there.
//!             `LIN-STALE-READ`    a read returns a value that had been replaced before the read
//!                                 began.
//!             `LIN-INVERSION`     of two consecutive reads, the second returns an older value.
//!             `LIN-NO-ORDER`      any other history that no order explains.
//! CAVEATS     Only the first failure of each key is reported.
//! READ NEXT   spec/register.rs → linearizability.rs → spec/register_names.rs

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{ErrorCode, History, Operation, OperationId, Outcome, Verdict};

use crate::cases::operation_id;
use crate::linearizability::{Asked, Entry, OperationText, Words, judge_object};
use crate::spec::{Keyed, KeyedCall, Register, RegisterCall};
use crate::{Budget, Judge};

/// Options of the judge.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    /// The meaning of a definite failure.
    pub failures: Failures,
    /// The limits of the search.
    pub budget: Budget,
    /// The output that is wanted in addition to the verdict.
    pub asked: Asked,
}

impl Options {
    /// A definite failure says something about the key's value: [`Failures::Answers`]. The limit is
    /// ten million configurations in total, which takes some seconds.
    pub const STRICT: Self =
        Self { failures: Failures::Answers, budget: Budget::DEFAULT, asked: Asked::Verdict };
    /// The same, but failures have the same meaning as in Maelstrom.
    pub const MAELSTROM: Self = Self { failures: Failures::Ignored, ..Self::STRICT };
}

/// The meaning of a definite failure of a read or a compare-and-set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failures {
    /// `key-does-not-exist` means that there was no value, and `precondition-failed` that there was
    /// another value.
    Answers,
    /// The operation did not happen, and nothing else is known. This is the meaning in Maelstrom
    /// and Jepsen.
    Ignored,
}

impl Judge for LinKv {
    /// Finds `LIN-PHANTOM-READ`, `LIN-LOST-WRITE`, `LIN-STALE-READ`, `LIN-INVERSION` and
    /// `LIN-NO-ORDER`.
    fn judge(history: &History<Self>) -> Verdict {
        let budget = Budget::of_history(history.operations.len());
        judge(history, Options { budget, ..Options::STRICT })
    }
}

/// Like [`Judge::judge`], but with other options than [`Options::STRICT`].
pub fn judge(history: &History<LinKv>, options: Options) -> Verdict {
    let mut entries = Vec::new();
    let mut index = Vec::new();
    for (at, operation) in history.operations.iter().enumerate() {
        if let Some(entry) = entry(operation, options.failures) {
            entries.push(entry);
            index.push(at);
        }
    }
    let words = InHistory { history, index: &index };
    let store = Keyed(Register::default());
    let mut verdict = judge_object(&store, &entries, &words, options.budget, options.asked);
    if !history.operations.iter().any(|operation| operation.response().is_some()) {
        verdict.undecided.push("no operation completed".into());
    }
    verdict
}

/// The names of a history's operations, for the sentences of findings. `index` maps each entry to
/// the index of its operation.
struct InHistory<'a> {
    history: &'a History<LinKv>,
    index: &'a [usize],
}

impl InHistory<'_> {
    fn of(&self, entry: usize) -> &Operation<LinKv> {
        &self.history.operations[self.index[entry]]
    }
}

impl Words for InHistory<'_> {
    fn id(&self, entry: usize) -> OperationId {
        operation_id(self.index[entry])
    }

    /// `c2's write x=7 on n3`.
    fn operation(&self, entry: usize) -> OperationText {
        let operation = self.of(entry);
        let request = LinKv::describe_request(&operation.request);
        let answer = match &operation.outcome {
            Outcome::Ok(Response::ReadOk { value }) => value.to_string(),
            Outcome::Failed { .. } if matches!(operation.request, Request::Read { .. }) => {
                "no value".into()
            }
            Outcome::Failed { .. } => "a rejection".into(),
            Outcome::Ok(_) | Outcome::Unknown => String::new(),
        };
        OperationText {
            what: format!("{}'s {request} on {}", operation.process, operation.node),
            answer,
            invoked: Some(operation.invoked.at),
            completed: operation.completed.map(|stamp| stamp.at),
        }
    }

    fn key(&self, key: u64) -> String {
        LinKv::describe_request(&Request::Read { key }).replace("read ", "")
    }

    fn failed_write(&self, entry: usize, value: u64) -> Option<OperationId> {
        let key = self.of(entry).request.key();
        let failed = self.history.operations.iter().position(|operation| {
            let writes = match &operation.request {
                Request::Write { value: written, .. } | Request::Cas { to: written, .. } => {
                    *written == value && operation.request.key() == key
                }
                Request::Read { .. } => false,
            };
            writes && matches!(operation.outcome, Outcome::Failed { .. })
        });
        failed.map(operation_id)
    }
}

/// Returns the entry for the search, or `None` if the operation proves nothing.
fn entry(
    operation: &Operation<LinKv>,
    failures: Failures,
) -> Option<Entry<KeyedCall<RegisterCall>>> {
    let answers = failures == Failures::Answers;
    let call = match (&operation.request, &operation.outcome) {
        (Request::Read { .. }, Outcome::Ok(Response::ReadOk { value })) => {
            RegisterCall::Read(Some(*value))
        }
        (Request::Write { value, .. }, Outcome::Ok(_) | Outcome::Unknown) => {
            RegisterCall::Write(*value)
        }
        (Request::Cas { from, to, .. }, Outcome::Ok(_) | Outcome::Unknown) => {
            RegisterCall::Cas { from: *from, to: *to }
        }
        (Request::Read { .. } | Request::Cas { .. }, Outcome::Failed { code, .. })
            if answers && *code == ErrorCode::KEY_DOES_NOT_EXIST =>
        {
            RegisterCall::Read(None)
        }
        (Request::Cas { from, .. }, Outcome::Failed { code, .. })
            if answers && *code == ErrorCode::PRECONDITION_FAILED =>
        {
            // Some stores give the same error if the key has another value and if it has none.
            RegisterCall::Refused(*from)
        }
        _ => return None,
    };
    // If a client gave up, its operation has no end. If the operation was answered, it has an end,
    // even if the history does not say when.
    let returned = match operation.outcome {
        Outcome::Unknown => None,
        Outcome::Ok(_) | Outcome::Failed { .. } => {
            Some(operation.completed.map_or(u32::MAX, |stamp| stamp.order))
        }
    };
    let call = KeyedCall { key: operation.request.key(), call };
    Some(Entry { call, invoked: operation.invoked.order, returned })
}
