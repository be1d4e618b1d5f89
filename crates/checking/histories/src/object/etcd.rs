//! Judges histories of etcd: keys with revisions, ranges, transactions and leases.
//!
//! IDEA        Each answer names the revision of the store, which grows by one with each change. So
//!             few orders fit, and the search is short although all keys are one object. A
//!             request without an answer can only take a revision that no answer gives to another.
//! RULES       The store is empty at first, with revision 1. No lease expires.
//! CAVEATS     The values in a read of a past revision only show what requests without an
//!             answer have done. They are not judged.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, Verdict, remark};

use super::Question;
use super::linearizable::{Meant, judge};
use super::names::{Call, Names};
use crate::linearizability::Words;
use crate::record::Record;
use crate::spec::{Spec, Text};
use crate::{FileError, Value};

pub(super) fn etcd(question: &Question<'_>) -> Result<Verdict, FileError> {
    let records = question.records;
    let changes = records.iter().filter(|it| matches!(&*it.function, "commit" | "revoke")).count();
    let last = records.iter().map(|it| number(&it.answered, "revision")).max().unwrap_or(0);
    if usize::try_from(last).is_ok_and(|last| last > changes + 1) {
        let why = format!(
            "the store reached revision {last}, but the history has only {changes} changes. \
             Either some clients are missing (pass the whole report directory), or the store did \
             not start empty"
        );
        return Ok(Verdict { undecided: vec![why], ..Verdict::NOTHING });
    }
    let mut verdict =
        judge(question, Names::default(), &Etcd::of(records, last), |_, call| meant(call))?;
    let past = records.iter().filter(|it| it.end == End::Ok && number(&it.asked, "revision") > 0);
    if let count @ 1.. = past.count() {
        let what = format!("{count} reads of past revisions were not checked for correct values");
        verdict.remarks.push((remark::WEAK.into(), what));
    }
    Ok(verdict)
}

fn meant(call: Call<'_>) -> Meant<Request> {
    let is_of = |kind| move |it: &Value| it.field(kind).is_some();
    let mut operations = list(call.asked, "then").iter().chain(list(call.asked, "else"));
    let is_operation =
        |it: &Value| ["get", "put", "delete"].into_iter().any(|kind| is_of(kind)(it));
    let is_read = match (call.function, call.asked) {
        ("range", asked) if is_of("get")(asked) => true,
        ("commit", Value::Map(_)) if operations.clone().all(is_operation) => {
            let branch = if is_set(call.answered, "failed") { "else" } else { "then" };
            let is_get = is_of("get");
            operations.all(is_get)
                || call.end == End::Ok && list(call.asked, branch).iter().all(is_get)
        }
        ("grant" | "revoke", Value::Int(_)) => false,
        ("compact" | "defragment", _) => return Ok(None),
        ("range" | "commit" | "grant" | "revoke", asked) => {
            return Err(format!("etcd's {} does not accept {asked}", call.function));
        }
        _ => return call.unknown("range, commit, grant, revoke, compact and defragment"),
    };
    let answered = (call.end == End::Ok).then(|| call.answered.clone());
    let counts = answered.is_some() || call.end == End::Unknown && !is_read;
    let (function, asked) = (call.function.into(), call.asked.clone());
    Ok(counts.then_some(Request { function, asked, answered, is_read }))
}

/// What the answers of a history say about its revisions.
struct Etcd {
    last: i64,
    /// The revisions that answered requests have made.
    taken: BTreeSet<i64>,
    /// For some revisions, a key and the value that they have written.
    written: BTreeMap<i64, (Text, Value)>,
    /// The revision of each key and value that was read, and that only one request writes.
    places: BTreeMap<(Text, Value), i64>,
}

