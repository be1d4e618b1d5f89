//! The `stat` calls, which interpreters make thousands of times while they start.
//!
//! Letting the thread run the call and then rewriting the result takes two stops. So the supervisor
//! looks up descriptors and plain absolute paths itself, and leaves only the rest to the thread.

use std::os::fd::OwnedFd;

use nix::libc;
use rustix::fs::{CWD, FileType, Mode, OFlags, ResolveFlags, openat2};
use rustix::io::Errno;

use super::handler::{Outcome, Result};
use super::users;
use crate::supervisor::abi::{Stat, Timespec, int};
use crate::supervisor::clock::TICK;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::namespaces::UID;
use crate::supervisor::tracee::{Call, IfMapped};

pub(super) fn fstat(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, buffer, ..] = call.args;
    let file = kernel.threads.duplicate(call.pid, int(fd))?;
    respond(kernel, call, file, buffer)
}

pub(super) fn fstatat(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [_, path, buffer, flags, ..] = call.args;
    let file = look_up(kernel, call, path, int(flags))?;
    respond(kernel, call, file, buffer)
}

pub(super) fn stat(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = look_up(kernel, call, call.args[0], 0)?;
    respond(kernel, call, file, call.args[1])
}

pub(super) fn lstat(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = look_up(kernel, call, call.args[0], libc::AT_SYMLINK_NOFOLLOW)?;
    respond(kernel, call, file, call.args[1])
}

/// Returns `None` if the thread must find the file itself.
fn look_up(kernel: &mut Kernel, call: &Call, path: u64, flags: i32) -> Result<Option<OwnedFd>> {
    let Some(path) = call.memory.path(path).if_mapped()? else { return Ok(None) };
    if let Some(bytecode) = &mut kernel.bytecode {
        bytecode.on_stat(&path, &kernel.roots);
    }
    let flags = match flags {
        libc::AT_EMPTY_PATH if path.as_os_str().is_empty() => {
            return Ok(kernel.threads.duplicate(call.pid, int(call.args[0]))?);
        }
        0 if path.is_absolute() => OFlags::PATH,
        libc::AT_SYMLINK_NOFOLLOW if path.is_absolute() => OFlags::PATH | OFlags::NOFOLLOW,
        _ => return Ok(None),
    };

    // Before Linux 6.10, even this descriptor's close looks like a reader to a pipe's writer.
    if rustix::fs::lstat(&path).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode).is_fifo()) {
        return Ok(None);
    }

    // A symlink may lead to /proc/self, which is another directory for the supervisor.
    match openat2(CWD, &path, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS) {
        Err(Errno::NOENT) => Err(Errno::NOENT.into()),
        result => Ok(result.ok()),
    }
}

fn respond(kernel: &mut Kernel, call: &Call, file: Option<OwnedFd>, buffer: u64) -> Result {
    let Some(file) = file else {
        if kernel.threads.execute(call)? == 0 {
            call.memory.update(buffer, |stat| rewrite(kernel, call, stat))?;
        }
        return Ok(Outcome::Continue);
    };
    let mut stat = as_seen_by_program(&rustix::fs::fstat(file)?);
    rewrite(kernel, call, &mut stat);
    call.memory.store(buffer, &stat)?;
    Ok(Outcome::SUCCESS)
}

/// Leaves out the times that [`rewrite`] never reads.
fn as_seen_by_program(stat: &rustix::fs::Stat) -> Stat {
    // The program's user is root in the supervisor's namespace.
    let [st_uid, st_gid] = [stat.st_uid, stat.st_gid].map(|id| if id == 0 { UID } else { id });
    Stat {
        st_dev: stat.st_dev,
        st_ino: stat.st_ino,
        st_mode: stat.st_mode,
        st_nlink: stat.st_nlink,
        st_uid,
        st_gid,
        st_rdev: stat.st_rdev,
        st_size: stat.st_size,
        st_blksize: stat.st_blksize,
        st_blocks: stat.st_blocks,
        st_mtime: Timespec { tv_sec: stat.st_mtime.cast_unsigned(), tv_nsec: stat.st_mtime_nsec },
        ..Stat::default()
    }
}

fn rewrite(kernel: &mut Kernel, call: &Call, stat: &mut Stat) {
    kernel.metadata.rewrite(stat, kernel.clock);
    if let Some(credentials) = users::credentials(kernel, call.tid) {
        stat.st_uid = users::file_owner(credentials);
        stat.st_gid = credentials.group.effective;
    } else {
        // Otherwise, the system's files would only belong to the program if the user is root.
        stat.st_uid = UID;
        stat.st_gid = UID;
    }
    // A file that was just changed must not seem to be from the future.
    if stat.st_ctime.nanos().abs_diff(kernel.clock.realtime()) < TICK {
        kernel.threads.all.entry(call.tid).and_modify(|thread| thread.has_seen_time = true);
    }
}
