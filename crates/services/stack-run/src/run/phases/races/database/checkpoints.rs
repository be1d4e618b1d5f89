//! Saves the data after the setup or in the middle of a run, and puts it back later.
//!
//! The copies stay on the servers, so that no value has to survive a conversion. A table is copied
//! or restored only if it has changed. Sequences keep counting, so that new IDs stay new.

use std::collections::{BTreeMap, BTreeSet};

use super::Database;
use crate::races::tables::journal::Journal;
use crate::races::tables::statements::SMALL_MAX;
use crate::races::tables::{Location, Rows, Table};
use crate::record::footprint::ANYTHING;
use crate::run::coordinator::Run;
use crate::run::phases::races::redis::SavedKeys;
use crate::run::result::Halt;

pub(in crate::run::phases::races) struct Checkpoint {
    tables: SavedTables,
    keys: SavedKeys,
    is_exhausted: bool,
}

/// By the table's position. The others are left as they are.
type SavedTables = BTreeMap<usize, SavedTable>;
type Scripts = BTreeMap<Location, String>;

#[derive(Clone)]
struct SavedTable {
    source: Source,
    /// Its rows, if the table is compared.
    rows: Rows,
}

/// Where a table's saved rows come from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Empty,
    /// The copy with this number.
    Copy(usize),
    /// Undoing its journal back to this position.
    Journal(u64),
}

#[derive(Default)]
pub(super) struct Copies {
    count: usize,
    /// The compared tables as they were first seen.
    initial: SavedTables,
    /// The rest is about the other tables, such as sessions, whose rows are not known.
    written: BTreeSet<usize>,
    /// The copy that each one still equals.
    current: BTreeMap<usize, Source>,
    is_small: BTreeMap<usize, bool>,
    dropped: BTreeSet<usize>,
}

impl Copies {
    pub(super) fn note_writes(&mut self, tables: &[Table], names: &BTreeSet<String>) {
        for (position, table) in tables.iter().enumerate().filter(|(_, table)| !table.is_compared) {
            let is_named = names.contains(&table.name);
            self.written.extend(is_named.then_some(position));
            if is_named || names.contains(ANYTHING) {
                self.current.remove(&position);
            }
        }
    }

    /// The table at this position has been written to, and its rows are about to become unknown.
    pub(super) fn stop_comparing(&mut self, position: usize) {
        self.initial.remove(&position);
        self.current.remove(&position);
        self.written.insert(position);
    }

    /// The table at this position no longer exists.
    pub(super) fn forget(&mut self, position: usize) {
        self.dropped.insert(position);
    }

    /// Adds the statement that copies a table, unless it is known to be empty.
    fn save(&mut self, table: &Table, scripts: &mut Scripts) -> SavedTable {
        if table.is_compared && table.rows.is_empty() {
            return SavedTable { source: Source::Empty, rows: Rows::default() };
        }
        self.count += 1;
        *scripts.entry(table.location.clone()).or_default() += &table.save(self.count);
        SavedTable { source: Source::Copy(self.count), rows: table.rows.clone() }
    }
}

impl Database {
    /// Saves those of some tables that are small, for [`Database::restore`].
    pub(super) fn remember_small_tables(
        &mut self,
        run: &mut Run<'_>,
        positions: &BTreeSet<usize>,
    ) -> Result<(), Halt> {
        let mut scripts = Scripts::new();
        for &position in positions {
            let table = &self.tables[position];
            if table.is_compared && !table.is_large {
                let saved = self.copies.save(table, &mut scripts);
                self.copies.initial.insert(position, saved);
            }
        }
        self.require_scripts(run, scripts)
    }

    /// A large table needs no copy, because its journal starts with its first rows.
    pub(super) fn remember_journals(&mut self) {
        for &position in self.journals.keys() {
            if Journal::new(&self.tables[position], position).can_undo() {
                let saved = SavedTable { source: Source::Journal(0), rows: Rows::default() };
                self.copies.initial.insert(position, saved);
            }
        }
    }

    /// Puts back the rows and the Redis values from the setup.
    pub(in crate::run::phases::races) fn restore(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        self.snapshot(run, false)?;
        let initial = self.copies.initial.clone();
        self.require_scripts(run, self.scripts_to_restore(&initial))?;
        self.note_restored(&initial);

        self.values.expect_changes();
        self.keys.restore(run)
    }

