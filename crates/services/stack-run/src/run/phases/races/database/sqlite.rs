//! Takes over the changes that the services' machines have seen in SQLite files.

use splitbrain_machine::wire::{SqliteDatabase, SqliteTable};

use super::Database;
use crate::races::tables::{Location, Rows, Table};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

impl Database {
    pub(super) fn read_sqlite(&mut self, run: &mut Run<'_>) -> Result<(), Halt> {
        let system = run.system;
        for host in system.hosts.keys().filter(|host| system.program(*host).is_service()) {
            for SqliteDatabase { path, tables } in run.world.backend.sqlite_changes(host) {
                let location = Location { host, database: Some(path.clone()) };
                let is_known = self.tables.iter().any(|table| table.location == location);

                // A file that could never be read is listed among the stores that are not compared.
                if let (Err(why), true) = (&tables, is_known) {
                    return Err(Halt::error(format!("failed to read {path}: {why}")));
                }
                for changes in tables.unwrap_or_default() {
                    self.update(Table::of_sqlite(system, location.clone(), &changes), changes);
                }
            }
        }
        Ok(())
    }

    fn update(&mut self, table: Table, changes: SqliteTable) {
        let position = self.tables.iter().position(|known| known.is_same(&table));
        let position = position.unwrap_or_else(|| {
            self.tables.push(table);
            self.tables.len() - 1
        });

        let table = &mut self.tables[position];
        table.rows = Rows::new(changes.added, changes.removed);
        table.sample = changes.sample;
        table.is_large = changes.is_large;
    }
}
