//! The chunks of a trace file: each has a length, a checksum and a tag.

use std::io::{self, Read, Write};

use super::MAGIC;
use super::bytes::{Input, put};

/// The maximum number of rows in a chunk.
pub(super) const ROWS_MAX: usize = 4_096;
/// A chunk ends after this many bytes, even if it has fewer rows.
const ROWS_BYTES: usize = 64 << 10;

/// The number of bytes before the payload: the length, the checksum and the tag.
const HEAD: usize = 12;

/// Writes a file, chunk by chunk.
pub(super) struct Writer<W> {
    out: W,
    chunk: Vec<u8>,
}

impl<W: Write> Writer<W> {
    pub(super) fn new(mut out: W) -> io::Result<Self> {
        out.write_all(MAGIC)?;
        Ok(Self { out, chunk: Vec::new() })
    }

    pub(super) fn chunk(&mut self, tag: &[u8; 4], payload: &[u8]) -> io::Result<()> {
        self.put(tag, |chunk| chunk.extend_from_slice(payload))
    }

    /// Writes `count` rows that are already bytes. The first one has the number `first`.
    pub(super) fn rows_as_bytes(
        &mut self,
        tag: &[u8; 4],
        first: usize,
        count: usize,
        rows: &[u8],
    ) -> io::Result<()> {
        self.put(tag, |chunk| {
            put(chunk, first as u64);
            put(chunk, count as u64);
            chunk.extend_from_slice(rows);
        })
    }

    /// Writes all rows of a table, in as many chunks as needed.
    pub(super) fn rows<T>(
        &mut self,
        tag: &[u8; 4],
        items: &[T],
        put_row: impl Fn(&mut Vec<u8>, &T),
    ) -> io::Result<()> {
        let (mut first, mut count, mut rows) = (0, 0, Vec::new());
        for item in items {
            put_row(&mut rows, item);
            count += 1;
            if count == ROWS_MAX || rows.len() >= ROWS_BYTES || first + count == items.len() {
                self.rows_as_bytes(tag, first, count, &rows)?;
                first += count;
                count = 0;
                rows.clear();
            }
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn put(&mut self, tag: &[u8; 4], fill: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
        self.chunk.clear();
        self.chunk.extend_from_slice(tag);
        fill(&mut self.chunk);
        let length = u32::try_from(self.chunk.len() - tag.len()).map_err(|_| {
            io::Error::new(io::ErrorKind::InvalidData, "a string in the run exceeds 4 GB")
        })?;
        self.out.write_all(&length.to_le_bytes())?;
        self.out.write_all(&crc32fast::hash(&self.chunk).to_le_bytes())?;
        self.out.write_all(&self.chunk)
    }
}

/// A chunk that was read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chunk<'a> {
    pub(super) tag: &'a [u8; 4],
    pub(super) payload: &'a [u8],
    /// The chunk with its length, checksum and tag.
    pub(super) whole: &'a [u8],
}

/// The chunks of a file, up to the last one or to an error.
pub(super) struct Chunks<'a> {
    rest: &'a [u8],
    is_over: bool,
}

impl<'a> Chunks<'a> {
    /// The chunks of this file; `None` if it is no trace file.
    pub(super) fn new(file: &'a [u8]) -> Option<Self> {
        Some(Self { rest: file.strip_prefix(MAGIC)?, is_over: false })
    }
}

impl<'a> Iterator for Chunks<'a> {
    type Item = Result<Chunk<'a>, &'static str>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.is_over {
            return None;
        }
        let chunk = first(self.rest);
        match &chunk {
            Ok(chunk) => {
                self.rest = &self.rest[chunk.whole.len()..];
                self.is_over = chunk.tag == b"DONE";
            }
            Err(_) => self.is_over = true,
        }
        Some(chunk)
    }
}

/// Reads the beginning of a file, up to the end of its first chunk.
pub(super) fn first_of(mut file: impl Read) -> Option<Vec<u8>> {
    let mut bytes = vec![0; MAGIC.len() + HEAD];
    file.read_exact(&mut bytes).ok()?;
    let length = u32::from_le_bytes(*bytes[MAGIC.len()..].first_chunk()?);
    file.take(length.into()).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// The first chunk of these bytes.
fn first(bytes: &[u8]) -> Result<Chunk<'_>, &'static str> {
    const SHORT: &str = "the file is truncated";
    let (length, rest) = bytes.split_first_chunk().ok_or(SHORT)?;
    let (checksum, rest) = rest.split_first_chunk().ok_or(SHORT)?;
    let (tag, rest) = rest.split_first_chunk().ok_or(SHORT)?;
    let length = usize::try_from(u32::from_le_bytes(*length)).map_err(|_| SHORT)?;
    let payload = rest.get(..length).ok_or(SHORT)?;
    let whole = &bytes[..HEAD + length];
    if crc32fast::hash(&whole[HEAD - tag.len()..]) != u32::from_le_bytes(*checksum) {
        return Err("part of the file is damaged");
    }
    Ok(Chunk { tag, payload, whole })
}

/// Reads the rows of a chunk. They must continue the `known` rows before them.
pub(super) fn rows(
    chunk: &Chunk<'_>,
    known: usize,
    mut row: impl FnMut(&mut Input<'_>) -> Option<()>,
) -> Result<(), String> {
    let tag = || String::from_utf8_lossy(chunk.tag).into_owned();
    let mut input = Input::new(chunk.payload);
    let (Some(first), Some(count)) = (input.value(), input.value()) else {
        return Err(format!("a {} chunk has no rows", tag()));
    };
    if first != known as u64 {
        return Err(format!("rows {known} to {first} of {} are missing", tag()));
    }
    for at in 0..count {
        row(&mut input).ok_or_else(|| format!("row {} of {} is malformed", first + at, tag()))?;
    }
    if input.is_empty() { Ok(()) } else { Err(format!("a {} chunk is too long", tag())) }
}
