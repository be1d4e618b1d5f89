//! Reads text files as people save them.
//!
//! Windows editors start UTF-8 with a byte order mark, and PowerShell's `>` writes UTF-16. Files
//! are decoded here, as they are read, so that parsers see neither. Line endings stay as they are.
//!
//! This crate is internal. It is apart from `term` so that `cargo demo` doesn't compile a decoder.

use std::io::{self, ErrorKind, Read};
use std::path::Path;

use encoding_rs::UTF_8;
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

/// A stream that is decoded as it is read.
pub type Reader<R> = DecodeReaderBytes<R, Vec<u8>>;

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
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(file)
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
    fn invalid_bytes_are_rejected() {
        let whole = utf16("🧠", u16::to_le_bytes);

        assert!(decode(b"caf\xe9").is_err());
        assert!(decode(b"\xef\xbb\xbfcaf\xe9").is_err());
        assert!(decode(&whole[..4]).is_err(), "half a character");
        assert!(decode([&whole[..], b"x"].concat()).is_err(), "half a code unit");

        assert_eq!(decode_lossy(b"\xef\xbb\xbfcaf\xe9"), "caf\u{fffd}");
    }
}
