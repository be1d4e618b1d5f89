//! How version 1 recipes name and classify calls. Frozen, mistakes included: any change here makes
//! saved runs replay differently.

use super::decoder::{CallClass, Request};
use super::signature::{Resource, Signature};

pub(super) type Kind = (Signature, CallClass);

/// Attaches the version 1 name and class to a request, unless they match its own.
pub(super) fn annotate(request: Request, (old, class): Kind) -> Request {
    let new = &request.signature;
    let differs = (&old.verb, old.resource.name(), old.commit, class)
        != (&new.verb, new.resource.name(), new.commit, request.class);
    Request { v1: differs.then_some((old, class)), ..request }
}

#[derive(Default)]
pub(super) struct Connection {
    /// The last write of the open transaction.
    pub(super) transaction: Option<Signature>,
    /// The most important SQL statement since the last `Sync`.
    pub(super) batch: Option<Kind>,
}

impl Connection {
    pub(super) fn add_sql(&mut self, (mut kind, mut class): Kind) {
        match (&mut self.transaction, &*kind.verb) {
            (Some(last), "COMMIT") if last.verb.is_empty() => class = CallClass::Control,
            (Some(last), "COMMIT") => kind = last.committed_by("COMMIT"),
            (Some(last), _) if class == CallClass::Write => {
                (*last, class) = (kind.clone(), CallClass::UncommittedWrite);
            }
            (None, "BEGIN" | "START") => self.transaction = Some(Signature::default()),
            _ => {}
        }
        self.batch = self
            .batch
            .take()
            .filter(|it| it.1.importance() > class.importance())
            .or(Some((kind, class)));
    }

    /// Classifies a Redis command. `kind` has the command's first argument as its key.
    pub(super) fn redis(&mut self, mut kind: Signature) -> Kind {
        let name = kind.verb.clone();
        let class = match (&*name, &mut self.transaction) {
            (
                "AUTH" | "CLIENT" | "COMMAND" | "HELLO" | "INFO" | "PING" | "QUIT" | "REPLCONF"
                | "SELECT",
                _,
            ) => CallClass::Housekeeping,
            ("DISCARD" | "MULTI" | "SCRIPT" | "UNWATCH" | "WATCH", _) => CallClass::Control,
            (
                "EXISTS" | "GET" | "HEXISTS" | "HGET" | "HGETALL" | "HMGET" | "KEYS" | "LINDEX"
                | "LLEN" | "LRANGE" | "MGET" | "PTTL" | "SCAN" | "SCARD" | "SISMEMBER" | "SMEMBERS"
                | "TTL" | "TYPE" | "XLEN" | "XRANGE" | "XREAD" | "ZCARD" | "ZRANGE" | "ZSCORE",
                _,
            ) => CallClass::Read,
            ("EXEC", Some(last)) => {
                kind = last.committed_by("EXEC");
                CallClass::Write
            }
            (_, Some(last)) => {
                last.clone_from(&kind);
                CallClass::UncommittedWrite
            }
            (_, None) => CallClass::Write,
        };
        self.transaction.take_if(|_| ["EXEC", "DISCARD"].contains(&&*name));
        self.transaction = self.transaction.take().or((name == "MULTI").then(Signature::default));
        (kind, class)
    }
}

/// The first 16 KiB of a query on one line, without leading comments.
pub(super) fn one_line(bytes: &[u8]) -> String {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(16 << 10)]);
    let lines = head.lines().filter(|line| !line.trim_start().starts_with("--"));
    let sql = Vec::from_iter(lines.flat_map(str::split_whitespace)).join(" ");
    let sql = sql.strip_prefix("/*").and_then(|it| it.split_once("*/")).map_or(&*sql, |it| it.1);
    sql.trim().trim_end_matches(';').into()
}

/// Classifies the result of [`one_line`] by its words.
pub(super) fn sql(sql: &str) -> Kind {
    let code = Vec::from_iter(sql.split('\'').step_by(2)).join(" ").replace('"', "").to_lowercase();
    let words = code.split(|it: char| !it.is_alphanumeric() && it != '_' && it != '.');
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    let after = |at: usize| words.get(at).map_or("", |it| it.trim_start_matches("public."));
    let writes = (0..words.len()).find_map(|at| match (words[at], after(at + 1)) {
        ("insert" | "merge", "into") | ("delete", "from") => Some((words[at], after(at + 2))),
        ("update", table) if at == 0 || !["for", "do", "key"].contains(&words[at - 1]) => {
            Some(("update", table))
        }
        _ => None,
    });
    let table = words.iter().position(|it| *it == "from").map(|at| after(at + 1));
    let (verb, table, class) = match (after(0), writes, table) {
        (_, Some((verb, table)), _) => (verb, table, CallClass::Write),
        ("commit" | "end", ..) => ("commit", "", CallClass::Write),
        (verb @ ("begin" | "start" | "rollback" | "abort" | "savepoint" | "release"), ..) => {
            (verb, "", CallClass::Control)
        }
        (verb @ ("" | "set" | "show" | "reset" | "discard" | "deallocate"), ..) => {
            (verb, "", CallClass::Housekeeping)
        }
        ("select", _, None) if after(1) == "1" => ("select", "", CallClass::Housekeeping),
        ("select" | "with", _, Some(table)) if table.starts_with("pg_") => {
            ("select", "", CallClass::Housekeeping)
        }
        ("select" | "with", _, table) => ("select", table.unwrap_or(after(1)), CallClass::Read),
        (verb, ..) => (verb, "", CallClass::Write),
    };
    // Recipes store these names, which have at most 60 characters.
    let table = table.chars().take(59_usize.saturating_sub(verb.len())).collect();
    let verb = String::from_iter(verb.to_uppercase().chars().take(60));
    (Signature::new(&verb, Resource::Table(table)), class)
}
