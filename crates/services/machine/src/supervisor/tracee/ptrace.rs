//! Checked wrappers for ptrace, `wait`, `kill` and pidfds.
//!
//! SIGKILL can take a thread out of its stop at any time, and requests then fail with `ESRCH`.
//! That is not an error: queries return `None`, commands do nothing, and [`wait`] reports the
//! death. Every other failure is returned.

use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::{self, Signal};
use nix::unistd::Pid;
use rustix::process::{self, PidfdFlags, PidfdGetfdFlags, WaitOptions};

use super::Tid;
use super::error::{Error, Result};
use crate::supervisor::abi::{int, size};
use crate::supervisor::arch::{Registers, VectorRegisters};

/// As the target of a signal from PID 1: every other process of the machine.
pub(super) const ALL_PROCESSES: Tid = -1;
/// The event message of a syscall-entry stop.
pub(super) const SYSCALL_ENTRY: i32 = 1;

/// Why a thread stopped running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Event {
    /// The seccomp filter intercepted a system call, which has not run yet.
    Seccomp,
    /// A system call starts or ends. Only reported after [`resume_to_syscall`].
    Syscall,
    /// This signal is about to be delivered.
    Signal(i32),
    Clone {
        is_vfork: bool,
    },
    Exec,
    Exited(ExitStatus),
}

fn check<T>(operation: &'static str, tid: Tid, result: nix::Result<T>) -> Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(Errno::ESRCH) => Ok(None),
        Err(cause) => Err(Error::failed(operation, tid, cause)),
    }
}

/// Waits for the next event of any thread. Returns `None` if there are no threads.
pub(crate) fn wait() -> Result<Option<(Tid, Event)>> {
    let options = WaitOptions::from_bits_retain(libc::__WALL.cast_unsigned());
    let (tid, status) = match process::wait(options) {
        Ok(Some((tid, status))) => (tid.as_raw_pid(), status.as_raw()),
        Ok(None) | Err(rustix::io::Errno::CHILD) => return Ok(None),
        Err(cause) => return Err(Error::failed("wait4", ALL_PROCESSES, cause)),
    };
    let event = match (status >> 16, libc::WSTOPSIG(status)) {
        _ if !libc::WIFSTOPPED(status) => Event::Exited(ExitStatus::from_raw(status)),
        (0, signal) if signal == libc::SIGTRAP | 0x80 => Event::Syscall,
        (0, signal) => Event::Signal(signal),
        (libc::PTRACE_EVENT_SECCOMP, _) => Event::Seccomp,
        (libc::PTRACE_EVENT_EXEC, _) => Event::Exec,
        (event, _) => Event::Clone { is_vfork: event == libc::PTRACE_EVENT_VFORK },
    };
    Ok(Some((tid, event)))
}

/// Subscribes to all [`Event`]s of a thread and its descendants.
pub(crate) fn set_options(tid: Tid) -> Result<()> {
    let options = Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACEFORK
        | Options::PTRACE_O_TRACEVFORK
        | Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_TRACESYSGOOD
        | Options::PTRACE_O_TRACEEXEC
        | Options::PTRACE_O_EXITKILL;
    check("PTRACE_SETOPTIONS", tid, ptrace::setoptions(Pid::from_raw(tid), options)).map(drop)
}

pub(crate) fn resume(tid: Tid, signal: Option<i32>) -> Result<()> {
    check("PTRACE_CONT", tid, restart(tid, false, signal)).map(drop)
}

pub(crate) fn resume_to_syscall(tid: Tid, signal: Option<i32>) -> Result<()> {
    check("PTRACE_SYSCALL", tid, restart(tid, true, signal)).map(drop)
}

#[expect(unsafe_code, reason = "nix's wrappers cannot pass a real-time signal")]
fn restart(tid: Tid, stops_at_syscall: bool, signal: Option<i32>) -> nix::Result<()> {
    let request = if stops_at_syscall { libc::PTRACE_SYSCALL } else { libc::PTRACE_CONT };
    let signal = libc::c_long::from(signal.unwrap_or(0));
    // SAFETY: these two requests ignore the address, and take the data as a number.
    let result =
        unsafe { libc::ptrace(request, tid, std::ptr::null_mut::<libc::c_void>(), signal) };
    Errno::result(result).map(drop)
}

pub(crate) fn single_step(tid: Tid) -> Result<()> {
    check("PTRACE_SINGLESTEP", tid, ptrace::step(Pid::from_raw(tid), None)).map(drop)
}

pub(crate) fn registers(tid: Tid) -> Result<Option<Registers>> {
    check("PTRACE_GETREGS", tid, Registers::read(Pid::from_raw(tid)))
}

pub(crate) fn set_registers(tid: Tid, registers: &Registers) -> Result<()> {
    check("PTRACE_SETREGS", tid, registers.write(Pid::from_raw(tid))).map(drop)
}

pub(super) fn vector_registers(tid: Tid) -> Result<Option<VectorRegisters>> {
    check("PTRACE_GETREGSET", tid, VectorRegisters::read(Pid::from_raw(tid)))
}

/// The detail of the current event, such as the ID of a new thread.
pub(crate) fn event_message(tid: Tid) -> Result<Option<i32>> {
    let message = check("PTRACE_GETEVENTMSG", tid, ptrace::getevent(Pid::from_raw(tid)))?;
    Ok(message.map(|message| int(message.cast_unsigned())))
}

/// Writes a word, even to read-only memory.
pub(super) fn poke(tid: Tid, address: u64, word: [u8; 8]) -> Result<()> {
    let address = std::ptr::without_provenance_mut(size(address));
    match ptrace::write(Pid::from_raw(tid), address, i64::from_ne_bytes(word)) {
        Err(Errno::EIO | Errno::EFAULT) => Err(Error::BadAddress),
        result => check("PTRACE_POKEDATA", tid, result).map(drop),
    }
}

pub(crate) fn kill(pid: Tid, signal: Signal) -> Result<()> {
    check("kill", pid, signal::kill(Pid::from_raw(pid), signal)).map(drop)
}

/// A handle for copying the file descriptors of a process.
pub(crate) struct PidFd(Tid, OwnedFd);

impl PidFd {
    pub(crate) fn of_process(pid: Tid) -> Result<Self> {
        Self::open("pidfd_open", pid, PidfdFlags::empty())
    }

    pub(super) fn of_thread(tid: Tid) -> Result<Self> {
        let operation = "pidfd_open (needs Linux 6.9 if the main thread exits first)";
        Self::open(operation, tid, PidfdFlags::from_bits_retain(libc::PIDFD_THREAD))
    }

    fn open(operation: &'static str, tid: Tid, flags: PidfdFlags) -> Result<Self> {
        let id = process::Pid::from_raw(tid).expect("thread IDs are positive");
        let fd = process::pidfd_open(id, flags);
        fd.map(|fd| Self(tid, fd)).map_err(|cause| Error::failed(operation, tid, cause))
    }

    /// Returns `None` if the descriptor is not open.
    pub(crate) fn duplicate(&self, fd: i32) -> Result<Option<OwnedFd>> {
        match process::pidfd_getfd(&self.1, fd, PidfdGetfdFlags::empty()) {
            Ok(copy) => Ok(Some(copy)),
            Err(rustix::io::Errno::BADF | rustix::io::Errno::SRCH) => Ok(None),
            Err(cause) => Err(Error::failed("pidfd_getfd", self.0, cause)),
        }
    }
}
