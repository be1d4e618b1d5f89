//! Finds out which code writes to each connection, and where a machine's programs are waiting.
//!
//! Hooks talk to the supervisor through a descriptor that does not really exist. Those calls are
//! free: they advance neither the clock nor the scheduler's random numbers, and no other thread
//! runs in between. An observed run therefore stays close to the run without hooks.

mod files;
mod message;
mod python;
mod terminal;

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Context, Result};
use nix::libc;
use syscalls::Sysno;

use super::abi::{int, size};
use super::kernel::Kernel;
use super::syscall;
use super::tracee::{Call, Freeze, Hook, IfMapped, Native, State, Tid, procfs};
use crate::hooks::{ConnectionKey, Hooks, Observation, Origin, StackFrame, Waiting};
use crate::wire::MachineEvent;
use message::{Message, Write};
use python::Python;
use terminal::Terminal;

/// Far above a machine's limit for real descriptors.
const DESCRIPTOR: i32 = 1_999_999;
const MESSAGE_MAX: u64 = 1 << 20;
/// How many bytes of a Rust program's write are compared with its queued requests.
const INSPECTED_MAX: usize = 4 << 20;
const PANIC_HEADING_MAX: usize = 512;

#[derive(Default)]
pub(super) struct Channel {
    terminal: Terminal,
    python: Python,
    is_stopped: bool,
    /// What the hooks have reported, by process and ID.
    waiting: BTreeMap<(Tid, String), Waiting>,
}

impl Channel {
    pub(super) fn new(hooks: &Hooks) -> Result<Self> {
        files::install(hooks).context("failed to install the hooks")?;
        Ok(Self { terminal: Terminal::new(hooks.has_terminal), ..Self::default() })
    }

    /// From now on, a write to the descriptor returns 0, which tells a hook that it may stop too.
    pub(super) const fn stop(&mut self) {
        self.is_stopped = true;
    }

    pub(super) const fn resume(&mut self) {
        self.is_stopped = false;
    }

    /// Returns whether the call at which a thread has just stopped is free, and completes it if it
    /// uses the descriptor.
    pub(super) fn intercept(&mut self, kernel: &mut Kernel, tid: Tid) -> Result<bool> {
        let Some(thread) = kernel.threads.all.get_mut(&tid) else { return Ok(false) };
        // Taking the call would close the thread's end of the pipe.
        if thread.progress.pipe.is_some() {
            return Ok(false);
        }

        let Some(call) = thread.take_call() else { return Ok(false) };
        let [fd, buffer, length, ..] = call.args;
        let count = match Sysno::new(size(call.number)).filter(|_| int(fd) == DESCRIPTOR) {
            Some(Sysno::read) => {
                let bytes = self.terminal.read(size(length))?;
                call.memory.write(buffer, &bytes).if_mapped()?;
                bytes.len() as u64
            }
            Some(Sysno::write) => {
                let bytes = call.memory.bytes(buffer, size(length.min(MESSAGE_MAX))).if_mapped()?;
                for message in message::parse(&bytes.unwrap_or_default()) {
                    self.on_message(kernel, &call, message)?;
                }
                if self.is_stopped { 0 } else { length }
            }
            _ if thread.hook == Hook::None => return Ok(files::is_used_by(&call)),
            _ => return Ok(thread.freeze.is_some()),
        };
        if let Some(thread) = kernel.threads.all.get_mut(&tid) {
            thread.set_result(count.cast_signed())?;
            thread.state = State::Ready;
        }
        Ok(true)
    }

