//! Exiting, yielding, and waiting for children.

use nix::libc;

use super::blocking::{is_interrupted, poll_has_timed_out, rewind_and_block};
use super::handler::{Outcome, Result};
use crate::supervisor::abi::{Rusage, SIGINFO_CHILD, Siginfo, int, register};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::namespaces::UID;
use crate::supervisor::tracee::{Call, JobChange, Tid, procfs};

pub(super) fn exit(kernel: &mut Kernel, call: &mut Call) -> Result {
    kernel.threads.exit_thread(call)?;
    Ok(Outcome::Continue)
}

pub(super) fn exit_group(kernel: &mut Kernel, call: &mut Call) -> Result {
    kernel.threads.exit_process(call)?;
    Ok(Outcome::Continue)
}

#[expect(clippy::unnecessary_wraps, reason = "all handlers have the same signature")]
pub(super) fn sched_yield(kernel: &mut Kernel, call: &mut Call) -> Result {
    Ok(if poll_has_timed_out(kernel, call, Some(0)) { Outcome::SUCCESS } else { Outcome::Block })
}

pub(super) fn wait4(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [selector, status, options, usage, ..] = call.args;
    let Some((child, change)) = take_job_change(kernel, call, int(selector), int(options)) else {
        return wait_for_child(kernel, call, 2, || Ok(false));
    };
    let code = match change {
        JobChange::Stopped(signal) => libc::W_STOPCODE(signal),
        JobChange::Continued => 0xffff, // what WIFCONTINUED tests for
    };
    call.memory.store_optional(status, &code)?;
    call.memory.store_optional(usage, &Rusage::default())?;
    Ok(Outcome::count(child))
}

pub(super) fn waitid(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [kind, id, info, options, usage, _] = call.args;
    let selector = match int(kind).cast_unsigned() {
        libc::P_ALL => Some(-1),
        libc::P_PID => Some(int(id)),
        libc::P_PGID => int(id).checked_neg(),
        libc::P_PIDFD => procfs::pidfd_target(call.tid, int(id)),
        _ => None,
    };
    let found = selector.and_then(|selector| take_job_change(kernel, call, selector, int(options)));
    let Some((child, change)) = found else {
        // It returns 0 either way, but clears `si_signo` if no child has changed state.
        return wait_for_child(kernel, call, 3, || {
            Ok(call.memory.load_optional(info)? != Some(0_i32))
        });
    };
    let (si_code, status) = match change {
        JobChange::Stopped(signal) => (libc::CLD_STOPPED, signal),
        JobChange::Continued => (libc::CLD_CONTINUED, libc::SIGCONT),
    };
    if info != 0 {
        call.memory.store(info, &Siginfo { si_signo: libc::SIGCHLD, si_code })?;
        call.memory.store(info + SIGINFO_CHILD, &[child, UID.cast_signed(), status])?;
    }
    call.memory.store_optional(usage, &Rusage::default())?;
    Ok(Outcome::SUCCESS)
}

/// Finds a child that has stopped or continued, if `options` asks for those.
fn take_job_change(
    kernel: &mut Kernel,
    call: &Call,
    selector: Tid,
    options: i32,
) -> Option<(Tid, JobChange)> {
    kernel.threads.select(call.pid, selector).into_iter().find_map(|pid| {
        let unreported = &mut kernel.threads.all.get_mut(&pid)?.job_change;
        let change = (*unreported)?;
        let flag = if change == JobChange::Continued { libc::WCONTINUED } else { libc::WSTOPPED };
        if options & flag == 0 || procfs::parent(pid) != Some(call.pid) {
            return None;
        }
        unreported.take_if(|_| options & libc::WNOWAIT == 0);
        Some((pid, change))
    })
}

/// Retries the call with `WNOHANG`. `options` is the index of that argument, which `rusage`
/// follows. `found_child` interprets a result of 0.
fn wait_for_child(
    kernel: &mut Kernel,
    call: &Call,
    options: usize,
    found_child: impl FnOnce() -> Result<bool>,
) -> Result {
    // Every exit of a process sets this flag for all threads.
    let has_news = kernel.threads.all.get(&call.tid).is_some_and(|thread| thread.may_have_signals);
    if !call.is_first_attempt && !has_news {
        return Ok(Outcome::Block);
    }
    if is_interrupted(kernel, call)? {
        return Ok(Outcome::Continue);
    }
    let mut args = call.args;
    args[options] |= register(libc::WNOHANG);
    let result = kernel.threads.execute_instead(call, call.number, args)?;
    if result >= 0 {
        // Hide the child's real CPU time.
        call.memory.store_optional(args[options + 1], &Rusage::default())?;
    }
    if result != 0 || args == call.args || found_child()? {
        return Ok(Outcome::Continue);
    }
    rewind_and_block(kernel, call)
}
