//! Finds the tables in every database of a server, and describes those of a SQLite file.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_machine::wire::SqliteTable;
use splitbrain_stack_model::config::{Dialect, System};

use super::{Column, Location, Rows, SAVED, Table};

/// Prints the name of each of PostgreSQL's databases as a JSON string.
pub(crate) const DATABASES: &str = "select to_json(datname) from pg_database \
     where datallowconn and not datistemplate order by datname";

/// The schemas in which MySQL keeps its own data.
pub(super) const MYSQL_SCHEMAS: &str = "'information_schema', 'mysql', 'performance_schema', 'sys'";

/// Prints a JSON array for each column: its table's name and its own, the same two as they are
/// written in a query, its type, and whether it is part of the key or generated.
pub(crate) fn columns_query(dialect: Dialect) -> String {
    if dialect == Dialect::Postgres {
        return format!(
            "select json_build_array(relname, attname, \
             relnamespace::regnamespace || '.' || quote_ident(relname), quote_ident(attname), \
             atttypid::regtype, exists (select from pg_index where indrelid = c.oid \
             and indisprimary and attnum = any(indkey))::int, (attgenerated <> '')::int) \
             from pg_class c join pg_attribute on attrelid = c.oid \
             where relkind in ('r', 'p') and not relispartition and relpersistence <> 't' \
             and relnamespace not in (select oid from pg_namespace \
             where nspname in ('pg_catalog', 'information_schema', '{SAVED}')) \
             and attnum > 0 and not attisdropped order by attnum"
        );
    }

    let table = mysql_table("table_schema", "table_name");
    let column = mysql_name("column_name");
    let is_own = format!("table_schema not in ({MYSQL_SCHEMAS}, '{SAVED}')");
    format!(
        "select json_array(table_name, column_name, {table}, {column}, cast(data_type as char), \
         if(column_key = 'PRI', 1, 0), if(generation_expression <> '', 1, 0)) \
         from information_schema.columns where {is_own} and (table_schema, table_name) not in \
         (select table_schema, table_name from information_schema.views where {is_own}) \
         order by ordinal_position"
    )
}

/// An expression that quotes the name in a column of MySQL's catalog.
pub(super) fn mysql_name(column: &str) -> String {
    format!("concat('`', replace({column}, '`', '``'), '`')")
}

pub(super) fn mysql_table(schema: &str, name: &str) -> String {
    format!("concat({}, '.', {})", mysql_name(schema), mysql_name(name))
}

/// Parses the output of `columns_query`.
pub(crate) fn parse(
    system: &System,
    location: &Location,
    dialect: Dialect,
    printed: &str,
) -> Vec<Table> {
    type Line = (String, String, String, String, String, u8, u8);
    let mut tables = BTreeMap::<_, Vec<_>>::new();
    for line in printed.lines().filter_map(|line| serde_json::from_str::<Line>(line).ok()) {
        let (table, name, table_sql, sql, kind, is_key, is_generated) = line;
        let column =
            Column { name, sql, kind, is_key: is_key == 1, is_generated: is_generated == 1 };
        tables.entry((table_sql, table)).or_default().push(column);
    }

    let tables = tables.into_iter().map(|((sql, name), columns)| {
        Table::new(system, location.clone(), dialect, [name, sql], columns)
    });
    tables.collect()
}

impl Table {
    pub(crate) fn of_sqlite(system: &System, location: Location, table: &SqliteTable) -> Self {
        let quoted = |name: &str| format!("\"{}\"", name.replace('"', "\"\""));
        let columns = table.columns.iter().map(|(name, is_key)| Column {
            name: name.clone(),
            sql: quoted(name),
            kind: String::new(),
            is_key: *is_key,
            is_generated: false,
        });
        let names = [table.name.clone(), quoted(&table.name)];
        Self::new(system, location, Dialect::Sqlite, names, columns.collect())
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.location == other.location && self.sql == other.sql
    }

    fn new(
        system: &System,
        location: Location,
        dialect: Dialect,
        [name, sql]: [String; 2],
        columns: Vec<Column>,
    ) -> Self {
        Self {
            location,
            dialect,
            bookkeeping: None,
            is_compared: !system.races.ignores(&name),
            name: name.to_lowercase(),
            sql,
            columns,
            is_large: false,
            journal_error: None,
            rows: Rows::default(),
            sample: None,
            has_hidden_writes: false,
            ticking_columns: BTreeSet::new(),
            grows_when_idle: false,
        }
    }
}
