//! RESP, the wire format of Redis.
//!
//! It is also our only format for commands. A log entry holds a request as the client sent it, and
//! a snapshot is a series of `SET` requests.

use anyhow::{Context, Result, ensure};

/// The longest key or value. A longer one is refused as soon as it is announced.
pub const MAX_STRING_BYTES: usize = 128 * 1024;

const MAX_ARGUMENTS: usize = 1024;
const CRLF: &[u8] = b"\r\n";

/// An array of strings, borrowed from the input.
pub struct Request<'a> {
    pub arguments: Vec<&'a [u8]>,
    /// How much of the input it takes up.
    pub length: usize,
}

pub enum Response {
    Status(&'static str),
    Integer(i64),
    Value(Option<Vec<u8>>),
    /// The command is invalid.
    Error(&'static str),
    /// The command was not executed, and never will be.
    TryAgain(&'static str),
    /// The command may or may not take effect.
    Unknown(&'static str),
}

impl<'a> Request<'a> {
    /// Parses the first request in `input`, or returns `None` if it is still incomplete.
    pub fn parse(input: &'a [u8]) -> Result<Option<Self>> {
        let mut rest = input;
        let mut arguments = Vec::new();

        let Some(count) = take_header(&mut rest, '*')? else { return Ok(None) };
        ensure!(count <= MAX_ARGUMENTS, "too many arguments");

        for _ in 0..count {
            let Some(argument) = take_string(&mut rest)? else { return Ok(None) };
            arguments.push(argument);
        }

        Ok(Some(Self { arguments, length: input.len() - rest.len() }))
    }
}

impl Response {
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Status(status) => format!("+{status}\r\n").into(),
            Self::Integer(number) => format!(":{number}\r\n").into(),
            Self::Value(Some(value)) => encode_string(value),
            Self::Value(None) => "$-1\r\n".into(),
            Self::Error(reason) => format!("-ERR {reason}\r\n").into(),
            Self::TryAgain(reason) => format!("-TRYAGAIN {reason}\r\n").into(),
            Self::Unknown(reason) => format!("-UNKNOWN {reason}\r\n").into(),
        }
    }
}

pub fn encode_request(arguments: &[&[u8]]) -> Vec<u8> {
    let mut request = format!("*{}\r\n", arguments.len()).into_bytes();
    for argument in arguments {
        request.extend(encode_string(argument));
    }

    request
}

fn encode_string(string: &[u8]) -> Vec<u8> {
    let header = format!("${}\r\n", string.len());
    [header.as_bytes(), string, CRLF].concat()
}

/// Takes a string such as `$2\r\nhi\r\n` from the front of `input`.
fn take_string<'a>(input: &mut &'a [u8]) -> Result<Option<&'a [u8]>> {
    let Some(length) = take_header(input, '$')? else { return Ok(None) };
    ensure!(length <= MAX_STRING_BYTES, "string too long");

    let Some(line) = input.split_off(..length + CRLF.len()) else { return Ok(None) };
    line.strip_suffix(CRLF).context("expected CRLF").map(Some)
}

/// Takes a line such as `*3\r\n` from the front of `input`, and returns its number.
fn take_header(input: &mut &[u8], marker: char) -> Result<Option<usize>> {
    let Some(end) = input.windows(CRLF.len()).position(|pair| pair == CRLF) else {
        return Ok(None);
    };

    let line = str::from_utf8(&input[..end])?;
    let digits = line.strip_prefix(marker).with_context(|| format!("expected {marker}"))?;
    *input = &input[end + CRLF.len()..];

    Ok(Some(digits.parse()?))
}
