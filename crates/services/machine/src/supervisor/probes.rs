//! The preflight probes. They go through the same three stages as a machine, and call the same
//! functions.

use std::io::{self, Write};

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::Signal;

use super::fs::{Overlays, protect_host};
use super::net::Network;
use super::tracee::ptrace::{self, Event, PidFd};
use super::tracee::{Memory, Tid};
use super::{arch, launcher, namespaces, syscall};
use crate::preflight::Feature;
use crate::stage;
use crate::wire::Setup;

const REAL_COUNTER: &str = "warning: programs that read the CPU's timer directly may not replay exactly\n  On ARM, splitbrain needs Linux 6.12 or later to simulate that timer.";

/// Tells the preflight check which feature to blame if the next steps fail.
fn announce(feature: Feature) -> io::Result<()> {
    writeln!(io::stdout(), "{}", feature.name())
}

pub(super) fn unshare() -> Result<()> {
    namespaces::die_with_parent()?;
    announce(Feature::Namespaces)?;
    namespaces::enter_machine()?;
    announce(Feature::Processes)?;
    let status = stage::next(stage::PROBE_SUPERVISE).status()?;
    ensure!(status.success(), "{status}");
    Ok(())
}

pub(super) fn supervise() -> Result<()> {
    let setup = Setup { names: vec!["preflight".into()], ..Setup::default() };
    namespaces::become_init()?;
    namespaces::set_limits()?;
    announce(Feature::MountProc)?;
    namespaces::mount_proc()?;
    announce(Feature::Mounts)?;
    let host = protect_host()?;
    namespaces::mount_filesystems(&setup)?;
    announce(Feature::Overlays)?;
    Overlays::new(host)?;
    announce(Feature::Hostname)?;
    namespaces::set_hostname(&setup)?;
    announce(Feature::Sockets)?;
    Network::new(&setup)?;
    announce(Feature::Processes)?;
    trace(stage::next(stage::PROBE_LAUNCH).spawn()?.id().cast_signed())
}

pub(super) fn launch() -> Result<()> {
    announce(Feature::Namespaces)?;
    namespaces::enter_program()?;
    announce(Feature::Personality)?;
    launcher::disable_aslr()?;
    announce(Feature::Ptrace)?;
    launcher::wait_for_tracer()?;
    announce(Feature::CycleCounter)?;
    if !arch::trap_cycle_counter()? {
        writeln!(io::stderr(), "{REAL_COUNTER}")?;
    }
    announce(Feature::Seccomp)?;
    syscall::install_filter(false)?;
    std::thread::yield_now(); // any call that the filter intercepts
    Ok(())
}

fn trace(pid: Tid) -> Result<()> {
    expect(Event::Signal(Signal::SIGSTOP as i32))?;
    ptrace::set_options(pid)?;
    let registers = ptrace::registers(pid)?.context("the child process is not traced")?;
    ptrace::set_registers(pid, &registers)?;
    announce(Feature::Memory)?;
    Memory(pid).update(registers.stack_pointer(), |_: &mut u64| {})?;
    announce(Feature::Pidfd)?;
    PidFd::of_process(pid)?.duplicate(0)?.context("failed to copy a file descriptor")?;
    announce(Feature::Ptrace)?;
    ptrace::resume(pid, None)?;
    expect(Event::Seccomp)?;
    announce(Feature::Ptrace)?;
    ptrace::resume_to_syscall(pid, None)?;
    expect(Event::Syscall)?;
    ptrace::single_step(pid)?;
    expect(Event::Signal(Signal::SIGTRAP as i32))?;
    announce(Feature::Processes)?;
    Ok(ptrace::kill(pid, Signal::SIGKILL)?)
}

fn expect(expected: Event) -> Result<()> {
    match ptrace::wait()?.context("the child process exited unexpectedly")? {
        (_, event) if event == expected => Ok(()),
        (_, Event::Exited(status)) => bail!("{status}"),
        (_, event) => bail!("expected the ptrace event {expected:?}, but got {event:?}"),
    }
}
