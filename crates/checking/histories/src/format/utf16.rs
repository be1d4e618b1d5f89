//! Converts UTF-16 to UTF-8. PowerShell writes UTF-16, and marks it with the first two bytes.

use std::io::{self, ErrorKind, Read};

/// The number of bytes that are decoded at once.
const CHUNK: usize = 16 << 10;

/// Bytes in UTF-8. UTF-16 with its mark is converted, and any other file is left unchanged.
#[derive(Debug)]
pub(super) struct Decoded<R> {
    from: R,
    order: Option<Order>,
    /// The bytes that were read but not yet decoded: half a unit, or half a character.
    rest: Vec<u8>,
    /// The bytes that were decoded but not yet returned.
    ready: Vec<u8>,
    at: usize,
}

/// The byte order within a unit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Order {
    /// The file is not UTF-16.
    None,
    Little,
    Big,
}

impl<R: Read> Decoded<R> {
    pub(super) const fn new(from: R) -> Self {
        Self { from, order: None, rest: Vec::new(), ready: Vec::new(), at: 0 }
    }

    /// Reads the first two bytes, which show the byte order.
    fn begin(&mut self) -> io::Result<Order> {
        self.more(2)?;
        let order = match self.rest[..] {
            [0xFF, 0xFE] => Order::Little,
            [0xFE, 0xFF] => Order::Big,
            _ => Order::None,
        };
        if order == Order::None {
            self.ready = std::mem::take(&mut self.rest);
        }
        self.rest.clear();
        self.order = Some(order);
        Ok(order)
    }

    /// Reads until `count` bytes are ready to be decoded. There are fewer only at the end.
    fn more(&mut self, count: usize) -> io::Result<()> {
        let missing = count.saturating_sub(self.rest.len()) as u64;
        self.from.by_ref().take(missing).read_to_end(&mut self.rest).map(drop)
    }

    /// Decodes the next units.
    fn decode(&mut self, order: Order) -> io::Result<()> {
        self.more(CHUNK)?;
        let is_last = self.rest.len() < CHUNK;
        let half = || io::Error::new(ErrorKind::InvalidData, "incomplete UTF-16 character");
        let unit = |pair: &[u8]| match order {
            Order::Little => u16::from_le_bytes([pair[0], pair[1]]),
            Order::Big | Order::None => u16::from_be_bytes([pair[0], pair[1]]),
        };
        let mut units: Vec<u16> = self.rest.chunks_exact(2).map(unit).collect();
        // The second half of the last character may come with the next chunk.
        if !is_last && units.last().is_some_and(|last| (0xD800..0xDC00).contains(last)) {
            units.pop();
        }
        if is_last && !self.rest.len().is_multiple_of(2) {
            return Err(half());
        }
        self.rest.drain(..units.len() * 2);
        (self.ready, self.at) = (Vec::with_capacity(units.len() * 2), 0);
        for character in char::decode_utf16(units) {
            let character = character.map_err(|_| half())?;
            self.ready.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        }
        Ok(())
    }
}

impl<R: Read> Read for Decoded<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let order = self.order.map_or_else(|| self.begin(), Ok)?;
        if self.at == self.ready.len() {
            if order == Order::None {
                return self.from.read(into);
            }
            self.decode(order)?;
        }
        let count = into.len().min(self.ready.len() - self.at);
        into[..count].copy_from_slice(&self.ready[self.at..self.at + count]);
        self.at += count;
        Ok(count)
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
        let text = format!("{}🧠é\n", "x".repeat(CHUNK / 2 - 2));
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let units = std::iter::once(0xFEFF).chain(text.encode_utf16());
            let file: Vec<u8> = units.flat_map(bytes).collect();
            assert_eq!(decoded(&file).unwrap(), text);
            assert!(decoded(&file[..file.len() - 1]).is_err(), "half a unit");
        }
        assert_eq!(decoded(b"").unwrap(), "");
        assert_eq!(decoded(b"{").unwrap(), "{");
        assert_eq!(decoded("{:é 1}".as_bytes()).unwrap(), "{:é 1}");
        assert!(decoded(&[0xFF, 0xFE, 0x3E, 0xD8]).is_err(), "half a character");
    }
}
