//! Finds the pages of a table's B-tree, and the rows on them. `None` means a damaged file.
//!
//! An ordinary table has its rows in the leaves. A `WITHOUT ROWID` table is stored like an index,
//! which has rows in its interior pages too.

use std::collections::BTreeMap;

use super::image::{HEADER, Image, PageNumber, u16_at, u32_at};
use super::record::varint;

const INDEX_INTERIOR: u8 = 2;
const TABLE_INTERIOR: u8 = 5;
const INDEX_LEAF: u8 = 10;
const TABLE_LEAF: u8 = 13;

/// A row as it is stored.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cell {
    pub(super) rowid: Option<i64>,
    pub(super) record: Vec<u8>,
}

struct Page<'a> {
    bytes: &'a [u8],
    header: &'a [u8],
    kind: u8,
}

/// The part of a cell that is on its own page.
struct Start<'a> {
    rowid: Option<i64>,
    local: &'a [u8],
    /// The first overflow page, and the number of bytes from there on.
    overflow: Option<(PageNumber, usize)>,
}

/// The pages that hold a table's rows, in ascending order.
pub(super) fn row_pages(image: &Image, root: PageNumber) -> Option<Vec<PageNumber>> {
    let (mut pages, mut level, mut visited) = (Vec::new(), vec![root], 0);

    // All leaves have the same depth, so none but the first has to be looked at.
    while !Page::read(image, *level.first()?)?.is_leaf() {
        let mut children = Vec::new();
        for number in level {
            let page = Page::read(image, number)?;
            pages.extend((page.kind == INDEX_INTERIOR).then_some(number));
            for cell in page.cells()? {
                children.push(u32_at(cell?, 0)?);
            }
            children.push(u32_at(page.header, 8)?);

            if visited + children.len() > image.pages_max() {
                return None;
            }
        }
        visited += children.len();
        level = children;
    }

    pages.extend(level);
    pages.sort_unstable();
    Some(pages)
}

pub(super) fn cells(image: &Image, number: PageNumber) -> Option<Vec<Cell>> {
    let page = Page::read(image, number)?;
    let mut cells = Vec::new();
    for cell in page.cells()? {
        let Start { rowid, local, overflow } = page.start(cell?)?;
        let mut record = local.to_vec();
        for (_, content) in chain(image, overflow)? {
            record.extend(content);
        }
        cells.push(Cell { rowid, record });
    }
    Some(cells)
}

/// The overflow pages of the rows on these pages, each with the page on which its row starts.
pub(super) fn overflow_pages(
    image: &Image,
    pages: &[PageNumber],
) -> Option<BTreeMap<PageNumber, PageNumber>> {
    let mut owners = BTreeMap::new();
    for &number in pages {
        let page = Page::read(image, number)?;
        for cell in page.cells()? {
            for (overflow, _) in chain(image, page.start(cell?)?.overflow)? {
                owners.insert(overflow, number);
            }
        }
    }
    Some(owners)
}

/// The number and the content of each of a row's overflow pages.
fn chain(image: &Image, overflow: Option<(PageNumber, usize)>) -> Option<Vec<(PageNumber, &[u8])>> {
    let (mut number, mut remaining) = overflow.unwrap_or_default();
    let mut chain = Vec::new();
    while remaining > 0 && chain.len() < image.pages_max() {
        let page = image.page(number)?;
        let content = &page[4..page.len().min(4 + remaining)];
        chain.push((number, content));
        number = u32_at(page, 0)?;
        remaining -= content.len();
    }
    (remaining == 0).then_some(chain)
}

impl<'a> Page<'a> {
    fn read(image: &'a Image, number: PageNumber) -> Option<Self> {
        let bytes = image.page(number)?;
        let header = if number == 1 { &bytes[HEADER..] } else { bytes };
        let kind = header[0];
        let is_known = [INDEX_INTERIOR, TABLE_INTERIOR, INDEX_LEAF, TABLE_LEAF].contains(&kind);
        is_known.then_some(Self { bytes, header, kind })
    }

    const fn is_leaf(&self) -> bool {
        matches!(self.kind, INDEX_LEAF | TABLE_LEAF)
    }

    /// The bytes from the start of each cell to the end of the page.
    fn cells(&self) -> Option<impl Iterator<Item = Option<&'a [u8]>>> {
        let count = u16_at(self.header, 3)?;
        let pointers = &self.header[if self.is_leaf() { 8 } else { 12 }..];
        let bytes = self.bytes;
        Some((0..count).map(move |index| bytes.get(u16_at(pointers, 2 * index)?..)))
    }

    fn start(&self, cell: &'a [u8]) -> Option<Start<'a>> {
        let mut rest = if self.is_leaf() { cell } else { cell.get(4..)? };
        let length = u32::try_from(varint(&mut rest)?).ok()? as usize;
        let rowid = if self.kind == TABLE_LEAF { Some(varint(&mut rest)?) } else { None };

        let (local, rest) = rest.split_at_checked(self.local_length(length))?;
        let remaining = length - local.len();
        let overflow = if remaining > 0 { Some((u32_at(rest, 0)?, remaining)) } else { None };
        Some(Start { rowid, local, overflow })
    }

    /// How much of a record stays on this page. See "Cell Payload Overflow Pages" in the format.
    const fn local_length(&self, length: usize) -> usize {
        let usable = self.bytes.len();
        let most =
            if self.kind == TABLE_LEAF { usable - 35 } else { (usable - 12) * 64 / 255 - 23 };
        if length <= most {
            return length;
        }

        let least = (usable - 12) * 32 / 255 - 23;
        let preferred = least + (length - least) % (usable - 4);
        if preferred <= most { preferred } else { least }
    }
}
