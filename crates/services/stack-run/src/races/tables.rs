//! The tables that trials compare, and what has happened to their rows.
//!
//! A comparison only needs the rows that have changed. A small table on a server is simply read in
//! full, with the SQL in `statements`. A large one gets the triggers in `journal`, and a machine
//! reports the changes in its SQLite files by itself. `schema` finds the tables, and `edits` brings
//! their limits within reach. `probes` sums one up for a script.

mod edits;
pub(crate) mod journal;
mod probes;
pub(crate) mod schema;
pub(crate) mod statements;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::{Dialect, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::text::words;

use super::facts::{Fact, FactKind, Ids, Row, without};
use super::outline::TableOutline;

/// The schema that holds splitbrain's own tables.
pub(crate) const SAVED: &str = "splitbrain_saved";

/// Where a table is.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Location {
    pub(crate) host: HostId,
    /// The name of a PostgreSQL database, or the path of a SQLite file. One connection reaches all
    /// of MySQL's databases, so those have none.
    pub(crate) database: Option<String>,
}

/// Why a table may rightly differ between two trials.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bookkeeping {
    /// Sessions, or a cache.
    Sessions,
    /// A log of the requests, or of a timer.
    Log,
}

pub struct Table {
    pub(crate) location: Location,
    dialect: Dialect,
    /// In lowercase, as in the names of calls.
    pub name: String,
    /// Its name in a query, with any schema and quotes.
    pub(crate) sql: String,
    columns: Vec<Column>,
    pub(crate) bookkeeping: Option<Bookkeeping>,
    pub is_compared: bool,
    /// Whether it has too many rows to read or edit them all.
    pub(crate) is_large: bool,
    /// Why a large table could not be given a journal.
    pub(crate) journal_error: Option<String>,
    pub(crate) rows: Rows,
    /// One of its rows, for when none has changed.
    pub(crate) sample: Option<String>,
    /// Whether it has changed without being named in a statement, as through a trigger.
    pub(crate) has_hidden_writes: bool,
    /// The columns that change while nobody uses the system, such as a job's last minute.
    ticking_columns: BTreeSet<String>,
    /// Whether it gets new rows during such a time.
    pub(crate) grows_when_idle: bool,
}

struct Column {
    name: String,
    sql: String,
    kind: String,
    is_key: bool,
    is_generated: bool,
}

/// A table's rows, as sorted lines of JSON. They are given as a difference from some fixed state,
/// which is the empty table if it is read in full.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Rows {
    added: Rc<[String]>,
    removed: Rc<[String]>,
}

impl Location {
    /// The database that a server's own login uses.
    pub(crate) fn of_login(system: &System, server: ProgramId) -> Self {
        let program = &system.programs[server];
        let is_postgres = program.dialect() == Some(Dialect::Postgres);
        Self {
            host: program.hosts[0],
            database: is_postgres.then(|| program.login.database.clone()),
        }
    }
}

impl Rows {
    pub(crate) fn new(mut added: Vec<String>, mut removed: Vec<String>) -> Self {
        added.shared_sort();
        removed.shared_sort();
        if removed.is_empty() {
            return Self { added: added.into(), removed: [].into() };
        }
        Self { added: without(&added, &removed).into(), removed: without(&removed, &added).into() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }

    fn since(&self, earlier: &Self) -> Self {
        let added =
            [without(&self.added, &earlier.added), without(&earlier.removed, &self.removed)];
        let removed =
            [without(&earlier.added, &self.added), without(&self.removed, &earlier.removed)];
        Self::new(added.concat(), removed.concat())
    }
}

impl Table {
    /// Its own name, and `table.column` for each column.
    pub fn names(&self) -> impl Iterator<Item = String> {
        self.columns
            .iter()
            .map(|it| format!("{}.{}", self.name, it.name))
            .chain([self.name.clone()])
    }

