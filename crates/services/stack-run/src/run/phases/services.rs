//! Starts a system with Compose services: each as soon as its dependencies meet their conditions.

use std::collections::BTreeSet;

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Condition, Lifecycle, Program, Role, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::time::{SECOND, duration};

use crate::run::coordinator::Run;
use crate::run::result::Halt;
use crate::run::startup_errors::{not_ready, startup_error, unhealthy};
use crate::run::world::{Down, World, startup_timeout_of};

/// Docker takes a moment to start the next container, and some files only work because of that.
const HEAD_START: u64 = SECOND;
/// How long the setup waits for a service without a port, in case it is a task.
const TASK_WAIT: u64 = 15 * SECOND;
/// The same if it has made no call in its first `SLEEP_MIN`.
const SLEEPER_WAIT: u64 = 90 * SECOND;
const SLEEP_MIN: u64 = 10 * SECOND;
/// Lets a machine report that it has given up before its timeout counts as an error.
const SLACK: u64 = SECOND;

/// A host that something is waiting for.
#[derive(Clone, Copy)]
struct Wait {
    host: HostId,
    condition: Condition,
    is_required: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Pending,
    Met,
    Failed,
}

/// Starts these machines and those that they need, and waits until these are ready.
pub(super) fn bring_up(run: &mut Run<'_>, programs: &[ProgramId]) -> Result<(), Halt> {
    let hosts = programs.iter().flat_map(|id| &run.system.programs[*id].hosts);
    let goals = hosts.map(|&host| Wait { host, condition: Condition::Ready, is_required: true });
    let goals = Vec::from_iter(goals);

    start_until(run, programs, &goals)
}

/// Starts what a step of the setup needs, and waits for the step's conditions.
pub(super) fn prepare(run: &mut Run<'_>, step: &Program, needs: &[ProgramId]) -> Result<(), Halt> {
    let goals = waits_of(run.system, step, needs);
    start_until(run, needs, &goals)
}

/// Starts these machines and those that they need, without waiting for any of them to be ready.
pub(super) fn start(run: &mut Run<'_>, programs: &[ProgramId]) -> Result<(), Halt> {
    start_until(run, programs, &[])
}

/// In the setup, gives the services that may be tasks time to finish. In a run, waits for those
/// that did.
pub(super) fn await_tasks(run: &mut Run<'_>, programs: &[ProgramId]) -> Result<(), Halt> {
    let is_awaited = |world: &World<'_>, host: HostId| {
        let may_be_task = world.is_setup && world.may_be_task(host);

        programs.contains(&world.system.hosts[host].program)
            && (may_be_task || world.hosts[host].first_start.has_finished)
    };
    wait_for_exits(run, TASK_WAIT, is_awaited)?;

    // A worker would have connected by now, but many tasks start with a long sleep.
    wait_for_exits(run, SLEEPER_WAIT, |world, host| {
        let started = world.hosts[host].started;
        let has_slept =
            || world.calls_of(host).next().is_none_or(|it| it.sent > started + SLEEP_MIN);

        is_awaited(world, host) && world.now() < started + SLEEPER_WAIT && has_slept()
    })
}

/// Keeps a short run going until the services that failed in the setup could have failed again.
pub(super) fn await_known_failures(run: &mut Run<'_>) -> Result<(), Halt> {
    wait_for_exits(run, SLEEPER_WAIT, |world, host| world.hosts[host].first_start.has_failed)
}

fn wait_for_exits(
    run: &mut Run<'_>,
    timeout: u64,
    is_awaited: impl Fn(&World<'_>, HostId) -> bool,
) -> Result<(), Halt> {
    let is_busy = |world: &World<'_>, host: HostId| {
        let state = &world.hosts[host];
        (state.is_running || state.down == Some(Down::Restarting)) && is_awaited(world, host)
    };

    let is_over =
        |run: &Run<'_>| !run.system.hosts_in(Role::Machine).any(|host| is_busy(&run.world, host));

    if !is_over(run) {
        run.until(timeout, is_over)?;
    }
    Ok(())
}

