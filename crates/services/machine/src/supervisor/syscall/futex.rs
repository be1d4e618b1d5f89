//! Futexes, which are implemented entirely in the supervisor.

use nix::libc;
use rustix::io::Errno;

use super::blocking::{has_timed_out, is_interrupted, timeout_arg};
use super::handler::{Outcome, Result};
use crate::supervisor::abi::{int, size};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::Call;

pub(super) fn futex(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [address, operation, value, _, _, expected] = call.args;
    let is_realtime = int(operation) & libc::FUTEX_CLOCK_REALTIME != 0;
    match int(operation) & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAIT => wait(kernel, call, 0),
        libc::FUTEX_WAIT_BITSET if is_realtime => wait(kernel, call, kernel.clock.realtime()),
        libc::FUTEX_WAIT_BITSET => wait(kernel, call, kernel.clock.monotonic()),
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => wake(kernel, call, size(value & 0x7fff_ffff)),
        libc::FUTEX_CMP_REQUEUE if call.memory.load::<i32>(address)? != int(expected) => {
            Err(Errno::AGAIN.into())
        }
        // Spurious wakeups are allowed, so waiters can be woken instead of moved.
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => wake(kernel, call, usize::MAX),
        other => Err(kernel.effects.deny(&format!("futex operation {other}"), Errno::NOSYS).into()),
    }
}

/// `origin` is the current time for an absolute timeout, and zero for a relative one.
fn wait(kernel: &mut Kernel, call: &mut Call, origin: u64) -> Result {
    let [address, _, expected, timeout, ..] = call.args;
    if call.is_first_attempt {
        if call.memory.load::<i32>(address)? != int(expected) {
            return Err(Errno::AGAIN.into());
        }
        call.progress.since = kernel.clock.now;
    }
    let timeout = timeout_arg(call, timeout)?.map(|time| time.saturating_sub(origin));
    match (has_timed_out(kernel, call, timeout), is_interrupted(kernel, call)?) {
        _ if call.progress.is_woken => Ok(Outcome::SUCCESS),
        (true, _) => Err(Errno::TIMEDOUT.into()),
        (_, true) => Err(Errno::INTR.into()),
        _ => Ok(Outcome::Block),
    }
}

/// Wakes the threads that have waited longest.
fn wake(kernel: &mut Kernel, call: &Call, limit: usize) -> Result {
    let is_shared = |operation: i32| operation & libc::FUTEX_PRIVATE_FLAG == 0;
    let (address, wakes_shared) = (call.args[0], is_shared(int(call.args[1])));
    let mut waiters = Vec::new();
    for thread in kernel.threads.all.values_mut() {
        let Some(wait) = thread.futex_wait() else { continue };
        let is_match = if thread.pid == call.pid {
            wait.address == address
        } else {
            // Another process may have mapped the same word at a different address.
            wakes_shared
                && is_shared(wait.operation)
                && (wait.address == address || wait.has_changed()?)
        };
        if is_match {
            waiters.push(&mut thread.progress);
        }
    }
    waiters.sort_by_key(|progress| progress.since);
    if !wakes_shared {
        waiters.truncate(limit);
    }
    waiters.iter_mut().for_each(|progress| progress.is_woken = true);
    Ok(Outcome::count(waiters.len()))
}
