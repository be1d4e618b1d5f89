//! The system calls that a confined program gives up, with seccomp.
//!
//! RULES       The lists name the calls that are forbidden: a compiler needs too many to list them
//!             all. For `fcntl` and `ioctl`, they name the commands that are allowed: there are
//!             hundreds, and a compiler needs few.
//!             Signals and sockets are kept from other processes without the help of Landlock,
//!             which knows them only in young kernels: see tests/trespass.rs.
//! READ NEXT   seccomp(2), fcntl(2), unix(7)

use std::collections::BTreeMap;

use anyhow::Result;
use nix::libc;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, apply_filter, sock_filter,
};

use crate::Rights;

/// Forbids system calls.
pub(super) fn give_up(rights: &Rights) -> Result<()> {
    let arch = std::env::consts::ARCH.try_into()?;
    let refused = SeccompAction::Errno(libc::EPERM.unsigned_abs());
    let filter = SeccompFilter::new(forbidden(rights)?, SeccompAction::Allow, refused, arch)?;
    apply_filter(&unknown())?;
    apply_filter(&BpfProgram::try_from(filter)?)?;
    Ok(())
}

/// The first system call that is younger than this list. Such calls have the same number on every
/// processor. Those of x32, a second way to call the kernel of a PC, have larger numbers.
const UNKNOWN: u32 = 463;

/// A filter for calls that the list below cannot judge. The program is told that the kernel does
/// not have them, and uses older ones.
fn unknown() -> BpfProgram {
    let line = |code, jt, jf, k| sock_filter {
        code: u16::try_from(code).expect("an instruction has 16 bits"),
        jt,
        jf,
        k,
    };
    let number = |call: libc::c_long| u32::try_from(call).unwrap_or(UNKNOWN);
    let missing = libc::SECCOMP_RET_ERRNO | libc::ENOSYS.unsigned_abs();
    vec![
        line(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0, 0),
        line(libc::BPF_JMP | libc::BPF_JGE | libc::BPF_K, 3, 0, UNKNOWN),
        // Their arguments are in memory, where a filter cannot look.
        line(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, 2, 0, number(libc::SYS_clone3)),
        line(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, 1, 0, number(libc::SYS_openat2)),
        line(libc::BPF_RET | libc::BPF_K, 0, 0, libc::SECCOMP_RET_ALLOW),
        line(libc::BPF_RET | libc::BPF_K, 0, 0, missing),
    ]
}

/// The forbidden calls, some of them only with certain arguments.
fn forbidden(rights: &Rights) -> Result<BTreeMap<i64, Vec<SeccompRule>>> {
    let mut calls: BTreeMap<i64, Vec<SeccompRule>> =
        ALWAYS.iter().map(|call| (*call, Vec::new())).collect();
    if !rights.programs {
        calls.extend(OF_COMPILERS.iter().map(|call| (*call, Vec::new())));
        let new_process = Argument(0, SeccompCmpOp::MaskedEq(bits(libc::CLONE_THREAD)), 0);
        calls.insert(libc::SYS_clone, vec![rule(&[new_process])?]);
    }
    let own = u64::from(std::process::id());
    let another = || Argument(0, SeccompCmpOp::Ne, own);
    for call in [libc::SYS_kill, libc::SYS_tkill, libc::SYS_tgkill] {
        calls.insert(call, vec![rule(&[another()])?]);
    }
    let limits = [another(), Argument(0, SeccompCmpOp::Ne, 0)];
    calls.insert(libc::SYS_prlimit64, vec![rule(&limits)?]);
    calls.extend(of_sockets()?);
    calls.extend(of_open_files()?);
    // Otherwise, a program that may only read a file could empty it.
    let emptied = SeccompCmpOp::MaskedEq(bits(libc::O_TRUNC | libc::O_ACCMODE));
    let emptied = |argument| Argument(argument, emptied.clone(), bits(libc::O_TRUNC));
    calls.insert(libc::SYS_openat, vec![rule(&[emptied(2)])?]);
    #[cfg(target_arch = "x86_64")]
    calls.insert(libc::SYS_open, vec![rule(&[emptied(1)])?]);
    Ok(calls)
}

