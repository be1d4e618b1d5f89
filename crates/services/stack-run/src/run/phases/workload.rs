//! Waits for the clients to start, to finish their repetitions, and to stop.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::{SECOND, duration};

use crate::check::series::{self, Source};
use crate::run::coordinator::{POLL_INTERVAL, Run};
use crate::run::result::{Halt, Warning};

/// Long polls usually time out on the server within this time, which tells them apart from hangs.
const LONG_POLL_MAX: u64 = 360 * SECOND;
/// How long the fault-free run waits for the first two repetitions.
const FIRST_REPETITIONS_MAX: u64 = 120 * SECOND;

pub(super) fn start_clients(run: &mut Run<'_>) -> Result<(), Halt> {
    launch_clients(run);
    // The clock starts at the first request, because a client may be slow to start.
    let has_begun = |run: &Run<'_>| {
        run.world.clients().all(|host| {
            run.world.hosts[host].boots > 1 || !run.world.calls.made_by(host).is_empty()
        })
    };
    run.until(5 * SECOND, has_begun).map(drop)
}

pub(super) fn launch_clients(run: &mut Run<'_>) {
    (run.world.record.begin, run.world.record.has_begun) = (run.world.record.now, true);
    run.clients.start(&mut run.world);
}

pub(super) fn stop_clients(run: &mut Run<'_>) -> Result<(), Halt> {
    run.clients.wind_down();
    // A client that is waiting for a response gets time to receive and print it.
    let is_idle = |run: &Run<'_>, host: HostId| {
        let last = run.world.calls_of(host).next_back().map(|it| it.ended);
        last.is_none_or(|ended| ended.is_some_and(|it| it + 2 * POLL_INTERVAL <= run.world.now()))
    };
    run.until(5 * SECOND, |run| run.world.clients().all(|host| is_idle(run, host)))?;
    if run.recipe.faults.is_empty() && has_slow_request(run) {
        let timeout = if run.environment.is_real {
            3 * run.system.recovery
        } else {
            run.system.recovery.max(LONG_POLL_MAX)
        };
        run.until(timeout, |run| run.world.clients().all(|host| is_idle(run, host)))?;
    }
    kill_clients(run);
    Ok(())
}

pub(super) fn kill_clients(run: &mut Run<'_>) {
    run.world.record.clients_killed = Some(run.world.now());
    for host in Vec::from_iter(run.world.clients()) {
        run.world.kill(host, DiskLoss::KeepAll);
    }
}

/// Lets each repeated client finish twice without faults. This reveals all the calls of a test
/// suite, and whether it can be repeated at all.
pub(super) fn run_first_repetitions(run: &mut Run<'_>) -> Result<(), Halt> {
    let unfinished =
        |run: &Run<'_>| repeated_clients(run).find(|it| run.world.hosts[*it].boots <= 2);
    if unfinished(run).is_none() {
        return Ok(());
    }
    run.until(FIRST_REPETITIONS_MAX, |run| unfinished(run).is_none())?;
    let seconds = ((run.world.now() - run.world.record.begin) / 2).div_ceil(SECOND);
    let is_idle = |host| {
        run.world
            .calls_of(host)
            .all(|it| it.ended.is_some_and(|end| end + FIRST_REPETITIONS_MAX / 2 < run.world.now()))
    };
    let text = match unfinished(run) {
        Some(host) if run.world.hosts[host].boots == 1 && is_idle(host) => {
            let text = format!(
                "{} stopped sending requests, but never exited, so its tests have no result",
                run.system.name(host)
            );
            run.world.warn(Warning::Hung(run.system.hosts[host].program), text);
            return Ok(());
        }
        Some(host) => format!(
            "{} did not finish twice within {}, so some of its tests may never run. Select fewer tests, or remove `repeat` if it loops by itself",
            run.system.program(host).name,
            duration(FIRST_REPETITIONS_MAX)
        ),
        // As for a long request list, the runs with faults get enough time to reach its end.
        None if seconds * SECOND > 2 * run.system.time => {
            run.world.record.list_time = run.world.record.list_time.max(seconds * SECOND);
            return Ok(());
        }
        None => return Ok(()),
    };
    run.world.warn(Warning::SlowRepetition, text);
    Ok(())
}

/// Waits for the repetitions in progress, because a test runner reports failures at its end.
pub(super) fn finish_repetitions(run: &mut Run<'_>) -> Result<(), Halt> {
    let current = Vec::from_iter(repeated_clients(run).map(|it| (it, run.world.hosts[it].boots)));
    let is_done = |run: &Run<'_>| {
        run.world.clients().all(|it| !current.contains(&(it, run.world.hosts[it].boots)))
    };
    run.until(run.system.recovery.max(2 * run.system.time), is_done).map(drop)
}

fn repeated_clients(run: &Run<'_>) -> impl Iterator<Item = HostId> {
    run.world.clients().filter(|it| run.system.program(*it).repeats)
}

/// Whether a client is waiting for a response that may be slow or may never come.
fn has_slow_request(run: &Run<'_>) -> bool {
    run.world.has_clients()
        && series::all(run.system, &run.world.record).iter().any(|it| {
            it.source == Source::ClientRequest
                && it.unserved_tail().iter().any(|it| it.end.is_none())
                && !it.is_long_poll(run.system, &run.world.record)
        })
}
