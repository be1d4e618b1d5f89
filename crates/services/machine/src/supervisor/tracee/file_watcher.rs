//! Records which of the host's files a machine's programs use, so that their work can be cached.
//!
//! Most calls that read files run natively. On a watched machine, a second seccomp filter stops
//! them too, and the thread resumes without a scheduler step. Watching therefore never changes a
//! run. A file's state is recorded before the call runs, so any later edit shows up as a change.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use nix::libc::AT_FDCWD;
use syscalls::Sysno;

use super::memory::Memory;
use super::{Tid, procfs};
use crate::container::Root;
use crate::inputs::{Access, FileInput, FileState};
use crate::supervisor::abi::{int, size};

// The limits of Linux.
const SYMLINKS_MAX: u32 = 40;
const INTERPRETERS_MAX: usize = 5;
const SHEBANG_BYTES_MAX: u64 = 256;

const VIRTUAL_DIRECTORIES: [&str; 3] = ["/dev", "/proc", "/sys"];

pub(crate) struct FileWatcher {
    /// A path that leads to the host's root, below any overlays.
    host: PathBuf,
    /// The device of the machine's own files.
    own_device: u64,
    /// The programs' container.
    container: Option<Root>,
    seen: BTreeSet<(OsString, Access)>,
    unreported: Vec<FileInput>,
    /// The last two operations other than listings, oldest first.
    recent: [Option<(Operation, PathBuf)>; 2],
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Lookup,
    Open,
    Execute,
    List,
}

/// The indexes of the arguments that name a file: a directory descriptor, a path, or both.
type FileArgument = (Option<usize>, Option<usize>);

impl FileWatcher {
    /// The event message of a stop that only the watcher needs.
    pub(crate) const STOP: u16 = 1;

    pub(crate) fn new(host: PathBuf, own_device: u64) -> Self {
        let (seen, unreported, recent) = Default::default();
        Self { host, own_device, container: None, seen, unreported, recent }
    }

    pub(crate) fn enter(&mut self, container: Option<Root>) {
        self.container = container;
        self.seen.clear();
    }

    pub(crate) fn watches(call: Sysno) -> bool {
        classify(call).is_some()
    }

    pub(crate) fn take(&mut self) -> Vec<FileInput> {
        std::mem::take(&mut self.unreported)
    }

    /// Records that the machine would have been given this file if it existed.
    pub(crate) fn record_missing(&mut self, path: PathBuf) {
        let (access, state) = (Access::Lookup, FileState::Missing);
        self.unreported.push(FileInput { path: path.into(), access, state });
    }

    pub(super) fn on_call(&mut self, tid: Tid, number: u64, args: [u64; 6]) {
        let Some((operation, files)) = Sysno::new(size(number)).and_then(classify) else { return };
        for &(directory, name) in files {
            let directory = match directory.map_or(AT_FDCWD, |index| int(args[index])) {
                AT_FDCWD => format!("/proc/{tid}/cwd"),
                fd => format!("/proc/{tid}/fd/{fd}"),
            };
            let name = name.and_then(|index| Memory(tid).path(args[index]).ok());
            let name = name.unwrap_or_default();
            // Without a name, the call is about a file that was recorded when it was opened.
            if operation != Operation::Lookup || !name.as_os_str().is_empty() {
                self.on_operation(tid, operation, &Path::new(&directory).join(name));
            }
        }
    }

    /// The kernel opens the dynamic loader by itself.
    pub(super) fn on_exec(&mut self, pid: Tid) {
        for file in procfs::mapped_files(pid) {
            self.access(pid, &file, Access::Read);
        }
    }

    fn on_operation(&mut self, tid: Tid, operation: Operation, path: &Path) {
        let Some(file) = self.resolve(tid, path) else { return };
        match operation {
            Operation::List => return self.record(&file, self.kind_of_listing(tid, &file)),
            Operation::Open => self.record(&file, Access::Read),
            Operation::Execute => self.record_interpreters(tid, file.clone()),
            // The supervisor looks for installed bytecode on Python's behalf.
            Operation::Lookup if path.extension().is_some_and(|it| it == "py") => {
                self.access(tid, &path.with_file_name("__pycache__"), Access::List);
            }
            Operation::Lookup => {}
        }
        self.recent = [self.recent[1].take(), Some((operation, file))];
    }

    /// Python's importer checks a directory's modification time just before it lists it.
    fn kind_of_listing(&self, tid: Tid, directory: &Path) -> Access {
        let search = [Operation::Lookup, Operation::Open].map(|it| Some((it, directory.into())));
        let program = fs::read_link(format!("/proc/{tid}/exe")).unwrap_or_default();
        let is_python = program.file_name().is_some_and(|it| it.as_bytes().starts_with(b"python"));
        if is_python && self.recent == search { Access::ModuleSearch } else { Access::List }
    }

    /// Records a program, and the chain of interpreters that its `#!` line starts.
    fn record_interpreters(&mut self, tid: Tid, mut program: PathBuf) {
        self.record(&program, Access::Read);
        for _ in 0..INTERPRETERS_MAX {
            let Some(name) = interpreter(&program) else { return };
            let path = Path::new(&format!("/proc/{tid}/cwd")).join(name);
            let Some(next) = self.access(tid, &path, Access::Read) else { return };
            program = next;
        }
    }

