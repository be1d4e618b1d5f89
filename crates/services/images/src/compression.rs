//! Recognizes and decompresses the formats in which layers are stored.

use std::io::{BufRead, Read};

use anyhow::{Result, anyhow};

const GZIP: [u8; 2] = [0x1f, 0x8b];
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

pub(crate) fn is_compressed(reader: &mut impl BufRead) -> bool {
    [&GZIP[..], &ZSTD].iter().any(|magic| starts_with(reader, magic))
}

pub(crate) fn decompressed<'a>(mut reader: impl BufRead + 'a) -> Result<Box<dyn Read + 'a>> {
    Ok(if starts_with(&mut reader, &GZIP) {
        Box::new(flate2::bufread::MultiGzDecoder::new(reader))
    } else if starts_with(&mut reader, &ZSTD) {
        Box::new(ruzstd::decoding::StreamingDecoder::new(reader).map_err(|why| anyhow!("{why}"))?)
    } else {
        Box::new(reader)
    })
}

fn starts_with(reader: &mut impl BufRead, magic: &[u8]) -> bool {
    reader.fill_buf().is_ok_and(|start| start.starts_with(magic))
}
