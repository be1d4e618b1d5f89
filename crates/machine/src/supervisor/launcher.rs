//! The launcher: a process that puts itself under the supervisor, then executes the program.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::{Context, Result, bail};
use nix::sys::personality::{self, Persona};
use nix::sys::{ptrace, signal};

use super::fs::Trust;
use super::{arch, namespaces, syscall};
use crate::behavior::Behavior;
use crate::stage;
use crate::wire::{DISK, Program, Setup};

pub(super) fn command(setup: &Setup, program: Option<&Program>) -> Command {
    let mut command = stage::next(stage::LAUNCH);
    command.args([setup.revision.to_string(), setup.watches_files.to_string()]);
    command.args(program.map_or(&setup.command, |program| &program.command));
    command.env("SPLITBRAIN_DISK", DISK);
    // Otherwise a second run would find the bytecode that the first one cached.
    command.env("PYTHONDONTWRITEBYTECODE", "1");
    if setup.root_certificate.is_some() {
        command.envs(Trust::variables());
    }
    if let Some(Program { variables, folder, .. }) = program {
        command.envs(variables.iter().cloned()).current_dir(folder);
    } else if setup.is_server {
        command.current_dir(DISK);
    }
    command
}

/// Returns only on failure.
pub(super) fn launch(args: &[OsString]) -> Result<()> {
    let [revision, watches_files, program, args @ ..] = args else {
        bail!("the machine has no command")
    };
    close_inherited_descriptors()?;
    namespaces::enter_program()?;
    disable_aslr()?;
    wait_for_tracer()?;
    arch::trap_cycle_counter().context("failed to intercept reads of the CPU's cycle counter")?;
    if watches_files.to_string_lossy().parse()? {
        syscall::install_watch_filter()?;
    }
    syscall::install_filter(Behavior::of(revision.to_string_lossy().parse()?))?;
    let error = Command::new(program).args(args).exec();
    Err(error).with_context(|| format!("failed to start {}", program.display()))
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
