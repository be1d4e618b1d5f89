//! Runs the one-time setup, whose disks every run starts from.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Command, Container, Lifecycle, Program, Role, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::text::secrets::Secrets;
use splitbrain_stack_model::time::{MS, SECOND, duration};

use super::startup::{bring_up, start_stubs};
use super::{services, tasks};
use crate::backend::{Backend, Disks, FirstStart};
use crate::check::{cause, hidden_errors};
use crate::record::logs::LogFiles;
use crate::run::coordinator::{Environment, Run};
use crate::run::result::{Halt, Warning};
use crate::run::startup_errors::{startup_error, with_logs};

/// The timeout for one setup step.
const STEP_MAX: u64 = 600 * SECOND;
/// A run with the same seed would generate the IDs that the setup has already stored.
const SETUP_SEED: u64 = u64::from_be_bytes(*b"set up..");

#[derive(Serialize, Deserialize, Clone, Default)]
pub struct SetupResult {
    pub duration: u64,
    pub warnings: Vec<String>,
    pub logs: LogFiles,
    pub called_stubs: Vec<ProgramId>,
    /// A fingerprint of everything that it asked a server to write.
    pub writes: u64,
    /// For each host, up to the last machine.
    pub first_starts: Vec<FirstStart>,
}

impl SetupResult {
    /// Hides the secrets that have been declared since the setup ran.
    pub fn redact(&mut self, secrets: &Secrets) {
        let redact = |line: &str| {
            let mut line = line.to_owned();
            secrets.hide(&mut line);
            line + "\n"
        };
        self.logs.values_mut().for_each(|log| *log = log.lines().map(redact).collect());
        self.warnings.iter_mut().for_each(|warning| secrets.hide(warning));
    }
}

/// Runs the setup and saves the disks.
pub fn set_up(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    disks: &Disks,
) -> Result<SetupResult, Halt> {
    let recipe = Recipe::fault_free(environment.system.file.clone(), SETUP_SEED);
    let mut run = Run::new(environment, &recipe, backend);
    run.world.is_setup = true;
    run_steps(&mut run, disks).map_err(|halt| with_logs(&run.world, halt))?;
    let (duration, logs) =
        (run.world.now().next_multiple_of(SECOND), run.world.record.log_files(run.system));
    let mut warnings = Vec::from_iter(run.world.warnings.remove(&Warning::HiddenError));
    let is_lasting =
        |warning: &Warning| matches!(warning, Warning::Bypassed(_) | Warning::Lifecycle(_));
    warnings.extend(run.world.warnings.iter().filter(|it| is_lasting(it.0)).map(|it| it.1.clone()));
    warnings.iter_mut().for_each(|it| run.world.record.secrets.hide(it));
    let called_stubs = run.world.record.called_stubs(run.system);
    let writes = run.world.record.calls.iter().filter(|call| call.may_write());
    let writes = Fingerprint::of(&Vec::from_iter(writes.map(|call| (&call.text, &call.payload)))).0;
    let machines = run.system.hosts_in(Role::Machine);
    let first_starts = machines.map(|host| run.world.hosts[host].first_start).collect();
    Ok(SetupResult { duration, warnings, logs, called_stubs, writes, first_starts })
}

impl SetupResult {
    /// The services that have exited, and that no run starts.
    pub fn left_out<'a>(&self, system: &'a System) -> BTreeSet<&'a str> {
        let machines = system.hosts_in(Role::Machine).zip(&self.first_starts);
        let finished = machines.filter(|(_, first_start)| first_start.has_finished);

        let programs = finished.map(|(host, _)| system.program(host));
        programs
            .filter(|program| program.lifecycle.as_ref().is_some_and(|it| !it.starts_in_each_run))
            .map(|program| program.name.as_str())
            .collect()
    }
}

fn run_steps(run: &mut Run<'_>, disks: &Disks) -> Result<(), Halt> {
    let system = run.system;
    let mut begun = BTreeSet::new();
    system.programs.keys().try_for_each(|program| run_step(run, program, &mut begun))?;
    // Otherwise, every run would repeat what an entrypoint does on its first start.
    let is_container =
        |program: &Program| program.role == Role::Machine && program.container.is_some();
    let containers = system.programs.keys().filter(|id| is_container(&system.programs[*id]));
    let containers = Vec::from_iter(containers);
    if !containers.is_empty() {
        bring_up(run, &containers)?;
        services::await_tasks(run, &containers)?;
    }
    // Replicas get the last changes.
    run.advance(100 * MS)?;
    run.world.begin_shutdown();
    for program in system.programs.iter().rev() {
        for &host in &program.hosts {
            if run.world.hosts[host].is_running {
                run.world.terminate(host);
                run.wait_for_exit(host, STEP_MAX)?;
            }
        }
    }
    for host in system.hosts_in(Role::Machine).filter(|it| run.world.hosts[*it].boots > 0) {
        let failed = |why| {
            Halt::error(format!(
                "failed to save the data directory of {}: {why}",
                system.name(host)
            ))
        };
        run.world.backend.save(host, &disks.saved(host)).map_err(failed)?;
    }
    run.world.backend.save_storage().map_err(Halt::because)
}

