//! All threads of a machine: running one to its next stop, and tracking clones and exits.
//!
//! RULES       When a method returns, no thread is running or dying. The kernel's scheduler
//!             therefore never affects a run.

mod job_control;
mod signal_handler;
mod spin_loop;
mod stepping;

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::Arc;

use nix::libc;
use nix::sys::signal::Signal;
use splitbrain_core::Rng;
use syscalls::Sysno;

use super::error::{IfMapped, Result};
use super::file_watcher::FileWatcher;
use super::memory::Memory;
use super::native::Native;
use super::ptrace::{self, ALL_PROCESSES, Event, PidFd};
use super::thread::{Call, Credentials, State, Thread};
use super::watchdog::{INTERRUPT, Watchdog};
use super::{Tid, procfs, vdso};
use crate::supervisor::abi::register;
use crate::supervisor::arch::{EXEC_RESETS_COUNTER_TRAP, INSTRUCTION_MAX, Registers};
use crate::wire::MachineEvent;
use spin_loop::Inspection;
use stepping::TRAP;

pub(crate) struct Threads {
    pub(crate) all: BTreeMap<Tid, Thread>,
    /// Why the program cannot continue, until that is reported to the simulator.
    pub(crate) termination: Option<MachineEvent>,
    pub(crate) file_watcher: Option<FileWatcher>,
    /// Only present if source lines are being recorded.
    pub(crate) native: Option<Native>,
    pub(crate) main_process: Tid,
    /// A process that the supervisor has started besides the program, and whether it succeeded.
    pub(crate) helper: Option<(Tid, Option<bool>)>,
    processes: BTreeMap<Tid, PidFd>,
    /// New threads whose first stop has arrived, but which are not registered yet.
    unregistered: BTreeSet<Tid>,
    steps: u32,
    watchdog: Arc<Watchdog>,
}

/// Where [`Threads::resume`] left a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stop {
    Syscall,
    /// It will receive this signal when it resumes.
    Signal(i32),
    /// It spins, perhaps waiting for a thread that has not had its turn.
    SpinLoop,
    Other,
}

/// Sees every system call, including those that are not intercepted.
pub(crate) trait Observer {
    fn enter(&mut self, tid: Tid, number: u64, args: [u64; 6]);
    fn exit(&mut self, tid: Tid, result: i64);
}

impl Threads {
    pub(crate) fn new(file_watcher: Option<FileWatcher>, native: Option<Native>) -> Self {
        Self {
            all: BTreeMap::new(),
            termination: None,
            file_watcher,
            native,
            main_process: 0,
            helper: None,
            processes: BTreeMap::new(),
            unregistered: BTreeSet::new(),
            steps: 0,
            watchdog: Watchdog::start(),
        }
    }

    /// Waits until a new launcher stops itself to be traced. Returns false if it exits instead.
    pub(crate) fn attach(&mut self, pid: Tid, credentials: Option<Credentials>) -> Result<bool> {
        self.register(pid, pid)?.credentials = credentials;
        // It is not traced yet, so the watchdog must not interrupt it.
        let has_stopped = matches!(self.wait()?, Some((_, Event::Signal(_))));
        if has_stopped {
            ptrace::set_options(pid)?;
        }
        Ok(has_stopped)
    }

    /// Returns `None` while the helper is running.
    pub(crate) fn take_helper_result(&mut self) -> Option<bool> {
        self.helper.take_if(|(_, result)| result.is_some()).and_then(|(_, result)| result)
    }

    pub(crate) fn kill_all(&mut self) -> Result<()> {
        ptrace::kill(ALL_PROCESSES, Signal::SIGKILL)?;
        while ptrace::wait()?.is_some() {}
        (self.all, self.processes, self.unregistered, self.termination) = Default::default();
        Ok(())
    }

    pub(crate) fn terminate_all(&mut self) -> Result<()> {
        self.signal(ALL_PROCESSES, Signal::SIGTERM)
    }

    pub(crate) fn signal(&mut self, pid: Tid, signal: Signal) -> Result<()> {
        ptrace::kill(pid, signal)?;
        self.after_signal()
    }

