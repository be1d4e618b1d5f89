//! `lin-kv` and `txn-list-append` in commands that every Redis understands.
//!
//! RULES       1. An error is definite only if Redis gives it before it executes a command.
//!             2. If `MULTI` is refused, the commands after it are executed one by one. So the
//!                transaction has failed only if they were all refused, too.
//!             3. Redis Cluster executes a transaction only if its keys have one slot. So for a
//!                server that has shown this, keys get a hash tag: see slots.rs.

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::lin_kv::{self, LinKv};
use splitbrain_core::workload::txn_list_append::{Op, Request, Response, TxnListAppend};
use splitbrain_core::{ErrorCode, Outcome};
use splitbrain_maelstrom::protocol::shown;

use super::reply::{Reply, several};
use super::{Answer, Dialect, slots};

pub(in crate::chaos) const REGISTERS: Dialect<LinKv> =
    Dialect { write: write_register, read: read_register };
pub(in crate::chaos) const LISTS: Dialect<TxnListAppend> =
    Dialect { write: write_transaction, read: read_transaction };

/// The first words of definite errors (rule 1).
const DEFINITE: &str = "TRYAGAIN CLUSTERDOWN READONLY LOADING MASTERDOWN NOREPLICAS MOVED ASK \
                        CROSSSLOT BUSY MISCONF OOM NOAUTH NOPERM EXECABORT";

/// Writes a command.
pub(in crate::chaos) fn command(words: &[impl AsRef<[u8]>], to: &mut Vec<u8>) {
    to.extend_from_slice(format!("*{}\r\n", words.len()).as_bytes());
    for word in words.iter().map(AsRef::as_ref) {
        to.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat());
    }
}

fn write_register(request: &lin_kv::Request, _: u64, out: &mut Vec<u8>) {
    let key = request.key().to_string();
    match request {
        lin_kv::Request::Read { .. } => command(&["GET", &key], out),
        lin_kv::Request::Write { value, .. } => command(&["SET", &key, &value.to_string()], out),
        lin_kv::Request::Cas { from, to, .. } => {
            command(&["SET", &key, &to.to_string(), "IFEQ", &from.to_string()], out);
        }
    }
}

fn read_register(bytes: &[u8], request: &lin_kv::Request, _: u64) -> Answer<LinKv> {
    use lin_kv::Request::{Read, Write};
    let Some((length, replies)) = several(bytes, 1, 0)? else { return Ok(None) };
    let wrong = || unfit::<LinKv>(request, &bytes[..length]);
    let outcome = match (&replies[0], request) {
        (error @ Reply::Error(_), _) => refusal(error).unwrap_or(Outcome::Unknown),
        (Reply::SimpleString(ok), Write { .. }) if ok == b"OK" => {
            Outcome::Ok(lin_kv::Response::WriteOk)
        }
        (Reply::Null, Read { .. }) => failed(ErrorCode::KEY_DOES_NOT_EXIST, ""),
        (Reply::BulkString(bytes), Read { .. }) => {
            let text = String::from_utf8_lossy(bytes);
            Outcome::Ok(lin_kv::Response::ReadOk { value: text.parse().map_err(|_| wrong())? })
        }
        _ => return Err(wrong()),
    };
    Ok(Some((length, outcome)))
}

fn write_transaction(Request::Txn { txn }: &Request, _: u64, to: &mut Vec<u8>) {
    command(&["MULTI"], to);
    for op in txn {
        match op {
            Op::Read { key, .. } => command(&["GET", &slots::name(*key)], to),
            Op::Append { key, element } => {
                command(&["APPEND", &slots::name(*key), &format!("{element},")], to);
            }
        }
    }
    command(&["EXEC"], to);
}

