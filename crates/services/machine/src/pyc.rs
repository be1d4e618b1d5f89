//! Reads and updates the time that ties a file of Python bytecode to its source.
//!
//! PEP 552 defines the header: a magic number, flags, and then the source's modification time and
//! size. Each is a little-endian 32-bit word. If any flag is set, a hash replaces the last two.

use std::fs::{self, File};
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

const FLAGS: Range<usize> = 4..8;
const SOURCE_TIME: Range<usize> = 8..12;

/// The source of a file such as `app.cpython-311.pyc`, if that source is in `directory`.
pub fn source_in(directory: &Path, bytecode: &Path) -> Option<PathBuf> {
    let module = bytecode.file_prefix().filter(|_| bytecode.extension() == Some("pyc".as_ref()))?;
    Some(directory.join(module).with_extension("py"))
}

/// The source of a file in a `__pycache__` directory.
pub fn source_of_installed(bytecode: &Path) -> Option<PathBuf> {
    let cache = bytecode.parent().filter(|directory| directory.ends_with("__pycache__"))?;
    source_in(cache.parent()?, bytecode)
}

/// Whether the bytecode has the modification time of its source.
pub fn is_current(bytecode: &Path, source: &Path) -> bool {
    let mut header = [0; SOURCE_TIME.end];
    let has_header = File::open(bytecode).and_then(|mut file| file.read_exact(&mut header)).is_ok();
    has_header
        && header[FLAGS] == [0; 4]
        && time_of(source).is_ok_and(|time| header[SOURCE_TIME] == time)
}

/// Makes Python accept bytecode whose source has been touched, but not changed.
pub fn refresh(bytecode: &Path, source: &Path) -> io::Result<()> {
    let mut bytes = fs::read(bytecode)?;
    let field = bytes.get_mut(SOURCE_TIME).ok_or(io::ErrorKind::InvalidData)?;
    field.copy_from_slice(&time_of(source)?);
    // The file may be a hard link into the cache.
    fs::remove_file(bytecode)?;
    fs::write(bytecode, bytes)
}

fn time_of(source: &Path) -> io::Result<[u8; 4]> {
    let [a, b, c, d, ..] = source.metadata()?.mtime().to_le_bytes();
    Ok([a, b, c, d])
}
