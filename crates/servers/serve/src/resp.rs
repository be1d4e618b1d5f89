//! RESP, the protocol of Redis clients, in its versions 2 and 3.
//!
//! RULES       1. The length of a string is checked when it is read, and nothing is allocated for
//!                it before it has arrived.
//!             2. A line of words is a request, too, for people with `nc`.

mod inline;

use crate::store::Bytes;

/// The maximum number of words in a request.
pub(crate) const WORDS_MAX: usize = 1_024;
/// The maximum length of a word: a value, and nothing longer.
const WORD_MAX: usize = crate::store::VALUE_BYTES_MAX;
/// The maximum length of a request.
pub(crate) const REQUEST_MAX: usize = 8 << 20;
/// The maximum length of a line of words, and of a line with a number.
const LINE_MAX: usize = 64 << 10;

/// The limits for requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Limits {
    words: (usize, &'static str),
    word_bytes: (usize, &'static str),
}

impl Limits {
    /// For everybody.
    pub(crate) const ALL: Self = Self {
        words: (WORDS_MAX, "Protocol error: requests are limited to 1024 arguments"),
        word_bytes: (WORD_MAX, "Protocol error: values are limited to 1 MiB"),
    };
    /// For clients that have not logged in: a login is short.
    pub(crate) const STRANGER: Self = Self {
        words: (10, "Protocol error: unauthenticated multibulk length"),
        word_bytes: (16 << 10, "Protocol error: unauthenticated bulk length"),
    };
}

/// A request: its length in bytes, and its words.
pub(crate) type Words<'a> = (usize, Vec<&'a [u8]>);

/// Reads the first request. `None` if it is not complete. `room` is for words that had quotes.
///
/// # Errors
/// If the bytes are no request, or a limit is exceeded. The connection is of no use after that.
pub(crate) fn request<'a>(
    bytes: &'a [u8],
    limits: &Limits,
    room: &'a mut Vec<u8>,
) -> Result<Option<Words<'a>>, &'static str> {
    if bytes.first() != Some(&b'*') {
        return words_of_line(bytes, room);
    }
    let Some((count, mut at)) = number(bytes, 0, "Protocol error: invalid multibulk length")?
    else {
        return Ok(None);
    };
    if count > limits.words.0 {
        return Err(limits.words.1);
    }
    let mut words = Vec::new();
    for _ in 0..count {
        match bytes.get(at) {
            Some(b'$') => {}
            Some(_) => return Err("Protocol error: expected '$'"),
            None => return Ok(None),
        }
        let Some((length, start)) = number(bytes, at, "Protocol error: invalid bulk length")?
        else {
            return Ok(None);
        };
        if length > limits.word_bytes.0 {
            return Err(limits.word_bytes.1);
        }
        at = start + length + 2;
        if at > REQUEST_MAX {
            return Err("Protocol error: requests are limited to 8 MiB");
        }
        match bytes.get(start..at) {
            Some(word) if word.ends_with(b"\r\n") => words.push(&word[..length]),
            Some(_) => return Err("Protocol error: a value is longer than its declared length"),
            None => return Ok(None),
        }
    }
    Ok(Some((at, words)))
}

/// Reads the number after the sign at `at`. Returns it with the position after its line.
fn number(
    bytes: &[u8],
    at: usize,
    wrong: &'static str,
) -> Result<Option<(usize, usize)>, &'static str> {
    const DIGITS_MAX: usize = 20;
    let line = &bytes[at + 1..bytes.len().min(at + 1 + DIGITS_MAX)];
    let Some(end) = line.iter().position(|byte| *byte == b'\n') else {
        return if line.len() < DIGITS_MAX { Ok(None) } else { Err(wrong) };
    };
    let digits =
        line[..end].strip_suffix(b"\r").and_then(|digits| std::str::from_utf8(digits).ok());
    match digits.filter(|digits| digits.bytes().all(|digit| digit.is_ascii_digit())) {
        Some(digits) => Ok(Some((digits.parse().map_err(|_| wrong)?, at + end + 2))),
        None => Err(wrong),
    }
}

