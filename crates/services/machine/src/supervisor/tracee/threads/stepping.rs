//! Executes single instructions, and hides the supervisor's breakpoints from the program.

use nix::libc;

use super::Threads;
use crate::supervisor::tracee::Tid;
use crate::supervisor::tracee::error::Result;
use crate::supervisor::tracee::ptrace::{self, Event};
use crate::supervisor::tracee::watchdog::INTERRUPT;

/// A thread has completed a step or reached a breakpoint.
pub(super) const TRAP: Event = Event::Signal(libc::SIGTRAP);

impl Threads {
    /// If a trap came from one of the supervisor's breakpoints, moves the thread back to it.
    pub(super) fn rewind_breakpoint(&self, pid: Tid, tid: Tid) -> Result<bool> {
        let Some(native) = &self.native else { return Ok(false) };
        let before = ptrace::registers(tid)?.map(|it| it.before_breakpoint());
        match before.filter(|it| native.breakpoint_at(pid, it.instruction_pointer()).is_some()) {
            Some(before) => ptrace::set_registers(tid, &before).map(|()| true),
            None => Ok(false),
        }
    }

    /// Returns [`TRAP`], unless the instruction stops the thread for another reason.
    pub(super) fn step_instruction(&mut self, tid: Tid) -> Result<Option<Event>> {
        let mut removed = None;
        if let (Some(native), Some(thread)) = (&mut self.native, self.all.get(&tid))
            && native.knows(thread.pid)
            && let Some(registers) = ptrace::registers(tid)?
            && let Some(hit) = native.breakpoint_at(thread.pid, registers.instruction_pointer())
        {
            native.on_breakpoint(thread.pid, tid, hit)?;
            // No other thread runs in the meantime, so none can miss the breakpoint.
            hit.remove(tid)?;
            removed = Some(hit);
        }
        let event = loop {
            ptrace::single_step(tid)?;
            match self.wait_for(tid)? {
                Some(INTERRUPT) if self.watchdog.pipe().is_none() => {}
                Some(Event::Seccomp) if self.watch_files(tid)? => {}
                event => break event,
            }
        };
        removed.map(|it| it.insert(tid)).transpose()?;
        Ok(event)
    }
}