    /// Returns `None` if a server rejects the copy.
    pub(in crate::run::phases::races) fn checkpoint(
        &mut self,
        run: &mut Run<'_>,
    ) -> Result<Option<Checkpoint>, Halt> {
        self.snapshot(run, false)?;
        let (mut tables, mut scripts) = (SavedTables::new(), Scripts::new());
        for position in 0..self.tables.len() {
            let initial = self.copies.initial.get(&position).cloned();
            if initial.is_none() && !self.is_small_and_written(run, position)? {
                continue;
            }

            let table = &self.tables[position];
            let saved = match (initial, self.journals.get(&position)) {
                _ if self.copies.dropped.contains(&position) => continue,
                (Some(initial), _) if initial.rows == table.rows => initial,
                (_, Some(last)) => {
                    SavedTable { source: Source::Journal(*last), rows: table.rows.clone() }
                }
                (_, None) => self.copies.save(table, &mut scripts),
            };
            self.copies.current.insert(position, saved.source);
            tables.insert(position, saved);
        }

        let is_saved = self.try_scripts(run, scripts)?;
        let keys = self.keys.checkpoint(run)?;
        self.seen = run.world.record.calls.len();
        Ok(is_saved.then_some(Checkpoint { tables, keys, is_exhausted: self.is_exhausted }))
    }

    /// Returns `false` if a server rejects it, for example because a service holds a lock.
    pub(in crate::run::phases::races) fn rewind(
        &mut self,
        run: &mut Run<'_>,
        checkpoint: &Checkpoint,
    ) -> Result<bool, Halt> {
        self.snapshot(run, false)?;
        if !self.try_scripts(run, self.scripts_to_restore(&checkpoint.tables))? {
            return Ok(false);
        }
        self.note_restored(&checkpoint.tables);

        self.values.expect_changes();
        self.keys.rewind(run, &checkpoint.keys)?;
        self.is_exhausted = checkpoint.is_exhausted;
        self.seen = run.world.record.calls.len();
        Ok(true)
    }

    fn scripts_to_restore(&self, tables: &SavedTables) -> Scripts {
        let mut scripts = Scripts::new();
        for (position, saved) in tables {
            let table = &self.tables[*position];
            let is_unchanged = match table.is_compared {
                true => table.rows == saved.rows,
                false => self.copies.current.get(position) == Some(&saved.source),
            };
            if is_unchanged || self.copies.dropped.contains(position) {
                continue;
            }

            *scripts.entry(table.location.clone()).or_default() += &match saved.source {
                Source::Empty => table.restore_from(None),
                Source::Copy(number) => table.restore_from(Some(number)),
                Source::Journal(last) => Journal::new(table, *position).undo(last),
            };
        }
        scripts
    }

    fn note_restored(&mut self, tables: &SavedTables) {
        for (position, saved) in tables {
            self.tables[*position].rows = saved.rows.clone();
            self.copies.current.insert(*position, saved.source);
            if let Source::Journal(last) = saved.source {
                self.journals.insert(*position, last);
            }
        }
    }

    fn is_small_and_written(&mut self, run: &mut Run<'_>, position: usize) -> Result<bool, Halt> {
        let table = &self.tables[position];
        if !self.copies.written.contains(&position) || table.is_sqlite() {
            return Ok(false);
        }
        if !self.copies.is_small.contains_key(&position) {
            let rows = self.session.query(run, &table.location, &table.select_if_small(""))?;
            let is_small = rows.is_ok_and(|rows| rows.lines().count() <= SMALL_MAX);
            self.copies.is_small.insert(position, is_small);
        }
        Ok(self.copies.is_small[&position])
    }

    fn require_scripts(&mut self, run: &mut Run<'_>, scripts: Scripts) -> Result<(), Halt> {
        for (location, script) in scripts {
            self.session.require(run, &location, &script)?;
        }
        Ok(())
    }

    /// Returns whether all of them succeeded.
    fn try_scripts(&mut self, run: &mut Run<'_>, scripts: Scripts) -> Result<bool, Halt> {
        for (location, script) in scripts {
            if self.session.query(run, &location, &format!("begin; {script} commit"))?.is_err() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
