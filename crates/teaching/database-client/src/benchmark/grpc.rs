//! Just enough HTTP/2 and Protocol Buffers to call etcd's `Put` and `Range`, one call at a time.
//!
//! A failed call has a status but no message, so the compressed headers are never decoded. Requests
//! are far smaller than a flow-control window, so the server's windows are not tracked either.

use std::io::{self, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;

const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

/// More bytes than one connection receives in a benchmark.
const WINDOW: u32 = 1 << 30;
/// A message follows a flag for compression, and its length.
const MESSAGE_PREFIX: usize = 5;

pub(super) struct Connection {
    socket: BufReader<TcpStream>,
    next_stream: u32,
    /// The frames that go out with the next request.
    pending: Vec<u8>,
}

impl Connection {
    pub(super) fn open(server: SocketAddr, timeout: Duration) -> io::Result<Self> {
        let socket = TcpStream::connect_timeout(&server, timeout)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(timeout))?;
        socket.set_write_timeout(Some(timeout))?;

        let socket = BufReader::new(socket);
        let mut connection = Self { socket, next_stream: 1, pending: PREFACE.into() };
        connection.queue(SETTINGS, 0, 0, &[]);
        connection.queue(WINDOW_UPDATE, 0, 0, &WINDOW.to_be_bytes());
        Ok(connection)
    }

    pub(super) fn put(&mut self, key: &[u8], value: &[u8]) -> io::Result<()> {
        self.call("/etcdserverpb.KV/Put", &[encode(1, key), encode(2, value)].concat()).map(drop)
    }

    /// A linearizable read, which is etcd's default. A missing key has no bytes.
    pub(super) fn get(&mut self, key: &[u8]) -> io::Result<Vec<u8>> {
        let response = self.call("/etcdserverpb.KV/Range", &encode(1, key))?;
        let value = field(&response, 2).and_then(|pair| field(pair, 5));
        Ok(value.unwrap_or_default().into())
    }

    fn call(&mut self, path: &str, request: &[u8]) -> io::Result<Vec<u8>> {
        let stream = self.next_stream;
        self.next_stream += 2;

        let message = [&[0], &length_of(request)[..], request].concat();
        self.queue(HEADERS, END_HEADERS, stream, &headers(path));
        self.queue(DATA, END_STREAM, stream, &message);
        self.socket.get_mut().write_all(&std::mem::take(&mut self.pending))?;

        let response = self.receive(stream)?;
        let message = response.get(MESSAGE_PREFIX..).ok_or(io::ErrorKind::InvalidData)?;
        Ok(message.into())
    }

    /// Reads frames until the stream ends, and returns its data.
    fn receive(&mut self, stream: u32) -> io::Result<Vec<u8>> {
        let mut data = Vec::new();

        loop {
            let mut header = [0; 9];
            self.socket.read_exact(&mut header)?;
            let [high, middle, low, kind, flags, id @ ..] = header;
            let is_ours = u32::from_be_bytes(id) == stream;

            let mut payload = vec![0; u32::from_be_bytes([0, high, middle, low]) as usize];
            self.socket.read_exact(&mut payload)?;

            match kind {
                DATA if is_ours => data.extend(payload),
                HEADERS if is_ours && flags & END_STREAM != 0 => return Ok(data),
                SETTINGS if flags & ACK == 0 => self.queue(SETTINGS, ACK, 0, &[]),
                PING if flags & ACK == 0 => self.queue(PING, ACK, 0, &payload),
                RST_STREAM if is_ours => return Err(io::ErrorKind::ConnectionReset.into()),
                GOAWAY => return Err(io::ErrorKind::ConnectionAborted.into()),
                _ => {}
            }
        }
    }

    fn queue(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        self.pending.extend(&length_of(payload)[1..]);
        self.pending.extend([kind, flags]);
        self.pending.extend(stream.to_be_bytes());
        self.pending.extend(payload);
    }
}

fn length_of(bytes: &[u8]) -> [u8; 4] {
    u32::try_from(bytes.len()).expect("requests are small").to_be_bytes()
}

/// HPACK, using only its static table.
fn headers(path: &str) -> Vec<u8> {
    const POST_OVER_HTTP: &[u8] = b"\x83\x86";
    const PATH: &[u8] = b"\x04";
    const OTHERS: &[u8] = b"\x01\x09localhost\x0f\x10\x10application/grpc\x00\x02te\x08trailers";

    [POST_OVER_HTTP, PATH, &length_of(path.as_bytes())[3..], path.as_bytes(), OTHERS].concat()
}

/// A field with fewer than 128 bytes, whose length therefore takes one byte.
fn encode(number: u8, bytes: &[u8]) -> Vec<u8> {
    assert!(bytes.len() < 128);
    [&[(number << 3) | 2], &length_of(bytes)[3..], bytes].concat()
}

/// The first field with this number, in a message that has only integers and byte strings.
fn field(mut message: &[u8], number: u64) -> Option<&[u8]> {
    loop {
        let (tag, integer) = (varint(&mut message)?, varint(&mut message)?);
        if tag & 7 == 0 {
            continue;
        }

        let (bytes, rest) = message.split_at_checked(usize::try_from(integer).ok()?)?;
        if tag >> 3 == number {
            return Some(bytes);
        }
        message = rest;
    }
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().position(|byte| byte & 0x80 == 0)?;
    let digits = bytes.split_off(..=last)?;

    Some(digits.iter().rev().fold(0, |number, byte| (number << 7) | u64::from(byte & 0x7f)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_found_after_integers_and_long_strings() {
        let long = [&[0x0a, 0x82, 0x01][..], &[0x2a; 130]].concat();
        let message = [&long[..], &[0x10, 0xac, 0x02], &encode(5, b"value")].concat();

        assert_eq!(field(&message, 5), Some(&b"value"[..]));
        assert_eq!(field(&message, 6), None);
        assert_eq!(field(&message[..message.len() - 1], 5), None);
    }
}