    /// Reports the origin of a call that is about to write to a connection, or to print a panic.
    pub(super) fn before_call(&mut self, kernel: &mut Kernel, call: &Call) -> Result<()> {
        let is_reporting = hook_of(kernel, call.tid) == Hook::Reporting;
        if !call.is_first_attempt || self.is_stopped || is_reporting {
            return Ok(());
        }

        let Some((socket, length)) = syscall::tcp_write(kernel, call) else {
            return report_panic(kernel, call);
        };
        let Some((connection, offset)) = kernel.network.write_position(socket) else {
            return Ok(());
        };
        let bytes = offset..offset.saturating_add(length);
        if kernel.network.is_incoming(connection) {
            return report_response(kernel, call, connection, bytes);
        }

        let origins = match native_of(kernel, call) {
            Some(native) => {
                let data = syscall::bytes_to_write(call, INSPECTED_MAX).unwrap_or_default();
                native.origins(call, connection, bytes, &data)?
            }
            None => vec![(bytes, self.origin_of(kernel, call.tid)?)],
        };
        for (bytes, frames) in origins {
            let origin = Origin { bytes, is_plaintext: false, frames };
            report(kernel, Observation::Write { connection, origin, request: None });
        }
        Ok(())
    }

    /// The code that has made a thread's current system call. Empty if it is not known.
    pub(super) fn origin_of(&mut self, kernel: &mut Kernel, tid: Tid) -> Result<Vec<StackFrame>> {
        if self.is_stopped {
            return Ok(Vec::new());
        }
        let frames = self.stack_of(kernel, tid)?;
        Ok(self.interpret(hook_of(kernel, tid), frames, false).frames)
    }

    /// Returns the blocked threads, and asks the hooks to report their tasks when they next run.
    pub(super) fn waiting_threads(&mut self, kernel: &mut Kernel) -> Result<Vec<Waiting>> {
        let blocked = kernel.threads.all.values().filter(|it| it.state == State::Blocked);
        let mut all = Vec::new();
        for (tid, hook) in Vec::from_iter(blocked.map(|it| (it.tid, it.hook))) {
            let frames = self.stack_of(kernel, tid)?;
            all.push(self.interpret(hook, frames, false));
        }
        let processes = kernel.threads.all.values().filter(|it| it.tid == it.pid);
        let with_tasks = processes.filter(|it| it.hook == Hook::Python { has_tasks: true });
        for pid in Vec::from_iter(with_tasks.map(|it| it.pid)) {
            self.waiting.retain(|key, _| key.0 != pid);
            if procfs::signals(pid).caught & procfs::signal_bit(python::LIST_TASKS as i32) != 0 {
                kernel.threads.signal(pid, python::LIST_TASKS)?;
            }
        }
        Ok(all)
    }

    pub(super) fn waiting_tasks(&mut self, kernel: &Kernel) -> impl Iterator<Item = Waiting> {
        self.waiting.retain(|(pid, _), _| hook_of(kernel, *pid) != Hook::None);
        self.waiting.values().cloned()
    }

    /// The stack of a thread that is stopped at a system call. Empty if it is not known.
    fn stack_of(&mut self, kernel: &mut Kernel, tid: Tid) -> Result<Vec<StackFrame>> {
        match hook_of(kernel, tid) {
            Hook::Reporting => Ok(Vec::new()),
            Hook::Python { .. } => {
                let dump = kernel.threads.handler_output(tid, python::DUMP_STACK, DESCRIPTOR)?;
                Ok(python::parse(&String::from_utf8_lossy(&dump)))
            }
            Hook::None => match (&mut kernel.threads.native, kernel.threads.all.get(&tid)) {
                (Some(native), Some(thread)) => Ok(native.waiting_at(thread.pid, tid)?),
                _ => Ok(Vec::new()),
            },
        }
    }

    fn interpret(&self, hook: Hook, frames: Vec<StackFrame>, is_request: bool) -> Waiting {
        match hook {
            Hook::Python { .. } => self.python.interpret(frames),
            Hook::None | Hook::Reporting => Waiting { is_request, frames },
        }
    }

