//! Tests a client that has failed: once more after recovery, or in a run of its own.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::protocol::Outcome;
use splitbrain_stack_model::time::SECOND;

use super::final_checks::WITHIN_SIMULATED;
use super::workload::stop_clients;
use crate::check::{CHECK, Failure};
use crate::record::Call;
use crate::run::coordinator::{Phase, Run};
use crate::run::result::{Halt, Warning};

/// How long a test suite may take.
const SUITE_MAX: u64 = 120 * SECOND;
/// A client that does not repeat may loop forever, so it gets a limited number of requests.
const EXTRA_REQUESTS: u32 = 20;

/// Starts each client again that was last seen failing. This follows the checks, because the
/// client may reuse its IDs.
pub(super) fn retest(run: &mut Run<'_>) -> Result<(), Halt> {
    let longest = if run.environment.is_real { run.system.recovery } else { WITHIN_SIMULATED };
    for (host, served) in run.clients.failing(&run.world) {
        let mut problem = None;
        for pause in [0, run.system.settle, longest] {
            run.advance(pause)?;
            problem = restart(run, host, served)?;
            if problem.is_none() {
                break;
            }
        }
        let Some(problem) = problem else { continue };
        let text = format!(
            "{} kept failing after the faults had ended. Either they damaged your service or its \
             data, or a test did not clean up: {problem}",
            run.system.name(host)
        );
        run.world.warn(Warning::KeptFailing(run.system.hosts[host].program), text);
        // A suite that fails although all of its requests succeed has found wrong data.
        if !run.system.program(host).repeats || run.world.calls_of(host).any(Call::is_error) {
            run.clients.kept_failing.push((host, served));
        }
    }
    Ok(())
}

/// Runs a client on its own, and returns what went wrong.
fn restart(run: &mut Run<'_>, host: HostId, served: u32) -> Result<Option<String>, Halt> {
    let repeats = run.system.program(host).repeats;
    let enough = run.clients.requests() + served.min(EXTRA_REQUESTS) * 2 + EXTRA_REQUESTS;
    run.clients.observe_only(host);
    run.world.start(host);
    run.until(if repeats { SUITE_MAX } else { run.system.recovery }, |run| {
        !run.world.hosts[host].is_running || !repeats && run.clients.requests() >= enough
    })?;
    let calls = || run.world.calls_of(host);
    let is_broken = |call: &&Call| {
        let has_worked =
            |it: &Call| it.is_served() && (it.kind == call.kind || call.is_housekeeping());
        let has_failed = call.outcome() == Some(Outcome::Failed)
            || call.outcome().is_none()
                && call.ended.unwrap_or(run.world.now()) > call.sent + SECOND / 2;
        let expected = || run.recipe.expected.get(&call.kind.name(run.system));
        has_failed
            && expected().is_some_and(|it| it.always_succeeded)
            && !run.recipe.long_polls.contains(&call.kind.name(run.system))
            && !calls().any(has_worked)
    };
    let broken =
        calls().find(is_broken).map(|it| format!("{} got {}", it.kind.signature, it.result_text()));
    let problem = failed_exit(run, host).or(broken);
    if run.world.hosts[host].is_running {
        run.world.kill(host, DiskLoss::KeepAll);
    }
    Ok(problem)
}

fn failed_exit(run: &Run<'_>, host: HostId) -> Option<String> {
    let exit = run.world.hosts[host].exit.as_ref().filter(|it| !it.is_success)?;
    Some(format!("it {exit}{}", run.world.output[host].reason()))
}

fn fail_if(problem: Option<String>) -> Result<(), Halt> {
    problem.map_or(Ok(()), |it| Err(Failure::new(CHECK, it).into()))
}

/// Fails if the client fails after it has been stopped and started again.
pub(super) fn restart_without_faults(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    let repeats = run.system.program(host).repeats;
    run.wait_for_exit(host, if repeats { SUITE_MAX } else { 3 * run.system.time })?;
    stop_clients(run)?;
    run.advance(run.system.settle)?;
    fail_if(restart(run, host, EXTRA_REQUESTS)?)
}

/// Fails if the client does, under faults that only it can see.
pub(super) fn mirror(
    run: &mut Run<'_>,
    host: HostId,
    attempts: u32,
    duration: u64,
) -> Result<(), Halt> {
    run.until(2 * duration + run.system.time, |run| {
        !run.world.hosts[host].is_running
            || run.clients.requests_of(host) > 2 * attempts + EXTRA_REQUESTS
    })?;
    fail_if(failed_exit(run, host))
}

/// Lets the system catch up while a client is held, and fails if that client then does.
pub(super) fn release_later(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    run.phase = Phase::Recovery;
    run.clients.observe_only(host);
    for other in Vec::from_iter(run.world.clients().filter(|it| *it != host)) {
        run.world.kill(other, DiskLoss::KeepAll);
    }
    run.until(WITHIN_SIMULATED, |run| !run.faults.status().any_active)?;
    run.advance(WITHIN_SIMULATED)?;
    run.pacer.stop_holding();
    run.set_pace(0, 0);
    let repeats = run.system.program(host).repeats;
    run.wait_for_exit(host, if repeats { SUITE_MAX } else { run.system.time })?;
    fail_if(failed_exit(run, host))
}
