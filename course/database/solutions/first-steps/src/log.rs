//! The append-only log.
//!
//! A record is the key's length, the value's length, the key and the value.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;

/// In place of a value's length, this says that the key was deleted.
const DELETED: u32 = u32::MAX;

pub struct Log {
    file: File,
}

impl Log {
    /// Calls `apply` for each complete record, oldest first.
    pub fn open(directory: &Path, mut apply: impl FnMut(&[u8], Option<&[u8]>)) -> io::Result<Self> {
        let path = directory.join("log");
        let mut file = File::options().read(true).append(true).create(true).open(path)?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;

        let mut rest = bytes.as_slice();
        while let Some((key, value)) = take_record(&mut rest) {
            apply(key, value);
        }

        // What remains is a torn record, which would hide any that we append after it.
        file.set_len((bytes.len() - rest.len()) as u64)?;

        // The last server may have been killed before it could sync the records that we now serve.
        file.sync_all()?;
        File::open(directory)?.sync_all()?;

        Ok(Self { file })
    }

    /// Returns once the record is on the disk. No value means that the key was deleted.
    pub fn append(&mut self, key: &[u8], value: Option<&[u8]>) -> io::Result<()> {
        let key_length = key.len() as u32;
        let value_length = value.map_or(DELETED, |value| value.len() as u32);
        let header = [key_length.to_be_bytes(), value_length.to_be_bytes()].concat();

        self.file.write_all(&[&header, key, value.unwrap_or_default()].concat())?;
        self.file.sync_data()
    }
}

/// Takes a record from the front of `input`, but only if it is complete.
fn take_record<'a>(input: &mut &'a [u8]) -> Option<(&'a [u8], Option<&'a [u8]>)> {
    let (key_length, rest) = input.split_first_chunk()?;
    let (value_length, mut rest) = rest.split_first_chunk()?;

    let key = rest.split_off(..u32::from_be_bytes(*key_length) as usize)?;
    let value = match u32::from_be_bytes(*value_length) {
        DELETED => None,
        length => Some(rest.split_off(..length as usize)?),
    };

    *input = rest;
    Some((key, value))
}
