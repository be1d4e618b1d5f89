//! The launcher: a process that puts itself under the supervisor, then executes the program.

use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail};
use nix::sys::personality::{self, Persona};
use nix::sys::{ptrace, signal};
use rustix::thread::{self, CapabilitySet};

use super::fs::Trust;
use super::{arch, namespaces, syscall};
use crate::stage;
use crate::wire::{DISK, Program, Setup};

/// What root can do in a Docker container, as far as it matters with a single user. These only
/// apply inside the program's own user namespace.
const CAPABILITIES: [CapabilitySet; 6] = [
    CapabilitySet::CHOWN,
    CapabilitySet::DAC_OVERRIDE,
    CapabilitySet::FOWNER,
    CapabilitySet::SETGID,
    CapabilitySet::SETUID,
    CapabilitySet::SETPCAP,
];
/// Separates a container's variables from its command.
const END_OF_VARIABLES: &str = "--";

pub(super) fn command(setup: &Setup, program: Option<&Program>) -> Command {
    let mut command = launcher(setup, Path::new(""));
    command.args(program.map_or(&setup.command, |program| &program.command));
    command.envs(own_variables(setup));
    if let Some(Program { variables, folder, .. }) = program {
        command.envs(variables.iter().cloned()).current_dir(folder);
    } else if setup.is_server {
        command.current_dir(DISK);
    } else if let Ok(directory) = std::env::current_dir() {
        // An inherited directory would be the read-only one below the machine's overlay.
        command.current_dir(directory);
    }
    command
}

/// The variables are passed as arguments, so that the launcher's own loader ignores them.
pub(super) fn container_command(
    setup: &Setup,
    root: &Path,
    program: &Program,
    words: &[impl AsRef<OsStr>],
) -> Command {
    let mut command = launcher(setup, root);
    let given = program.variables.iter().map(|(name, value)| (&**name, &**value));
    let variables = own_variables(setup).into_iter().chain(given);

    let confinement = program.container.as_ref().map(|it| &setup.roots[it.root].confinement);
    let open_files = confinement.and_then(|confinement| confinement.open_files);
    command.args(open_files.unwrap_or([u64::MAX; 2]).map(|limit| limit.to_string()));

    command.arg(&program.folder).args(variables.map(|(name, value)| format!("{name}={value}")));
    command.arg(END_OF_VARIABLES).args(words);
    command
}

fn launcher(setup: &Setup, root: &Path) -> Command {
    let mut command = stage::next(stage::LAUNCH);
    command.arg(setup.watches_files.to_string()).arg(root);
    command
}

fn own_variables<'a>(setup: &Setup) -> Vec<(&'a str, &'a str)> {
    // A second run must not find the bytecode that the first one has cached.
    let mut variables = vec![("SPLITBRAIN_DISK", DISK), ("PYTHONDONTWRITEBYTECODE", "1")];
    if setup.root_certificate.is_some() {
        variables.extend(Trust::variables());
    }
    variables
}

/// Returns only on failure.
pub(super) fn launch(args: &[OsString]) -> Result<()> {
    let [watches_files, root, args @ ..] = args else { bail!("too few arguments") };
    let is_container = !root.is_empty();
    close_inherited_descriptors()?;
    namespaces::enter_program()?;
    let mut command = if is_container { enter_container(root, args)? } else { program(args)? };
    disable_aslr()?;
    wait_for_tracer()?;
    arch::trap_cycle_counter().context("failed to intercept reads of the CPU's cycle counter")?;
    if watches_files.to_string_lossy().parse()? {
        syscall::install_watch_filter()?;
    }
    if !is_container {
        syscall::install_host_write_filter()?;
    }
    syscall::install_filter(is_container)?;
    let error = command.exec();
    Err(error).with_context(|| format!("failed to start {}", command.get_program().display()))
}

fn program(words: &[OsString]) -> Result<Command> {
    let [program, args @ ..] = words else { bail!("the machine has no command") };
    let mut command = Command::new(program);
    command.args(args);
    Ok(command)
}

fn enter_container(root: &OsStr, args: &[OsString]) -> Result<Command> {
    let end = args.iter().position(|argument| argument == END_OF_VARIABLES).unwrap_or(0);
    let ([soft, hard, directory, variables @ ..], [_, words @ ..]) = args.split_at(end) else {
        bail!("too few arguments")
    };
    let [soft, hard] = [soft, hard].map(|limit| limit.to_string_lossy().parse::<u64>());
    namespaces::limit_open_files([soft?, hard?])?;

    // As in Docker, a signal to its own process group then only reaches the container.
    rustix::process::setsid().context("setsid")?;
    rustix::process::chroot(root).context("chroot")?;
    std::fs::create_dir_all(directory)
        .and_then(|()| std::env::set_current_dir(directory))
        .with_context(|| format!("failed to enter {}", directory.display()))?;
    let mut sets = thread::capabilities(None).context("capget")?;
    sets.inheritable = CAPABILITIES.into_iter().collect();
    thread::set_capabilities(None, sets).context("capset")?;
    for capability in CAPABILITIES {
        thread::configure_capability_in_ambient_set(capability, true).context("PR_CAP_AMBIENT")?;
    }
    let mut command = program(words)?;
    command.env_clear().envs(variables.iter().filter_map(|it| it.to_str()?.split_once('=')));
    Ok(command)
}

/// Descriptors that the user's shell left open would shift the numbers of all later ones.
fn close_inherited_descriptors() -> Result<()> {
    let names = std::fs::read_dir("/proc/self/fd")?.flatten().map(|entry| entry.file_name());
    let open: Vec<i32> = names.filter_map(|name| name.to_str()?.parse().ok()).collect();
    // One of them belonged to the listing, and is already closed.
    open.into_iter().filter(|fd| *fd > 2).for_each(|fd| _ = nix::unistd::close(fd));
    Ok(())
}

pub(super) fn disable_aslr() -> Result<()> {
    // glibc assumes that this call cannot fail, so check that it took effect.
    let persona = personality::set(Persona::ADDR_NO_RANDOMIZE).and_then(|_| personality::get());
    if persona != Ok(Persona::ADDR_NO_RANDOMIZE) {
        bail!("failed to disable ASLR");
    }
    Ok(())
}

pub(super) fn wait_for_tracer() -> Result<()> {
    ptrace::traceme().context("PTRACE_TRACEME")?;
    Ok(signal::raise(signal::Signal::SIGSTOP)?)
}
