//! What a machine does with each system call. A call that is not listed ends the run with a
//! finding.
//!
//! Every intercepted call advances the clock and the scheduler's random numbers, so intercepting
//! one that was native changes every run.

use std::sync::LazyLock;

use nix::libc::{F_OFD_SETLKW, F_SETLKW, MAP_SHARED, O_CREAT, O_TRUNC, PROT_WRITE};
use rustix::io::Errno;
use syscalls::Sysno;

use super::attributes::Subject::{Fd, Link, Path, Relative};
use super::entry::Action::{Deny, Hide, Ignore, Watch};
use super::entry::Condition::{HasAnyFlag, IsOneOf};
use super::entry::{Syscall, handle, native, row};
use super::paths::PathArg::{At, Cwd};
use super::signals::Addressing;
use super::users::Kind::{Group, User};
use super::{
    attributes, connect, files, futex, host, interfaces, poll, process, read, signals, sockets,
    stat, system, time, users, write,
};
use crate::supervisor::abi::size;
use crate::supervisor::arch::FSTATAT;
use crate::supervisor::fs::Scope;

/// Shortens a list of calls.
macro_rules! sys {
    ($($name:ident),*) => { &[$(Sysno::$name),*] };
}

/// Like `sys!`, but the list is empty except on x86-64.
macro_rules! legacy {
    ($($name:ident),*) => { &[$(#[cfg(target_arch = "x86_64")] Sysno::$name),*] };
}

const DESCRIPTORS: &[Syscall] = &[
    native(sys![close, dup, epoll_create1, inotify_init1], "d"),
    native(sys![close_range, dup3], "ddx"),
    native(sys![eventfd2, inotify_rm_watch, pidfd_open], "dx"),
    native(sys![epoll_ctl], "dddx"),
    row(sys![inotify_add_watch], "dpx", Watch).in_containers(),
    handle(sys![ioctl], "dxx", interfaces::ioctl).when(IsOneOf(1, interfaces::REQUESTS)),
    native(sys![lseek], "dld"),
    native(sys![memfd_create, pipe2], "xx"),
    native(sys![pread64, preadv], "dxll"),
    handle(sys![read], "dxl", read::read),
    handle(sys![readv], "dxd", read::readv),
    handle(sys![write], "dxl", write::write).may_stall(),
    handle(sys![writev], "dxd", write::writev).may_stall(),
    handle(sys![pwrite64], "dxll", write::pwrite),
    handle(sys![pwritev], "dxdl", write::pwritev),
    handle(sys![sendfile], "ddxl", write::sendfile),
    handle(sys![splice], "", write::splice),
    handle(sys![epoll_pwait], "dxddx", poll::epoll_pwait).only_polls().may_stall(),
    handle(sys![epoll_pwait2], "dxdxx", poll::epoll_pwait2).only_polls(),
    handle(sys![ppoll], "xdxx", poll::ppoll).only_polls().may_stall(),
    handle(sys![pselect6], "dxxxxx", poll::pselect).only_polls(),
];

const SOCKETS: &[Syscall] = &[
    native(sys![shutdown], "dd"),
    native(sys![socketpair], "dxdx"),
    handle(sys![socket], "dxd", sockets::socket),
    handle(sys![bind], "dad", sockets::bind),
    handle(sys![listen], "dd", sockets::listen),
    handle(sys![connect], "dad", connect::connect),
    handle(sys![accept, accept4], "dxx", read::accept),
    handle(sys![getsockname], "dxx", sockets::getsockname),
    handle(sys![getpeername], "dxx", sockets::getpeername),
    handle(sys![setsockopt], "dddxd", sockets::setsockopt),
    handle(sys![getsockopt], "dddxx", sockets::getsockopt),
    handle(sys![recvfrom], "dxlxxx", read::recvfrom).may_stall(),
    handle(sys![recvmsg], "dxx", read::recvmsg).may_stall(),
    handle(sys![sendto], "dxlxad", write::sendto).may_stall(),
    handle(sys![sendmsg], "dxx", write::sendmsg).may_stall(),
    handle(sys![sendmmsg], "dxdx", write::sendmmsg),
];

const FILES: &[Syscall] = &[
    native(sys![chdir, getxattr, lgetxattr, listxattr, llistxattr], "p"),
    native(sys![fchdir, fgetxattr, flistxattr], "d"),
    native(sys![faccessat, faccessat2], "dpo"),
    native(sys![fadvise64, readahead], "dll"),
    native(sys![getcwd], "xl"),
    handle(sys![getdents64], "dxl", host::getdents64),
    handle(sys![statfs], "p", host::statfs),
    handle(sys![fstatfs], "d", host::statfs),
    native(sys![readlinkat], "dpxl"),
    native(sys![umask], "o"),
    handle(sys![utimensat], "dpxx", attributes::utimensat),
    handle(sys![fchmod], "do", |k, c| attributes::change(k, c, Fd)),
    handle(sys![fchown], "ddd", |k, c| attributes::chown(k, c, Fd)),
    handle(sys![fchmodat], "dpo", |k, c| attributes::change(k, c, Relative(0))),
    handle(sys![fchmodat2], "dpox", |k, c| attributes::change(k, c, Relative(c.args[3]))),
    handle(sys![fchownat], "dpddx", |k, c| attributes::chown(k, c, Relative(c.args[4]))),
    handle(sys![openat], "dpx", |k, c| files::open(k, c, At(1)))
        .when(HasAnyFlag(2, O_CREAT | O_TRUNC)),
    handle(sys![mkdirat, mknodat], "dpo", |k, c| files::create(k, c, At(1))),
    handle(sys![symlinkat], "pdp", |k, c| files::create(k, c, At(2))),
    handle(sys![linkat], "dpdpx", |k, c| files::create(k, c, At(3))),
    handle(sys![unlinkat], "dpx", |k, c| files::remove(k, c, At(1))),
    handle(sys![renameat], "dpdp", |k, c| files::rename(k, c, At(1), At(3))),
    handle(sys![renameat2], "dpdpx", files::renameat2),
    handle(sys![truncate], "pl", files::truncate),
    handle(sys![ftruncate], "dl", files::ftruncate),
    handle(sys![fallocate], "dxll", files::fallocate),
    handle(sys![fsync, fdatasync], "d", files::fsync),
    handle(sys![msync], "xlx", files::msync),
    handle(sys![sync, syncfs], "", |k, c| files::start_sync(k, c, Scope::Disk)),
    handle(sys![fstat], "dx", stat::fstat),
    handle(&[FSTATAT], "dpxx", stat::fstatat),
    handle(sys![flock], "dx", files::flock),
    handle(sys![fcntl], "ddx", files::fcntl_lock).when(IsOneOf(1, &[F_SETLKW, F_OFD_SETLKW])),
];

const MEMORY: &[Syscall] = &[
    native(sys![brk, mlockall, munlockall, pkey_alloc, pkey_free, shmdt], "x"),
    native(sys![mlock, mlock2, munlock, munmap], "xl"),
    native(sys![madvise, mbind, mincore, mremap, shmget], "xlx"),
    native(sys![get_mempolicy, set_mempolicy, shmat, shmctl], "xxx"),
    row(sys![mmap], "xlxxdl", Watch).when(HasAnyFlag(3, MAP_SHARED)),
    row(sys![mprotect, pkey_mprotect], "xlx", Watch).when(HasAnyFlag(2, PROT_WRITE)),
    native(sys![process_vm_readv, process_vm_writev], "dxlxl"),
];

const PROCESSES: &[Syscall] = &[
    native(sys![getpid, getppid, gettid, setsid], ""),
    native(sys![getpgid, getsid, sched_getscheduler], "d"),
    native(sys![sched_get_priority_max, sched_get_priority_min], "d"),
    native(sys![getpriority, ioprio_get, setpgid], "dd"),
    native(sys![get_robust_list, prctl, sched_getattr, sched_getparam], "dx"),
    handle(sys![getrlimit], "dx", |_, c| host::limit(c, c.args[0], c.args[1]))
        .when(IsOneOf(0, host::LIMITS)),
    handle(sys![setrlimit], "dx", |_, c| host::limit(c, c.args[0], 0))
        .when(IsOneOf(0, host::LIMITS)),
    handle(sys![prlimit64], "ddxx", |_, c| host::limit(c, c.args[1], c.args[3]))
        .when(IsOneOf(1, host::LIMITS)),
    handle(sys![uname], "x", host::uname),
    native(sys![set_tid_address], "x"),
    native(sys![capget, capset, clone, clone3, set_robust_list], "xx"),
    native(sys![execve], "pxx"),
    native(sys![execveat], "dpxxx"),
    handle(sys![exit], "d", process::exit),
    handle(sys![exit_group], "d", process::exit_group),
    handle(sys![wait4], "dxxx", process::wait4),
    handle(sys![waitid], "ddxxx", process::waitid),
    handle(sys![futex], "xxdx", futex::futex).may_stall(),
    handle(sys![sched_yield], "", process::sched_yield).only_polls().may_stall(),
    handle(sys![getrandom], "xlx", system::getrandom),
    handle(sys![getrusage], "dx", system::getrusage),
    handle(sys![times], "x", system::times),
    handle(sys![sysinfo], "x", system::sysinfo),
    handle(sys![getcpu], "xx", system::getcpu),
    handle(sys![sched_rr_get_interval], "dx", system::sched_rr_get_interval),
    handle(sys![sched_getaffinity], "dlx", system::sched_getaffinity),
];

const USERS: &[Syscall] = &[
    handle(sys![getuid], "", |k, c| users::get_real(k, c, User)).in_containers(),
    handle(sys![getgid], "", |k, c| users::get_real(k, c, Group)).in_containers(),
    handle(sys![geteuid], "", |k, c| users::get_effective(k, c, User)).in_containers(),
    handle(sys![getegid], "", |k, c| users::get_effective(k, c, Group)).in_containers(),
    handle(sys![getresuid], "xx", |k, c| users::get_all(k, c, User)).in_containers(),
    handle(sys![getresgid], "xx", |k, c| users::get_all(k, c, Group)).in_containers(),
    handle(sys![getgroups], "dx", users::getgroups).in_containers(),
    handle(sys![setuid], "d", |k, c| users::set(k, c, User)).in_containers(),
    handle(sys![setgid], "d", |k, c| users::set(k, c, Group)).in_containers(),
    handle(sys![setreuid], "dd", |k, c| users::set_two(k, c, User)).in_containers(),
    handle(sys![setregid], "dd", |k, c| users::set_two(k, c, Group)).in_containers(),
    handle(sys![setresuid], "ddd", |k, c| users::set_all(k, c, User)).in_containers(),
    handle(sys![setresgid], "ddd", |k, c| users::set_all(k, c, Group)).in_containers(),
    handle(sys![setfsuid], "d", |k, c| users::get_effective(k, c, User)).in_containers(),
    handle(sys![setfsgid], "d", |k, c| users::get_effective(k, c, Group)).in_containers(),
    handle(sys![setgroups], "dx", users::setgroups).in_containers(),
];

const SIGNALS: &[Syscall] = &[
    native(sys![restart_syscall, rt_sigreturn], ""),
    native(sys![rt_sigaction, rt_sigprocmask, signalfd4], "dxx"),
    native(sys![rt_sigpending, sigaltstack], "xx"),
    handle(sys![kill, tkill, rt_sigqueueinfo], "dd", |k, c| signals::send(k, c, Addressing::Id)),
    handle(sys![tgkill, rt_tgsigqueueinfo], "ddd", |k, c| signals::send(k, c, Addressing::Thread)),
    handle(sys![pidfd_send_signal], "dd", |k, c| signals::send(k, c, Addressing::PidFd)),
    handle(sys![rt_sigsuspend], "x", |k, c| signals::suspend(k, c, c.args[0])),
    handle(sys![rt_sigtimedwait], "xxx", signals::sigtimedwait),
];

const TIME: &[Syscall] = &[
    handle(sys![clock_gettime], "dx", time::clock_gettime).reveals_time().only_polls(),
    handle(sys![gettimeofday], "xx", time::gettimeofday).reveals_time().only_polls(),
    handle(sys![clock_getres], "dx", time::clock_getres),
    handle(sys![nanosleep], "xx", time::nanosleep).reveals_time(),
    handle(sys![clock_nanosleep], "dxxx", time::clock_nanosleep).reveals_time(),
    handle(sys![setitimer], "dxx", time::setitimer),
    handle(sys![getitimer], "dx", time::getitimer),
    handle(sys![timerfd_create], "dx", time::timerfd_create),
    handle(sys![timerfd_settime], "dxxx", time::timerfd_settime),
    handle(sys![timerfd_gettime], "dx", time::timerfd_gettime),
];

const NOT_SIMULATED: &[Syscall] = &[
    // These only affect speed.
    row(sys![sched_setaffinity, sched_setscheduler, sched_setparam, sched_setattr], "d", Ignore),
    row(sys![setpriority, ioprio_set, sync_file_range], "d", Ignore),
    // Older kernels lack these, so most programs have a fallback.
    row(sys![rseq, statx], "", Hide),
    row(sys![io_uring_setup, io_setup, openat2, preadv2, pwritev2], "", Deny(Errno::NOSYS)),
    row(sys![copy_file_range, tee, vmsplice, recvmmsg, cachestat], "", Deny(Errno::NOSYS)),
    row(sys![membarrier, futex_waitv, timer_create, mseal], "", Deny(Errno::NOSYS)),
    row(sys![perf_event_open, userfaultfd, seccomp], "", Deny(Errno::NOSYS)),
    row(sys![setxattr, lsetxattr, fsetxattr], "", Deny(Errno::OPNOTSUPP)),
    row(sys![removexattr, lremovexattr, fremovexattr], "", Deny(Errno::OPNOTSUPP)),
    row(sys![name_to_handle_at, landlock_create_ruleset], "", Deny(Errno::OPNOTSUPP)),
    // Unprivileged containers deny these too.
    row(sys![chroot, pivot_root, mount, umount2, unshare, setns], "", Deny(Errno::PERM)),
    row(sys![settimeofday, clock_settime, adjtimex, clock_adjtime], "", Deny(Errno::PERM)),
    row(sys![sethostname, setdomainname, syslog, bpf, ptrace, kcmp], "", Deny(Errno::PERM)),
    row(sys![add_key, request_key, keyctl, fanotify_init, personality], "", Deny(Errno::PERM)),
    row(sys![move_pages, migrate_pages, process_madvise, pidfd_getfd], "", Deny(Errno::PERM)),
];

/// The calls that x86-64 has, but newer architectures do not.
const LEGACY: &[Syscall] = &[
    native(legacy![fork, vfork, getpgrp, inotify_init], ""),
    native(legacy![epoll_create, eventfd], "d"),
    native(legacy![dup2], "dd"),
    native(legacy![arch_prctl, pipe], "x"),
    native(legacy![getdents, signalfd], "dxl"),
    native(legacy![readlink], "pxl"),
    native(legacy![access], "po"),
    handle(legacy![chmod], "po", |k, c| attributes::change(k, c, Path)),
    handle(legacy![chown], "pdd", |k, c| attributes::chown(k, c, Path)),
    handle(legacy![lchown], "pdd", |k, c| attributes::chown(k, c, Link)),
    handle(legacy![utime], "px", attributes::utime),
    handle(legacy![utimes], "px", |k, c| attributes::utimes(k, c, Path, c.args[1])),
    handle(legacy![futimesat], "dpx", |k, c| attributes::utimes(k, c, Relative(0), c.args[2])),
    handle(legacy![open], "px", |k, c| files::open(k, c, Cwd(0)))
        .when(HasAnyFlag(1, O_CREAT | O_TRUNC)),
    handle(legacy![creat], "po", files::creat),
    handle(legacy![mkdir, mknod], "po", |k, c| files::create(k, c, Cwd(0))),
    handle(legacy![link, symlink], "pp", |k, c| files::create(k, c, Cwd(1))),
    handle(legacy![unlink, rmdir], "p", |k, c| files::remove(k, c, Cwd(0))),
    handle(legacy![rename], "pp", |k, c| files::rename(k, c, Cwd(0), Cwd(1))),
    handle(legacy![stat], "px", stat::stat),
    handle(legacy![lstat], "px", stat::lstat),
    handle(legacy![epoll_wait], "dxdd", poll::epoll_wait).only_polls().may_stall(),
    handle(legacy![poll], "xdd", poll::poll).only_polls().may_stall(),
    handle(legacy![select], "dxxxx", poll::select).only_polls(),
    handle(legacy![pause], "", |k, c| signals::suspend(k, c, 0)),
    handle(legacy![alarm], "d", time::alarm),
    handle(legacy![time], "x", time::time).reveals_time().only_polls(),
];

/// Every listed call, with its row.
pub(super) fn all() -> impl Iterator<Item = (Sysno, &'static Syscall)> {
    [DESCRIPTORS, SOCKETS, FILES, MEMORY, PROCESSES, USERS, SIGNALS, TIME, NOT_SIMULATED, LEGACY]
        .into_iter()
        .flatten()
        .flat_map(|row| row.numbers.iter().map(move |number| (*number, row)))
}

pub(crate) fn lookup(number: u64) -> Option<&'static Syscall> {
    static BY_NUMBER: LazyLock<Vec<Option<&Syscall>>> = LazyLock::new(|| {
        let mut rows = vec![None; Sysno::last() as usize + 1];
        all().for_each(|(number, row)| rows[number as usize] = Some(row));
        rows
    });
    *BY_NUMBER.get(size(number))?
}

pub(super) fn name(number: u64) -> String {
    Sysno::new(size(number)).map_or_else(|| number.to_string(), |name| name.to_string())
}

#[cfg(test)]
mod tests {
    use crate::supervisor::tracee::FileWatcher;

    #[test]
    fn every_call_that_takes_a_path_is_watched() {
        for (number, _) in super::all().filter(|(_, row)| row.format.contains('p')) {
            assert!(FileWatcher::watches(number), "{number}");
        }
    }

    #[test]
    fn each_call_has_one_row_with_a_valid_format() {
        let mut seen = std::collections::BTreeSet::new();
        for (number, row) in super::all() {
            assert!(seen.insert(number), "{number} is listed twice");
            assert!(row.format.len() <= 6, "{number}");
            assert!(row.format.chars().all(|letter| "dloxpa".contains(letter)), "{number}");
        }
    }
}
