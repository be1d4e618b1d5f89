//! Replaces the vDSO, through which programs read the clock without a system call.
//!
//! PROBLEM     The kernel's vDSO reads the real clock. Without a vDSO, most stops of a Go or Java
//!             program would be clock readings.
//! IDEA        Overwrite it with one that reads two variables in the program's memory. The
//!             supervisor sets them at the start of each turn.
//! RULES       Each reading adds a nanosecond, and every 64th is a system call. Time therefore
//!             never stands still, and a loop on the clock returns to the supervisor.

mod elf;

use std::collections::BTreeMap;

use nix::libc;
use splitbrain_core::Rng;

use super::error::{IfMapped, Result};
use super::memory::Memory;
use super::{Tid, ptrace};
use crate::supervisor::arch;
use crate::supervisor::clock::Clock;

const WORD: u64 = 8;
const READINGS_PER_SYSCALL: u64 = 64;
const AT_RANDOM_LENGTH: u64 = 16;

/// The addresses of the vDSO's variables: the monotonic time, and the real time's offset from it.
#[derive(Clone, Copy)]
pub(crate) struct VdsoClock([u64; 2]);

/// An entry of the auxiliary vector: a type word, followed by its value.
struct AuxEntry {
    address: u64,
    value: u64,
}

impl VdsoClock {
    /// The monotonic time of the last reading.
    pub(crate) fn time(self, tid: Tid) -> Result<u64> {
        Memory(tid).load(self.0[0])
    }

    pub(crate) fn set_time(self, tid: Tid, time: u64) -> Result<()> {
        Memory(tid).store(self.0[0], &time)
    }

    pub(crate) fn set(self, tid: Tid, clock: Clock) -> Result<()> {
        // No reading may be later than the result of the next system call.
        let start = (clock.monotonic() / READINGS_PER_SYSCALL - 1) * READINGS_PER_SYSCALL;
        let offset = clock.realtime().wrapping_sub(clock.monotonic());
        // A thread that has just exited has no memory, and needs no clock.
        Memory(tid).store_pair(self.0, [start, offset]).if_mapped().map(drop)
    }
}

/// Prepares a process after `execve`: seeds `AT_RANDOM` and installs the vDSO. If the kernel does
/// not allow overwriting the vDSO, the process gets none.
pub(super) fn install(pid: Tid, rng: &mut Rng) -> Result<Option<VdsoClock>> {
    let Some(registers) = ptrace::registers(pid)? else { return Ok(None) };
    let memory = Memory(pid);
    let auxv = auxiliary_vector(memory, registers.stack_pointer())?;
    if let Some(random) = auxv.get(&libc::AT_RANDOM) {
        memory.fill_random(random.value, AT_RANDOM_LENGTH, rng)?;
    }
    let Some(vdso) = auxv.get(&libc::AT_SYSINFO_EHDR) else { return Ok(None) };
    // No program needs these two entries, so their values can hold the variables.
    if let (Some(first), Some(second)) = (auxv.get(&libc::AT_FLAGS), auxv.get(&libc::AT_CLKTCK)) {
        let entries = [first.address, second.address];
        let variables @ [monotonic, offset] = entries.map(|entry| entry + WORD);
        let image = elf::image(&arch::vdso_code(monotonic, offset));
        if overwrite(pid, vdso.value, &image).if_mapped()? == Some(true) {
            memory.store_pair(entries, [libc::AT_IGNORE; 2])?;
            return Ok(Some(VdsoClock(variables)));
        }
    }
    memory.store(vdso.address, &libc::AT_IGNORE)?;
    Ok(None)
}

/// Writes `image` over the start of the kernel's vDSO. Returns false if that would destroy the code
/// through which signal handlers return, which normally comes much later.
fn overwrite(pid: Tid, start: u64, image: &[u8]) -> Result<bool> {
    if let Some(instruction) = arch::SIGNAL_TRAMPOLINE
        && Memory(pid).load_array(start, image.len() / size_of::<u32>())?.contains(&instruction)
    {
        return Ok(false);
    }
    let mut words = (0..).map(|index| start + index * WORD).zip(image.as_chunks().0);
    words.try_for_each(|(address, word)| ptrace::poke(pid, address, *word)).map(|()| true)
}

/// Parses a new stack: `argc`, the null-terminated `argv` and `envp`, then the auxiliary vector.
fn auxiliary_vector(memory: Memory, stack: u64) -> Result<BTreeMap<u64, AuxEntry>> {
    let argc: u64 = memory.load(stack)?;
    let mut address = stack.wrapping_add(argc.wrapping_add(2).wrapping_mul(WORD));
    while memory.load::<u64>(address)? != 0 {
        address += WORD;
    }
    address += WORD;
    let mut entries = BTreeMap::new();
    loop {
        let [kind, value]: [u64; 2] = memory.load(address)?;
        if kind == libc::AT_NULL {
            return Ok(entries);
        }
        entries.insert(kind, AuxEntry { address, value });
        address += 2 * WORD;
    }
}
