//! The state of one traced thread, and of the system call at which it is stopped.

use std::os::fd::OwnedFd;

use syscalls::Sysno;

use super::error::{IfMapped, Result};
use super::memory::Memory;
use super::named_pipe::PipeEnd;
use super::vdso::VdsoClock;
use super::{Tid, ptrace};
use crate::container::User;
use crate::supervisor::abi::{int, size};
use crate::supervisor::arch::Registers;

#[derive(Default)]
pub(crate) struct Thread {
    pub(crate) tid: Tid,
    pub(crate) pid: Tid,
    pub(crate) state: State,
    pub(crate) progress: Progress,
    pub(crate) vdso: Option<VdsoClock>,
    pub(crate) hook: Hook,
    /// In a container, the IDs that it believes it has.
    pub(crate) credentials: Option<Credentials>,
    pub(crate) freeze: Option<Freeze>,
    /// Whether it has just seen a timestamp that may be ahead of its vDSO clock.
    pub(crate) has_seen_time: bool,
    /// How long to stall it at its next call.
    pub(crate) delay: u64,
    /// Whether a signal has stopped its process.
    pub(crate) is_stopped: bool,
    /// For a main thread, a change that the parent has not waited for yet.
    pub(crate) job_change: Option<JobChange>,
    /// False if no signal can be pending. Finding out for certain is slow.
    pub(crate) may_have_signals: bool,
    /// The number of consecutive calls that only polled or read the clock.
    pub(crate) busy_polls: u32,
    /// The result of the current call, if the kernel has already run it.
    pub(crate) result: Option<i64>,
    /// The registers at the start of the last intercepted call.
    pub(super) registers: Option<Registers>,
    /// The signal to deliver when the thread resumes.
    pub(super) signal: Option<i32>,
    /// How often it was preempted in a spin loop since its last call.
    pub(super) preemptions: u32,
    /// Whether `execve` has made the real cycle counter readable again.
    pub(super) needs_counter_trap: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum State {
    #[default]
    Ready,
    /// Stopped at a system call that has not been handled yet.
    AtSyscall,
    /// Like `AtSyscall`, but delayed until this time.
    Stalled(u64),
    /// Its call cannot complete yet, and will be retried.
    Blocked,
    /// Caught in a spin loop. Other threads run until this time.
    Preempted(u64),
    /// Suspended until this child exits or calls `execve`.
    InVfork(Tid),
    /// A main thread that exited before the other threads of its process.
    Zombie,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum JobChange {
    /// Stopped by this signal.
    Stopped(i32),
    Continued,
}

#[derive(Clone, Copy)]
pub(crate) struct Credentials {
    pub(crate) user: Ids,
    pub(crate) group: Ids,
    /// Whether it still has the further groups that its container started with.
    pub(crate) has_added_groups: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Ids {
    pub(crate) real: u32,
    pub(crate) effective: u32,
    pub(crate) saved: u32,
}

impl From<User> for Credentials {
    fn from(User { uid, gid }: User) -> Self {
        let [user, group] = [uid, gid].map(|id| Ids { real: id, effective: id, saved: id });
        Self { user, group, has_added_groups: true }
    }
}

/// The hook in a thread's process.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Hook {
    #[default]
    None,
    /// It reports stacks without being asked.
    Reporting,
    Python {
        has_tasks: bool,
    },
}

/// The start of a section in which a thread's calls take no time.
pub(crate) struct Freeze {
    pub(crate) since: u64,
    pub(crate) vdso_time: Option<u64>,
}

/// What a blocked call remembers between attempts.
#[derive(Default)]
pub(crate) struct Progress {
    pub(crate) deadline: Option<u64>,
    /// The machine's generation at the last attempt.
    pub(crate) generation: u64,
    /// When a futex wait began.
    pub(crate) since: u64,
    /// Whether its futex was woken.
    pub(crate) is_woken: bool,
    /// Whether the call blocks only to slow down a busy loop.
    pub(crate) is_throttled: bool,
    /// The bytes that the supervisor has read or written on the thread's behalf.
    pub(crate) transferred: usize,
    /// Whether to retry even if nothing else happens.
    pub(crate) retry: bool,
    /// The number of the disk sync that it waits for.
    pub(crate) sync: Option<u64>,
    /// A copy of the epoll descriptor that it waits for.
    pub(crate) epoll: Option<OwnedFd>,
    /// Its end of the named pipe that it is opening.
    pub(crate) pipe: Option<PipeEnd>,
}

/// An intercepted system call.
pub(crate) struct Call {
    pub(crate) tid: Tid,
    pub(crate) pid: Tid,
    pub(crate) number: u64,
    pub(crate) args: [u64; 6],
    pub(crate) memory: Memory,
    pub(crate) is_first_attempt: bool,
    pub(crate) progress: Progress,
}

/// The arguments of a blocked futex wait.
#[derive(Clone, Copy)]
pub(crate) struct FutexWait {
    memory: Memory,
    pub(crate) address: u64,
    pub(crate) operation: i32,
    expected: i32,
}

impl Thread {
    /// The number of the last intercepted call.
    pub(crate) fn syscall_number(&self) -> Option<u64> {
        self.registers.as_ref().map(Registers::syscall_number)
    }

    /// The descriptor that it is waiting to read from, if any.
    pub(crate) fn blocked_read(&self) -> Option<i32> {
        let registers = self.registers.as_ref().filter(|_| self.state == State::Blocked)?;
        let call = Sysno::new(size(registers.syscall_number()))?;
        matches!(call, Sysno::read | Sysno::readv).then(|| int(registers.args()[0]))
    }

    /// The call to handle, if any. If it blocks, the caller must put its progress back.
    pub(crate) fn take_call(&mut self) -> Option<Call> {
        let is_first_attempt = match self.state {
            State::AtSyscall | State::Stalled(_) => true,
            State::Blocked => false,
            _ => return None,
        };
        let registers = self.registers.as_ref()?;
        Some(Call {
            tid: self.tid,
            pid: self.pid,
            number: registers.syscall_number(),
            args: registers.args(),
            memory: Memory(self.tid),
            is_first_attempt,
            progress: std::mem::take(&mut self.progress),
        })
    }

    /// Makes the current call return `result`. The kernel skips it, unless it has already run.
    pub(crate) fn set_result(&mut self, result: i64) -> Result<()> {
        self.result = Some(result);
        let Some(registers) = &self.registers else { return Ok(()) };
        ptrace::set_registers(self.tid, &registers.skipping_syscall(result))
    }

    /// The futex that the thread waits for, unless it has been woken.
    pub(crate) fn futex_wait(&self) -> Option<FutexWait> {
        let is_waiting = self.state == State::Blocked && !self.progress.is_woken;
        let registers = self.registers.as_ref().filter(|_| is_waiting)?;
        let [address, operation, expected, ..] = registers.args();
        (size(registers.syscall_number()) == Sysno::futex as usize).then_some(FutexWait {
            memory: Memory(self.tid),
            address,
            operation: int(operation),
            expected: int(expected),
        })
    }
}

impl FutexWait {
    /// Whether the futex word has changed since the wait began.
    pub(crate) fn has_changed(self) -> Result<bool> {
        let word = self.memory.load::<i32>(self.address).if_mapped()?;
        Ok(word.is_some_and(|word| word != self.expected))
    }
}
