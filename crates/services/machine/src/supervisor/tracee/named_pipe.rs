//! A thread's wait for the other end of a named pipe.
//!
//! Most calls to `open` run natively, and intercepting them all would slow every program down. So
//! the thread really blocks, and the watchdog finds it there. No other thread runs in the meantime,
//! so it does not matter how long that takes. The call then becomes an intercepted one, and the
//! supervisor keeps the thread's end of the pipe open until the call can complete.
//!
//! Linux releases the thread as soon as the other end is opened, even if it is closed again at
//! once. That mostly happens unseen too, and perhaps on another machine, so the supervisor looks
//! for what it leaves behind: a hangup for a reader, and an inotify event for a writer.

use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use nix::libc;
use rustix::event::PollFlags;
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use rustix::fs::{FileType, Mode, OFlags};
use rustix::io::{Errno, Result};

use super::memory::Memory;
use super::{Tid, procfs};
use crate::supervisor::abi::{int, register};
use crate::supervisor::descriptor::readiness;

/// A named pipe in whose `open` a thread sleeps.
pub(super) struct AwaitedPipe {
    path: PathBuf,
    is_reader: bool,
}

/// The end that the supervisor holds for a blocked thread.
pub(crate) struct PipeEnd {
    fd: OwnedFd,
    is_reader: bool,
    /// Gets an event from a partner, unless the pipe itself shows that there was one.
    watch: Option<OwnedFd>,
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
        let kind = FileType::from_raw_mode(rustix::fs::stat(&path).ok()?.st_mode);
        let is_reader = int(flags) & libc::O_ACCMODE == libc::O_RDONLY;

        kind.is_fifo().then_some(Self { path, is_reader })
    }

    /// The thread must have been interrupted.
    pub(super) fn open(self) -> Result<PipeEnd> {
        if self.is_reader { PipeEnd::reader(&self.path) } else { PipeEnd::writer(&self.path) }
    }
}

impl PipeEnd {
    fn reader(path: &Path) -> Result<Self> {
        let fd = open(path, OFlags::RDONLY)?;

        // What an earlier writer has left is no sign of a new one.
        let has_old_data = readiness(&fd, PollFlags::IN)?.contains(PollFlags::IN);
        let watch = has_old_data.then(|| watch(&fd, WatchFlags::MODIFY)).transpose()?;
        Ok(Self { fd, is_reader: true, watch })
    }

    fn writer(path: &Path) -> Result<Self> {
        let reader = stand_in_reader(path)?;
        let fd = open(path, OFlags::WRONLY)?;
        drop(reader);

        let watch = watch(&fd, WatchFlags::CLOSE_NOWRITE | WatchFlags::MODIFY)?;
        Ok(Self { fd, is_reader: false, watch: Some(watch) })
    }

    /// Whether the other end has been opened, even if it has been closed again.
    pub(crate) fn has_partner(&self) -> Result<bool> {
        if let Some(watch) = &self.watch
            && !readiness(watch, PollFlags::IN)?.is_empty()
        {
            return Ok(true);
        }

        let events = readiness(&self.fd, PollFlags::IN)?;
        if !self.is_reader {
            return Ok(!events.contains(PollFlags::ERR));
        }
        if !events.is_empty() {
            return Ok(events.contains(PollFlags::HUP) || self.watch.is_none());
        }

        // The pipe is empty. A read then reports its end, unless it has a writer.
        Ok(rustix::io::read(&self.fd, &mut [0_u8; 1]) == Err(Errno::AGAIN))
    }

    /// While the result is open, the thread's own call does not block. Other ends that still
    /// wait then have to [`forget_stand_in`](Self::forget_stand_in).
    pub(crate) fn open_other_end(&self) -> Result<OwnedFd> {
        let path = procfs::fd_path(&self.fd);
        if self.is_reader { open(&path, OFlags::WRONLY) } else { stand_in_reader(&path) }
    }

    /// A reader would take the supervisor's writer for a partner that has come and gone.
    pub(crate) fn forget_stand_in(&mut self) -> Result<()> {
        if self.is_reader {
            *self = Self::reader(&procfs::fd_path(&self.fd))?;
        }
        Ok(())
    }

    pub(crate) fn device(&self) -> Result<u64> {
        Ok(rustix::fs::fstat(&self.fd)?.st_dev)
    }
}

/// A writer can only open a pipe without blocking if it has a reader. This one is also open for
/// writing, so that no waiting writer takes it for a partner.
fn stand_in_reader(path: &Path) -> Result<OwnedFd> {
    open(path, OFlags::RDWR)
}

fn watch(pipe: &OwnedFd, events: WatchFlags) -> Result<OwnedFd> {
    let watch = inotify::init(CreateFlags::CLOEXEC)?;
    inotify::add_watch(&watch, procfs::fd_path(pipe), events)?;
    Ok(watch)
}

fn open(path: &Path, access: OFlags) -> Result<OwnedFd> {
    rustix::fs::open(path, access | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())
}