impl Etcd {
    fn of(records: &[Record], last: i64) -> Self {
        let (mut taken, mut written) = (BTreeSet::new(), BTreeMap::new());
        let mut puts: BTreeMap<(Text, Value), u32> = BTreeMap::new();
        for Record { asked, answered, end, .. } in records {
            for put in list(asked, "then").iter().chain(list(asked, "else")) {
                let value = put.field("value").cloned().unwrap_or_default();
                *puts.entry((text(put, "put").into(), value)).or_default() += 1;
            }
            if *end != End::Ok {
                continue;
            }
            let applied = list(asked, if is_set(answered, "failed") { "else" } else { "then" });
            let results = list(answered, "results");
            if applied.iter().any(|it| it.field("put").is_some() && number(it, "lease") == 0)
                || results.iter().any(|it| number(it, "deleted") > 0)
            {
                taken.insert(number(answered, "revision"));
            }
            for pair in results.iter().flat_map(|it| list(it, "kvs")) {
                if let Some([Value::Text(key), value, Value::Int(revision), ..]) = pair.list()
                    && !value.is_nil()
                {
                    written.entry(*revision).or_insert_with(|| (key.clone(), value.clone()));
                }
            }
        }
        let once = written.iter().filter(|(_, pair)| puts.get(*pair) == Some(&1));
        let places = once.map(|(revision, pair)| (pair.clone(), *revision)).collect();
        Self { last, taken, written, places }
    }

