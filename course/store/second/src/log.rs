//! A write-ahead log stored in numbered files, with one frame per sync.
//!
//! File 0 starts out empty. Each later file starts with a frame containing the records passed to
//! `replace`, and takes effect as soon as that frame is complete.

use std::io;

use splitbrain::store::storage::{Folder, WriteAheadLog, checksum};

/// A header has the body's length and checksum, plus a checksum of both and the frame's position.
const HEADER_SIZE: usize = 12;

pub struct Log {
    folder: Box<dyn Folder>,
    number: u64,
    length: usize,
    /// The body of the next frame, which consists of length-prefixed records.
    batch: Vec<u8>,
}

impl WriteAheadLog for Log {
    fn open(mut folder: Box<dyn Folder>) -> io::Result<(Self, Vec<Vec<u8>>)> {
        let mut numbers: Vec<u64> =
            folder.list()?.iter().filter_map(|name| name.parse().ok()).collect();
        numbers.sort_unstable();
        if numbers.is_empty() {
            folder.append("0", &[])?;
            numbers.push(0);
        }
        for &number in numbers.iter().rev() {
            let name = number.to_string();
            let (length, records) = recover(&folder.read(&name)?, number)?;
            if length > 0 || number == 0 {
                folder.truncate(&name, length as u64)?;
                folder.sync(&name)?;
                let mut log = Self { folder, number, length, batch: Vec::new() };
                log.supersede(&numbers)?;
                return Ok((log, records));
            }
        }
        Err(corruption("no file has a complete snapshot"))
    }

    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        self.batch.extend(length_of(record)?);
        self.batch.extend_from_slice(record);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        if self.batch.is_empty() { Ok(()) } else { self.write_frame() }
    }

    fn replace(&mut self, records: &[Vec<u8>]) -> io::Result<()> {
        let old = self.number;
        (self.number, self.length) = (old + 1, 0);
        self.batch.clear();
        records.iter().try_for_each(|record| self.append(record))?;
        self.write_frame()?;
        self.supersede(&[old])
    }
}

impl Log {
    fn write_frame(&mut self) -> io::Result<()> {
        let mut frame = [length_of(&self.batch)?, checksum(&self.batch).to_le_bytes()].concat();
        frame.extend(seal(&frame, self.number, self.length).to_le_bytes());
        frame.append(&mut self.batch);
        let name = self.number.to_string();
        self.folder.append(&name, &frame)?;
        self.length += frame.len();
        self.folder.sync(&name)
    }

    /// Makes the current file's name durable before removing the other files.
    fn supersede(&mut self, numbers: &[u64]) -> io::Result<()> {
        self.folder.sync_folder()?;
        for number in numbers.iter().filter(|number| **number != self.number) {
            self.folder.remove(&number.to_string())?;
            self.folder.sync_folder()?;
        }
        Ok(())
    }
}

/// Returns the total length of a file's valid frames, and their records.
fn recover(file: &[u8], number: u64) -> io::Result<(usize, Vec<Vec<u8>>)> {
    let (mut end, mut records) = (0, Vec::new());
    while let Some(mut body) = frame_at(file, number, end) {
        end += HEADER_SIZE + body.len();
        while let Some(length) = read_u32(body, 0) {
            let parts = body[4..].split_at_checked(length as usize);
            let (record, rest) = parts.ok_or_else(|| corruption("a record exceeds its frame"))?;
            records.push(record.to_vec());
            body = rest;
        }
    }
    if (end + 1..file.len()).any(|offset| frame_at(file, number, offset).is_some()) {
        return Err(corruption("a synced frame is corrupted"));
    }
    Ok((end, records))
}

fn frame_at(file: &[u8], number: u64, offset: usize) -> Option<&[u8]> {
    let length = read_u32(file, offset)? as usize;
    let body = file.get(offset + HEADER_SIZE..)?.get(..length)?;
    let sealed = read_u32(file, offset + 8)? == seal(&file[offset..offset + 8], number, offset);
    (sealed && read_u32(file, offset + 4)? == checksum(body)).then_some(body)
}

/// Ties a header to its position, so that a copy inside a record isn't mistaken for a frame.
fn seal(header: &[u8], number: u64, offset: usize) -> u32 {
    checksum(&[header, &number.to_le_bytes(), &(offset as u64).to_le_bytes()].concat())
}

fn read_u32(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn length_of(bytes: &[u8]) -> io::Result<[u8; 4]> {
    u32::try_from(bytes.len()).map(u32::to_le_bytes).map_err(io::Error::other)
}

fn corruption(text: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, text)
}
