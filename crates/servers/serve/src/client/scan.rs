//! SCAN: the keys of the store, a few at a time.
//!
//! PROBLEM     Clients expect a number as the cursor, but the store orders its keys as bytes.
//! IDEA        A server remembers, for each cursor that it has given out, the last key before it.
//! RULES       A key that exists during the whole scan is returned exactly once.
//! CAVEATS     A cursor is valid only on its server, until that restarts or has given out thousands
//!             of newer ones. Otherwise it gives an error, and never wrong keys.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use super::glob;
use crate::resp::Reply;
use crate::store::{Bytes, Read};

/// The maximum number of cursors, and of bytes in their keys.
const CURSORS_MAX: usize = 10_000;
const BYTES_MAX: usize = 16 << 20;
/// The maximum number of keys that one request looks at.
const COUNT_MAX: u32 = 10_000;
/// The maximum length of a pattern. The time for a key is the product of both lengths.
const PATTERN_MAX: usize = 256;

pub(crate) type SharedCursors = Rc<RefCell<Cursors>>;

/// The cursors of all clients of a server.
#[derive(Debug)]
pub(crate) struct Cursors {
    /// The number of the oldest. The others have the next numbers.
    first: u64,
    keys: VecDeque<Bytes>,
    bytes: usize,
}

/// A request for keys.
#[derive(Debug)]
pub(super) struct Scan {
    cursor: u64,
    count: u32,
    pattern: Option<Vec<u8>>,
    /// Whether it asks for values of a type that the store lacks.
    is_other_type: bool,
}

impl Cursors {
    /// Cursors from a random number on, so that those of other servers are not taken for these.
    /// They stay below 2^53, where JavaScript's numbers are exact.
    pub(crate) fn shared(random: u64) -> SharedCursors {
        Rc::new(RefCell::new(Self { first: (random >> 12) + 1, keys: VecDeque::new(), bytes: 0 }))
    }

    fn after(&mut self, key: Bytes) -> u64 {
        while (self.keys.len() >= CURSORS_MAX || self.bytes > BYTES_MAX)
            && let Some(oldest) = self.keys.pop_front()
        {
            self.first += 1;
            self.bytes -= oldest.len();
        }
        self.bytes += key.len();
        self.keys.push_back(key);
        self.first + self.keys.len() as u64 - 1
    }
}

impl Scan {
    /// Reads the words after `SCAN`.
    pub(super) fn parse(words: &[&[u8]]) -> Result<Self, String> {
        let cursor = std::str::from_utf8(words[0]).ok().and_then(|cursor| cursor.parse().ok());
        let cursor = cursor.ok_or("ERR invalid cursor")?;
        let mut scan = Self { cursor, count: 10, pattern: None, is_other_type: false };
        for option in words[1..].chunks(2) {
            match (&*option[0].to_ascii_lowercase(), option.get(1)) {
                (b"match", Some(pattern)) if pattern.len() > PATTERN_MAX => {
                    return Err(format!("ERR patterns are limited to {PATTERN_MAX} bytes"));
                }
                (b"match", Some(pattern)) => scan.pattern = Some(pattern.to_vec()),
                (b"type", Some(name)) => scan.is_other_type = !name.eq_ignore_ascii_case(b"string"),
                (b"count", Some(count)) => match Bytes::from(*count).integer() {
                    None => return Err("ERR value is not an integer or out of range".into()),
                    Some(..=0) => return Err("ERR syntax error".into()),
                    Some(count) => scan.count = u32::try_from(count).unwrap_or(u32::MAX),
                },
                _ => return Err("ERR syntax error".into()),
            }
        }
        Ok(scan)
    }

    /// The request to the store.
    pub(super) fn read(&self, cursors: &Cursors) -> Result<Read, String> {
        let place = usize::try_from(self.cursor.wrapping_sub(cursors.first)).ok();
        let after = place.and_then(|place| cursors.keys.get(place)).cloned();
        if after.is_none() && self.cursor != 0 {
            return Err(
                "ERR invalid cursor: it has expired or belongs to another server. Restart the scan"
                    .into(),
            );
        }
        Ok(Read::Keys(after, self.count.min(COUNT_MAX)))
    }

    /// The answer to the client, from that of the store.
    pub(super) fn reply(&self, keys: Vec<Option<Bytes>>, cursors: &mut Cursors) -> Reply {
        let cursor = keys.last().cloned().flatten().map_or(0, |last| cursors.after(last));
        let is_wanted = |key: &Bytes| {
            let fits = |pattern: &Vec<u8>| glob::matches(pattern, key.as_slice());
            !self.is_other_type && self.pattern.as_ref().is_none_or(fits)
        };
        let keys = keys.into_iter().flatten().filter(is_wanted).map(Reply::Text).collect();
        Reply::List(vec![cursor.to_string().as_str().into(), Reply::List(keys)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forgotten_cursor_is_refused() {
        let shared = Cursors::shared(u64::MAX);
        let mut cursors = shared.borrow_mut();
        let given: Vec<u64> = (0..=10_000).map(|key| cursors.after(key.into())).collect();
        let read = |cursor: u64| Scan::parse(&[cursor.to_string().as_bytes()])?.read(&cursors);
        assert_eq!(read(given[1]), Ok(Read::Keys(Some(1.into()), 10)));
        assert!(read(given[0]).is_err() && read(given[10_000] + 1).is_err());
        assert!(given[10_000] < 1 << 53);
    }
}
