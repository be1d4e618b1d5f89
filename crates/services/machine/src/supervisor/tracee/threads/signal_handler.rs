//! Runs a signal handler in a thread that is stopped at a system call, without affecting the run.

use nix::libc::{SIGCHLD, SIGSTOP};
use nix::sys::signal::Signal;
use syscalls::Sysno;

use super::Threads;
use crate::supervisor::abi::{int, register, size};
use crate::supervisor::tracee::Tid;
use crate::supervisor::tracee::error::{IfMapped, Result};
use crate::supervisor::tracee::memory::Memory;
use crate::supervisor::tracee::procfs::{self, Signals, signal_bit};
use crate::supervisor::tracee::ptrace::{self, Event};
use crate::supervisor::tracee::thread::Thread;

const WRITE_MAX: u64 = 4096;

impl Threads {
    /// Returns what the handler writes to `fd`, or nothing if it cannot run now. Its other
    /// intercepted calls fail. Afterwards, the thread is stopped at the same call as before.
    pub(crate) fn handler_output(&mut self, tid: Tid, signal: Signal, fd: i32) -> Result<Vec<u8>> {
        let mut output = Vec::new();
        let thread = self.all.get(&tid).filter(|_| would_handle_only(tid, signal));
        let Some(&Thread { pid, registers: Some(original), result: None, .. }) = thread else {
            return Ok(output);
        };
        let args = [pid, tid, signal as i32, 0, 0, 0].map(register);
        ptrace::set_registers(tid, &original.with_syscall(Sysno::tgkill as u64, args))?;
        ptrace::resume_to_syscall(tid, None)?;
        self.next_stop(tid)?;
        ptrace::set_registers(tid, &original.restarting_syscall())?;
        let mut pending = None;
        loop {
            ptrace::resume(tid, pending.take())?;
            if let Some(Event::Signal(number)) = self.next_stop(tid)? {
                // SIGSTOP comes from the watchdog.
                pending = (number != SIGSTOP).then_some(number);
                continue;
            }
            let in_handler = ptrace::registers(tid)?
                .filter(|registers| registers.stack_pointer() != original.stack_pointer());
            let Some(registers) = in_handler else { return Ok(output) };
            let ([target, buffer, length, ..], mut result) = (registers.args(), -1);
            if (registers.syscall_number(), int(target)) == (Sysno::write as u64, fd) {
                let bytes = Memory(tid).bytes(buffer, size(length.min(WRITE_MAX))).if_mapped()?;
                output.extend(bytes.unwrap_or_default());
                result = length.cast_signed();
            }
            ptrace::set_registers(tid, &registers.skipping_syscall(result))?;
        }
    }
}

/// Whether the thread has a handler for the signal, and no other signal would act first.
fn would_handle_only(tid: Tid, signal: Signal) -> bool {
    let Signals { pending, blocked, ignored, caught } = procfs::signals(tid);
    let harmless = blocked | ignored | signal_bit(SIGSTOP) | (signal_bit(SIGCHLD) & !caught);
    caught & !blocked & signal_bit(signal as i32) != 0 && pending & !harmless == 0
}
