//! The phases of a run, one after another.

mod episodes;
mod final_checks;
mod probe;
mod recovery;
mod rollout;
pub(super) mod setup;
mod short_run;
mod startup;
mod warm_up;
mod workload;

use recovery::Scope;

use super::coordinator::{Environment, Phase, Run};
use super::result::{Halt, RunResult};
use super::startup_errors::with_logs;
use super::world::World;
use crate::backend::Backend;
use crate::behavior::Behavior;
use crate::config::Role;
use crate::fault::{Probe, Recipe};
use crate::snapshot::Snapshot;

pub(crate) fn run(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    recipe: &Recipe,
) -> Result<RunResult, Halt> {
    let mut run = Run::new(environment, recipe, Behavior::of(recipe.version), backend);
    let mut snapshots = Vec::new();
    let mut failure = match run_phases(&mut run, &mut snapshots) {
        Ok(()) => None,
        Err(Halt::Failed(failure)) if run.checks.is_muted(failure.check, failure.id()) => None,
        Err(Halt::Failed(failure)) => Some(*failure),
        Err(other) => return Err(with_logs(&run.world, other)),
    };
    failure.iter_mut().for_each(|it| run.failovers.explain(&run.world, it));
    let World { system, hosts, mut record, mut warnings, .. } = run.world;
    let has_exited = |host| !system.program(host).repeats && hosts[host].exit.is_some();
    record.seal(system);
    warnings.values_mut().for_each(|text| record.secrets.hide(text));
    let schedule = run.faults.schedule();
    Ok(RunResult {
        recipe: schedule.pinned_recipe(),
        record,
        snapshots,
        failure,
        fired: schedule.fired().collect(),
        targetable: schedule.counted_calls(),
        clients_exited: system.hosts_in(Role::Client).all(has_exited),
        warnings,
    })
}

fn run_phases(run: &mut Run<'_>, snapshots: &mut Vec<Snapshot>) -> Result<(), Halt> {
    let machines = run.system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine);
    startup::bring_up(run, &Vec::from_iter(machines.map(|it| it.0)))?;
    if run.recipe.probe == Probe::Learn {
        snapshots.push(probe::take_snapshot(run));
    }
    run.phase = Phase::Faults;
    workload::start_clients(run)?;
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
    run.phase = Phase::Recovery;
    workload::stop_clients(run)?;
    run.advance(run.system.settle)?;
    recovery::warn_about_silent_workers(run, scope.healed);
    run.world.record.seal(run.system);
    match (probe::check_or_probe(run, snapshots), unrecovered) {
        (Ok(()), Some(failure)) => Err(failure.into()),
        (Err(Halt::Failed(mut failure)), Some(unrecovered)) => {
            failure
                .notes
                .splice(0..0, [unrecovered.finding.sentence].into_iter().chain(unrecovered.notes));
            failure.follows_outage = true;
            Err(Halt::Failed(failure))
        }
        (result, _) => result,
    }
}
