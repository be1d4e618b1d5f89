//! aarch64: registers, the syscall convention, the cycle counter and the vDSO's machine code.

mod vdso;

use nix::errno::Errno;
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace::{self, regset::NT_PRFPREG};
use nix::unistd::Pid;
use rustix::process::{TimeStampCounterReadability, set_time_stamp_counter_readability};
use seccompiler::TargetArch;
use syscalls::Sysno;

pub(crate) const SECCOMP_ARCH: TargetArch = TargetArch::aarch64;
pub(crate) const ELF_MACHINE: u16 = libc::EM_AARCH64;
/// Whether `execve` undoes [`trap_cycle_counter`].
pub(crate) const EXEC_RESETS_COUNTER_TRAP: bool = true;
pub(crate) const FSTATAT: Sysno = Sysno::fstatat;
/// There is no `poll` call, only `ppoll`.
pub(crate) const POLL: Option<Sysno> = None;
/// Every instruction has this length.
pub(crate) const INSTRUCTION_MAX: usize = 4;
/// The instruction `brk #0`.
pub(crate) const BREAKPOINT: &[u8] = &[0x00, 0x00, 0x20, 0xd4];
pub(crate) const DWARF_STACK_POINTER: usize = 31;
pub(crate) const DWARF_RETURN_ADDRESS: usize = 30;

pub(super) const VDSO_CODE: &[u8] = vdso::CODE;
/// The vDSO's symbols for `clock_gettime` and `gettimeofday`, and their version.
pub(crate) const VDSO_NAMES: [&str; 3] =
    ["__kernel_clock_gettime", "__kernel_gettimeofday", "LINUX_2.6.39"];
/// The offset of `gettimeofday` in [`VDSO_CODE`], which starts with `clock_gettime`.
pub(crate) const VDSO_GETTIMEOFDAY: u64 = 0x7c;
/// Signal handlers return to this instruction in the kernel's vDSO: `mov x8, SYS_rt_sigreturn`.
pub(crate) const SIGNAL_TRAMPOLINE: Option<u32> = Some(0xd280_1168);

// The `mrs` instructions that read the counter and its frequency, without a destination register.
const READ_CNTFRQ: u32 = 0xd53b_e000;
const READ_CNTVCT: u32 = 0xd53b_e040;
const READ_CNTVCTSS: u32 = 0xd53b_e0c0;
const DESTINATION_MASK: u32 = 0x1f;
/// The simulated counter counts nanoseconds.
const COUNTER_HZ: u64 = 1_000_000_000;

const CONDITION_FLAGS: u64 = 0xf000_0000;
const NO_SYSCALL: u64 = u64::MAX;

/// The type of `st_nlink`.
pub(crate) type LinkCount = u32;
/// The type of `st_blksize`.
pub(crate) type BlockSize = i32;

/// The general-purpose registers of a stopped thread.
#[derive(Clone, Copy)]
pub(crate) struct Registers {
    general: user_regs_struct,
    /// The call to run instead of the one in `x8`. The kernel has already read that register when
    /// the thread stops, so changing it would have no effect.
    new_syscall: Option<u64>,
}

/// The registers that a loop can change, starting with the instruction pointer.
pub(crate) type Snapshot = [u64; 34];

/// The floating-point and SIMD registers.
#[derive(PartialEq, Eq)]
pub(crate) struct VectorRegisters([u128; 32]);

impl Registers {
    pub(crate) fn read(thread: Pid) -> nix::Result<Self> {
        ptrace::getregs(thread).map(|general| Self { general, new_syscall: None })
    }

    pub(crate) fn write(&self, thread: Pid) -> nix::Result<()> {
        ptrace::setregs(thread, self.general)?;
        self.new_syscall.map_or(Ok(()), |number| set_syscall_number(thread, number))
    }

    pub(crate) const fn instruction_pointer(&self) -> u64 {
        self.general.pc
    }

    pub(crate) const fn stack_pointer(&self) -> u64 {
        self.general.sp
    }

    pub(crate) const fn syscall_number(&self) -> u64 {
        self.general.regs[8]
    }

    /// Only valid before the call runs, because its result overwrites the first argument.
    pub(crate) const fn args(&self) -> [u64; 6] {
        let [x0, x1, x2, x3, x4, x5, ..] = self.general.regs;
        [x0, x1, x2, x3, x4, x5]
    }

    pub(crate) const fn result(&self) -> i64 {
        self.general.regs[0].cast_signed()
    }

