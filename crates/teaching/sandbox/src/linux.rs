//! What a process on Linux can give up by itself: files (Landlock), system calls (seccomp), and
//! everything above a limit.
//!
//! IDEA        Landlock and seccomp also work where namespaces do not: in containers, and on
//!             systems that reserve namespaces for root.
//! RULES       Landlock names what is allowed; everything else is forbidden. Where it knows signals
//!             and Unix sockets, it keeps them from other processes, whatever call sends them.
//! CAVEATS     Landlock does not know the owner, the mode and the times of a file, and before Linux
//!             6.2 it does not know truncation. So the calls that change them are forbidden.
//! READ NEXT   linux/seccomp.rs, landlock(7)

mod seccomp;

use std::os::unix::fs::lchown;
use std::path::Path;

use anyhow::{Context, Result};
use landlock::{
    ABI, Access, AccessFs, BitFlags, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetStatus,
    Scope, path_beneath_rules,
};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::{Uid, User, setgroups, setresgid, setresuid};

use super::{FILES, NETWORK, Rights};

/// The programs and libraries of the system, on all distributions.
const SYSTEM: [&str; 13] = [
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/gnu/store",
    "/etc/ld.so.cache",
    "/dev/zero",
    "/dev/random",
    "/dev/urandom",
    "/sys/fs/cgroup",
];

/// The number of processes and threads that a confined program may add to those of its user,
/// besides a few for each processor.
const THREADS: u64 = 256;

/// Gives up everything that is not among these rights. Returns the protections that are set up.
pub(super) fn give_up(rights: &Rights) -> Result<Vec<&'static str>> {
    close_files()?;
    limit(Resource::RLIMIT_CORE, 0)?;
    limit(Resource::RLIMIT_DATA, rights.memory)?;
    limit(Resource::RLIMIT_FSIZE, rights.file_size)?;
    limit(Resource::RLIMIT_CPU, rights.processor_s)?;
    limit(Resource::RLIMIT_NPROC, threads())?;
    // Root becomes another user, unless it starts a compiler: a compiler often belongs to root, and
    // no other user can read it.
    let is_left = rights.program.is_some() && !rights.programs && Uid::effective().is_root();
    let nobody = if is_left { heir(rights)? } else { None };
    let mut set_up = Vec::new();
    if give_up_files(rights)? {
        set_up.push(FILES);
    }
    if let Some(nobody) = nobody {
        setgroups(&[]).context("failed to drop root's supplementary groups")?;
        setresgid(nobody.gid, nobody.gid, nobody.gid).context("failed to set the group ID")?;
        setresuid(nobody.uid, nobody.uid, nobody.uid).context("failed to set the user ID")?;
    }
    if seccomp::give_up(rights).is_ok() {
        set_up.push(NETWORK);
    }
    Ok(set_up)
}

/// The user who takes the place of root, and now owns the folder and the files in it. In some
/// containers, root cannot give away files, and there is no other user.
fn heir(rights: &Rights) -> Result<Option<User>> {
    let Some(nobody) = User::from_name("nobody")? else { return Ok(None) };
    let give = |path: &Path| lchown(path, Some(nobody.uid.as_raw()), Some(nobody.gid.as_raw()));
    let mut is_given = give(&rights.folder).is_ok();
    for entry in std::fs::read_dir(&rights.folder)? {
        is_given &= give(&entry?.path()).is_ok();
    }
    Ok(is_given.then_some(nobody))
}

/// Closes the files that this process has inherited, except standard input, output and error.
fn close_files() -> Result<()> {
    let open = std::fs::read_dir("/proc/self/fd").context("/proc must be mounted")?;
    let numbers = open.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<i32>().ok());
    let numbers: Vec<i32> = numbers.filter(|number| *number > 2).collect();
    for number in numbers {
        // This fails for the folder /proc/self/fd itself, which was open while we read it.
        let _ = nix::unistd::close(number);
    }
    Ok(())
}

fn limit(resource: Resource, at_most: u64) -> Result<()> {
    let (_, hard) = getrlimit(resource)?;
    let at_most = at_most.min(hard);
    setrlimit(resource, at_most, at_most)
        .with_context(|| format!("failed to set the {resource:?} limit"))
}

/// The maximum number of processes and threads of the user. The kernel counts all of them. We
/// only know how many the whole system has, which may be a few hundred more.
fn threads() -> u64 {
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    // 0.20 0.18 0.12 1/80 11206: the fourth word is the running threads and all threads.
    let all = load.split(' ').nth(3).and_then(|word| word.split_once('/'));
    let all = all.and_then(|(_, all)| all.parse::<u64>().ok()).unwrap_or(10_000);
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    all + THREADS + 4 * processors as u64
}

/// Gives up files, and as far as the kernel can, signals and sockets that lead to other processes.
/// Returns false if the kernel has no Landlock.
fn give_up_files(rights: &Rights) -> Result<bool> {
    // The scopes need Linux 6.12, and the right to use a socket with a path needs Linux 7.1. An
    // older kernel enforces the rest.
    let abi = ABI::V9;
    let read = AccessFs::from_read(abi);
    // No links, pipes and devices: somebody with more rights may read the folder later.
    let mut change: BitFlags<AccessFs> = AccessFs::WriteFile
        | AccessFs::Truncate
        | AccessFs::MakeReg
        | AccessFs::MakeDir
        | AccessFs::RemoveFile
        | AccessFs::RemoveDir;
    if rights.programs {
        // A compiler moves its files from folder to folder.
        change |= AccessFs::Refer;
    }
    let nothing = AccessFs::ReadFile | AccessFs::WriteFile | AccessFs::Truncate;
    let system = SYSTEM.iter().map(Path::new);
    let reads = system.chain(rights.reads.iter().map(AsRef::as_ref));
    let status = Ruleset::default()
        .handle_access(AccessFs::from_all(abi))?
        .scope(Scope::from_all(abi))?
        .create()?
        .add_rules(path_beneath_rules(reads, read))?
        .add_rules(path_beneath_rules([&rights.folder], read | change))?
        .add_rules(path_beneath_rules(["/dev/null"], nothing))?
        .restrict_self()?;
    Ok(status.ruleset != RulesetStatus::NotEnforced)
}
