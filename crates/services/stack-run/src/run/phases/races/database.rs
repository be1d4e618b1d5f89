//! Keeps track of the data in all databases, and puts it back.
//!
//! `session` talks to the SQL servers, and `servers` reads their tables. `sqlite` gets the tables
//! that are in files. `checkpoints` saves and restores.

mod checkpoints;
mod servers;
mod session;
mod sqlite;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use checkpoints::Checkpoint;
use checkpoints::Copies;
use session::Session;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::recipe::pair::{Limit, LimitPlace, Start};

use super::files::{Files, FilesSnapshot};
use super::redis::{Keys, Values, ValuesSnapshot};
use crate::races::bookkeeping::classify;
use crate::races::facts::{Fact, Ids};
use crate::races::step::Step;
use crate::races::tables::{Location, Rows, Table};
use crate::record::footprint::{ANYTHING, is_redis, target};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

const SCHEMA_VERBS: [&str; 4] = ["ALTER", "CREATE", "DROP", "RENAME"];

#[derive(Default)]
pub(super) struct Database {
    /// New tables are added at the end, so a table's position identifies it.
    pub(super) tables: Vec<Table>,
    /// Whether a counter has been changed by hand, which the next trial must undo.
    pub(super) is_exhausted: bool,
    /// The services that keep data in their files, and whether those have changed since the setup.
    pub(super) data_disks: BTreeMap<ProgramId, bool>,
    pub(super) values: Values,
    pub(super) files: Files,
    session: Session,
    /// The number of calls whose writes the tables reflect.
    seen: usize,
    /// The names that statements have written to, including views and temporary tables.
    known_names: BTreeSet<String>,
    /// The last position in each journal, by the position of its table.
    journals: BTreeMap<usize, u64>,
    keys: Keys,
    copies: Copies,
}

/// The data at one moment.
#[derive(Default)]
pub(super) struct Snapshot {
    tables: Vec<Rows>,
    values: ValuesSnapshot,
    pub(super) files: FilesSnapshot,
}

/// What has been sent to the SQL servers since the last snapshot.
#[derive(Default)]
struct Writes {
    tables: BTreeSet<String>,
    may_change_schema: bool,
}

impl Snapshot {
    /// A table that was found later had no rows yet.
    fn rows(&self, position: usize) -> Rows {
        self.tables.get(position).cloned().unwrap_or_default()
    }
}

impl Database {
    /// Reads all tables, and remembers their rows.
    pub(super) fn open(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        self.take_writes(run);
        self.find_tables(run)?;
        Keys::save(run)
    }

    /// Brings the tables up to date. Unless `is_thorough`, it only reads those that a statement has
    /// named, and those that are known to change along with others.
    pub(super) fn snapshot(
        &mut self,
        run: &mut Run<'_>,
        is_thorough: bool,
    ) -> Result<Snapshot, Halt> {
        let writes = self.take_writes(run);
        if writes.may_change_schema {
            self.find_tables(run)?;
        }

        let before = self.rows();
        let is_named =
            |table: &Table| writes.tables.contains(&table.name) || writes.tables.contains(ANYTHING);
        if !writes.tables.is_empty() {
            self.read(run, |table| is_thorough || table.has_hidden_writes || is_named(table))?;
        }
        for (table, before) in self.tables.iter_mut().zip(before) {
            table.has_hidden_writes |= !is_named(table) && table.rows != before;
        }

        self.read_sqlite(run)?;
        let (values, files) = (self.values.snapshot(run)?, self.files.snapshot(run)?);
        Ok(Snapshot { tables: self.rows(), values, files })
    }

    /// What has happened to the tables and shared files between a snapshot and the latest one.
    pub(super) fn row_changes(&self, run: &Run<'_>, before: &Snapshot, ids: &Ids) -> Vec<Fact> {
        let mut facts = self.files.changes(&before.files, ids);
        for (position, table) in self.tables.iter().enumerate() {
            let before = before.rows(position);
            if table.is_compared && table.rows != before {
                facts.extend(table.changes(run.system, &before, ids));
            }
        }
        facts
    }

    /// The names of the tables that are known to have changed, although they are not compared.
    pub(super) fn uncompared_changes(&self, before: &Snapshot) -> impl Iterator<Item = String> {
        let tables = self.tables.iter().enumerate().filter(|(_, table)| !table.is_compared);
        let changed = tables.filter(|(position, table)| table.rows != before.rows(*position));
        changed.map(|(_, table)| table.name.clone())
    }

    /// What has happened to the keys in Redis between a snapshot and the latest one.
    pub(super) fn key_changes(&self, before: &Snapshot, ids: &Ids) -> Vec<Fact> {
        self.values.changes(&before.values, ids)
    }

