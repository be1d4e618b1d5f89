//! Runs a machine's threads one at a time, in an order that depends only on the seed.
//!
//! The seed picks a thread and the number of system calls in its turn. A thread whose call would
//! block stays stopped, and the call is retried after anything changes.
//!
//! A call is handled immediately before its thread runs. Otherwise another thread could consume its
//! data, and it would block in the real kernel. Each call takes a microsecond, so that loops on the
//! clock terminate. A machine gets at most a millisecond ahead of the simulator.

use anyhow::{Context, Result};
use nix::libc;
use splitbrain_core::Rng;

use super::abi::size;
use super::channel::Channel;
use super::clock::{MICROSECOND, MILLISECOND};
use super::kernel::Kernel;
use super::syscall::{
    self, Admission, FileGate, Log, MappingWatcher, Outcome, Syscall, host_writes,
};
use super::time_slices::TimeSlice;
use super::tracee::{Call, State, Stop, Thread, Tid};
use crate::wire::{MachineEvent, Setup};

const SYSCALL_TIME: u64 = MICROSECOND;
const AHEAD_MAX: u64 = MILLISECOND;
const CALLS_PER_TURN_MAX: u64 = 64;
const STALL_ONE_IN: u64 = 100;
const STALL_MAX: u64 = 20 * MILLISECOND;
/// How long a spinning thread stays preempted.
const PREEMPTION_TIME: u64 = 5 * MILLISECOND;

pub(super) struct Scheduler {
    rng: Rng,
    injects_stalls: bool,
    timer_slack: u64,
    log: Option<Log>,
    pub(super) channel: Option<Channel>,
    pub(super) file_gate: FileGate,
    /// Whether the last run ended before all threads had blocked.
    pub(super) is_busy: bool,
    /// Whether a thread has made progress since this was last cleared.
    pub(super) has_run: bool,
}

impl Scheduler {
    pub(super) fn new(setup: &Setup, log: Option<Log>, channel: Option<Channel>) -> Self {
        let timer_slack = setup.timer_slack.unwrap_or(1);
        Self {
            rng: Rng::new(0),
            injects_stalls: setup.stalls,
            timer_slack,
            log,
            channel,
            file_gate: FileGate::default(),
            is_busy: false,
            has_run: false,
        }
    }

    pub(super) fn boot(&mut self, seed: u64, now: u64) {
        self.rng = Rng::new(!seed);
        self.file_gate.forget_threads();
        self.log(now, |log| log.boot(seed));
    }

    /// Runs until all threads block, or the machine is too far ahead of the simulator's time `now`.
    /// Returns when it needs to run again.
    pub(super) fn run(&mut self, kernel: &mut Kernel, now: u64) -> Result<Option<u64>> {
        TimeSlice::align(kernel);
        let wake = loop {
            self.is_busy = kernel.clock.now >= now + AHEAD_MAX;
            if self.is_busy {
                break Some(kernel.clock.now);
            }
            kernel.fire_timers()?;
            if !self.run_turn(kernel)? {
                let round_up = |time: u64| time.checked_next_multiple_of(self.timer_slack);
                break next_deadline(kernel).map(|time| round_up(time).unwrap_or(time));
            }
            self.has_run = true;
            kernel.flush()?;
            if let Some(effect) = kernel.threads.termination.take() {
                self.log(kernel.clock.now, |log| log.termination(&effect));
                kernel.effects.push(effect);
            }
        };
        self.log.as_mut().map(Log::flush).transpose()?;
        Ok(wake)
    }

