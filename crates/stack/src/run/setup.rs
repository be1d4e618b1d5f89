//! Starts machines in dependency order, and runs the one-time setup.

use super::hosts::key;
use super::launch::Launcher;
use super::result::{Halt, Warning};
use super::state::{Environment, Run};
use crate::backend::{Backend, Disks};
use crate::behavior::Behavior;
use crate::check::{cause, hidden_errors};
use crate::config::{Command, Role, System};
use crate::fault::Recipe;
use crate::ids::{HostId, ProgramId};
use crate::logs::LogFiles;
use crate::time::{MS, SECOND, duration};

/// The timeout for one setup step.
const STEP_MAX: u64 = 600 * SECOND;

#[derive(Default)]
pub(crate) struct SetupResult {
    pub(crate) duration: u64,
    pub(crate) warnings: Vec<String>,
    pub(crate) logs: LogFiles,
}

/// Runs the setup and saves the disks.
pub(crate) fn set_up(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    disks: &Disks,
) -> Result<SetupResult, Halt> {
    let recipe = Recipe::fault_free(environment.system.file.clone(), 0);
    let behavior = Behavior::of(environment.system.replayed_version.unwrap_or(recipe.version));
    let mut run = Run::new(environment, &recipe, behavior.during_setup(), backend);
    run_steps(&mut run, disks).map_err(|halt| run.with_logs(halt))?;
    let (duration, logs) = (run.now().next_multiple_of(SECOND), run.record.log_files(run.system));
    let mut warnings = Vec::from_iter(run.warnings.remove(&Warning::HiddenError));
    let bypassed = run.warnings.iter().filter(|it| matches!(it.0, Warning::Bypassed(_)));
    warnings.extend(bypassed.map(|it| it.1.clone()));
    warnings.iter_mut().for_each(|it| run.record.secrets.hide(it));
    run.warm_up()?;
    Ok(SetupResult { duration, warnings, logs })
}

fn run_steps(run: &mut Run<'_>, disks: &Disks) -> Result<(), Halt> {
    let system = run.system;
    for (at, program) in system.programs.iter_enumerated() {
        let is_step = program.role == Role::Setup;
        let Some(command) = program.setup.as_ref().or(is_step.then_some(&program.command)) else {
            continue;
        };
        let presets = if is_step { presets_for(system, at) } else { Vec::new() };
        run.bring_up(&[presets, program.needs.clone()].concat())?;
        program.hosts.iter().copied().try_for_each(|host| run.complete(host, command))?;
    }
    // Replicas get the last changes.
    run.advance(100 * MS)?;
    for program in system.programs.iter().rev() {
        let running =
            Vec::from_iter(program.hosts.iter().copied().filter(|it| run.hosts[*it].is_running));
        for host in running {
            run.terminate(host);
            run.until(STEP_MAX, |run| !run.hosts[host].is_running)?;
        }
    }
    for host in system.hosts_in(Role::Machine).filter(|it| run.hosts[*it].boots > 0) {
        let failed = |why| {
            Halt::error(format!(
                "failed to save the data directory of {}: {why}",
                system.name(host)
            ))
        };
        run.backend.save(host, &disks.saved(host)).map_err(failed)?;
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

impl Run<'_> {
    /// Starts these machines, each after those that it needs, and waits until they are ready.
    pub(super) fn bring_up(&mut self, programs: &[ProgramId]) -> Result<(), Halt> {
        self.start_stubs();
        let all = &self.system.programs;
        for program in programs.iter().map(|it| &all[*it]) {
            if !self.hosts[program.hosts[0]].is_running {
                self.bring_up(&program.needs)?;
                program.hosts.iter().copied().for_each(|host| self.start(host));
            }
        }
        let late = |run: &Self| {
            programs
                .iter()
                .flat_map(|it| all[*it].hosts.iter().copied())
                .find(|it| !run.hosts[*it].is_ready)
        };
        self.until(self.system.recovery, |run| late(run).is_none())?;
        late(self).map_or(Ok(()), |host| Err(self.startup_error(host, &self.not_ready(host))))
    }

    /// Programs find a stub by its hostname, so any of them may need it.
    pub(super) fn start_stubs(&mut self) {
        for (stub, _) in self.system.stubs() {
            if !self.hosts[stub].is_running {
                self.start(stub);
            }
        }
    }

    pub(super) fn not_ready(&self, host: HostId) -> String {
        let program = self.system.program(host);
        let other = self.backend.other_port(host).filter(|_| self.hosts[host].boots == 1);
        let reason = match (&program.ready_log, &program.ready_run, other, program.port) {
            _ if !self.hosts[host].is_running => "it keeps exiting".into(),
            (Some(text), ..) => format!("it has not printed {text:?}"),
            (_, Some(_), ..) => "its `ready` command keeps failing".into(),
            (.., Some(other), _) => format!(
                "it is listening on port {other} instead of {}. Set `port = {other}` for {}",
                program.default_port(),
                program.name
            ),
            (.., Some(port)) => format!("it is not listening on port {port}"),
            _ => format!(
                "it is not listening on $PORT. If it uses another port, set `port` for {}",
                program.name
            ),
        };
        format!("is not ready after {}: {reason}", duration(self.system.recovery))
    }

    fn check_hidden_errors(&mut self, host: HostId) -> Result<(), Halt> {
        let found = hidden_errors::find(&Vec::from_iter(self.calls_of(host)));
        let [fatal, doubtful] =
            [found.fatal, found.doubtful].map(|it| Some(cause::describe(self.system, it?)));
        if let Some(error) = fatal {
            return Err(Halt::error(format!(
                "{} exited with status 0, but the server reported an error:\n    {error}\n  Fix or remove that statement. To make psql stop at errors, add -v ON_ERROR_STOP=1.",
                self.system.name(host)
            )));
        }
        if let Some(error) = doubtful {
            self.warn(Warning::HiddenError, format!("setup ignored an error: {error}"));
        }
        Ok(())
    }

    /// Only a preset that refers to no other machine is cached, because all its inputs are known.
    fn initialize_disk(&mut self, host: HostId, command: &Command) -> bool {
        let (system, installed) = (self.system, self.environment.installed);
        let program = system.program(host);
        let preset = program.preset.filter(|_| system.named_by(program).is_empty());
        let Some(server) = preset.and_then(|it| installed.server(it)) else { return false };
        let key = key(self.recipe.seed, host);
        let launcher = Launcher { system, installed, backend: self.backend, host, key };
        let launch = launcher.launch(command, 0);
        self.backend.initialize_disk(host, server.as_ref(), launch)
    }

    /// Runs a command that must succeed.
    fn complete(&mut self, host: HostId, command: &Command) -> Result<(), Halt> {
        if self.initialize_disk(host, command) {
            return Ok(());
        }
        self.boot(host, Some(command));
        self.until(STEP_MAX, |run| !run.hosts[host].is_running)?;
        match self.hosts[host].exit.clone() {
            Some((true, _)) => {
                self.check_hidden_errors(host)?;
                let shared = self.backend.share_files(host);
                shared
                    .and_then(|()| self.backend.share_bytecode())
                    .map_err(|error| Halt::error(error.to_string()))
            }
            Some((false, how)) => {
                Err(self.startup_error(host, &format!("exited with {how} during setup")))
            }
            None => {
                Err(self
                    .startup_error(host, &format!("did not finish within {}", duration(STEP_MAX))))
            }
        }
    }
}
