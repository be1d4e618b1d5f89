//! Reads which rows of a SQLite database have changed, in time that depends only on the changes.
//!
//! SQLite runs inside its program, so there is no server to ask, and a second connection would take
//! locks that the program can notice. Instead, a [`Database`] keeps the file as it first saw it,
//! and is told which bytes are written. A table's rows lie in the pages of one B-tree, so the
//! changed rows are among those on the pages that have been added, removed or rewritten.
//!
//! `image` finds the committed version of each page, `tree` the rows on a page, and `schema` the
//! names of their values. The format is described at <https://www.sqlite.org/fileformat2.html>.

mod image;
mod record;
mod schema;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use image::{Image, PageNumber};
use schema::Table;
use tree::Cell;

use crate::wire::SqliteTable;

/// The suffixes of the two files that hold a database's unfinished changes.
pub const WAL: &str = "-wal";
pub const JOURNAL: &str = "-journal";

const MAGIC: &[u8; 16] = b"SQLite format 3\0";
/// The smallest page size.
const BLOCK: u64 = 512;
/// A table with more pages than this counts as large.
const SMALL_PAGES_MAX: usize = 16;

pub struct Database {
    path: PathBuf,
    original: Image,
    original_tables: BTreeMap<String, OriginalTable>,
    /// The device and inode of the file that `written` is about.
    identity: (u64, u64),
    /// The blocks in which the file may differ from the original.
    written: BTreeSet<u64>,
}

struct OriginalTable {
    table: Table,
    pages: Vec<PageNumber>,
    /// For each page that continues a long row, the page on which that row starts.
    overflow: BTreeMap<PageNumber, PageNumber>,
}

/// Whether a file is a SQLite database. One that is encrypted is not recognized.
pub fn has_header(path: &Path) -> bool {
    let mut header = [0; MAGIC.len()];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut header));
    read.is_ok() && header == *MAGIC
}

impl Database {
    /// Remembers what has been committed so far. An empty file is a database without tables.
    pub fn open(path: &Path) -> io::Result<Self> {
        let identity = identity(&fs::metadata(path)?);
        let original = committed(path, fs::read(path)?.into(), &BTreeSet::new())?;

        let mut original_tables = BTreeMap::new();
        for table in schema::tables(&original).ok_or_else(damaged)? {
            let pages = tree::row_pages(&original, table.root).ok_or_else(damaged)?;
            let overflow = tree::overflow_pages(&original, &pages).ok_or_else(damaged)?;
            original_tables.insert(table.name.clone(), OriginalTable { table, pages, overflow });
        }

        Ok(Self { path: path.into(), original, original_tables, identity, written: [].into() })
    }

    /// Must be called for every write to the file itself, as opposed to its journal.
    pub fn note_write(&mut self, bytes: &Range<u64>) {
        self.written.extend(bytes.start / BLOCK..bytes.end.div_ceil(BLOCK));
    }

    /// Every table, with the rows that have been committed or removed since [`Database::open`].
    pub fn changes(&mut self) -> io::Result<Vec<SqliteTable>> {
        self.notice_replacement()?;
        let current = committed(&self.path, self.original.file(), &self.written)?;
        let rewritten = current.differences(&self.original);

        let tables = schema::tables(&current).ok_or_else(damaged)?;
        let changes = tables.iter().map(|table| self.changes_of(table, &current, &rewritten));
        changes.collect::<Option<_>>().ok_or_else(damaged)
    }

    /// Nothing is known about the writes to a file that has taken the original's place.
    fn notice_replacement(&mut self) -> io::Result<()> {
        let metadata = fs::metadata(&self.path)?;
        if identity(&metadata) != self.identity {
            self.identity = identity(&metadata);
            self.note_write(&(0..metadata.len()));
        }
        Ok(())
    }

    fn changes_of(
        &self,
        table: &Table,
        current: &Image,
        rewritten: &BTreeSet<PageNumber>,
    ) -> Option<SqliteTable> {
        let pages = tree::row_pages(current, table.root)?;
        let original = self.original_tables.get(&table.name);
        let original_pages = original.map_or(&[][..], |original| &original.pages);

        let owners = rewritten.iter().filter_map(|page| original?.overflow.get(page));
        let changed = BTreeSet::from_iter(rewritten.iter().chain(owners).copied());
        let new_cells = cells_of_changed(current, &pages, original_pages, &changed)?;
        let old_cells = cells_of_changed(&self.original, original_pages, &pages, &changed)?;

        let old_table = original.map_or(table, |original| &original.table);
        let added = new_cells.difference(&old_cells).map(|cell| table.row(current, cell));
        let removed =
            old_cells.difference(&new_cells).map(|cell| old_table.row(&self.original, cell));
        let sample = tree::cells(current, *pages.last()?)?.pop();
        Some(SqliteTable {
            name: table.name.clone(),
            columns: table.columns.iter().map(|it| (it.name.clone(), it.is_key)).collect(),
            added: added.collect::<Option<_>>()?,
            removed: removed.collect::<Option<_>>()?,
            sample: sample.and_then(|cell| table.row(current, &cell)),
            is_large: pages.len() > SMALL_PAGES_MAX,
        })
    }
}

/// The cells on those of a table's pages that have changed, or that its other version lacks.
fn cells_of_changed(
    image: &Image,
    pages: &[PageNumber],
    other_pages: &[PageNumber],
    changed: &BTreeSet<PageNumber>,
) -> Option<BTreeSet<Cell>> {
    let mut cells = BTreeSet::new();
    for page in pages {
        if changed.contains(page) || other_pages.binary_search(page).is_err() {
            cells.extend(tree::cells(image, *page)?);
        }
    }
    Some(cells)
}

/// What a new connection would see. The file must equal `original`, apart from the written blocks.
fn committed(path: &Path, original: Rc<Vec<u8>>, written: &BTreeSet<u64>) -> io::Result<Image> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let mut header = [0; image::HEADER];
    if length > 0 {
        file.read_exact_at(&mut header, 0)?;
    }

    let mut image = Image::new(original, &header).ok_or_else(damaged)?;
    let page_size = image.page_size() as u64;
    let indexes = BTreeSet::from_iter(written.iter().map(|block| block * BLOCK / page_size));
    for index in indexes.into_iter().filter(|index| (index + 1) * page_size <= length) {
        let mut page = vec![0; image.page_size()];
        file.read_exact_at(&mut page, index * page_size)?;
        image.replace(PageNumber::try_from(index + 1).map_err(|_| damaged())?, page);
    }

    image.roll_back(&read_beside(path, JOURNAL)?);
    image.apply_wal(&read_beside(path, WAL)?);
    Ok(image)
}

/// The path of a database's journal or write-ahead log.
pub fn beside(database: &Path, suffix: &str) -> PathBuf {
    let mut path = database.as_os_str().to_owned();
    path.push(suffix);
    path.into()
}

fn read_beside(database: &Path, suffix: &str) -> io::Result<Vec<u8>> {
    match fs::read(beside(database, suffix)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}

fn identity(metadata: &fs::Metadata) -> (u64, u64) {
    (metadata.dev(), metadata.ino())
}

fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the file is damaged or encrypted")
}
