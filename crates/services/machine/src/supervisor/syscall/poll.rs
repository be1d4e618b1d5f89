//! `epoll_wait`, `poll` and `select`. The supervisor polls its own copies of the descriptors.

use rustix::event::PollFlags;
use rustix::io::Errno;
use syscalls::Sysno;

use super::blocking::{
    Pending, pending_signals, poll_has_timed_out, rewind_and_block, timeout_arg,
};
use super::handler::{Outcome, Result};
use crate::supervisor::abi::{Layout, Pollfd, Timespec, Timeval, int, size};
use crate::supervisor::arch;
use crate::supervisor::clock::MILLISECOND;
use crate::supervisor::descriptor::readiness;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{Call, ptrace};

/// No process can have more descriptors.
const DESCRIPTORS_MAX: usize = 1 << 20;

pub(super) fn epoll_wait(kernel: &mut Kernel, call: &mut Call) -> Result {
    wait_for_epoll(kernel, call, milliseconds(call.args[3]), 0)
}

pub(super) fn epoll_pwait(kernel: &mut Kernel, call: &mut Call) -> Result {
    wait_for_epoll(kernel, call, milliseconds(call.args[3]), call.args[4])
}

pub(super) fn epoll_pwait2(kernel: &mut Kernel, call: &mut Call) -> Result {
    wait_for_epoll(kernel, call, timeout_arg(call, call.args[3])?, call.args[4])
}

pub(super) fn poll(kernel: &mut Kernel, call: &mut Call) -> Result {
    wait_for_list(kernel, call, milliseconds(call.args[2]), 0)
}

pub(super) fn ppoll(kernel: &mut Kernel, call: &mut Call) -> Result {
    wait_for_list(kernel, call, timeout_arg(call, call.args[2])?, call.args[3])
}

pub(super) fn select(kernel: &mut Kernel, call: &mut Call) -> Result {
    let timeout = call.memory.load_optional(call.args[4])?.map(Timeval::nanos);
    wait_for_sets(kernel, call, timeout, 0)
}

pub(super) fn pselect(kernel: &mut Kernel, call: &mut Call) -> Result {
    let mask = call.memory.load_optional(call.args[5])?.unwrap_or(0);
    wait_for_sets(kernel, call, timeout_arg(call, call.args[4])?, mask)
}

/// A negative timeout means forever.
fn milliseconds(timeout: u64) -> Option<u64> {
    u64::try_from(int(timeout)).ok().map(|timeout| timeout * MILLISECOND)
}

fn wait_for_epoll(kernel: &mut Kernel, call: &mut Call, timeout: Option<u64>, mask: u64) -> Result {
    let [fd, events, capacity, ..] = call.args;
    let timed_out = poll_has_timed_out(kernel, call, timeout);
    match pending_signals(kernel, call, mask)? {
        Pending::Interrupting => return Ok(Outcome::Continue),
        Pending::Masked(_) => {
            let args = [fd, events, capacity, 0, 0, 0];
            return poll_in_tracee(kernel, call, Sysno::epoll_pwait, args, timed_out);
        }
        Pending::None => {}
    }
    if call.progress.epoll.is_none() {
        call.progress.epoll = kernel.threads.duplicate(call.pid, int(fd))?;
    }
    let epoll = call.progress.epoll.as_ref().ok_or(Errno::BADF)?;
    if !readiness(epoll, PollFlags::IN)?.is_empty() {
        return Ok(Outcome::Continue);
    }
    Ok(if timed_out { Outcome::SUCCESS } else { Outcome::Block })
}

