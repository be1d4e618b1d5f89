//! x86-64: registers, the syscall convention, the cycle counter and the vDSO's machine code.

mod vdso;

use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace::{self, regset::NT_PRFPREG};
use nix::unistd::Pid;
use rustix::process::{TimeStampCounterReadability, set_time_stamp_counter_readability};
use seccompiler::TargetArch;
use syscalls::Sysno;

pub(crate) const SECCOMP_ARCH: TargetArch = TargetArch::x86_64;
pub(crate) const ELF_MACHINE: u16 = libc::EM_X86_64;
/// Whether `execve` undoes [`trap_cycle_counter`].
pub(crate) const EXEC_RESETS_COUNTER_TRAP: bool = false;
pub(crate) const FSTATAT: Sysno = Sysno::newfstatat;
/// A call that takes `(fds, count, 0)` and polls without blocking.
pub(crate) const POLL: Option<Sysno> = Some(Sysno::poll);
/// The length of the longest instruction that the supervisor emulates.
pub(crate) const INSTRUCTION_MAX: usize = 3;
/// The instruction `int3`.
pub(crate) const BREAKPOINT: &[u8] = &[0xcc];
pub(crate) const DWARF_STACK_POINTER: usize = 7;
pub(crate) const DWARF_RETURN_ADDRESS: usize = 16;

pub(super) const VDSO_CODE: &[u8] = vdso::CODE;
/// The vDSO's symbols for `clock_gettime` and `gettimeofday`, and their version.
pub(crate) const VDSO_NAMES: [&str; 3] =
    ["__vdso_clock_gettime", "__vdso_gettimeofday", "LINUX_2.6"];
/// The offset of `gettimeofday` in [`VDSO_CODE`], which starts with `clock_gettime`.
pub(crate) const VDSO_GETTIMEOFDAY: u64 = 0x55;
/// Signal handlers return through the C library, not through the vDSO.
pub(crate) const SIGNAL_TRAMPOLINE: Option<u32> = None;

const SYSCALL: [u8; 2] = [0x0f, 0x05];
const RDTSC: [u8; 2] = [0x0f, 0x31];
const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];

/// The type of `st_nlink`.
pub(crate) type LinkCount = u64;
/// The type of `st_blksize`.
pub(crate) type BlockSize = i64;

/// The general-purpose registers of a stopped thread.
#[derive(Clone, Copy)]
pub(crate) struct Registers(user_regs_struct);

/// The registers that a loop can change. Snapshots sort by instruction pointer first.
pub(crate) type Snapshot = [u64; 18];

/// The floating-point and SIMD registers.
#[derive(PartialEq, Eq)]
pub(crate) struct VectorRegisters([u32; 64], [u32; 32]);

impl Registers {
    pub(crate) fn read(thread: Pid) -> nix::Result<Self> {
        ptrace::getregs(thread).map(Self)
    }

    pub(crate) fn write(&self, thread: Pid) -> nix::Result<()> {
        ptrace::setregs(thread, self.0)
    }

    pub(crate) const fn instruction_pointer(&self) -> u64 {
        self.0.rip
    }

    pub(crate) const fn stack_pointer(&self) -> u64 {
        self.0.rsp
    }

    pub(crate) const fn syscall_number(&self) -> u64 {
        self.0.orig_rax
    }

    pub(crate) const fn args(&self) -> [u64; 6] {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = self.0;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    pub(crate) const fn result(&self) -> i64 {
        self.0.rax.cast_signed()
    }

    /// Indexed by the register numbers in unwind tables.
    pub(crate) const fn in_dwarf_order(&self) -> [u64; 17] {
        let r = &self.0;
        [
            r.rax, r.rdx, r.rcx, r.rbx, r.rsi, r.rdi, r.rbp, r.rsp, r.r8, r.r9, r.r10, r.r11,
            r.r12, r.r13, r.r14, r.r15, r.rip,
        ]
    }

    /// For a function that returns a large value, whose address is passed first.
    pub(crate) const fn second_argument(&self) -> u64 {
        self.0.rdx
    }

    /// A thread stops after the breakpoint instruction.
    pub(crate) const fn before_breakpoint(&self) -> Self {
        Self(user_regs_struct { rip: self.0.rip - BREAKPOINT.len() as u64, ..self.0 })
    }

    /// Replaces the system call that is about to run.
    pub(crate) const fn with_syscall(&self, number: u64, args: [u64; 6]) -> Self {
        let [rdi, rsi, rdx, r10, r8, r9] = args;
        Self(user_regs_struct { orig_rax: number, rdi, rsi, rdx, r10, r8, r9, ..self.0 })
    }

    pub(crate) const fn with_result(&self, result: i64) -> Self {
        Self(user_regs_struct { rax: result.cast_unsigned(), ..self.0 })
    }

    /// Makes the kernel skip the system call and return `result`.
    pub(crate) const fn skipping_syscall(&self, result: i64) -> Self {
        Self(user_regs_struct { orig_rax: u64::MAX, ..self.with_result(result).0 })
    }

    /// Makes the thread issue its system call again.
    pub(crate) const fn restarting_syscall(&self) -> Self {
        let rip = self.0.rip - SYSCALL.len() as u64;
        Self(user_regs_struct { rip, rax: self.0.orig_rax, ..self.0 })
    }

    /// Emulates the instruction at the start of `code`, if it reads the cycle counter.
    pub(crate) fn after_counter_read(&self, code: &[u8], cycles: u64) -> Option<Self> {
        let mut registers = self.0;
        if code.starts_with(&RDTSC) {
            registers.rip += RDTSC.len() as u64;
        } else if code.starts_with(&RDTSCP) {
            registers.rip += RDTSCP.len() as u64;
            registers.rcx = 0; // the CPU number
        } else {
            return None;
        }
        (registers.rax, registers.rdx) = (cycles & u64::from(u32::MAX), cycles >> 32);
        Some(Self(registers))
    }

    pub(crate) const fn snapshot(&self) -> Snapshot {
        let r = &self.0;
        [
            r.rip, r.rsp, r.rbp, r.rax, r.rbx, r.rcx, r.rdx, r.rsi, r.rdi, r.r8, r.r9, r.r10,
            r.r11, r.r12, r.r13, r.r14, r.r15, r.eflags,
        ]
    }
}

impl VectorRegisters {
    pub(crate) fn read(thread: Pid) -> nix::Result<Self> {
        ptrace::getregset::<NT_PRFPREG>(thread).map(|set| Self(set.xmm_space, set.st_space))
    }
}

/// Makes reading the cycle counter raise SIGSEGV in this process and its descendants. Returns
/// whether the kernel supports that, which it always does on x86-64.
pub(crate) fn trap_cycle_counter() -> rustix::io::Result<bool> {
    set_time_stamp_counter_readability(TimeStampCounterReadability::RaiseSIGSEGV).map(|()| true)
}

/// Single-stepping does not change the outcome of any instruction.
pub(crate) const fn fails_when_stepped(_code: &[u8]) -> bool {
    false
}
