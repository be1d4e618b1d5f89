//! The SQL that follows and undoes the changes to a large table, without reading the rest of it.
//!
//! Triggers copy each old and new row into a *journal*. That is a table without constraints or
//! sequences, so writing to it cannot make the service wait, fail or see a different last ID. It
//! tells which rows have been touched, and what they were before. What they are now is read from
//! the table itself, so it does no harm to note a row that doesn't change.
//!
//! Each entry has an ascending *position*. An undo is journaled like any other write, so it is
//! always possible to return to any position.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::Dialect;

use super::schema::{MYSQL_SCHEMAS, mysql_name, mysql_table};
use super::{SAVED, Table};

const POSITION: &str = "splitbrain_position";
const IS_OLD: &str = "splitbrain_is_old";
/// MySQL follows at most this many foreign keys in a row.
const CASCADE_DEPTH_MAX: usize = 15;
/// A schema with many cycles has countless paths. The shortest ones are followed.
const CASCADE_PATHS_MAX: usize = 200;

pub(crate) struct Journal<'a> {
    table: &'a Table,
    number: usize,
}

/// A foreign key through which MySQL changes rows, without firing their table's triggers.
pub(crate) struct Cascade {
    child: String,
    parent: String,
    /// Each of the child's columns, and the one that it refers to.
    columns: Vec<(String, String)>,
}

impl<'a> Journal<'a> {
    /// `number` must be unique among the tables.
    pub(crate) const fn new(table: &'a Table, number: usize) -> Self {
        Self { table, number }
    }

    /// Creates the journal and its triggers. It can be repeated after a failure.
    pub(crate) fn install(&self, cascades: &[Cascade]) -> String {
        match self.table.dialect {
            Dialect::Postgres => self.install_in_postgres(),
            _ => self.install_in_mysql() + &self.watch_cascades(cascades),
        }
    }

    /// Prints the touched rows as they are now, as they were at first, and the last position.
    pub(crate) fn select(&self, [added, removed, position]: &[String; 3]) -> String {
        let Self { table, .. } = self;
        let (journal, columns) = (self.name(), table.all_columns());
        let (current, original) = match self.can_undo() {
            true => (format!("{} where {}", table.sql, self.is_touched(0)), self.originals(0)),
            false => (format!("{journal} where not {IS_OLD}"), format!("{journal} where {IS_OLD}")),
        };

        let queries = [
            table.lines(added, &format!("select {columns} from {current}")),
            table.lines(removed, &format!("select {columns} from {original}")),
            format!("select concat('{position} ', coalesce(max({POSITION}), 0)) from {journal}"),
        ];
        queries.join(" union all ")
    }

    /// In MySQL, only a primary key can tell which of several equal rows is meant.
    pub(crate) fn can_undo(&self) -> bool {
        self.table.dialect == Dialect::Postgres || !self.key().is_empty()
    }

    /// Puts back the rows that the table had at a position.
    pub(crate) fn undo(&self, position: u64) -> String {
        let Self { table, .. } = self;
        let name = &table.sql;
        if table.dialect == Dialect::Postgres {
            let delete = format!("delete from {name} where {};", self.is_touched(position));
            return delete + &table.insert_from(&self.originals(position));
        }

        // A statement may not read a table that its triggers write to.
        let copy = format!("{SAVED}.first_entries");
        format!(
            "create temporary table {copy} as select * from {}; \
             delete {name} from {name} join {copy} using ({}); {} drop temporary table {copy};",
            self.first_entries(position),
            self.key(),
            table.insert_from(&format!("{copy} where {IS_OLD}")),
        )
    }

    fn name(&self) -> String {
        format!("{SAVED}.j{}", self.number)
    }

    fn key(&self) -> String {
        self.table.column_list("", |column| column.is_key)
    }

