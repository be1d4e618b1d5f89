//! Saves the data in the middle of a run, and puts it back later.
//!
//! The copies stay on the servers, so that no value has to survive a conversion. A table is copied
//! or restored only if it has changed. Sequences keep counting, so that new IDs stay new.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::ids::ProgramId;

use super::Database;
use crate::races::tables::{Lines, ROWS_MAX, Table};
use crate::record::footprint::ANYTHING;
use crate::run::coordinator::Run;
use crate::run::phases::races::redis::SavedKeys;
use crate::run::result::Halt;

pub(in crate::run::phases::races) struct Checkpoint {
    /// By the table's position. The others are left as they are.
    tables: BTreeMap<usize, TableCopy>,
    keys: SavedKeys,
    is_exhausted: bool,
}

#[derive(Clone)]
struct TableCopy {
    /// The number of the copy on the server. An empty table needs none.
    number: Option<usize>,
    /// Its rows, if the table is compared.
    rows: Lines,
}

/// Keeps track of the tables that are not compared, such as sessions, whose rows are not known.
#[derive(Default)]
pub(super) struct Copies {
    count: usize,
    written: BTreeSet<usize>,
    /// The number of the copy that each one still equals.
    current: BTreeMap<usize, usize>,
    is_small: BTreeMap<usize, bool>,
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
}

impl Database {
    /// Returns `None` if a server rejects the copy.
    pub(in crate::run::phases::races) fn checkpoint(
        &mut self,
        run: &mut Run<'_>,
    ) -> Result<Option<Checkpoint>, Halt> {
        self.snapshot(run, false)?;
        let mut tables = BTreeMap::new();
        let mut scripts = BTreeMap::<_, String>::new();
        for position in 0..self.tables.len() {
            if self.tables[position].is_sqlite() {
                continue;
            }
            if !self.tables[position].is_compared && !self.is_small_and_written(run, position)? {
                continue;
            }
            let table = &self.tables[position];
            let number = if table.is_compared && table.rows.is_empty() {
                None
            } else if table.is_compared && table.rows == table.initial {
                Some(position)
            } else {
                // The numbers before these belong to the rows from the setup.
                let number = self.tables.len() + self.copies.count;
                self.copies.count += 1;
                self.copies.current.insert(position, number);
                *scripts.entry(table.database).or_default() += &table.save(number);
                Some(number)
            };
            tables.insert(position, TableCopy { number, rows: table.rows.clone() });
        }
        let is_saved = self.run_scripts(run, scripts)?;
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
        let mut scripts = BTreeMap::<_, String>::new();
        for (position, copy) in &checkpoint.tables {
            let table = &self.tables[*position];
            let is_unchanged = match table.is_compared {
                true => table.rows == copy.rows,
                false => self.copies.current.get(position).copied() == copy.number,
            };
            if !is_unchanged {
                *scripts.entry(table.database).or_default() += &table.restore_from(copy.number);
            }
        }
        if !self.run_scripts(run, scripts)? {
            return Ok(false);
        }
        self.keys.rewind(run, &checkpoint.keys)?;
        for (position, copy) in &checkpoint.tables {
            self.tables[*position].rows = copy.rows.clone();
            self.copies.current.extend(copy.number.map(|number| (*position, number)));
        }
        self.is_exhausted = checkpoint.is_exhausted;
        self.seen = run.world.record.calls.len();
        Ok(true)
    }

    fn is_small_and_written(&mut self, run: &mut Run<'_>, position: usize) -> Result<bool, Halt> {
        if !self.copies.written.contains(&position) {
            return Ok(false);
        }
        if !self.copies.is_small.contains_key(&position) {
            let table = &self.tables[position];
            let rows = self.query(run, table.database, &table.select(position))?;
            let is_small = rows.is_ok_and(|rows| rows.lines().count() <= ROWS_MAX);
            self.copies.is_small.insert(position, is_small);
        }
        Ok(self.copies.is_small[&position])
    }

    /// Returns whether all of them succeeded.
    fn run_scripts(
        &mut self,
        run: &mut Run<'_>,
        scripts: BTreeMap<ProgramId, String>,
    ) -> Result<bool, Halt> {
        for (server, script) in scripts {
            if self.query(run, server, &format!("begin; {script} commit"))?.is_err() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
