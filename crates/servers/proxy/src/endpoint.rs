//! One side of a proxied TCP connection, which converts between socket I/O and segments.
//!
//! Flow control is end to end: an endpoint stops reading when the opposite endpoint has a window's
//! worth of bytes left to write, so a slow receiver blocks the sender as on a real network. Each
//! direction closes separately.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr};
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};

/// The maximum number of bytes in flight in one direction.
const WINDOW: usize = 256 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);

/// A message from one endpoint of a connection to the other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Segment<'a> {
    /// Bytes that the program sent.
    Data(&'a [u8]),
    /// This many bytes were written, so as many more may be read.
    Window(usize),
    /// The program has finished sending.
    Fin,
    /// The connection is broken.
    Reset,
}

/// The proxy's non-blocking socket to one program.
#[derive(Debug)]
pub struct Endpoint {
    stream: TcpStream,
    /// How many more bytes may be read.
    credit: usize,
    /// Bytes written since the last window update.
    written: usize,
    output: VecDeque<u8>,
    output_state: OutputState,
    at_eof: bool,
    is_broken: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum OutputState {
    Open,
    Draining,
    Closed,
}

impl Endpoint {
    pub(crate) fn new(stream: TcpStream) -> Self {
        _ = stream.set_nodelay(true); // A failure only adds latency.
        Self {
            stream,
            credit: 0,
            written: 0,
            output: VecDeque::new(),
            output_state: OutputState::Open,
            at_eof: false,
            is_broken: false,
        }
    }

    /// Starts connecting without waiting. A refusal may show up later, as a broken connection.
    pub fn connect(address: SocketAddr) -> io::Result<Self> {
        TcpStream::connect(address).map(Self::new)
    }

    /// Connects to a port on the IPv4 or IPv6 loopback address, and waits for the handshake.
    pub fn connect_and_wait(port: u16) -> io::Result<Self> {
        let connect = |to: SocketAddr| std::net::TcpStream::connect_timeout(&to, CONNECT_TIMEOUT);
        let stream = connect((Ipv4Addr::LOCALHOST, port).into())
            .or_else(|_| connect((Ipv6Addr::LOCALHOST, port).into()))?;
        stream.set_nonblocking(true)?;
        Ok(Self::new(TcpStream::from_std(stream)))
    }

    /// Opens the window. Call this once the opposite endpoint exists.
    pub const fn start_reading(&mut self) {
        self.credit = WINDOW;
    }

    /// Makes this socket wake up an event loop.
    pub fn register(&mut self, registry: &Registry) -> io::Result<()> {
        registry.register(&mut self.stream, Token(0), Interest::READABLE | Interest::WRITABLE)
    }

    /// Whether it is waiting for the socket to become readable.
    pub const fn wants_read(&self) -> bool {
        self.credit > 0 && !self.at_eof && !self.is_broken
    }

    /// Whether it is waiting for the socket to become writable.
    pub fn wants_write(&self) -> bool {
        !self.output.is_empty()
    }

    /// Whether it is broken or both directions have ended, so that it should be dropped.
    pub fn is_finished(&self) -> bool {
        self.is_broken
            || self.at_eof && self.output_state != OutputState::Open && self.output.is_empty()
    }

    /// Queues a segment from the opposite endpoint. A reset is sent when this endpoint is dropped.
    pub fn deliver(&mut self, segment: Segment<'_>) {
        match segment {
            Segment::Data(bytes) => self.output.extend(bytes),
            Segment::Window(bytes) => self.credit += bytes,
            Segment::Fin => self.output_state = OutputState::Draining,
            Segment::Reset => {
                self.flush();
                _ = socket2::SockRef::from(&self.stream).set_linger(Some(Duration::ZERO));
                self.is_broken = true;
            }
        }
    }

