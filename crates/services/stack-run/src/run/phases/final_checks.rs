//! Runs the checks at the end of a run, and retries those that may just be early.

use splitbrain_core::{DiskLoss, SharedSort};
use splitbrain_stack_model::config::{Rule, Times};
use splitbrain_stack_model::ids::{CheckId, HostId};
use splitbrain_stack_model::time::{MS, SECOND, duration};

use super::waiting::{LONGEST_LEASE, doze};
use crate::check::{self, CHECK, CheckResult, Failure, LOST};
use crate::record::Call;
use crate::run::coordinator::Run;
use crate::run::result::{Halt, Warning};
use crate::run::startup_errors::startup_error;

/// The time before the first retry.
const PAUSE: u64 = 500 * MS;

/// How long a failing check is retried by default, in simulated and in real time. Job queues often
/// take a minute or more to redeliver the job of a worker that died.
pub(super) const WITHIN_SIMULATED: u64 = 360 * SECOND;
const WITHIN_REAL: u64 = 90 * SECOND;
/// The same while shrinking, and in real time without faults. Anything slower counts as late.
pub(super) const WITHIN_QUICK: u64 = 10 * SECOND;

/// Notes the rows that exist before the clients start, because those need no side effect.
pub(super) fn read_initial_rows(run: &mut Run<'_>) -> Result<(), Halt> {
    let checks = run.system.checks.iter().filter(|it| matches!(it.rule, Rule::FollowedBy(_)));
    for host in checks.filter_map(|it| it.host) {
        run.world.start(host);
        run.wait_for_exit(host, run.system.recovery)?;
        let rows = if run.world.hosts[host].exit.as_ref().is_some_and(|it| it.is_success) {
            Ok(String::from_utf8_lossy(&run.world.output[host].stdout).into())
        } else {
            let what = "failed before the clients started, so it cannot tell which rows are new";
            Err(startup_error(&run.world, host, what))
        };
        run.checks.initial_rows.insert(host, rows);
    }
    Ok(())
}

/// If the system `is_down` for a known reason, a check that cannot reach it is skipped.
pub(super) fn check_all(run: &mut Run<'_>, is_down: bool) -> Result<(), Halt> {
    let mut checks = Vec::from_iter(run.system.checks.iter_enumerated());
    checks.retain(|(at, _)| run.environment.mode.check.is_none_or(|only| only == *at));
    checks.retain(|(_, check)| run.deploy.allows(check));
    checks.shared_sort_by_key(|(_, check)| check.host.is_some());
    let start = run.world.now();
    for (at, check) in checks {
        // Late work has had its time while an earlier check was retried.
        let head_start = if run.checks.failures.is_empty() { 0 } else { run.world.now() - start };
        let mut outcome = match (&check.rule, check.host) {
            (Rule::Model(model), _) => check::model(run.system, &run.world.record, model),
            (Rule::Responds(route, limit), _) => check::response_time(
                run.system,
                (&run.world.record, 0),
                &check.name,
                (route, *limit),
            ),
            (_, Some(host)) => repeat(run, at, host, head_start)?,
            (_, None) => continue,
        };
        if let CheckResult::Undecided(why) = outcome {
            run.world.warnings.insert(Warning::Undecided(at), why);
            continue;
        }
        if is_down && check.host.is_some_and(|it| !run.world.calls_of(it).all(Call::is_served)) {
            continue;
        }
        // The initial rows only matter if a row has no side effect, because it may be one of them.
        if let (CheckResult::Failed(_), Some(host)) = (&outcome, check.host) {
            run.checks.initial_rows.remove(&host).transpose()?;
        }
        if let (CheckResult::Passed, Some(host)) = (&outcome, check.host) {
            run.checks.note_repeated_values(&mut run.world, at, host);
        }
        run.checks.decided.insert(at);
        let counter = check.host.filter(|_| matches!(check.rule, Rule::Once { .. }));
        // One check can find both duplicates and losses.
        while let CheckResult::Failed(failure) = outcome
            && run.checks.report(Failure { check: Some(at), ..failure })
            && let Some(host) = counter.filter(|_| run.environment.mode.check.is_none())
        {
            outcome = match run.checks.evaluate(&run.world, at, host, run.faults.status())? {
                CheckResult::Failed(it) if it.id() == LOST => repeat(run, at, host, 0)?,
                other => other,
            };
        }
        counter.into_iter().for_each(|host| find_unattributed(run, at, host));
    }
    Ok(())
}

