//! Redis's protocol, RESP: arrays of strings come in, and responses go out.

use std::io::{self, ErrorKind};

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};

use crate::codec::Bytes;

/// Enough for a 100 kB value under an equally large key.
const MAX_COMMAND_BYTES: usize = 256 * 1024;
const MAX_WORDS: usize = 1024;
const MAX_LINE_BYTES: u64 = 32;

pub enum Response {
    Status(&'static str),
    Integer(i64),
    Value(Option<Bytes>),
    Error(&'static str),
    /// The command was not executed, and never will be.
    TryAgain(&'static str),
    /// The command may or may not take effect.
    Unknown(&'static str),
}

impl Response {
    pub fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Status(status) => format!("+{status}\r\n").into(),
            Self::Integer(number) => format!(":{number}\r\n").into(),
            Self::Value(None) => "$-1\r\n".into(),
            Self::Value(Some(value)) => {
                let header = format!("${}\r\n", value.len());
                [header.as_bytes(), value, b"\r\n"].concat()
            }
            Self::Error(why) => format!("-ERR {why}\r\n").into(),
            Self::TryAgain(why) => format!("-TRYAGAIN {why}\r\n").into(),
            Self::Unknown(why) => format!("-UNKNOWN {why}\r\n").into(),
        }
    }
}

/// Reads the words of one command. A malformed or oversized one is [`ErrorKind::InvalidData`].
pub async fn read_words(reader: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Vec<Bytes>> {
    let count = read_length(reader, '*', MAX_WORDS).await?;
    let mut remaining_bytes = MAX_COMMAND_BYTES;
    let mut words = Vec::new();

    for _ in 0..count {
        let length = read_length(reader, '$', remaining_bytes).await?;
        remaining_bytes -= length;

        let mut line = vec![0; length + 2];
        reader.read_exact(&mut line).await?;

        let word = line.strip_suffix(b"\r\n").ok_or(ErrorKind::InvalidData)?;
        words.push(word.into());
    }

    Ok(words)
}

/// Reads a line such as `$4`, and checks the limit before anybody allocates that much.
async fn read_length(
    reader: &mut (impl AsyncBufRead + Unpin),
    prefix: char,
    limit: usize,
) -> io::Result<usize> {
    let mut line = String::new();
    let line_bytes = reader.take(MAX_LINE_BYTES).read_line(&mut line).await? as u64;

    let is_cut_short = !line.ends_with('\n') && line_bytes < MAX_LINE_BYTES;
    if is_cut_short {
        return Err(ErrorKind::UnexpectedEof.into());
    }

    let digits = line.strip_prefix(prefix).and_then(|rest| rest.strip_suffix("\r\n"));
    let length = digits.and_then(|digits| digits.parse().ok());

    length.filter(|&length| length <= limit).ok_or(ErrorKind::InvalidData.into())
}
