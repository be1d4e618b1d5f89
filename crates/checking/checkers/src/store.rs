//! The judge of a store: registers are linearizable, transactions on lists are strictly
//! serializable, and no money appears or disappears.
//!
//! IDEA        No request mixes registers, lists and accounts. So the history is three histories,
//!             and each has a judge already. In each, the other requests stay as failures without
//!             content, so that all operations keep their numbers.
//! RULES       `NODE-REPLY-WRONG`  an answer that its request cannot have.
//! CAVEATS     With a request of another form, the verdict is unknown.

mod accounts;
mod missing;

use std::collections::BTreeSet;

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::lin_kv::{self, LinKv};
use splitbrain_core::workload::store::{
    OK, Op, Request, Response, Store, Value, elements, key_number, number,
};
use splitbrain_core::workload::txn_list_append::{self as lists, TxnListAppend};
use splitbrain_core::{Api, ErrorCode, History, Operation, Outcome, Verdict};

use crate::Judge;
use crate::cases::Cases;
use crate::isolation::NOTHING_SHOWN;

/// A request and its outcome, in the terms of another workload.
type Seen<A> = (<A as Api>::Request, Outcome<<A as Api>::Response>);

impl Judge for Store {
    fn judge(history: &History<Self>) -> Verdict {
        let all = &history.operations;
        let mut verdict = Verdict::default();
        let registers: Vec<_> = all.iter().map(of_register).collect();
        let lists: Vec<_> = all.iter().map(of_lists).collect();
        let is_known = |at: &usize| {
            registers[*at].is_some()
                || lists[*at].is_some()
                || accounts::is_known(all[*at].request.ops())
        };
        if let Some(at) = (0..all.len()).find(|at| !is_known(at)) {
            let request = Self::describe_request(&all[at].request);
            verdict.undecided.push(format!("no checker supports requests such as {request}"));
            return verdict;
        }
        verdict.merge(judge_part::<LinKv>(all, registers, &lin_kv::Request::Read { key: 0 }));
        verdict.findings.extend(missing::first(all, &lists));
        let nothing = lists::Request::Txn { txn: Vec::new() };
        verdict.merge(judge_part::<TxnListAppend>(all, lists, &nothing));
        verdict.undecided.retain(|why| why != NOTHING_SHOWN); // the registers may show enough
        accounts::judge(all, &mut verdict);
        report_wrong_answers(all, &mut verdict);
        if !all.iter().any(|it| matches!(it.response(), Some(Response::TxnOk(_)))) {
            verdict.undecided.push("no operation completed".into());
        }
        verdict
    }
}

/// Judges the operations that belong to the workload `W`, if any of them has succeeded.
fn judge_part<W: Judge>(
    all: &[Operation<Store>],
    seen: Vec<Option<Seen<W>>>,
    nothing: &W::Request,
) -> Verdict {
    if !seen.iter().flatten().any(|(_, outcome)| matches!(outcome, Outcome::Ok(_))) {
        return Verdict::NOTHING;
    }
    let operations = all.iter().zip(seen).map(|(operation, seen)| {
        let (request, outcome) =
            seen.unwrap_or_else(|| (nothing.clone(), failed(ErrorCode::ABORT)));
        let Operation { process, node, invoked, completed, last, .. } = *operation;
        Operation { process, node, request, invoked, completed, outcome, last }
    });
    W::judge(&History { operations: operations.collect() })
}

fn of_register(operation: &Operation<Store>) -> Option<Seen<LinKv>> {
    use lin_kv::Request::{Cas, Read, Write};
    use lin_kv::Response::{CasOk, ReadOk, WriteOk};
    let [op] = operation.request.ops() else { return None };
    let key = key_number(op.key()).filter(|key| key % 2 == 0)?;
    let request = match op {
        Op::Read { .. } => Read { key },
        Op::Write { value, .. } => Write { key, value: number(value)? },
        Op::Cas { from, to, .. } => Cas { key, from: number(from)?, to: number(to)? },
        _ => return None,
    };
    let outcome = outcome(operation, |results| match (&request, &results[0]) {
        (Read { .. }, None) => Some(failed(ErrorCode::KEY_DOES_NOT_EXIST)),
        (Read { .. }, Some(text)) => Some(Outcome::Ok(ReadOk { value: number(text)? })),
        (Write { .. }, _) => Some(Outcome::Ok(WriteOk)),
        (Cas { .. }, _) => Some(Outcome::Ok(CasOk)),
    });
    Some((request, outcome))
}