fn find_unattributed(run: &mut Run<'_>, at: CheckId, host: HostId) {
    let (check, printed) =
        (&run.system.checks[at], String::from_utf8_lossy(&run.world.output[host].stdout));
    let is_stub = run.system.program(host).builtin.is_some();
    if let Rule::Once { function, times: Times::ExactlyOnce | Times::AtMostOnce } = &check.rule
        && !function.is_empty()
        && let Some(effect) = check::unattributed(&run.world.record, &printed, is_stub)
    {
        let text = format!("{}: a fault led to {effect}, which may be a duplicate", check.name);
        run.world.warn(Warning::Unattributed(at), text);
    }
}

/// Runs a check until it passes, or its time is over.
pub(super) fn repeat(
    run: &mut Run<'_>,
    at: CheckId,
    host: HostId,
    head_start: u64,
) -> Result<CheckResult, Halt> {
    let (check, is_real) = (&run.system.checks[at], run.environment.is_real);
    let is_quick = run.environment.mode.is_quick || is_real && !run.faults.status().any_fired;
    let simulated = if check.is_eventual { LONGEST_LEASE } else { WITHIN_SIMULATED };
    let default = if is_real { WITHIN_REAL } else { simulated };
    let may_be_late = check.is_eventual || check.within.is_some();
    let within = check.within.unwrap_or(if is_quick { WITHIN_QUICK } else { default });
    let (start, mut pause, mut last_failure) = (run.world.now(), PAUSE, 0);
    loop {
        if run.world.hosts[host].is_running {
            run.world.kill(host, DiskLoss::KeepAll);
        }
        run.world.start(host);
        run.wait_for_exit(host, run.system.recovery)?;
        let waited = run.world.now() - start + head_start;
        match run.checks.evaluate(&run.world, at, host, run.faults.status())? {
            CheckResult::Failed(mut failure) if [CHECK, LOST].contains(&failure.id()) => {
                if waited >= within || run.checks.is_muted(Some(at), failure.id()) {
                    if !may_be_late && failure.id() == LOST {
                        failure.notes.push(format!(
                            "still missing after {}; to wait longer, set `within` on the check",
                            duration(within)
                        ));
                    }
                    return Ok(CheckResult::Failed(failure));
                }
            }
            CheckResult::Passed if !may_be_late && last_failure >= WITHIN_QUICK => {
                let [failed, passed] = [last_failure, waited].map(duration);
                let text = format!(
                    "{} was still failing after {failed}, but passed after {passed}. To treat \
                     this delay as a failure, set `within` on the check",
                    check.name
                );
                run.world.warn(Warning::Late(at), text);
                return Ok(CheckResult::Passed);
            }
            CheckResult::Undecided(_) if waited < within && awaits_side_effect(run, at) => {}
            result => return Ok(result),
        }
        if waited >= WITHIN_QUICK
            && run.world.record.digest.is_some()
            && !run.recipe.races.has_trials()
        {
            run.world.switch_hooks(false);
        }
        if check.is_eventual && waited >= WITHIN_SIMULATED {
            doze(run, pause.min(within - waited), usize::MAX)?;
        } else {
            run.advance(pause.min(within - waited))?;
        }
        (last_failure, pause) = (waited, pause * if pause < WITHIN_QUICK { 4 } else { 2 });
    }
}

/// Whether a `followed-by` check's server has yet to respond to a write.
fn awaits_side_effect(run: &Run<'_>, check: CheckId) -> bool {
    let Rule::FollowedBy(expected) = &run.system.checks[check].rule else { return false };
    run.world.record.calls.iter().any(|call| {
        let is_pending = call.response.is_none() && call.ended.is_none() && !call.is_blocking;
        is_pending && call.kind.to == expected.server && call.may_write()
    })
}
