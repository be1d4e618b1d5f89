//! Finds the source lines of Rust programs from their debug info.
//!
//! The program is only inspected from outside. It makes no additional system calls and uses no
//! additional simulated time. For any other program, only the section headers are read, once.
//!
//! READ NEXT   native/unwind.rs → debug_info.rs → attribution.rs → drivers.rs, blocking_pool.rs

mod attribution;
mod blocking_pool;
mod debug_info;
mod drivers;
mod files;
mod symbol;
mod unwind;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;

use super::error::{IfMapped, Result};
use super::memory::Memory;
use super::thread::Call;
use super::{Tid, ptrace};
use crate::hooks::{ConnectionKey, StackFrame};
use crate::supervisor::arch::BREAKPOINT;
use blocking_pool::{BlockingPool, PoolStep, is_file_operation};
use debug_info::{DebugInfo, Handover};
use drivers::Queue;
use files::FileCache;
use symbol::Symbol;
use unwind::{AddressSpace, Unwinder};

#[derive(Default)]
pub(crate) struct Native {
    executables: FileCache<DebugInfo>,
    unwinder: Unwinder,
    processes: BTreeMap<Tid, Process>,
}

#[derive(Clone)]
struct Process {
    debug_info: Rc<DebugInfo>,
    /// The difference between an address in memory and in the executable.
    bias: u64,
    space: AddressSpace,
    breakpoints: Vec<Breakpoint>,
    queue: Queue,
    pool: BlockingPool,
}

#[derive(Clone, Copy)]
pub(super) struct Breakpoint {
    address: u64,
    original: [u8; 8],
    handover: Handover,
}

impl Native {
    /// Whether a process runs a Rust program with line tables.
    pub(crate) fn knows(&self, pid: Tid) -> bool {
        self.processes.contains_key(&pid)
    }

    /// Where a blocked thread waits.
    pub(crate) fn waiting_at(&mut self, pid: Tid, tid: Tid) -> Result<Vec<StackFrame>> {
        Ok(attribution::of_wait(&self.stack(pid, tid)?))
    }

    /// The origins of the bytes that a thread is about to write at these offsets of a connection.
    pub(crate) fn origins(
        &mut self,
        &Call { pid, tid, .. }: &Call,
        connection: ConnectionKey,
        offsets: Range<u64>,
        bytes: &[u8],
    ) -> Result<Vec<(Range<u64>, Vec<StackFrame>)>> {
        let stack = self.stack(pid, tid)?;
        Ok(match self.processes.get_mut(&pid) {
            Some(process) if drivers::is_connection_task(&stack) => {
                process.queue.take(connection, offsets.start, bytes)
            }
            _ => vec![(offsets, attribution::of_write(&stack, bytes))],
        })
    }

    pub(crate) fn origin_of_response(&mut self, call: &Call) -> Result<Vec<StackFrame>> {
        Ok(attribution::of_response(&self.stack(call.pid, call.tid)?))
    }

    pub(crate) fn origin_of_panic(&mut self, call: &Call) -> Result<Vec<StackFrame>> {
        Ok(attribution::of_panic(&self.stack(call.pid, call.tid)?))
    }

    /// The code that has asked for a change to a file or directory.
    pub(crate) fn origin_of_change(&mut self, call: &Call) -> Result<Vec<StackFrame>> {
        let stack = self.stack(call.pid, call.tid)?;
        let is_delegated = is_file_operation(attribution::innermost_libraries(&stack));

        Ok(match self.processes.get(&call.pid) {
            Some(process) if is_delegated => process.pool.origin(call.tid),
            _ => attribution::of_request(&stack),
        })
    }

    pub(super) fn on_exec(&mut self, pid: Tid) -> Result<()> {
        let path = format!("/proc/{pid}/exe");
        let Some(debug_info) = self.executables.get(Path::new(&path), DebugInfo::load) else {
            return Ok(());
        };
        let Some(entry) = super::procfs::entry_point(pid) else { return Ok(()) };
        let bias = entry.wrapping_sub(debug_info.entry);
        let mut breakpoints = Vec::new();
        for &(address, handover) in &debug_info.handovers {
            let (address, mut original) = (address.wrapping_add(bias), [0; _]);
            if Memory(pid).read(address, &mut original).if_mapped()?.is_some() {
                breakpoints.push(Breakpoint { address, original, handover });
            }
        }
        breakpoints.iter().try_for_each(|it| it.insert(pid))?;
        let (space, queue, pool) = Default::default();
        self.processes.insert(pid, Process { debug_info, bias, space, breakpoints, queue, pool });
        Ok(())
    }

    /// A child process inherits the breakpoints.
    pub(super) fn on_fork(&mut self, parent: Tid, child: Tid) {
        let copy = self.processes.get(&parent).cloned();
        self.processes.extend(copy.map(|it| (child, it)));
    }

    pub(super) fn forget(&mut self, pid: Tid) {
        self.processes.remove(&pid);
    }

    pub(super) fn breakpoint_at(&self, pid: Tid, address: u64) -> Option<Breakpoint> {
        self.processes.get(&pid)?.breakpoints.iter().copied().find(|it| it.address == address)
    }

    /// Records the work that a thread is about to pass on, or to take over.
    pub(super) fn on_breakpoint(&mut self, pid: Tid, tid: Tid, hit: Breakpoint) -> Result<()> {
        let stack = match hit.handover {
            Handover::Pool(PoolStep::Start) => Vec::new(),
            _ => self.stack(pid, tid)?,
        };
        let frames = attribution::of_request(&stack);
        let Some(process) = self.processes.get_mut(&pid) else { return Ok(()) };

        match hit.handover {
            Handover::Driver(driver) => {
                let registers = ptrace::registers(tid)?;
                if let Some(request) = registers.and_then(|it| driver.request(&it, Memory(tid))) {
                    process.queue.push(request, frames);
                }
            }
            Handover::Pool(PoolStep::Queue) => {
                let uses_file = is_file_operation(attribution::innermost_libraries(&stack));
                process.pool.on_queue(uses_file.then_some(frames));
            }
            Handover::Pool(PoolStep::Start) => process.pool.on_start(tid),
        }
        Ok(())
    }

    fn stack(&mut self, pid: Tid, tid: Tid) -> Result<Vec<Rc<Symbol>>> {
        let Some(process) = self.processes.get_mut(&pid) else { return Ok(Vec::new()) };
        let Some(registers) = ptrace::registers(tid)? else { return Ok(Vec::new()) };
        let addresses = self.unwinder.unwind(&mut process.space, tid, &registers).into_iter();
        let symbols = |address: u64| process.debug_info.symbols(address.wrapping_sub(process.bias));
        Ok(addresses.flat_map(symbols).collect())
    }
}

impl Breakpoint {
    pub(super) fn insert(self, tid: Tid) -> Result<()> {
        let mut word = self.original;
        word[..BREAKPOINT.len()].copy_from_slice(BREAKPOINT);
        ptrace::poke(tid, self.address, word).if_mapped().map(drop)
    }

    pub(super) fn remove(self, tid: Tid) -> Result<()> {
        ptrace::poke(tid, self.address, self.original).if_mapped().map(drop)
    }
}
