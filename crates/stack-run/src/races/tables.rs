//! The tables that trials compare, and the SQL that reads, saves and restores them.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;
use splitbrain_stack_model::config::{Dialect, System};
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::recipe::pair::Counter;

use super::facts::{Fact, FactKind, Ids, Row, decimal, millionths, without};
use crate::record::bare;
use crate::record::snapshot::{columns_query, words};

pub const ROWS_MAX: usize = 5_000;
/// The schema that holds a copy of the rows from the setup.
pub(crate) const SAVED: &str = "splitbrain_saved";
/// A column with one of these words in its name may be the limit of a counter.
const LIMITS: [&str; 8] =
    ["capacity", "limit", "max", "maximum", "quota", "seats", "stock", "total"];

/// A table's rows as sorted lines of JSON.
pub(crate) type Lines = Rc<[String]>;

pub struct Table {
    pub database: ProgramId,
    dialect: Dialect,
    /// In lowercase, as in the names of calls.
    pub name: String,
    sql: String,
    columns: Vec<Column>,
    pub is_bookkeeping: bool,
    pub is_compared: bool,
    pub rows: Lines,
    pub(crate) initial: Lines,
    /// Whether it has changed without being named in a statement, as through a trigger.
    pub(crate) has_hidden_writes: bool,
    /// The columns that change while nobody uses the system, such as a job's last minute.
    ticking_columns: BTreeSet<String>,
}

struct Column {
    name: String,
    sql: String,
    kind: String,
    is_key: bool,
    is_generated: bool,
}

pub(crate) fn schema_query(dialect: Dialect) -> String {
    let flags = match dialect {
        Dialect::Postgres => {
            ", exists (select from pg_index where indrelid = c.oid and indisprimary \
             and attnum = any(indkey))::int, (attgenerated <> '')::int"
        }
        Dialect::Mysql => ", if(column_key = 'PRI', 1, 0), if(generation_expression <> '', 1, 0)",
        Dialect::Sqlite => ", c.pk > 0, 0",
    };
    columns_query(dialect, flags)
}

/// Lets a session restore tables in any order, and keeps it from waiting long for a lock.
pub(crate) fn session_settings(dialect: Dialect) -> &'static str {
    if dialect == Dialect::Postgres {
        "set session_replication_role = replica; set lock_timeout = '2s'"
    } else {
        "set foreign_key_checks = 0, innodb_lock_wait_timeout = 2, lock_wait_timeout = 2"
    }
}

/// Parses the output of `schema_query`.
pub fn parse(system: &System, database: ProgramId, dialect: Dialect, printed: &str) -> Vec<Table> {
    type Line = (String, String, String, String, String, u8, u8);
    let mut tables = BTreeMap::new();
    for line in printed.lines().filter_map(|it| serde_json::from_str::<Line>(it).ok()) {
        let (table, name, table_sql, sql, kind, is_key, is_generated) = line;
        let is_bookkeeping = is_bookkeeping(&table) && !system.races.includes(&table);
        let table = tables.entry(table_sql.clone()).or_insert_with(|| Table {
            database,
            dialect,
            is_bookkeeping,
            is_compared: !is_bookkeeping && !system.races.ignores(&table),
            name: table.to_lowercase(),
            sql: table_sql,
            columns: Vec::new(),
            rows: Lines::default(),
            initial: Lines::default(),
            has_hidden_writes: false,
            ticking_columns: BTreeSet::new(),
        });
        let (is_key, is_generated) = (is_key == 1, is_generated == 1);
        table.columns.push(Column { name, sql, kind, is_key, is_generated });
    }
    // Many applications put their own name in front of every table, as in `directus_sessions`.
    for table in tables.values_mut().filter(|table| !system.races.includes(&table.name)) {
        let is_session = table.name.trim_end_matches('s').ends_with("session");
        if is_session && table.columns.iter().any(|column| column.name == "user_agent") {
            table.is_bookkeeping = true;
            table.is_compared = false;
        }
    }
    tables.into_values().collect()
}