    pub(crate) fn outline(&self) -> TableOutline {
        let keys = self.columns.iter().filter(|column| column.is_key);

        let mut seen = BTreeSet::new();
        let cells = self.rows.added.iter().flat_map(|line| self.row(line));
        let repeats = cells.filter(|(column, value)| {
            !value.is_null() && !seen.insert((column.clone(), value.to_string()))
        });

        TableOutline {
            repeating: repeats.map(|(column, _)| column).collect(),
            sql: self.sql.clone(),
            columns: self.columns.iter().map(|it| (it.name.clone(), it.sql.clone())).collect(),
            keys: keys.map(|column| column.name.clone()).collect(),
        }
    }

    pub(crate) fn is_sqlite(&self) -> bool {
        self.dialect == Dialect::Sqlite
    }

    pub(crate) fn has_sessions(&self) -> bool {
        self.bookkeeping == Some(Bookkeeping::Sessions)
    }

    /// Whether the name of a column has words that start with these, in a row.
    pub(crate) fn has_column(&self, stems: &[&str]) -> bool {
        let matches =
            |words: &[String]| words.iter().zip(stems).all(|(it, stem)| it.starts_with(stem));
        self.columns.iter().any(|column| words(&column.name).windows(stems.len()).any(matches))
    }

    pub(crate) fn is_key(&self, name: &str) -> bool {
        self.columns.iter().any(|column| column.is_key && column.name == name)
    }

    pub(crate) fn column_names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|column| column.name.as_str())
    }

    /// What has happened to the rows since an earlier reading.
    pub(crate) fn changes(&self, system: &System, before: &Rows, ids: &Ids) -> Vec<Fact> {
        let keyed = |line: &String| {
            let mut row = self.row(line);
            let key = self.columns.iter().filter(|it| it.is_key);
            let key = Row::from_iter(
                key.filter_map(|it| Some((it.name.clone(), row.get(&it.name)?.clone()))),
            );
            row.retain(|column, _| !system.races.ignores(&format!("{}.{column}", self.name)));
            row.retain(|column, _| !self.ticking_columns.contains(column));
            (key, row)
        };
        let Rows { added, removed } = self.rows.since(before);
        // Each customer may get tables of its own.
        let name = &ids.replace(self.name.clone());

        // Without a primary key, the old and new rows are matched in sorted order.
        let mut old = BTreeMap::<_, Vec<_>>::new();
        for (key, row) in removed.iter().rev().map(keyed) {
            old.entry(Value::from(key).to_string()).or_default().push(row);
        }

        let mut facts = Vec::new();
        for (key, row) in added.iter().map(keyed) {
            facts.extend(
                match old.get_mut(&Value::from(key.clone()).to_string()).and_then(Vec::pop) {
                    Some(old) => Fact::update(name, &key, [&old, &row], ids),
                    None => Some(Fact::new(FactKind::Inserted, name, &row, ids)),
                },
            );
        }
        facts.extend(old.values().flatten().map(|it| Fact::new(FactKind::Deleted, name, it, ids)));
        facts
    }

    /// `before` are its rows from before a time without requests. A timer may also finish work that
    /// the setup has left, so only the numbers of a single row count.
    pub(crate) fn find_ticking_columns(&mut self, before: &Rows) {
        let Rows { added, removed } = self.rows.since(before);
        self.grows_when_idle = added.len() > removed.len();

        let ([old], [new]) = (&removed[..], &added[..]) else { return };
        let (old, new) = (self.row(old), self.row(new));
        let is_same_row = self
            .columns
            .iter()
            .all(|column| !column.is_key || old.get(&column.name) == new.get(&column.name));
        let has_ticked =
            |(column, value): &(String, Value)| value.is_number() && old.get(column) != Some(value);
        let columns = new.into_iter().filter(has_ticked).map(|(column, _)| column);
        self.ticking_columns.extend(columns.filter(|_| is_same_row));
    }

    fn row(&self, line: &str) -> Row {
        match serde_json::from_str(line) {
            Ok(Value::Object(row)) => row,
            Ok(Value::Array(values)) => {
                self.columns.iter().map(|it| it.name.clone()).zip(values).collect()
            }
            _ => Row::new(),
        }
    }
}
