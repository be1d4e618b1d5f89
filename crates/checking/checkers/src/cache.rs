//! Judges caches: whether reads return rows that are new enough.
//!
//! PROBLEM     A hot key has hundreds of open operations, which is too many for a search.
//! IDEA        Each row carries its version, and the moment at which the database had it. So one
//!             pass is enough: it keeps the newest acknowledged version of each key.
//! RULES       `CACHE-STALE`    a read returns an older version than that of a write that was
//!                              acknowledged before the read began.
//!             `CACHE-EXPIRED`  a read returns a row that was older than `AGE_MAX` when the read
//!                              began.
//!             `CACHE-FORGED`   an answer does not fit its request, a read returns a value that
//!                              nobody wrote or whose write was refused, or an error claims
//!                              something about the key.
//! CAVEATS     While a write is open, reads may alternate between the old value and the new one.
//!             The database's clock must show the true time. Rows are not signed: a node that makes
//!             one from JSON can lie about its age.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use splitbrain_core::workload::cache::{AGE_MAX, Cache, Request, Response, Row};
use splitbrain_core::workload::key_name;
use splitbrain_core::{End, ErrorCode, History, Operation, Outcome, SharedSort, Verdict, ms};

use crate::Judge;
use crate::cases::Cases;

/// How far the clocks of the database and of a cache may drift apart in a run.
const DRIFT: Duration = ms(5);

impl Judge for Cache {
    /// Finds `CACHE-FORGED`, `CACHE-STALE` and `CACHE-EXPIRED`.
    fn judge(history: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        forged(history).into_verdict(&mut verdict);
        let sources = sources(history);
        stale(history, &sources).into_verdict(&mut verdict);
        expired(history, &sources).into_verdict(&mut verdict);
        if reads(history).next().is_none() {
            verdict.undecided.push("no read completed".into());
        }
        verdict
    }
}

/// The reads that got a row of their key, in the order of their beginnings.
fn reads(history: &History<Cache>) -> impl Iterator<Item = (usize, &Operation<Cache>, Row)> {
    history.operations.iter().enumerate().filter_map(|(at, it)| match (it.request, it.response()) {
        (Request::Read { key }, Some(Response::ReadOk { row })) if row.key() == key => {
            Some((at, it, *row))
        }
        _ => None,
    })
}

/// For each row, the first operation that has got it: probably the one that filled the cache.
fn sources(history: &History<Cache>) -> BTreeMap<Row, usize> {
    let mut sources = BTreeMap::new();
    for (at, it) in history.operations.iter().enumerate() {
        if let Some(Response::ReadOk { row } | Response::WriteOk { row }) = it.response() {
            sources.entry(*row).or_insert(at);
        }
    }
    sources
}

fn forged(history: &History<Cache>) -> Cases {
    // For each key and value, its first write. One that was refused counts only if all were.
    let mut writes: BTreeMap<(u64, u64), usize> = BTreeMap::new();
    for (at, it) in history.operations.iter().enumerate() {
        if let Request::Write { key, value } = it.request {
            let first = writes.entry((key, value)).or_insert(at);
            if history.operations[*first].end() == End::Failed {
                *first = at;
            }
        }
    }
    let mut cases = Cases::new("CACHE-FORGED");
    for (at, it) in history.operations.iter().enumerate() {
        if let Some(why) = misfit(it) {
            cases.add(|| format!("{} {why}", who(it)), [at]);
        }
    }
    for (at, it, row) in reads(history).filter(|(.., row)| (row.value(), row.origin().0) != (0, 0))
    {
        let write = writes.get(&(row.key(), row.value())).copied();
        let why = match write.map(|write| &history.operations[write]) {
            None => "nobody wrote it",
            Some(write) if write.end() == End::Failed => "its write was rejected",
            Some(write) if it.precedes(write) => "it was written later",
            Some(_) => continue,
        };
        let sentence = || format!("{} returned {}, but {why}", who(it), row.value());
        cases.add(sentence, write.into_iter().chain([at]));
    }
    cases
}

