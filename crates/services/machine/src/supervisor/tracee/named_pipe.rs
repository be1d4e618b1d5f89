//! A thread's wait for the other end of a named pipe.
//!
//! Most calls to `open` run natively, and intercepting them all would slow every program down. So
//! the thread really blocks, and the watchdog finds it there. No other thread runs in the meantime,
//! so it does not matter how long that takes. The call then becomes an intercepted one, and the
//! supervisor keeps the thread's end of the pipe open until the call can complete.

use std::os::fd::OwnedFd;
use std::path::Path;

use nix::libc;
use rustix::event::PollFlags;
use rustix::fs::{FileType, Mode, OFlags};
use rustix::io::{Errno, Result};

use super::memory::Memory;
use super::{Tid, procfs};
use crate::supervisor::abi::{int, register};
use crate::supervisor::descriptor::readiness;

/// A named pipe in whose `open` a thread sleeps.
pub(super) struct AwaitedPipe {
    /// Only locates the pipe. Opening an end would wake the thread.
    place: OwnedFd,
    is_reader: bool,
}

/// The end that the supervisor holds for a blocked thread.
pub(crate) struct PipeEnd {
    fd: OwnedFd,
    is_reader: bool,
}

impl AwaitedPipe {
    /// Returns `None` if a sleeping thread waits for something else.
    pub(super) fn find(tid: Tid) -> Option<Self> {
        let (call, args) = procfs::current_syscall(tid)?;
        let [directory, name, flags] = match (call.name(), args.as_slice()) {
            ("openat", &[directory, name, flags, ..]) => [directory, name, flags],
            ("open", &[name, flags, ..]) => [register(libc::AT_FDCWD), name, flags],
            ("creat", &[name, ..]) => [register(libc::AT_FDCWD), name, register(libc::O_WRONLY)],
            _ => return None,
        };

        let path = procfs::resolve(tid, int(directory), &Memory(tid).path(name).ok()?);
        let place = open(&path, OFlags::PATH).ok()?;
        let kind = FileType::from_raw_mode(rustix::fs::fstat(&place).ok()?.st_mode);
        let is_reader = int(flags) & libc::O_ACCMODE == libc::O_RDONLY;

        kind.is_fifo().then_some(Self { place, is_reader })
    }

    /// The thread must have been interrupted.
    pub(super) fn open(self) -> Result<PipeEnd> {
        let Self { place, is_reader } = self;
        let path = procfs::fd_path(&place);

        // A writer can only open a pipe without blocking if it has a reader.
        let reader = open(&path, OFlags::RDONLY)?;
        let fd = if is_reader { reader } else { open(&path, OFlags::WRONLY)? };
        Ok(PipeEnd { fd, is_reader })
    }
}

impl PipeEnd {
    /// Whether the other end has been opened. A writer counts even if it has left again.
    pub(crate) fn has_partner(&self) -> Result<bool> {
        let events = readiness(&self.fd, PollFlags::IN)?;
        if !self.is_reader {
            return Ok(!events.contains(PollFlags::ERR));
        }

        // Without events, the pipe is empty. A read then reports its end, unless it has a writer.
        Ok(!events.is_empty() || rustix::io::read(&self.fd, &mut [0_u8; 1]) == Err(Errno::AGAIN))
    }

    /// While the result is open, the thread's own call does not block.
    pub(crate) fn open_other_end(&self) -> Result<OwnedFd> {
        let access = if self.is_reader { OFlags::WRONLY } else { OFlags::RDONLY };
        open(&procfs::fd_path(&self.fd), access)
    }

    pub(crate) fn device(&self) -> Result<u64> {
        Ok(rustix::fs::fstat(&self.fd)?.st_dev)
    }
}

fn open(path: &Path, access: OFlags) -> Result<OwnedFd> {
    rustix::fs::open(path, access | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())
}
