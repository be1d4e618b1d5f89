//! One committed version of a database: the original file, and the pages that replace its own.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::MAGIC;

/// The first page has the number 1.
pub(super) type PageNumber = u32;

/// The length of the header at the start of the first page.
pub(super) const HEADER: usize = 100;

const DEFAULT_PAGE_SIZE: usize = 4096;
const JOURNAL_MAGIC: [u8; 8] = [0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7];
const WAL_HEADER: usize = 32;
const WAL_FRAME_HEADER: usize = 24;
const WAL_BIG_ENDIAN: u32 = 0x377f_0683;

pub(super) struct Image {
    file: Rc<Vec<u8>>,
    replaced: BTreeMap<PageNumber, Vec<u8>>,
    page_size: usize,
    /// The bytes at the end of each page that belong to an extension.
    reserved: usize,
    /// Whether its first transaction has yet to commit.
    is_empty: bool,
}

pub(super) fn u16_at(bytes: &[u8], offset: usize) -> Option<usize> {
    Some(u16::from_be_bytes(*bytes.get(offset..)?.first_chunk()?).into())
}

pub(super) fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(offset..)?.first_chunk()?))
}

impl Image {
    /// `header` is all zeros for an empty file.
    pub(super) fn new(file: Rc<Vec<u8>>, header: &[u8; HEADER]) -> Option<Self> {
        let is_empty = *header == [0; HEADER];
        let page_size = match u16_at(header, 16)? {
            0 => DEFAULT_PAGE_SIZE,
            1 => 1 << 16,
            size => size,
        };

        let is_valid = header.starts_with(MAGIC) && page_size >= 512 && page_size.is_power_of_two();
        let reserved = header[20].into();
        let image = Self { file, replaced: BTreeMap::new(), page_size, reserved, is_empty };
        (is_empty || is_valid).then_some(image)
    }

    pub(super) fn file(&self) -> Rc<Vec<u8>> {
        Rc::clone(&self.file)
    }

    pub(super) const fn page_size(&self) -> usize {
        self.page_size
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.is_empty
    }

    /// No valid tree or row has more pages than this.
    pub(super) fn pages_max(&self) -> usize {
        self.file.len() / self.page_size + self.replaced.len()
    }

    /// The usable part of a page.
    pub(super) fn page(&self, number: PageNumber) -> Option<&[u8]> {
        let page = match self.replaced.get(&number) {
            Some(page) => page,
            None => self.file.get((number as usize).checked_sub(1)? * self.page_size..)?,
        };
        page.get(..self.page_size - self.reserved)
    }

    pub(super) fn replace(&mut self, number: PageNumber, page: Vec<u8>) {
        self.replaced.insert(number, page);
    }

    /// The pages that differ from another version of the same file.
    pub(super) fn differences(&self, other: &Self) -> BTreeSet<PageNumber> {
        let candidates = self.replaced.keys().chain(other.replaced.keys()).copied();
        candidates.filter(|number| self.page(*number) != other.page(*number)).collect()
    }

    /// Undoes the transaction whose old pages are in a rollback journal.
    pub(super) fn roll_back(&mut self, journal: &[u8]) {
        let mut rest = Some(journal);
        while let Some(segment) = rest.filter(|segment| segment.starts_with(&JOURNAL_MAGIC)) {
            rest = self.roll_back_segment(segment);
        }
    }

    /// Returns the segments that follow.
    fn roll_back_segment<'a>(&mut self, segment: &'a [u8]) -> Option<&'a [u8]> {
        let count = u32_at(segment, 8)? as usize;
        let nonce = u32_at(segment, 12)?;
        self.is_empty |= u32_at(segment, 16)? == 0;
        let sector = (u32_at(segment, 20)? as usize).max(1);

        // A record has a page's number, its content and a checksum.
        let record_length = 4 + self.page_size + 4;
        for record in segment.get(sector..)?.chunks_exact(record_length).take(count) {
            let page = &record[4..][..self.page_size];
            // A journal that is reused may still end in the records of an earlier transaction.
            if u32_at(record, 4 + self.page_size)? != journal_checksum(nonce, page) {
                return None;
            }
            self.replace(u32_at(record, 0)?, page.to_vec());
        }
        segment.get((sector + count * record_length).next_multiple_of(sector)..)
    }

    /// Adds the transactions that a write-ahead log holds in full.
    pub(super) fn apply_wal(&mut self, wal: &[u8]) {
        let Some((header, frames)) = wal.split_at_checked(WAL_HEADER) else { return };
        let is_big_endian = u32_at(header, 0) == Some(WAL_BIG_ENDIAN);
        let salts = &header[16..24];
        let mut sum = wal_checksum([0; 2], &header[..24], is_big_endian);

        let (mut pending, mut committed) = (Vec::new(), BTreeMap::new());
        for frame in frames.chunks_exact(WAL_FRAME_HEADER + self.page_size) {
            let (head, page) = frame.split_at(WAL_FRAME_HEADER);
            sum = wal_checksum(wal_checksum(sum, &head[..8], is_big_endian), page, is_big_endian);
            // The log is reused without being cleared, so old frames may follow the valid ones.
            if &head[8..16] != salts || [u32_at(head, 16), u32_at(head, 20)] != sum.map(Some) {
                break;
            }

            pending.extend(u32_at(head, 0).map(|number| (number, page)));
            let is_commit = u32_at(head, 4) != Some(0);
            if is_commit {
                committed.extend(pending.drain(..));
            }
        }
        self.replaced.extend(committed.into_iter().map(|(number, page)| (number, page.to_vec())));
    }
}

/// Adds every 200th byte, counting back from the end.
fn journal_checksum(nonce: u32, page: &[u8]) -> u32 {
    let bytes = page.iter().rev().skip(199).step_by(200);
    bytes.fold(nonce, |sum, byte| sum.wrapping_add((*byte).into()))
}

fn wal_checksum([mut first, mut second]: [u32; 2], bytes: &[u8], is_big_endian: bool) -> [u32; 2] {
    let word = if is_big_endian { u32::from_be_bytes } else { u32::from_le_bytes };
    let (words, _) = bytes.as_chunks();
    for pair in words.chunks_exact(2) {
        first = first.wrapping_add(word(pair[0])).wrapping_add(second);
        second = second.wrapping_add(word(pair[1])).wrapping_add(first);
    }
    [first, second]
}