    /// Gives one runnable thread a turn. Returns whether anything happened.
    fn run_turn(&mut self, kernel: &mut Kernel) -> Result<bool> {
        let threads = kernel.threads.all.values().filter(|thread| may_run(kernel, thread));
        let mut candidates: Vec<Tid> = threads.map(|thread| thread.tid).collect();
        let generation = kernel.generation;
        while !candidates.is_empty() {
            let random = size(self.rng.below(candidates.len() as u64));
            let is_preferred = |tid| kernel.threads.all.get(tid).is_some_and(is_signal_target);
            let index = candidates.iter().position(is_preferred).unwrap_or(random);
            let tid = candidates.swap_remove(index);
            if !self.make_ready(kernel, tid)? {
                continue;
            }
            let calls = 1 + self.rng.below(CALLS_PER_TURN_MAX);
            for nth in 1..=calls {
                let can_continue = self.step(kernel, tid, nth == 1)? && nth < calls;
                if !can_continue || !self.make_ready(kernel, tid)? {
                    break;
                }
            }
            kernel.generation += 1;
            return Ok(true);
        }
        let made_progress = kernel.generation != generation;
        if made_progress {
            kernel.clock.now += SYSCALL_TIME;
        }
        Ok(made_progress)
    }

    /// Handles a thread's system call, if it is stopped at one. Returns false if it cannot run.
    fn make_ready(&mut self, kernel: &mut Kernel, tid: Tid) -> Result<bool> {
        let Some(thread) = kernel.threads.all.get_mut(&tid) else { return Ok(false) };
        let Some(mut call) = thread.take_call() else {
            if let State::Preempted(_) = thread.state {
                thread.state = State::Ready;
            }
            return Ok(thread.state == State::Ready);
        };
        self.log(kernel.clock.now, |log| log.intercepted(&call));
        if let Some(channel) = &mut self.channel {
            channel.before_call(kernel, &call)?;
        }
        let outcome = self.attempt(kernel, &mut call)?;
        let now = kernel.clock.now;
        let thread = kernel.threads.all.get_mut(&tid);
        let Some(thread) = thread.filter(|thread| thread.state != State::Zombie) else {
            self.log(now, |log| log.finish(tid, None));
            return Ok(true);
        };
        match outcome {
            Outcome::Block => {
                self.log(now, |log| log.blocked(&call));
                let retry = std::mem::take(&mut call.progress.retry);
                call.progress.generation = kernel.generation - u64::from(retry);
                (thread.state, thread.progress) = (State::Blocked, call.progress);
                return Ok(false);
            }
            Outcome::Return(result) => thread.set_result(result)?,
            Outcome::Continue => {}
        }
        if thread.result.is_some() {
            self.log(now, |log| log.finish(tid, thread.result));
        }
        thread.state = State::Ready;
        Ok(true)
    }

    fn attempt(&mut self, kernel: &mut Kernel, call: &mut Call) -> Result<Outcome> {
        match self.file_gate.admit(kernel, call) {
            Admission::Proceed => syscall::dispatch(kernel, call),
            Admission::Announce(operation) => {
                let frames = match &mut self.channel {
                    Some(channel) => channel.origin_of(kernel, call.tid)?,
                    None => Vec::new(),
                };
                // What the program has sent so far comes first.
                kernel.flush()?;
                kernel.effects.push(MachineEvent::FileOperation {
                    thread: call.tid,
                    operation,
                    frames,
                });
                Ok(Outcome::Block)
            }
            Admission::Wait => Ok(Outcome::Block),
            Admission::Fail => Ok(Outcome::Return(-i64::from(libc::ENOSPC))),
        }
    }

    /// Runs a thread to its next stop. Returns whether its turn can continue.
    fn step(&mut self, kernel: &mut Kernel, tid: Tid, starts_turn: bool) -> Result<bool> {
        kernel.clock.now += SYSCALL_TIME;
        let now = kernel.clock.now;
        // Within a turn, the vDSO is only updated after `execve` or a call that reveals the time.
        if let Some(thread) = kernel.threads.all.get_mut(&tid)
            && let Some(vdso) = thread.vdso
        {
            let is_stale = std::mem::take(&mut thread.has_seen_time) || starts_turn;
            if is_stale || last_syscall(thread).is_none_or(|call| call.reveals_time) {
                vdso.set(tid, kernel.clock)?;
            }
        }
        let slice = TimeSlice::begin(kernel, tid)?;
        let stop = self.resume(kernel, tid)?;
        slice.map(|it| it.end(kernel)).transpose()?;
        if matches!(stop, Stop::Signal(_)) {
            kernel.threads.apply_terminal_stop(tid)?;
        }
        let Some(thread) = kernel.threads.all.get_mut(&tid) else { return Ok(false) };
        match stop {
            Stop::Syscall if thread.delay > 0 => {
                thread.state = State::Stalled(now + std::mem::take(&mut thread.delay));
            }
            Stop::Syscall if self.should_stall(thread) => {
                thread.state = State::Stalled(now + self.rng.below(STALL_MAX));
            }
            Stop::SpinLoop => thread.state = State::Preempted(now + PREEMPTION_TIME),
            Stop::Signal(signal) => self.log(now, |log| log.signal(tid, signal)),
            Stop::Syscall | Stop::Other => {}
        }
        Ok(matches!(thread.state, State::Ready | State::AtSyscall) && !thread.is_stopped)
    }