    /// Must be called whenever a signal may have been sent, because SIGKILL acts immediately.
    pub(crate) fn after_signal(&mut self) -> Result<()> {
        self.all.values_mut().for_each(|thread| thread.may_have_signals = true);
        for thread in self.all.values().filter(|thread| thread.state != State::Zombie) {
            if ptrace::registers(thread.tid)?.is_none() {
                return self.reap(thread.pid);
            }
        }
        Ok(())
    }

    /// A cheaper [`after_signal`](Self::after_signal) for one process, and any signal but SIGKILL.
    pub(crate) fn after_signal_to(&mut self, target: Tid) {
        let Some(&Thread { pid, .. }) = self.all.get(&target) else { return };
        self.all.values_mut().for_each(|thread| thread.may_have_signals |= thread.pid == pid);
    }

    /// Copies a descriptor of a process. Returns `None` if it is not open.
    pub(crate) fn duplicate(&self, pid: Tid, fd: i32) -> Result<Option<OwnedFd>> {
        let (Some(main), Some(process), 0..) = (self.all.get(&pid), self.processes.get(&pid), fd)
        else {
            return Ok(None);
        };
        if main.state != State::Zombie {
            return process.duplicate(fd);
        }
        // A zombie has no descriptor table.
        match self.all.values().find(|thread| thread.pid == pid && thread.tid != pid) {
            Some(sibling) => PidFd::of_thread(sibling.tid)?.duplicate(fd),
            None => Ok(None),
        }
    }

    /// Runs a thread to its next stop. `now` and `rng` supply what it reads without a system call.
    /// The thread continues through each call for whose number and arguments `watch` returns true.
    pub(crate) fn resume(
        &mut self,
        tid: Tid,
        now: u64,
        rng: &mut Rng,
        mut observer: Option<&mut impl Observer>,
        mut watch: impl FnMut(u64, [u64; 6]) -> bool,
    ) -> Result<Stop> {
        let thread = self.all.get_mut(&tid).filter(|thread| thread.state == State::Ready);
        let Some(thread) = thread.filter(|thread| !thread.is_stopped) else {
            return Ok(Stop::Other);
        };
        let (pid, mut signal) = (thread.pid, thread.signal.take());
        let credentials = thread.credentials;
        let resume = if observer.is_some() { ptrace::resume_to_syscall } else { ptrace::resume };
        self.steps = self.steps.wrapping_add(1);
        let mut samples = Vec::new();
        let event = loop {
            resume(tid, signal.take())?;
            let event = match (self.wait_for(tid)?, &mut observer) {
                (Some(Event::Syscall), Some(observer)) => {
                    observe(tid, *observer)?;
                    continue;
                }
                (Some(Event::Seccomp), _) if self.watch_files(tid)? => continue,
                (Some(TRAP), _) if self.rewind_breakpoint(pid, tid)? => {
                    match self.step_instruction(tid)? {
                        Some(TRAP) => continue,
                        event => event,
                    }
                }
                (Some(INTERRUPT), _) if self.watchdog.pipe().is_none() => {
                    match self.inspect(tid, &mut samples)? {
                        Inspection::Spinning => return Ok(Stop::SpinLoop),
                        Inspection::Working => continue,
                        Inspection::Stopped(event) => event,
                    }
                }
                (event, _) => event,
            };
            let Some(Event::Seccomp) = event else { break event };
            let Some(registers) = ptrace::registers(tid)? else { break None };
            if !watch(registers.syscall_number(), registers.args()) {
                return self.on_syscall(tid, &registers);
            }
        };
        match event {
            Some(INTERRUPT) => return self.on_named_pipe(tid),
            Some(Event::Signal(libc::SIGSEGV)) if emulate_counter_read(tid, now)? => {}
            Some(Event::Signal(number)) => return Ok(self.on_signal(tid, number)),
            Some(Event::Exec) => self.on_exec(pid, credentials, rng)?,
            Some(Event::Clone { is_vfork }) => self.on_clone(tid, pid, is_vfork)?,
            Some(Event::Seccomp | Event::Syscall | Event::Exited(_)) | None => {}
        }
        Ok(Stop::Other)
    }