fn of_lists(operation: &Operation<Store>) -> Option<Seen<TxnListAppend>> {
    let convert = |(op, result): (&Op, &Value)| {
        let key = key_number(op.key()).filter(|key| key % 2 == 1)?;
        match (op, result) {
            (Op::Read { .. }, None) => Some(lists::Op::Read { key, list: None }),
            (Op::Read { .. }, Some(it)) => Some(lists::Op::Read { key, list: Some(elements(it)?) }),
            (Op::Append { value, .. }, _) => match elements(value)?[..] {
                [element] => Some(lists::Op::Append { key, element }),
                _ => None,
            },
            _ => None,
        }
    };
    let ops = Some(operation.request.ops()).filter(|ops| !ops.is_empty())?;
    let txn = ops.iter().map(|op| convert((op, &None))).collect::<Option<_>>()?;
    let outcome = outcome(operation, |results| {
        let txn = ops.iter().zip(results).map(convert).collect::<Option<_>>()?;
        Some(Outcome::Ok(lists::Response::TxnOk { txn }))
    });
    Some((lists::Request::Txn { txn }, outcome))
}

/// The outcome for another judge. An answer that makes no sense tells that judge nothing.
fn outcome<R>(
    operation: &Operation<Store>,
    convert: impl FnOnce(&[Value]) -> Option<Outcome<R>>,
) -> Outcome<R> {
    match &operation.outcome {
        Outcome::Failed { code, .. } => failed(*code),
        _ => results(operation).and_then(convert).unwrap_or(Outcome::Unknown),
    }
}

const fn failed<R>(code: ErrorCode) -> Outcome<R> {
    Outcome::Failed { code, text: String::new() }
}

/// The results of a transaction, if there is one for each operation.
fn results(operation: &Operation<Store>) -> Option<&[Value]> {
    match (&operation.request, operation.response()?) {
        (Request::Txn(ops), Response::TxnOk(results)) if ops.len() == results.len() => {
            Some(results)
        }
        _ => None,
    }
}

fn report_wrong_answers(all: &[Operation<Store>], verdict: &mut Verdict) {
    let written = all.iter().flat_map(|it| it.request.ops()).filter_map(|op| match op {
        Op::Write { value, .. } | Op::Cas { to: value, .. } => Some(value.as_str()),
        _ => None,
    });
    let written: BTreeSet<&str> = written.collect();
    let mut wrong = Cases::new("NODE-REPLY-WRONG");
    for (at, operation) in all.iter().enumerate().filter(|(_, it)| !fits(it, &written)) {
        let request = Store::describe_request(&operation.request);
        let answer = match &operation.outcome {
            Outcome::Failed { code, .. } => format!("the error {code}"),
            Outcome::Ok(response) => format!("{response:?}"),
            Outcome::Unknown => String::new(),
        };
        wrong.add(|| format!("{} answered {request} with {answer:.80}", operation.node), [at]);
    }
    wrong.into_verdict(verdict);
}

/// Whether the request can have this outcome. The errors 20 to 22 count as served, so only an
/// operation with a condition may cause them.
fn fits(operation: &Operation<Store>, written: &BTreeSet<&str>) -> bool {
    let mut ops = operation.request.ops().iter();
    match (&operation.request, &operation.outcome) {
        (_, Outcome::Unknown) => true,
        (_, Outcome::Failed { code, .. }) => match *code {
            ErrorCode::KEY_DOES_NOT_EXIST => ops.any(|op| matches!(op, Op::Cas { .. })),
            ErrorCode::PRECONDITION_FAILED => {
                ops.any(|op| matches!(op, Op::Cas { .. } | Op::Add { floor: Some(_), .. }))
            }
            code => code != ErrorCode::KEY_ALREADY_EXISTS,
        },
        (Request::Join(_), Outcome::Ok(response)) => *response == Response::JoinOk,
        (Request::Leave(_), Outcome::Ok(response)) => *response == Response::LeaveOk,
        (_, Outcome::Ok(_)) => results(operation)
            .is_some_and(|all| ops.zip(all).all(|(op, it)| is_result(op, it.as_deref(), written))),
    }
}

fn is_result(op: &Op, result: Option<&str>, written: &BTreeSet<&str>) -> bool {
    match (op, result) {
        (Op::Read { key }, Some(text)) => match key_number(key) {
            Some(key) if key % 2 == 0 => written.contains(text),
            Some(_) => elements(text).is_some(),
            None => text.parse::<i64>().is_ok(),
        },
        (Op::Read { .. } | Op::Delete { .. }, _) => true,
        (Op::Write { .. } | Op::Cas { .. }, _) => result == Some(OK),
        _ => result.is_some_and(|it| it.parse::<i64>().is_ok()),
    }
}
