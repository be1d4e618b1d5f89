//! What `/proc` says about a thread. A thread that is gone yields `None` or empty values.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use syscalls::Sysno;

use super::Tid;

/// The unit of [`Activity::cpu_ticks`].
pub(super) const TICKS_PER_SECOND: u64 = 100;

pub(super) struct Activity {
    /// The state letter, as `ps` shows it.
    pub(super) state: char,
    pub(super) cpu_ticks: u64,
}

/// A thread's signal sets. See [`signal_bit`].
pub(crate) struct Signals {
    pub(crate) pending: u64,
    pub(crate) blocked: u64,
    pub(crate) ignored: u64,
    pub(crate) caught: u64,
}

/// A part of a file that is mapped with `MAP_SHARED`.
pub(crate) struct SharedMapping {
    pub(crate) device: u64,
    pub(crate) inode: u64,
    pub(crate) bytes: Range<u64>,
}

pub(crate) const fn signal_bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

fn read(tid: Tid, file: &str) -> String {
    let bytes = fs::read(format!("/proc/{tid}/task/{tid}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::trim)
}

/// Names a thread in a message.
pub(crate) fn describe(tid: Tid) -> String {
    format!("thread {tid} ({})", read(tid, "comm").trim())
}

/// The call that a thread sleeps in, and its arguments.
pub(super) fn current_syscall(tid: Tid) -> Option<(Sysno, Vec<u64>)> {
    let text = read(tid, "syscall");
    let (number, args) = text.split_once(' ')?;
    let parse = |word: &str| u64::from_str_radix(word.strip_prefix("0x")?, 16).ok();

    Some((Sysno::new(number.parse().ok()?)?, args.split(' ').map_while(parse).collect()))
}

/// A path by which the supervisor reaches the same file as a thread.
pub(crate) fn resolve(tid: Tid, directory: i32, path: &Path) -> PathBuf {
    match path.strip_prefix("/proc/self") {
        Ok(rest) => Path::new(&format!("/proc/{tid}")).join(rest),
        Err(_) => of_descriptor(tid, directory).join(path),
    }
}

pub(crate) fn of_descriptor(tid: Tid, fd: i32) -> PathBuf {
    match fd {
        nix::libc::AT_FDCWD => format!("/proc/{tid}/cwd").into(),
        fd => format!("/proc/{tid}/fd/{fd}").into(),
    }
}

pub(super) fn activity(tid: Tid) -> Option<Activity> {
    let text = read(tid, "stat");
    let fields: Vec<&str> = text.rsplit_once(") ")?.1.split(' ').collect();
    let user_and_system = fields.get(11..13)?.iter().filter_map(|ticks| ticks.parse::<u64>().ok());
    Some(Activity { state: fields[0].chars().next()?, cpu_ticks: user_and_system.sum() })
}

pub(crate) fn signals(tid: Tid) -> Signals {
    let status = read(tid, "status");
    let set = |name| field(&status, name).and_then(|hex| u64::from_str_radix(hex, 16).ok());
    let [own, shared, blocked, ignored, caught] =
        ["SigPnd", "ShdPnd", "SigBlk", "SigIgn", "SigCgt"].map(|name| set(name).unwrap_or(0));
    Signals { pending: own | shared, blocked, ignored, caught }
}

pub(crate) fn parent(pid: Tid) -> Option<Tid> {
    field(&read(pid, "status"), "PPid")?.parse().ok()
}

/// The process that one of a thread's pidfds refers to.
pub(crate) fn pidfd_target(tid: Tid, fd: i32) -> Option<Tid> {
    field(&read(tid, &format!("fdinfo/{fd}")), "Pid")?.parse().ok().filter(|pid| *pid > 0)
}

/// The shared mappings in a range of addresses, whose end is rounded up to a whole page.
pub(crate) fn shared_mappings(tid: Tid, range: &Range<u64>) -> Vec<SharedMapping> {
    static PAGE_SIZE: LazyLock<u64> = LazyLock::new(|| {
        auxiliary_value(std::process::id().cast_signed(), nix::libc::AT_PAGESZ).unwrap_or(4096)
    });
    let parse = |line: &str| {
        let fields: Vec<_> = line.splitn(6, ' ').collect();
        let [addresses, permissions, offset, device, inode, ..] = fields[..] else { return None };
        let ((start, end), (major, minor)) = (addresses.split_once('-')?, device.split_once(':')?);
        let [start, end, offset] =
            [start, end, offset].map(|hex| u64::from_str_radix(hex, 16).ok());
        let [major, minor] = [major, minor].map(|hex| u32::from_str_radix(hex, 16).ok());
        let (first, last) = (start?.max(range.start), end?.min(range.end));
        let length = last.checked_sub(first).filter(|it| *it > 0 && permissions.ends_with('s'))?;
        let offset = offset?.checked_add(first - start?)?;
        let bytes = offset..offset.saturating_add(length.next_multiple_of(*PAGE_SIZE));
        let device = rustix::fs::makedev(major?, minor?);
        Some(SharedMapping { device, inode: inode.parse().ok()?, bytes })
    };
    read(tid, "maps").lines().filter_map(parse).collect()
}

/// The addresses, file offset and path of the mapping that contains an address.
pub(super) fn file_mapping(tid: Tid, address: u64) -> Option<(Range<u64>, u64, PathBuf)> {
    read(tid, "maps").lines().find_map(|line| {
        let (range, rest) = line.split_once(' ')?;
        let ((start, end), offset) = (range.split_once('-')?, rest.split(' ').nth(1)?);
        let [start, end, offset] = [start, end, offset].map(|it| u64::from_str_radix(it, 16).ok());
        let range = Some(start?..end?).filter(|it| it.contains(&address))?;
        Some((range, offset?, line[line.find('/')?..].into()))
    })
}

/// The address of the executable's first instruction.
pub(super) fn entry_point(pid: Tid) -> Option<u64> {
    auxiliary_value(pid, nix::libc::AT_ENTRY)
}

fn auxiliary_value(pid: Tid, key: u64) -> Option<u64> {
    let vector = fs::read(format!("/proc/{pid}/auxv")).ok()?;
    let (pairs, _) = vector.as_chunks::<8>().0.as_chunks::<2>();
    let mut entries = pairs.iter().map(|it| it.map(u64::from_ne_bytes));
    entries.find(|it| it[0] == key).map(|it| it[1])
}

pub(super) fn mapped_files(tid: Tid) -> BTreeSet<PathBuf> {
    read(tid, "maps").lines().filter_map(|line| Some(line[line.find('/')?..].into())).collect()
}

/// The inodes of all open Unix sockets on this machine.
pub(crate) fn unix_sockets() -> Option<BTreeSet<u64>> {
    let table = fs::read("/proc/self/net/unix").ok()?;
    let inode = |line: &str| line.split_ascii_whitespace().nth(6)?.parse().ok();
    Some(String::from_utf8_lossy(&table).lines().filter_map(inode).collect())
}

pub(super) fn is_thread_of(pid: Tid, tid: Tid) -> bool {
    Path::new(&format!("/proc/{pid}/task/{tid}")).exists()
}

/// Whether a descriptor is an anonymous inode of this kind, such as `eventfd`.
pub(crate) fn is_anonymous(tid: Tid, fd: i32, kind: &str) -> bool {
    let target = fs::read_link(format!("/proc/{tid}/fd/{fd}"));
    target.is_ok_and(|target| target == Path::new(&format!("anon_inode:[{kind}]")))
}

/// A path that leads to one of the supervisor's own descriptors.
pub(crate) fn fd_path(fd: &impl AsFd) -> PathBuf {
    format!("/proc/self/fd/{}", fd.as_fd().as_raw_fd()).into()
}