/// A program may have a pair of sockets, as Rust has when it starts another program. But the two
/// must stay connected to each other: a socket for datagrams can send to any address.
fn of_sockets() -> Result<[(i64, Vec<SeccompRule>); 2]> {
    // The other bits of the argument are flags.
    const TYPE: i32 = 0xf;
    let mut pairs = vec![rule(&[Argument(0, SeccompCmpOp::Ne, bits(libc::AF_UNIX))])?];
    for kind in (0..=TYPE).filter(|kind| ![libc::SOCK_STREAM, libc::SOCK_SEQPACKET].contains(kind))
    {
        pairs.push(rule(&[Argument(1, SeccompCmpOp::MaskedEq(bits(TYPE)), bits(kind))])?);
    }
    // `send` is `sendto` with an address of length 0.
    let addressed = rule(&[Argument(5, SeccompCmpOp::Ne, 0)])?;
    Ok([(libc::SYS_socketpair, pairs), (libc::SYS_sendto, vec![addressed])])
}

/// An open file can send a signal to any process of the user: `F_SETOWN`, `F_SETOWN_EX`,
/// `FIOSETOWN` and `SIOCSPGRP` choose the process, and `F_SETSIG` the signal. With `O_ASYNC` or
/// `FIOASYNC`, a terminal chooses its foreground processes by itself; `TIOCSTI` types into it.
fn of_open_files() -> Result<[(i64, Vec<SeccompRule>); 2]> {
    let is_not = |command| Argument(1, SeccompCmpOp::Ne, command);
    let signals = [
        Argument(1, SeccompCmpOp::Eq, bits(libc::F_SETFL)),
        Argument(2, SeccompCmpOp::MaskedEq(bits(libc::O_ASYNC)), bits(libc::O_ASYNC)),
    ];
    let fcntl = vec![rule(&FCNTL.map(bits).map(is_not))?, rule(&signals)?];
    let ioctl = vec![rule(&IOCTL.map(is_not))?];
    Ok([(libc::SYS_fcntl, fcntl), (libc::SYS_ioctl, ioctl)])
}

/// A condition on an argument of a call: its position, the comparison, and the other value.
struct Argument(u8, SeccompCmpOp, u64);

/// A rule for calls that meet all conditions.
fn rule(conditions: &[Argument]) -> Result<SeccompRule> {
    let condition = |Argument(position, operator, value): &Argument| {
        SeccompCondition::new(*position, SeccompCmpArgLen::Dword, operator.clone(), *value)
    };
    let conditions = conditions.iter().map(condition).collect::<Result<_, _>>()?;
    Ok(SeccompRule::new(conditions)?)
}

/// The bits of a flag of the C library.
fn bits(flag: i32) -> u64 {
    u64::from(flag.cast_unsigned())
}

/// The commands of `fcntl` that are allowed.
const FCNTL: [i32; 16] = [
    libc::F_DUPFD,
    libc::F_DUPFD_CLOEXEC,
    libc::F_GETFD,
    libc::F_SETFD,
    libc::F_GETFL,
    libc::F_SETFL,
    libc::F_GETLK,
    libc::F_SETLK,
    libc::F_SETLKW,
    libc::F_OFD_GETLK,
    libc::F_OFD_SETLK,
    libc::F_OFD_SETLKW,
    libc::F_GETPIPE_SZ,
    libc::F_SETPIPE_SZ,
    libc::F_GET_SEALS,
    libc::F_ADD_SEALS,
];

/// The commands of `ioctl` that are allowed. The C libraries give them different types; the numbers
/// are the same on all processors for which there is a filter.
const IOCTL: [u64; 9] = [
    0x5401,      // TCGETS: is this a terminal?
    0x802c_542a, // TCGETS2: the same, in younger C libraries
    0x540f,      // TIOCGPGRP
    0x5413,      // TIOCGWINSZ
    0x541b,      // FIONREAD
    0x5421,      // FIONBIO
    0x5450,      // FIONCLEX
    0x5451,      // FIOCLEX
    0x4004_9409, // FICLONE: a fast copy of a file
];

