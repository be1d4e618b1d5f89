//! Walks a stopped thread's stack with the tables in `.eh_frame`, so it needs no frame pointers.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use addr2line::gimli::{
    BaseAddresses, CfaRule, EhFrame, EhFrameHdr, ParsedEhFrameHdr, RegisterRule, UnwindContext,
    UnwindSection, Vendor,
};
use elf::abi::{EM_AARCH64, PF_X, PT_LOAD};

use super::files::{ElfFile, FileCache, Section};
use crate::supervisor::arch::{DWARF_RETURN_ADDRESS, DWARF_STACK_POINTER, ELF_MACHINE, Registers};
use crate::supervisor::tracee::memory::Memory;
use crate::supervisor::tracee::{Tid, procfs};

const DEPTH_MAX: usize = 256;
/// On aarch64, the other bits of a return address can hold a signature.
const ADDRESS_MASK: u64 = (1 << 48) - 1;

#[derive(Default)]
pub(super) struct Unwinder {
    tables: FileCache<Table>,
}

/// The code of a process, as far as it has been needed.
#[derive(Clone, Default)]
pub(super) struct AddressSpace(Vec<Module>);

#[derive(Clone)]
struct Module {
    addresses: Range<u64>,
    bias: u64,
    table: Rc<Table>,
}

struct Table {
    index: ParsedEhFrameHdr<Section>,
    entries: EhFrame<Section>,
    bases: BaseAddresses,
    /// The difference between the code's address and its offset in the file.
    code_shift: u64,
    layouts: RefCell<BTreeMap<u64, Option<Rc<FrameLayout>>>>,
}

/// How to restore the caller's registers at one instruction.
struct FrameLayout {
    /// The caller's stack pointer, as a register and an offset from it.
    base: (usize, i64),
    /// Where registers are saved, relative to the base. `None` means that a register is lost.
    saved: Vec<(usize, Option<i64>)>,
}

impl Unwinder {
    /// An address within the current instruction of each frame, starting with the innermost.
    pub(super) fn unwind(
        &mut self,
        space: &mut AddressSpace,
        tid: Tid,
        at: &Registers,
    ) -> Vec<u64> {
        let mut registers = at.in_dwarf_order().map(Some);
        let caller = |&address: &u64| {
            let module = self.module(space, tid, address)?;
            let layout = module.table.layout(address.wrapping_sub(module.bias))?;
            // A return address may already belong to the next line.
            (layout.restore(&mut registers, Memory(tid))? & ADDRESS_MASK).checked_sub(1)
        };
        std::iter::successors(Some(at.instruction_pointer()), caller).take(DEPTH_MAX).collect()
    }

    fn module(&mut self, space: &mut AddressSpace, tid: Tid, address: u64) -> Option<Module> {
        if let Some(known) = space.0.iter().find(|it| it.addresses.contains(&address)) {
            return Some(known.clone());
        }
        let (addresses, offset, path) = procfs::file_mapping(tid, address)?;
        let table = self.tables.get(&path, Table::load)?;
        let bias = addresses.start.wrapping_sub(offset).wrapping_sub(table.code_shift);
        space.0.push(Module { addresses, bias, table });
        space.0.last().cloned()
    }
}

impl Table {
    fn load(mut file: ElfFile) -> Option<Self> {
        let segments = file.elf.segments().iter();
        let code =
            Vec::from_iter(segments.filter(|it| it.p_type == PT_LOAD && it.p_flags & PF_X != 0));
        let [code] = code[..] else { return None };
        let code_shift = code.p_vaddr.wrapping_sub(code.p_offset);
        let bases = BaseAddresses::default()
            .set_eh_frame_hdr(file.header(".eh_frame_hdr")?.sh_addr)
            .set_eh_frame(file.header(".eh_frame")?.sh_addr);
        let index = EhFrameHdr::from(file.section(".eh_frame_hdr")).parse(&bases, 8).ok()?;
        let mut entries = EhFrame::from(file.section(".eh_frame"));
        if ELF_MACHINE == EM_AARCH64 {
            entries.set_vendor(Vendor::AArch64);
        }
        Some(Self { index, entries, bases, code_shift, layouts: RefCell::default() })
    }

    fn layout(&self, address: u64) -> Option<Rc<FrameLayout>> {
        let mut layouts = self.layouts.borrow_mut();
        layouts.entry(address).or_insert_with(|| self.parse_layout(address).map(Rc::new)).clone()
    }

    /// Returns `None` for a signal handler's frame, whose layout is given by expressions.
    fn parse_layout(&self, address: u64) -> Option<FrameLayout> {
        let Self { index, entries, bases, .. } = self;
        let entry =
            index.table()?.fde_for_address(entries, bases, address, EhFrame::cie_from_offset);
        let mut context = UnwindContext::new();
        let row =
            entry.ok()?.unwind_info_for_address(entries, bases, &mut context, address).ok()?;
        let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
        let saved = row.registers().filter_map(|(register, rule)| match rule {
            RegisterRule::SameValue => None,
            RegisterRule::Offset(offset) => Some((register.0.into(), Some(*offset))),
            _ => Some((register.0.into(), None)),
        });
        Some(FrameLayout { base: (register.0.into(), offset), saved: saved.collect() })
    }
}

impl FrameLayout {
    /// Changes the registers to those of the caller, and returns the return address.
    fn restore(&self, registers: &mut [Option<u64>], memory: Memory) -> Option<u64> {
        let base = (*registers.get(self.base.0)?)?.checked_add_signed(self.base.1)?;
        for &(number, offset) in &self.saved {
            if let Some(register) = registers.get_mut(number) {
                *register = offset.and_then(|it| memory.load(base.wrapping_add_signed(it)).ok());
            }
        }
        registers[DWARF_STACK_POINTER] = Some(base);
        registers[DWARF_RETURN_ADDRESS].take()
    }
}
