//! Finds the data that the steps write, but that no trial would compare.
//!
//! Some of it can be added to the comparison. The rest is listed as not tested, and makes the test
//! inconclusive if it is all that a request writes.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_machine::wire::DISK;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Rule, System};
use splitbrain_term::text::listed;

use crate::races::gaps::some_of;
use crate::races::objects::is_login;
use crate::races::step::{Step, Uncompared};
use crate::races::tables::{Location, Table};
use crate::races::trial::Trials;
use crate::races::unfinished;
use crate::run::phases::races::database::Database;
use crate::run::phases::races::driver::Driver;
use crate::run::result::Halt;

/// Also compares the keys that hold data.
pub(super) fn widen_comparison(driver: &mut Driver<'_, '_>) -> Result<(), Halt> {
    let Driver { run, steps, database, .. } = driver;
    let races = &run.system.races;

    // What a read writes is a cache, and what a login writes is a session.
    let (mut keys, mut others) = (BTreeSet::new(), BTreeSet::new());
    for (position, step) in steps.iter().enumerate() {
        let is_data = step.writes && !is_login(steps, position);
        let servers = step.uncompared.iter().filter(|it| matches!(it.0, Uncompared::Server(_)));
        let names = servers.flat_map(|(_, names)| names.iter().cloned());
        if is_data { keys.extend(names) } else { others.extend(names) }
    }
    keys.retain(|name| !others.contains(name) && !races.ignores(name));
    database.values.compare(keys);
    database.snapshot(run, false).map(drop)
}

pub(super) fn note_gaps(driver: &mut Driver<'_, '_>) {
    let Driver { run, steps, database, totals, .. } = driver;
    let (system, races) = (run.system, &run.system.races);

    let written = set_of(steps.iter().flat_map(|step| &step.footprint.written));
    let is_skipped = |table: &&Table| {
        !table.is_compared && written.contains(&table.name) && !races.ignores(&table.name)
    };
    let skipped = database.tables.iter().filter(is_skipped);
    for table in skipped.clone() {
        let Some(error) = &table.journal_error else { continue };
        totals.note_uncompared(format!(
            "the large table {}, which could not be given a trigger: {error}",
            table.name
        ));
    }
    let logs = set_of(skipped.filter(|table| table.bookkeeping.is_some()).map(|table| &table.name));
    totals.not_tested.extend((!logs.is_empty()).then(|| {
        format!(
            "races in {}: to compare a log or session table, add it to `include` under [races]",
            listed(&Vec::from_iter(logs))
        )
    }));
    totals.not_tested.extend(database.files.groups_set_aside().into_iter().map(|group| {
        format!(
            "races in the logs, caches or sessions in {group}: to compare them, add it to \
             `include` under [races]"
        )
    }));

    let tables = database.tables.iter().flat_map(Table::names);
    let failed = run.world.record.calls.iter().filter(|call| call.is_error());
    let statements = set_of(failed.map(|call| call.kind.signature.to_string()));
    let others = written.into_iter().cloned().chain(database.files.groups()).chain(statements);
    let names = Vec::from_iter(tables.chain(others));
    for name in races.unmatched_ignored(&names) {
        totals.notes.insert(format!("{name:?} under [races] matches no table, column or key"));
    }
    for name in races.unmatched_included(&names) {
        totals.note_uncompared(format!("{name:?} from `include` under [races]: no table matches"));
    }

    note_uncompared_writes(system, database, steps, totals);
    if totals.uncompared.is_empty() {
        totals.not_tested.extend(uncompared_stores(database, steps));
    }
    for job in unfinished::jobs(system, &database.tables, steps) {
        totals.note_uncompared(job);
    }

    totals.not_tested.extend(unseen_commits(steps, &database.tables));
    let repeated = steps.iter().filter(|it| it.has_succeeded || it.request.expects_rejection());
    totals.repeated = Some(repeated.map(|it| it.name.clone()).collect());
}

fn note_uncompared_writes(
    system: &System,
    database: &Database,
    steps: &[Step],
    totals: &mut Trials,
) {
    let mut reasons = BTreeMap::<_, BTreeSet<_>>::new();
    for (position, step) in steps.iter().enumerate() {
        let Some(reason) = why_uncompared(database, steps, position) else { continue };
        let is_excused = seems_stateless(step) || is_checked(system, step);
        if !system.races.ignores(&step.name) {
            reasons.entry((reason, is_excused)).or_default().insert(step.name.clone());
        }
    }

    for ((reason, is_excused), requests) in reasons {
        let sentence = format!("what {} writes: {reason}", some_of(requests.into_iter()));
        if is_excused {
            totals.not_tested.insert(sentence);
        } else {
            totals.note_uncompared(sentence);
        }
    }
}

/// Whether nothing shows that a request stores anything: it gives every user the same response
/// without a call, or it only fills a cache with what it has read elsewhere.
fn seems_stateless(step: &Step) -> bool {
    let is_cache = |store: &Uncompared| matches!(store, Uncompared::Server(_));
    let fills_cache = !step.uncompared.is_empty()
        && step.uncompared.keys().all(is_cache)
        && step.footprint.written == step.consulted
        && step.footprint.touched.len() > step.consulted.len();
    step.calls == 0 && !step.has_varied || fills_cache
}