fn wait_for_list(kernel: &mut Kernel, call: &mut Call, timeout: Option<u64>, mask: u64) -> Result {
    let [list, count, ..] = call.args;
    let timed_out = poll_has_timed_out(kernel, call, timeout);
    match pending_signals(kernel, call, mask)? {
        _ if size(count) > DESCRIPTORS_MAX => return Err(Errno::INVAL.into()),
        Pending::Interrupting => return Ok(Outcome::Continue),
        Pending::Masked(_) => {
            let (number, timeout) = match arch::POLL {
                Some(number) => (number, 0),
                None => (Sysno::ppoll, store_zero_timeout(call)?),
            };
            return poll_in_tracee(
                kernel,
                call,
                number,
                [list, count, timeout, 0, 0, 0],
                timed_out,
            );
        }
        Pending::None => {}
    }
    let mut entries = call.memory.load_array::<Pollfd>(list, size(count))?;
    for Pollfd { fd, events, revents } in &mut entries {
        let events = PollFlags::from_bits_retain(*events);
        *revents = if *fd < 0 { 0 } else { poll_one(kernel, call, *fd, events)?.bits() };
    }
    let ready = entries.iter().filter(|entry| entry.revents != 0).count();
    if ready == 0 && !timed_out {
        return Ok(Outcome::Block);
    }
    call.memory.write(list, &entries.iter().flat_map(Layout::to_bytes).collect::<Vec<_>>())?;
    Ok(Outcome::count(ready))
}

fn wait_for_sets(kernel: &mut Kernel, call: &mut Call, timeout: Option<u64>, mask: u64) -> Result {
    let [count, readable, writable, exceptional, ..] = call.args;
    let timed_out = poll_has_timed_out(kernel, call, timeout);
    let count = usize::try_from(int(count)).ok().filter(|count| *count <= DESCRIPTORS_MAX);
    let (count, failed) = (count.ok_or(Errno::INVAL)?, PollFlags::HUP | PollFlags::ERR);
    let requests = [
        (readable, PollFlags::IN | failed),
        (writable, PollFlags::OUT | failed),
        (exceptional, PollFlags::PRI),
    ];
    let (mut results, mut ready) = (Vec::new(), 0);
    for (address, events) in requests.into_iter().filter(|(address, _)| *address != 0) {
        let mut set = call.memory.bytes(address, count.div_ceil(8))?;
        for (fd, index) in (0..).zip(0..count) {
            let (byte, bit) = (&mut set[index / 8], 1 << (index % 8));
            if *byte & bit != 0 {
                match poll_one(kernel, call, fd, events)? {
                    PollFlags::NVAL => return Err(Errno::BADF.into()),
                    found if found.intersects(events) => ready += 1,
                    _ => *byte &= !bit,
                }
            }
        }
        results.push((address, set));
    }
    if ready > 0 || timed_out {
        results.iter().try_for_each(|(address, set)| call.memory.write(*address, set))?;
        return Ok(Outcome::count(ready));
    }
    match pending_signals(kernel, call, mask)? {
        // The kernel would write back the remaining real time, so use it only to apply a mask.
        Pending::Interrupting if mask == 0 => Err(Errno::INTR.into()),
        Pending::Interrupting => Ok(Outcome::Continue),
        _ => Ok(Outcome::Block),
    }
}

fn poll_one(kernel: &Kernel, call: &Call, fd: i32, events: PollFlags) -> Result<PollFlags> {
    match kernel.threads.duplicate(call.pid, fd)? {
        Some(copy) => Ok(readiness(&copy, events)?),
        None => Ok(PollFlags::NVAL),
    }
}

/// Writes a zero `timespec` to the unused part of the thread's stack, and returns its address.
fn store_zero_timeout(call: &Call) -> Result<u64> {
    // Leave a gap, because Go keeps its frame pointer just below the stack pointer.
    const OFFSET: u64 = 32;
    let registers = ptrace::registers(call.tid)?.ok_or(Errno::SRCH)?;
    let address = registers.stack_pointer().wrapping_sub(OFFSET);
    call.memory.store(address, &Timespec::default())?;
    Ok(address)
}

/// Makes the thread itself poll without blocking. A signalfd only shows the poller's own signals.
fn poll_in_tracee(
    kernel: &mut Kernel,
    call: &Call,
    number: Sysno,
    args: [u64; 6],
    timed_out: bool,
) -> Result {
    if kernel.threads.execute_instead(call, number as u64, args)? != 0 || timed_out {
        return Ok(Outcome::Continue);
    }
    rewind_and_block(kernel, call)
}
