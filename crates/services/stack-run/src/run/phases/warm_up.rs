//! Starts the Python programs once at the end of setup, so that runs find their modules compiled.
//!
//! The disks have been saved by then, so only the bytecode is kept. Failures are ignored, because
//! the first run will report them.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use splitbrain_stack_model::config::{Command, Installed, Program, Role, System};
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::MS;

use super::startup::{bring_up, start_stubs};
use crate::backend::Backend;
use crate::run::coordinator::{Environment, Run};
use crate::run::result::Halt;

/// Long enough for a few requests. Many frameworks import their handlers on the first one.
const DURATION: u64 = 300 * MS;
const LAUNCHERS: [&str; 5] = ["hatch", "pdm", "pipenv", "poetry", "uv"];
/// Enough for a shell script that starts `gunicorn`, which is itself a script.
const SCRIPT_DEPTH: u32 = 2;
const SCRIPT_BYTES: u64 = 4096;

/// Runs on new machines, which start from the saved disks.
pub(crate) fn warm_up(environment: Environment<'_>, backend: &mut dyn Backend) -> Result<(), Halt> {
    let recipe = Recipe::fault_free(environment.system.file.clone(), 0);
    let run = &mut Run::new(environment, &recipe, backend);

    start_stubs(run);
    let all = &run.system.programs;
    let programs = programs_to_warm_up(run.system, run.environment.installed).into_iter();
    let (machines, others): (Vec<_>, _) = programs.partition(|it| all[*it].role == Role::Machine);
    ignore_failure(start_one_of_each(run, &machines))?;
    others.iter().for_each(|it| run.world.start(all[*it].hosts[0]));
    let end = run.world.now() + DURATION;
    while run.world.now() < end {
        ignore_failure(run.advance(end - run.world.now()))?;
    }
    run.world.backend.share_bytecode().map_err(|error| Halt::error(error.to_string()))
}

/// A Python service needs all machines and clients in order to handle its first requests.
pub(crate) fn programs_to_warm_up(system: &System, installed: &Installed) -> Vec<ProgramId> {
    let (all, is_python) = (&system.programs, |it| runs_python(system, installed, it));
    let has_service = all.iter().any(|it| it.role == Role::Machine && is_python(it));
    let is_needed = |id: &ProgramId| match all[*id].role {
        Role::Machine => has_service,
        Role::Client => has_service || is_python(&all[*id]),
        Role::Check => is_python(&all[*id]),
        Role::Setup | Role::Deploy => false,
    };
    all.keys().filter(is_needed).collect()
}

/// Further instances would compile the same modules. A preset may need them for a quorum.
fn start_one_of_each(run: &mut Run<'_>, programs: &[ProgramId]) -> Result<(), Halt> {
    let system = run.system;
    for &id in programs {
        let (program, host) = (&system.programs[id], system.programs[id].hosts[0]);
        if program.preset.is_some() {
            bring_up(run, &[id])?;
        } else if !run.world.hosts[host].is_running && run.world.hosts[host].down.is_none() {
            start_one_of_each(run, &program.needs)?;
            run.world.start(host);
            run.until(system.recovery, |run| run.world.hosts[host].is_available())?;
        }
    }
    Ok(())
}

/// A guess. A wrong one only costs time.
fn runs_python(system: &System, installed: &Installed, program: &Program) -> bool {
    if let Some(container) = program.container.as_ref().filter(|_| program.preset.is_none()) {
        return container.has_program("python3") || container.has_program("python");
    }
    let Command::Shell(line) = &program.command else { return false };
    let mut directories = vec![system.directory.clone()];
    directories.extend(program.context.directory.iter().chain(&program.context.path).cloned());
    directories.extend(std::env::split_paths(&installed.path));
    mentions_python(&line.fill(&|_| String::new()), &directories, SCRIPT_DEPTH)
}

fn ignore_failure(result: Result<(), Halt>) -> Result<(), Halt> {
    if matches!(result, Err(Halt::Cancelled)) { result } else { Ok(()) }
}

/// Whether a command names Python, either itself or in a script from one of these directories.
fn mentions_python(command: &str, directories: &[PathBuf], depth: u32) -> bool {
    let words = command.split(|it: char| it.is_whitespace() || ";&|()'\"".contains(it));
    words.filter(|word| !word.is_empty()).any(|word| {
        let name = word.rsplit('/').next().unwrap_or(word);
        let script =
            || read_script(&directories.iter().map(|it| it.join(word)).find(|it| it.is_file())?);
        name.starts_with("python")
            || LAUNCHERS.contains(&name)
            || depth > 0 && script().is_some_and(|it| mentions_python(&it, directories, depth - 1))
    })
}

fn read_script(path: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(SCRIPT_BYTES).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(bytes.strip_prefix(b"#!")?).into())
}
