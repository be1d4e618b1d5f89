//! Everything that depends on the CPU architecture. A port adds a module with the same items.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
use aarch64 as target;
#[cfg(target_arch = "x86_64")]
use x86_64 as target;

pub(super) use target::{
    BREAKPOINT, BlockSize, DWARF_RETURN_ADDRESS, DWARF_STACK_POINTER, ELF_MACHINE,
    EXEC_RESETS_COUNTER_TRAP, FSTATAT, INSTRUCTION_MAX, LinkCount, POLL, Registers, SECCOMP_ARCH,
    SIGNAL_TRAMPOLINE, Snapshot, VDSO_GETTIMEOFDAY, VDSO_NAMES, VectorRegisters,
    fails_when_stepped, trap_cycle_counter,
};

/// The code of `vdso.s`, with the addresses of its two variables filled in.
pub(super) fn vdso_code(monotonic: u64, realtime_offset: u64) -> Vec<u8> {
    let mut code = target::VDSO_CODE.to_vec();
    for (placeholder, address) in [([0x11; 8], monotonic), ([0x22; 8], realtime_offset)] {
        let offset = target::VDSO_CODE.windows(8).position(|bytes| bytes == placeholder);
        let offset = offset.expect("vdso.s uses both placeholders");
        code[offset..offset + 8].copy_from_slice(&address.to_ne_bytes());
    }
    code
}
