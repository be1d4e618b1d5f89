//! Lists the data that the steps write, but that no trial can compare.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_check::show::visible::listed;
use splitbrain_stack_model::collect::set_of;

use crate::races::gaps::some_of;
use crate::races::step::{Step, Uncompared};
use crate::races::tables::{ROWS_MAX, Table};
use crate::run::phases::races::driver::Driver;

pub(super) fn note_gaps(driver: &mut Driver<'_, '_>) {
    let Driver { run, steps, database, totals, .. } = driver;
    let written = set_of(steps.iter().flat_map(|it| &it.footprint.written));
    let skipped = database.tables.iter().filter(|it| {
        let is_written = written.contains(&it.name) || it.is_sqlite() && it.rows.len() > ROWS_MAX;
        !it.is_compared && is_written && !run.system.races.ignores(&it.name)
    });
    let (large, logs): (Vec<_>, Vec<_>) = skipped.partition(|it| it.rows.len() > ROWS_MAX);
    for (tables, why) in [
        (large, "tables with over 5,000 rows are not compared"),
        (logs, "to compare a log or session table, add it to `include` under [races]"),
    ] {
        let names = listed(&Vec::from_iter(tables.iter().map(|it| &it.name)));
        totals.not_tested.extend((!tables.is_empty()).then(|| format!("races in {names}: {why}")));
    }
    for name in
        run.system.races.unmatched(&Vec::from_iter(database.tables.iter().flat_map(Table::names)))
    {
        totals.notes.insert(format!("{name:?} under [races] matches no table or column"));
    }
    let unseen = steps.iter().filter(|step| {
        step.writes
            && step.has_succeeded
            && step.facts.iter().all(Vec::is_empty)
            && step.uncompared.is_empty()
            && !step.commits_to_sqlite
            && !database.tables.iter().any(|it| step.footprint.written.contains(&it.name))
            && !steps.iter().any(|it| it.returns_json && it.observes(step))
    });
    let names = listed(&Vec::from_iter(set_of(unseen.map(|it| &it.name))));
    let gap = format!(
        "races in the data of {names}: it is not in a SQL database, and no request reads it back as JSON"
    );
    totals.not_tested.extend((!names.is_empty()).then_some(gap));
    totals.not_tested.extend(uncompared_stores(steps));
    totals.not_tested.extend(unseen_commits(steps, &database.tables));
    let repeated = steps.iter().filter(|it| it.has_succeeded || it.expects_rejection());
    totals.repeated = Some(repeated.map(|it| it.name.clone()).collect());
}

/// A trial cannot hold a commit to SQLite unless it uses a journal file.
fn unseen_commits(steps: &[Step], tables: &[Table]) -> Option<String> {
    let changes_sqlite = |step: &&Step| {
        let mut subjects = step.facts.iter().flatten().map(|fact| &fact.subject);
        subjects.any(|(_, name)| tables.iter().any(|it| it.is_sqlite() && it.name == *name))
    };
    let mut writers = steps.iter().filter(changes_sqlite).peekable();
    writers.peek()?;
    let gap = "races and failed commits in SQLite: no commit was seen. Use the default \
               journal_mode, or WAL";
    writers.all(|step| !step.commits_to_sqlite).then(|| gap.into())
}

/// A sentence for each store with data that no trial compares.
fn uncompared_stores(steps: &[Step]) -> Vec<String> {
    let reads = steps.iter().filter(|step| step.returns_json && step.has_succeeded && !step.writes);
    let read = set_of(reads.flat_map(|step| &step.footprint.touched));
    let mut unread = BTreeMap::<_, BTreeSet<_>>::new();
    for (store, names) in steps.iter().filter(|step| step.writes).flat_map(|step| &step.uncompared)
    {
        for name in names.iter().filter(|name| !read.contains(name)) {
            unread.entry(store).or_default().insert(name.clone());
        }
    }
    let sentences = unread.into_iter().map(|(store, mut names)| match store {
        Uncompared::Server(server) => {
            names.remove("");
            let what =
                if names.is_empty() { "the data".into() } else { some_of(names.into_iter()) };
            format!("races in {what} in {server}: no request reads it back as JSON")
        }
        Uncompared::Files(service) => {
            format!("races in the files of {service}: no request reads them back as JSON")
        }
        Uncompared::Sqlite(path) => format!(
            "races in the tables of {path}: they are only compared if the machine's `sqlite` key \
             names that file, and the sqlite3 command is installed"
        ),
    });
    sentences.collect()
}
