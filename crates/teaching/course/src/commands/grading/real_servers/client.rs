//! A client that knows the bytes of each answer in advance, so it parses nothing.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;

use anyhow::{Result, bail};
use splitbrain_core::{NodeId, ms};

use super::failure::{ANSWER, Failure, SILENT, Undecided};
use super::site::{PATIENCE, Site};

pub(super) const OK: &str = "+OK\r\n";
/// The most bytes that are read ahead.
const UNREAD_MAX: usize = 1 << 20;

pub(super) struct Client<'a> {
    site: &'a Site<'a>,
    node: NodeId,
    stream: TcpStream,
    unread: Vec<u8>,
    is_closed: bool,
}

/// A command as an array of its words, which single spaces separate.
pub(super) fn encoded(command: &str) -> Vec<u8> {
    let words: Vec<String> = command.split(' ').map(bulk).collect();
    format!("*{}\r\n{}", words.len(), words.concat()).into()
}

pub(super) fn bulk(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

impl<'a> Client<'a> {
    pub(super) fn new(site: &'a Site<'a>, node: NodeId, stream: TcpStream) -> Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(ms(50)))?;
        stream.set_write_timeout(Some(ms(50)))?;
        Ok(Self { site, node, stream, unread: Vec::new(), is_closed: false })
    }

    /// Sends a command that may be repeated, until its answer is no error.
    pub(super) fn insist(&mut self, command: &str, expected: &str) -> Result<()> {
        let (site, sent, mut last) = (self.site, encoded(command), Vec::new());
        let attempt = || {
            self.send(&sent)?;
            if !self.read_until(|bytes| !bytes.is_empty())? {
                bail!(self.failure(&sent, expected));
            }
            last.clone_from(&self.unread);
            let is_error = self.unread.starts_with(b"-");
            self.expect(&sent, if is_error { "-" } else { expected })?;
            Ok((!is_error).then_some(()))
        };
        if site.within(PATIENCE, attempt)?.is_some() {
            return Ok(());
        }
        let sentence = format!("{} returned only errors for {} s", self.node, PATIENCE.as_secs());
        self.unread = last;
        bail!(Failure { sentence, ..self.failure(&sent, expected) })
    }

    /// Sends a command that can't safely be repeated, and checks its response.
    pub(super) fn call(&mut self, command: &str, expected: &str) -> Result<()> {
        self.send(&encoded(command))?;
        self.peek()?;
        self.expect(command.as_bytes(), expected)
    }

    /// Waits for the first line of a response, without consuming it. A temporary error makes the
    /// test inconclusive, because a busy machine can cause one.
    pub(super) fn peek(&mut self) -> Result<&[u8]> {
        self.read_until(|bytes| bytes.contains(&b'\n'))?;
        if self.unread.starts_with(b"-TRYAGAIN") || self.unread.starts_with(b"-UNKNOWN") {
            bail!(Undecided(format!("{} responded with {}", self.node, escaped(&self.unread))));
        }
        Ok(&self.unread)
    }

    pub(super) fn ask(&mut self, sent: &[u8], expected: &str) -> Result<()> {
        self.send(sent)?;
        self.expect(sent, expected)
    }

    /// Sends these bytes. If the server does not take them, its answer will be missing.
    pub(super) fn send(&mut self, mut bytes: &[u8]) -> Result<()> {
        let site = self.site;
        let attempt = || {
            bytes = &bytes[self.offer(bytes).unwrap_or(bytes.len())..];
            Ok(bytes.is_empty().then_some(()))
        };
        site.within(PATIENCE, attempt).map(drop)
    }

    /// Returns how many of these bytes the server takes now; `None` if it has hung up.
    pub(super) fn offer(&mut self, bytes: &[u8]) -> Option<usize> {
        self.stream.write(bytes).map_or_else(|why| is_timeout(&why).then_some(0), Some)
    }

    /// Reads the answer to `sent`. Of an error, `expected` is only the beginning.
    pub(super) fn expect(&mut self, sent: &[u8], expected: &str) -> Result<()> {
        let (wanted, is_error) = (expected.as_bytes(), expected.starts_with('-'));
        let end = |bytes: &[u8]| match bytes.starts_with(wanted) {
            true if is_error => bytes.windows(2).position(|it| it == b"\r\n").map(|at| at + 2),
            is_there => is_there.then_some(wanted.len()),
        };
        self.read_until(|bytes| differ(bytes, wanted) || end(bytes).is_some())?;
        let Some(end) = end(&self.unread) else { bail!(self.failure(sent, expected)) };
        self.unread.drain(..end);
        Ok(())
    }

    fn failure(&self, sent: &[u8], expected: &str) -> Failure {
        let (wanted, is_error) = (expected.as_bytes(), expected.starts_with('-'));
        let (id, what) = match differ(&self.unread, wanted) {
            true => (ANSWER, "sent an incorrect response".into()),
            false if self.is_closed => (ANSWER, "closed the connection".into()),
            false => (SILENT, format!("sent no complete response in {} s", PATIENCE.as_secs())),
        };
        let mut failure = Failure::new(id, format!("{} {what}", self.node));
        failure.details = vec![
            format!("sent      {}", escaped(sent)),
            format!("expected  {}{}", escaped(wanted), if is_error { " ...\\r\\n" } else { "" }),
            format!("received  {}", escaped(&self.unread)),
        ];
        failure
    }

    /// Reads the error for `sent`. Returns whether it promises that nothing was executed.
    pub(super) fn has_definite_error(&mut self, sent: &[u8]) -> Result<bool> {
        if !self.read_until(|bytes| bytes.len() > 1)? {
            bail!(self.failure(sent, "-UNKNOWN"));
        }
        let is_definite = self.unread.starts_with(b"-T");
        self.expect(sent, if is_definite { "-TRYAGAIN" } else { "-UNKNOWN" })?;
        Ok(is_definite)
    }

    /// Sends bytes that must get an error, or end the connection.
    pub(super) fn is_refused(&mut self, sent: &[u8]) -> Result<()> {
        self.send(sent)?;
        if self.read_until(|bytes| !bytes.is_empty())? {
            let has_hung_up = self.is_closed && self.unread.is_empty();
            return if has_hung_up { Ok(()) } else { self.expect(sent, "-ERR") };
        }
        let sentence = format!("{} neither sent an error nor closed the connection", self.node);
        let details = vec![format!("sent      {}", escaped(sent))];
        bail!(Failure { details, ..Failure::new(SILENT, sentence) })
    }

    /// Returns false if the time is over, and more bytes may still come.
    fn read_until(&mut self, is_enough: impl Fn(&[u8]) -> bool) -> Result<bool> {
        let (site, mut piece) = (self.site, [0; 16 << 10]);
        let attempt = || {
            while !self.is_closed && !is_enough(&self.unread) && self.unread.len() < UNREAD_MAX {
                match self.stream.read(&mut piece) {
                    Err(why) if is_timeout(&why) => return Ok(None),
                    Ok(0) | Err(_) => self.is_closed = true,
                    Ok(length) => self.unread.extend_from_slice(&piece[..length]),
                }
            }
            Ok(Some(()))
        };
        Ok(site.within(PATIENCE, attempt)?.is_some())
    }
}

fn differ(one: &[u8], other: &[u8]) -> bool {
    !one.starts_with(other) && !other.starts_with(one)
}

fn is_timeout(why: &io::Error) -> bool {
    matches!(why.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

fn escaped(bytes: &[u8]) -> String {
    let first = &bytes[..bytes.len().min(100)];
    if first.is_empty() { "nothing".into() } else { first.escape_ascii().to_string() }
}
