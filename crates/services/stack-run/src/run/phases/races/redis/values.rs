//! Compares the Redis keys in which requests keep data.
//!
//! A key that expires within a day is a cache or a lock, and a stream is a queue. Those may
//! rightly differ between two trials, so only the other keys count as data.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;
use splitbrain_stack_model::ids::HostId;

use super::ask;
use crate::races::facts::{Fact, FactKind, Ids, Row};
use crate::record::Call;
use crate::record::footprint::target;
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// Prints a line of JSON for each key with data. Its arguments are the database, the keys, and the
/// members to read from a collection that is too large to read in full.
const READ: &str = include_str!("values.lua");

/// The pattern of a key's name, its server and database, and the name itself.
type Key = (String, (HostId, String), String);
pub(in crate::run::phases::races) type ValuesSnapshot = Rc<BTreeMap<Key, Row>>;

#[derive(Default)]
pub(in crate::run::phases::races) struct Values {
    /// The patterns of the keys to compare.
    compared: BTreeSet<String>,
    /// Every key that a request has written to, and the members that those writes name.
    written: BTreeMap<Key, BTreeSet<String>>,
    /// The keys that may have changed since the last snapshot.
    stale: BTreeSet<Key>,
    current: ValuesSnapshot,
}

impl Values {
    pub(in crate::run::phases::races) fn add(&mut self, call: &Call, database: String) {
        if !call.may_write() {
            return;
        }

        let key = (target(call).into(), (call.to, database), call.resource.name().into());
        if call.parent.is_some() || self.written.contains_key(&key) {
            self.written.entry(key.clone()).or_default().extend(members(call));
            self.stale.insert(key);
        }
    }

    pub(in crate::run::phases::races) fn compare(&mut self, patterns: BTreeSet<String>) {
        self.compared = patterns;
        self.expect_changes();
    }

    /// Makes the next snapshot read every key again.
    pub(in crate::run::phases::races) fn expect_changes(&mut self) {
        let keys = self.written.keys().filter(|(pattern, ..)| self.compared.contains(pattern));
        self.stale.extend(keys.cloned());
    }

    /// Whether a key with this pattern held data at the last snapshot.
    pub(in crate::run::phases::races) fn has_data(&self, pattern: &str) -> bool {
        self.current.keys().any(|(own, ..)| own == pattern)
    }

    pub(in crate::run::phases::races) fn snapshot(
        &mut self,
        run: &mut Run<'_>,
    ) -> Result<ValuesSnapshot, Halt> {
        let mut by_database = BTreeMap::<_, Vec<_>>::new();
        for key in std::mem::take(&mut self.stale) {
            if self.compared.contains(&key.0) {
                by_database.entry(key.1.clone()).or_default().push(key);
            }
        }

        for ((server, database), keys) in by_database {
            let wanted = Vec::from_iter(keys.iter().map(|key| (&key.2, &self.written[key])));
            let wanted = serde_json::to_string(&wanted).expect("strings are valid JSON");
            let reply = ask(run, server, &["EVAL", READ, "0", &database, &wanted])?;

            let current = Rc::make_mut(&mut self.current);
            keys.iter().for_each(|key| _ = current.remove(key));
            for line in reply.lines().filter_map(|line| serde_json::from_str(line).ok()) {
                let (index, mut row): (usize, Row) = line;
                row.insert("exists".into(), true.into());
                current.extend(keys.get(index).map(|key| (key.clone(), row)));
            }
        }
        Ok(Rc::clone(&self.current))
    }

    /// What has happened to the keys between a snapshot and the latest one.
    pub(in crate::run::phases::races) fn changes(
        &self,
        before: &ValuesSnapshot,
        ids: &Ids,
    ) -> Vec<Fact> {
        let (mut facts, missing) = (Vec::new(), Row::from_iter([("exists".into(), false.into())]));
        for key @ (pattern, _, name) in
            BTreeSet::from_iter(before.keys().chain(self.current.keys()))
        {
            let rows = [before, &self.current].map(|all| all.get(key).unwrap_or(&missing));
            if rows[0] == rows[1] {
                continue;
            }

            let name = Row::from_iter([("key".into(), Value::from(name.as_str()))]);
            let update = Fact::update(pattern, &name, rows, ids);
            facts.extend(update.map(|fact| fact.of_kind(FactKind::Key)));
        }
        facts
    }
}

/// The arguments of a write that name members of a hash, set or sorted set.
fn members(call: &Call) -> Vec<String> {
    let arguments = call.payload.iter().cloned();
    match &*call.kind.signature.verb {
        "HSET" | "HMSET" | "HSETNX" | "HINCRBY" | "HINCRBYFLOAT" => arguments.step_by(2).collect(),
        "ZADD" | "ZINCRBY" => arguments.rev().step_by(2).collect(),
        "HDEL" | "SADD" | "SREM" | "ZREM" => arguments.collect(),
        _ => Vec::new(),
    }
}
