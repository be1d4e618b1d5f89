//! Calls that change, sync and lock files. Every change to the disk goes into its undo log.

use std::fs;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

use anyhow::Context;
use nix::libc;
use rustix::fs::{OFlags, fcntl_getfl};
use rustix::io::Errno;

use super::blocking::{is_interrupted, rewind_and_block};
use super::handler::{Outcome, Result, check, descriptor};
use super::paths::{self, Entry, PathArg};
use crate::supervisor::abi::{int, register};
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::fs::{FileId, Naming, Scope, Touch};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::{Call, procfs, ptrace};
use crate::wire::MachineEvent;

pub(super) fn open(kernel: &mut Kernel, call: &Call, path: PathArg) -> Result {
    let flags = int(call.args[path.index() + 1]);
    if let (Some(trust), 0) = (&mut kernel.trust, flags & (libc::O_CREAT | libc::O_TRUNC)) {
        trust.before_read(&path.resolve(call)?).context("failed to replace a CA bundle")?;
        return Ok(Outcome::Continue);
    }
    if flags & libc::O_CREAT != 0 {
        check_space_to_create(kernel, call, path)?;
    }
    create_or_resize(kernel, call, path, (flags & libc::O_TRUNC != 0).then_some(0))
}

/// Completes an `open` once the pipe's other end is open, or a signal interrupts it.
pub(super) fn open_named_pipe(kernel: &mut Kernel, call: &Call) -> Result {
    let Some(pipe) = &call.progress.pipe else { return Ok(Outcome::Continue) };

    if !pipe.has_partner()? {
        if is_interrupted(kernel, call)? {
            kernel.threads.execute(call)?;
            return Ok(Outcome::Continue);
        }

        kernel.expect_other_machines(pipe.device()?);
        return Ok(Outcome::Block);
    }

    // These have begun to wait after this thread's partner had left, or wait for another pipe.
    let mut still_waiting = Vec::new();
    for thread in kernel.threads.all.values() {
        if let Some(other) = &thread.progress.pipe
            && !other.has_partner()?
        {
            still_waiting.push(thread.tid);
        }
    }

    let other_end = pipe.open_other_end()?;
    kernel.threads.execute(call)?;
    drop(other_end);

    let threads = kernel.threads.all.values_mut().filter(|it| still_waiting.contains(&it.tid));
    for other in threads.filter_map(|thread| thread.progress.pipe.as_mut()) {
        other.forget_stand_in()?;
    }
    Ok(Outcome::Continue)
}

/// Containers log to `/proc/1/fd/1`, but a machine's PID 1 is its supervisor. This opens the
/// descriptor of the container's program instead.
fn open_standard_stream(kernel: &mut Kernel, call: &Call, path: PathArg) -> Result {
    /// Beyond the part of the stack that a function may use without reserving it.
    const BELOW_STACK: u64 = 256;

    let fd = paths::descriptor_of_init(path.resolve(call)?);
    let Some(fd) = fd.filter(|_| kernel.roots.current().is_some()) else {
        return Ok(Outcome::Continue);
    };

    // A hook or a health check has its own user namespace, so it can only reach its own streams.
    let namespace = |pid| fs::read_link(format!("/proc/{pid}/ns/user")).ok();
    let main = kernel.threads.main_process;
    let owner = if namespace(main) == namespace(call.tid) { main } else { call.tid };
    let substitute = format!("/proc/{owner}/fd/{fd}\0");

    let registers = ptrace::registers(call.tid)?.ok_or(Errno::SRCH)?;
    let address = registers.stack_pointer().wrapping_sub(BELOW_STACK);
    let original = call.memory.bytes(address, substitute.len())?;
    let mut args = call.args;
    args[path.index()] = address;

    call.memory.write(address, substitute.as_bytes())?;
    kernel.threads.execute_instead(call, call.number, args)?;
    call.memory.write(address, &original)?;
    Ok(Outcome::Continue)
}

pub(super) fn creat(kernel: &mut Kernel, call: &mut Call) -> Result {
    check_space_to_create(kernel, call, PathArg::Cwd(0))?;
    create_or_resize(kernel, call, PathArg::Cwd(0), Some(0))
}

pub(super) fn truncate(kernel: &mut Kernel, call: &mut Call) -> Result {
    create_or_resize(kernel, call, PathArg::Cwd(0), Some(call.args[1]))
}

