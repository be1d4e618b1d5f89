//! The contents of the databases at one moment, and the queries that read them.

use std::collections::BTreeMap;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::Dialect;
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::text::secrets::{Secrecy, secrecy};
use splitbrain_stack_model::text::words;

/// Larger tables, further columns and longer values are left out.
const ROWS_MAX: usize = 5_000;
const COLUMNS_MAX: usize = 40;
const CHARACTERS_MAX: usize = 200;
/// Linux limits a command-line argument to 128 KiB.
const QUERY_MAX: usize = 100_000;
/// Tables with these words in their names record attempts, so retries rightly add rows to them.
const BOOKKEEPING: [&str; 8] =
    ["attempt", "audit", "cache", "history", "log", "migration", "session", "token"];

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Snapshot(pub BTreeMap<Table, Vec<Values>>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Table {
    pub database: ProgramId,
    pub name: String,
    /// Its name in a query, with any schema and quotes.
    pub sql: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Column {
    pub table: Table,
    pub name: String,
    pub sql: String,
    pub kind: ColumnType,
}

/// Times, floats and other types are not read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ColumnType {
    Number,
    Text,
    Uuid,
}

/// A column's value in each row.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Values {
    pub column: Column,
    pub rows: Vec<Option<String>>,
}

/// Prints a JSON array for each column: its table's name and its own, the same two as they are
/// written in a query, and its type. `more` adds further values, and starts with a comma.
pub(crate) fn columns_query(dialect: Dialect, more: &str) -> String {
    let query = match dialect {
        Dialect::Postgres => {
            "select json_build_array(relname, attname, c.oid::regclass, quote_ident(attname), \
             atttypid::regtype$MORE) from pg_class c join pg_attribute on attrelid = c.oid \
             where relkind in ('r', 'p') and not relispartition and relpersistence <> 't' \
             and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace) \
             and attnum > 0 and not attisdropped order by attnum"
        }
        Dialect::Mysql => {
            "select json_array(table_name, column_name, \
             concat('`', replace(table_name, '`', '``'), '`'), \
             concat('`', replace(column_name, '`', '``'), '`'), cast(data_type as char)$MORE) \
             from information_schema.columns where table_schema = database() and table_name not in \
             (select table_name from information_schema.views where table_schema = database()) \
             order by ordinal_position"
        }
        Dialect::Sqlite => {
            "select json_array(t.name, c.name, printf('\"%w\"', t.name), printf('\"%w\"', c.name), \
             c.type$MORE) from sqlite_master t, pragma_table_info(t.name) c where t.type = 'table' \
             and t.name not like 'sqlite_%' and t.rootpage > 0 order by c.cid"
        }
    };
    query.replace("$MORE", more)
}

fn column_type(name: &str) -> Option<ColumnType> {
    Some(match words(name).first().filter(|_| !name.ends_with(']'))?.as_str() {
        "int" | "integer" | "smallint" | "mediumint" | "bigint" | "numeric" | "decimal" => {
            ColumnType::Number
        }
        "text" | "citext" | "longtext" | "char" | "character" | "varchar" | "nvarchar" => {
            ColumnType::Text
        }
        "uuid" => ColumnType::Uuid,
        _ => return None,
    })
}

impl Snapshot {
    /// Adds one database, given the output of `columns_query` and a way to run another query.
    pub fn read(
        &mut self,
        database: ProgramId,
        dialect: Dialect,
        columns: &str,
        query: impl FnOnce(&str) -> Option<String>,
    ) {
        let (mut tables, mut sql) = (Vec::new(), String::new());
        for (table, columns) in parse_columns(database, columns) {
            let statement = rows_query(dialect, tables.len(), &table, &columns);
            if sql.len() + statement.len() < QUERY_MAX {
                sql += if sql.is_empty() { "" } else { " union all " };
                sql += &statement;
                tables.push((table, columns));
            }
        }
        let printed = Some(sql).filter(|it| !it.is_empty()).and_then(|it| query(&it));
        if printed.and_then(|it| parse_rows(&it, &mut tables)).is_none() {
            return;
        }
        for (table, mut columns) in tables {
            columns.retain(|it| {
                it.rows.len() <= ROWS_MAX
                    && it.rows.iter().flatten().all(|it| it.len() < CHARACTERS_MAX)
            });
            self.0.extend((!columns.is_empty()).then_some((table, columns)));
        }
    }

    pub fn size(&self) -> usize {
        self.0.values().flatten().map(|it| it.rows.len()).sum()
    }

    pub fn row_count(&self, table: &Table) -> Option<usize> {
        Some(self.0.get(table)?.first()?.rows.len())
    }

    pub fn get(&self, column: &Column) -> Option<&[Option<String>]> {
        Some(&self.0.get(&column.table)?.iter().find(|it| it.column.name == column.name)?.rows)
    }
}

fn parse_columns(database: ProgramId, printed: &str) -> BTreeMap<Table, Vec<Values>> {
    let mut tables = BTreeMap::<_, Vec<_>>::new();
    for line in printed.lines().filter_map(|it| serde_json::from_str::<[String; 5]>(it).ok()) {
        // A name with control characters could not be printed for pasting.
        let is_printable = !line.iter().any(|it| it.contains(char::is_control));
        let [table, name, table_sql, sql, kind] = line;
        let is_bookkeeping =
            words(&table).iter().any(|it| BOOKKEEPING.contains(&it.trim_end_matches('s')));
        let is_wanted = is_printable && !is_bookkeeping && secrecy(&name) == Secrecy::None;
        let Some(kind) = column_type(&kind).filter(|_| is_wanted) else { continue };
        let table = Table { database, name: table, sql: table_sql };
        let columns = tables.entry(table.clone()).or_default();
        if columns.len() < COLUMNS_MAX {
            columns.push(Values { column: Column { table, name, sql, kind }, rows: Vec::new() });
        }
    }
    tables
}

/// Prints a JSON array of strings for each row, which starts with the table's index.
fn rows_query(dialect: Dialect, index: usize, table: &Table, columns: &[Values]) -> String {
    let (array, text) = match dialect {
        Dialect::Postgres => ("json_build_array", "text"),
        Dialect::Mysql => ("json_array", "char"),
        Dialect::Sqlite => ("json_array", "text"),
    };
    let values = columns
        .iter()
        .map(|it| format!(", substr(cast({} as {text}), 1, {CHARACTERS_MAX})", it.column.sql));
    let (values, limit) = (String::from_iter(values), ROWS_MAX + 1);
    format!("select {array}('{index}'{values}) from (select * from {} limit {limit}) t", table.sql)
}

fn parse_rows(printed: &str, tables: &mut [(Table, Vec<Values>)]) -> Option<()> {
    let mut lines = Vec::from_iter(printed.lines().filter(|it| !it.is_empty()));
    lines.shared_sort();
    for line in lines {
        let mut row = serde_json::from_str::<Vec<Option<String>>>(line).ok()?.into_iter();
        for column in &mut tables.get_mut(row.next()??.parse::<usize>().ok()?)?.1 {
            column.rows.push(row.next()?);
        }
    }
    Some(())
}