    fn on_message(&mut self, kernel: &mut Kernel, call: &Call, message: Message) -> Result<()> {
        let hook = hook_of(kernel, call.tid);
        if hook == Hook::None {
            set_hook(kernel, call.pid, Hook::Reporting);
        }
        match message {
            Message::Send(_) if self.is_stopped => {}
            Message::Send(write) => on_send(kernel, write)?,
            Message::Waiting { id, frames, .. } if frames.is_empty() => {
                self.waiting.remove(&(call.pid, id.to_string()));
            }
            Message::Waiting { id, frames, is_request } => {
                let waiting = self.interpret(hook, frames, is_request);
                self.waiting.insert((call.pid, id.to_string()), waiting);
            }
            Message::Freeze => freeze(kernel, call.tid)?,
            Message::Thaw => thaw(kernel, call.tid)?,
            Message::Print { text } => self.terminal.print(text)?,
            Message::Quit => self.terminal.close()?,
            Message::Python { has_tasks } => set_hook(kernel, call.pid, Hook::Python { has_tasks }),
            Message::Detach => set_hook(kernel, call.pid, Hook::Reporting),
            Message::Callers { marker, frames } => self.python.add_callers(marker, frames),
            Message::Application { directory } => {
                report(kernel, Observation::Application(directory));
            }
        }
        Ok(())
    }
}

fn on_send(kernel: &mut Kernel, write: Write) -> Result<()> {
    let Some(connection) = kernel.network.outgoing_from(write.port) else { return Ok(()) };
    let request = write.client().and_then(|client| kernel.network.incoming_from(client));
    let Write { offset, length, is_plaintext, frames, .. } = write;
    let origin = Origin { bytes: offset..offset.saturating_add(length), is_plaintext, frames };
    // The simulator only knows a connection once it has seen its first segment.
    kernel.network.drain_outbox(&mut kernel.effects)?;
    report(kernel, Observation::Write { connection, origin, request });
    Ok(())
}

fn report_response(
    kernel: &mut Kernel,
    call: &Call,
    connection: ConnectionKey,
    bytes: Range<u64>,
) -> Result<()> {
    let Some(native) = native_of(kernel, call) else { return Ok(()) };

    let origin = Origin { bytes, is_plaintext: false, frames: native.origin_of_response(call)? };
    report(kernel, Observation::Response { connection, origin });
    Ok(())
}

/// The message only has a relative path, which may be a library's. The stack has the user's line.
fn report_panic(kernel: &mut Kernel, call: &Call) -> Result<()> {
    let is_stderr = int(call.args[0]) == libc::STDERR_FILENO;
    let Some(native) = native_of(kernel, call).filter(|_| is_stderr) else { return Ok(()) };

    let output = syscall::bytes_to_write(call, PANIC_HEADING_MAX).unwrap_or_default();
    if String::from_utf8_lossy(&output).contains("panicked at") {
        let frames = native.origin_of_panic(call)?;
        report(kernel, Observation::Panic(frames));
    }
    Ok(())
}

/// Returns `None` unless a Rust program with line tables has made the call.
fn native_of<'a>(kernel: &'a mut Kernel, call: &Call) -> Option<&'a mut Native> {
    kernel.threads.native.as_mut().filter(|native| native.knows(call.pid))
}

fn report(kernel: &mut Kernel, observation: Observation) {
    kernel.effects.push(MachineEvent::Observed(observation));
}

fn hook_of(kernel: &Kernel, tid: Tid) -> Hook {
    kernel.threads.all.get(&tid).map_or(Hook::None, |thread| thread.hook)
}

fn set_hook(kernel: &mut Kernel, pid: Tid, hook: Hook) {
    kernel.threads.all.values_mut().filter(|it| it.pid == pid).for_each(|it| it.hook = hook);
}

fn freeze(kernel: &mut Kernel, tid: Tid) -> Result<()> {
    if let Some(thread) = kernel.threads.all.get_mut(&tid) {
        let vdso_time = thread.vdso.map(|it| it.time(tid)).transpose().if_mapped()?.flatten();
        thread.freeze.get_or_insert(Freeze { since: kernel.clock.now, vdso_time });
    }
    Ok(())
}

/// Each reading of the vDSO's clock advances it, so it is set back unless time has really passed.
fn thaw(kernel: &mut Kernel, tid: Tid) -> Result<()> {
    if let Some(thread) = kernel.threads.all.get_mut(&tid)
        && let Some(Freeze { since, vdso_time }) = thread.freeze.take()
        && let Some((vdso, time)) = thread.vdso.zip(vdso_time)
        && since == kernel.clock.now
    {
        vdso.set_time(tid, time).if_mapped()?;
    }
    Ok(())
}
