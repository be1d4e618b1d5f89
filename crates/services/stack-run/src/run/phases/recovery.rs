//! Waits for the system to recover after its faults.

use litemap::LiteMap;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::time::{MS, SECOND, duration};
use splitbrain_term::text::listed;

use super::lists::repeat_long_lists;
use crate::check::recovery::{Assessment, Recovery};
use crate::check::{Failure, NO_PROGRESS};
use crate::record::Position;
use crate::run::coordinator::Run;
use crate::run::result::{Halt, Warning};
use crate::run::startup_errors::not_ready;

const POLL_INTERVAL: u64 = 300 * MS;
/// Background work often waits for a lock or a backoff, so it gets a multiple of `recovery`.
const PATIENCE_FACTOR: u64 = 3;
const QUICK_PATIENCE: u64 = 5 * SECOND;
/// A request in a long list needs several passes to fail often enough for a finding.
const LIST_PATIENCE: u64 = 2;

/// While recovery drags on, the clients slow down to one round of requests in this time.
const GAP: u64 = 400 * MS;
const BACKOFF_MAX: u64 = 300 * SECOND;

/// What a recovery check has to take into account.
#[derive(Clone, Copy, Default)]
pub(super) struct Scope {
    /// When the last fault ended.
    pub(super) healed: u64,
    /// Everything before this position has been checked.
    pub(super) since: Position,
    /// How long the last episode took. Retries may have backed off by as much.
    pub(super) backoff: u64,
    /// Whether more episodes follow.
    pub(super) has_more: bool,
}

/// An outage halts the run. Other failures are returned, so that the user's checks get a
/// chance to show the damage.
pub(super) fn recover(run: &mut Run<'_>, scope: Scope) -> Result<Option<Failure>, Halt> {
    finish_failover(run)?;

    // At a slower pace, a failing request in a long list would seem to have been given up.
    let is_paced = run.recipe.is_long() || run.recipe.paced_recovery;
    let (system, gap) = (run.system, if is_paced && run.recipe.list_time() == 0 { GAP } else { 0 });
    let timeout = system.recovery + scope.backoff + run.world.longest_backoff();
    run.until(timeout, |run| run.world.has_settled())?;
    ensure_none_stays_down(run)?;
    if let Some(host) = run.world.unready_machine() {
        let (name, reason) = (system.name(host), run.world.output[host].reason());
        let message = format!("after the faults, {name} {}{reason}", not_ready(&run.world, host));
        run.world.record_waiting();
        return Err(Failure::new(NO_PROGRESS, message).at(host).into());
    }
    if !run.faults.status().any_fired && run.recipe.control_ms.is_none() {
        return Ok(None);
    }
    let (ready, mut should_wait) = (run.world.record.now, run.world.has_clients());
    run.set_pace(if run.recipe.is_long() { SECOND } else { QUICK_PATIENCE }, gap);
    repeat_long_lists(run)?;
    loop {
        if should_wait {
            // Each assessment reads the whole record, so they become less frequent.
            run.advance(((run.world.now() - ready) / 16).max(POLL_INTERVAL))?;
        }
        // Quick runs are identical to full ones up to here, so their digests can be compared.
        if run.world.now() - ready >= QUICK_PATIENCE && !scope.has_more {
            run.world.record.seal(system);
        }
        let assessment = assess(run, scope, ready);
        run.pacer.set_gap_max(if assessment.needs_load { 0 } else { gap });
        should_wait = assessment.should_wait;
        if assessment.failure.is_some() && (assessment.is_outage || !should_wait) {
            run.world.record_waiting();
        }
        match assessment.failure {
            Some(failure) if assessment.is_outage => return Err(failure.into()),
            _ if should_wait => {}
            Some(failure) => return Ok(Some(failure)),
            None => {
                warn_untested(run, assessment);
                return Ok(None);
            }
        }
    }
}

/// Fails if a Compose service has exited, and its restart policy has left it down.
pub(super) fn ensure_none_stays_down(run: &Run<'_>) -> Result<(), Halt> {
    let Some(host) = run.world.failed_service() else { return Ok(()) };
    let Some(exit) = &run.world.hosts[host].exit else { return Ok(()) };

    let (name, reason) = (run.system.name(host), run.world.output[host].reason());
    let message = format!("after the faults, {name} stays down: it {exit}{reason}");
    Err(Failure::new(NO_PROGRESS, message).at(host).into())
}