    /// Learns which columns and files have changed since a snapshot, without any request.
    pub(super) fn find_ticking_columns(&mut self, before: &Snapshot) {
        self.files.find_ticking(&before.files);
        for (position, table) in self.tables.iter_mut().enumerate() {
            table.find_ticking_columns(&before.rows(position));
        }
    }

    /// The services whose files must be reset. Those that share storage go together.
    pub(super) fn changed_disks(&self, system: &System) -> Vec<ProgramId> {
        let has_changed = |service: &ProgramId| self.data_disks.get(service) == Some(&true);
        let shares = |id: &ProgramId| {
            system.programs[*id].is_service() && system.programs[*id].shares_storage()
        };

        let is_shared_changed = system.programs.keys().any(|id| shares(&id) && has_changed(&id));
        let is_reset = |id: &ProgramId| has_changed(id) || is_shared_changed && shares(id);
        system.programs.keys().filter(is_reset).collect()
    }

    /// Starts afresh after the changed disks have been reset.
    pub(super) fn forget_disks(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        let services = self.changed_disks(run.system);
        if services.iter().any(|service| run.system.programs[*service].shares_storage()) {
            self.files.forget();
        }

        let is_reset = |table: &&mut Table| {
            table.is_sqlite() && services.contains(&run.system.hosts[table.location.host].program)
        };
        self.tables.iter_mut().filter(is_reset).for_each(|table| table.rows = Rows::default());

        self.snapshot(run, false)?;
        self.data_disks.values_mut().for_each(|has_changed| *has_changed = false);
        Ok(())
    }

    /// The statements that bring the rows into this state. Several databases may have the table.
    pub(super) fn edits_for(&self, start: &Start, steps: &[Step]) -> Vec<(Location, String)> {
        let facts = steps.iter().flat_map(|step| step.facts.iter().flatten());
        let words = steps.iter().flat_map(|step| &step.footprint.touched).map(String::as_str);
        let used = BTreeSet::from_iter(facts.flat_map(Fact::values).chain(words));

        let edit = |table: &Table| match start {
            Start::LastOne(counter) if counter.table == table.name => table.exhaust(counter, &used),
            Start::Lowered(Limit { place: LimitPlace::Column { table: name, column }, value })
                if *name == table.name =>
            {
                table.lower(column, *value, &used)
            }
            _ => None,
        };
        let tables = self.tables.iter().filter(|table| table.is_compared);
        tables.filter_map(|table| Some((table.location.clone(), edit(table)?))).collect()
    }

    /// Stops comparing the tables and files that only keep the books. Returns the tables' names.
    pub(super) fn set_bookkeeping_aside(
        &mut self,
        system: &System,
        steps: &[Step],
    ) -> BTreeSet<String> {
        self.files.set_bookkeeping_aside();

        for position in 0..self.tables.len() {
            let kind = classify(&self.tables[position], &self.tables, steps);
            let table = &mut self.tables[position];

            if kind.is_some() && !system.races.includes(&table.name) {
                (table.bookkeeping, table.is_compared) = (kind, false);
                self.copies.stop_comparing(position);
                self.journals.remove(&position);
            }
        }

        let tables = self.tables.iter().filter(|table| table.bookkeeping.is_some());
        tables.map(|table| table.name.clone()).collect()
    }

    /// What a query prints, or the server's error.
    pub(super) fn query(
        &mut self,
        run: &mut Run<'_>,
        location: &Location,
        sql: &str,
    ) -> Result<Result<String, String>, Halt> {
        self.session.query(run, location, sql)
    }

    fn rows(&self) -> Vec<Rows> {
        self.tables.iter().map(|table| table.rows.clone()).collect()
    }

    fn take_writes(&mut self, run: &Run<'_>) -> Writes {
        let (calls, mut writes) = (&run.world.record.calls.raw, Writes::default());
        for call in &calls[std::mem::replace(&mut self.seen, calls.len())..] {
            if call.may_write() {
                // What one service reads, another one may have written.
                let shares = |id: ProgramId| run.system.programs[id].shares_storage();
                let is_shared = call.is_file_operation() && shares(call.kind.to);
                for (service, has_changed) in &mut self.data_disks {
                    *has_changed |= *service == call.kind.to || is_shared && shares(*service);
                }
            }

            let server = run.system.program(call.to);
            if is_redis(call) {
                self.keys.add(call);
                self.values.add(call, self.keys.database_of(call));
            } else if call.may_write() && server.preset.is_some() && server.dialect().is_some() {
                let is_own = Some(call.from) == run.system.operator;
                let is_new = self.known_names.insert(target(call).into())
                    && self.tables.iter().all(|table| table.name != target(call));
                let is_about_schema = SCHEMA_VERBS.contains(&&*call.kind.signature.verb);
                writes.may_change_schema |= !is_own && (is_new || is_about_schema);
                writes.tables.insert(target(call).into());
            }
        }
        self.copies.note_writes(&self.tables, &writes.tables);
        writes
    }
}
