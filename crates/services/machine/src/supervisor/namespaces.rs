//! Isolates a machine in namespaces, so that process IDs, ports and inode numbers are reproducible
//! and no packet can leave.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use rustix::process::{self, Resource, Rlimit};

use super::tracee::procfs;
use crate::container::Root;
use crate::wire::{DISK, Setup};

/// The mount point of the machine's own file system, which holds the disk.
pub(super) const TMP: &str = "/tmp";
pub(super) const SHARED_MEMORY: &str = "/dev/shm";
/// The machine's own system files. They stay here, because a deleted file cannot be mounted again.
const REPLACEMENTS: &str = "/tmp/.etc";
/// The program's user and group. Some servers refuse to run as root.
pub(super) const UID: u32 = 1000;
const OPEN_FILES_MAX: u64 = 16_384;
const STACK_BYTES: u64 = 8 << 20;

pub(super) fn die_with_parent() -> Result<()> {
    process::set_parent_process_death_signal(Some(process::Signal::KILL))
        .context("prctl(PR_SET_PDEATHSIG)")
}

/// Creates the machine's namespaces. The caller's next child becomes PID 1 in them.
pub(super) fn enter_machine() -> Result<()> {
    let kinds = CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNET;
    enter(0, kinds | CloneFlags::CLONE_NEWUTS)
}

/// The shared storage runs no programs, so it only needs mounts of its own.
pub(super) fn enter_storage() -> Result<()> {
    enter(0, CloneFlags::CLONE_NEWNS)
}

/// Creates the namespaces that last for one boot.
pub(super) fn enter_program() -> Result<()> {
    enter(UID, CloneFlags::CLONE_NEWIPC)
}

fn enter(id: u32, kinds: CloneFlags) -> Result<()> {
    let (user, group) = (process::geteuid().as_raw(), process::getegid().as_raw());
    unshare(CloneFlags::CLONE_NEWUSER | kinds).context("unshare")?;
    fs::write("/proc/self/setgroups", "deny")
        .and_then(|()| fs::write("/proc/self/uid_map", format!("{id} {user} 1")))
        .and_then(|()| fs::write("/proc/self/gid_map", format!("{id} {group} 1")))
        .context("failed to map the user ID")
}

/// When PID 1 dies, the kernel kills every other process of the machine.
pub(super) fn become_init() -> Result<()> {
    // Outside its namespaces, a supervisor would hide the real /tmp and kill the user's processes.
    ensure!(std::process::id() == 1, "this command is for splitbrain's internal use");
    die_with_parent()
}

pub(super) fn set_limits() -> Result<()> {
    process::umask(rustix::fs::Mode::from_raw_mode(0o022));
    let maximum = process::getrlimit(Resource::Stack).maximum;
    let current = Some(maximum.unwrap_or(u64::MAX).min(STACK_BYTES));
    process::setrlimit(Resource::Stack, Rlimit { current, maximum }).context("setrlimit")?;

    let hard_limit = process::getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX);
    for (resource, limit) in
        [(Resource::Nofile, hard_limit.min(OPEN_FILES_MAX)), (Resource::Core, 0)]
    {
        let limits = Rlimit { current: Some(limit), maximum: Some(limit) };
        process::setrlimit(resource, limits).context("setrlimit")?;
    }
    Ok(())
}

/// Lowers the limit for one program. It cannot exceed the machine's.
pub(super) fn limit_open_files([soft, hard]: [u64; 2]) -> Result<()> {
    let maximum = hard.min(process::getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX));
    let limits = Rlimit { current: Some(soft.min(maximum)), maximum: Some(maximum) };
    process::setrlimit(Resource::Nofile, limits).context("setrlimit")
}

pub(super) fn set_hostname(setup: &Setup) -> Result<()> {
    nix::unistd::sethostname(setup.hostname()).context("failed to set the hostname")
}

pub(super) fn mount_proc() -> Result<()> {
    mount_new("proc", Path::new("/proc"), "")
}