    /// Lets the kernel run a call now, and returns its result. The call must not block.
    pub(crate) fn execute(&mut self, call: &Call) -> Result<i64> {
        self.execute_instead(call, call.number, call.args)
    }

    /// Like [`execute`](Self::execute), but substitutes another call.
    pub(crate) fn execute_instead(
        &mut self,
        call: &Call,
        number: u64,
        args: [u64; 6],
    ) -> Result<i64> {
        let (tid, killed) = (call.tid, Ok(-i64::from(libc::ESRCH)));
        let Some(original) = self.all.get(&tid).and_then(|thread| thread.registers) else {
            return killed;
        };
        let is_substitute = (number, args) != (call.number, call.args);
        if is_substitute {
            ptrace::set_registers(tid, &original.with_syscall(number, args))?;
        }
        ptrace::resume_to_syscall(tid, None)?;
        // The `open` of a named pipe was stopped before it reached the filter.
        while self.next_stop(tid)? == Some(Event::Seccomp) {
            ptrace::resume_to_syscall(tid, None)?;
        }
        let Some(result) = ptrace::registers(tid)?.map(|after| after.result()) else {
            return killed;
        };
        if is_substitute {
            ptrace::set_registers(tid, &original.with_result(result))?;
        }
        self.all.entry(tid).and_modify(|thread| thread.result = Some(result));
        Ok(result)
    }

    /// Takes a thread back to the start of the call that it has just executed.
    pub(crate) fn rewind(&mut self, tid: Tid) -> Result<()> {
        let Some(Thread { registers: Some(original), result, .. }) = self.all.get_mut(&tid) else {
            return Ok(());
        };
        *result = None;
        ptrace::set_registers(tid, &original.restarting_syscall())?;
        loop {
            ptrace::resume(tid, None)?;
            // ptrace reports even the signals that the program ignores.
            if !matches!(self.next_stop(tid)?, Some(Event::Signal(_))) {
                return Ok(());
            }
        }
    }

    /// Completes a call to `exit_group`.
    pub(crate) fn exit_process(&mut self, call: &Call) -> Result<()> {
        ptrace::resume(call.tid, None)?;
        self.reap(call.pid)
    }

    /// Completes a call to `exit`.
    pub(crate) fn exit_thread(&mut self, call: &Call) -> Result<()> {
        let Call { tid, pid, .. } = *call;
        let is_alive = |thread: &&Thread| thread.pid == pid && thread.state != State::Zombie;
        if self.all.values().filter(is_alive).count() == 1 {
            return self.exit_process(call);
        }
        ptrace::resume(tid, None)?;
        if tid != pid {
            return self.next_stop(tid).map(drop);
        }
        // The kernel does not report a main thread's exit until its siblings are gone.
        while procfs::activity(tid).is_some_and(|activity| activity.state != 'Z') {
            std::thread::yield_now();
        }
        self.all.entry(tid).and_modify(|main| (main.state, main.registers) = (State::Zombie, None));
        self.wake_joiners(pid)
    }

    /// Like [`wait_for`](Self::wait_for), but restarts the watchdog's count.
    fn next_stop(&mut self, tid: Tid) -> Result<Option<Event>> {
        self.steps = self.steps.wrapping_add(1);
        self.wait_for(tid)
    }

    /// Waits until a thread stops. Returns `None` if it exits instead.
    fn wait_for(&mut self, tid: Tid) -> Result<Option<Event>> {
        let Some(&Thread { pid, .. }) = self.all.get(&tid) else { return Ok(None) };
        self.watchdog.arm(self.steps, tid);
        let event = loop {
            match self.wait()? {
                // A thread that calls `execve` takes over the ID of its process.
                Some((id, event)) if id == tid || (id, event) == (pid, Event::Exec) => {
                    break Some(event);
                }
                Some(_) => {}
                None => break None,
            }
        };
        self.watchdog.disarm();
        match event {
            Some(Event::Exited(status)) if tid != pid && status.signal().is_none() => Ok(None),
            Some(Event::Exited(_)) | None => self.reap(pid).map(|()| None),
            stop => Ok(stop),
        }
    }

