//! The reference solution for all three extensions, as a submodule of `server/clients.rs`.
//!
//! Each key holds a cell with a value, a deadline and a version. A command reads its cells,
//! computes the result locally, and writes them back with compare-and-set in one transaction. If
//! any cell has changed in the meantime, it starts over.
//!
//! Deadlines come from the gateway's clock. Cells are never deleted, and even reads use the log.

use std::collections::BTreeMap;
use std::mem::take;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use splitbrain::ErrorCode;
use splitbrain::store::{Op, Request, Response, Value, execute};

use super::{Command, OK, Query, Reply, Session, error_reply};

type Result<T> = std::result::Result<T, (ErrorCode, String)>;
type Cells = BTreeMap<String, Cell>;

#[derive(Default, Serialize, Deserialize)]
struct Cell {
    value: Value,
    deadline_ms: Option<u128>,
    version: u64,
}

/// The version of each key that a connection is watching.
#[derive(Default)]
pub struct Watched(BTreeMap<String, u64>);

impl Session<'_> {
    pub fn handle_extended(&mut self, args: &[Vec<u8>], watched: &mut Watched) -> Reply {
        let strings = args.iter().map(|arg| str::from_utf8(arg).ok());
        let Some(strings) = strings.collect::<Option<Vec<_>>>() else { return self.handle(args) };
        let reply = match (strings[0].to_uppercase().as_str(), &strings[1..]) {
            ("EXEC", []) if self.multi.as_ref().is_some_and(|multi| !multi.has_error) => {
                let queries = self.multi.take().unwrap_or_default().queries;
                self.exec(queries, &take(watched))
            }
            ("EXEC" | "DISCARD", []) => {
                watched.0.clear();
                Ok(self.handle(args))
            }
            _ if self.multi.is_some() => Ok(self.handle(args)),
            ("WATCH", keys @ [_, ..]) => self.watch(keys, watched),
            ("UNWATCH", []) => {
                watched.0.clear();
                Ok(OK)
            }
            ("SET", [key, value, option, duration]) if option.eq_ignore_ascii_case("PX") => {
                self.set_expiring(key, value, duration)
            }
            ("ONCE", [token, ..]) => self.once(token, &args[2..]),
            _ => match Command::parse(args) {
                Ok(Command::Query(query)) if !query.ops.is_empty() => self
                    .update(query.ops.iter().map(Op::key), |cells| apply(&query.ops, cells))
                    .map(|results| query.reply(&mut results.into_iter())),
                _ => Ok(self.handle(args)),
            },
        };
        reply.unwrap_or_else(error_reply)
    }

    fn set_expiring(&self, key: &str, value: &str, duration: &str) -> Result<Reply> {
        let Ok(duration_ms @ 1..) = duration.parse::<u64>() else {
            return Ok(Reply::error("the duration must be a positive integer"));
        };
        self.update([key], |cells| {
            apply(&[Op::Write { key: key.into(), value: value.into() }], cells)?;
            let cell = cells.entry(key.into()).or_default();
            cell.deadline_ms = Some(now_ms() + u128::from(duration_ms));
            Ok(OK)
        })
    }

    fn watch(&self, keys: &[&str], watched: &mut Watched) -> Result<Reply> {
        for key in keys {
            let version = self.update([*key], |cells| Ok(cells[*key].version))?;
            watched.0.entry((*key).into()).or_insert(version);
        }
        Ok(OK)
    }

    fn exec(&self, queries: Vec<Query>, Watched(watched): &Watched) -> Result<Reply> {
        let ops = Vec::from_iter(queries.iter().flat_map(|query| query.ops.clone()));
        let keys = ops.iter().map(Op::key).chain(watched.keys().map(String::as_str));
        let results = self.update(keys, |cells| {
            let is_unchanged = watched.iter().all(|(key, seen)| cells[key].version == *seen);
            is_unchanged.then(|| apply(&ops, cells)).transpose()
        })?;
        let Some(mut results) = results.map(Vec::into_iter) else { return Ok(Reply::NullArray) };
        Ok(Reply::Array(queries.into_iter().map(|query| query.reply(&mut results)).collect()))
    }

    fn once(&self, token: &str, command: &[Vec<u8>]) -> Result<Reply> {
        let Ok(Command::Query(query)) = Command::parse(command) else {
            return Ok(Reply::error("ONCE must be followed by a token and a valid command"));
        };
        let token = format!("\0token:{token}");
        let keys = query.ops.iter().map(Op::key).chain([token.as_str()]);
        let (first, results): (Vec<Op>, Vec<Value>) = self.update(keys, |cells| {
            if let Some(saved) = &cells[&token].value {
                return Ok(serde_json::from_str(saved).unwrap_or_default());
            }
            let outcome = (query.ops.clone(), apply(&query.ops, cells)?);
            cells.entry(token.clone()).or_default().value = Some(json(&outcome));
            Ok(outcome)
        })?;
        if first != query.ops {
            return Ok(Reply::error("this token was already used for a different command"));
        }
        Ok(query.reply(&mut results.into_iter()))
    }

    /// Atomically reads and changes the cells of these keys.
    fn update<'k, T>(
        &self,
        keys: impl IntoIterator<Item = &'k str>,
        change: impl Fn(&mut Cells) -> Result<T>,
    ) -> Result<T> {
        let keys = Vec::from_iter(keys.into_iter().map(String::from));
        // Compare-and-set needs the key to exist, which an empty append ensures.
        let read = |key: &String| {
            [Op::Append { key: key.clone(), value: String::new() }, Op::Read { key: key.clone() }]
        };
        loop {
            let results = self.transact(keys.iter().flat_map(read).collect())?;
            let values = results.into_iter().skip(1).step_by(2).flatten();
            let old = BTreeMap::from_iter(keys.iter().cloned().zip(values));
            let mut cells = old.iter().map(|(key, text)| (key.clone(), decode(text))).collect();
            let result = change(&mut cells)?;
            let write = |(key, from)| Op::Cas { to: json(&cells[&key]), key, from };
            match self.transact(old.into_iter().map(write).collect()) {
                Err((ErrorCode::PRECONDITION_FAILED | ErrorCode::TXN_CONFLICT, _)) => {}
                written => return written.map(|_| result),
            }
        }
    }

    fn transact(&self, ops: Vec<Op>) -> Result<Vec<Value>> {
        if ops.is_empty() {
            return Ok(Vec::new());
        }
        match self.call_node(Request::Txn(ops))? {
            Response::TxnOk(results) => Ok(results),
            other => Err((ErrorCode::CRASH, format!("unexpected response {other:?}"))),
        }
    }
}

fn apply(ops: &[Op], cells: &mut Cells) -> Result<Vec<Value>> {
    let done =
        execute(ops, |key| cells[key].value.clone()).map_err(|code| (code, String::new()))?;
    for op in ops.iter().filter(|op| !op.is_read()) {
        let cell = cells.entry(op.key().into()).or_default();
        cell.value.clone_from(&done.writes[op.key()]);
        cell.version += 1;
        if matches!(op, Op::Write { .. } | Op::Delete { .. }) {
            cell.deadline_ms = None;
        }
    }
    Ok(done.results)
}

fn decode(text: &str) -> Cell {
    let cell: Cell = serde_json::from_str(text).unwrap_or_default();
    if cell.deadline_ms.is_some_and(|deadline| deadline <= now_ms()) {
        return Cell { version: cell.version + 1, ..Cell::default() };
    }
    cell
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("strings and numbers can be encoded")
}

fn now_ms() -> u128 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()
}
