//! The signature of a syscall handler, and what it can return.

use rustix::io::Errno;

use crate::supervisor::abi::int;
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{self, Call};

/// Called once per attempt, while the thread is stopped.
pub(super) type Handler = fn(&mut Kernel, &mut Call) -> Result;

pub(super) type Result<T = Outcome> = std::result::Result<T, Error>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Resume the thread. The real kernel runs the call, unless the handler has executed it.
    Continue,
    /// Resume the thread with this result.
    Return(i64),
    /// Keep the thread stopped, and try again later.
    Block,
}

pub(super) enum Error {
    /// The call fails with this error, and the program continues.
    Errno(Errno),
    /// The machine must stop.
    Fatal(anyhow::Error),
}

impl Outcome {
    pub(super) const SUCCESS: Self = Self::Return(0);

    pub(super) fn count(count: impl TryInto<i64>) -> Self {
        Self::Return(count.try_into().unwrap_or(i64::MAX))
    }
}

impl From<Errno> for Error {
    fn from(errno: Errno) -> Self {
        Self::Errno(errno)
    }
}

impl From<anyhow::Error> for Error {
    fn from(error: anyhow::Error) -> Self {
        Self::Fatal(error)
    }
}

impl From<tracee::Error> for Error {
    fn from(error: tracee::Error) -> Self {
        match error {
            tracee::Error::BadAddress => Self::Errno(Errno::FAULT),
            tracee::Error::Failed { .. } => Self::Fatal(error.into()),
        }
    }
}

/// Copies the caller's descriptor `fd`, or fails with `EBADF`.
pub(super) fn descriptor(kernel: &Kernel, call: &Call, fd: u64) -> Result<Descriptor> {
    Ok(Descriptor::new(kernel.threads.duplicate(call.pid, int(fd))?.ok_or(Errno::BADF)?)?)
}

/// Converts the result of a call that the kernel has executed.
pub(super) fn check(result: i64) -> Result<u64> {
    let errno = |_| Errno::from_raw_os_error(int(result.unsigned_abs())).into();
    u64::try_from(result).map_err(errno)
}
