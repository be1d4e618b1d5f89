//! Drives a long run, which is a series of episodes: faults, their end, and a recovery check.
//!
//! Starting the programs costs as much as dozens of faults, so one run gets hundreds. Several brief
//! episodes wait for their calls together, and the first call to come decides which is next, so few
//! requests are wasted.
//!
//! After every episode, the links that it hit must work again. Every kind of call must work again
//! after a severe episode, and also before it, because a restart could hide what earlier episodes
//! broke. The run ends when the clients exit or their requests stop being accepted.

use std::collections::VecDeque;
use std::ops::{ControlFlow, Range};

use splitbrain_stack_model::config::{Role, Rule};
use splitbrain_stack_model::ids::FaultId;
use splitbrain_stack_model::recipe::fault::{FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::{MS, SECOND};

use super::cluster;
use super::recovery::{Scope, recover};
use crate::check::recovery::Untested;
use crate::check::{self, CheckResult, Failure};
use crate::record::{Call, EntryKind};
use crate::run::coordinator::Run;
use crate::run::result::{Halt, Warning};
use crate::run::world::TICK;

/// How many episodes wait for their calls together.
const WINDOW: usize = 12;
/// The oldest episode is dropped after this many others have overtaken it.
const OVERTAKEN_MAX: u32 = 24;
/// The longest fault in a brief episode.
const BRIEF_MAX: u64 = 5 * SECOND;
/// The most brief episodes between two full recovery checks.
const UNCHECKED_MAX: u32 = 32;
/// The longest gap between requests during a fault. Servers often close a connection that has been
/// idle for five seconds.
const FAULT_GAP: u64 = 4 * SECOND;
/// The same while waiting for a call, or for recovery.
const WAITING_GAP: u64 = 250 * MS;

/// No episode starts after this many calls, because a service may poll without a pause.
const CALLS_MAX: usize = 100_000;
/// Starting a test runner is expensive, so a long run ends after this many repetitions.
const REPETITIONS_MAX: u64 = 60;

/// The positions of an episode's faults in the recipe.
type Episode = Range<usize>;

/// Returns a failure to recover, if the checks should still run.
pub(super) fn run_episodes(run: &mut Run<'_>, scope: &mut Scope) -> Result<Option<Failure>, Halt> {
    let mut pending = VecDeque::from_iter(run.recipe.episodes());
    let (mut unchecked, mut overtaken) = (0, 0);
    while let Some(episode) = pending.front().cloned() {
        let (start, first_entry) = (run.world.now(), run.world.record.entries.len());
        let brief = is_brief(run, &episode);
        if brief && run.recipe.faults[episode.start].call().is_some() {
            inject_first_due(run, &mut pending)?;
            overtaken = if pending.front() == Some(&episode) { overtaken + 1 } else { 0 };
            if overtaken > OVERTAKEN_MAX {
                pending.pop_front();
                overtaken = 0;
            }
        } else {
            pending.pop_front();
            inject_in_order(run, episode)?;
        }
        run.faults.arm(&[]);
        wait_for_faults(run)?;
        if !run.world.has_clients()
            || run.world.record.calls.len() > CALLS_MAX
            || run.clients.repetitions() >= REPETITIONS_MAX
            || run.recipe.awaits_cluster && !pending.is_empty() && violates_model(run)
        {
            pending.clear();
        }
        (scope.healed, unchecked) = (run.world.now(), unchecked + 1);
        let may_skip = brief
            && unchecked < UNCHECKED_MAX
            && pending.front().is_some_and(|it| is_brief(run, it));
        if may_skip && works_again(run, first_entry)? {
            continue;
        }
        (scope.backoff, scope.has_more, unchecked) = (scope.healed - start, !pending.is_empty(), 0);
        if let ControlFlow::Break(failure) = check_recovery(run, scope)? {
            return Ok(failure);
        }
    }
    Ok(None)
}

/// Splits are expensive to simulate, so a cluster run ends once its history is invalid.
fn violates_model(run: &Run<'_>) -> bool {
    run.system.checks.iter_enumerated().any(|(id, check)| {
        let Rule::Model(model) = &check.rule else { return false };
        let result = check::model(run.system, &run.world.record, model);
        matches!(result, CheckResult::Failed(it) if !run.checks.is_muted(Some(id), it.id()))
    })
}

/// Whether an episode is one short fault that leaves the user's services running.
fn is_brief(run: &Run<'_>, episode: &Episode) -> bool {
    let [fault] = &run.recipe.faults[episode.clone()] else { return false };
    let is_preset = |name| {
        run.system
            .target(name)
            .is_some_and(|it| run.system.programs[run.system.program_of(it)].preset.is_some())
    };
    let hits_preset = match &fault.target {
        FaultTarget::Machine(name) => is_preset(name),
        FaultTarget::Callee => fault
            .call()
            .and_then(|it| run.recipe.expected.get(it))
            .is_some_and(|it| it.calls_preset),
        _ => false,
    };
    fault.duration() <= BRIEF_MAX
        && !matches!(fault.kind, FaultKind::Blackhole | FaultKind::Failover)
        && (hits_preset || !fault.kind.is_kill())
}

/// Injects the brief episode whose call comes first, and usually a second one during it.
fn inject_first_due(run: &mut Run<'_>, pending: &mut VecDeque<Episode>) -> Result<(), Halt> {
    let brief = pending.iter().take(WINDOW).filter(|it| is_brief(run, it));
    let mut armed = Vec::from_iter(brief.map(|it| FaultId(it.start)));
    armed.retain(|it| run.recipe.fault(*it).call().is_some());
    run.faults.arm(&armed);
    if wait_for_call(run, true)? {
        let count = run.faults.schedule().fired_count();
        if !armed[0].0.is_multiple_of(4) {
            run.set_pace(TICK, FAULT_GAP);
            run.poll(BRIEF_MAX, |run| {
                run.faults.schedule().fired_count() > count || !run.faults.status().any_active
            })?;
        }
        armed.retain(|it| run.faults.schedule().has_fired(*it));
    }
    pending.retain(|it| !armed.contains(&FaultId(it.start)));
    Ok(())
}

/// Injects an episode's faults one after another, until one of them finds nothing to hit.
fn inject_in_order(run: &mut Run<'_>, episode: Episode) -> Result<(), Halt> {
    let crashes = |run: &Run<'_>| run.world.hosts.iter().map(|it| it.crashes).sum::<u32>();
    let earlier_crashes = crashes(run);
    let faults = &run.recipe.faults[episode.clone()];
    let is_repeated = faults[1..].iter().any(|it| it.is_like(&faults[0]));
    for (position, id) in episode.map(FaultId).enumerate() {
        // There is no point in trying to exhaust a process that keeps being replaced.
        if position >= 3 && crashes(run) > earlier_crashes {
            break;
        }
        if let Trigger::AtMs(delay) = run.recipe.fault(id).trigger {
            wait_for_faults(run)?;
            run.poll(run.system.recovery, |run| run.world.has_settled())?;
            // A power cut can only lose what has just been written.
            run.set_pace(2 * TICK, if run.recipe.awaits_cluster { 0 } else { SECOND });
            run.poll(delay.saturating_mul(MS), |_| false)?;
            run.start_fault(id, None);
        } else {
            run.faults.arm(&[id]);
            run.set_pace(TICK, FAULT_GAP);
            run.poll(longest_wait(run), |run| {
                run.faults.schedule().has_fired(id) || !run.faults.status().any_active
            })?;
            if !run.faults.schedule().has_fired(id) {
                wait_for_call(run, position == 0 || is_repeated)?;
            }
        }
        if !run.faults.schedule().has_fired(id) {
            break;
        }
    }
    Ok(())
}

/// Returns whether an armed fault fired. A call that reacts to a fault needs no new requests.
fn wait_for_call(run: &mut Run<'_>, needs_requests: bool) -> Result<bool, Halt> {
    let count = run.faults.schedule().fired_count();
    if needs_requests {
        // The call may only come at the end of a long list.
        let full_pace = run.recipe.list_time().max(run.system.time / 8);
        run.set_pace(full_pace, WAITING_GAP);
    } else {
        run.set_pace(2 * TICK, FAULT_GAP);
    }
    let time = if needs_requests { run.time() } else { run.system.time };
    run.poll(2 * time, |run| run.faults.schedule().fired_count() > count)
}

/// Waits until no fault is active, and then starts the programs that crashed in the meantime.
fn wait_for_faults(run: &mut Run<'_>) -> Result<(), Halt> {
    run.set_pace(TICK, if run.recipe.awaits_cluster { cluster::GAP } else { FAULT_GAP });
    run.poll(longest_wait(run), |run| !run.faults.status().any_active)?;
    run.world.start_pending_within(SECOND / 4);
    Ok(())
}

/// A rolling restart never ends if an instance doesn't become ready again.
fn longest_wait(run: &Run<'_>) -> u64 {
    let durations = run.faults.schedule().active().map(|it| run.recipe.fault(it).duration());
    durations.max().unwrap_or(0) + run.system.recovery * (1 + run.faults.pending_restarts())
}

/// Whether a client request soon succeeds, and a call on each link that a fault has hit.
fn works_again(run: &mut Run<'_>, first_entry: usize) -> Result<bool, Halt> {
    let (record, system) = (&run.world.record, run.system);
    let hit = Vec::from_iter(record.entries[first_entry..].iter().filter_map(|entry| {
        let EntryKind::Fault { call, .. } = entry.kind else { return None };
        let link = call.map(|it| &record.calls[it].kind).map(|it| [it.from, it.to]);
        Some(link.unwrap_or([system.hosts[entry.host].program; 2]))
    }));
    let first_call = record.calls.len();
    run.set_pace(2 * TICK, WAITING_GAP);
    let works = |run: &Run<'_>| {
        let is_good = |it: &&Call| it.is_work() && it.has_succeeded();
        let good = || run.world.record.calls.raw[first_call..].iter().filter(is_good);
        run.world.unready_machine().is_none()
            && good().any(|it| run.system.role(it.from) == Role::Client)
            && hit.iter().all(|link| {
                good().any(|it| link.iter().all(|end| [it.kind.from, it.kind.to].contains(end)))
            })
    };
    run.poll(2 * SECOND, works)
}

/// Runs the full recovery check, and decides whether the run can continue.
fn check_recovery(
    run: &mut Run<'_>,
    scope: &mut Scope,
) -> Result<ControlFlow<Option<Failure>>, Halt> {
    let position = run.world.record.position();
    let failure = recover(run, *scope)?;
    scope.since = position;
    run.world.hosts.iter_mut().for_each(|it| it.crashes = 0);
    let is_spent = [Untested::StateLost, Untested::ShortLived]
        .into_iter()
        .any(|it| run.world.warnings.contains_key(&Warning::RecoveryUntested(it)));
    Ok(if failure.is_some() || is_spent {
        ControlFlow::Break(failure)
    } else {
        ControlFlow::Continue(())
    })
}