/// Whether a check judges the clients' operations, or names a server that the step writes to.
fn is_checked(system: &System, step: &Step) -> bool {
    system.checks.iter().filter(|check| !check.is_query).any(|check| {
        let names_server = step.uncompared.keys().any(|store| {
            matches!(store, Uncompared::Server(name) if check.source.contains(&format!("{{{name}")))
        });
        names_server || !matches!(check.rule, Rule::Passes | Rule::Responds(..))
    })
}

/// Host programs don't share files, so they would never meet in a database that they share in
/// reality. Containers only share what they mount, as in Docker.
pub(in crate::run::phases::races) fn note_unshared_files(driver: &mut Driver<'_, '_>) {
    let Driver { run, database, totals, .. } = driver;
    let is_on_host = |table: &&Table| run.system.program(table.location.host).container.is_none();
    let files = database.tables.iter().filter(|table| table.is_sqlite()).filter(is_on_host);
    let mut hosts = BTreeMap::<_, BTreeSet<_>>::new();
    for Location { host, database } in files.map(|table| &table.location) {
        let outside_disk = database.as_ref().filter(|path| !path.starts_with(DISK));
        hosts.entry(outside_disk).or_default().insert(host);
    }

    for path in hosts.into_iter().filter(|(_, hosts)| hosts.len() > 1).filter_map(|it| it.0) {
        totals.note_uncompared(format!(
            "races in {path}: several machines write to it, but each has its own copy. Run those \
             programs on one machine"
        ));
    }
}

/// Why nothing that a step writes is compared, and what would change that.
fn why_uncompared(database: &Database, steps: &[Step], position: usize) -> Option<String> {
    const IGNORE: &str = "or add the request to `ignore` under [races]";
    let step = &steps[position];
    let is_write = step.has_succeeded && step.writes_anything();
    if !is_write || step.writes_ignored || is_compared(database, steps, step) {
        return None;
    }

    // The result of a login or a logout is whether the user's later requests are accepted.
    let tables = database.tables.iter().filter(|it| step.footprint.written.contains(&it.name));
    let may_hold_sessions = |(store, names): (&Uncompared, &BTreeSet<String>)| {
        matches!(store, Uncompared::Server(_)) && !names.contains("")
    };
    let is_about_cookie = step.has_cookie_header && step.uncompared.iter().all(may_hold_sessions);
    let has_login = (0..steps.len()).any(|other| is_login(steps, other));
    let is_about_session = has_login && tables.clone().any(Table::has_sessions);
    if is_login(steps, position) || is_about_cookie || is_about_session {
        return None;
    }

    let logs = set_of(tables.filter(|table| table.bookkeeping.is_some()).map(|table| &table.name));
    Some(match step.uncompared.keys().next() {
        Some(Uncompared::Sqlite(path)) => {
            format!("{path} could not be read. Turn off its encryption, {IGNORE}")
        }
        None if !logs.is_empty() => format!(
            "{} is used like a log, a cache or a session. Add it to `include` or `ignore` under [races]",
            listed(&Vec::from_iter(logs))
        ),
        store => {
            let place = match store {
                Some(Uncompared::Server(server)) => {
                    format!("it is in {server}, where it expires or cannot be read")
                }
                Some(Uncompared::Files(service)) => format!("it is in the files of {service}"),
                _ => "no row changes, apart from times".into(),
            };
            format!("{place}, and no request reads it back as JSON. Add such a request, {IGNORE}")
        }
    })
}

fn is_compared(database: &Database, steps: &[Step], step: &Step) -> bool {
    let written = &step.footprint.written;
    let has_facts = step.facts.iter().any(|facts| !facts.is_empty());
    let has_table = database.tables.iter().any(|it| it.is_compared && written.contains(&it.name));
    let has_key = written.iter().any(|pattern| database.values.has_data(pattern));

    // A read without calls may show a service's memory, unless it is as constant as a health check.
    let has_server = step.uncompared.keys().any(|store| matches!(store, Uncompared::Server(_)));
    let reads_back = |read: &Step| {
        let reaches_server = read.footprint.conflicts_with(&step.footprint);
        let shows_memory = read.has_varied || !read.request.uses.is_empty();
        let may_see = reaches_server || shows_memory && !has_server && step.writes;
        read.returns_json && read.observes(step) && may_see
    };
    has_facts || has_table || has_key || steps.iter().any(reads_back)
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

/// The stores without tables, each with the names that are written there and not read back.
fn unread_stores(steps: &[Step]) -> BTreeMap<Uncompared, BTreeSet<String>> {
    let reads = steps.iter().filter(|step| step.returns_json && step.has_succeeded && !step.writes);
    let read = set_of(reads.flat_map(|step| &step.footprint.touched));

    let mut unread = BTreeMap::<_, BTreeSet<_>>::new();
    for (store, names) in steps.iter().filter(|step| step.writes).flat_map(|step| &step.uncompared)
    {
        for name in names.iter().filter(|name| !read.contains(name)) {
            unread.entry(store.clone()).or_default().insert(name.clone());
        }
    }
    unread
}

/// A sentence for each store with data that no trial compares.
fn uncompared_stores(database: &Database, steps: &[Step]) -> Vec<String> {
    let mut unread = unread_stores(steps);
    unread.values_mut().for_each(|names| names.retain(|name| !database.values.has_data(name)));
    unread.retain(|_, names| !names.is_empty());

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
        Uncompared::Sqlite(path) => format!("races in {path}: its tables could not be read"),
    });
    sentences.collect()
}