fn start_until(run: &mut Run<'_>, programs: &[ProgramId], goals: &[Wait]) -> Result<(), Halt> {
    let system = run.system;
    let mut unstarted = Vec::from_iter(to_start(&run.world, programs));

    loop {
        let is_blocked = |run: &mut Run<'_>, id: ProgramId| {
            let program = &system.programs[id];
            pending(&mut run.world, &waits_of(system, program, &program.needs))
        };

        let mut waits = Vec::new();
        for id in std::mem::take(&mut unstarted) {
            let own = is_blocked(run, id)?;
            if own.is_empty() {
                start_instances(&mut run.world, &system.programs[id]);
            } else {
                unstarted.push(id);
                waits.extend(own);
            }
        }

        waits.extend(pending(&mut run.world, goals)?);
        if waits.is_empty() {
            return Ok(());
        }

        // A program needs only those that come before it, so the first of these has started.
        waits.retain(|wait| !unstarted.contains(&system.hosts[wait.host].program));
        wait_for_any(run, &waits)?;
    }
}

/// The programs that are down for no reason, among these and the ones that they need.
fn to_start(world: &World<'_>, programs: &[ProgramId]) -> BTreeSet<ProgramId> {
    let mut wanted = BTreeSet::from_iter(programs.iter().copied());

    for (id, program) in world.system.programs.iter_enumerated().rev() {
        if !program.hosts.iter().any(|host| should_start(world, *host)) {
            wanted.remove(&id);
        } else if wanted.contains(&id) {
            wanted.extend(&program.needs);
        }
    }
    wanted
}

fn should_start(world: &World<'_>, host: HostId) -> bool {
    let state = &world.hosts[host];
    let is_machine = world.system.role(host) == Role::Machine;
    is_machine && !state.is_running && !state.is_retired && state.down.is_none()
}

fn start_instances(world: &mut World<'_>, program: &Program) {
    for &host in &program.hosts {
        if should_start(world, host) {
            world.start(host);
        }
    }
}

fn waits_of(system: &System, program: &Program, needs: &[ProgramId]) -> Vec<Wait> {
    let mut waits = Vec::new();

    for need in needs.iter().map(|id| &system.programs[*id]) {
        let lifecycle = program.lifecycle.as_ref().filter(|_| need.lifecycle.is_some());
        let declared = lifecycle.and_then(|lifecycle| lifecycle.dependencies.get(&need.name));

        for &host in need.hosts.iter().filter(|_| need.role == Role::Machine) {
            waits.extend(declared.map(|dependency| Wait {
                host,
                condition: dependency.condition,
                is_required: dependency.is_required,
            }));

            // Many files rely on restarts until their database is up, or on luck.
            if declared.is_none() || need.preset.is_some() {
                waits.push(Wait { host, condition: Condition::Ready, is_required: true });
            }
        }
    }
    waits
}

/// Returns the waits that have not ended yet. A failed one is an error, unless it is optional.
fn pending(world: &mut World<'_>, waits: &[Wait]) -> Result<Vec<Wait>, Halt> {
    let mut pending = Vec::new();

    for &wait in waits {
        match status(world, wait) {
            Status::Pending => pending.push(wait),
            Status::Met => {}
            Status::Failed if wait.is_required => {
                return Err(startup_error(world, wait.host, &problem(world, wait)));
            }
            Status::Failed => {
                let (name, problem) = (world.system.name(wait.host), problem(world, wait));
                world.warn_about(wait.host, format!("the optional service {name} {problem}"));
            }
        }
    }
    Ok(pending)
}

