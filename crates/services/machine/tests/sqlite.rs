//! The reader of SQLite's files, against the rows that SQLite itself returns.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use splitbrain_core::Rng;
use splitbrain_machine::sqlite::Database;

/// How often each row occurs in each table, or by how much that has changed.
type Counts = BTreeMap<(String, String), i32>;

struct Writer {
    path: PathBuf,
    process: Child,
}

impl Writer {
    fn start(name: &str, settings: [&str; 4]) -> Self {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("sqlite-{name}"));
        _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).expect("the directory can be created");
        let path = directory.join("app.db");

        let mut command = Command::new("python3");
        command.arg("-c").arg(include_str!("sqlite.py")).arg(&path).args(settings);
        let process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        Self { path, process: process.expect("Python is installed") }
    }

    /// Makes some changes, and returns the committed rows.
    fn change(&mut self, how: &str) -> Counts {
        writeln!(self.process.stdin.as_mut().expect("it is piped"), "{how}").expect("it reads");
        let mut line = String::new();
        let stdout = self.process.stdout.as_mut().expect("it is piped");
        BufReader::new(stdout).read_line(&mut line).expect("it responds");

        let tables: BTreeMap<String, Vec<Value>> = serde_json::from_str(&line).expect("it is JSON");
        let mut counts = Counts::new();
        for (table, rows) in tables {
            rows.iter().for_each(|row| count(&mut counts, &table, row, 1));
        }
        counts
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        drop(self.process.stdin.take());
        _ = self.process.wait();
    }
}

fn count(counts: &mut Counts, table: &str, row: &Value, change: i32) {
    let fields = BTreeMap::from_iter(row.as_object().expect("a row is an object"));
    *counts.entry((table.into(), format!("{fields:?}"))).or_default() += change;
}

fn note_writes(database: &mut Database, old: &[u8], new: &[u8]) {
    for (start, block) in (0..).step_by(512).zip(new.chunks(512)) {
        if old.get(start..start + block.len()) != Some(block) {
            database.note_write(&(start as u64..(start + block.len()) as u64));
        }
    }
}

#[test]
fn the_changes_lead_to_the_committed_rows_in_every_journal_mode() {
    for settings in [
        ["delete", "4096", "UTF-8", "1"],
        ["wal", "512", "UTF-16le", "2"],
        ["persist", "1024", "UTF-16be", "3"],
        ["wal", "65536", "UTF-8", "4"],
    ] {
        let mut writer = Writer::start(settings[3], settings);
        let original = writer.change("unfinished");
        let mut file = fs::read(&writer.path).unwrap();
        let mut database = Database::open(&writer.path).unwrap();

        for round in 0..40 {
            let how = match round {
                30 => "vacuum",
                _ if round % 4 == 3 => "unfinished",
                _ => "",
            };
            let expected = writer.change(how);
            let old_file = std::mem::replace(&mut file, fs::read(&writer.path).unwrap());
            note_writes(&mut database, &old_file, &file);

            let mut actual = original.clone();
            for table in database.changes().unwrap() {
                for (rows, change) in [(&table.added, 1), (&table.removed, -1)] {
                    for row in rows {
                        count(&mut actual, &table.name, &row.parse().unwrap(), change);
                    }
                }
            }
            actual.retain(|_, count| *count != 0);
            assert!(actual == expected, "{settings:?} differs in round {round}");
        }
    }
}

#[test]
fn a_damaged_file_is_an_error_and_never_a_panic() {
    let mut writer = Writer::start("damaged", ["delete", "512", "UTF-8", "5"]);
    writer.change("");
    let intact = fs::read(&writer.path).unwrap();

    let (mut rng, mut errors) = (Rng::new(0), 0);
    for round in 0..200 {
        fs::write(&writer.path, &intact).unwrap();
        let mut database = Database::open(&writer.path).unwrap();

        // The first pages have the header, the schema and the roots.
        let length = if round % 2 == 0 { 4096 } else { intact.len() };
        let mut damaged = intact.clone();
        for _ in 0..=round % 20 {
            let offset = usize::try_from(rng.below(length as u64)).unwrap();
            damaged[offset] = rng.next_u64().to_le_bytes()[0];
        }
        fs::write(&writer.path, &damaged).unwrap();
        note_writes(&mut database, &intact, &damaged);

        errors += usize::from(database.changes().is_err());
        errors += usize::from(Database::open(&writer.path).is_err());
    }
    assert!(errors > 20, "only {errors} files were rejected");
}
