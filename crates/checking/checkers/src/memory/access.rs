//! One operation on one register, as the consistency models weaker than linearizability see it.

use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{End, ErrorCode, History, Outcome, ProcessId};

use crate::spec::RegisterCall;

/// One operation on one key of a key-value store.
///
/// A history is a slice of accesses, in the order of their invocations. The index of an operation
/// in the slice is its [`OperationId`](splitbrain_core::OperationId).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    /// The process that sent the request. A process has one operation open at a time.
    pub process: ProcessId,
    /// The key of the register.
    pub key: u64,
    /// The request, and as much of the answer as is known.
    pub call: RegisterCall,
    /// When the request was sent: its place in the order of all requests and answers.
    pub invoked: u32,
    /// When the answer arrived or the client gave up; `None` if neither happened.
    pub completed: Option<u32>,
    /// How the operation ended. A failed operation never took effect. An operation of unknown
    /// outcome may have taken effect at any time since its request, or never. A read of unknown
    /// outcome says nothing about the value.
    pub end: End,
    /// Whether the request was sent after everything had settled, when replicas should agree.
    pub last: bool,
}

/// The texts for the numbers that stand for keys and values in accesses.
pub trait Names {
    /// The name of a key.
    fn key(&self, key: u64) -> String {
        key_name(key)
    }

    /// The name of a value.
    fn value(&self, value: u64) -> String {
        value.to_string()
    }

    /// The value that all registers hold at first. In accesses, a read of it finds no value.
    fn initial(&self) -> Option<u64> {
        None
    }

    /// The name of what a register holds at first.
    fn nothing(&self, _key: u64) -> String {
        self.initial().map_or("nothing".into(), |value| self.value(value))
    }
}

/// The names of a `lin-kv` history, whose keys and values are numbers.
pub struct Plain;

impl Names for Plain {}

impl Access {
    /// The operations of a `lin-kv` history. An operation that shows nothing about the value, such
    /// as one that ended in an error, is included and marked as failed.
    ///
    /// ```
    /// use splitbrain_checkers::memory::Access;
    /// use splitbrain_core::History;
    ///
    /// assert!(Access::of_lin_kv(&History::default()).is_empty());
    /// ```
    pub fn of_lin_kv(history: &History<LinKv>) -> Vec<Self> {
        let access = |operation: &splitbrain_core::Operation<LinKv>| {
            let (call, end) = call(&operation.request, &operation.outcome);
            Self {
                process: operation.process,
                key: operation.request.key(),
                call,
                invoked: operation.invoked.order,
                completed: operation.completed.map(|stamp| stamp.order),
                end,
                last: operation.last,
            }
        };
        history.operations.iter().map(access).collect()
    }

    /// The operation in words: `c1's read x = 7`, `c2's write y=8`.
    pub(crate) fn words(&self, names: &dyn Names) -> String {
        match self.asked_and_answered(names) {
            (asked, answer) if answer.is_empty() => asked,
            (asked, answer) => format!("{asked} = {answer}"),
        }
    }

    /// The request and the answer in words: `c1's read x` and `7`, or `c2's write y=8` and no text.
    pub(crate) fn asked_and_answered(&self, names: &dyn Names) -> (String, String) {
        let (key, value) = (names.key(self.key), |value| names.value(value));
        let (request, answer) = match self.call {
            RegisterCall::Read(Some(found)) => (format!("read {key}"), value(found)),
            RegisterCall::Read(None) => (format!("read {key}"), names.nothing(self.key)),
            RegisterCall::Write(new) => (format!("write {key}={}", value(new)), String::new()),
            RegisterCall::Cas { from, to } => {
                (format!("cas {key}: {}→{}", value(from), value(to)), String::new())
            }
            RegisterCall::Differs(from) | RegisterCall::Refused(from) => {
                (format!("comparison of {key} with {}", value(from)), "another value".into())
            }
        };
        (format!("{}'s {request}", self.process), answer)
    }
}

fn call(request: &Request, outcome: &Outcome<Response>) -> (RegisterCall, End) {
    let asked = match *request {
        Request::Read { .. } => RegisterCall::Read(None),
        Request::Write { value, .. } => RegisterCall::Write(value),
        Request::Cas { from, to, .. } => RegisterCall::Cas { from, to },
    };
    match (request, outcome) {
        (Request::Read { .. }, Outcome::Ok(Response::ReadOk { value })) => {
            (RegisterCall::Read(Some(*value)), End::Ok)
        }
        (Request::Write { .. } | Request::Cas { .. }, Outcome::Ok(_)) => (asked, End::Ok),
        (Request::Read { .. } | Request::Cas { .. }, Outcome::Failed { code, .. })
            if *code == ErrorCode::KEY_DOES_NOT_EXIST =>
        {
            (RegisterCall::Read(None), End::Ok)
        }
        (Request::Cas { from, .. }, Outcome::Failed { code, .. })
            if *code == ErrorCode::PRECONDITION_FAILED =>
        {
            (RegisterCall::Differs(*from), End::Ok)
        }
        (_, Outcome::Unknown) => (asked, End::Unknown),
        (_, Outcome::Ok(_) | Outcome::Failed { .. }) => (asked, End::Failed),
    }
}
