//! Reads text files as people save them.
//!
//! Windows editors start UTF-8 with a byte order mark, and PowerShell's `>` writes UTF-16. Files
//! are decoded here, as they are read, so that parsers see neither. Line endings stay as they are.
//!
//! This crate is internal. It is apart from `term` so that `cargo demo` doesn't compile a decoder.

use std::io::{self, ErrorKind, Read};
use std::path::Path;

use encoding_rs::{Decoder, DecoderResult, UTF_8};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

/// A stream that is decoded as it is read.
pub type Reader<R> = DecodeReaderBytes<ValidUtf16<R>, Vec<u8>>;

/// Reads a whole file, and [decodes](decode) it.
///
/// # Errors
/// When the file cannot be read or decoded. The error does not name the file.
pub fn read_file(path: impl AsRef<Path>) -> io::Result<String> {
    decode(std::fs::read(path)?)
}

/// Decodes UTF-8, or UTF-16 that starts with a byte order mark. The mark is dropped.
///
/// # Errors
/// When the bytes are neither. Replacing them could make two different names equal.
pub fn decode(bytes: impl AsRef<[u8]>) -> io::Result<String> {
    match UTF_8.decode(bytes.as_ref()) {
        (text, _, false) => Ok(text.into_owned()),
        _ => Err(io::Error::new(ErrorKind::InvalidData, "it is neither UTF-8 nor UTF-16")),
    }
}

/// Like [`decode`], but replaces invalid bytes. This is for text that is only shown or searched.
pub fn decode_lossy(bytes: &[u8]) -> String {
    UTF_8.decode(bytes).0.into_owned()
}

/// Decodes a file that may be larger than memory. The parser must still validate UTF-8, which
/// passes through unchanged.
pub fn reader<R: Read>(file: R) -> Reader<R> {
    let file = ValidUtf16 { file, decoder: Some(UTF_8.new_decoder()) };
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(file)
}

/// Passes bytes on, but fails at invalid UTF-16. `encoding_rs_io` would replace it, and a read of
/// one damaged value would then match a write of another.
#[derive(Debug)]
pub struct ValidUtf16<R> {
    file: R,
    /// Switches to UTF-16 at a byte order mark. It is dropped when there is nothing left to check.
    decoder: Option<Decoder>,
}

impl<R: Read> Read for ValidUtf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read(buffer)?;
        let Some(mut decoder) = self.decoder.take() else { return Ok(length) };

        let is_end = length == 0;
        let room = decoder.max_utf8_buffer_length_without_replacement(length);
        let mut text = String::with_capacity(room.expect("the buffer fits in memory"));
        let (result, _) =
            decoder.decode_to_string_without_replacement(&buffer[..length], &mut text, is_end);

        let is_valid = result == DecoderResult::InputEmpty;
        let is_utf16 = decoder.encoding() != UTF_8;
        if is_utf16 && !is_valid {
            return Err(io::Error::new(ErrorKind::InvalidData, "incomplete UTF-16 character"));
        }

        let may_be_utf16 = is_utf16 || is_valid && text.is_empty();
        self.decoder = (may_be_utf16 && !is_end).then_some(decoder);
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "café 🧠\r\n";

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_encoding_gives_the_same_text() {
        for text in [TEXT, ""] {
            for file in [
                text.into(),
                format!("\u{feff}{text}").into(),
                utf16(text, u16::to_le_bytes),
                utf16(text, u16::to_be_bytes),
            ] {
                assert_eq!(decode_lossy(&file), text);
                assert_eq!(io::read_to_string(reader(&file[..])).unwrap(), text);
                assert_eq!(decode(file).unwrap(), text);
            }
        }
    }

    #[test]
    fn a_stream_rejects_invalid_utf16_but_not_a_replacement_character() {
        let read = |bytes: &[u8]| io::read_to_string(reader(bytes)).map_err(|why| why.to_string());
        let whole = utf16("\u{fffd}🧠", u16::to_le_bytes);
        assert_eq!(read(&whole).unwrap(), "\u{fffd}🧠");

        for damaged in [&whole[..6], &whole[..7], &[&whole[..6], b"x\0"].concat()] {
            assert_eq!(read(damaged).unwrap_err(), "incomplete UTF-16 character");
        }
    }

    #[test]
    fn invalid_bytes_are_rejected() {
        let whole = utf16("🧠", u16::to_le_bytes);

        assert!(decode(b"caf\xe9").is_err());
        assert!(decode(b"\xef\xbb\xbfcaf\xe9").is_err());
        assert!(decode(&whole[..4]).is_err(), "half a character");
        assert!(decode([&whole[..], b"x"].concat()).is_err(), "half a code unit");

        assert_eq!(decode_lossy(b"\xef\xbb\xbfcaf\xe9"), "caf\u{fffd}");
    }
}
