//! Hides what differs between computers: the kernel, the CPUs, the limits and the file system.

use std::path::Path;

use super::handler::{Outcome, Result, descriptor};
use crate::supervisor::abi::{Statfs, Utsname, int, size};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::tracee::Call;
use crate::wire::DISK;

const RELEASE: &str = "6.1.0-splitbrain";
const VERSION: &str = "#1 SMP";
const TASKS_MAX: u64 = 32_768;
const LOCKED_BYTES_MAX: u64 = 8 << 20;
/// The disk seems to have 64 GiB, of which half is free.
const DISK_BLOCKS: u64 = 16 << 20;
const BLOCK_BYTES: u64 = 4096;
const EXT4: u64 = 0xef53;

/// The limits that depend on the host's memory or configuration. The supervisor really sets those
/// for open files, core dumps and the stack. See `getrlimit(2)` for the numbers.
pub(super) const LIMITS: &[i32] = &[0, 1, 2, 5, NPROC, MEMLOCK, 9, SIGPENDING];
const NPROC: i32 = 6;
const MEMLOCK: i32 = 8;
const SIGPENDING: i32 = 11;

const CPU: &str = if cfg!(target_arch = "x86_64") {
    "vendor_id\t: GenuineIntel\nmodel name\t: Simulated CPU\ncpu MHz\t\t: 2000.000\ncpu cores\t: 2\n\
     flags\t\t: fpu tsc cx8 cmov mmx fxsr sse sse2 lm pni ssse3 cx16 sse4_1 sse4_2 popcnt avx\n"
} else {
    "Features\t: fp asimd crc32 atomics\nCPU implementer\t: 0x41\nCPU architecture: 8\n\
     CPU variant\t: 0x0\nCPU part\t: 0xd0c\nCPU revision\t: 0\n"
};

pub(super) fn uname(kernel: &mut Kernel, call: &mut Call) -> Result {
    if kernel.threads.execute(call)? == 0 {
        let own_domain = kernel.services.domain.as_deref().unwrap_or("(none)");
        call.memory.update(call.args[0], |[_, _, release, version, _, domain]: &mut Utsname| {
            *release = padded(RELEASE);
            *version = padded(VERSION);
            *domain = padded(own_domain);
        })?;
    }
    Ok(Outcome::Continue)
}

pub(super) fn statfs(kernel: &mut Kernel, call: &mut Call) -> Result {
    if kernel.threads.execute(call)? == 0 {
        call.memory.update(call.args[1], |statfs: &mut Statfs| {
            // Virtual file systems have no blocks.
            if statfs.f_blocks > 0 {
                *statfs = Statfs {
                    f_type: EXT4,
                    f_bsize: BLOCK_BYTES,
                    f_frsize: BLOCK_BYTES,
                    f_blocks: DISK_BLOCKS,
                    f_bfree: DISK_BLOCKS / 2,
                    f_bavail: DISK_BLOCKS / 2,
                    f_files: DISK_BLOCKS,
                    f_ffree: DISK_BLOCKS / 2,
                    f_fsid: 0,
                };
            }
        })?;
    }
    Ok(Outcome::Continue)
}

pub(super) fn getdents64(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, buffer, capacity, ..] = call.args;
    let directory = descriptor(kernel, call, fd)?;
    let key = (call.pid, int(fd));

    // The disk holds a container's volumes, which `rm -rf /tmp/*` must not reach.
    let hidden = kernel.roots.current().and_then(|_| Path::new(DISK).file_name());

    let Kernel { listings, metadata, .. } = kernel;
    let records = listings.read(key, &directory, size(capacity), hidden, metadata)?;
    call.memory.write(buffer, &records)?;
    Ok(Outcome::count(records.len()))
}

/// Reports one of the [`LIMITS`]. Changing it has no effect.
pub(super) fn limit(call: &Call, resource: u64, old: u64) -> Result {
    let value = match int(resource) {
        NPROC | SIGPENDING => TASKS_MAX,
        MEMLOCK => LOCKED_BYTES_MAX,
        _ => u64::MAX,
    };
    call.memory.store_optional(old, &[value; 2])?;
    Ok(Outcome::SUCCESS)
}

/// The contents of a file in `/proc` that would describe the host.
pub(super) fn proc_file(path: &str) -> Option<String> {
    let name = path.rsplit('/').next()?;
    let line = match name {
        "cpuinfo" => {
            let cpu =
                |id| format!("processor\t: {id}\nphysical id\t: 0\ncore id\t\t: {id}\n{CPU}\n");
            return Some(cpu(0) + &cpu(1));
        }
        "maps" => {
            return Some(std::fs::read_to_string(path).ok()?.lines().flat_map(mapping).collect());
        }
        "version" if path == "/proc/version" => &format!("Linux version {RELEASE} {VERSION}"),
        "version" => VERSION,
        "osrelease" => RELEASE,
        "cgroup" => "0::/",
        "cgroups" => "#subsys_name\thierarchy\tnum_cgroups\tenabled",
        "mounts" => "/dev/root / ext4 rw 0 0",
        "mountinfo" => "1 0 8:1 / / rw - ext4 /dev/root rw",
        "filesystems" => "\text4",
        "overcommit_memory" => "1",
        "somaxconn" => "4096",
        "max_map_count" => "262144",
        "file-max" | "nr_open" => "1048576",
        "pid_max" | "threads-max" => &TASKS_MAX.to_string(),
        _ => return None,
    };
    Some(format!("{line}\n"))
}

/// A line of `maps`, without its device and inode. The kernel's own data pages are left out.
fn mapping(line: &str) -> Option<String> {
    let fields: Vec<_> = line.splitn(6, ' ').collect();
    let [addresses, permissions, offset, _, inode, name] = fields[..] else { return None };
    let name = name.trim_start();
    let inode = u8::from(inode != "0");
    let is_kernel_data = name.starts_with("[vvar") || name == "[vsyscall]";
    (!is_kernel_data).then(|| format!("{addresses} {permissions} {offset} 00:00 {inode} {name}\n"))
}

fn padded<const N: usize>(text: &str) -> [u8; N] {
    std::array::from_fn(|index| text.as_bytes().get(index).copied().unwrap_or(0))
}
