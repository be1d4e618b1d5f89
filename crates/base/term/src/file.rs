//! Reads text files as people save them.
//!
//! Windows editors start UTF-8 with a byte order mark, and PowerShell's `>` writes UTF-16. Files
//! are decoded here, as they are read, so that parsers see neither. Line endings stay as they are.

use std::io::{self, ErrorKind};
use std::path::Path;

const UTF_8_MARK: &[u8] = "\u{feff}".as_bytes();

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
pub fn decode(mut bytes: Vec<u8>) -> io::Result<String> {
    let invalid = |why| io::Error::new(ErrorKind::InvalidData, why);

    let unit = match bytes[..] {
        [0xFF, 0xFE, ..] => u16::from_le_bytes,
        [0xFE, 0xFF, ..] => u16::from_be_bytes,
        _ => {
            if bytes.starts_with(UTF_8_MARK) {
                bytes.drain(..UTF_8_MARK.len());
            }
            return String::from_utf8(bytes).map_err(|_| invalid("it is neither UTF-8 nor UTF-16"));
        }
    };

    let (pairs, odd_byte) = bytes[2..].as_chunks();
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    let text = String::from_utf16(&units).ok().filter(|_| odd_byte.is_empty());
    text.ok_or_else(|| invalid("invalid UTF-16"))
}

/// Like [`decode`], but replaces invalid bytes. This is for text that is only shown or searched.
pub fn decode_lossy(bytes: &[u8]) -> String {
    let unmarked = bytes.strip_prefix(UTF_8_MARK).unwrap_or(bytes);
    decode(bytes.into()).unwrap_or_else(|_| String::from_utf8_lossy(unmarked).into())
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
                assert_eq!(decode(file).unwrap(), text);
            }
        }
    }

    #[test]
    fn invalid_bytes_are_rejected() {
        let error = |bytes: &[u8]| decode(bytes.into()).unwrap_err().to_string();
        let whole = utf16("🧠", u16::to_le_bytes);

        assert_eq!(error(b"caf\xe9"), "it is neither UTF-8 nor UTF-16");
        assert_eq!(error(b"\xef\xbb\xbfcaf\xe9"), "it is neither UTF-8 nor UTF-16");
        assert_eq!(error(&whole[..4]), "invalid UTF-16", "half a character");
        assert_eq!(error(&[&whole[..], b"x"].concat()), "invalid UTF-16", "half a code unit");

        assert_eq!(decode_lossy(b"\xef\xbb\xbfcaf\xe9"), "caf\u{fffd}");
    }
}