/// Whether a table records attempts rather than results: `audit_log` or `django_session`, but not
/// `checkout_sessions`.
pub fn is_bookkeeping(table: &str) -> bool {
    const LOGINS: [&str; 7] = ["auth", "django", "http", "login", "spring", "user", "web"];
    let mut words = words(table);
    match words.pop().unwrap_or_default().trim_end_matches('s') {
        "audit" | "cache" | "log" | "migration" => true,
        "attempt" | "session" => words.last().is_none_or(|it| LOGINS.contains(&&**it)),
        _ => false,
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

    pub(crate) fn is_sqlite(&self) -> bool {
        self.dialect == Dialect::Sqlite
    }

    /// Prints each row on one line, after the table's index and a space.
    pub fn select(&self, index: usize) -> String {
        let line = if self.dialect == Dialect::Postgres {
            format!("'{index} ' || to_jsonb(t.*)::text")
        } else if self.is_sqlite() {
            let values = self.columns.iter().map(|Column { sql, .. }| {
                format!("case typeof({sql}) when 'blob' then hex({sql}) else {sql} end")
            });
            format!("'{index} ' || json_array({})", Vec::from_iter(values).join(", "))
        } else {
            let values = self.columns.iter().map(|Column { sql, kind, .. }| {
                let is_binary =
                    ["binary", "blob", "bit", "geo", "point"].iter().any(|it| kind.contains(it));
                if is_binary { format!("hex({sql})") } else { format!("cast({sql} as char)") }
            });
            format!("concat('{index} ', json_array({}))", Vec::from_iter(values).join(", "))
        };
        format!("select {line} from (select * from {} limit {}) t", self.sql, ROWS_MAX + 1)
    }

    pub fn save(&self, index: usize) -> String {
        format!("create table {SAVED}.t{index} as select {} from {};", self.stored(), self.sql)
    }

    pub fn restore(&self, index: usize) -> String {
        self.restore_from((!self.initial.is_empty()).then_some(index))
    }

    /// Replaces its rows with those of the copy with this number, if there is one.
    pub(crate) fn restore_from(&self, copy: Option<usize>) -> String {
        let (table, columns) = (&self.sql, self.stored());
        let option = if self.dialect == Dialect::Postgres { "overriding system value" } else { "" };
        let insert = copy.map(|number| {
            format!("insert into {table} ({columns}) {option} select * from {SAVED}.t{number};")
        });
        format!("delete from {table}; {}", insert.unwrap_or_default())
    }

    /// Leaves room for one more change of a counter in every row.
    pub(crate) fn exhaust(&self, counter: &Counter) -> Option<String> {
        let sql = |name: &str| Some(&*self.columns.iter().find(|it| it.name == name)?.sql);
        let (column, limit) =
            (sql(&counter.column)?, counter.limit.as_deref().map_or(Some("0"), sql)?);
        let change = decimal(counter.change.into());
        Some(format!(
            "update {} set {column} = {limit} - ({change}) where {limit} is not null",
            self.sql
        ))
    }

    /// Sets a limit in every row that has one.
    pub(crate) fn lower(&self, column: &str, limit: u64) -> Option<String> {
        let column = &self.columns.iter().find(|it| it.name == column)?.sql;
        Some(format!("update {} set {column} = {limit} where {column} is not null", self.sql))
    }

    /// The columns in which its last row has a whole number.
    pub(super) fn numeric_columns(&self) -> Vec<String> {
        let row = self.rows.last().map(|line| self.row(line)).unwrap_or_default();
        let numbers = row.into_iter().filter(|(_, value)| bare(value).parse::<u64>().is_ok());
        numbers.map(|(name, _)| name).collect()
    }

    /// A numeric column that looks like the upper limit of this one.
    pub(crate) fn limit_of(&self, counter: &str) -> Option<String> {
        let is_limit = |(name, value): &(String, Value)| {
            name != counter
                && words(name).iter().any(|it| LIMITS.contains(&&**it))
                && millionths(&bare(value)).is_some()
        };
        self.row(self.rows.first()?).into_iter().find(is_limit).map(|it| it.0)
    }

    /// What has happened to the rows since an earlier reading.
    pub fn changes(&self, system: &System, before: &Lines, ids: &Ids) -> Vec<Fact> {
        let keyed = |line: String| {
            let mut row = self.row(&line);
            let key = self.columns.iter().filter(|it| it.is_key);
            let key = Row::from_iter(
                key.filter_map(|it| Some((it.name.clone(), row.get(&it.name)?.clone()))),
            );
            row.retain(|column, _| !system.races.ignores(&format!("{}.{column}", self.name)));
            row.retain(|column, _| !self.ticking_columns.contains(column));
            (key, row)
        };
        // Without a primary key, the old and new rows are matched in sorted order.
        let mut old = BTreeMap::<_, Vec<_>>::new();
        for (key, row) in without(before, &self.rows).into_iter().rev().map(keyed) {
            old.entry(Value::from(key).to_string()).or_default().push(row);
        }
        let mut facts = Vec::new();
        for (key, row) in without(&self.rows, before).into_iter().map(keyed) {
            facts.extend(
                match old.get_mut(&Value::from(key.clone()).to_string()).and_then(Vec::pop) {
                    Some(old) => Fact::update(&self.name, &key, [&old, &row], ids),
                    None => Some(Fact::new(FactKind::Inserted, &self.name, &row, ids)),
                },
            );
        }
        facts.extend(
            old.values().flatten().map(|it| Fact::new(FactKind::Deleted, &self.name, it, ids)),
        );
        facts
    }

    /// `before` are its rows from before a time without requests. A timer may also finish work that
    /// the setup has left, so only the numbers of a single row count.
    pub(crate) fn find_ticking_columns(&mut self, before: &Lines) {
        let (old, new) = (without(before, &self.rows), without(&self.rows, before));
        let ([old], [new]) = (&old[..], &new[..]) else { return };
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

    fn stored(&self) -> String {
        let columns = self.columns.iter().filter(|it| !it.is_generated);
        Vec::from_iter(columns.map(|it| &*it.sql)).join(", ")
    }
}
