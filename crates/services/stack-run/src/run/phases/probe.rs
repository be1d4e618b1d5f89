//! Reads the databases on behalf of suggested checks.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Layout, query_program};
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::recipe::fault::Probe;
use splitbrain_stack_model::recipe::side_effect::Expectation;
use splitbrain_stack_model::time::SECOND;

use super::final_checks::{WITHIN_QUICK, WITHIN_SIMULATED};
use crate::check::{self, CHECK, CheckResult, Failure, Rows};
use crate::record::snapshot::{Snapshot, columns_query};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

const MINUTE: u64 = 60 * SECOND;

/// Like `final_snapshot`, but first gives a task that runs every minute its turn.
pub(super) fn late_snapshot(run: &mut Run<'_>, snapshots: &mut Vec<Snapshot>) -> Result<(), Halt> {
    run.advance(MINUTE + WITHIN_QUICK).map(|()| final_snapshot(run, snapshots))
}

/// Takes the snapshot at the end of a run. Nothing may run afterwards.
pub(super) fn final_snapshot(run: &mut Run<'_>, snapshots: &mut Vec<Snapshot>) {
    // The snapshot leaves no trace in the report.
    let (now, calls, entries) =
        (run.world.record.now, run.world.record.calls.len(), run.world.record.entries.len());
    let warnings = run.world.warnings.clone();
    snapshots.push(take_snapshot(run));
    run.world.record.calls.truncate(calls);
    run.world.record.entries.truncate(entries);
    run.world.record.logs.retain(|host, _| Some(*host) != run.system.operator);
    (run.world.record.now, run.world.warnings) = (now, warnings);
}

/// A database that cannot be read is left out.
pub(super) fn take_snapshot(run: &mut Run<'_>) -> Snapshot {
    let (system, mut snapshot) = (run.system, Snapshot::default());
    for (id, program) in system.programs.iter_enumerated() {
        let is_replica = system.replication.is_replica(program.hosts[0]);
        if let Some(dialect) = program.dialect().filter(|_| !is_replica)
            && let Some(columns) = query(run, id, &columns_query(dialect, ""), Layout::Values)
        {
            snapshot.read(id, dialect, &columns, |sql| query(run, id, sql, Layout::Values));
        }
    }
    snapshot
}

pub(super) fn expect_no_rows(
    run: &mut Run<'_>,
    database: ProgramId,
    sql: &str,
) -> Result<(), Halt> {
    retry(run, |run| {
        let rows = check::rows(&query(run, database, sql, Layout::Rows)?)?;
        Some(Failure::new(CHECK, rows))
    })
}

/// What the query of a [`Probe::FollowedBy`] prints before the clients start.
pub(super) fn initial_rows(run: &mut Run<'_>) -> Option<String> {
    let Probe::FollowedBy(database, sql, _) = &run.recipe.probe else { return None };
    query(run, *database, sql, Layout::Values)
}

pub(super) fn expect_side_effects(
    run: &mut Run<'_>,
    database: ProgramId,
    sql: &str,
    expected: &Expectation,
    before: Option<&str>,
) -> Result<(), Halt> {
    let Some(before) = before else { return Ok(()) };
    retry(run, |run| {
        let rows = Rows { source: sql, before, after: &query(run, database, sql, Layout::Values)? };
        match check::followed_by(run.system, &run.world.record, expected, rows) {
            CheckResult::Failed(failure) => Some(failure),
            CheckResult::Passed | CheckResult::Undecided(_) => None,
        }
    })
}

/// Fails the run if a failure persists after waiting for late work.
fn retry(
    run: &mut Run<'_>,
    evaluate: impl Fn(&mut Run<'_>) -> Option<Failure>,
) -> Result<(), Halt> {
    let count = if run.environment.mode.is_quick { 1 } else { 3 };
    let mut waits = [WITHIN_QUICK, MINUTE, WITHIN_SIMULATED].into_iter().take(count);
    while let Some(failure) = evaluate(run) {
        let Some(wait) = waits.next() else {
            return Err(Failure { host: run.system.operator, ..failure }.into());
        };
        run.advance(wait)?;
    }
    Ok(())
}

/// The output of a query, if it succeeds.
fn query(run: &mut Run<'_>, database: ProgramId, sql: &str, layout: Layout) -> Option<String> {
    let (system, host) = (run.system, run.system.operator?);
    let program = query_program(system, database, sql, layout)
        .filter(|it| it.disk_of.is_none() || it.disk_of == system.program(host).disk_of)?;
    run.world.boot(host, Some(&program.command));
    _ = run.wait_for_exit(host, system.recovery);
    if run.world.hosts[host].is_running {
        run.world.kill(host, DiskLoss::KeepAll);
    }
    let exit = run.world.hosts[host].exit.as_ref()?;
    exit.is_success.then(|| String::from_utf8_lossy(&run.world.output[host].stdout).into())
}
