//! Puts the host's files out of the reach of a machine's writes, with read-only mounts.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use nix::mount::{MsFlags, mount};
use rustix::fs::{StatVfsMountFlags, statvfs};
use rustix::process::chroot;

use crate::supervisor::namespaces::bind;

/// The newest mount on `/`. A process keeps its old root, but `..` leads to whatever covers it.
pub(super) const NEWEST_ROOT: &str = "/..";

/// Root can change the host's kernel through these, even from a user namespace.
const KERNEL_SETTINGS: [&str; 2] = ["/proc/sys", "/proc/sysrq-trigger"];

/// Moves this process into a read-only copy of the host's mounts. Returns the original root, which
/// programs cannot reach. The machine's `/proc` must be mounted.
pub(crate) fn protect_host() -> Result<File> {
    let root = Path::new("/");
    let host = File::open(root)?;

    // Otherwise, whatever the host mounts later would show up writable.
    mount(None::<&str>, root, None::<&str>, MsFlags::MS_PRIVATE | MsFlags::MS_REC, None::<&str>)
        .context("failed to separate the machine's mounts from the host's")?;
    bind(root, root)?;
    enter_newest_root()?;

    for point in mount_points()?.iter().filter(|point| !point.starts_with("/proc")) {
        // A program cannot reach a mount point that the supervisor cannot.
        if statvfs(point).is_ok() {
            remount(point, MsFlags::MS_RDONLY)?;
        }
    }
    for path in KERNEL_SETTINGS.map(Path::new).into_iter().filter(|path| path.exists()) {
        make_read_only(path)?;
    }

    Ok(host)
}

/// Keeps the working directory's path. If that is out of reach, the process stays in the root.
pub(super) fn enter_newest_root() -> io::Result<()> {
    let directory = std::env::current_dir();
    std::env::set_current_dir(NEWEST_ROOT)?;
    chroot(".")?;
    _ = directory.and_then(std::env::set_current_dir);
    Ok(())
}

pub(super) fn mount_points() -> io::Result<BTreeSet<PathBuf>> {
    let table = fs::read("/proc/self/mountinfo")?;
    let lines = table.split(|byte| *byte == b'\n');
    let fields = lines.filter_map(|line| line.split(|byte| *byte == b' ').nth(4));
    Ok(fields.map(unescape).collect())
}

pub(super) fn is_read_only(path: &Path) -> bool {
    statvfs(path).is_ok_and(|mount| mount.f_flag.contains(StatVfsMountFlags::RDONLY))
}

pub(super) fn make_read_only(target: &Path) -> Result<()> {
    bind(target, target)?;
    remount(target, MsFlags::MS_RDONLY)
}

/// The mounts inside the current root stay as they are.
pub(crate) fn make_root_read_only() -> Result<()> {
    remount(Path::new("/"), MsFlags::MS_RDONLY)
}

/// A read-only mount does not stop writes to a device.
pub(super) fn disable_device(device: &Path) -> Result<()> {
    bind(device, device)?;
    remount(device, MsFlags::MS_RDONLY | MsFlags::MS_NODEV)
}

pub(super) fn remount(target: &Path, restrictions: MsFlags) -> Result<()> {
    // A user namespace may not clear the flags that the host has set.
    let inherited = MsFlags::from_bits_truncate(statvfs(target)?.f_flag.bits())
        & (MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC);
    let flags = MsFlags::MS_BIND | MsFlags::MS_REMOUNT | restrictions | inherited;

    mount(None::<&str>, target, None::<&str>, flags, None::<&str>)
        .with_context(|| format!("failed to make {} read-only", target.display()))
}

/// The kernel writes white space and backslashes as a backslash and three octal digits.
fn unescape(mut field: &[u8]) -> PathBuf {
    let mut bytes = Vec::new();
    loop {
        let (byte, rest) = match field {
            [b'\\', high, middle, low, rest @ ..] => {
                ((high & 3) << 6 | (middle & 7) << 3 | (low & 7), rest)
            }
            [byte, rest @ ..] => (*byte, rest),
            [] => return OsString::from_vec(bytes).into(),
        };
        bytes.push(byte);
        field = rest;
    }
}
