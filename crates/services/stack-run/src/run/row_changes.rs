//! Reads the rows that each transaction changed from PostgreSQL's write-ahead log.
//!
//! No query is sent during the run. Beforehand, `postgres.sh` adds a replication slot to a copy of
//! the server's disk, and makes its tables log their old rows. Afterwards, it decodes the log on
//! another copy, which also works if the server has crashed. `parse` reads each change that the
//! script prints, and `table` works out its old and new values.

mod parse;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::Deserialize;
use splitbrain_machine::container::User;
use splitbrain_machine::wire::DISK;
use splitbrain_stack_model::config::Container;
use table::{Schema, Table};

use crate::backend::Launch;
use crate::races::tables::SAVED;
use crate::record::RowChange;

/// The server's extra arguments.
pub const SETTINGS: [&str; 2] = ["--wal_level=logical", "--max_replication_slots=100"];
/// The number of rows that are kept of one call.
pub(crate) const CHANGES_MAX: usize = 1_000;
/// The limits for one server.
const DATABASES_MAX: usize = 16;
const BYTES_MAX: usize = 32 << 20;

pub struct Commit {
    /// The Unix time on the server's clock.
    pub(crate) time_us: u64,
    pub changes: Vec<RowChange>,
}

/// A line of the script's output.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Line {
    Database,
    Table(Schema),
    Change(String),
    Commit { xid: u64, time_us: u64 },
}

/// Turns a server's launch into one that calls a function of the script.
pub fn script(function: &str, mut server: Launch) -> Launch {
    let script = format!(
        "CHANGES_MAX={CHANGES_MAX} DATABASES_MAX={DATABASES_MAX} BYTES_MAX={BYTES_MAX} IGNORED_SCHEMA={SAVED}\n{}",
        include_str!("row_changes/postgres.sh")
    );
    server.command.insert(1, function.into());
    server.command.splice(..0, ["/bin/sh", "-c", &script].map(Into::into));
    server.command.extend(SETTINGS.map(Into::into));
    server
}

/// Makes a container's launch start the server itself, as the user that its entrypoint becomes.
pub(crate) fn bypass_entrypoint(container: &Container, server: &mut Launch) {
    let data = container.variables.get("PGDATA").map_or("/var/lib/postgresql/data", |it| it);
    server.command = ["postgres", "-D", data].map(Into::into).into();
    server.variables.push(("SPLITBRAIN_PGDATA".into(), data.into()));
    server.directory = DISK.into();
    if let Some(contained) = &mut server.container {
        contained.readiness = None;
        if let Ok(account) = container.image.account("postgres") {
            contained.user = User { uid: account.uid, gid: account.gid };
        }
    }
}

/// Parses the output of `decode`, up to the point where it was cut off.
pub fn commits(output: &[u8]) -> Vec<Commit> {
    let lines = serde_json::Deserializer::from_slice(output).into_iter::<Line>();
    commits_in(&Vec::from_iter(lines.map_while(Result::ok)))
}

/// Treats a text as the script's output, and each of its lines as a change, for the fuzzer.
pub fn decode_row_changes(text: &str) {
    commits(text.as_bytes());
    let schema = Schema { name: "t".into(), key: ["id".into()].into(), ..Schema::default() };
    let mut lines = vec![Line::Table(schema)];
    lines.extend(text.lines().map(|it| Line::Change(it.into())));
    lines.push(Line::Commit { xid: 0, time_us: 0 });
    commits_in(&lines);
}

fn commits_in(lines: &[Line]) -> Vec<Commit> {
    let (mut tables, mut pending, mut commits) = (BTreeMap::new(), Vec::new(), Vec::new());
    for line in lines {
        match *line {
            Line::Database => (tables, pending) = Default::default(),
            Line::Table(ref schema) => _ = tables.insert(&*schema.name, Table::new(schema)),
            Line::Change(ref text) => pending.push(parse::change(text)),
            Line::Commit { xid, time_us } => {
                let parsed: Option<Vec<_>> = pending.drain(..).collect();
                let mut changes = Vec::new();
                for change in parsed.iter().flatten() {
                    for name in &change.tables {
                        changes.push(tables.entry(name).or_default().apply(name, change, xid));
                    }
                }
                if parsed.is_none_or(|it| it.len() >= CHANGES_MAX) {
                    tables.values_mut().for_each(Table::forget_rows);
                }
                commits.push(Commit { time_us, changes });
            }
        }
    }
    commits
}
