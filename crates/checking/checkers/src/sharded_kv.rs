//! `sharded-kv`: clients must not notice that shards move.
//!
//! IDEA        Without the operator's requests, the history is one of `lin-kv`, and has its rules.
//! RULES       `NODE-REPLY-WRONG`  an answer that its request cannot have. It would count as
//!                                 served, and say nothing about the key.
//! READ NEXT   lin_kv.rs

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::lin_kv::{self, LinKv};
use splitbrain_core::workload::sharded_kv::{Request, Response, ShardedKv};
use splitbrain_core::{ErrorCode, Finding, History, Operation, Outcome, Verdict};

use crate::Judge;
use crate::cases::operation_id;

impl Judge for ShardedKv {
    /// Finds what the judge of `lin-kv` finds, and `NODE-REPLY-WRONG`.
    fn judge(history: &History<Self>) -> Verdict {
        let operations = history.operations.iter().map(of_client).collect();
        let mut verdict = LinKv::judge(&History { operations });
        if let Some(at) = history.operations.iter().position(|operation| !fits(operation)) {
            let Operation { node, request, outcome, .. } = &history.operations[at];
            let answer = match outcome {
                Outcome::Ok(Response::Store(response)) => format!("{response:?}"),
                Outcome::Ok(response) => format!("{response:?}"),
                Outcome::Failed { code, .. } => format!("the error {code}"),
                Outcome::Unknown => String::new(),
            };
            let request = Self::describe_request(request);
            let sentence = format!("{node} answered {request} with {answer}");
            let finding = Finding::new("NODE-REPLY-WRONG", sentence);
            verdict.findings.insert(0, finding.operations([operation_id(at)]));
        }
        verdict
    }
}

/// The operation in the history of `lin-kv`. An order becomes a read without an answer, which
/// proves nothing, so all operations keep their numbers.
fn of_client(operation: &Operation<ShardedKv>) -> Operation<LinKv> {
    let (request, outcome) = match (operation.request.clone(), operation.outcome.clone()) {
        (Request::Store(request), Outcome::Ok(Response::Store(response))) => {
            (request, Outcome::Ok(response))
        }
        (Request::Store(request), Outcome::Failed { code, text }) => {
            (request, Outcome::Failed { code, text })
        }
        (Request::Store(request), _) => (request, Outcome::Unknown),
        _ => (lin_kv::Request::Read { key: 0 }, Outcome::Unknown),
    };
    let Operation { process, node, invoked, completed, last, .. } = *operation;
    Operation { process, node, request, invoked, completed, outcome, last }
}

/// Whether a client's request can have this outcome.
fn fits(operation: &Operation<ShardedKv>) -> bool {
    use lin_kv::Request::{Cas, Read, Write};
    use lin_kv::Response::{CasOk, ReadOk, WriteOk};
    let Request::Store(request) = &operation.request else { return true };
    match &operation.outcome {
        Outcome::Ok(response) => matches!(
            (request, response),
            (Read { .. }, Response::Store(ReadOk { .. }))
                | (Write { .. }, Response::Store(WriteOk))
                | (Cas { .. }, Response::Store(CasOk))
        ),
        Outcome::Failed { code, .. } => match *code {
            ErrorCode::KEY_DOES_NOT_EXIST => !matches!(request, Write { .. }),
            ErrorCode::PRECONDITION_FAILED => matches!(request, Cas { .. }),
            code => code != ErrorCode::KEY_ALREADY_EXISTS,
        },
        Outcome::Unknown => true,
    }
}
