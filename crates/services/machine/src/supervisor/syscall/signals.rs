//! Sending signals and waiting for them. The real kernel queues and delivers them.

use nix::libc;
use rustix::io::Errno;

use super::blocking::{Pending, has_timed_out, pending_signals, timeout_arg};
use super::handler::{Outcome, Result};
use crate::supervisor::abi::int;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{Call, JobChange, procfs};

/// The arguments that precede the signal number.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Addressing {
    /// A process, thread or process group.
    Id,
    /// A process and one of its threads.
    Thread,
    PidFd,
}

pub(super) fn send(kernel: &mut Kernel, call: &Call, addressing: Addressing) -> Result {
    let (mut args, signal) = (call.args, if addressing == Addressing::Thread { 2 } else { 1 });
    let change = match int(args[signal]) {
        libc::SIGCONT => Some(JobChange::Continued),
        libc::SIGSTOP => {
            // The real SIGSTOP belongs to the watchdog. Signal 0 only validates the target.
            args[signal] = 0;
            Some(JobChange::Stopped(libc::SIGSTOP))
        }
        _ => None,
    };
    let result = kernel.threads.execute_instead(call, call.number, args)?;
    let has_one_target = addressing != Addressing::PidFd && int(args[0]) > 0;
    if has_one_target && int(args[signal]) != libc::SIGKILL {
        kernel.threads.after_signal_to(int(args[0]));
    } else {
        kernel.threads.after_signal()?;
    }
    let Some(change) = change.filter(|_| result == 0) else { return Ok(Outcome::Continue) };
    let selector = match addressing {
        Addressing::PidFd => procfs::pidfd_target(call.tid, int(args[0])).ok_or(Errno::SRCH)?,
        Addressing::Id | Addressing::Thread => int(args[0]),
    };
    for pid in kernel.threads.select(call.pid, selector) {
        kernel.threads.change_job(pid, change)?;
    }
    Ok(Outcome::Continue)
}

pub(super) fn suspend(kernel: &mut Kernel, call: &Call, mask: u64) -> Result {
    match pending_signals(kernel, call, mask)? {
        Pending::Interrupting => Ok(Outcome::Continue),
        _ => Ok(Outcome::Block),
    }
}

pub(super) fn sigtimedwait(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [set, _, timeout, ..] = call.args;
    let timed_out = has_timed_out(kernel, call, timeout_arg(call, timeout)?);
    match pending_signals(kernel, call, 0)? {
        Pending::Masked(masked) if masked & call.memory.load::<u64>(set)? != 0 => {
            Ok(Outcome::Continue)
        }
        Pending::Interrupting => Ok(Outcome::Continue),
        _ if timed_out => Err(Errno::AGAIN.into()),
        _ => Ok(Outcome::Block),
    }
}
