//! Reads and copies files without their holes. A database may map a terabyte and use a few pages.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;

use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

use crate::folders::{copy_entry, copy_with};
use crate::supervisor::abi::size;

/// The unit in which mapped files are compared, whatever the CPU's page size.
pub(super) const PAGE: u64 = 4096;
pub(super) const WHOLE_FILE: Range<u64> = 0..u64::MAX;
/// The most bytes to read at once. In a shorter range, skipping holes would not save any time.
pub(super) const CHUNK: u64 = 16 * PAGE;

/// Copies a directory, and keeps its sparse files sparse.
pub(crate) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    copy_with(from, to, |from, metadata, to| {
        if !metadata.is_file() || metadata.len() <= metadata.blocks() * 512 + CHUNK {
            return copy_entry(from, metadata, to);
        }
        let (source, target) = (File::open(from)?, File::create(to)?);
        target.set_len(metadata.len())?;
        read(&source, &WHOLE_FILE, |offset, bytes| target.write_all_at(bytes, offset))?;
        fs::set_permissions(to, metadata.permissions())
    })
}

/// Visits the data in a range, in pieces of at most a page. Everything that it skips is zero.
pub(super) fn read(
    file: &File,
    range: &Range<u64>,
    mut visit: impl FnMut(u64, &[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let (mut position, end) = (range.start, range.end.min(file.metadata()?.len()));
    let mut buffer = Vec::new();
    while position < end {
        let start = match seek(file, SeekFrom::Data(position)) {
            Err(Errno::NXIO) => break,
            start => start?.min(end),
        };
        position =
            if end - start > CHUNK { seek(file, SeekFrom::Hole(start))?.min(end) } else { end };
        for chunk in (start..position).step_by(size(CHUNK)) {
            buffer.resize(size(CHUNK.min(position - chunk)), 0);
            file.read_exact_at(&mut buffer, chunk)?;
            let mut pages = (chunk..).step_by(size(PAGE)).zip(buffer.chunks(size(PAGE)));
            pages.try_for_each(|(offset, bytes)| visit(offset, bytes))?;
        }
    }
    Ok(())
}
