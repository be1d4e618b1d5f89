//! Randomness, and information about the hardware. All of it is constant or comes from the seed.

use std::fs;

use rustix::fs::{SeekFrom, makedev};

use super::handler::{Outcome, Result};
use super::host;
use crate::supervisor::abi::{Iovec, Rusage, Sysinfo, Timespec, Tms, size};
use crate::supervisor::clock::{MILLISECOND, SECOND};
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::Interface;
use crate::supervisor::tracee::{Call, procfs};

/// Every machine has two CPUs and this much memory, of which half is free.
const MEMORY: u64 = 8 << 30;
const CPU_MASK: u64 = 0b11;

/// The fields of `/proc/PID/status` that are the same in every run.
const STABLE_FIELDS: [&str; 12] = [
    "Name", "Umask", "Tgid", "Pid", "PPid", "Uid", "Gid", "Threads", "SigBlk", "SigIgn", "SigCgt",
    "CapEff",
];

pub(super) fn getrandom(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [buffer, length, ..] = call.args;
    Ok(Outcome::count(call.memory.fill_random(buffer, length, &mut kernel.entropy)?))
}

pub(super) fn getrusage(_: &mut Kernel, call: &mut Call) -> Result {
    call.memory.store(call.args[1], &Rusage::default())?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn times(kernel: &mut Kernel, call: &mut Call) -> Result {
    call.memory.store_optional(call.args[0], &Tms::default())?;
    Ok(Outcome::count(kernel.clock.monotonic() / (10 * MILLISECOND)))
}

pub(super) fn sysinfo(kernel: &mut Kernel, call: &mut Call) -> Result {
    let uptime = kernel.clock.monotonic() / SECOND;
    let info = Sysinfo { uptime, totalram: MEMORY, freeram: MEMORY / 2, procs: 1, mem_unit: 1 };
    call.memory.store(call.args[0], &info)?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn getcpu(_: &mut Kernel, call: &mut Call) -> Result {
    let [cpu, node, ..] = call.args;
    call.memory.store_optional(cpu, &0_u32)?;
    call.memory.store_optional(node, &0_u32)?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn sched_getaffinity(_: &mut Kernel, call: &mut Call) -> Result {
    call.memory.store(call.args[2], &CPU_MASK)?;
    Ok(Outcome::count(size_of_val(&CPU_MASK)))
}

pub(super) fn sched_rr_get_interval(_: &mut Kernel, call: &mut Call) -> Result {
    call.memory.store(call.args[1], &Timespec::from_nanos(MILLISECOND))?;
    Ok(Outcome::SUCCESS)
}

/// Whether [`read_synthetic`] may have contents for this file.
pub(super) fn may_be_synthetic(kernel: &Kernel, file: &Descriptor) -> bool {
    is_random_device(file) || kernel.metadata.is_proc(file.stat.st_dev)
}

/// Reads a random device, or a `/proc` file with the host's counters. Other files give `None`.
pub(super) fn read_synthetic(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    Iovec { iov_base, iov_len }: Iovec,
) -> Result<Option<usize>> {
    if is_random_device(file) {
        return Ok(Some(call.memory.fill_random(iov_base, iov_len, &mut kernel.entropy)?));
    }
    let path = fs::read_link(procfs::fd_path(&file.fd)).unwrap_or_default();
    // An open file in /proc/net is marked as deleted as soon as its name is looked up again.
    let path = path.to_string_lossy().replace("/net/dev (deleted)", "/net/dev");
    let Some(contents) = proc_file(kernel, call, &path) else { return Ok(None) };
    let offset = rustix::fs::tell(&file.fd)?;
    let rest = contents.as_bytes().get(size(offset)..).unwrap_or_default();
    let bytes = &rest[..rest.len().min(size(iov_len))];
    call.memory.write(iov_base, bytes)?;
    rustix::fs::seek(&file.fd, SeekFrom::Start(offset + bytes.len() as u64))?;
    Ok(Some(bytes.len()))
}

/// Whether the file is `/dev/random` or `/dev/urandom`.
fn is_random_device(file: &Descriptor) -> bool {
    file.kind().is_char_device() && [makedev(1, 8), makedev(1, 9)].contains(&file.stat.st_rdev)
}

fn proc_file(kernel: &mut Kernel, call: &Call, path: &str) -> Option<String> {
    if let Some(contents) = host::proc_file(path) {
        return Some(contents);
    }
    let (clock, kb) = (kernel.clock, MEMORY >> 10);
    let real_lines = |keep: fn(&str) -> bool| -> Option<String> {
        Some(
            fs::read_to_string(path)
                .ok()?
                .split_inclusive('\n')
                .filter(|line| keep(line))
                .collect(),
        )
    };
    Some(match path.rsplit('/').next()? {
        "meminfo" => format!("MemTotal: {kb} kB\nMemFree: {0} kB\nMemAvailable: {0} kB\n", kb / 2),
        "loadavg" => "0.00 0.00 0.00 1/1 1\n".into(),
        "uptime" => format!("{0}.00 {0}.00\n", clock.monotonic() / SECOND),
        "stat" if path == "/proc/stat" => {
            let cpus = ["cpu ", "cpu0", "cpu1"].map(|name| format!("{name}{}\n", " 1".repeat(10)));
            let boot_time = clock.realtime().saturating_sub(clock.monotonic()) / SECOND;
            format!("{}btime {boot_time}\n", cpus.concat())
        }
        "stat" => {
            let owner =
                path.split('/').nth(2).and_then(|pid| kernel.threads.all.get(&pid.parse().ok()?));
            let state = if owner.is_some_and(|thread| thread.is_stopped) { 'T' } else { 'R' };
            format!("{} (program) {state}{}\n", call.pid, " 1000".repeat(49))
        }
        "dev" => {
            let counters = Interface::all(kernel.network.address())
                .map(|interface| format!("{:>6}:{}\n", interface.name, " 0".repeat(16)));
            real_lines(|line| line.contains('|'))? + &counters.concat()
        }
        "statm" => "1000 1000 0 0 0 0 0\n".into(),
        // On ARM, Redis looks for dirty pages here to rule out a kernel bug, and otherwise exits.
        "smaps" if cfg!(target_arch = "aarch64") => {
            "00000000-1000000000000 rw-p 00000000 00:00 0\nShared_Dirty: 4 kB\n".into()
        }
        "smaps" | "smaps_rollup" | "io" | "schedstat" | "vmstat" | "diskstats" => String::new(),
        "status" => {
            real_lines(|line| {
                line.split_once(':').is_some_and(|(name, _)| STABLE_FIELDS.contains(&name))
            })? + "VmSize:\t4000 kB\nVmRSS:\t4000 kB\n"
        }
        "cpuinfo" => real_lines(|line| !line.starts_with("cpu MHz"))?,
        "uuid" | "boot_id" => {
            let hex =
                format!("{:016x}{:016x}", kernel.entropy.next_u64(), kernel.entropy.next_u64());
            [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &hex[group]).join("-") + "\n"
        }
        _ => return None,
    })
}