    /// Waits until all threads of a dying process are gone.
    fn reap(&mut self, pid: Tid) -> Result<()> {
        while self.processes.contains_key(&pid) && self.wait()?.is_some() {}
        self.all.retain(|_, thread| thread.pid != pid);
        self.after_signal()
    }

    /// Waits for an event of any thread, and records exits and new threads.
    fn wait(&mut self) -> Result<Option<(Tid, Event)>> {
        let Some((tid, event)) = ptrace::wait()? else { return Ok(None) };
        if let Event::Exited(status) = event {
            self.on_exit(tid, status)?;
        } else if !self.all.contains_key(&tid) {
            self.unregistered.insert(tid);
        }
        Ok(Some((tid, event)))
    }

    /// Shows a call to the file watcher. Returns true if the thread has stopped only for that.
    fn watch_files(&mut self, tid: Tid) -> Result<bool> {
        let Some(watcher) = &mut self.file_watcher else { return Ok(false) };
        let Some(registers) = ptrace::registers(tid)? else { return Ok(false) };
        watcher.on_call(tid, registers.syscall_number(), registers.args());
        Ok(ptrace::event_message(tid)? == Some(FileWatcher::STOP.into()))
    }

    fn on_syscall(&mut self, tid: Tid, registers: &Registers) -> Result<Stop> {
        let Some(thread) = self.all.get_mut(&tid) else { return Ok(Stop::Other) };
        (thread.state, thread.registers) = (State::AtSyscall, Some(*registers));
        (thread.result, thread.preemptions) = (None, 0);
        if thread.needs_counter_trap {
            self.restore_counter_trap(tid)?;
        }
        Ok(Stop::Syscall)
    }

    /// Restarts an `open` that the watchdog has interrupted, and intercepts it this time.
    fn on_named_pipe(&mut self, tid: Tid) -> Result<Stop> {
        let awaited = self.watchdog.pipe().take();
        let Some(pipe) = awaited.and_then(|pipe| pipe.open().ok()) else {
            let thread = procfs::describe(tid);
            let text = format!("{thread} waits for a named pipe that the simulator cannot open");
            self.termination.get_or_insert(MachineEvent::Unsupported(text));
            return self.signal(tid, Signal::SIGKILL).map(|()| Stop::Other);
        };

        ptrace::resume_to_syscall(tid, None)?;
        if let Some(Event::Signal(number)) = self.next_stop(tid)? {
            return Ok(self.on_signal(tid, number));
        }

        let Some(thread) = self.all.get_mut(&tid) else { return Ok(Stop::Other) };
        thread.registers = ptrace::registers(tid)?;
        thread.state = State::AtSyscall;
        thread.result = None;
        thread.progress.pipe = Some(pipe);
        Ok(Stop::Syscall)
    }

    /// Injects `prctl(PR_SET_TSC)` before a new program's first intercepted call, which normally
    /// comes from the dynamic loader. If the kernel rejects it, the preflight check has warned.
    fn restore_counter_trap(&mut self, tid: Tid) -> Result<()> {
        // Rewinding would discard a pending signal, so leave it to a later call.
        let signals = procfs::signals(tid);
        if signals.pending & !signals.blocked & !procfs::signal_bit(libc::SIGSTOP) != 0 {
            return Ok(());
        }
        let Some(thread) = self.all.get_mut(&tid) else { return Ok(()) };
        let Some(call) = thread.take_call() else { return Ok(()) };
        thread.needs_counter_trap = false;
        let args = [libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV, 0, 0, 0, 0].map(register);
        self.execute_instead(&call, Sysno::prctl as u64, args)?;
        self.rewind(tid)
    }

    fn on_signal(&mut self, tid: Tid, number: i32) -> Stop {
        self.all.entry(tid).and_modify(|thread| thread.signal = Some(number));
        Stop::Signal(number)
    }

    fn on_exec(&mut self, pid: Tid, credentials: Option<Credentials>, rng: &mut Rng) -> Result<()> {
        self.all.retain(|_, thread| thread.pid != pid);
        self.release_vfork_parent(pid);
        if let Some(watcher) = &mut self.file_watcher {
            watcher.on_exec(pid);
        }
        let thread = self.register(pid, pid)?;
        thread.credentials = credentials;
        thread.needs_counter_trap = EXEC_RESETS_COUNTER_TRAP;
        thread.vdso = vdso::install(pid, rng).if_mapped()?.flatten();
        self.native.as_mut().map_or(Ok(()), |it| it.on_exec(pid))
    }