    /// The condition for a row that has been touched since a position. PostgreSQL's rows are known
    /// by their address, so its tables need no key.
    fn is_touched(&self, position: u64) -> String {
        let entries = format!("{} where {POSITION} > {position}", self.name());
        if self.table.dialect == Dialect::Postgres {
            return format!(
                "ctid = any(array(select splitbrain_address from {entries} and not {IS_OLD})) \
                 and concat(tableoid, ctid, xmin) in (select splitbrain_version from {entries})"
            );
        }
        format!("({key}) in (select {key} from {entries})", key = self.key())
    }

    /// The entries for the rows that existed at a position, and have been touched since.
    fn originals(&self, position: u64) -> String {
        if self.table.dialect != Dialect::Postgres {
            return format!("{} and {IS_OLD}", self.first_entries(position));
        }
        let entries = format!("{} where {POSITION} > {position}", self.name());
        format!(
            "{entries} and {IS_OLD} and splitbrain_version not in \
             (select splitbrain_version from {entries} and not {IS_OLD})"
        )
    }

    /// The first entry for each key after a position.
    fn first_entries(&self, position: u64) -> String {
        let (journal, key) = (self.name(), self.key());
        format!(
            "{journal} where {POSITION} in (select min({POSITION}) from {journal} \
             where {POSITION} > {position} group by {key})"
        )
    }

    /// The triggers also fire in splitbrain's own session, which turns ordinary ones off.
    fn install_in_postgres(&self) -> String {
        let (journal, name) = (self.name(), &self.table.sql);
        let entry = |row: &str, table: &str, is_old: bool| {
            let columns = self.table.column_list(&format!("{row}."), |_| true);
            format!(
                "select txid_current() {POSITION}, {is_old} {IS_OLD}, {row}.ctid \
                 splitbrain_address, concat({table}, {row}.ctid, {row}.xmin) splitbrain_version, \
                 {columns}"
            )
        };
        let all_rows = format!("{} from {name} t", entry("t", "t.tableoid", true));
        let [old, new] = [entry("old", "tg_relid", true), entry("new", "tg_relid", false)];

        format!(
            "begin; create unlogged table {journal} as {all_rows} with no data; \
             create function {journal}() returns trigger language plpgsql security definer as \
             $journal$ #variable_conflict use_column\nbegin \
             if tg_op = 'TRUNCATE' then insert into {journal} {all_rows}; end if; \
             if tg_op in ('UPDATE', 'DELETE') then insert into {journal} {old}; end if; \
             if tg_op in ('UPDATE', 'INSERT') then insert into {journal} {new}; end if; \
             return null; end $journal$; \
             create trigger splitbrain_rows after insert or update or delete on {name} \
             for each row execute function {journal}(); \
             create trigger splitbrain_truncate before truncate on {name} \
             execute function {journal}(); \
             alter table {name} enable always trigger splitbrain_rows; commit;"
        )
    }

    fn install_in_mysql(&self) -> String {
        let (journal, name) = (self.name(), &self.table.sql);
        let columns = self.table.all_columns();
        let entry = |row: &str| {
            let values = self.table.column_list(&format!("{row}."), |_| true);
            format!("(uuid_short(), {}, {values})", row == "old")
        };

        let mut script = format!(
            "create table if not exists {journal} ({POSITION} bigint unsigned, {IS_OLD} bool) \
             select {columns} from {name} limit 0;"
        );
        for (event, rows) in
            [("insert", &["new"][..]), ("update", &["old", "new"]), ("delete", &["old"])]
        {
            let values = Vec::from_iter(rows.iter().map(|row| entry(row))).join(", ");
            let insert = format!("{} values {values}", self.insert_entries());
            script += &self.mysql_trigger(event, &format!("after {event}"), name, &insert);
        }
        script
    }

