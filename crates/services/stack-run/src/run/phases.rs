//! The phases of a run, one after another.

mod client_trials;
mod cluster;
mod episodes;
mod final_checks;
pub(super) mod interactive;
mod lists;
pub(super) mod live;
pub(super) mod pause;
mod probe;
mod races;
mod recovery;
pub(super) mod replay;
mod rollout;
mod services;
pub(super) mod setup;
mod short_run;
mod startup;
mod tasks;
mod waiting;
pub(super) mod warm_up;
mod workload;

use recovery::Scope;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::recipe::fault::{Probe, Recipe};

use super::components::supervisor;
use super::coordinator::{Environment, Experiment, Phase, Run};
use super::result::{Halt, RunResult};
use super::startup_errors::with_logs;
use super::world::World;
use crate::backend::Backend;
use crate::check::{CHECK, Failure, baseline};
use crate::races::trial::Trials;
use crate::record::snapshot::Snapshot;

pub fn run(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    recipe: &Recipe,
) -> Result<RunResult, Halt> {
    let mut run = new_run(environment, backend, recipe);
    let (mut snapshots, mut trials) = (Vec::new(), Trials::default());
    let outcome = if recipe.races.has_trials() {
        races::run_trials(&mut run).map(|result| {
            trials = result;
            if recipe.probe == Probe::Learn {
                probe::final_snapshot(&mut run, &mut snapshots);
            }
        })
    } else {
        run_phases(&mut run, &mut snapshots)
    };
    let is_complete = outcome.is_ok()
        && recipe.deploy().is_none()
        && run.clients.suspicions.is_empty()
        && run.clients.failing(&run.world).is_empty();
    conclude(&mut run, outcome).map_err(|halt| with_logs(&run.world, halt))?;
    if run.checks.is_muted(None, CHECK) {
        run.clients.suspicions.clear();
    }
    run.checks.failures.iter_mut().for_each(|it| run.failovers.explain(&run.world, it));
    for failure in &mut run.checks.failures {
        supervisor::explain(&run.world, failure, run.faults.status());
    }
    run.world.attach_row_changes();
    let mut failures = run.checks.failures.into_iter();
    let World { system, hosts, origins, mut record, mut warnings, .. } = run.world;
    let has_exited = |host| !system.program(host).repeats && hosts[host].exit.is_some();
    record.seal(system);
    origins.correct_parents(&mut record);
    record.secrets.extend(&system.secrets);
    warnings.values_mut().for_each(|text| record.secrets.hide(text));
    let schedule = run.faults.schedule();
    Ok(RunResult {
        recipe: schedule.pinned_recipe(),
        record,
        snapshots,
        trials,
        failure: failures.next(),
        other_failures: failures.collect(),
        is_complete,
        decided_checks: run.checks.decided,
        passed_clients: run.clients.passed,
        suspicions: run.clients.suspicions,
        kept_failing: run.clients.kept_failing,
        fired: schedule.fired().collect(),
        targetable: schedule.counted_calls(),
        clients_exited: system.hosts_in(Role::Client).all(has_exited),
        warnings,
    })
}

fn new_run<'a>(
    environment: Environment<'a>,
    backend: &'a mut dyn Backend,
    recipe: &'a Recipe,
) -> Run<'a> {
    let mut run = Run::new(environment, recipe, backend);
    if recipe.observers.rows {
        run.world.observe_commits();
    }
    run
}