/// A promotion that hangs is a problem with the test, not a bug in the user's programs.
fn finish_failover(run: &mut Run<'_>) -> Result<(), Halt> {
    let Some((fault, replica)) = run.failovers.current() else { return Ok(()) };
    let name = run.system.name(replica);
    let timeout = run.system.recovery + fault.duration() + fault.stall_ms * MS;
    if run.until(timeout, |run| !run.failovers.is_in_progress())? {
        return Ok(());
    }
    Err(Halt::error(format!(
        "failed to promote {name} within {}; check its log for replication errors",
        duration(timeout)
    )))
}

fn assess(run: &mut Run<'_>, scope: Scope, ready: u64) -> Assessment {
    let Scope { healed, since, backoff, has_more } = scope;
    let in_flight = run
        .world
        .hosts
        .keys()
        .flat_map(|it| run.world.calls.in_flight(&run.world.record, it).to_vec())
        .collect();
    let (system, recipe, record) = (run.system, run.recipe, &run.world.record);
    let is_caller_alive = &|call: CallId| {
        let host = record.calls[call].from;
        // The next repetition of a client will make the same call again.
        let is_repeated = system.program(host).repeats && record.calls[call].ended.is_some();
        run.world.hosts[host].is_running
            && (is_repeated || run.world.calls.made_by(host).binary_search(&call).is_ok())
    };
    let is_quick = run.environment.mode.is_quick && !has_more;
    let (limit, backoff) =
        if is_quick { (QUICK_PATIENCE, 0) } else { (u64::MAX, backoff.min(BACKOFF_MAX)) };
    let backoff = backoff + LIST_PATIENCE * recipe.list_time();
    let patience = system.recovery.saturating_mul(PATIENCE_FACTOR).min(limit);
    let has_clients = run.world.has_clients();
    Recovery {
        system,
        recipe,
        record,
        healed,
        ready,
        patience,
        is_caller_alive,
        has_clients,
        backoff,
        since,
        in_flight,
    }
    .assess()
}

fn warn_untested(run: &mut Run<'_>, assessment: Assessment) {
    const NAMES_MAX: usize = 2;
    let mut by_reason = LiteMap::<_, Vec<_>>::new();
    for (reason, name) in assessment.untested {
        by_reason.entry(reason).or_default().push(name);
    }
    for (reason, mut names) in by_reason {
        if names.len() > NAMES_MAX {
            let more = names.split_off(NAMES_MAX).len();
            names.push(format!("{more} more"));
        }
        run.world.warn(Warning::RecoveryUntested(reason), listed(&names));
    }
}

/// A worker that has not recovered fails no check while another instance does its work. It may
/// also be a standby, so this is only a warning.
pub(super) fn warn_about_silent_workers(run: &mut Run<'_>, healed: u64) {
    const BUSY_CALLS: usize = 10;
    let programs = run.system.programs.iter_enumerated();
    for (id, program) in programs.filter(|(_, program)| program.role == Role::Machine) {
        if run.world.listens(program.hosts[0]) {
            continue;
        }

        let recent = |host: HostId| run.world.calls_of(host).filter(|it| it.sent >= healed).count();
        let is_silent = |host: HostId| {
            recent(host) == 0
                && run
                    .world
                    .calls_of(host)
                    .any(|it| !it.is_served() && (it.ended.is_some() || !it.is_blocking))
        };
        let last = program
            .hosts
            .iter()
            .find(|it| is_silent(**it))
            .and_then(|it| run.world.calls_of(*it).next_back());
        let is_busy = program.hosts.iter().any(|host| recent(*host) >= BUSY_CALLS);
        if let Some(last) = last.filter(|_| is_busy && run.faults.status().any_fired) {
            let (name, since) = (
                run.system.name(last.from),
                duration(last.sent.saturating_sub(run.world.record.begin)),
            );
            run.world.warn(
                Warning::Silent(id),
                format!(
                    "{name} may not have recovered: it has made no calls since {since}, while \
                 another instance is still active"
                ),
            );
        }
    }
}