    /// Notes the rows that a change to a row of another table may reach.
    fn watch_cascades(&self, cascades: &[Cascade]) -> String {
        let mut script = String::new();
        for (index, path) in paths_to(&self.table.sql, cascades).iter().enumerate() {
            let (first, last) = (path[0], path[path.len() - 1]);
            let mut rows = format!("{} t0", first.child);
            for (depth, cascade) in path[..path.len() - 1].iter().enumerate() {
                let parent = format!("t{}", depth + 1);
                let condition = cascade.refers(&format!("t{depth}"), &parent);
                rows += &format!(" join {} {parent} on {condition}", cascade.parent);
            }

            // Nothing cascades while splitbrain's own session restores a parent.
            let insert = format!(
                "{} select uuid_short(), true, {} from {rows} where @@foreign_key_checks and {}",
                self.insert_entries(),
                self.table.column_list("t0.", |_| true),
                last.refers(&format!("t{}", path.len() - 1), "old"),
            );
            let is_kept = last.columns.iter().map(|(_, key)| format!("old.{key} <=> new.{key}"));
            let if_changed =
                format!("{insert} and not ({})", Vec::from_iter(is_kept).join(" and "));
            for (event, statement) in [("delete", insert), ("update", if_changed)] {
                let (suffix, moment) = (format!("{event}_{index}"), format!("before {event}"));
                script += &self.mysql_trigger(&suffix, &moment, &last.parent, &statement);
            }
        }
        script
    }

    fn insert_entries(&self) -> String {
        format!("insert into {} ({POSITION}, {IS_OLD}, {})", self.name(), self.table.all_columns())
    }

    /// A trigger must be in the same schema as its table.
    fn mysql_trigger(&self, suffix: &str, moment: &str, table: &str, statement: &str) -> String {
        let schema = table.split_once("`.`").map_or("", |(schema, _)| schema);
        let name = format!("{schema}`.splitbrain_{}_{suffix}", self.number);
        format!(
            "drop trigger if exists {name}; \
             create trigger {name} {moment} on {table} for each row {statement};"
        )
    }
}

impl Cascade {
    /// Prints a JSON array for each column of MySQL's cascading foreign keys.
    pub(crate) fn query() -> String {
        let child = mysql_table("k.table_schema", "k.table_name");
        let parent = mysql_table("k.referenced_table_schema", "k.referenced_table_name");
        let columns = ["k.column_name", "k.referenced_column_name"].map(mysql_name).join(", ");
        format!(
            "select json_array({child}, k.constraint_name, {parent}, {columns}) \
             from information_schema.key_column_usage k \
             join information_schema.referential_constraints r \
             using (constraint_schema, constraint_name, table_name) \
             where k.table_schema not in ({MYSQL_SCHEMAS}) \
             and r.constraint_schema not in ({MYSQL_SCHEMAS}) and k.referenced_table_name is not null \
             and (delete_rule in ('CASCADE', 'SET NULL') or update_rule in ('CASCADE', 'SET NULL')) \
             order by k.ordinal_position"
        )
    }

    pub(crate) fn parse(printed: &str) -> Vec<Self> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for line in printed.lines().filter_map(|it| serde_json::from_str::<[String; 5]>(it).ok()) {
            let [child, constraint, parent, column, key] = line;
            all.entry((child, constraint, parent)).or_default().push((column, key));
        }
        all.into_iter()
            .map(|((child, _, parent), columns)| Self { child, parent, columns })
            .collect()
    }

    /// The condition under which a row of the child refers to one of the parent.
    fn refers(&self, child: &str, parent: &str) -> String {
        let equal = self.columns.iter().map(|(own, key)| format!("{child}.{own} = {parent}.{key}"));
        Vec::from_iter(equal).join(" and ")
    }
}

/// The chains of foreign keys that lead to a table, each starting with one of the table's own.
fn paths_to<'c>(table: &str, cascades: &'c [Cascade]) -> Vec<Vec<&'c Cascade>> {
    let keys_of = |table: &str| Vec::from_iter(cascades.iter().filter(|it| it.child == table));
    let mut paths = Vec::from_iter(keys_of(table).into_iter().map(|cascade| vec![cascade]));

    let mut next = 0;
    while next < paths.len() && paths.len() < CASCADE_PATHS_MAX {
        let path = paths[next].clone();
        if path.len() < CASCADE_DEPTH_MAX {
            let longer = keys_of(&path[path.len() - 1].parent).into_iter();
            paths.extend(longer.map(|cascade| [&path[..], &[cascade]].concat()));
        }
        next += 1;
    }
    paths
}
