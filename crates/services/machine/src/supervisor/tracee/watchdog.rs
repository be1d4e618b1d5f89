//! Kills a thread that never returns to the supervisor, and reports why.
//!
//! Before that, the watchdog interrupts the thread a few times so that the supervisor can look for
//! a spin loop. An interruption alone does not change the run. It also interrupts a thread that
//! waits for the other end of a named pipe.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use nix::sys::signal::Signal;

use super::Tid;
use super::named_pipe::AwaitedPipe;
use super::procfs::{self, Activity, TICKS_PER_SECOND};
use super::ptrace::{self, Event};
use crate::supervisor::abi::{int, register};
use crate::wire::MachineEvent;

/// How an interruption appears to the supervisor.
pub(super) const INTERRUPT: Event = Event::Signal(Signal::SIGSTOP as i32);

const CHECK_INTERVAL: Duration = Duration::from_millis(25);
/// Most machines are idle most of the time, and each has its own watchdog.
const IDLE_INTERVAL: Duration = Duration::from_millis(100);
/// The CPU time that a thread may use between two intercepted calls.
const CPU_SECONDS_MAX: u64 = 5;
/// A thread that is asleep in this many consecutive checks will never wake up.
const ASLEEP_MAX: u32 = 80;

#[derive(Default)]
pub(super) struct Watchdog {
    /// The step number in the upper half and the running thread in the lower, or 0 if disarmed.
    running: AtomicU64,
    verdict: Mutex<Option<MachineEvent>>,
    pipe: Mutex<Option<AwaitedPipe>>,
}

impl Watchdog {
    pub(super) fn start() -> Arc<Self> {
        let watchdog = Arc::<Self>::default();
        let shared = Arc::clone(&watchdog);
        std::thread::spawn(move || shared.watch());
        watchdog
    }

    pub(super) fn arm(&self, step: u32, tid: Tid) {
        self.running.store(u64::from(step) << 32 | register(tid), Ordering::Relaxed);
    }

    pub(super) fn disarm(&self) {
        self.running.store(0, Ordering::Relaxed);
    }

    /// Why the watchdog killed a process, if it did.
    pub(super) fn take_verdict(&self) -> Option<MachineEvent> {
        self.verdict.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// The pipe that the running thread was waiting for, if that is why it was interrupted.
    pub(super) fn pipe(&self) -> MutexGuard<'_, Option<AwaitedPipe>> {
        self.pipe.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn watch(&self) {
        let (mut previous, mut start_ticks, mut asleep, mut checks) = (0, None, 0, 0_u32);
        let (mut last_ticks, mut is_idle) = (0, false);
        loop {
            std::thread::sleep(if is_idle { IDLE_INTERVAL } else { CHECK_INTERVAL });
            let running = self.running.load(Ordering::Relaxed);
            is_idle = running == 0;
            if is_idle {
                continue;
            }
            if std::mem::replace(&mut previous, running) != running {
                (start_ticks, asleep, checks) = (None, 0, 0);
                continue;
            }
            let tid = int(running);
            let Some(Activity { state, cpu_ticks }) = procfs::activity(tid) else { continue };
            asleep = if state == 'S' { asleep + 1 } else { 0 };
            // On a busy computer, the thread may not have run since the last check.
            let has_run = std::mem::replace(&mut last_ticks, cpu_ticks) != cpu_ticks || checks == 0;
            checks += u32::from(has_run);
            let used = cpu_ticks.saturating_sub(*start_ticks.get_or_insert(cpu_ticks));
            if let Some(verdict) = diagnose(tid, used, asleep) {
                self.set_verdict(verdict);
                self.signal(tid, Signal::SIGKILL);
            } else if asleep > 0
                && let Some(pipe) = AwaitedPipe::find(tid)
            {
                *self.pipe() = Some(pipe);
                self.signal(tid, Signal::SIGSTOP);
            } else if has_run && checks.is_power_of_two() && asleep == 0 {
                self.signal(tid, Signal::SIGSTOP);
            }
        }
    }

    fn signal(&self, tid: Tid, signal: Signal) {
        if let Err(error) = ptrace::kill(tid, signal) {
            self.set_verdict(MachineEvent::Broken(error.to_string()));
        }
    }

    fn set_verdict(&self, verdict: MachineEvent) {
        *self.verdict.lock().unwrap_or_else(PoisonError::into_inner) = Some(verdict);
    }
}

fn diagnose(tid: Tid, cpu_ticks: u64, asleep: u32) -> Option<MachineEvent> {
    if cpu_ticks >= CPU_SECONDS_MAX * TICKS_PER_SECOND {
        let thread = procfs::describe(tid);
        let text = format!("{thread} used {CPU_SECONDS_MAX} s of CPU time without blocking");
        return Some(MachineEvent::Spins(text));
    }
    (asleep >= ASLEEP_MAX).then(|| {
        let call = procfs::current_syscall(tid).map(|(call, _)| format!("the system call {call}"));
        let (thread, place) = (procfs::describe(tid), call.as_deref().unwrap_or("the kernel"));
        MachineEvent::Unsupported(format!(
            "{thread} is blocked in {place}, which cannot be simulated"
        ))
    })
}