    fn access(&mut self, tid: Tid, path: &Path, access: Access) -> Option<PathBuf> {
        self.resolve(tid, path).inspect(|file| self.record(file, access))
    }

    /// Follows an absolute path as the kernel would for this thread, and records every lookup on
    /// the way. Returns the canonical path if the file exists.
    fn resolve(&mut self, tid: Tid, path: &Path) -> Option<PathBuf> {
        let mut path = path.to_owned();
        'restart: for _ in 0..=SYMLINKS_MAX {
            let (mut resolved, mut components) = (PathBuf::new(), path.components());
            while let Some(component) = components.next() {
                if component == Component::ParentDir {
                    resolved.pop();
                    continue;
                }
                resolved.push(component);
                if matches!(resolved.to_str(), Some("/proc/self" | "/proc/thread-self")) {
                    resolved.set_file_name(tid.to_string());
                }
                self.record(&resolved, Access::Lookup);
                match fs::read_link(&resolved) {
                    Ok(target) => {
                        path = resolved.parent()?.join(target).join(components);
                        continue 'restart;
                    }
                    // It exists, but is not a symlink.
                    Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
                    Err(_) => return None,
                }
            }
            return Some(resolved);
        }
        None
    }

    fn record(&mut self, path: &Path, access: Access) {
        let is_virtual = VIRTUAL_DIRECTORIES.iter().any(|directory| path.starts_with(directory));
        if is_virtual || !self.seen.insert((path.into(), access)) {
            return;
        }
        let original = match &self.container {
            Some(root) => original_of(root, &self.host, path, access),
            None => self.state_on_host(path, access).map(|state| (path.into(), state)),
        };
        let input = |(path, state): (PathBuf, _)| FileInput { path: path.into(), access, state };
        self.unreported.extend(original.map(input));
    }

    /// Returns `None` if the path has nothing to do with the host's files.
    fn state_on_host(&self, path: &Path, access: Access) -> Option<FileState> {
        let nearest = path.ancestors().find_map(|it| fs::symlink_metadata(it).ok())?;
        if nearest.dev() == self.own_device {
            return path.starts_with("/etc").then_some(FileState::Simulated);
        }
        Some(FileState::of(&self.host.join(path.strip_prefix("/").ok()?), access))
    }
}

/// The host's path and state of a container's file. `host` leads to the host's root.
fn original_of(
    root: &Root,
    host: &Path,
    path: &Path,
    access: Access,
) -> Option<(PathBuf, FileState)> {
    if ["/etc/hosts", "/etc/resolv.conf"].map(Path::new).contains(&path) {
        return Some((path.into(), FileState::Simulated));
    }
    let origin = root.origin(path)?;
    // The stable path is a symlink, which another command may change in the meantime.
    let real =
        origin.strip_prefix(&root.stable_path).map_or(origin.clone(), |it| root.image.join(it));
    let state = FileState::of(&host.join(real.strip_prefix("/").ok()?), access);
    Some((origin, state))
}

/// Calls are matched by name, because many of them exist only on x86-64.
fn classify(call: Sysno) -> Option<(Operation, &'static [FileArgument])> {
    const PATH: FileArgument = (None, Some(0));
    const RELATIVE: FileArgument = (Some(0), Some(1));
    Some(match call.name() {
        "open" | "creat" | "truncate" => (Operation::Open, &[PATH]),
        "openat" => (Operation::Open, &[RELATIVE]),
        "link" | "rename" => (Operation::Open, &[PATH, (None, Some(1))]),
        "linkat" | "renameat" | "renameat2" => (Operation::Open, &[RELATIVE, (Some(2), Some(3))]),
        "execve" => (Operation::Execute, &[PATH]),
        "execveat" => (Operation::Execute, &[RELATIVE]),
        "getdents" | "getdents64" => (Operation::List, &[(Some(0), None)]),
        // Removing a directory reveals whether it is empty.
        "rmdir" => (Operation::List, &[PATH]),
        "unlinkat" => (Operation::List, &[RELATIVE]),
        "access" | "chdir" | "chmod" | "chown" | "getxattr" | "lchown" | "lgetxattr"
        | "listxattr" | "llistxattr" | "lstat" | "mkdir" | "mknod" | "readlink" | "stat"
        | "statfs" | "unlink" | "utime" | "utimes" => (Operation::Lookup, &[PATH]),
        "faccessat" | "faccessat2" | "fchmodat" | "fchmodat2" | "fchownat" | "fstatat"
        | "futimesat" | "mkdirat" | "mknodat" | "newfstatat" | "readlinkat" | "utimensat" => {
            (Operation::Lookup, &[RELATIVE])
        }
        "inotify_add_watch" | "symlink" => (Operation::Lookup, &[(None, Some(1))]),
        "symlinkat" => (Operation::Lookup, &[(Some(1), Some(2))]),
        _ => return None,
    })
}

fn interpreter(script: &Path) -> Option<PathBuf> {
    // Opening a pipe would block.
    let file = script.is_file().then(|| File::open(script))?.ok()?;
    let mut start = Vec::new();
    file.take(SHEBANG_BYTES_MAX).read_to_end(&mut start).ok()?;
    let name =
        start.strip_prefix(b"#!")?.trim_ascii_start().split(u8::is_ascii_whitespace).next()?;
    Some(OsStr::from_bytes(name).into())
}