    /// Whether a request without an answer may have made the newest revision of this store.
    fn is_free(&self, store: &Store) -> bool {
        let revision = store.revision;
        let has = |(key, value): &(Text, Value)| {
            store.keys.get(key).is_some_and(|it| it.revision == revision && it.value == *value)
        };
        let mut new = store.keys.iter().filter(|(_, it)| it.revision == revision);
        let place = |key: &Text, it: &Stored| self.places.get(&(key.clone(), it.value.clone()));
        revision <= self.last
            && !self.taken.contains(&revision)
            && self.written.get(&revision).is_none_or(has)
            && new.all(|(key, it)| place(key, it).is_none_or(|place| *place == revision))
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Request {
    function: Text,
    asked: Value,
    /// `None` if the outcome is unknown.
    answered: Option<Value>,
    is_read: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Store {
    revision: i64,
    keys: BTreeMap<Text, Stored>,
    leases: BTreeSet<i64>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Stored {
    value: Value,
    /// The revision of its last change, and the number of changes since it was created.
    revision: i64,
    version: i64,
    lease: i64,
}

impl Spec for Etcd {
    type State = Store;
    type Call = Request;
    type Next = Option<Store>;

    fn initial(&self) -> Store {
        Store { revision: 1, keys: BTreeMap::new(), leases: BTreeSet::new() }
    }

    fn step(&self, store: &Store, request: &Request) -> Option<Store> {
        let (asked, answered) = (&request.asked, request.answered.as_ref());
        let revision = answered.map(|it| number(it, "revision"));
        if revision.is_some_and(|it| it != store.revision && it != store.revision + 1) {
            return None;
        }
        let mut next = store.clone();
        let has_changed = match (&*request.function, asked.int().unwrap_or(0)) {
            ("range", _) => next.apply(std::slice::from_ref(asked), answered)?,
            ("commit", _) => {
                let holds = list(asked, "if").iter().all(|condition| store.meets(condition));
                if answered.is_some_and(|it| is_set(it, "failed") == holds) {
                    return None;
                }
                next.apply(list(asked, if holds { "then" } else { "else" }), answered)?
            }
            ("grant", lease) => {
                next.leases.insert(lease);
                false
            }
            (_, lease) => {
                next.leases.remove(&lease);
                next.keys.retain(|_, stored| stored.lease != lease || lease == 0);
                next.keys.len() < store.keys.len()
            }
        };
        next.revision += i64::from(has_changed);
        // A request without an answer that changes nothing might as well not have happened.
        let fits = match revision {
            Some(revision) => revision == next.revision,
            None if has_changed => self.is_free(&next),
            None => next.leases != store.leases,
        };
        fits.then_some(next)
    }

    fn is_pure(&self, request: &Request) -> bool {
        request.is_read
    }

    fn bytes(&self, store: &Store) -> u64 {
        (size_of::<Store>() + 2 * store.keys.len() * size_of::<(Text, Stored)>()) as u64
    }

    fn describe(&self, store: &Store, _: &dyn Words) -> String {
        let newest = store.keys.iter().max_by_key(|(_, stored)| stored.revision);
        let newest = newest.map_or_else(
            || "no key".into(),
            |(key, it)| format!("{} = {} as its newest key", Value::Text(key.clone()), it.value),
        );
        format!("the store is at revision {}, with {newest}", store.revision)
    }
}

impl Store {
    fn meets(&self, condition: &Value) -> bool {
        let stored = self.keys.get(text(condition, "key"));
        match number(condition, "version") {
            0 => stored.map_or(0, |it| it.revision) == number(condition, "revision"),
            version => stored.is_some_and(|it| it.version == version),
        }
    }

    /// Applies operations. Returns whether they have changed a key, or `None` if the answer has
    /// other results.
    fn apply(&mut self, operations: &[Value], answered: Option<&Value>) -> Option<bool> {
        let results = answered.map(|it| list(it, "results"));
        if results.is_some_and(|results| results.len() != operations.len()) {
            return None;
        }
        let mut has_changed = false;
        for (at, operation) in operations.iter().enumerate() {
            let result = results.map(|results| &results[at]);
            let fits = if operation.field("put").is_some() {
                has_changed |= self.put(operation);
                true
            } else if operation.field("delete").is_some() {
                let was_there = self.keys.remove(text(operation, "delete")).is_some();
                has_changed |= was_there;
                result.is_none_or(|it| number(it, "deleted") == i64::from(was_there))
            } else {
                result.is_none_or(|result| self.shows(operation, result))
            };
            if !fits {
                return None;
            }
        }
        Some(has_changed)
    }

    /// Returns whether the key is written. It is not if its lease does not exist.
    fn put(&mut self, put: &Value) -> bool {
        let (key, lease) = (text(put, "put"), number(put, "lease"));
        let may = lease == 0 || self.leases.contains(&lease);
        if may {
            let value = put.field("value").cloned().unwrap_or_default();
            let version = self.keys.get(key).map_or(1, |it| it.version + 1);
            let stored = Stored { value, revision: self.revision + 1, version, lease };
            self.keys.insert(key.into(), stored);
        }
        may
    }

    /// Whether a read has this result.
    fn shows(&self, range: &Value, result: &Value) -> bool {
        let revision = number(range, "revision");
        if revision > 0 && revision != self.revision {
            return revision < self.revision;
        }
        let (first, end) = (text(range, "get"), text(range, "end"));
        let is_in = |key: &str| match end {
            "" => key == first,
            "\0" => key >= first,
            end => key >= first && key < end,
        };
        let found: Vec<_> = self.keys.iter().filter(|(key, _)| is_in(key)).collect();
        let limit = usize::try_from(number(range, "limit")).ok().filter(|limit| *limit > 0);
        let is_it = |((key, stored), shown): (&(&Text, &Stored), &Value)| match shown.list() {
            Some([name, value, revision, version @ ..]) => {
                name.name() == Some(key)
                    && (*value == stored.value || is_set(range, "keys-only"))
                    && revision.int() == Some(stored.revision)
                    && version.iter().all(|version| version.int() == Some(stored.version))
            }
            _ => false,
        };
        let shown = list(result, "kvs");
        usize::try_from(number(result, "count")) == Ok(found.len())
            && shown.len() == found.len().min(limit.unwrap_or(usize::MAX))
            && found.iter().zip(shown).all(is_it)
    }
}

fn number(map: &Value, name: &str) -> i64 {
    map.field(name).and_then(Value::int).unwrap_or(0)
}

fn text<'a>(map: &'a Value, name: &str) -> &'a str {
    map.field(name).and_then(Value::name).unwrap_or_default()
}

fn list<'a>(map: &'a Value, name: &str) -> &'a [Value] {
    map.field(name).and_then(Value::list).unwrap_or_default()
}

fn is_set(map: &Value, name: &str) -> bool {
    map.field(name) == Some(&Value::Bool(true))
}
