//! The PAX records of a tar entry that the `tar` crate does not apply, including sparse files.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};

pub(crate) const BLOCK_BYTES: u64 = 512;
/// The `tar` crate takes an empty line for the last record, but a binary attribute can have some.
const EMPTY_LINES_MAX: usize = 64;
const REGIONS_MAX: u64 = 1 << 20;
const DAMAGED_MAP: &str = "its sparse map is damaged";

#[derive(Default)]
pub(crate) struct Records {
    pub(crate) path: Option<PathBuf>,
    pub(crate) link_target: Option<PathBuf>,
    pub(crate) modified_seconds: Option<u64>,
    /// The size of a sparse file with its holes.
    pub(crate) sparse_size: Option<u64>,
    /// The offset and the length of each region with data, in turn. GNU tar's format 1.0 has them
    /// at the start of the contents instead.
    map: Vec<u64>,
    is_map_in_contents: bool,
}

impl Records {
    pub(crate) fn of(entry: &mut tar::Entry<'_, impl Read>) -> Result<Self> {
        let mut records = Self::default();
        let Some(mut lines) = entry.pax_extensions()? else { return Ok(records) };

        while let Some(line) = (0..EMPTY_LINES_MAX).find_map(|_| lines.next()) {
            if let Ok(record) = line {
                records.add(record.key_bytes(), record.value_bytes())?;
            }
        }
        Ok(records)
    }

    /// Writes the contents of a regular file.
    pub(crate) fn write(&self, contents: &mut impl Read, file: &mut File) -> Result<()> {
        let Some(size) = self.sparse_size else {
            return Ok(io::copy(contents, file).map(drop)?);
        };
        let map = if self.is_map_in_contents { read_map(contents)? } else { self.map.clone() };

        for region in map.chunks(2) {
            let &[offset, length] = region else { bail!(DAMAGED_MAP) };
            ensure!(offset.saturating_add(length) <= size, DAMAGED_MAP);

            file.seek(SeekFrom::Start(offset))?;
            ensure!(io::copy(&mut contents.take(length), file)? == length, DAMAGED_MAP);
        }
        Ok(file.set_len(size)?)
    }

    fn add(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        let path = || Some(PathBuf::from(OsStr::from_bytes(value))).filter(|_| !value.is_empty());
        let text = String::from_utf8_lossy(value);

        match key {
            // The name of a sparse file replaces a made-up `path`, in whichever order they come.
            b"path" => self.path = self.path.take().or_else(path),
            b"GNU.sparse.name" => self.path = path(),
            b"linkpath" => self.link_target = path(),
            b"mtime" => {
                self.modified_seconds = text.split('.').next().and_then(|it| it.parse().ok());
            }
            b"GNU.sparse.major" => self.is_map_in_contents = text == "1",
            b"GNU.sparse.size" | b"GNU.sparse.realsize" => {
                self.sparse_size = Some(text.parse().context(DAMAGED_MAP)?);
            }
            b"GNU.sparse.map" | b"GNU.sparse.offset" | b"GNU.sparse.numbytes" => {
                for number in text.split_terminator(',') {
                    self.map.push(number.parse().context(DAMAGED_MAP)?);
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// The map is a count of regions and their numbers, one on each line, padded to whole blocks.
fn read_map(contents: &mut impl Read) -> Result<Vec<u64>> {
    let (mut numbers, mut number) = (Vec::new(), 0_u64);

    loop {
        let mut block = Vec::new();
        ensure!(contents.take(BLOCK_BYTES).read_to_end(&mut block)? > 0, DAMAGED_MAP);

        for byte in block {
            if byte != b'\n' {
                let digit = char::from(byte).to_digit(10).context(DAMAGED_MAP)?;
                number = number.saturating_mul(10).saturating_add(digit.into());
                continue;
            }

            numbers.push(std::mem::take(&mut number));
            ensure!(numbers[0] <= REGIONS_MAX, DAMAGED_MAP);
            if numbers.len() as u64 > 2 * numbers[0] {
                return Ok(numbers.split_off(1));
            }
        }
    }
}