fn run_phases(run: &mut Run<'_>, snapshots: &mut Vec<Snapshot>) -> Result<(), Halt> {
    startup::bring_up_all(run)?;
    final_checks::read_initial_rows(run)?;
    let initial_rows = probe::initial_rows(run);
    if matches!(run.recipe.probe, Probe::Learn | Probe::LearnLate) {
        snapshots.push(probe::take_snapshot(run));
    }
    run.phase = Phase::Faults;
    workload::start_clients(run)?;
    match run.environment.mode.experiment {
        Experiment::Mirror { host, attempts, duration } => {
            return client_trials::mirror(run, host, attempts, duration);
        }
        Experiment::Restart(host) => return client_trials::restart_without_faults(run, host),
        Experiment::Failover => return cluster::measure_failover(run),
        Experiment::Wait { .. } | Experiment::Confirm(_) | Experiment::None => {}
    }
    let mut scope = Scope::default();
    let unrecovered = if run.recipe.is_long() {
        episodes::run_episodes(run, &mut scope)?
    } else {
        short_run::inject_faults(run)?;
        scope.healed = run.world.now();
        recovery::recover(run, scope)?
    };
    run.set_pace(0, 0);
    if unrecovered.is_none() && run.faults.status().any_fired {
        workload::finish_repetitions(run)?;
    }
    rollout::reassess(run)?;
    run.phase = Phase::Recovery;
    workload::stop_clients(run)?;
    if run.recipe.observers.source
        && run.recipe.faults.is_empty()
        && baseline::validate(run.system, &run.world.record).hangs
    {
        run.world.record_waiting();
    }
    run.advance(run.system.settle)?;
    services::await_known_failures(run)?;
    recovery::ensure_none_stays_down(run)?;
    recovery::warn_about_silent_workers(run, scope.healed);
    run.world.record.seal(run.system);
    match &run.recipe.probe {
        Probe::Nothing | Probe::Snapshot => return check(run, unrecovered, snapshots),
        Probe::Query(database, sql) => probe::expect_no_rows(run, *database, sql)?,
        Probe::Learn => probe::final_snapshot(run, snapshots),
        Probe::LearnLate => probe::late_snapshot(run, snapshots)?,
        Probe::FollowedBy(database, sql, expected) => {
            probe::expect_side_effects(run, *database, sql, expected, initial_rows.as_deref())
                .inspect_err(|_| probe::final_snapshot(run, snapshots))?;
        }
    }
    unrecovered.map_or(Ok(()), |it| Err(it.into()))
}

/// Runs the user's checks, followed by whatever would have disturbed them.
fn check(
    run: &mut Run<'_>,
    unrecovered: Option<Failure>,
    snapshots: &mut Vec<Snapshot>,
) -> Result<(), Halt> {
    match final_checks::check_all(run, false) {
        // If the clients got nowhere either, the check is not to blame.
        Err(Halt::Error(..))
            if run.recipe.faults.is_empty()
                && baseline::validate(run.system, &run.world.record).may_be_starting =>
        {
            return Ok(());
        }
        result => result?,
    }
    if let Some(unrecovered) = unrecovered {
        if let Some(first) = run.checks.failures.first_mut() {
            let notes = [&unrecovered.finding.sentence].into_iter().chain(&unrecovered.notes);
            first.notes.splice(0..0, notes.cloned());
            first.follows_outage = true;
        }
        run.checks.report(unrecovered);
    } else if run.checks.failures.is_empty() {
        rollout::watch_for_crashes(run)?;
        if run.environment.mode.is_quick || run.recipe.stops_clients || run.recipe.ends_with_clients
        {
            return Ok(());
        }
        if !run.clients.failing(&run.world).is_empty() && !run.checks.is_muted(None, CHECK) {
            client_trials::retest(run)?;
        } else if run.recipe.probe == Probe::Snapshot {
            probe::final_snapshot(run, snapshots);
        }
    }
    Ok(())
}

/// Deals with whatever ended the phases early. Returns an error if the run has no result.
fn conclude(run: &mut Run<'_>, outcome: Result<(), Halt>) -> Result<(), Halt> {
    let rest = match (outcome, run.environment.mode.experiment) {
        (Err(Halt::Cancelled), Experiment::Wait { host, .. }) if run.pacer.is_holding() => {
            client_trials::release_later(run, host)
        }
        // A known finding must not keep the checks from running.
        (Err(Halt::Failed(failure)), Experiment::None)
            if run.checks.is_muted(failure.check, failure.id()) =>
        {
            run.world.record.seal(run.system);
            run.phase = Phase::Recovery;
            run.set_pace(0, 0);
            workload::kill_clients(run);
            run.until(final_checks::WITHIN_SIMULATED, |run| !run.faults.status().any_active)
                .and_then(|_| run.advance(run.system.settle))
                .and_then(|()| final_checks::check_all(run, true))
        }
        (outcome, _) => outcome,
    };
    match rest {
        Err(Halt::Failed(failure)) => _ = run.checks.report(*failure),
        // A broken check must not hide what an earlier one has found.
        Err(Halt::Error(..)) if !run.checks.failures.is_empty() => {}
        other => other?,
    }
    Ok(())
}