/// Gives the machine its own `/tmp`, shared memory, hosts and users.
pub(super) fn mount_filesystems(setup: &Setup) -> Result<()> {
    let shared = referenced_in_tmp(setup).into_iter();
    let shared: Vec<_> = shared.filter_map(|path| Some((File::open(&path).ok()?, path))).collect();
    mount_new("tmpfs", Path::new(TMP), "size=2g")?;
    mount_new("tmpfs", Path::new(SHARED_MEMORY), "size=1g")?;
    for (file, path) in shared.iter().filter(|(_, path)| !path.exists()) {
        if file.metadata()?.is_dir() {
            fs::create_dir(path)?;
        } else {
            fs::write(path, "")?;
        }
        bind(&procfs::fd_path(file), path)?;
    }
    if Path::new("/sys").is_dir() {
        mount_sys()?;
    }
    for (path, contents) in resolver_files(setup) {
        override_file(path, &contents)?;
    }
    let users = format!("root:x:0:0::/:/bin/sh\napp:x:{UID}:{UID}::{DISK}:/bin/sh\n");
    override_file("/etc/passwd", &users)?;
    override_file("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
}

/// The paths and contents of the files that tell programs how to resolve hostnames.
pub(super) fn resolver_files(setup: &Setup) -> Vec<(&'static str, String)> {
    let hosts = match &setup.view {
        Some(view) => view.hosts_file.clone(),
        None => setup.hosts().iter().map(|(name, ip)| format!("{ip} {name}\n")).collect(),
    };
    // These are Docker's settings. The host's search domains would change the queried names.
    let resolver = "nameserver 127.0.0.11\noptions ndots:0\n".into();
    vec![("/etc/hosts", hosts), ("/etc/resolv.conf", resolver)]
}

/// Replaces the host's devices and cgroups with two CPUs. Shared memory holds the files, because
/// they then count as the machine's own.
fn mount_sys() -> Result<()> {
    let sys = Path::new(SHARED_MEMORY).join(".sys");
    let cpus = sys.join("devices/system/cpu");
    for directory in [cpus.join("cpu0"), cpus.join("cpu1"), sys.join("fs/cgroup")] {
        fs::create_dir_all(directory)?;
    }
    for name in ["online", "possible", "present"] {
        fs::write(cpus.join(name), "0-1\n")?;
    }
    bind(&sys, Path::new("/sys"))
}

pub(super) fn clear_shared_memory() -> io::Result<()> {
    for entry in fs::read_dir(SHARED_MEMORY)? {
        let entry = entry?;
        if !entry.file_type()?.is_dir() {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// Keeps the hidden directories, which is where the supervisor has its own files.
pub(super) fn clear_shared_directories() -> io::Result<()> {
    for entry in fs::read_dir(SHARED_MEMORY)? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") {
            fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}

/// The entries of the host's `/tmp` that the command, environment or working directory may name.
pub(super) fn referenced_in_tmp(setup: &Setup) -> Vec<PathBuf> {
    let mut strings: Vec<OsString> = std::env::vars_os().map(|(_, value)| value).collect();
    strings.extend(setup.command.iter().cloned().chain(setup.files.iter().map(OsString::from)));
    strings.extend(setup.paths.iter().cloned());
    strings.extend(setup.roots.iter().flat_map(Root::host_paths).map(OsString::from));
    strings.extend(setup.layers.iter().map(OsString::from));
    let resolved = strings.iter().map(Path::new).chain([Path::new(".")]).flat_map(fs::canonicalize);
    strings.extend(resolved.map(OsString::from).collect::<Vec<_>>());
    strings.iter().flat_map(|string| tmp_entries(&string.to_string_lossy())).collect()
}

/// A string may be a path, a list of paths or a shell command, so a name could end at any
/// separator. This returns every reading; those that do not exist are ignored later.
fn tmp_entries(string: &str) -> Vec<PathBuf> {
    let is_separator = |c: char| c.is_whitespace() || ":;,'\"`&|<>()?".contains(c);
    let components = string.split("/tmp/").skip(1).filter_map(|rest| rest.split('/').next());
    let names = components.flat_map(|text| {
        text.match_indices(is_separator).map(|(end, _)| &text[..end]).chain([text])
    });
    let names = names.flat_map(|name| {
        let unquoted = name.replace(['\\', '\'', '"'], "");
        (unquoted != name).then_some(unquoted).into_iter().chain([name.to_owned()])
    });
    let paths = names.filter(|name| !name.is_empty()).map(|name| Path::new(TMP).join(name));
    paths.filter(|path| path != Path::new(DISK)).collect()
}

/// Replaces the contents of a system file on this machine, if the file exists.
fn override_file(path: &str, contents: &str) -> Result<()> {
    let replacement = Path::new(REPLACEMENTS).join(path.replace('/', "-"));
    fs::create_dir_all(REPLACEMENTS)?;
    fs::write(&replacement, contents)?;
    if Path::new(path).exists() { bind(&replacement, Path::new(path)) } else { Ok(()) }
}

pub(super) fn mount_new(kind: &str, target: &Path, options: &str) -> Result<()> {
    mount(Some(kind), target, Some(kind), MsFlags::MS_NOSUID | MsFlags::MS_NODEV, Some(options))
        .with_context(|| format!("failed to mount {kind} on {}", target.display()))
}

pub(super) fn bind(source: &Path, target: &Path) -> Result<()> {
    mount(Some(source), target, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)
        .with_context(|| format!("failed to bind-mount {}", target.display()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_in_tmp_may_contain_spaces_and_quotes() {
        for (string, expected) in [
            ("/tmp/my shop/app.py", "/tmp/my shop"),
            ("/tmp/it's 10:30", "/tmp/it's 10:30"),
            ("cd '/tmp/my shop' && make", "/tmp/my shop"),
            ("cd /tmp/my\\ shop; make", "/tmp/my shop"),
            ("/tmp/bin:/usr/bin", "/tmp/bin"),
        ] {
            assert!(super::tmp_entries(string).contains(&expected.into()), "{string}");
        }
    }
}