    /// Indexed by the register numbers in unwind tables.
    pub(crate) fn in_dwarf_order(&self) -> [u64; 32] {
        let mut registers = [self.general.sp; 32];
        registers[..DWARF_STACK_POINTER].copy_from_slice(&self.general.regs);
        registers
    }

    /// For a function that returns a large value, whose address is passed in `x8`.
    pub(crate) const fn second_argument(&self) -> u64 {
        self.general.regs[1]
    }

    /// A thread already stops before the breakpoint instruction.
    pub(crate) const fn before_breakpoint(&self) -> Self {
        *self
    }

    /// Replaces the system call that is about to run.
    pub(crate) fn with_syscall(&self, number: u64, args: [u64; 6]) -> Self {
        let mut general = self.general;
        general.regs[..args.len()].copy_from_slice(&args);
        Self { general, new_syscall: Some(number) }
    }

    pub(crate) const fn with_result(&self, result: i64) -> Self {
        let mut registers = *self;
        registers.general.regs[0] = result.cast_unsigned();
        registers
    }

    /// Makes the kernel skip the system call and return `result`.
    pub(crate) const fn skipping_syscall(&self, result: i64) -> Self {
        Self { new_syscall: Some(NO_SYSCALL), ..self.with_result(result) }
    }

    /// Makes the thread issue its system call again.
    pub(crate) const fn restarting_syscall(&self) -> Self {
        let pc = self.general.pc - INSTRUCTION_MAX as u64;
        // Leave the current call, or the kernel could mistake its first argument for `ERESTARTSYS`.
        Self { general: user_regs_struct { pc, ..self.general }, new_syscall: Some(NO_SYSCALL) }
    }

    /// Emulates the instruction at the start of `code`, if it reads the counter or its frequency.
    pub(crate) fn after_counter_read(&self, code: &[u8], cycles: u64) -> Option<Self> {
        let instruction = u32::from_le_bytes(*code.first_chunk()?);
        let value = match instruction & !DESTINATION_MASK {
            READ_CNTVCT | READ_CNTVCTSS => cycles,
            READ_CNTFRQ => COUNTER_HZ,
            _ => return None,
        };
        let mut general = self.general;
        // Register 31 discards the value.
        if let Some(destination) = general.regs.get_mut((instruction & DESTINATION_MASK) as usize) {
            *destination = value;
        }
        general.pc += INSTRUCTION_MAX as u64;
        Some(Self { general, ..*self })
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        let user_regs_struct { regs, sp, pc, pstate } = self.general;
        let mut snapshot = [0; _];
        snapshot[..3].copy_from_slice(&[pc, sp, pstate & CONDITION_FLAGS]);
        snapshot[3..].copy_from_slice(&regs);
        snapshot
    }
}

impl VectorRegisters {
    pub(crate) fn read(thread: Pid) -> nix::Result<Self> {
        ptrace::getregset::<NT_PRFPREG>(thread).map(|set| Self(set.vregs))
    }
}

/// Makes reading the cycle counter raise SIGSEGV until the next `execve`. Returns false
/// before Linux 6.12, which cannot do that.
pub(crate) fn trap_cycle_counter() -> rustix::io::Result<bool> {
    match set_time_stamp_counter_readability(TimeStampCounterReadability::RaiseSIGSEGV) {
        Err(rustix::io::Errno::INVAL) => Ok(false),
        result => result.map(|()| true),
    }
}

/// Whether `code` starts with an exclusive store (`stxr`, `stxp` and their variants). Every stop
/// clears the exclusive monitor, so a single-stepped thread retries such a store forever.
pub(crate) fn fails_when_stepped(code: &[u8]) -> bool {
    let instruction = code.first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes));
    instruction & 0x3fe0_0000 == 0x0800_0000 || instruction & 0xbfe0_0000 == 0x8820_0000
}

#[expect(unsafe_code, reason = "nix has no wrapper for this register set")]
fn set_syscall_number(thread: Pid, number: u64) -> nix::Result<()> {
    const NT_ARM_SYSTEM_CALL: usize = 0x404;
    let mut number = i32::try_from(number.cast_signed()).map_err(|_| Errno::EINVAL)?;
    let mut set = libc::iovec { iov_base: (&raw mut number).cast(), iov_len: size_of::<i32>() };
    // SAFETY: the kernel only accesses `set` and the integer that it describes, during the call.
    let result = unsafe {
        libc::ptrace(libc::PTRACE_SETREGSET, thread.as_raw(), NT_ARM_SYSTEM_CALL, &raw mut set)
    };
    Errno::result(result).map(drop)
}
