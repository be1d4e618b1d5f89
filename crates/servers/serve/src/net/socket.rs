//! A connection that never blocks, with its buffers.

use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::time::Instant;

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use rustls::Connection;
use rustls::pki_types::CertificateDer;
use splitbrain_core::NodeId;

use crate::security;

/// If `input` is longer than this, nothing more is read until a part of it was handled. The longest
/// request fits.
const INPUT_MAX: usize = 16 << 20;
/// If `output` is longer than this, the connection is closed, because the other side does not read.
const OUTPUT_MAX: usize = 64 << 20;
/// The most bytes that are read before it is the turn of another connection. Also the most that a
/// client may send ahead, unless the server waits for the rest of a request.
const TURN: usize = 256 << 10;
/// A client that leaves more bytes of answers unread gets no new ones.
const UNREAD_MAX: usize = 1 << 20;
/// The most that such a client may send ahead. Many read only after they have sent all requests.
const AHEAD_MAX: usize = 64 << 20;

/// How much the other side may send before it is handled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Intake {
    /// The longest request.
    Usual,
    /// No more than necessary.
    Restrained,
    /// A whole message of any length.
    Trusted,
    /// Anything, because it is thrown away.
    Discarded,
}

/// A connection.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the two directions end independently")]
pub(crate) struct Socket {
    stream: TcpStream,
    /// The state of the encryption, if there is one.
    tls: Option<Box<Connection>>,
    input: Vec<u8>,
    intake: Intake,
    /// Whether the last read has stopped for lack of room.
    is_full: bool,
    /// Since when a client has taken no answer, although it cannot send any more.
    stalled: Option<Instant>,
    /// Since when the server waits for the rest of a request or for a login.
    unfinished: Option<Instant>,
    /// The number of bytes of `input` that were handled.
    handled: usize,
    output: Vec<u8>,
    /// The number of bytes of `output` that were written.
    written: usize,
    /// Whether the other side sends nothing any more.
    has_ended: bool,
    /// Whether the system has reported that the other side sends nothing any more. There may still
    /// be something to read.
    is_ending: bool,
    /// Whether the connection ends after the output.
    ends: bool,
}

impl Socket {
    pub(crate) fn new(stream: TcpStream) -> Self {
        _ = stream.set_nodelay(true); // without it, answers are late but right
        Self {
            stream,
            tls: None,
            input: Vec::new(),
            intake: Intake::Usual,
            is_full: false,
            stalled: None,
            unfinished: None,
            handled: 0,
            output: Vec::new(),
            written: 0,
            has_ended: false,
            is_ending: false,
            ends: false,
        }
    }

    /// Encrypts the connection. Nothing must have been sent yet.
    pub(crate) fn protect(&mut self, connection: Connection) {
        self.tls = Some(Box::new(connection));
    }

