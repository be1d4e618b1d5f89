//! What all blocking calls share: timeouts, interruption by signals, and throttling of busy loops.

use nix::libc::{SIGCHLD, SIGCONT, SIGSTOP, SIGURG, SIGWINCH};

use super::handler::{Outcome, Result};
use crate::supervisor::abi::Timespec;
use crate::supervisor::clock::MILLISECOND;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::Call;
use crate::supervisor::tracee::procfs::{self, signal_bit};

/// After this many consecutive polls, a thread counts as a busy loop, and each poll is delayed.
const BUSY_POLLS_MAX: u32 = 100;
const THROTTLE_DELAY: u64 = 5 * MILLISECOND;

const IGNORED_BY_DEFAULT: u64 =
    signal_bit(SIGCHLD) | signal_bit(SIGURG) | signal_bit(SIGWINCH) | signal_bit(SIGCONT);

/// The signals that are pending for a thread.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pending {
    None,
    /// At least one interrupts the call, so the real kernel would not block in it.
    Interrupting,
    /// Only this set, which the thread blocks. It may read them from a signalfd.
    Masked(u64),
}

/// `mask` points to the signal mask that applies during the call, or is null.
pub(super) fn pending_signals(kernel: &mut Kernel, call: &Call, mask: u64) -> Result<Pending> {
    let thread = kernel.threads.all.get_mut(&call.tid).filter(|thread| thread.may_have_signals);
    let Some(thread) = thread else { return Ok(Pending::None) };
    let signals = procfs::signals(call.tid);
    let pending = signals.pending & !signal_bit(SIGSTOP); // sent by the watchdog
    let blocked = call.memory.load_optional(mask)?.unwrap_or(signals.blocked);
    let ignored = signals.ignored | (IGNORED_BY_DEFAULT & !signals.caught);
    thread.may_have_signals = pending != 0;
    Ok(match (pending & !blocked & !ignored, pending & blocked) {
        (0, 0) => Pending::None,
        (0, masked) => Pending::Masked(masked),
        _ => Pending::Interrupting,
    })
}

pub(super) fn is_interrupted(kernel: &mut Kernel, call: &Call) -> Result<bool> {
    Ok(pending_signals(kernel, call, 0)? == Pending::Interrupting)
}

/// Reads an optional `timespec` as nanoseconds. Only the first attempt needs its timeout.
pub(super) fn timeout_arg(call: &Call, address: u64) -> Result<Option<u64>> {
    let address = if call.is_first_attempt { address } else { 0 };
    Ok(call.memory.load_optional(address)?.map(Timespec::nanos))
}

/// Starts the timeout on the first attempt, and returns whether it has expired.
pub(super) fn has_timed_out(kernel: &Kernel, call: &mut Call, timeout: Option<u64>) -> bool {
    if call.is_first_attempt {
        call.progress.deadline = timeout.and_then(|timeout| kernel.clock.deadline(timeout));
    }
    call.progress.deadline.is_some_and(|deadline| deadline <= kernel.clock.now)
}

/// Like [`has_timed_out`], but extends a zero timeout if the thread is in a busy loop.
pub(super) fn poll_has_timed_out(kernel: &Kernel, call: &mut Call, timeout: Option<u64>) -> bool {
    let throttles =
        call.is_first_attempt && timeout == Some(0) && busy_polls(kernel, call) > BUSY_POLLS_MAX;
    call.progress.is_throttled |= throttles;
    has_timed_out(kernel, call, if throttles { Some(THROTTLE_DELAY) } else { timeout })
}

pub(super) fn busy_polls(kernel: &Kernel, call: &Call) -> u32 {
    kernel.threads.all.get(&call.tid).map_or(0, |thread| thread.busy_polls)
}

/// Doing work or really waiting ends a busy loop. Being throttled does not.
pub(super) fn count_busy_polls(kernel: &mut Kernel, call: &Call, only_polls: bool) {
    let Some(thread) = kernel.threads.all.get_mut(&call.tid) else { return };
    if only_polls && call.is_first_attempt {
        thread.busy_polls = thread.busy_polls.saturating_add(1);
    } else if !call.progress.is_throttled {
        thread.busy_polls = 0;
    }
}

/// Records a connection that failed without leaving the machine, and delays a tight retry loop.
pub(super) fn pace_failure(kernel: &mut Kernel, call: &Call) {
    if let Some(thread) = kernel.threads.all.get_mut(&call.tid) {
        thread.delay = kernel.pacing.on_failure(kernel.clock.now);
    }
}

/// Blocks a call whose non-blocking variant has just been executed without success.
pub(super) fn rewind_and_block(kernel: &mut Kernel, call: &Call) -> Result {
    kernel.threads.rewind(call.tid)?;
    Ok(Outcome::Block)
}

/// Announces that a call has moved data although it stays blocked. That may unblock its peer.
pub(super) fn note_partial_transfer(kernel: &mut Kernel, call: &mut Call) -> Result<()> {
    kernel.flush()?;
    kernel.generation += 1;
    call.progress.retry = true;
    Ok(())
}