fn create_or_resize(kernel: &mut Kernel, call: &Call, path: PathArg, size: Option<u64>) -> Result {
    let Some(entry) = paths::entry(kernel, call, path)? else { return Ok(Outcome::Continue) };
    let Some(entry) = paths::unless_standard_stream(entry) else {
        return open_standard_stream(kernel, call, path);
    };
    let file = match fs::metadata(&entry.path) {
        Ok(file) if file.is_file() => FileId::from(&file),
        Err(_) if inode(&entry).is_none() => return create_entry(kernel, call, &entry),
        _ => return Ok(Outcome::Continue),
    };
    // A shared file may be mounted by itself, in a directory that is not on the disk.
    let is_on_disk = entry.is_on_disk() && kernel.metadata.is_disk(file.device);
    if is_on_disk || kernel.metadata.is_shared(file.device) {
        if let Some(size) = size {
            overwrite_on_disk(kernel, call, &entry.path, file, size, u64::MAX)?;
        }
    } else if kernel.threads.execute(call)? >= 0
        && let Ok(path) = fs::canonicalize(&entry.path)
    {
        paths::note_outside_disk(kernel, &path);
        // An overlay may have given the file a new inode.
        if size.is_some()
            && let Ok(file) = fs::metadata(&path)
        {
            kernel.metadata.touch((&file).into(), Touch::Modified, kernel.clock);
        }
    }
    Ok(Outcome::Continue)
}

pub(super) fn create(kernel: &mut Kernel, call: &Call, path: PathArg) -> Result {
    check_space_to_create(kernel, call, path)?;
    let Some(entry) = paths::entry(kernel, call, path)? else { return Ok(Outcome::Continue) };
    create_entry(kernel, call, &entry)
}

fn create_entry(kernel: &mut Kernel, call: &Call, entry: &Entry) -> Result {
    let naming = entry.disk_path.clone().map(Naming::Create);
    change_entries(kernel, call, &[entry], naming, Touch::Created)
}

pub(super) fn remove(kernel: &mut Kernel, call: &Call, path: PathArg) -> Result {
    let Some(entry) = paths::entry(kernel, call, path)? else { return Ok(Outcome::Continue) };
    let naming = entry.disk_path.clone().map(Naming::Remove);
    change_entries(kernel, call, &[&entry], naming, Touch::Status)
}

pub(super) fn renameat2(kernel: &mut Kernel, call: &mut Call) -> Result {
    if int(call.args[4]).cast_unsigned() & !libc::RENAME_NOREPLACE != 0 {
        // Many real file systems reject these too.
        return Err(kernel.effects.deny("RENAME_EXCHANGE or RENAME_WHITEOUT", Errno::INVAL).into());
    }
    rename(kernel, call, PathArg::At(1), PathArg::At(3))
}

pub(super) fn rename(kernel: &mut Kernel, call: &Call, from: PathArg, to: PathArg) -> Result {
    let (from, to) = match (paths::entry(kernel, call, from)?, paths::entry(kernel, call, to)?) {
        (Some(from), Some(to)) if inode(&from) != inode(&to) => (from, to),
        _ => return Ok(Outcome::Continue),
    };
    let paths = from.disk_path.clone().zip(to.disk_path.clone());
    let paths = paths.filter(|_| from.directory.device == to.directory.device);
    let naming = paths.map(|(from, to)| Naming::Rename { from, to });
    change_entries(kernel, call, &[&from, &to], naming, Touch::Status)
}

/// Handles a write of `length` bytes to a regular file, at `offset` or else at the file position.
pub(super) fn write(
    kernel: &mut Kernel,
    call: &mut Call,
    file: &Descriptor,
    offset: Option<u64>,
    length: u64,
) -> Result {
    // The shared storage follows its own databases.
    if !kernel.metadata.is_shared(file.stat.st_dev) {
        kernel.databases.before_write(file, offset, length);
    }
    if !kernel.metadata.is_disk(file.stat.st_dev) {
        return modify_elsewhere(kernel, call, file);
    }
    let flags = fcntl_getfl(&file.fd)?;
    let offset = match offset {
        _ if flags.contains(OFlags::APPEND) => file.stat.st_size.unsigned_abs(),
        Some(offset) => offset,
        None => rustix::fs::tell(&file.fd)?,
    };
    check_space_to_write(kernel, file, offset, length)?;
    let is_synchronous = flags.bits() & libc::O_DSYNC.unsigned_abs() != 0;
    if overwrite(kernel, call, file, offset, length)? && is_synchronous {
        let bytes = offset..offset.saturating_add(length);
        return start_sync(kernel, call, Scope::Range(file.into(), bytes));
    }
    Ok(Outcome::Continue)
}

