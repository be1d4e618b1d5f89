//! Reads the sections of ELF files, and parses each file only once.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::rc::Rc;
use std::time::SystemTime;

use addr2line::gimli::{EndianSlice, LittleEndian};
use elf::ElfStream;
use elf::abi::{SHF_COMPRESSED, SHT_NOBITS};
use elf::section::SectionHeader;

use crate::supervisor::abi::size;

const SECTION_BYTES_MAX: u64 = 512 << 20;

pub(super) type Section = EndianSlice<'static, LittleEndian>;

pub(super) struct ElfFile {
    pub(super) elf: ElfStream<elf::endian::LittleEndian, File>,
    pub(super) modified: SystemTime,
    file: File,
}

/// Files are identified by inode, size and modification time. An overlay's device number changes
/// whenever it is mounted.
pub(super) struct FileCache<T>(BTreeMap<(u64, u64, SystemTime), Option<Rc<T>>>);

impl<T> Default for FileCache<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> FileCache<T> {
    pub(super) fn get(&mut self, path: &Path, load: fn(ElfFile) -> Option<T>) -> Option<Rc<T>> {
        let metadata = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
        let modified = metadata.modified().ok()?;
        let read = || {
            let file = File::open(path).ok()?;
            let elf = ElfStream::open_stream(file.try_clone().ok()?).ok()?;
            load(ElfFile { elf, modified, file }).map(Rc::new)
        };
        self.0.entry((metadata.ino(), metadata.len(), modified)).or_insert_with(read).clone()
    }
}

impl ElfFile {
    /// Returns `None` for a section that is missing, compressed or too large.
    pub(super) fn header(&mut self, name: &str) -> Option<SectionHeader> {
        self.elf.section_header_by_name(name).ok()?.copied().filter(|it| {
            it.sh_type != SHT_NOBITS
                && it.sh_flags & u64::from(SHF_COMPRESSED) == 0
                && it.sh_size <= SECTION_BYTES_MAX
        })
    }

    pub(super) fn bytes(&mut self, name: &str) -> Option<Vec<u8>> {
        let header = self.header(name)?;
        let mut bytes = vec![0; size(header.sh_size)];
        self.file.read_exact_at(&mut bytes, header.sh_offset).ok()?;
        Some(bytes)
    }

    /// The bytes are never freed, because the cache lasts as long as the supervisor.
    pub(super) fn section(&mut self, name: &str) -> Section {
        Section::new(self.bytes(name).unwrap_or_default().leak(), LittleEndian)
    }
}
