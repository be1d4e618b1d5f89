//! Finds the invariants that hold in fault-free runs, and that are unlikely to hold by chance.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_machine::wire::DEFAULT_DATE;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::protocol::Resource;
use splitbrain_stack_model::text::words;
use splitbrain_stack_run::record::snapshot::{Column, ColumnType, Snapshot, Table};
use splitbrain_stack_run::record::{CallKind, Record};

use super::invariant::{Aggregate, Invariant, Total, numbers};

/// The number of new rows that an invariant needs as evidence.
pub(super) const ROWS_MIN: usize = 3;
/// Columns are compared pairwise, so only this many of the tables that changed are considered.
const TABLES_MAX: usize = 24;
/// The same for the counters and amounts of one table.
const NUMBERS_MAX: usize = 8;
/// A number within about six years of the simulated date is taken for a Unix time.
const TIME_DISTANCE_MAX_SECONDS: u64 = 200_000_000;
pub(super) const KEY_WORDS: [&str; 8] =
    ["id", "key", "no", "nr", "number", "ref", "seq", "sequence"];
pub(super) const TIME_WORDS: [&str; 8] =
    ["at", "created", "date", "modified", "time", "timestamp", "ts", "updated"];
const COUNT_WORDS: [&str; 4] = ["count", "counter", "num", "total"];

/// For each table, the kinds of client requests that write to it. `None` is background work.
#[derive(Default)]
pub(super) struct Writers<'a>(pub(super) BTreeMap<String, BTreeSet<Option<&'a CallKind>>>);

impl<'a> Writers<'a> {
    pub(super) fn of(system: &System, record: &'a Record) -> Self {
        let mut writers = Self::default();
        for (id, call) in record.calls.iter_enumerated().filter(|it| it.1.sent >= record.begin) {
            let signature = &call.kind.signature;
            if let (Resource::Table(name), "INSERT" | "UPDATE" | "REPLACE" | "MERGE") =
                (&signature.resource, &*signature.verb)
            {
                let name = name.rsplit('.').next().unwrap_or(name).trim_matches(['"', '`']);
                let request = Some(&record.calls[record.root(id)])
                    .filter(|it| call.parent.is_some() && it.is_client_request(system));
                writers
                    .0
                    .entry(name.to_lowercase())
                    .or_default()
                    .insert(request.map(|it| &it.kind));
            }
        }
        writers
    }

    /// Tables that separate requests write to agree only because all of those requests succeeded.
    fn are_related(&self, one: &Table, other: &Table) -> bool {
        let [first, second] = [one, other].map(|it| {
            self.0.get(&it.name.to_lowercase()).filter(|it| it.iter().any(Option::is_some))
        });
        one != other
            && one.database == other.database
            && first
                .zip(second)
                .is_none_or(|(first, second)| first.intersection(second).any(Option::is_some))
    }
}

struct Learner<'a> {
    before: &'a Snapshot,
    serial: &'a Snapshot,
    concurrent: &'a Snapshot,
    date: u64,
}

/// The snapshots are from before any request, after a run with one instance of each client, and
/// after a run with all of them. The most telling invariants come first.
pub(super) fn learn(
    before: &Snapshot,
    serial: &Snapshot,
    concurrent: &Snapshot,
    writers: &Writers<'_>,
    date: Option<u32>,
) -> Vec<Invariant> {
    let learner =
        Learner { before, serial, concurrent, date: date.map_or(DEFAULT_DATE, u64::from) };
    let changed = concurrent.0.iter().filter(|it| before.0.get(it.0) != Some(it.1));
    let tables = Vec::from_iter(changed.map(|it| it.0).take(TABLES_MAX));
    let (mut unique, mut matched, mut totals) = (Vec::new(), Vec::new(), Vec::new());
    for table in &tables {
        let ids = Vec::from_iter(learner.columns(table).filter(|it| learner.has_new_ids(it)));
        unique.extend(ids.iter().map(|it| Invariant::Unique((*it).clone())));
        totals.extend(learner.amounts(table).filter_map(|it| learner.conserved(it)));
        for other in tables.iter().filter(|it| writers.are_related(table, it)) {
            for (from, to) in
                ids.iter().flat_map(|from| learner.columns(other).map(move |to| (*from, to)))
            {
                if may_refer(from, to) || may_refer(to, from) {
                    matched.push(Invariant::Matched(from.clone(), to.clone()));
                }
            }
            totals.extend(learner.totals(table, other));
        }
    }
    // A counter belongs to the rows that refer to it, even if other tables grow at the same rate.
    let joined =
        Vec::from_iter(totals.iter().filter(|it| it.join().is_some()).map(|it| it.counter.clone()));
    totals.retain(|it| {
        it.join().is_some() || it.aggregate.is_none() || !joined.contains(&it.counter)
    });
    let always =
        unique.into_iter().chain(matched).filter(|it| it.holds(concurrent) && it.holds(serial));
    always.chain(totals.into_iter().map(|it| Invariant::Total(it.into()))).collect()
}

pub(super) fn ends_with_any(column: &Column, list: &[&str]) -> bool {
    words(&column.name).last().is_some_and(|it| list.contains(&&**it))
}

/// Whether a column is named after a table, as `category_id` is after `shop_categories`.
fn mentions(column: &Column, table: &Table) -> bool {
    let stem = |word: &String| word.trim_end_matches(['e', 'i', 's', 'y']).to_owned();
    let (table, own) = (words(&table.name).last().map(stem), words(&column.name));
    own.iter()
        .chain([&own[..own.len().saturating_sub(1)].concat()])
        .any(|it| Some(stem(it)) == table)
}

