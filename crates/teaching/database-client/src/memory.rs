//! Measures the resident memory of a process that belongs to no file.
//!
//! Linux has that number in `/proc/PID/status`, but the simulator replaces it with a constant, so
//! that no program's behavior depends on it. We count the pages in `/proc/PID/pagemap` instead.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::FileExt;

/// The flags in a page's entry. A page that has only been read is shared, and costs nothing.
const PRESENT: u64 = 1 << 63;
const FILE: u64 = 1 << 61;
const EXCLUSIVE: u64 = 1 << 56;

const ENTRY_BYTES: u64 = 8;

/// Whether the process uses more than `limit` bytes.
pub(crate) fn exceeds(process: u32, limit: u64) -> io::Result<bool> {
    let maps = fs::read_to_string(format!("/proc/{process}/maps"))?;
    let ranges = Vec::from_iter(maps.lines().filter_map(writable_range));

    // System calls are slow in a simulation, and most servers haven't even reserved that much.
    if ranges.iter().map(|range| range.end - range.start).sum::<u64>() <= limit {
        return Ok(false);
    }

    let (pagemap, page) = (File::open(format!("/proc/{process}/pagemap"))?, page_size()?);
    let mut resident = 0;
    for range in ranges {
        resident += page * resident_pages(&pagemap, &(range.start / page..range.end / page))?;
    }

    Ok(resident > limit)
}

/// Parses a line such as `7f00-7f80 rw-p ...`, if it describes private memory.
fn writable_range(line: &str) -> Option<Range<u64>> {
    let (addresses, _) = line.split_once(" rw-p ")?;
    let (start, end) = addresses.split_once('-')?;

    Some(u64::from_str_radix(start, 16).ok()?..u64::from_str_radix(end, 16).ok()?)
}

fn resident_pages(pagemap: &File, pages: &Range<u64>) -> io::Result<u64> {
    let length = (pages.end - pages.start) * ENTRY_BYTES;
    let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    let count = pagemap.read_at(&mut bytes, pages.start * ENTRY_BYTES)?;

    let entries = bytes[..count].as_chunks().0.iter().map(|entry| u64::from_ne_bytes(*entry));
    let is_resident = |entry: &u64| entry & (PRESENT | FILE | EXCLUSIVE) == PRESENT | EXCLUSIVE;
    Ok(entries.filter(is_resident).count() as u64)
}

/// The kernel passes this to each program, in a list of keys and values.
fn page_size() -> io::Result<u64> {
    const AT_PAGESZ: u64 = 6;

    let bytes = fs::read("/proc/self/auxv")?;
    let words = Vec::from_iter(bytes.as_chunks().0.iter().map(|word| u64::from_ne_bytes(*word)));
    let pair = words.chunks_exact(2).find(|pair| pair[0] == AT_PAGESZ);

    pair.map(|pair| pair[1]).ok_or_else(|| ErrorKind::NotFound.into())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::hint::black_box;

    use super::*;

    #[test]
    fn memory_only_counts_once_it_has_been_written() {
        const LIMIT: u64 = 100_000_000;

        let mut bytes = black_box(vec![0_u8; 120_000_000]);
        assert!(!exceeds(std::process::id(), LIMIT).unwrap());

        bytes.fill(1);
        black_box(&bytes);
        assert!(exceeds(std::process::id(), LIMIT).unwrap());
    }
}
