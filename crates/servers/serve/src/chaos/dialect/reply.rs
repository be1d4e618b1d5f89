//! Decodes RESP2 replies with `redis-protocol`.
//!
//! The server under test may send anything. The library recurses into arrays without a limit, and
//! does not check line endings, so it is given one array element at a time.

use redis_protocol::resp2::decode::decode;
pub(super) use redis_protocol::resp2::types::OwnedFrame as Reply;
use splitbrain_maelstrom::protocol::shown;

use super::Parsed;

/// The maximum nesting depth of arrays.
const DEPTH_MAX: u8 = 8;

/// Decodes whether a request outside the history succeeded.
pub(in crate::chaos) fn success(bytes: &[u8]) -> Parsed<bool> {
    Ok(one(bytes, 0)?.map(|(length, reply)| (length, !matches!(reply, Reply::Error(_)))))
}

/// Decodes `count` replies that are nested in `depth` arrays.
pub(super) fn several(bytes: &[u8], count: usize, depth: u8) -> Parsed<Vec<Reply>> {
    let (mut at, mut replies) = (0, Vec::new());
    for _ in 0..count {
        let Some((length, reply)) = one(&bytes[at..], depth)? else { return Ok(None) };
        at += length;
        replies.push(reply);
    }
    Ok(Some((at, replies)))
}

fn one(bytes: &[u8], depth: u8) -> Parsed<Reply> {
    let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return Ok(None) };
    let (line, rest) = bytes.split_at(end + 1);
    let invalid = || format!("its output `{}` is not a valid Redis reply", shown(line));
    let header = line.strip_suffix(b"\r\n").ok_or_else(invalid)?;
    if let Some(count) = header.strip_prefix(b"*").filter(|count| count != b"-1") {
        let count = String::from_utf8_lossy(count).parse::<u32>().ok();
        let count = count.filter(|_| depth < DEPTH_MAX).ok_or_else(invalid)?;
        let items = several(rest, count as usize, depth + 1)?;
        return Ok(items.map(|(length, items)| (line.len() + length, Reply::Array(items))));
    }
    if header.starts_with(b"-") {
        // An error may quote a binary key, but the library requires UTF-8.
        let error = decode(String::from_utf8_lossy(line).as_bytes()).map_err(|_| invalid())?;
        return Ok(error.map(|(reply, _)| (line.len(), reply)));
    }
    match decode(bytes).map_err(|_| invalid())? {
        Some((Reply::BulkString(value), length)) if !bytes[..length].ends_with(b"\r\n") => {
            Err(format!(
                "a value in the reply does not match its declared length of {} bytes",
                value.len()
            ))
        }
        decoded => Ok(decoded.map(|(reply, length)| (length, reply))),
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Rng;

    use super::*;

    #[test]
    fn a_reply_is_read_exactly_when_it_is_complete() {
        let pieces =
            ["*2\r\n", "$1\r\na\r\n", "+OK\r\n", "$-1\r\n", "$", "*", "99999", "\r\n", "é"];
        let (mut rng, mut lists) = (Rng::new(1), 0);
        for _ in 0..20_000 {
            let text: String = (0..8).map(|_| *rng.pick(&pieces)).collect();
            let Ok(Some((length, reply))) = one(text.as_bytes(), 0) else { continue };
            lists += u32::from(matches!(reply, Reply::Array(_)));
            assert!((0..length).all(|end| one(&text.as_bytes()[..end], 0) == Ok(None)), "{text}");
        }
        assert!(lists > 100);
        assert!(one("*1\r\n".repeat(100_000).as_bytes(), 0).is_err());
    }

    #[test]
    fn malformed_replies_are_rejected_instead_of_awaited() {
        for text in ["+OK\n", "OK\r\n", "\r\n", ":x\r\n", "$1\r\nabc\r\n", "$-2\r\n", "*-2\r\n"] {
            assert!(success(text.as_bytes()).is_err(), "{text:?}");
        }
        assert_eq!(success(b"-ERR \xff\r\n"), Ok(Some((8, false))));
    }
}
