//! Reads and restores the data, through a database client that stays open between queries.

mod checkpoints;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use checkpoints::Checkpoint;
use checkpoints::Copies;
use litemap::LiteMap;
use splitbrain_core::{DiskLoss, SharedSort};
use splitbrain_stack_model::config::{Dialect, session_command};
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::recipe::pair::{Limit, LimitPlace, Start};

use super::redis::Keys;
use crate::races::tables::{self, Lines, ROWS_MAX, SAVED, Table};
use crate::record::Call;
use crate::record::footprint::{ANYTHING, is_redis, is_write, target};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

const END: &str = "splitbrain: end of result";
/// Stands for all SQLite tables, because a commit does not show which of them it changes.
const SQLITE: &str = "(sqlite)";

#[derive(Default)]
pub(super) struct Database {
    pub(super) tables: Vec<Table>,
    /// Whether a counter has been changed by hand, which the next trial must undo.
    pub(super) is_exhausted: bool,
    /// The services that keep data in their files, and whether those have changed since the setup.
    pub(super) data_disks: BTreeMap<ProgramId, bool>,
    /// The server that the client is connected to.
    session: Option<ProgramId>,
    /// The number of calls whose writes the tables reflect.
    seen: usize,
    keys: Keys,
    copies: Copies,
}

impl Database {
    /// Reads all tables, and keeps a copy of their rows.
    pub(super) fn open(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        let system = run.system;
        for (id, program) in system.programs.iter_enumerated() {
            let dialect = program.preset.and(program.dialect());
            if let Some(dialect) =
                dialect.filter(|_| !system.replication.is_replica(program.hosts[0]))
            {
                let printed = self.require(run, id, &tables::schema_query(dialect))?;
                self.tables.extend(tables::parse(system, id, dialect, &printed));
                self.require(run, id, &format!("create schema {SAVED}"))?;
            } else if program.sqlite.is_some() && run.recipe.behavior().has_further_trials {
                let printed = self.query(run, id, &tables::schema_query(Dialect::Sqlite))?;
                let printed = printed.unwrap_or_default();
                self.tables.extend(tables::parse(system, id, Dialect::Sqlite, &printed));
            }
        }
        Keys::save(run)?;
        self.read(run, |_| true)?;
        self.tables.iter_mut().for_each(|it| it.initial = it.rows.clone());
        let needs_copy = |it: &Table| it.is_compared && !it.is_sqlite() && !it.rows.is_empty();
        self.for_tables(run, needs_copy, Table::save, "").map(drop)
    }

    /// The rows of every table. Unless `is_thorough`, it only reads those that may have changed.
    pub(super) fn snapshot(
        &mut self,
        run: &mut Run<'_>,
        is_thorough: bool,
    ) -> Result<Vec<Lines>, Halt> {
        let (written, before) = (self.take_writes(run), self.rows());
        let is_named = |table: &Table| {
            let name = if table.is_sqlite() { SQLITE } else { &table.name };
            written.contains(name) || written.contains(ANYTHING)
        };
        if !written.is_empty() {
            self.read(run, |it| is_thorough || it.has_hidden_writes || is_named(it))?;
        }
        for (table, before) in self.tables.iter_mut().zip(before).filter(|_| is_thorough) {
            table.has_hidden_writes |= !is_named(table) && table.rows != before;
        }
        Ok(self.rows())
    }

    /// Puts back the rows and the Redis values from the setup.
    pub(super) fn restore(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        self.snapshot(run, false)?;
        let is_restored = |it: &Table| it.is_compared && !it.is_sqlite();
        self.for_tables(run, |it| is_restored(it) && it.rows != it.initial, Table::restore, "")?;
        self.tables
            .iter_mut()
            .filter(|it| is_restored(it))
            .for_each(|it| it.rows = it.initial.clone());
        self.keys.restore(run)
    }

    pub(super) fn changed_disks(&self) -> Vec<ProgramId> {
        let changed = self.data_disks.iter().filter(|(_, has_changed)| **has_changed);
        changed.map(|(service, _)| *service).collect()
    }

    /// Starts afresh after the changed disks have been reset.
    pub(super) fn forget_disks(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        self.snapshot(run, false)?;
        self.data_disks.values_mut().for_each(|has_changed| *has_changed = false);
        self.read(run, Table::is_sqlite)
    }

    /// The server and the statement that bring the rows into this state.
    pub(super) fn edit_for(&self, start: &Start) -> Option<(ProgramId, String)> {
        let find = |name: &str| self.tables.iter().find(|table| table.name == name);
        match start {
            Start::LastOne(counter) => {
                let table = find(&counter.table)?;
                Some((table.database, table.exhaust(counter)?))
            }
            Start::Lowered(Limit { place: LimitPlace::Column { table, column }, value }) => {
                let table = find(table)?;
                Some((table.database, table.lower(column, *value)?))
            }
            _ => None,
        }
    }

    pub(super) fn is_bookkeeping(&self, call: &Call) -> bool {
        self.tables.iter().any(|it| it.name == target(call) && it.is_bookkeeping)
    }

