//! Parses commands and encodes replies in RESP 2, the Redis protocol.

use std::io::{self, BufRead, Read, Write};

/// The size limits for a single command, and for a whole transaction.
pub const MAX_ARGS: usize = 1_024;
pub const MAX_BYTES: usize = 1 << 20;
const MAX_LINE_BYTES: u64 = 64 << 10;

pub enum Reply {
    Status(&'static str),
    /// An error message, whose first word is an error code such as `ERR`.
    Error(String),
    Integer(i64),
    Value(Option<String>),
    Array(Vec<Self>),
    /// The reply to `EXEC` after a conflict.
    NullArray,
}

/// Reads the next command. After an `InvalidData` error, the stream is out of sync and can't be
/// used.
pub fn read_command(reader: &mut impl BufRead) -> io::Result<Vec<Vec<u8>>> {
    //|resp // TODO store-resp: read a line. `*N` is followed by N arguments, each prefixed with its
    //|resp // length. Read them with `reader.take(length).read_to_end`. Split any other line on
    //|resp // spaces.
    //|resp Err(io::ErrorKind::UnexpectedEof.into())
    //<resp
    let line = read_line(reader)?;
    let Some(count) = line.strip_prefix(b"*") else {
        // This is an inline command, such as one typed into `nc`.
        let args = line.split(u8::is_ascii_whitespace).filter(|arg| !arg.is_empty());
        return Ok(args.map(Vec::from).collect());
    };
    let (mut args, mut remaining) = (Vec::new(), MAX_BYTES);
    for _ in 0..number(count, MAX_ARGS, "arguments")? {
        let line = read_line(reader)?;
        let length = line.strip_prefix(b"$").ok_or_else(|| invalid("expected '$'"))?;
        let length = number(length, remaining, "bytes")?;
        remaining = remaining.saturating_sub(length);
        let mut arg = Vec::new();
        reader.take(length as u64).read_to_end(&mut arg)?;
        if !read_line(reader)?.is_empty() {
            return Err(invalid("an argument exceeds its declared length"));
        }
        args.push(arg);
    }
    Ok(args)
    //>
}

/// Reads a line and strips its line ending.
fn read_line(reader: &mut impl BufRead) -> io::Result<Vec<u8>> {
    //|resp // TODO store-resp: use `read_until`. A missing newline means that the connection was
    //|resp // closed.
    //|resp Ok(Vec::new())
    //<resp
    let mut line = Vec::new();
    //|backpressure reader.read_until(b'\n', &mut line)?;
    let length = reader.take(MAX_LINE_BYTES).read_until(b'\n', &mut line)?; //<backpressure
    match line.pop() {
        Some(b'\n') => {
            line.pop_if(|last| *last == b'\r');
            Ok(line)
        }
        //<backpressure
        _ if length as u64 == MAX_LINE_BYTES => Err(invalid("a line is longer than 64 KiB")),
        //>
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
    //>
}

fn number(digits: &[u8], max: usize, unit: &str) -> io::Result<usize> {
    let number: Option<usize> = String::from_utf8_lossy(digits).parse().ok();
    //|backpressure // TODO store-backpressure: reject numbers above `max`, and limit the line
    //|backpressure // length in `read_line`.
    let number = number.filter(|number| *number <= max); //<backpressure
    number.ok_or_else(|| invalid(&format!("expected a number of {unit} from 0 to {max}")))
}

fn invalid(message: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}

impl Reply {
    pub fn error(message: &str) -> Self {
        Self::Error(format!("ERR {message}"))
    }

    pub fn write(&self, writer: &mut impl Write) -> io::Result<()> {
        //|resp // TODO store-resp: encode each kind of reply as shown in the instructions.
        //|resp Ok(())
        //<resp
        match self {
            Self::Status(text) => write!(writer, "+{text}\r\n"),
            // An error can quote the client's input, in which a newline would start another reply.
            Self::Error(text) => write!(writer, "-{}\r\n", text.replace(char::is_control, " ")),
            Self::Integer(number) => write!(writer, ":{number}\r\n"),
            Self::Value(Some(text)) => write!(writer, "${}\r\n{text}\r\n", text.len()),
            Self::Value(None) => write!(writer, "$-1\r\n"),
            Self::Array(items) => {
                write!(writer, "*{}\r\n", items.len())?;
                items.iter().try_for_each(|item| item.write(writer))
            }
            Self::NullArray => write!(writer, "*-1\r\n"),
        }
        //>
    }
}
