//! Builds the smallest ELF shared object that glibc, musl and Go accept as a vDSO.

use nix::libc;

use crate::supervisor::abi::{ElfHeader, ElfSegment, ElfSymbol, Layout, size};
use crate::supervisor::arch::{ELF_MACHINE, VDSO_GETTIMEOFDAY, VDSO_NAMES};

// The offsets of the image's parts.
const SEGMENTS: u64 = 0x40;
const DYNAMIC: u64 = 0xb0;
const HASH: u64 = 0x140;
const SYMBOLS: u64 = 0x158;
const VERSIONS: u64 = 0x1a0;
const DEFINITIONS: u64 = 0x1a8;
const STRINGS: u64 = 0x1e0;
const CODE: u64 = 0x230;

const SONAME: &str = "linux-vdso.so.1";
const GLOBAL_FUNCTION: u8 = 0x12;

pub(super) fn image(code: &[u8]) -> Vec<u8> {
    let mut strings = vec![0];
    let mut intern = |name: &str| {
        let offset = u32::try_from(strings.len()).expect("the names are short");
        strings.extend(name.bytes().chain([0]));
        offset
    };
    let soname = intern(SONAME);
    let [clock_gettime, gettimeofday, version] = VDSO_NAMES.map(intern);
    let function = |st_name, offset| ElfSymbol {
        st_name,
        st_info: GLOBAL_FUNCTION,
        st_shndx: 1,
        st_value: CODE + offset,
        st_size: 1,
    };
    let symbols = [
        ElfSymbol::default(),
        function(clock_gettime, 0),
        function(gettimeofday, VDSO_GETTIMEOFDAY),
    ];
    // Two pairs of `Elf64_Verdef` and `Elf64_Verdaux`: the file's own version, and the symbols'.
    let definitions = [
        [0x1_0001, 0x1_0001, hash(SONAME), 20, 28, soname, 0],
        [0x0_0001, 0x1_0002, hash(VDSO_NAMES[2]), 20, 0, version, 0],
    ];
    let length = (CODE + code.len() as u64).next_multiple_of(16);
    let mut image = vec![0; size(length)];
    for (offset, bytes) in [
        (0, header().to_bytes()),
        (SEGMENTS, segments(length).to_bytes()),
        (DYNAMIC, dynamic_section(soname.into(), strings.len() as u64).to_bytes()),
        (HASH, [1_u32, 3, 1, 0, 2, 0].to_bytes()), // one bucket, chaining symbols 1 and 2
        (SYMBOLS, symbols.to_bytes()),
        (VERSIONS, [0_u16, 2, 2].to_bytes()),
        (DEFINITIONS, definitions.to_bytes()),
        (STRINGS, strings),
        (CODE, code.to_vec()),
    ] {
        image[size(offset)..][..bytes.len()].copy_from_slice(&bytes);
    }
    image
}

const fn header() -> ElfHeader {
    ElfHeader {
        e_ident: *b"\x7fELF\x02\x01\x01", // 64 bits, little-endian, version 1
        e_type: libc::ET_DYN,
        e_machine: ELF_MACHINE,
        e_version: 1,
        e_phoff: SEGMENTS,
        e_ehsize: 64,
        e_phentsize: 56,
        e_phnum: 2,
        e_shentsize: 64,
    }
}

fn segments(length: u64) -> [ElfSegment; 2] {
    let segment = |p_type, p_flags, start, end, p_align| ElfSegment {
        p_type,
        p_flags,
        p_offset: start,
        p_vaddr: start,
        p_paddr: start,
        p_filesz: end - start,
        p_memsz: end - start,
        p_align,
    };
    [
        segment(libc::PT_LOAD, libc::PF_R | libc::PF_X, 0, length, 0x1000),
        segment(libc::PT_DYNAMIC, libc::PF_R, DYNAMIC, HASH, 8),
    ]
}

const fn dynamic_section(soname: u64, strings_size: u64) -> [[u64; 2]; 8] {
    [
        [14, soname],               // DT_SONAME
        [4, HASH],                  // DT_HASH
        [5, STRINGS],               // DT_STRTAB
        [6, SYMBOLS],               // DT_SYMTAB
        [10, strings_size],         // DT_STRSZ
        [0x6fff_fff0, VERSIONS],    // DT_VERSYM
        [0x6fff_fffc, DEFINITIONS], // DT_VERDEF
        [0x6fff_fffd, 2],           // DT_VERDEFNUM
    ]
}

/// The System V hash of a name.
fn hash(name: &str) -> u32 {
    name.bytes().fold(0, |hash: u32, byte| {
        let hash = (hash << 4).wrapping_add(byte.into());
        (hash ^ (hash >> 24 & 0xf0)) & 0x0fff_ffff
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn version_hash_is_the_one_that_loaders_look_for() {
        assert_eq!(super::hash("LINUX_2.6"), 0x03ae_75f6);
    }
}
