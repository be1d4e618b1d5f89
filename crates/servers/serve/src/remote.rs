//! A client of a server that waits for each answer, for the tools of operators.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use rustls::ClientConfig;

use crate::members::allowed;
use crate::resp::Reply;
use crate::security::encrypted;
use crate::store::VALUE_BYTES_MAX;
use crate::{Address, Reach};

/// The time in which a server must answer. Without a leader, it says so before.
const PATIENCE: Duration = Duration::from_secs(10);
const LINE_MAX: u64 = 64 << 10;

trait Stream: Read + Write {}

impl<S: Read + Write> Stream for S {}

/// A connection to a server.
pub(crate) struct Remote(BufReader<Box<dyn Stream>>);

impl Remote {
    /// Connects to the first address of the host that answers.
    ///
    /// # Errors
    /// When none does.
    pub(crate) fn connect(
        at: &Address,
        tls: Option<Arc<ClientConfig>>,
        reach: Reach,
    ) -> io::Result<Self> {
        let connect = |address: &SocketAddr| {
            allowed([address].into_iter(), reach).map_err(io::Error::other)?;
            TcpStream::connect_timeout(address, PATIENCE)
        };
        let found = at.resolve()?;
        let next = |tried: io::Result<_>, next| tried.or_else(|why| connect(next).or(Err(why)));
        let stream = found[1..].iter().fold(connect(&found[0]), next)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_nodelay(true)?;
        Ok(Self(BufReader::new(match tls {
            Some(tls) => Box::new(encrypted(stream, tls, at)?),
            None => Box::new(stream),
        })))
    }

    /// Sends a request. Returns the texts of the answer.
    ///
    /// # Errors
    /// When the answer is an error, or does not come.
    pub(crate) fn ask(&mut self, words: &[&str]) -> io::Result<Vec<Vec<u8>>> {
        let mut request = Vec::new();
        Reply::List(words.iter().copied().map(Reply::from).collect()).write(2, &mut request);
        self.0.get_mut().write_all(&request)?;
        self.0.get_mut().flush()?;
        answer(&mut self.0).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => io::Error::other("the server is not responding"),
            _ => error,
        })
    }
}

/// Reads an answer: a text, a number, a list of texts, or an error.
pub(crate) fn answer(from: &mut impl BufRead) -> io::Result<Vec<Vec<u8>>> {
    let first = line(from)?;
    match first.split_at_checked(1) {
        Some(("-", why)) => Err(io::Error::other(why.trim_start_matches("ERR ").to_owned())),
        Some(("+" | ":", text)) => Ok(vec![text.into()]),
        Some(("*", count)) => {
            let count: u32 = count.parse().map_err(|_| foreign())?;
            (0..count).map(|_| value(from)).collect()
        }
        _ => Err(foreign()),
    }
}

fn value(from: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let length = line(from)?.strip_prefix('$').and_then(|length| length.parse().ok());
    let length: usize = length.filter(|length| *length <= VALUE_BYTES_MAX).ok_or_else(foreign)?;
    let mut value = vec![0; length + 2];
    from.read_exact(&mut value)?;
    value.truncate(length);
    Ok(value)
}

fn line(from: &mut impl BufRead) -> io::Result<String> {
    let mut line = Vec::new();
    Read::take(from, LINE_MAX).read_until(b'\n', &mut line)?;
    Ok(String::from_utf8_lossy(line.strip_suffix(b"\r\n").ok_or_else(foreign)?).into_owned())
}

/// The error for an answer that no server gives.
pub(crate) fn foreign() -> io::Error {
    io::Error::other(
        "no response from 'splitbrain serve raft'. The server may have exited, or may accept \
         only encrypted connections",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_a_list_or_an_error() {
        let read = |text: &str| answer(&mut text.as_bytes()).map_err(|error| error.to_string());
        assert_eq!(read("*2\r\n$2\r\n\r\n\r\n$0\r\n\r\n"), Ok(vec!["\r\n".into(), Vec::new()]));
        assert_eq!(read("-ERR n3 is no member\r\n"), Err("n3 is no member".into()));
        assert_eq!(read("-CLUSTERDOWN why\r\n"), Err("CLUSTERDOWN why".into()));
        assert_eq!(read(":7\r\n"), Ok(vec!["7".into()]));
        for wrong in ["*1\r\n$5\r\na", "HTTP/1.1 400\r\n", "*1\r\n$99999999\r\n", ""] {
            assert!(read(wrong).is_err(), "{wrong:?}");
        }
    }
}