    /// What a query prints, or the server's error.
    pub(super) fn query(
        &mut self,
        run: &mut Run<'_>,
        server: ProgramId,
        sql: &str,
    ) -> Result<Result<String, String>, Halt> {
        let (system, mut script) = (run.system, format!("{sql}\n;\nselect '{END}';\n"));
        let Some((host, dialect)) = system.operator.zip(system.programs[server].dialect()) else {
            return Ok(Err("it is not a database".into()));
        };
        if dialect == Dialect::Sqlite {
            let printed = run.world.read_sqlite(system.programs[server].hosts[0], sql);
            return Ok(printed.ok_or_else(|| "the sqlite3 command failed".into()));
        }
        if self.session.replace(server) != Some(server) || !run.world.hosts[host].is_running {
            if run.world.hosts[host].is_running {
                run.world.kill(host, DiskLoss::KeepAll);
            }
            run.world.hosts[host].is_interactive = true;
            run.world.boot(host, Some(&session_command(system, server)));
            script = format!("{};\n{script}", tables::session_settings(dialect));
        }
        let (earlier, end) = (run.world.calls.made_by(host).len(), format!("{END}\n"));
        run.world.backend.write_stdin(host, script.into());
        run.until(system.recovery, |run| {
            run.world.output[host].stdout.ends_with(end.as_bytes())
                || !run.world.hosts[host].is_running
        })?;
        let printed = std::mem::take(&mut run.world.output[host].stdout);
        let Some(printed) = printed.strip_suffix(end.as_bytes()) else {
            self.session = None;
            return Ok(Err(format!(
                "its client did not finish{}",
                run.world.output[host].reason()
            )));
        };
        let mut calls =
            run.world.calls.made_by(host)[earlier..].iter().map(|it| &run.world.record.calls[*it]);
        // MySQL's client sends `select $$` when it starts, and expects an error.
        Ok(match calls.find(|it| it.is_error() && !it.text.contains("$$")) {
            Some(failed) => Err(failed.result_text().into()),
            None => Ok(String::from_utf8_lossy(printed).into()),
        })
    }

    fn require(&mut self, run: &mut Run<'_>, server: ProgramId, sql: &str) -> Result<String, Halt> {
        let name = &run.system.programs[server].name;
        self.query(run, server, sql)?
            .map_err(|why| Halt::error(format!("a query on {name} failed: {why}")))
    }

    /// Runs one script on each server, with a part for each selected table.
    fn for_tables(
        &mut self,
        run: &mut Run<'_>,
        is_selected: impl Fn(&Table) -> bool,
        part: fn(&Table, usize) -> String,
        separator: &str,
    ) -> Result<String, Halt> {
        let mut scripts = LiteMap::<_, Vec<_>>::new();
        for (index, table) in self.tables.iter().enumerate().filter(|it| is_selected(it.1)) {
            let needs_new_session = self.session != Some(table.database);
            scripts
                .entry((needs_new_session, table.database))
                .or_default()
                .push(part(table, index));
        }
        scripts
            .into_iter()
            .map(|((_, server), parts)| self.require(run, server, &parts.join(separator)))
            .collect()
    }

    fn read(
        &mut self,
        run: &mut Run<'_>,
        is_selected: impl Fn(&Table) -> bool,
    ) -> Result<(), Halt> {
        let is_read = |table: &Table| table.is_compared && is_selected(table);
        let printed = self.for_tables(run, is_read, Table::select, " union all ")?;
        let mut rows = LiteMap::<_, Vec<String>>::new();
        for (index, row) in printed.lines().filter_map(|it| it.split_once(' ')) {
            rows.entry(index).or_default().push(row.into());
        }
        for (index, table) in self.tables.iter_mut().enumerate().filter(|it| is_read(it.1)) {
            let mut rows = rows.remove(&*index.to_string()).unwrap_or_default();
            rows.shared_sort();
            (table.is_compared, table.rows) = (rows.len() <= ROWS_MAX, rows.into());
        }
        Ok(())
    }

    fn rows(&self) -> Vec<Lines> {
        self.tables.iter().map(|it| it.rows.clone()).collect()
    }

    /// The tables that have been written since the last call.
    fn take_writes(&mut self, run: &Run<'_>) -> BTreeSet<String> {
        let (calls, mut written) = (&run.world.record.calls.raw, BTreeSet::new());
        for call in &calls[std::mem::replace(&mut self.seen, calls.len())..] {
            if is_write(call) {
                self.data_disks.entry(call.kind.to).and_modify(|has_changed| *has_changed = true);
            }
            if is_redis(call) {
                self.keys.add(call);
            } else if is_write(call) && run.system.program(call.to).sqlite.is_some() {
                let reads_sqlite = self.tables.iter().any(Table::is_sqlite);
                written.insert(if reads_sqlite { SQLITE } else { target(call) }.into());
            } else if is_write(call) && run.system.program(call.to).dialect().is_some() {
                written.insert(target(call).into());
            }
        }
        self.copies.note_writes(&self.tables, &written);
        written
    }
}