/// Reads a request that is a line of words (rule 2).
fn words_of_line<'a>(
    bytes: &[u8],
    room: &'a mut Vec<u8>,
) -> Result<Option<Words<'a>>, &'static str> {
    let Some(end) = bytes.iter().take(LINE_MAX).position(|byte| *byte == b'\n') else {
        let is_short = bytes.len() < LINE_MAX;
        return if is_short { Ok(None) } else { Err("Protocol error: too big inline request") };
    };
    Ok(Some((end + 1, inline::words(&bytes[..end], room)?)))
}

/// An answer to a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Reply {
    /// A short text such as `OK`.
    Simple(&'static str),
    /// An error: a code in capitals, and a text.
    Error(String),
    /// A number.
    Number(i64),
    /// A value.
    Text(Bytes),
    /// There is no value.
    Null,
    /// A list.
    List(Vec<Self>),
    /// Pairs. Version 2 shows them as a list.
    Map(Vec<(Self, Self)>),
}

impl From<&str> for Reply {
    fn from(text: &str) -> Self {
        Self::Text(text.as_bytes().into())
    }
}

impl Reply {
    /// Appends the reply in version 2 or 3 of the protocol.
    pub(crate) fn write(&self, version: u8, to: &mut Vec<u8>) {
        let mut line = |sign: char, text: &str| {
            to.extend_from_slice(format!("{sign}{text}\r\n").as_bytes());
        };
        match self {
            Self::Simple(text) => line('+', text),
            Self::Error(text) => line('-', &text.replace(['\r', '\n'], " ")),
            Self::Number(number) => line(':', &number.to_string()),
            Self::Text(text) => {
                line('$', &text.len().to_string());
                to.extend_from_slice(text.as_slice());
                to.extend_from_slice(b"\r\n");
            }
            Self::Null if version >= 3 => line('_', ""),
            Self::Null => line('$', "-1"),
            Self::List(items) => {
                line('*', &items.len().to_string());
                items.iter().for_each(|item| item.write(version, to));
            }
            Self::Map(pairs) => {
                let (sign, count) = if version >= 3 { ('%', 1) } else { ('*', 2) };
                line(sign, &(count * pairs.len()).to_string());
                for (key, value) in pairs {
                    key.write(version, to);
                    value.write(version, to);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(bytes: &[u8]) -> Result<Option<Vec<String>>, &'static str> {
        let text = |word: &&[u8]| word.escape_ascii().to_string();
        Ok(request(bytes, &Limits::ALL, &mut Vec::new())?
            .map(|(_, words)| words.iter().map(text).collect()))
    }

    #[test]
    fn a_request_is_read_when_it_is_complete() {
        let set = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\n\r\n\0\xff\r\n";
        for length in 0..set.len() {
            assert_eq!(words(&set[..length]), Ok(None), "{length} bytes");
        }
        assert_eq!(words(set).unwrap().unwrap(), ["SET", "a", "\\r\\n\\x00\\xff"]);
        let two = [&set[..], b"PING\r\n"].concat();
        assert_eq!(request(&two, &Limits::ALL, &mut Vec::new()).unwrap().unwrap().0, set.len());
        assert_eq!(words(b"  set  a 1\r\n").unwrap().unwrap(), ["set", "a", "1"]);
        assert_eq!(words(b"\r\n").unwrap().unwrap(), [""; 0]);
    }

    #[test]
    fn a_wrong_request_is_refused_as_soon_as_possible() {
        for wrong in [
            &b"*-1\r\n"[..],
            b"*1x\r\n",
            b"*2000\r\n",
            b"*999999999999999999999999",
            b"*1\r\n:1\r\n",
            b"*1\r\n$-1\r\n",
            b"*1\r\n$4294967296\r\n",
            b"*1\r\n$1\r\nabc",
            &[b'x'; LINE_MAX],
        ] {
            assert!(words(wrong).is_err(), "{}", wrong.escape_ascii());
        }
    }

    #[test]
    fn version_3_has_signs_of_its_own() {
        let reply = Reply::Map(vec![("a".into(), Reply::Null)]);
        let written = |version| {
            let mut bytes = Vec::new();
            reply.write(version, &mut bytes);
            String::from_utf8(bytes).unwrap()
        };
        assert_eq!(written(2), "*2\r\n$1\r\na\r\n$-1\r\n");
        assert_eq!(written(3), "%1\r\n$1\r\na\r\n_\r\n");
    }
}
