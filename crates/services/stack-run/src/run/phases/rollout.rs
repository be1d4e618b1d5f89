//! Carries out the steps under `[deploy]` while the clients send requests.
//!
//! A step runs its migration and then replaces instances one at a time. After every change,
//! traffic continues until each kind of call has worked with that mix of schema and versions.
//!
//! The whole deploy is one fault, and its steps are not stored in the recipe. A saved run can
//! therefore test a fix that splits one step into several.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::DeployStep;
use splitbrain_stack_model::ids::{CallId, FaultId, HostId};
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_model::recipe::fault::Trigger;
use splitbrain_stack_model::time::{MS, SECOND};

use crate::check::Failure;
use crate::check::deploy::Replacement;
use crate::check::deploy_coverage::{self, Missing};
use crate::record::{DeployEvent, EntryKind, FaultEffect, Position};
use crate::run::components::Deploy;
use crate::run::coordinator::{POLL_INTERVAL, Run};
use crate::run::result::Halt;
use crate::run::startup_errors::startup_error;
use crate::run::world::{Down, TICK};

/// How long an instance may take to finish its requests before it gets SIGTERM.
const DRAIN_MAX: u64 = 10 * SECOND;
const STOP_AT_FULL_PACE: u64 = 200 * MS;
/// Slow clients get extra time to send this many requests after each change.
const SOAK_REQUESTS: u32 = 6;
const SOAK_EXTRA: u64 = 5 * SECOND;
/// How long a test suite may take to send each of its requests.
const SUITE_MAX: u64 = 60 * SECOND;

pub(super) fn deploy(run: &mut Run<'_>, fault: FaultId) -> Result<(), Halt> {
    let steps = &run.system.deploy;
    let Some(first) = steps.first() else { return Ok(()) };
    if let Trigger::AtMs(time) = run.recipe.fault(fault).trigger {
        serve_until(run, time.saturating_mul(MS), |_| false)?;
    }
    let host = instances(run, first).first().copied().or(first.migration).unwrap_or_default();
    run.faults.fire(&mut run.world, fault, host, FaultEffect::DeployStarted, None);
    for step in steps {
        run.deploy.start_step(run.world.now());
        let outcome = apply_step(run, step);
        let failures = run.deploy.finish_step(&mut run.world, run.recipe, step);
        outcome?;
        fail_with(run, failures)?;
    }
    run.faults.end(&mut run.world, fault);
    Ok(())
}

fn fail_with(run: &Run<'_>, failures: impl IntoIterator<Item = Failure>) -> Result<(), Halt> {
    failures
        .into_iter()
        .find(|it| !run.checks.is_muted(None, it.id()))
        .map_or(Ok(()), |it| Err(it.into()))
}

/// Adds the requests since the end of the deploy to its last step.
pub(super) fn reassess(run: &mut Run<'_>) -> Result<(), Halt> {
    let Some(step) = last_step(run) else { return Ok(()) };
    await_responses(run)?;
    run.world.record.deploy.pop();
    let failures = run.deploy.finish_step(&mut run.world, run.recipe, step);
    fail_with(run, failures)
}

/// Gives the new version time to crash, which is cheap once the clients have stopped.
pub(super) fn watch_for_crashes(run: &mut Run<'_>) -> Result<(), Halt> {
    let Some(step) = last_step(run) else { return Ok(()) };
    run.advance(if run.environment.is_real { SOAK_EXTRA } else { run.system.recovery })?;
    fail_with(run, run.deploy.step(&run.world, run.recipe, step).crash())
}

fn last_step<'a>(run: &Run<'a>) -> Option<&'a DeployStep> {
    let has_ended = !run.world.record.deploy.is_empty();
    run.system.deploy.last().filter(|_| has_ended && !run.recipe.ends_with_clients)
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
    let system = run.system;
    let service_of = |(host, _): &(HostId, usize)| system.hosts[*host].program;

    for instances in instances.chunk_by(|one, next| service_of(one) == service_of(next)) {
        let (service, (_, version)) = (service_of(&instances[0]), instances[0]);
        for task in system.pre_start_steps(service) {
            let host = system.programs[task].hosts[0];
            run.world.hosts[host].version = version;
            migrate(run, step, Some(host))?;
        }

        replace(run, step, instances)?;

        let dependents = system.restarted_with(service).into_iter();
        let hosts = dependents.flat_map(|id| system.programs[id].hosts.iter().copied());
        let running = hosts.filter(|host| run.world.hosts[*host].down != Some(Down::Finished));
        let unchanged = Vec::from_iter(running.map(|host| (host, run.world.hosts[host].version)));
        replace(run, step, &unchanged)?;
    }
    Ok(())
}