    /// Runs a thread through the free calls of its hook, to the next stop that counts.
    fn resume(&mut self, kernel: &mut Kernel, tid: Tid) -> Result<Stop> {
        loop {
            let now = kernel.clock.now;
            let observer = self.log.as_mut().map(|log| log.at(now));
            let mut watcher =
                MappingWatcher::new(&mut kernel.disk, kernel.storage.as_mut(), &kernel.metadata);
            let (overlays, effects) = (&mut kernel.overlays, &mut kernel.effects);
            let is_on_host = kernel.roots.current().is_none();
            let watch = |number, args| {
                watcher.on_call(tid, number, args)
                    || is_on_host && host_writes::before_call(overlays, effects, tid, number, args)
            };
            let stop = kernel.threads.resume(tid, now, &mut kernel.entropy, observer, watch)?;
            watcher.result.context("failed to copy a mapped file")?;
            kernel.metadata.add_overlays(kernel.overlays.devices());
            kernel.disk.schedule_scan(now);
            let (Stop::Syscall, Some(channel)) = (stop, &mut self.channel) else { return Ok(stop) };
            if !channel.intercept(kernel, tid)? {
                return Ok(stop);
            }
            if !self.make_ready(kernel, tid)? {
                return Ok(Stop::Other);
            }
        }
    }

    fn should_stall(&mut self, thread: &Thread) -> bool {
        self.injects_stalls
            && last_syscall(thread).is_some_and(|call| call.may_stall)
            && self.rng.below(STALL_ONE_IN) == 0
    }

    fn log(&mut self, now: u64, write: impl FnOnce(&mut Log)) {
        if let Some(log) = &mut self.log {
            write(log.at(now));
        }
    }
}

fn last_syscall(thread: &Thread) -> Option<&'static Syscall> {
    syscall::lookup(thread.syscall_number()?)
}

/// Linux prefers the main thread for a signal that is sent to a process.
fn is_signal_target(thread: &Thread) -> bool {
    thread.tid == thread.pid && thread.state == State::Blocked && thread.may_have_signals
}

/// Whether a thread is runnable, or its blocked call is worth retrying.
fn may_run(kernel: &Kernel, thread: &Thread) -> bool {
    let (now, progress) = (kernel.clock.now, &thread.progress);
    match (thread.state, progress.sync) {
        _ if thread.is_stopped => false,
        (State::Ready | State::AtSyscall, _) => true,
        (State::Stalled(until) | State::Preempted(until), _) => until <= now,
        (State::Blocked, Some(sync)) => kernel.disk.has_completed(sync),
        (State::Blocked, None) => {
            progress.generation != kernel.generation
                || progress.deadline.is_some_and(|deadline| deadline <= now)
        }
        (State::InVfork(_) | State::Zombie, _) => false,
    }
}

fn next_deadline(kernel: &Kernel) -> Option<u64> {
    let deadlines = kernel.threads.all.values().filter_map(|thread| match thread.state {
        _ if thread.is_stopped => None,
        State::Stalled(until) | State::Preempted(until) => Some(until),
        State::Blocked => thread.progress.deadline,
        _ => None,
    });
    deadlines.chain(kernel.next_deadline()).min()
}
