//! Finds and reads the tables on the SQL servers.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::Dialect;

use super::Database;
use crate::races::tables::journal::{Cascade, Journal};
use crate::races::tables::statements::{SMALL_MAX, prepare_database};
use crate::races::tables::{Location, Rows, Table, schema};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// The printed lines by their labels.
type Output = BTreeMap<String, Vec<String>>;

impl Database {
    /// Adds the tables that are new, and stops comparing those that are gone.
    pub(super) fn find_tables(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        let system = run.system;
        let known = self.tables.len();
        let mut current = Vec::new();
        for (server, program) in system.programs.iter_enumerated() {
            let is_replica = system.replication.is_replica(program.hosts[0]);
            if let Some(dialect) = program.preset.and(program.dialect()).filter(|_| !is_replica) {
                let login = Location::of_login(system, server);
                current.extend(self.tables_on(run, &login, dialect)?);
            }
        }

        for position in 0..known {
            let table = &mut self.tables[position];
            if !table.is_sqlite() && !current.iter().any(|other| other.is_same(table)) {
                table.is_compared = false;
                self.copies.forget(position);
            }
        }
        current.retain(|table| !self.tables.iter().any(|other| other.is_same(table)));
        self.tables.extend(current);
        self.read_first(run, &(known..self.tables.len()).collect())
    }

    /// Gives each large table a journal, unless it has one.
    pub(in crate::run::phases::races) fn install_journals(
        &mut self,
        run: &mut Run<'_>,
    ) -> Result<(), Halt> {
        let mut cascades = BTreeMap::new();
        for (position, table) in self.tables.iter_mut().enumerate() {
            let needs_journal = table.is_large && !table.is_sqlite() && table.bookkeeping.is_none();
            if !needs_journal || self.journals.contains_key(&position) {
                continue;
            }
            let Location { host, database } = &table.location;
            if database.is_none() && !cascades.contains_key(host) {
                let printed = self.session.require(run, &table.location, &Cascade::query())?;
                cascades.insert(*host, Cascade::parse(&printed));
            }

            let cascades = cascades.get(host).map_or(&[][..], Vec::as_slice);
            let script = Journal::new(table, position).install(cascades);
            table.journal_error = self.session.query(run, &table.location, &script)?.err();
            table.is_compared = table.journal_error.is_none();
            if table.is_compared {
                self.journals.insert(position, 0);
            }
        }
        self.remember_journals();
        Ok(())
    }

    pub(super) fn read(
        &mut self,
        run: &mut Run<'_>,
        is_selected: impl Fn(&Table) -> bool,
    ) -> Result<(), Halt> {
        let is_read = |table: &Table| table.is_compared && !table.is_sqlite() && is_selected(table);
        let labels = |position| ["+", "-", "@"].map(|sign| format!("{position}{sign}"));
        let mut output = self.query_tables(run, |position, table| match table.is_large {
            _ if !is_read(table) => None,
            true => Some(Journal::new(table, position).select(&labels(position))),
            false => Some(table.select(&labels(position)[0])),
        })?;

        for (position, table) in self.tables.iter_mut().enumerate().filter(|it| is_read(it.1)) {
            let [added, removed, last] =
                labels(position).map(|label| output.remove(&label).unwrap_or_default());
            table.rows = Rows::new(added, removed);
            self.journals.extend(last.first().and_then(|it| Some((position, it.parse().ok()?))));
        }
        Ok(())
    }

    /// The tables in all of a server's databases.
    fn tables_on(
        &mut self,
        run: &mut Run<'_>,
        login: &Location,
        dialect: Dialect,
    ) -> Result<Vec<Table>, Halt> {
        let mut locations = vec![login.clone()];
        if dialect == Dialect::Postgres {
            let printed = self.session.require(run, login, schema::DATABASES)?;
            let names = printed.lines().filter_map(|line| serde_json::from_str(line).ok());
            let all = names.map(|name| Location { database: Some(name), host: login.host });
            locations.extend(all.filter(|location| location != login));
        }

        let query = prepare_database(dialect) + &schema::columns_query(dialect);
        let mut tables = Vec::new();
        for location in locations {
            let printed = self.session.require(run, &location, &query)?;
            tables.extend(schema::parse(run.system, &location, dialect, &printed));
        }
        Ok(tables)
    }

    /// Reads and saves some tables for the first time, and finds out which of them are large.
    fn read_first(&mut self, run: &mut Run<'_>, positions: &BTreeSet<usize>) -> Result<(), Halt> {
        let mut output = self.query_tables(run, |position, table| {
            let is_read = positions.contains(&position) && table.is_compared;
            is_read.then(|| table.select_if_small(&position.to_string()))
        })?;

        for position in positions {
            let table = &mut self.tables[*position];
            let mut rows = output.remove(&position.to_string()).unwrap_or_default();
            table.is_large = rows.len() > SMALL_MAX;
            match table.is_large {
                true => table.sample = rows.pop(),
                false => table.rows = Rows::new(rows, Vec::new()),
            }
        }

        if positions.iter().any(|position| self.tables[*position].is_large) {
            self.install_journals(run)?;
        }
        self.remember_small_tables(run, positions)
    }

    /// Sends each database one query, with a part for each of its tables that has one.
    fn query_tables(
        &mut self,
        run: &mut Run<'_>,
        part: impl Fn(usize, &Table) -> Option<String>,
    ) -> Result<Output, Halt> {
        let mut queries = BTreeMap::<_, Vec<_>>::new();
        for (position, table) in self.tables.iter().enumerate() {
            let Some(part) = part(position, table) else { continue };
            let needs_new_session = !self.session.is_at(&table.location);
            queries.entry((needs_new_session, &table.location)).or_default().push(part);
        }

        let mut output = Output::new();
        for ((_, location), parts) in queries {
            let printed = self.session.require(run, location, &parts.join(" union all "))?;
            for (label, line) in printed.lines().filter_map(|line| line.split_once(' ')) {
                output.entry(label.into()).or_default().push(line.into());
            }
        }
        Ok(output)
    }
}
