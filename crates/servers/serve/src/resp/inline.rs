//! A request that is a line of words. As in Redis, a word may have quotes.

const UNBALANCED: &str = "Protocol error: unbalanced quotes in request";

/// The words of a line. Their bytes are put into `bytes`.
pub(super) fn words<'a>(
    mut line: &[u8],
    bytes: &'a mut Vec<u8>,
) -> Result<Vec<&'a [u8]>, &'static str> {
    let mut ends = vec![0];
    while let rest @ [_, ..] = line.trim_ascii_start() {
        line = word(rest, bytes)?;
        ends.push(bytes.len());
    }
    Ok(ends.windows(2).map(|word| &bytes[word[0]..word[1]]).collect())
}

/// Appends the first word. Returns the rest of the line.
fn word<'a>(line: &'a [u8], to: &mut Vec<u8>) -> Result<&'a [u8], &'static str> {
    let is_end = |byte: &u8| byte.is_ascii_whitespace() || b"\"'".contains(byte);
    let (plain, rest) = line.split_at(line.iter().position(is_end).unwrap_or(line.len()));
    to.extend_from_slice(plain);
    let [quote @ (b'"' | b'\''), rest @ ..] = rest else { return Ok(rest) };
    let mut rest = rest;
    loop {
        let (byte, after) = match (quote, rest) {
            (_, []) => return Err(UNBALANCED),
            (b'"', [b'\\', escape, after @ ..]) => escaped(*escape, after),
            (b'\'', [b'\\', b'\'', after @ ..]) => (b'\'', after),
            (_, [byte, after @ ..]) if byte == quote => {
                let is_over = after.first().is_none_or(u8::is_ascii_whitespace);
                return if is_over { Ok(after) } else { Err(UNBALANCED) };
            }
            (_, [byte, after @ ..]) => (*byte, after),
        };
        to.push(byte);
        rest = after;
    }
}

/// The byte for which a backslash and this letter stand, and the rest of the line.
fn escaped(letter: u8, rest: &[u8]) -> (u8, &[u8]) {
    let digit = |at: usize| u8::try_from(char::from(*rest.get(at)?).to_digit(16)?).ok();
    match (letter, digit(0).zip(digit(1))) {
        (b'x', Some((high, low))) => (high * 16 + low, &rest[2..]),
        (b'n', _) => (b'\n', rest),
        (b'r', _) => (b'\r', rest),
        (b't', _) => (b'\t', rest),
        (b'b', _) => (8, rest),
        (b'a', _) => (7, rest),
        _ => (letter, rest),
    }
}
