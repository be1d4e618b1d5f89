//! Recognizes and decompresses the formats in which layers are stored.

use std::io::{self, BufRead, Read};

use anyhow::{Result, bail};
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

/// The largest window that Go's zstd encoder writes. A frame can demand this much memory.
const WINDOW_BYTES_MAX: u64 = 512 << 20;

enum Format {
    Gzip,
    Zstd,
    /// Docker can load it, but the OCI's specification has no such layers.
    Unsupported(&'static str),
}

/// Reads all frames of a zstd stream. A `zstd:chunked` layer has one for each file, and keeps its
/// table of contents in skippable ones.
struct ZstdFrames<R> {
    source: R,
    decoder: FrameDecoder,
}

pub(crate) fn is_compressed(reader: &mut impl BufRead) -> bool {
    format(reader).is_some()
}

pub(crate) fn decompressed<'a>(mut reader: impl BufRead + 'a) -> Result<Box<dyn Read + 'a>> {
    Ok(match format(&mut reader) {
        Some(Format::Gzip) => Box::new(flate2::bufread::MultiGzDecoder::new(reader)),
        Some(Format::Zstd) => {
            let mut decoder = FrameDecoder::new();
            decoder.set_max_window_size(WINDOW_BYTES_MAX);
            Box::new(ZstdFrames { source: reader, decoder })
        }
        Some(Format::Unsupported(name)) => {
            bail!("it is compressed with {name}; use gzip or zstd instead")
        }
        None => Box::new(reader),
    })
}

fn format(reader: &mut impl BufRead) -> Option<Format> {
    match reader.fill_buf().ok()? {
        [0x1f, 0x8b, ..] => Some(Format::Gzip),
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Some(Format::Zstd),
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Some(Format::Unsupported("xz")),
        [b'B', b'Z', b'h', _, b'1', b'A', b'Y', b'&', ..] => Some(Format::Unsupported("bzip2")),
        _ => None,
    }
}

impl<R: BufRead> ZstdFrames<R> {
    fn start_frame(&mut self) -> io::Result<()> {
        match self.decoder.reset(&mut self.source) {
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                length,
                ..
            })) => io::copy(&mut (&mut self.source).take(length.into()), &mut io::sink()).map(drop),
            result => result.map_err(io::Error::other),
        }
    }
}

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.decoder.can_collect() == 0 {
            if !self.decoder.is_finished() {
                let one_block = BlockDecodingStrategy::UptoBlocks(1);
                self.decoder
                    .decode_blocks(&mut self.source, one_block)
                    .map_err(io::Error::other)?;
            } else if self.source.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                self.start_frame()?;
            }
        }

        self.decoder.read(buffer)
    }
}
