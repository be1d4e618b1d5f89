//! Redis's protocol: arrays of strings come in, and responses go out.

use std::io::{self, ErrorKind};

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};

pub async fn read_command(reader: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Vec<Vec<u8>>> {
    let mut words = Vec::new();

    for _ in 0..read_length(reader, '*').await? {
        // Each word is followed by `\r\n`.
        let length = read_length(reader, '$').await?;
        let mut word = vec![0; length + 2];
        reader.read_exact(&mut word).await?;

        word.truncate(length);
        words.push(word);
    }

    Ok(words)
}

/// Reads a line such as `$4`.
async fn read_length(reader: &mut (impl AsyncBufRead + Unpin), prefix: char) -> io::Result<usize> {
    let mut line = String::new();
    reader.read_line(&mut line).await?;

    let digits = line.strip_prefix(prefix).and_then(|rest| rest.strip_suffix("\r\n"));
    digits.and_then(|digits| digits.parse().ok()).ok_or(ErrorKind::InvalidData.into())
}

pub fn status(text: &str) -> Vec<u8> {
    format!("+{text}\r\n").into()
}

pub fn error(text: &str) -> Vec<u8> {
    format!("-ERR {text}\r\n").into()
}

pub fn integer(number: i64) -> Vec<u8> {
    format!(":{number}\r\n").into()
}

pub fn value(value: Option<&[u8]>) -> Vec<u8> {
    match value {
        Some(value) => [format!("${}\r\n", value.len()).as_bytes(), value, b"\r\n"].concat(),
        None => "$-1\r\n".into(),
    }
}
