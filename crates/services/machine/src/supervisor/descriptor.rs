//! The supervisor's copy of a program's file descriptor.

use std::os::fd::{AsFd, OwnedFd};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, OFlags, Stat, fcntl_getfl, fstat};
use rustix::io::Result;

/// Shares the file offset and status flags with the original.
pub(super) struct Descriptor {
    pub(super) fd: OwnedFd,
    pub(super) stat: Stat,
}

impl Descriptor {
    pub(super) fn new(fd: OwnedFd) -> Result<Self> {
        Ok(Self { stat: fstat(&fd)?, fd })
    }

    pub(super) const fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.stat.st_mode)
    }

    pub(super) fn is_blocking(&self) -> Result<bool> {
        Ok(!fcntl_getfl(&self.fd)?.contains(OFlags::NONBLOCK))
    }
}

/// Polls a descriptor without blocking.
pub(super) fn readiness(fd: &impl AsFd, events: PollFlags) -> Result<PollFlags> {
    let mut polled = [PollFd::new(fd, events)];
    poll(&mut polled, Some(&Timespec::default()))?;
    Ok(polled[0].revents())
}