/// The calls that no foreign program needs.
const ALWAYS: &[i64] = &[
    // The network.
    libc::SYS_socket,
    libc::SYS_io_uring_setup,
    // The addresses of sockets. Those of `sendmsg` are in memory, where a filter cannot look.
    libc::SYS_bind,
    libc::SYS_connect,
    libc::SYS_sendmsg,
    libc::SYS_sendmmsg,
    // Other programs of the same user: their memory, priority and limits, and what they share.
    libc::SYS_ptrace,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_process_madvise,
    libc::SYS_process_mrelease,
    libc::SYS_migrate_pages,
    libc::SYS_move_pages,
    libc::SYS_pidfd_getfd,
    libc::SYS_pidfd_send_signal,
    libc::SYS_rt_sigqueueinfo,
    libc::SYS_rt_tgsigqueueinfo,
    libc::SYS_setpriority,
    libc::SYS_ioprio_set,
    libc::SYS_sched_setaffinity,
    libc::SYS_sched_setattr,
    libc::SYS_sched_setparam,
    libc::SYS_sched_setscheduler,
    libc::SYS_add_key,
    libc::SYS_request_key,
    libc::SYS_keyctl,
    // Shared memory, semaphores and queues. Their numbers can be guessed, without a call of `get`.
    libc::SYS_shmget,
    libc::SYS_shmat,
    libc::SYS_shmctl,
    libc::SYS_semget,
    libc::SYS_semop,
    libc::SYS_semtimedop,
    libc::SYS_semctl,
    libc::SYS_msgget,
    libc::SYS_msgsnd,
    libc::SYS_msgrcv,
    libc::SYS_msgctl,
    libc::SYS_mq_open,
    libc::SYS_mq_unlink,
    // A process that leaves its group would not end with the others.
    libc::SYS_setsid,
    libc::SYS_setpgid,
    // Ways to files that bypass Landlock.
    libc::SYS_truncate,
    libc::SYS_open_by_handle_at,
    // The machine itself, for a program that root starts.
    libc::SYS_unshare,
    libc::SYS_setns,
    libc::SYS_chroot,
    libc::SYS_bpf,
    libc::SYS_perf_event_open,
    libc::SYS_userfaultfd,
    libc::SYS_fanotify_init,
    libc::SYS_init_module,
    libc::SYS_finit_module,
    libc::SYS_delete_module,
    libc::SYS_kexec_load,
    libc::SYS_reboot,
    libc::SYS_swapon,
    libc::SYS_swapoff,
    libc::SYS_settimeofday,
    libc::SYS_clock_settime,
    libc::SYS_clock_adjtime,
    libc::SYS_adjtimex,
    libc::SYS_sethostname,
    libc::SYS_setdomainname,
    libc::SYS_acct,
    libc::SYS_quotactl,
    libc::SYS_syslog,
    libc::SYS_vhangup,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_iopl,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_ioperm,
    #[cfg(not(target_arch = "riscv64"))]
    libc::SYS_kexec_file_load,
];

/// The calls that only compilers and the programs around them need.
const OF_COMPILERS: &[i64] = &[
    // The mode, the owner, the times and the attributes of a file.
    libc::SYS_fchmodat,
    FCHMODAT2,
    libc::SYS_fchownat,
    libc::SYS_utimensat,
    libc::SYS_setxattr,
    libc::SYS_lsetxattr,
    libc::SYS_removexattr,
    libc::SYS_lremovexattr,
    // A file in memory, which no limit counts.
    libc::SYS_memfd_create,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_chmod,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_chown,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_lchown,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_utime,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_utimes,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_futimesat,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_fork,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_vfork,
];

/// The C library does not have this name for every processor yet.
const FCHMODAT2: i64 = 452;
