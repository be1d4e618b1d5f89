//! A connection that speaks RESP, the protocol of Redis.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// No correct response is longer.
const RESPONSE_MAX: u64 = 1_000_000;

pub(crate) struct Connection(BufReader<TcpStream>);

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Response {
    Status(String),
    Error(String),
    Integer(i64),
    Value(Vec<u8>),
    Null,
}

impl Connection {
    /// The timeout also applies to each later read and write.
    pub(crate) fn open(server: SocketAddr, timeout: Duration) -> io::Result<Self> {
        let stream = TcpStream::connect_timeout(&server, timeout)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_write_timeout(Some(timeout))?;

        Ok(Self(BufReader::with_capacity(1 << 16, stream)))
    }

    pub(crate) fn call(&mut self, words: &[&[u8]]) -> io::Result<Response> {
        self.send(&encode(words))?;
        self.receive()
    }

    pub(crate) fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.get_mut().write_all(bytes)
    }

    pub(crate) fn receive(&mut self) -> io::Result<Response> {
        decode(&mut self.0)
    }
}

impl Response {
    /// Whether it promises that the command will never be executed.
    pub(crate) fn is_try_again(&self) -> bool {
        matches!(self, Self::Error(text) if text.starts_with("TRYAGAIN"))
    }

    pub(crate) fn ok() -> Self {
        Self::Status("OK".into())
    }
}

pub(crate) fn encode(words: &[&[u8]]) -> Vec<u8> {
    let mut bytes = format!("*{}\r\n", words.len()).into_bytes();

    for word in words {
        bytes.extend_from_slice(format!("${}\r\n", word.len()).as_bytes());
        bytes.extend_from_slice(word);
        bytes.extend_from_slice(b"\r\n");
    }

    bytes
}

pub(crate) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::WouldBlock)
}

/// Waits while a server responds with `TRYAGAIN`. Even a lone server may first hold an election.
pub(crate) fn wait_until_ready(server: SocketAddr) {
    const WAIT_MAX: Duration = Duration::from_secs(5);
    const INTERVAL: Duration = Duration::from_millis(100);

    // The caller's own commands give a better report of any other problem.
    let Ok(mut connection) = Connection::open(server, WAIT_MAX) else { return };
    let start = Instant::now();

    while connection.call(&[b"GET", b"ready"]).is_ok_and(|response| response.is_try_again())
        && start.elapsed() < WAIT_MAX
    {
        sleep(INTERVAL);
    }
}

fn decode(input: &mut impl BufRead) -> io::Result<Response> {
    let mut line = Vec::new();
    input.by_ref().take(RESPONSE_MAX).read_until(b'\n', &mut line)?;
    if line.is_empty() {
        return Err(ErrorKind::UnexpectedEof.into());
    }

    let invalid = |problem: &str| {
        let start = line[..line.len().min(40)].escape_ascii();
        io::Error::new(ErrorKind::InvalidData, format!("\"{start}\", {problem}"))
    };
    let Some([kind, rest @ ..]) = line.strip_suffix(b"\r\n") else {
        return Err(invalid("which is not a line that ends with \\r\\n"));
    };
    let text = String::from_utf8_lossy(rest).into_owned();

    match (kind, text.parse::<i64>()) {
        (b'+', _) => Ok(Response::Status(text)),
        (b'-', _) => Ok(Response::Error(text)),
        (b':', Ok(number)) => Ok(Response::Integer(number)),
        (b'$', Ok(-1)) => Ok(Response::Null),
        (b'$', Ok(length)) if (0..RESPONSE_MAX.cast_signed()).contains(&length) => {
            let mut value = vec![0; usize::try_from(length).unwrap_or(0) + 2];
            input.read_exact(&mut value)?;

            match value.strip_suffix(b"\r\n") {
                Some(value) => Ok(Response::Value(value.to_vec())),
                None => Err(invalid("but no \\r\\n after that many bytes")),
            }
        }
        _ => Err(invalid("which is not a RESP response")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_may_contain_line_endings() {
        let response = decode(&mut &b"$4\r\na\r\nb\r\n"[..]).unwrap();
        assert_eq!(response, Response::Value(b"a\r\nb".into()));
    }

    #[test]
    fn malformed_responses_are_errors() {
        for bytes in ["", "+OK\n", "OK\r\n", "\r\n", "$2\r\nabc\r\n", "$9999999999\r\n", ":x\r\n"] {
            assert!(decode(&mut bytes.as_bytes()).is_err(), "{bytes:?}");
        }
    }
}