    /// Reads and writes as much as possible, and emits the segments for the opposite endpoint.
    pub fn pump(&mut self, buffer: &mut [u8], emit: &mut dyn FnMut(Segment<'_>)) {
        while let Some(segment) = self.read(buffer) {
            emit(segment);
        }
        let update = self.flush();
        if let Some(segment) = self.is_broken.then_some(Segment::Reset).or(update) {
            emit(segment);
        }
    }

    /// Forwards what has arrived straight to the opposite endpoint, and returns the byte count.
    /// If this endpoint breaks, both are finished.
    pub fn relay_to(&mut self, opposite: &mut Self, buffer: &mut [u8]) -> usize {
        let mut total = 0;
        loop {
            opposite.flush().into_iter().for_each(|update| self.deliver(update));
            let limit = self.credit.min(buffer.len());
            let Some(segment) = self.read(buffer) else { break };
            opposite.deliver(segment);
            let length = if let Segment::Data(bytes) = segment { bytes.len() } else { 0 };
            total += length;
            // A short read has drained the socket. A fast sender must not starve the others.
            if length < limit || total >= 4 * WINDOW {
                opposite.flush().into_iter().for_each(|update| self.deliver(update));
                break;
            }
        }
        opposite.is_broken |= self.is_broken;
        total
    }

    fn read<'a>(&mut self, buffer: &'a mut [u8]) -> Option<Segment<'a>> {
        if !self.wants_read() {
            return None;
        }
        let limit = self.credit.min(buffer.len());
        let result = self.stream.read(&mut buffer[..limit]);
        let length = result.inspect_err(|error| self.is_broken = !is_transient(error)).ok()?;
        self.credit -= length;
        self.at_eof = length == 0;
        Some(if self.at_eof { Segment::Fin } else { Segment::Data(&buffer[..length]) })
    }

    /// Writes queued output, and returns a window update if one is due.
    fn flush(&mut self) -> Option<Segment<'static>> {
        while self.wants_write() && !self.is_broken {
            match self.stream.write(self.output.as_slices().0) {
                Ok(length) => {
                    self.output.drain(..length);
                    self.written += length;
                }
                // macOS reports "not connected" until the handshake completes.
                Err(why) if is_transient(&why) || why.kind() == ErrorKind::NotConnected => break,
                Err(_) => self.is_broken = true,
            }
        }
        // A shutdown during the handshake would abort the connection.
        if self.output_state == OutputState::Draining
            && self.output.is_empty()
            && self.stream.peer_addr().is_ok()
            && self.stream.shutdown(Shutdown::Write).is_ok()
        {
            self.output_state = OutputState::Closed;
        }
        (self.written >= WINDOW / 2).then(|| Segment::Window(std::mem::take(&mut self.written)))
    }
}

impl AsFd for Endpoint {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.stream.as_fd()
    }
}

fn is_transient(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}

#[cfg(test)]
mod tests {
    use std::{net, thread};

    use super::*;

    /// An endpoint and the program's end of its connection.
    fn pair() -> (Endpoint, net::TcpStream) {
        let listener = net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut endpoint = Endpoint::connect(listener.local_addr().unwrap()).unwrap();
        endpoint.start_reading();
        (endpoint, listener.accept().unwrap().0)
    }

    #[test]
    fn a_large_transfer_pauses_at_the_window_and_arrives_intact() {
        let ((mut from, mut sender), (mut to, mut receiver)) = (pair(), pair());
        let sent = &Vec::from_iter(0..251_u8).repeat(20_000);
        let mut buffer = [0; 5_000];
        thread::scope(|scope| {
            scope.spawn(move || sender.write_all(sent).unwrap());
            while from.wants_read() {
                from.pump(&mut buffer, &mut |segment| to.deliver(segment));
            }
            assert_eq!(to.output.len(), WINDOW);
            let reader = scope.spawn(move || {
                let mut received = Vec::new();
                receiver.read_to_end(&mut received).unwrap();
                assert!(received == *sent);
            });
            while !reader.is_finished() {
                from.relay_to(&mut to, &mut buffer);
                thread::yield_now();
            }
        });
    }

    #[test]
    fn a_reset_reaches_the_other_program() {
        let ((mut from, sender), (mut to, mut receiver)) = (pair(), pair());
        socket2::SockRef::from(&sender).set_linger(Some(Duration::ZERO)).unwrap();
        drop(sender);
        while from.wants_read() {
            from.pump(&mut [0; 8], &mut |segment| to.deliver(segment));
        }
        assert!(from.is_finished() && to.is_finished());
        drop(to);
        assert_eq!(receiver.read(&mut [0]).unwrap_err().kind(), ErrorKind::ConnectionReset);
    }
}