    /// The certificate that the other side has shown.
    pub(crate) fn certificate(&self) -> Option<&CertificateDer<'static>> {
        self.tls.as_ref()?.peer_certificates()?.first()
    }

    /// Whether the other side has shown the certificate of this server.
    pub(crate) fn is_of(&self, node: NodeId) -> bool {
        self.certificate().is_some_and(|certificate| security::is_of(certificate, node))
    }

    pub(crate) fn register(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        registry.register(&mut self.stream, token, Interest::READABLE | Interest::WRITABLE)
    }

    pub(crate) fn deregister(&mut self, registry: &Registry) {
        _ = registry.deregister(&mut self.stream); // it is closed in any case
    }

    /// Notes that the other side sends nothing any more.
    pub(crate) const fn note_end(&mut self) {
        self.is_ending = true;
    }

    /// Reads what has arrived. Returns whether there may be more.
    pub(crate) fn read(&mut self, scratch: &mut [u8]) -> io::Result<bool> {
        let mut turn = 0;
        while turn < TURN && !self.has_ended {
            self.is_full = !self.has_room();
            if self.is_full {
                self.stalled = self.stalled.or_else(|| self.is_backed_up().then(Instant::now));
                return Ok(false); // it is read again when there is room
            }
            match self.read_some(scratch) {
                Ok(0) => self.has_ended = true,
                Ok(length) => {
                    if self.intake != Intake::Discarded {
                        self.input.extend_from_slice(&scratch[..length]);
                    }
                    turn += length;
                    // Less than there is room for: the system has no more, and will report the next
                    // bytes.
                    if length < scratch.len() && self.tls.is_none() && !self.is_ending {
                        return Ok(false);
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(!self.has_ended)
    }

    fn has_room(&self) -> bool {
        self.input().len()
            < match self.intake {
                Intake::Restrained if self.is_backed_up() => AHEAD_MAX,
                Intake::Restrained if self.unfinished.is_none() => TURN,
                Intake::Restrained | Intake::Usual => INPUT_MAX,
                Intake::Trusted | Intake::Discarded => usize::MAX,
            }
    }

    /// Whether the last read has stopped for lack of room, and there is room now.
    pub(crate) fn may_resume(&self) -> bool {
        self.is_full && self.has_room()
    }

    /// Whether the other side has left so many answers unread that it gets no new ones.
    pub(crate) const fn is_backed_up(&self) -> bool {
        self.waiting() > UNREAD_MAX
    }

    /// Since when the other side can neither send nor takes any answer.
    pub(crate) const fn stalled(&self) -> Option<Instant> {
        self.stalled
    }

    /// Writes as much output as the system takes.
    pub(crate) fn write(&mut self) -> io::Result<()> {
        while self.has_output() {
            match self.write_some() {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(_) => self.stalled = None,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        let left = self.output.len() - self.written;
        if left == 0 || self.written > TURN.max(left) {
            discard(&mut self.output, self.written);
            self.written = 0;
        }
        if self.intake == Intake::Discarded && !self.has_output() {
            _ = self.stream.shutdown(Shutdown::Write); // an error: it has been done before
        }
        let is_too_much = left > OUTPUT_MAX && self.intake != Intake::Trusted;
        if is_too_much { Err(io::ErrorKind::TimedOut.into()) } else { Ok(()) }
    }

    fn read_some(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &mut self.tls else { return self.stream.read(to) };
        loop {
            match tls.reader().read(to) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                // Many programs close a connection without the last message of TLS. Requests that
                // have arrived completely do not need it.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(0),
                other => return other,
            }
            tls.read_tls(&mut self.stream)?;
            if let Err(error) = tls.process_new_packets() {
                _ = tls.write_tls(&mut self.stream); // the reason, for the other side
                return Err(io::Error::new(io::ErrorKind::InvalidData, error));
            }
        }
    }

    /// Whether there is something to write that can be written now.
    fn has_output(&self) -> bool {
        let has_more = self.written < self.output.len();
        self.tls
            .as_ref()
            .map_or(has_more, |tls| tls.wants_write() || has_more && !tls.is_handshaking())
    }

    /// Writes something. Returns the number of bytes.
    fn write_some(&mut self) -> io::Result<usize> {
        let rest = &self.output[self.written..];
        let Some(tls) = &mut self.tls else {
            let length = self.stream.write(rest)?;
            self.written += length;
            return Ok(length);
        };
        if !tls.wants_write() {
            self.written += tls.writer().write(rest)?;
        }
        tls.write_tls(&mut self.stream)
    }

    /// The bytes that were not handled yet.
    pub(crate) fn input(&self) -> &[u8] {
        &self.input[self.handled..]
    }

    /// Reads no more than necessary from now on.
    pub(crate) const fn restrain(&mut self) {
        self.intake = Intake::Restrained;
    }

    /// Sends and takes messages of any length from now on.
    pub(crate) const fn trust(&mut self) {
        self.intake = Intake::Trusted;
    }

    /// Waits for the rest of a request. Returns whether this is news.
    pub(crate) fn expect(&mut self) -> bool {
        let is_new = self.unfinished.is_none();
        self.unfinished.get_or_insert_with(Instant::now);
        is_new
    }

    /// Waits for nothing any more.
    pub(crate) const fn settle(&mut self) {
        self.unfinished = None;
    }

    /// Since when it waits for the rest of a request.
    pub(crate) const fn unfinished(&self) -> Option<Instant> {
        self.unfinished
    }

    /// The size of the buffers.
    pub(crate) const fn bytes(&self) -> usize {
        self.input.capacity() + self.output.capacity()
    }

    /// Marks the next `length` bytes as handled.
    pub(crate) fn consume(&mut self, length: usize) {
        self.settle();
        self.handled += length;
        if self.handled == self.input.len() || self.handled > TURN.max(self.input().len()) {
            discard(&mut self.input, self.handled);
            self.handled = 0;
        }
    }

    /// The bytes that were not handled yet, and the place for output.
    pub(crate) fn buffers(&mut self) -> (&[u8], &mut Vec<u8>) {
        (&self.input[self.handled..], &mut self.output)
    }

    /// The place for output.
    pub(crate) const fn output(&mut self) -> &mut Vec<u8> {
        &mut self.output
    }

    /// The number of bytes that wait to be written.
    pub(crate) const fn waiting(&self) -> usize {
        self.output.len() - self.written
    }

    /// Whether the other side sends nothing any more. It may still read.
    pub(crate) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Closes the connection as soon as the output is written.
    pub(crate) const fn end(&mut self) {
        self.ends = true;
    }

    /// Closes the connection when the other side has sent everything, too. A client that still
    /// sends would otherwise get a broken pipe, and not the last answer.
    pub(crate) fn end_after_input(&mut self) {
        self.consume(self.input().len());
        (self.intake, self.ends) = (Intake::Discarded, true);
        self.expect();
    }

    /// Whether the connection can be closed.
    pub(crate) fn is_over(&self) -> bool {
        let lingers = self.intake == Intake::Discarded && !self.has_ended;
        self.ends && !lingers && self.waiting() == 0 && !self.has_output()
    }
}

/// Removes the first bytes of a buffer. A large one gives its memory back when it is empty.
fn discard(buffer: &mut Vec<u8>, length: usize) {
    buffer.drain(..length);
    if buffer.is_empty() && buffer.capacity() > TURN {
        *buffer = Vec::new();
    }
}