fn read_transaction(bytes: &[u8], request: &Request, _: u64) -> Answer<TxnListAppend> {
    let Request::Txn { txn } = request;
    let Some((length, replies)) = several(bytes, txn.len() + 2, 0)? else { return Ok(None) };
    let wrong = || unfit::<TxnListAppend>(request, &bytes[..length]);
    let is_error = |reply: &Reply| matches!(reply, Reply::Error(_));
    let outcome = match &replies[..] {
        [Reply::Error(_), ops @ .., _] => {
            let all: Option<Vec<_>> = ops.iter().map(refusal).collect(); // rule 2
            all.and_then(|mut all| all.pop()).unwrap_or(Outcome::Unknown)
        }
        [.., error @ Reply::Error(_)] => refusal(error).unwrap_or(Outcome::Unknown),
        [.., Reply::Null] => failed(ErrorCode::TXN_CONFLICT, ""),
        [.., Reply::Array(results)] if results.iter().any(is_error) => Outcome::Unknown,
        [.., Reply::Array(results)] if results.len() == txn.len() => {
            let done: Option<_> = txn.iter().zip(results).map(executed).collect();
            Outcome::Ok(Response::TxnOk { txn: done.ok_or_else(wrong)? })
        }
        _ => return Err(wrong()),
    };
    Ok(Some((length, outcome)))
}

/// A micro-operation with its result; `None` if the reply is none.
fn executed((op, reply): (&Op, &Reply)) -> Option<Op> {
    match (op, reply) {
        (Op::Append { .. }, Reply::Integer(_)) | (Op::Read { .. }, Reply::Null) => Some(op.clone()),
        (&Op::Read { key, .. }, Reply::BulkString(bytes)) => {
            let text = str::from_utf8(bytes).ok()?;
            let elements = text.strip_suffix(',')?.split(',').map(|it| it.parse().ok());
            Some(Op::Read { key, list: Some(elements.collect::<Option<_>>()?) })
        }
        _ => None,
    }
}

/// The outcome, if the reply is a definite error.
fn refusal<R>(reply: &Reply) -> Option<Outcome<R>> {
    let Reply::Error(text) = reply else { return None };
    let is_definite = DEFINITE.split(' ').any(|code| text.split(' ').next() == Some(code));
    is_definite.then(|| failed(ErrorCode::TEMPORARILY_UNAVAILABLE, text))
}

fn failed<R>(code: ErrorCode, text: &str) -> Outcome<R> {
    Outcome::Failed { code, text: text.into() }
}

fn unfit<W: Workload>(request: &W::Request, answer: &[u8]) -> String {
    let (request, answer) = (W::describe_request(request), shown(answer));
    format!(
        "the server answered `{request}` with `{answer}`, which is not a valid Redis reply to \
         that command"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_has_failed_only_if_nothing_was_executed() {
        let txn = vec![Op::Append { key: 0, element: 7 }, Op::Read { key: 0, list: None }];
        for (replies, expected) in [
            ("+OK +QUEUED +QUEUED *2 :4 $4 3,7,", "x {3 7}"),
            ("+OK -READONLY +QUEUED -EXECABORT", "failed"),
            ("+OK +QUEUED +QUEUED *-1", "failed"),
            ("+OK +QUEUED +QUEUED -TRYAGAINLATER", "unknown"),
            ("+OK +QUEUED +QUEUED *2 :4 -OOM", "unknown"),
            ("-LOADING -LOADING -LOADING -ERR", "failed"),
            ("-LOADING :2 -LOADING -EXECABORT", "unknown"),
            ("+OK +QUEUED +QUEUED *1 :4", "wrong"),
            ("+OK +QUEUED +QUEUED *2 :4 $3 3,7", "wrong"),
        ] {
            let bytes = format!("{replies} ").replace(' ', "\r\n");
            let read = read_transaction(bytes.as_bytes(), &Request::Txn { txn: txn.clone() }, 0);
            let meaning = match read.map(|it| it.unwrap().1) {
                Ok(Outcome::Ok(response)) => TxnListAppend::describe_response(&response),
                Ok(Outcome::Failed { .. }) => "failed".into(),
                Ok(Outcome::Unknown) => "unknown".into(),
                Err(_) => "wrong".into(),
            };
            assert_eq!(meaning, expected, "{replies}");
        }
    }
}