    fn on_clone(&mut self, tid: Tid, pid: Tid, is_vfork: bool) -> Result<()> {
        let Some(child) = ptrace::event_message(tid)? else { return Ok(()) };
        while !self.unregistered.remove(&child) && self.wait()?.is_some() {}
        let process = if procfs::is_thread_of(pid, child) { pid } else { child };
        let inherited =
            self.all.get(&tid).map(|parent| (parent.vdso, parent.hook, parent.credentials));
        let thread = self.register(child, process)?;
        (thread.vdso, thread.hook, thread.credentials) = inherited.unwrap_or_default();
        if let Some(native) = self.native.as_mut().filter(|_| process != pid) {
            native.on_fork(pid, child);
        }
        if is_vfork {
            self.all.entry(tid).and_modify(|parent| parent.state = State::InVfork(child));
        }
        Ok(())
    }

    fn on_exit(&mut self, tid: Tid, status: ExitStatus) -> Result<()> {
        let Some(Thread { pid, .. }) = self.all.remove(&tid) else { return Ok(()) };
        self.release_vfork_parent(tid);
        if tid != pid {
            return self.wake_joiners(pid);
        }
        self.processes.remove(&pid);
        if let Some((_, result)) = self.helper.as_mut().filter(|(helper, _)| *helper == pid) {
            *result = Some(status.success());
        }
        self.native.iter_mut().for_each(|it| it.forget(pid));
        let reason = match status.signal().and_then(|number| Signal::try_from(number).ok()) {
            Some(signal) => format!("the signal {signal}"),
            None => format!("status {}", status.code().unwrap_or(0)),
        };
        let ended =
            (pid == self.main_process).then(|| MachineEvent::Ended(status.success(), reason));
        self.termination = self.watchdog.take_verdict().or(self.termination.take()).or(ended);
        Ok(())
    }

    /// When a thread exits, the kernel clears its `clear_child_tid` word and wakes that futex. The
    /// waiters are blocked in the supervisor, so they would miss it.
    fn wake_joiners(&mut self, pid: Tid) -> Result<()> {
        for thread in self.all.values_mut().filter(|thread| thread.pid == pid) {
            if let Some(wait) = thread.futex_wait() {
                thread.progress.is_woken = wait.has_changed()?;
            }
        }
        Ok(())
    }

    fn release_vfork_parent(&mut self, child: Tid) {
        let parents = self.all.values_mut().filter(|thread| thread.state == State::InVfork(child));
        parents.for_each(|parent| parent.state = State::Ready);
    }

    fn register(&mut self, tid: Tid, pid: Tid) -> Result<&mut Thread> {
        if tid == pid {
            self.processes.insert(pid, PidFd::of_process(pid)?);
            self.native.iter_mut().for_each(|it| it.forget(pid));
        }
        let thread = self.all.entry(tid).or_default();
        *thread = Thread { tid, pid, may_have_signals: true, ..Thread::default() };
        Ok(thread)
    }
}

fn observe(tid: Tid, observer: &mut impl Observer) -> Result<()> {
    let Some(registers) = ptrace::registers(tid)? else { return Ok(()) };
    if ptrace::event_message(tid)? == Some(ptrace::SYSCALL_ENTRY) {
        observer.enter(tid, registers.syscall_number(), registers.args());
    } else {
        observer.exit(tid, registers.result());
    }
    Ok(())
}

/// Handles a SIGSEGV that was caused by reading the cycle counter. Returns false for a real one.
fn emulate_counter_read(tid: Tid, now: u64) -> Result<bool> {
    let Some(registers) = ptrace::registers(tid)? else { return Ok(false) };
    let code = Memory(tid).bytes(registers.instruction_pointer(), INSTRUCTION_MAX).if_mapped()?;
    match code.and_then(|code| registers.after_counter_read(&code, now)) {
        Some(after) => ptrace::set_registers(tid, &after).map(|()| true),
        None => Ok(false),
    }
}
