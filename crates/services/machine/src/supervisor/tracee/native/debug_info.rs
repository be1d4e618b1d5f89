//! Maps the addresses of a Rust executable to functions and lines, including inlined ones.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::SystemTime;

use addr2line::Context;
use addr2line::gimli::{Dwarf, SectionId};
use elf::abi::STT_FUNC;

use super::blocking_pool::PoolStep;
use super::drivers::Driver;
use super::files::{ElfFile, Section};
use super::symbol::Symbol;

pub(super) struct DebugInfo {
    pub(super) entry: u64,
    pub(super) handovers: Vec<(u64, Handover)>,
    built: SystemTime,
    /// The size and mangled name of the function at each address. Unlike the line tables, this
    /// includes the packages that were compiled without debug info.
    functions: BTreeMap<u64, (u64, String)>,
    lines: Context<Section>,
    symbols: RefCell<BTreeMap<u64, Vec<Rc<Symbol>>>>,
}

/// A function in which work passes from one task or thread to another.
#[derive(Clone, Copy)]
pub(super) enum Handover {
    /// It queues a request for a driver's connection task.
    Driver(Driver),
    Pool(PoolStep),
}

impl Handover {
    fn of(mangled: &str) -> Option<Self> {
        Driver::of(mangled).map(Self::Driver).or_else(|| PoolStep::of(mangled).map(Self::Pool))
    }
}

impl DebugInfo {
    /// Returns `None` unless the file is a Rust program with line tables.
    pub(super) fn load(mut file: ElfFile) -> Option<Self> {
        let required = [".debug_line", ".debug_info", ".debug_str", ".symtab", ".strtab"];
        if !required.iter().all(|it| file.header(it).is_some())
            || !String::from_utf8_lossy(&file.bytes(".comment")?).contains("rustc")
        {
            return None;
        }
        let (table, names) = file.elf.symbol_table().ok()??;
        let mut functions = BTreeMap::new();
        for it in table.iter().filter(|it| it.st_symtype() == STT_FUNC) {
            let name = names.get(it.st_name as usize).unwrap_or_default();
            functions.insert(it.st_value, (it.st_size, name.to_owned()));
        }
        let handovers = functions.iter().filter_map(|(at, it)| Some((*at, Handover::of(&it.1)?)));
        let Ok(dwarf) = Dwarf::load(|id| match id {
            // These describe variables, and can be large.
            SectionId::DebugLoc | SectionId::DebugLocLists => Ok(Section::default()),
            _ => Ok::<_, Infallible>(file.section(id.name())),
        });
        Some(Self {
            entry: file.elf.ehdr.e_entry,
            handovers: handovers.collect(),
            built: file.modified,
            functions,
            lines: Context::from_dwarf(dwarf).ok()?,
            symbols: RefCell::default(),
        })
    }

    /// The functions at an address, starting with the innermost. A shared library has none.
    pub(super) fn symbols(&self, address: u64) -> Vec<Rc<Symbol>> {
        self.symbols.borrow_mut().entry(address).or_insert_with(|| self.look_up(address)).clone()
    }

    fn look_up(&self, address: u64) -> Vec<Rc<Symbol>> {
        let function = self.functions.range(..=address).next_back();
        let Some((_, (_, name))) = function.filter(|(start, it)| address - **start < it.0) else {
            return Vec::new();
        };
        let mut frames = Vec::new();
        if let Ok(mut found) = self.lines.find_frames(address).skip_all_loads() {
            while let Ok(Some(frame)) = found.next() {
                let name = frame.function.and_then(|it| it.name.to_string().ok());
                frames.push((name.unwrap_or_default(), frame.location));
            }
        }
        // Line tables only have unqualified names.
        let location = frames.pop().and_then(|it| it.1);
        frames.push((name, location));
        let symbols = frames.into_iter().map(|(name, location)| {
            let file = location.as_ref().and_then(|it| it.file).unwrap_or_default();
            let line = location.and_then(|it| it.line).filter(|_| !self.is_outdated(file));
            Rc::new(Symbol::new(name, file, line))
        });
        symbols.collect()
    }

    /// The lines of a file that was edited after the build may have moved.
    fn is_outdated(&self, file: &str) -> bool {
        std::fs::metadata(file).and_then(|it| it.modified()).is_ok_and(|it| it > self.built)
    }
}
