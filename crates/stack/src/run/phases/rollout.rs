//! Carries out the steps under `[deploy]` while the clients send requests.
//!
//! A step runs its migration and then replaces instances one at a time. Traffic continues for a
//! while after every change, so that each combination of schema and versions is tested.
//!
//! The whole deploy is one fault, and its steps are not stored in the recipe. A saved run can
//! therefore test a fix that splits one step into several.

use splitbrain_core::DiskLoss;

use crate::check::deploy::Replacement;
use crate::config::DeployStep;
use crate::fault::Trigger;
use crate::ids::{FaultId, HostId};
use crate::record::{DeployEvent, Effect, EntryKind};
use crate::run::components::Deploy;
use crate::run::coordinator::{POLL_INTERVAL, Run};
use crate::run::result::Halt;
use crate::run::startup_errors::startup_error;
use crate::run::world::TICK;
use crate::time::{MS, SECOND};

/// How long an instance may take to finish its requests before it gets SIGTERM.
const DRAIN_MAX: u64 = 10 * SECOND;
/// Slow clients get extra time to send this many requests after each change.
const SOAK_REQUESTS: u32 = 6;
const SOAK_EXTRA: u64 = 5 * SECOND;

pub(super) fn deploy(run: &mut Run<'_>, fault: FaultId) -> Result<(), Halt> {
    let steps = &run.system.deploy;
    let Some(first) = steps.first() else { return Ok(()) };
    if let Trigger::AtMs(time) = run.recipe.fault(fault).trigger {
        serve_until(run, time.saturating_mul(MS), |_| false)?;
    }
    let host = instances(run, first).first().copied().or(first.migration).unwrap_or_default();
    run.faults.fire(&mut run.world, fault, host, Effect::DeployStarted, None);
    for step in steps {
        run.deploy.start_step(run.world.now());
        let outcome = apply_step(run, step);
        let failures = run.deploy.finish_step(&mut run.world, run.recipe, step);
        outcome?;
        if let Some(failure) = failures.into_iter().find(|it| !run.checks.is_muted(None, it.id())) {
            return Err(failure.into());
        }
    }
    run.faults.end(&mut run.world, fault);
    Ok(())
}

fn apply_step(run: &mut Run<'_>, step: &DeployStep) -> Result<(), Halt> {
    let forward = Vec::from_iter(
        instances(run, step).into_iter().map(|host| (host, run.world.hosts[host].version + 1)),
    );
    migrate(run, step, step.migration)?;
    roll_out(run, step, &forward)?;
    if step.rolls_back {
        let back = Vec::from_iter(forward.iter().rev().map(|(host, new)| (*host, new - 1)));
        roll_out(run, step, &back)?;
        migrate(run, step, step.down_migration)?;
        migrate(run, step, step.down_migration.and(step.migration))?;
        roll_out(run, step, &forward)?;
    }
    Ok(())
}

fn instances(run: &Run<'_>, step: &DeployStep) -> Vec<HostId> {
    step.services.iter().flat_map(|it| &run.system.programs[*it].hosts).copied().collect()
}

fn migrate(run: &mut Run<'_>, step: &DeployStep, migration: Option<HostId>) -> Result<(), Halt> {
    let Some(host) = migration else { return Ok(()) };
    run.world.record.log(host, EntryKind::Deploy(DeployEvent::MigrationStarted));
    match step.concurrent {
        Some(other) => start_behind(run, host, other)?,
        None => run.world.start(host),
    }
    serve_until(run, Deploy::MIGRATION_MAX, |run| !run.world.hosts[host].is_running)?;
    Deploy::check_migration(&run.world, host)?;
    run.world.record.log(host, EntryKind::Deploy(DeployEvent::MigrationFinished));
    if let Some(other) = step.concurrent.filter(|it| run.world.hosts[*it].is_running) {
        run.world.kill(other, DiskLoss::KeepAll);
    }
    soak(run, step)
}

/// Lets `concurrent` reach the database just before the migration does. A migration tool can
/// take seconds to load, so it starts first, and the response to its login is held back.
fn start_behind(run: &mut Run<'_>, migration: HostId, concurrent: HostId) -> Result<(), Halt> {
    run.world.start(migration);
    await_first_call(run, migration)?;
    run.world.hosts[migration].paused_until = Some(run.world.now());
    start_concurrent(run, concurrent)?;
    run.world.hosts[migration].paused_until = None;
    Ok(())
}

fn await_first_call(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    serve_until(run, run.system.recovery, |run| {
        !run.world.hosts[host].is_running || run.world.calls_of(host).next().is_some()
    })
}

/// Starts the command that competes with a migration, and gives it time to take its locks.
fn start_concurrent(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    run.world.start(host);
    await_first_call(run, host)?;
    serve_until(run, 2 * POLL_INTERVAL, |_| false)?;
    let Some(exit) = &run.world.hosts[host].exit else { return Ok(()) };
    let what = format!(
        "{exit} before the migration's first query; it has to keep running, for \
         example with `select pg_sleep(5)`"
    );
    Err(startup_error(&run.world, host, &what))
}

/// Moves each instance to the version that is listed with it.
fn roll_out(
    run: &mut Run<'_>,
    step: &DeployStep,
    instances: &[(HostId, usize)],
) -> Result<(), Halt> {
    for &(host, version) in instances {
        drain(run, host)?;
        let (stopped, previous) = (run.world.now(), run.world.hosts[host].version);
        run.world.hosts[host].version = version;
        restart(run, host)?;
        let downtime = stopped..run.world.now();
        run.deploy
            .on_replaced(&mut run.world, Replacement { host, previous, version, downtime })?;
        soak(run, step)?;
    }
    Ok(())
}

/// Takes an instance out of its load balancer, and lets it finish its requests.
fn drain(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    serve_until(run, run.system.recovery, |run| run.world.hosts[host].is_healthy())?;
    run.world.hosts[host].is_ready = false;
    // A request on a connection that is already open arrives with the next tick.
    serve_until(run, 2 * TICK, |_| false)?;
    serve_until(run, DRAIN_MAX, |run| !run.world.calls.is_serving(&run.world.record, host))
}

/// Restarts an instance, and waits until it is ready or has failed too often.
fn restart(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    const ATTEMPTS: u64 = 3;
    let boots = run.world.hosts[host].boots;
    if run.world.hosts[host].is_running {
        run.world.terminate(host);
        serve_until(run, u64::MAX, |run| !run.world.hosts[host].is_running)?;
        run.world.start(host);
    }
    let gave_up = |run: &Run<'_>| {
        run.world.hosts[host].boots >= boots + ATTEMPTS && !run.world.hosts[host].is_running
    };
    serve_until(run, run.system.recovery, |run| run.world.hosts[host].is_ready || gave_up(run))
}

fn soak(run: &mut Run<'_>, step: &DeployStep) -> Result<(), Halt> {
    let enough = run.clients.requests() + SOAK_REQUESTS;
    serve_until(run, step.soak, |_| false)?;
    serve_until(run, SOAK_EXTRA, |run| run.clients.requests() >= enough || !run.world.has_clients())
}

/// Like `poll`, but runs the checks once more when the timeout expires.
fn serve_until(
    run: &mut Run<'_>,
    timeout: u64,
    holds: impl Fn(&Run<'_>) -> bool,
) -> Result<(), Halt> {
    if run.poll(timeout, holds)? { Ok(()) } else { run.poll_checks() }
}