fn status(world: &World<'_>, Wait { host, condition, .. }: Wait) -> Status {
    let state = &world.hosts[host];
    let has_hooks = world.container(host).is_some_and(|it| !it.hooks.post_start.is_empty());
    if state.post_start == Some(false) && !world.record.has_begun {
        return Status::Failed;
    }

    let (is_met, has_failed) = match condition {
        Condition::Ready => (state.is_available(), state.down == Some(Down::Failed)),
        Condition::Started => {
            let has_had_time = state.is_ready || world.now() >= state.started + HEAD_START;
            let has_started = state.is_running && (!has_hooks || state.post_start.is_some());
            (has_started && has_had_time || state.down.is_some() || state.restarts > 0, false)
        }
        Condition::Healthy => {
            let cannot_pass = state.first_start.never_passed || lacks_health_check(world, host);
            let has_ended = matches!(state.down, Some(Down::Finished | Down::Failed));
            let has_failed = cannot_pass || has_ended || state.health == Some(false);
            (state.health == Some(true) || state.is_ready && !has_failed, has_failed)
        }
        Condition::Completed => {
            let has_succeeded = state.exit.as_ref().is_some_and(|exit| exit.is_success);
            (has_succeeded, matches!(state.down, Some(Down::Finished | Down::Failed)))
        }
    };

    match (is_met, has_failed) {
        (true, _) => Status::Met,
        (false, true) => Status::Failed,
        (false, false) => Status::Pending,
    }
}

/// A known server, or one with `ready`, has another way to show that it is healthy.
fn lacks_health_check(world: &World<'_>, host: HostId) -> bool {
    let program = world.system.program(host);
    let has_check = world.container(host).is_some_and(|it| it.health_check.is_some());
    let has_ready_key = program.ready_run.is_some() || program.ready_log.is_some();
    !has_check && !has_ready_key && program.preset.is_none()
}

/// Why a wait has failed, in the words that follow the name of its host.
fn problem(world: &World<'_>, Wait { host, condition, .. }: Wait) -> String {
    let state = &world.hosts[host];

    match &state.exit {
        _ if state.post_start == Some(false) => "failed to start: a post_start hook failed".into(),
        _ if condition == Condition::Healthy && lacks_health_check(world, host) => {
            "has no health check, but another service waits for it to be healthy".into()
        }
        Some(exit) if condition == Condition::Healthy => format!("{exit} before it was healthy"),
        Some(exit) => exit.to_string(),
        None if condition == Condition::Healthy => unhealthy(world, host),
        None => "failed during the setup".into(),
    }
}

/// Waits until one of these waits ends, or a host has taken too long.
fn wait_for_any(run: &mut Run<'_>, waits: &[Wait]) -> Result<(), Halt> {
    let system = run.system;
    let has_ended =
        |run: &Run<'_>| waits.iter().any(|wait| status(&run.world, *wait) != Status::Pending);
    let timeout_of = |wait: &Wait| startup_timeout_of(system, system.program(wait.host));

    // The others may be waiting for the slowest one.
    let timeout = waits.iter().map(timeout_of).max().unwrap_or(0);
    if run.until(timeout + SLACK, has_ended)? {
        return Ok(());
    }

    // A restart begins the wait anew, but only once.
    let running = waits.iter().filter(|wait| run.world.hosts[wait.host].is_running);
    let end = running.map(|wait| run.world.hosts[wait.host].started + timeout_of(wait)).max();
    if run.until((end.unwrap_or(0) + SLACK).saturating_sub(run.world.now()), has_ended)? {
        return Ok(());
    }

    let Some(&Wait { host, condition, .. }) = waits.first() else {
        return Err(Halt::error("the services wait for each other".into()));
    };
    let problem = match condition {
        Condition::Completed => format!("did not finish within {}", duration(timeout)),
        _ => not_ready(&run.world, host),
    };
    if !run.world.lifecycle(host).is_some_and(Lifecycle::is_optional) {
        return Err(startup_error(&run.world, host, &problem));
    }

    if run.world.hosts[host].is_running {
        run.world.kill(host, DiskLoss::KeepAll);
    }
    run.world.go_on_without(host, &problem);
    Ok(())
}
