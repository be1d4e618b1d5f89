//! `txn-list-append` and `txn-rw-register`: converts the operations of clients to transactions.
//!
//! PROBLEM     The judges of transactions need columns of numbers, but a run records requests and
//!             responses.
//! IDEA        Each operation is one transaction, with the same index in the history. A response
//!             counts only if it fits the request: it must have the same micro-operations, with the
//!             results of the reads.
//! RULES       `TXN-WRONG-ANSWER`  a response has other micro-operations than its request.
//!             All other findings are those of list_append.rs and rw_register.rs. By default,
//!             histories must be strictly serializable.
//! READ NEXT   list_append.rs → rw_register.rs

use splitbrain_core::workload::txn_list_append::{self, TxnListAppend};
use splitbrain_core::workload::txn_rw_register::{self, TxnRwRegister};
use splitbrain_core::workload::{Workload, key_name};
use splitbrain_core::{End, History, Operation, Outcome, Verdict};

use crate::cases::Cases;
use crate::consistency::Model;
use crate::isolation::Options;
use crate::transaction::{Key, MicroOp, Name, Seen, Transactions, Value};
use crate::{Judge, list_append, rw_register};

/// The consistency model that both workloads promise.
const PROMISED: &[Model] = &[Model::StrictSerializable];

impl Judge for TxnListAppend {
    /// Returns the findings of [`list_append::judge`], and `TXN-WRONG-ANSWER`.
    fn judge(history: &History<Self>) -> Verdict {
        Self::judge_as(history, PROMISED)
    }

    fn judge_as(history: &History<Self>, models: &[Model]) -> Verdict {
        let (transactions, mut verdict) = converted(history);
        let options = Options { models: models.to_vec(), ..Options::default() };
        verdict.merge(list_append::judge(&transactions, &options));
        verdict
    }
}

impl Judge for TxnRwRegister {
    /// Returns the findings of [`rw_register::judge`], and `TXN-WRONG-ANSWER`.
    fn judge(history: &History<Self>) -> Verdict {
        Self::judge_as(history, PROMISED)
    }

    fn judge_as(history: &History<Self>, models: &[Model]) -> Verdict {
        let (transactions, mut verdict) = converted(history);
        let options = Options::expecting(models.to_vec());
        verdict.merge(rw_register::judge(&transactions, &options));
        verdict
    }
}

/// A workload whose operations are transactions.
trait Transactional: Workload {
    /// A micro-operation.
    type Op;

    fn asked(request: &Self::Request) -> &[Self::Op];

    fn answered(response: &Self::Response) -> &[Self::Op];

    /// Whether `answer` is the micro-operation `asked` with its result.
    fn answers(asked: &Self::Op, answer: &Self::Op) -> bool;

    /// Converts the micro-operation to numbers.
    fn numbered(op: &Self::Op, names: &mut Transactions) -> Numbered;
}

impl Transactional for TxnListAppend {
    type Op = txn_list_append::Op;

    fn asked(txn_list_append::Request::Txn { txn }: &Self::Request) -> &[Self::Op] {
        txn
    }

    fn answered(txn_list_append::Response::TxnOk { txn }: &Self::Response) -> &[Self::Op] {
        txn
    }

    fn answers(asked: &Self::Op, answer: &Self::Op) -> bool {
        use txn_list_append::Op::Read;
        match (asked, answer) {
            (Read { key, .. }, Read { key: of, .. }) => key == of,
            _ => asked == answer,
        }
    }

    fn numbered(op: &Self::Op, names: &mut Transactions) -> Numbered {
        match op {
            txn_list_append::Op::Read { key, list } => {
                let list = list.as_deref().unwrap_or_default();
                let values = list.iter().map(|element| value(names, *element)).collect();
                Numbered::ReadList(key_of(names, *key), values)
            }
            txn_list_append::Op::Append { key, element } => {
                Numbered::Append(key_of(names, *key), value(names, *element))
            }
        }
    }
}

impl Transactional for TxnRwRegister {
    type Op = txn_rw_register::Op;

    fn asked(txn_rw_register::Request::Txn { txn }: &Self::Request) -> &[Self::Op] {
        txn
    }

    fn answered(txn_rw_register::Response::TxnOk { txn }: &Self::Response) -> &[Self::Op] {
        txn
    }

