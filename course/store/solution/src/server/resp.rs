//! RESP 2, the protocol of Redis: bytes to words, and replies to bytes.

use std::io::{self, BufRead, Read, Write};

/// The limits of a command, and of all commands of a transaction together.
pub const WORDS_MAX: usize = 1_024;
pub const BYTES_MAX: usize = 1 << 20;
const LINE_MAX: u64 = 64 << 10;

pub enum Reply {
    Status(&'static str),
    /// Its first word is its kind, such as `ERR`.
    Error(String),
    Number(i64),
    Value(Option<String>),
    List(Vec<Self>),
    /// The reply to `EXEC` after a conflict.
    NoList,
}

/// Waits for the next command. After the error `InvalidData`, nobody knows where another begins.
pub fn read_command(from: &mut impl BufRead) -> io::Result<Vec<Vec<u8>>> {
    //|resp // TODO store-resp: read a line. With `*`, so many words follow, each behind its length.
    //|resp // Else the line has the words. `from.take(length).read_to_end` reads a word.
    //|resp Err(io::ErrorKind::UnexpectedEof.into())
    //<resp
    let line = read_line(from)?;
    let Some(count) = line.strip_prefix(b"*") else {
        // An inline command, as people type it into `nc`.
        let words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
        return Ok(words.map(Vec::from).collect());
    };
    let (mut words, mut room) = (Vec::new(), BYTES_MAX);
    for _ in 0..number(count, WORDS_MAX, "words")? {
        let line = read_line(from)?;
        let length = line.strip_prefix(b"$").ok_or_else(|| invalid("a word begins with $"))?;
        let length = number(length, room, "bytes")?;
        room = room.saturating_sub(length);
        let mut word = Vec::new();
        from.take(length as u64).read_to_end(&mut word)?;
        if !read_line(from)?.is_empty() {
            return Err(invalid("a word is longer than announced"));
        }
        words.push(word);
    }
    Ok(words)
    //>
}

/// The next line, without its line break.
fn read_line(from: &mut impl BufRead) -> io::Result<Vec<u8>> {
    //|resp // TODO store-resp: use `read_until`. Without a line break, the connection has ended.
    //|resp Ok(Vec::new())
    //<resp
    let mut line = Vec::new();
    //|backpressure from.read_until(b'\n', &mut line)?;
    let length = from.take(LINE_MAX).read_until(b'\n', &mut line)?; //<backpressure
    match line.pop() {
        Some(b'\n') => {
            line.pop_if(|last| *last == b'\r');
            Ok(line)
        }
        //<backpressure
        _ if length as u64 == LINE_MAX => Err(invalid("a line is longer than 64 KiB")),
        //>
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
    //>
}

fn number(digits: &[u8], most: usize, unit: &str) -> io::Result<usize> {
    let number: Option<usize> = String::from_utf8_lossy(digits).parse().ok();
    //|backpressure // TODO store-backpressure: believe no number above `most`, and limit each line.
    let number = number.filter(|number| *number <= most); //<backpressure
    number.ok_or_else(|| invalid(&format!("expected a number of {unit} from 0 to {most}")))
}

fn invalid(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

impl Reply {
    pub fn error(why: &str) -> Self {
        Self::Error(format!("ERR {why}"))
    }

    pub fn write(&self, to: &mut impl Write) -> io::Result<()> {
        //|resp // TODO store-resp: the text of the stage has the form of each reply.
        //|resp Ok(())
        //<resp
        match self {
            Self::Status(text) => write!(to, "+{text}\r\n"),
            // An error may quote the client. A line break in it would begin another reply.
            Self::Error(text) => write!(to, "-{}\r\n", text.replace(char::is_control, " ")),
            Self::Number(number) => write!(to, ":{number}\r\n"),
            Self::Value(Some(text)) => write!(to, "${}\r\n{text}\r\n", text.len()),
            Self::Value(None) => write!(to, "$-1\r\n"),
            Self::List(items) => {
                write!(to, "*{}\r\n", items.len())?;
                items.iter().try_for_each(|item| item.write(to))
            }
            Self::NoList => write!(to, "*-1\r\n"),
        }
        //>
    }
}