pub(super) fn ftruncate(kernel: &mut Kernel, call: &mut Call) -> Result {
    resize(kernel, call, call.args[1], u64::MAX)
}

pub(super) fn fallocate(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, mode, offset, length, ..] = call.args;
    match int(mode) & libc::FALLOC_FL_PUNCH_HOLE {
        0 => {
            let file = descriptor(kernel, call, fd)?;
            check_space_to_write(kernel, &file, offset, length)?;
            resize(kernel, call, 0, 0)
        }
        _ => resize(kernel, call, offset, length),
    }
}

/// Handles a call that may change a file's size, and discards the bytes in the given range.
fn resize(kernel: &mut Kernel, call: &Call, offset: u64, length: u64) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if file.kind().is_file() {
        if !kernel.metadata.is_disk(file.stat.st_dev) {
            return modify_elsewhere(kernel, call, &file);
        }
        overwrite(kernel, call, &file, offset, length)?;
    }
    Ok(Outcome::Continue)
}

pub(super) fn fsync(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if kernel.metadata.is_disk(file.stat.st_dev) {
        return start_sync(kernel, call, Scope::File((&file).into()));
    }
    // Syncing a real file would only cost time.
    Ok(if file.kind().is_file() || file.kind().is_dir() {
        Outcome::SUCCESS
    } else {
        Outcome::Continue
    })
}

pub(super) fn msync(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [address, length, flags, ..] = call.args;
    if int(flags) & libc::MS_SYNC == 0 {
        return Ok(Outcome::Continue);
    }
    // Without MS_SYNC, the kernel only validates the arguments.
    let args = [address, length, register(int(flags) & !libc::MS_SYNC), 0, 0, 0];
    check(kernel.threads.execute_instead(call, call.number, args)?)?;
    let mut outcome = Outcome::Continue;
    for mapping in procfs::shared_mappings(call.tid, &(address..address.saturating_add(length))) {
        if kernel.metadata.is_disk(mapping.device) {
            let file = FileId { device: mapping.device, inode: mapping.inode };
            outcome = start_sync(kernel, call, Scope::Range(file, mapping.bytes))?;
        }
    }
    Ok(outcome)
}

/// Blocks the thread until the simulator completes a sync.
pub(super) fn start_sync(kernel: &mut Kernel, call: &mut Call, scope: Scope<FileId>) -> Result {
    kernel.flush()?;
    call.progress.sync = Some(kernel.start_sync(scope)?);
    Ok(Outcome::Block)
}

/// A synchronous write has already run, and keeps its result.
pub(super) fn finish_sync(kernel: &Kernel, call: &Call) -> Outcome {
    let has_run = kernel.threads.all.get(&call.tid).is_some_and(|thread| thread.result.is_some());
    if has_run { Outcome::Continue } else { Outcome::SUCCESS }
}

pub(super) fn flock(kernel: &mut Kernel, call: &mut Call) -> Result {
    try_lock(kernel, call, int(call.args[1]) | libc::LOCK_NB)
}

pub(super) fn fcntl_lock(kernel: &mut Kernel, call: &mut Call) -> Result {
    match int(call.args[1]) {
        libc::F_SETLKW => try_lock(kernel, call, libc::F_SETLK),
        _ => try_lock(kernel, call, libc::F_OFD_SETLK),
    }
}

/// Runs a locking call with the non-blocking variant of its command.
fn try_lock(kernel: &mut Kernel, call: &Call, command: i32) -> Result {
    if is_interrupted(kernel, call)? {
        return Ok(Outcome::Continue);
    }
    let mut args = call.args;
    args[1] = register(command);
    let result = kernel.threads.execute_instead(call, call.number, args)?;
    let is_held = [libc::EAGAIN, libc::EACCES].map(i64::from).contains(&-result);
    if is_held && command != int(call.args[1]) {
        let file = descriptor(kernel, call, call.args[0])?;
        kernel.expect_other_machines(file.stat.st_dev);
        return rewind_and_block(kernel, call);
    }
    Ok(Outcome::Continue)
}

