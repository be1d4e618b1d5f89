//! The SQL that reads, copies and restores a whole table on a server.

use splitbrain_stack_model::config::Dialect;

use super::{Column, SAVED, Table};

/// A table with more rows than this is large.
pub(crate) const SMALL_MAX: usize = 1_000;

/// Lets a session restore tables in any order, and keeps it from waiting long for a lock.
pub(crate) fn session_settings(dialect: Dialect) -> &'static str {
    if dialect == Dialect::Postgres {
        "set session_replication_role = replica; set lock_timeout = '2s'"
    } else {
        "set foreign_key_checks = 0, innodb_lock_wait_timeout = 2, lock_wait_timeout = 2"
    }
}

/// Creates the schema for copies and journals. PostgreSQL also rejects a restore of a published
/// table that has no key, unless whole rows identify themselves.
pub(crate) fn prepare_database(dialect: Dialect) -> String {
    let schema = format!("create schema if not exists {SAVED};");
    if dialect != Dialect::Postgres {
        return schema;
    }
    schema
        + " update pg_class c set relreplident = 'f' where relreplident = 'd' \
           and not exists (select from pg_index where indrelid = c.oid and indisprimary) \
           and c.oid in (select format('%I.%I', schemaname, tablename)::regclass \
           from pg_publication_tables);"
}

/// The command that moves `psql` to another database.
pub(crate) fn connect(database: &str) -> String {
    let value = database.replace('\\', r"\\").replace('\'', r"\'").replace('"', "\"\"");
    format!("\\connect -reuse-previous=on \"dbname='{value}'\"\n")
}

impl Table {
    /// Prints each row on one line, after a label and a space.
    pub(crate) fn select(&self, label: &str) -> String {
        self.lines(label, &format!("select {} from {}", self.all_columns(), self.sql))
    }

    /// The same, but stops as soon as the table has turned out to be large.
    pub(crate) fn select_if_small(&self, label: &str) -> String {
        let rows = format!("select {} from {}", self.all_columns(), self.sql);
        self.lines(label, &format!("{rows} limit {}", SMALL_MAX + 1))
    }

    pub(crate) fn save(&self, copy: usize) -> String {
        let columns = self.stored_columns();
        format!("create table {SAVED}.t{copy} as select {columns} from {};", self.sql)
    }

    /// Replaces its rows with those of the copy with this number, if there is one.
    pub(crate) fn restore_from(&self, copy: Option<usize>) -> String {
        let insert = copy.map(|number| self.insert_from(&format!("{SAVED}.t{number}")));
        format!("delete from {}; {}", self.sql, insert.unwrap_or_default())
    }

    /// `source` is the rest of a query from `from` on.
    pub(super) fn insert_from(&self, source: &str) -> String {
        let (table, columns) = (&self.sql, self.stored_columns());
        let option = if self.dialect == Dialect::Postgres { "overriding system value" } else { "" };
        format!("insert into {table} ({columns}) {option} select {columns} from {source};")
    }

    /// Prints the result of a query that has this table's columns.
    pub(super) fn lines(&self, label: &str, rows: &str) -> String {
        if self.dialect == Dialect::Postgres {
            return format!("select '{label} ' || to_jsonb(t.*)::text from ({rows}) t");
        }

        let values = self.columns.iter().map(|Column { sql, kind, .. }| {
            let is_binary =
                ["binary", "blob", "bit", "geo", "point"].iter().any(|it| kind.contains(it));
            if is_binary { format!("hex({sql})") } else { format!("cast({sql} as char)") }
        });
        let values = Vec::from_iter(values).join(", ");
        format!("select concat('{label} ', json_array({values})) from ({rows}) t")
    }

    pub(super) fn all_columns(&self) -> String {
        self.column_list("", |_| true)
    }

    /// The selected columns, each after a prefix such as `old.`.
    pub(super) fn column_list(&self, prefix: &str, is_selected: fn(&Column) -> bool) -> String {
        let columns = self.columns.iter().filter(|column| is_selected(column));
        Vec::from_iter(columns.map(|column| format!("{prefix}{}", column.sql))).join(", ")
    }

    fn stored_columns(&self) -> String {
        self.column_list("", |column| !column.is_generated)
    }
}