/// Runs a step or a machine's own setup command, unless it has already begun.
fn run_step(run: &mut Run<'_>, id: ProgramId, begun: &mut BTreeSet<ProgramId>) -> Result<(), Halt> {
    let (system, program) = (run.system, &run.system.programs[id]);
    let is_step = program.role == Role::Setup;
    let command = program.setup.as_ref().or(is_step.then_some(&program.command));
    let Some(command) = command.filter(|_| begun.insert(id)) else { return Ok(()) };

    // A preset that the step may not even use has to wait for its own tasks.
    let mut needs = if is_step { presets_for(system, id) } else { Vec::new() };
    if system.named_by(program).is_empty() {
        needs.retain(|preset| tasks::unstarted_before(&run.world, *preset).is_empty());
    }
    needs.extend(&program.needs);
    needs.retain(|need| !program.dependents.contains(&system.programs[*need].name));

    for &need in &needs {
        for task in tasks::unstarted_before(&run.world, need) {
            run_step(run, task, begun)?;
        }
    }

    if program.lifecycle.is_some() {
        start_stubs(run);
        services::prepare(run, program, &needs)?;
    } else {
        bring_up(run, &needs)?;
        services::await_tasks(run, &needs)?;
    }

    take_over_volumes(run, program)?;
    program.hosts.iter().copied().try_for_each(|host| complete(run, host, command))
}

/// Stops the machines whose anonymous volumes a step gets, so that the two can exchange files.
fn take_over_volumes(run: &mut Run<'_>, step: &Program) -> Result<(), Halt> {
    let system = run.system;
    let volumes =
        |program| set_of(Program::containers(program).flat_map(Container::writable_volumes));
    for host in system.hosts_in(Role::Machine) {
        if run.world.hosts[host].is_running
            && !volumes(system.program(host)).is_disjoint(&volumes(step))
        {
            run.world.terminate(host);
            run.wait_for_exit(host, STEP_MAX)?;
            run.world.backend.share_files(host).map_err(Halt::because)?;
            run.world.reset_disk(host);
        }
    }
    Ok(())
}

/// The presets that a step refers to, their replicas, and any published ones. A step that refers
/// to none gets them all.
fn presets_for(system: &System, step: ProgramId) -> Vec<ProgramId> {
    let targets = system.named_by(&system.programs[step]).into_iter();
    let named = Vec::from_iter(targets.map(|it| system.program_of(it.0)));
    let is_wanted = |at: ProgramId| {
        named.is_empty()
            || system.programs[at].publish.is_some()
            || named.iter().any(|it| *it == at || system.programs[at].needs.contains(it))
    };
    system
        .programs
        .keys()
        .filter(|at| system.programs[*at].preset.is_some() && is_wanted(*at))
        .collect()
}

/// Runs a command that must succeed.
fn complete(run: &mut Run<'_>, host: HostId, command: &Command) -> Result<(), Halt> {
    if run.world.initialize_disk(host, command) {
        return Ok(());
    }

    let task = run.world.lifecycle(host).filter(|_| run.system.role(host) == Role::Setup);
    if let Some(lifecycle) = task {
        tasks::run_task(run, host, lifecycle, command, STEP_MAX)?;
    } else {
        run.world.boot(host, Some(command));
        run.wait_for_exit(host, STEP_MAX)?;
    }

    match run.world.hosts[host].exit.clone() {
        Some(exit) if exit.is_success => {
            check_hidden_errors(run, host)?;
            let shared = run.world.backend.share_files(host);
            shared
                .and_then(|()| run.world.backend.share_bytecode())
                .map_err(|error| Halt::error(error.to_string()))
        }
        Some(exit) if task.is_some_and(Lifecycle::is_optional) => {
            run.world.go_on_without(host, &exit.to_string());
            Ok(())
        }
        Some(exit) => Err(startup_error(&run.world, host, &format!("{exit} during setup"))),
        None => Err(startup_error(
            &run.world,
            host,
            &format!("did not finish within {}", duration(STEP_MAX)),
        )),
    }
}

fn check_hidden_errors(run: &mut Run<'_>, host: HostId) -> Result<(), Halt> {
    let calls = Vec::from_iter(run.world.calls_of(host));
    let found = hidden_errors::find(&calls);
    let [fatal, doubtful] =
        [found.fatal, found.doubtful].map(|it| Some(cause::describe(run.system, it?)));
    if let Some(error) = fatal {
        let hint = match found.fatal.and_then(|it| it.protocol).map(|it| it.name) {
            Some("postgres") => " To make psql stop at errors, add -v ON_ERROR_STOP=1.",
            _ => "",
        };
        return Err(Halt::error(format!(
            "{} exited with status 0, but the server reported an error:\n    {error}\n  Fix or remove that statement.{hint}",
            run.system.name(host)
        )));
    }
    if let Some(error) = doubtful {
        run.world.warn(Warning::HiddenError, format!("setup ignored an error: {error}"));
    }
    Ok(())
}