fn check_space_to_create(kernel: &mut Kernel, call: &Call, path: PathArg) -> Result<()> {
    let is_new = |entry: Entry| entry.is_on_disk() && inode(&entry).is_none();
    if kernel.disk.is_full && paths::entry(kernel, call, path)?.is_some_and(is_new) {
        kernel.effects.push(MachineEvent::OutOfSpace);
        return Err(Errno::NOSPC.into());
    }
    Ok(())
}

/// As on ext4, overwriting needs no space.
fn check_space_to_write(
    kernel: &mut Kernel,
    file: &Descriptor,
    offset: u64,
    length: u64,
) -> Result<()> {
    let grows = length > file.stat.st_size.unsigned_abs().saturating_sub(offset);
    if kernel.disk.is_full && grows && kernel.metadata.is_disk(file.stat.st_dev) {
        kernel.effects.push(MachineEvent::OutOfSpace);
        return Err(Errno::NOSPC.into());
    }
    Ok(())
}

/// Handles a call that changes the contents of a regular file outside the disk.
fn modify_elsewhere(kernel: &mut Kernel, call: &Call, file: &Descriptor) -> Result {
    if kernel.threads.execute(call)? < 0 {
        return Ok(Outcome::Continue);
    }
    if file.stat.st_nlink > 0
        && !kernel.metadata.was_modified(file.into())
        && let Ok(path) = fs::read_link(procfs::fd_path(&file.fd))
    {
        paths::note_outside_disk(kernel, &path);
    }
    kernel.metadata.touch(file.into(), Touch::Modified, kernel.clock);
    Ok(Outcome::Continue)
}

fn overwrite(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    offset: u64,
    length: u64,
) -> Result<bool> {
    overwrite_on_disk(kernel, call, &procfs::fd_path(&file.fd), file.into(), offset, length)
}

/// Executes a call that replaces a range of a disk file. Returns whether it succeeded.
fn overwrite_on_disk(
    kernel: &mut Kernel,
    call: &Call,
    path: &Path,
    file: FileId,
    offset: u64,
    length: u64,
) -> Result<bool> {
    let change = kernel.before_write(path, file, offset, length)?;
    // Output from before a change must be reported before it.
    kernel.flush()?;
    let has_succeeded = kernel.threads.execute(call)? >= 0;
    if has_succeeded {
        kernel.metadata.touch(file, Touch::Modified, kernel.clock);
        kernel.record(call, change, vec![file])?;
    }
    Ok(has_succeeded)
}

/// Executes a call that changes directory entries. `naming` is `None` outside the disk, and `touch`
/// applies to the files that the entries name afterwards.
fn change_entries(
    kernel: &mut Kernel,
    call: &Call,
    entries: &[&Entry],
    naming: Option<Naming>,
    touch: Touch,
) -> Result {
    let change = match naming {
        Some(naming) => kernel.before_naming(entries[0].directory.device, naming)?,
        None => None,
    };
    if change.is_some() {
        kernel.flush()?;
    }
    if kernel.threads.execute(call)? < 0 {
        return Ok(Outcome::Continue);
    }
    let mut files = Vec::new();
    for entry in entries {
        if let Ok(file) = fs::symlink_metadata(&entry.path) {
            let is_hard_link = !file.is_dir() && file.nlink() > 1;
            let touch = if is_hard_link { Touch::Status } else { touch };
            kernel.metadata.touch((&file).into(), touch, kernel.clock);
            if !kernel.disk.needs_directory_syncs {
                files.push((&file).into());
            }
            if file.file_type().is_fifo() {
                kernel.expect_other_machines(file.dev());
            }
        }
        kernel.metadata.touch(entry.directory, Touch::Modified, kernel.clock);
        files.push(entry.directory);
        if !entry.is_on_disk() {
            paths::note_outside_disk(kernel, &entry.path);
        }
    }
    if let Some(change) = change {
        kernel.record(call, change, files)?;
    }
    Ok(Outcome::Continue)
}

fn inode(entry: &Entry) -> Option<u64> {
    fs::symlink_metadata(&entry.path).ok().map(|file| file.ino())
}