/// Why an answer does not fit its request, if it does not.
fn misfit(it: &Operation<Cache>) -> Option<String> {
    const ABOUT_THE_KEY: [ErrorCode; 3] = [
        ErrorCode::KEY_DOES_NOT_EXIST,
        ErrorCode::KEY_ALREADY_EXISTS,
        ErrorCode::PRECONDITION_FAILED,
    ];
    match (it.request, &it.outcome) {
        (_, Outcome::Failed { code, .. }) if ABOUT_THE_KEY.contains(code) => {
            Some(format!("failed with error {code}, but every key must be readable and writable"))
        }
        (_, Outcome::Failed { .. } | Outcome::Unknown) => None,
        (Request::Read { key }, Outcome::Ok(Response::ReadOk { row })) => {
            (row.key() != key).then(|| format!("returned {row:?}, which belongs to another key"))
        }
        (Request::Write { key, value }, Outcome::Ok(Response::WriteOk { row })) => {
            let is_other = (row.key(), row.value()) != (key, value);
            is_other.then(|| format!("was acknowledged with the wrong row, {row:?}"))
        }
        (Request::Read { .. }, Outcome::Ok(_)) => Some("got a write response".into()),
        (Request::Write { .. }, Outcome::Ok(_)) => Some("got a read response".into()),
    }
}

fn stale(history: &History<Cache>, sources: &BTreeMap<Row, usize>) -> Cases {
    let acknowledged = history.operations.iter().enumerate().filter_map(|(at, it)| {
        let Some(Response::WriteOk { row }) = it.response() else { return None };
        Some((it.completed?, at, *row)).filter(|_| misfit(it).is_none())
    });
    let mut acknowledged: Vec<_> = acknowledged.collect();
    acknowledged.shared_sort_by_key(|(when, ..)| when.order);
    let mut acknowledged = acknowledged.into_iter().peekable();
    let mut newest = BTreeMap::new();
    let mut cases = Cases::new("CACHE-STALE");
    for (at, it, row) in reads(history) {
        while let Some(write) = acknowledged.next_if(|(when, ..)| when.order < it.invoked.order) {
            let known = newest.entry(write.2.key()).or_insert(write);
            if known.2.origin() < write.2.origin() {
                *known = write;
            }
        }
        if let Some((when, write, new)) = newest.get(&row.key())
            && row.origin().0 < new.origin().0
        {
            let (writer, old) = (history.operations[*write].process, row.value());
            let sentence = || {
                let later = format!("{} began later and returned the stale value {old}", who(it));
                format!("{writer} wrote {new:?} at {}, but {later}", when.at)
            };
            cases.add(sentence, BTreeSet::from([sources[&row], *write, at]));
        }
    }
    cases
}

fn expired(history: &History<Cache>, sources: &BTreeMap<Row, usize>) -> Cases {
    let mut cases = Cases::new("CACHE-EXPIRED");
    for (at, it, row) in reads(history) {
        let (_, read) = row.origin();
        if it.invoked.at > read && it.invoked.at.since(read) > AGE_MAX + DRIFT {
            let (age, most) = (it.invoked.at.since(read).as_millis(), AGE_MAX.as_millis());
            let sentence = || {
                let old = format!("a row that was fetched from the database {age}ms earlier");
                format!("{} returned {old}; the staleness limit is {most}ms", who(it))
            };
            cases.add(sentence, BTreeSet::from([sources[&row], at]));
        }
    }
    cases
}

/// `c1's read of x on n2`
fn who(it: &Operation<Cache>) -> String {
    let kind = if matches!(it.request, Request::Read { .. }) { "read" } else { "write" };
    format!("{}'s {kind} of {} on {}", it.process, key_name(it.request.key()), it.node)
}
