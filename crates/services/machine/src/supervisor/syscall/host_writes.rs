//! Watches the calls that may change the host's files, so that the machine gets its own copy first.
//!
//! Some of them run natively. Their stops are not scheduler steps, so watching does not change the
//! run.

use std::path::PathBuf;

use nix::libc::{self, O_CREAT, O_DIRECTORY, O_RDWR, O_TRUNC, O_WRONLY, W_OK};
use syscalls::Sysno;

use super::paths::PathArg::{self, At, Cwd};
use crate::supervisor::abi::{SUN_PATH, int, size};
use crate::supervisor::effects::Effects;
use crate::supervisor::fs::{Intent, Overlays};
use crate::supervisor::tracee::{Memory, Tid, ptrace};

/// The event message of a stop that is only for this module.
pub(super) const STOP: u16 = 2;

const OPEN_TO_WRITE: i32 = O_WRONLY | O_RDWR | O_CREAT | O_TRUNC;

/// What a call does to the files that it names.
pub(super) struct Usage {
    paths: &'static [(PathArg, Intent)],
    /// If this is set, the call only matters if the argument at this index has one of these flags.
    pub(super) flags: Option<(u8, i32)>,
}

/// Sees a call of a host program before it runs. Returns true if it has stopped only for that.
pub(in crate::supervisor) fn before_call(
    overlays: &mut Overlays,
    effects: &mut Effects,
    tid: Tid,
    number: u64,
    args: [u64; 6],
) -> bool {
    let Some(call) = Sysno::new(size(number)) else { return false };
    let Some(usage) = usage_of(call) else { return false };

    for (path, intent) in named_paths(call, &usage, tid, args) {
        if let Err(error) = overlays.prepare(&path, intent) {
            effects.warn_read_only(&error);
        }
    }

    ptrace::event_message(tid).is_ok_and(|message| message == Some(STOP.into()))
}

/// Calls are matched by name, because many of them exist only on x86-64.
pub(super) fn usage_of(call: Sysno) -> Option<Usage> {
    use Intent::{Create, Enter, Inspect, Move, Remove, Write};

    let paths: &[_] = match call.name() {
        "stat" | "lstat" => &[(Cwd(0), Inspect)],
        "fstatat" | "newfstatat" => &[(At(1), Inspect)],
        "chdir" => &[(Cwd(0), Enter)],
        "access" | "chmod" | "chown" | "creat" | "lchown" | "open" | "truncate" | "utime"
        | "utimes" => &[(Cwd(0), Write)],
        "faccessat" | "faccessat2" | "fchmodat" | "fchmodat2" | "fchownat" | "futimesat"
        | "openat" | "utimensat" => &[(At(1), Write)],
        "mkdir" | "mknod" => &[(Cwd(0), Create)],
        "mkdirat" | "mknodat" => &[(At(1), Create)],
        "bind" | "symlink" => &[(Cwd(1), Create)],
        "symlinkat" => &[(At(2), Create)],
        "link" => &[(Cwd(0), Write), (Cwd(1), Create)],
        "linkat" => &[(At(1), Write), (At(3), Create)],
        "rmdir" | "unlink" => &[(Cwd(0), Remove)],
        "unlinkat" => &[(At(1), Remove)],
        "rename" => &[(Cwd(0), Move), (Cwd(1), Remove)],
        "renameat" | "renameat2" => &[(At(1), Move), (At(3), Remove)],
        _ => return None,
    };

    let flags = match call.name() {
        "open" => Some((1, OPEN_TO_WRITE | O_DIRECTORY)),
        "openat" => Some((2, OPEN_TO_WRITE | O_DIRECTORY)),
        "access" => Some((1, W_OK)),
        "faccessat" | "faccessat2" => Some((2, W_OK)),
        _ => None,
    };

    Some(Usage { paths, flags })
}

/// The paths by which the supervisor reaches the files of a call.
fn named_paths(call: Sysno, usage: &Usage, tid: Tid, args: [u64; 6]) -> Vec<(PathBuf, Intent)> {
    let flags = usage.flags.map(|(index, relevant)| int(args[usize::from(index)]) & relevant);
    if flags == Some(0) {
        return Vec::new();
    }

    let memory = Memory(tid);
    let read_name = |address: u64| {
        if call != Sysno::bind {
            return memory.path(address).ok();
        }
        let is_unix = i32::from(memory.load::<u16>(address).ok()?) == libc::AF_UNIX;
        memory.path(address + SUN_PATH).ok().filter(|_| is_unix)
    };

    let named = usage.paths.iter().filter_map(|&(argument, intent)| {
        let name = read_name(args[argument.index()]).filter(|it| !it.as_os_str().is_empty())?;
        let intent = if flags == Some(O_DIRECTORY) { Intent::Inspect } else { intent };
        Some((argument.locate(tid, args, &name), intent))
    });
    named.collect()
}