/// Small integers coincide all the time, so for them the names have to agree too.
pub(super) fn may_refer(reference: &Column, key: &Column) -> bool {
    match [reference, key].map(|it| it.kind == ColumnType::Number) {
        [true, true] if key.name.eq_ignore_ascii_case("id") => mentions(reference, &key.table),
        [true, true] => reference.name == key.name && ends_with_any(key, &KEY_WORDS),
        [one, other] => one == other,
    }
}

impl Learner<'_> {
    fn columns(&self, table: &Table) -> impl Iterator<Item = &Column> {
        let all = self.concurrent.0.get(table).into_iter().flatten().map(|it| &it.column);
        all.filter(|it| !ends_with_any(it, &TIME_WORDS))
    }

    fn amounts(&self, table: &Table) -> impl Iterator<Item = &Column> {
        self.columns(table)
            .filter(|it| it.kind == ColumnType::Number && !ends_with_any(it, &KEY_WORDS))
            .filter(|it| !self.has_unix_times(it))
            .take(NUMBERS_MAX)
    }

    /// Whether the clients only stored times in a column, in any unit from seconds to nanoseconds.
    fn has_unix_times(&self, column: &Column) -> bool {
        let [old, all] = [self.before, self.concurrent]
            .map(|it| set_of(it.get(column).into_iter().flatten().flatten()));
        let new = all.difference(&old).filter_map(|it| it.split('.').next()?.parse::<u64>().ok());
        let mut new = new.filter(|it| *it != 0).peekable();
        let is_near = |seconds| self.date.abs_diff(seconds) < TIME_DISTANCE_MAX_SECONDS;
        new.peek().is_some() && new.all(|it| (0..4).any(|unit| is_near(it / 1_000_u64.pow(unit))))
    }

    fn has_grown(&self, snapshot: &Snapshot, table: &Table) -> bool {
        snapshot.row_count(table) >= Some(self.before.row_count(table).unwrap_or(0) + ROWS_MIN)
    }

    /// Whether the clients added rows whose values in this column look like identifiers.
    fn has_new_ids(&self, column: &Column) -> bool {
        let [old, all] = [self.before, self.concurrent]
            .map(|it| set_of(it.get(column).into_iter().flatten().flatten()));
        let is_id = |value: &&&String| {
            ends_with_any(column, &KEY_WORDS)
                || column.kind != ColumnType::Number
                    && value.len() >= 5
                    && value.contains(char::is_alphabetic)
                    && !value.contains(' ')
        };
        self.has_grown(self.concurrent, &column.table)
            && all.difference(&old).filter(is_id).count() >= ROWS_MIN
    }

    /// A sum that stayed the same while its terms changed, as with transfers between accounts.
    fn conserved(&self, counter: &Column) -> Option<Total> {
        let [old, new] = [self.before, self.serial].map(|snapshot| {
            Vec::from_iter(numbers(snapshot, counter).into_iter().flatten().filter(|it| *it != 0))
        });
        (set_of(old) != set_of(new)).then(|| self.fit(counter, None, None))?
    }

    /// For each counter in a table, the best way in which it follows the rows of another table.
    fn totals(&self, table: &Table, other: &Table) -> Vec<Total> {
        if !self.has_grown(self.serial, other) {
            return Vec::new();
        }
        let keys = self
            .columns(table)
            .filter(|it| Invariant::Unique((*it).clone()).holds(self.concurrent));
        let pairs = keys.flat_map(|key| {
            self.columns(other).filter(|it| may_refer(it, key)).map(|it| [key.clone(), it.clone()])
        });
        let joins = pairs.filter(|[key, it]| {
            self.serial.get(it).is_some_and(|it| it.iter().any(Option::is_some))
                && Invariant::Matched(it.clone(), key.clone()).holds(self.serial)
        });
        let joins = Vec::from_iter(joins.take(3).map(Some).chain([None]));
        let mut aggregates = Vec::new();
        for join in &joins {
            for amount in self.amounts(other).cloned().map(Some).chain([None]) {
                let aggregate =
                    Aggregate { table: other.clone(), amount, is_added: false, join: join.clone() };
                let values =
                    [self.before, self.serial].into_iter().filter_map(|it| aggregate.values(it));
                if set_of(values.flatten()).len() > 1 {
                    aggregates
                        .extend([Aggregate { is_added: true, ..aggregate.clone() }, aggregate]);
                }
            }
        }
        let totals = self.amounts(table).filter_map(|counter| {
            // Versions and fencing tokens also go up by one per request, but may skip numbers.
            let may_count = joins.len() > 1
                || mentions(counter, other)
                || words(&counter.name).iter().any(|it| COUNT_WORDS.contains(&&**it));
            let has_changed = self.before.get(counter) != self.serial.get(counter);
            aggregates
                .iter()
                .filter(|it| has_changed && (may_count || it.amount.is_some()))
                .find_map(|aggregate| {
                    let targets =
                        self.amounts(table).filter(|_| aggregate.join.is_some()).map(Some);
                    targets
                        .chain([None])
                        .find_map(|target| self.fit(counter, Some(aggregate), target))
                })
        });
        totals.collect()
    }

    /// The total with these terms, if a single constant fits it before and after the requests.
    fn fit(
        &self,
        counter: &Column,
        aggregate: Option<&Aggregate>,
        target: Option<&Column>,
    ) -> Option<Total> {
        let total = Total {
            counter: counter.clone(),
            aggregate: aggregate.cloned(),
            target: target.cloned(),
            constant: 0,
        };
        let all = [total.remainders(self.before)?, total.remainders(self.serial)?].concat();
        let constant = if target.is_some() { 0 } else { *all.first()? };
        all.iter().all(|it| *it == constant).then_some(Total { constant, ..total })
    }
}