    fn answers(asked: &Self::Op, answer: &Self::Op) -> bool {
        use txn_rw_register::Op::Read;
        match (asked, answer) {
            (Read { key, .. }, Read { key: of, .. }) => key == of,
            _ => asked == answer,
        }
    }

    fn numbered(op: &Self::Op, names: &mut Transactions) -> Numbered {
        match op {
            txn_rw_register::Op::Read { key, value: None } => {
                Numbered::ReadList(key_of(names, *key), Vec::new())
            }
            txn_rw_register::Op::Read { key, value: Some(shown) } => {
                Numbered::Read(key_of(names, *key), value(names, *shown))
            }
            txn_rw_register::Op::Write { key, value: new } => {
                Numbered::Write(key_of(names, *key), value(names, *new))
            }
        }
    }
}

/// A micro-operation, with numbers for keys and values.
enum Numbered {
    /// A read of a list. An empty list is the same as a register without a value.
    ReadList(Key, Vec<Value>),
    Read(Key, Value),
    Write(Key, Value),
    Append(Key, Value),
}

impl Numbered {
    fn as_micro_op(&self) -> MicroOp<'_> {
        match self {
            Self::ReadList(key, list) if list.is_empty() => {
                MicroOp::Read { key: *key, seen: Seen::Nothing }
            }
            Self::ReadList(key, list) => MicroOp::Read { key: *key, seen: Seen::List(list) },
            Self::Read(key, value) => MicroOp::Read { key: *key, seen: Seen::Value(*value) },
            Self::Write(key, value) => MicroOp::Write { key: *key, value: *value },
            Self::Append(key, value) => MicroOp::Append { key: *key, value: *value },
        }
    }
}

fn key_of(names: &mut Transactions, number: u64) -> Key {
    names.key(Name::Text(&key_name(number)))
}

fn value(names: &mut Transactions, number: u64) -> Value {
    match i64::try_from(number) {
        Ok(number) => names.value(Name::Integer(number)),
        Err(_) => names.value(Name::Text(&number.to_string())),
    }
}

/// Converts the history to transactions. The verdict has the responses that do not fit their
/// requests.
fn converted<W: Transactional>(history: &History<W>) -> (Transactions, Verdict) {
    let mut transactions = Transactions::default();
    let mut wrong = Cases::new("TXN-WRONG-ANSWER");
    for (at, operation) in history.operations.iter().enumerate() {
        let asked = numbered::<W>(W::asked(&operation.request), &mut transactions);
        let asked: Vec<MicroOp<'_>> = asked.iter().map(Numbered::as_micro_op).collect();
        let place = operation.invoked.order;
        let id = transactions.begin(operation.process, place, &asked);
        let Some(completed) = operation.completed else { continue };
        let answer = operation.response().map(W::answered);
        let fits = answer.is_none_or(|answer| is_answer::<W>(operation, answer));
        let (end, answer) = match operation.outcome {
            Outcome::Ok(_) if fits => (End::Ok, answer.unwrap_or_default()),
            Outcome::Failed { .. } => (End::Failed, &[][..]),
            Outcome::Ok(_) | Outcome::Unknown => (End::Unknown, &[][..]),
        };
        if !fits {
            let sentence = || {
                let (process, node, end) = (operation.process, operation.node, completed.at);
                let asked = W::describe_request(&operation.request);
                format!(
                    "{process} asked {node} to {asked}, but the response at {end} was for a \
                     different request"
                )
            };
            wrong.add(sentence, [at]);
        }
        let answer = numbered::<W>(answer, &mut transactions);
        let answer: Vec<MicroOp<'_>> = answer.iter().map(Numbered::as_micro_op).collect();
        transactions.end(id, completed.order, end, &answer);
    }
    let mut verdict = Verdict::default();
    wrong.into_verdict(&mut verdict);
    (transactions, verdict)
}

fn numbered<W: Transactional>(ops: &[W::Op], names: &mut Transactions) -> Vec<Numbered> {
    ops.iter().map(|op| W::numbered(op, names)).collect()
}

fn is_answer<W: Transactional>(operation: &Operation<W>, answer: &[W::Op]) -> bool {
    let asked = W::asked(&operation.request);
    let mut pairs = asked.iter().zip(answer);
    let all = asked.len() == answer.len();
    all && pairs.all(|(asked, answer)| W::answers(asked, answer))
}
