//! Does for a stream what `splitbrain_term::decode` does for a whole file, because a history can be
//! larger than memory.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

/// The number of bytes that are decoded at once.
const CHUNK: usize = 16 << 10;
/// The length of the longest byte order mark.
const MARK_MAX: usize = 3;

/// A file without its byte order mark. UTF-16 becomes UTF-8, and other bytes pass unchanged.
#[derive(Debug)]
pub(super) struct Decoded<R> {
    from: R,
    state: State,
    /// The bytes that were decoded but not yet returned.
    ready: VecDeque<u8>,
}

#[derive(Debug)]
enum State {
    Unread,
    Unchanged,
    Utf16(Decoder),
    Ended,
}

impl<R: Read> Decoded<R> {
    pub(super) const fn new(from: R) -> Self {
        Self { from, state: State::Unread, ready: VecDeque::new() }
    }

    fn read_mark(&mut self) -> io::Result<()> {
        let start = read_up_to(&mut self.from, MARK_MAX)?;
        let (encoding, mark_length) = Encoding::for_bom(&start).unwrap_or((UTF_8, 0));
        let rest = &start[mark_length..];

        if encoding == UTF_8 {
            self.ready.extend(rest);
            self.state = State::Unchanged;
        } else {
            let mut decoder = encoding.new_decoder_without_bom_handling();
            self.ready = decode(&mut decoder, rest, false)?;
            self.state = State::Utf16(decoder);
        }
        Ok(())
    }
}

impl<R: Read> Read for Decoded<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.ready.is_empty() {
            match &mut self.state {
                State::Unread => self.read_mark()?,
                State::Unchanged => return self.from.read(into),
                State::Ended => break,
                State::Utf16(decoder) => {
                    let chunk = read_up_to(&mut self.from, CHUNK)?;
                    let is_last = chunk.len() < CHUNK;
                    self.ready = decode(decoder, &chunk, is_last)?;
                    if is_last {
                        self.state = State::Ended;
                    }
                }
            }
        }
        self.ready.read(into)
    }
}

fn read_up_to(from: impl Read, count: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    from.take(count as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Rejects invalid text, because replacing it could make two different values equal.
fn decode(decoder: &mut Decoder, bytes: &[u8], is_last: bool) -> io::Result<VecDeque<u8>> {
    let room = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
    let mut text = String::with_capacity(room.expect("a chunk is small"));

    match decoder.decode_to_string_without_replacement(bytes, &mut text, is_last) {
        (DecoderResult::InputEmpty, _) => Ok(text.into_bytes().into()),
        _ => Err(io::Error::new(ErrorKind::InvalidData, "incomplete UTF-16 character")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(bytes: &[u8]) -> io::Result<String> {
        let mut text = String::new();
        Decoded::new(bytes).read_to_string(&mut text).map(|_| text)
    }

    #[test]
    fn decodes_what_is_marked() {
        // The last character before the end of a chunk has two units.
        let text = format!("{}🧠é\n", "x".repeat(CHUNK / 2 - 1));
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let units = std::iter::once(0xFEFF).chain(text.encode_utf16());
            let file: Vec<u8> = units.flat_map(bytes).collect();
            assert_eq!(decoded(&file).unwrap(), text);
            assert!(decoded(&file[..file.len() - 1]).is_err(), "half a unit");
        }
        assert_eq!(decoded(b"").unwrap(), "");
        assert_eq!(decoded(&[0xFF, 0xFE]).unwrap(), "");
        assert_eq!(decoded("\u{feff}{".as_bytes()).unwrap(), "{");
        assert_eq!(decoded(b"{").unwrap(), "{");
        assert_eq!(decoded("{:é 1}".as_bytes()).unwrap(), "{:é 1}");
        assert!(decoded(&[0xFF, 0xFE, 0x3E, 0xD8]).is_err(), "half a character");
    }
}