fn replace(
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

fn drain(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    serve_until(run, run.system.recovery, |run| {
        run.world.hosts[host].is_healthy() || has_ended(run, host)
    })?;
    finish_requests(run, host, DRAIN_MAX)
}

/// Takes an instance out of its load balancer, and lets it finish its requests.
pub(super) fn finish_requests(run: &mut Run<'_>, host: HostId, timeout: u64) -> Result<(), Halt> {
    run.world.hosts[host].is_ready = false;
    // A request on a connection that is already open arrives with the next tick.
    serve_until(run, 2 * TICK, |_| false)?;
    serve_until(run, timeout, |run| !run.world.calls.is_serving(&run.world.record, host))
}

/// Restarts an instance, and waits until it is ready or has failed too often.
fn restart(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    const ATTEMPTS: u64 = 3;
    let boots = run.world.hosts[host].boots;
    if run.world.hosts[host].is_running {
        stop(run, host)?;
        run.world.start(host);
    } else if has_ended(run, host) {
        run.world.start(host);
    }
    let gave_up = |run: &Run<'_>| {
        run.world.hosts[host].boots >= boots + ATTEMPTS && !run.world.hosts[host].is_running
    };
    serve_until(run, run.system.recovery, |run| {
        run.world.hosts[host].is_available() || has_ended(run, host) || gave_up(run)
    })
}

fn stop(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    let has_stopped = |run: &Run<'_>| !run.world.hosts[host].is_running;
    run.world.terminate(host);
    if run.world.lifecycle(host).is_none() {
        return serve_until(run, u64::MAX, has_stopped);
    }

    // Many containers ignore their signal, and a grace period at full pace is expensive.
    if !run.poll(STOP_AT_FULL_PACE, has_stopped)? {
        run.set_pace(0, SECOND);
        serve_until(run, u64::MAX, has_stopped)?;
        run.set_pace(0, 0);
    }
    Ok(())
}

/// Whether a Compose service has exited, and only an operator can start it again.
fn has_ended(run: &Run<'_>, host: HostId) -> bool {
    matches!(run.world.hosts[host].down, Some(Down::Finished | Down::Failed))
}

fn soak(run: &mut Run<'_>, step: &DeployStep) -> Result<(), Halt> {
    let enough = run.clients.requests() + SOAK_REQUESTS;
    let (start, since) = (run.world.now(), run.world.record.position());
    serve_until(run, step.soak, |_| false)?;
    serve_until(run, SOAK_EXTRA, |run| {
        run.clients.requests() >= enough || !run.world.has_clients()
    })?;
    // A scenario has no fault-free run to compare with, or to reveal its long polls.
    if run.recipe.ends_with_clients {
        return Ok(());
    }
    await_calls(run, step, start, since)?;
    await_responses(run)
}

/// Waits until every kind of call has succeeded since a change, or the step has failed.
fn await_calls(
    run: &mut Run<'_>,
    step: &DeployStep,
    start: u64,
    since: Position,
) -> Result<(), Halt> {
    let suites = run.world.clients().filter(|it| run.system.program(*it).repeats);
    let suites = Vec::from_iter(suites.map(|it| (it, run.world.hosts[it].boots)));
    let briefly = SOAK_EXTRA.max(2 * run.time());
    loop {
        let waited = run.world.now() - start;
        let is_mid_suite =
            suites.iter().any(|&(host, boots)| run.world.hosts[host].boots < boots + 2);
        let missing =
            deploy_coverage::missing(run.system, run.recipe, &run.world.record, step, since);
        let is_awaited = |it: &Missing<'_>| {
            // The shrinker leaves out clients, whose requests will never come.
            let limit = if it.is_required && run.recipe.request_limits.is_empty() {
                run.system.recovery.max(run.recipe.list_time())
            } else {
                briefly
            };
            it.may_come
                && !run.deploy.has_missed(it)
                && (waited < limit || is_mid_suite && waited < SUITE_MAX)
        };
        let has_failed = || !run.deploy.step(&run.world, run.recipe, step).assess().1.is_empty();
        if !run.world.has_clients() || !missing.iter().any(is_awaited) || has_failed() {
            run.deploy.on_soaked(&missing);
            return Ok(());
        }
        serve_until(run, (waited / 8).max(2 * POLL_INTERVAL), |_| false)?;
    }
}

/// Waits for the requests that are in flight. Those that get no response count as failed.
fn await_responses(run: &mut Run<'_>) -> Result<(), Halt> {
    let is_open = |run: &Run<'_>, id: &CallId| {
        let call = &run.world.record.calls[*id];
        call.ended.is_none()
            && run.world.hosts[call.from].is_running
            && run.world.calls.made_by(call.from).binary_search(id).is_ok()
            && !call.is_blocking
            && (call.class == CallClass::Read || call.may_write())
            && !run.recipe.long_polls.contains(&call.kind.name(run.system))
    };
    let calls = run.world.clients().flat_map(|it| run.world.calls.made_by(it));
    let mut open = Vec::from_iter(
        calls.filter(|it| is_open(run, it) && !run.deploy.hung.contains(it)).copied(),
    );
    serve_until(run, run.system.recovery, |run| !open.iter().any(|it| is_open(run, it)))?;
    open.retain(|it| is_open(run, it));
    run.deploy.hung.extend(open);
    Ok(())
}

/// Like `poll`, but runs the checks once more when the timeout expires.
fn serve_until(
    run: &mut Run<'_>,
    timeout: u64,
    holds: impl Fn(&Run<'_>) -> bool,
) -> Result<(), Halt> {
    if run.poll(timeout, holds)? { Ok(()) } else { run.poll_checks() }
}
