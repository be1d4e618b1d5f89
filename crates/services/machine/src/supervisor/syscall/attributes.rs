//! Calls that change a file's times, mode or owner. The real kernel runs them, and the supervisor
//! records the resulting times.

use std::{fs, io};

use nix::libc;
use rustix::io::Errno;

use super::handler::{Outcome, Result};
use super::paths::PathArg;
use super::users;
use crate::supervisor::abi::{Timespec, Timeval, int};
use crate::supervisor::fs::Touch;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{Call, procfs};

/// How a call names its file.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    Fd,
    Path,
    /// A path whose last symlink is not followed.
    Link,
    /// A directory descriptor and a path, with these `AT_` flags.
    Relative(u64),
}

/// In a container, any change of owner succeeds if the file exists and `CHOWN` is not dropped.
pub(super) fn chown(kernel: &mut Kernel, call: &Call, subject: Subject) -> Result {
    if kernel.roots.current().is_none() {
        return change(kernel, call, subject);
    }
    look_up(call, subject)?.map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::IO))?;

    let user_argument = if matches!(subject, Subject::Relative(_)) { 2 } else { 1 };
    if !users::may_change_owner(kernel, call, user_argument) {
        return Err(Errno::PERM.into());
    }
    Ok(Outcome::SUCCESS)
}

pub(super) fn change(kernel: &mut Kernel, call: &Call, subject: Subject) -> Result {
    execute(kernel, call, subject, Touch::Status)
}

pub(super) fn utimensat(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [_, _, times, flags, ..] = call.args;
    set_times(kernel, call, Subject::Relative(flags), call.memory.load_optional(times)?)
}

pub(super) fn utimes(kernel: &mut Kernel, call: &Call, subject: Subject, times: u64) -> Result {
    let convert =
        |Timeval { tv_sec, tv_usec }| Timespec { tv_sec, tv_nsec: tv_usec.wrapping_mul(1_000) };
    let times = call.memory.load_optional::<[Timeval; 2]>(times)?;
    set_times(kernel, call, subject, times.map(|times| times.map(convert)))
}

pub(super) fn utime(kernel: &mut Kernel, call: &mut Call) -> Result {
    let times = call.memory.load_optional::<[u64; 2]>(call.args[1])?;
    let times = times.map(|times| times.map(|tv_sec| Timespec { tv_sec, tv_nsec: 0 }));
    set_times(kernel, call, Subject::Path, times)
}

fn set_times(
    kernel: &mut Kernel,
    call: &Call,
    subject: Subject,
    times: Option<[Timespec; 2]>,
) -> Result {
    let now = Timespec::from_nanos(kernel.clock.realtime());
    let times = times.unwrap_or([now; 2]).map(|time| match time.tv_nsec.cast_signed() {
        libc::UTIME_OMIT => None,
        libc::UTIME_NOW => Some(now),
        _ => Some(time),
    });
    match times {
        [None, None] => Ok(Outcome::Continue),
        [accessed, modified] => execute(kernel, call, subject, Touch::Set { accessed, modified }),
    }
}

fn execute(kernel: &mut Kernel, call: &Call, subject: Subject, touch: Touch) -> Result {
    if kernel.threads.execute(call)? != 0 {
        return Ok(Outcome::Continue);
    }
    if let Ok(file) = look_up(call, subject)? {
        kernel.metadata.touch((&file).into(), touch, kernel.clock);
    }
    Ok(Outcome::Continue)
}

fn look_up(call: &Call, subject: Subject) -> Result<io::Result<fs::Metadata>> {
    let [fd, path, ..] = call.args;
    Ok(match subject {
        Subject::Path => fs::metadata(PathArg::Cwd(0).resolve(call)?),
        Subject::Link => fs::symlink_metadata(PathArg::Cwd(0).resolve(call)?),
        Subject::Relative(flags) if path != 0 && call.memory.load::<u8>(path)? != 0 => {
            match int(flags) & libc::AT_SYMLINK_NOFOLLOW {
                0 => fs::metadata(PathArg::At(1).resolve(call)?),
                _ => fs::symlink_metadata(PathArg::At(1).resolve(call)?),
            }
        }
        Subject::Fd | Subject::Relative(_) => {
            fs::metadata(procfs::of_descriptor(call.tid, int(fd)))
        }
    })
}
