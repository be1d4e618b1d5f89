//! Decodes the bytes of a connection into calls. Nothing here performs I/O.
//!
//! RULES       1. The server's preset or `protocol` key selects the decoder. Otherwise the first
//!                bytes do, whichever side sends them.
//!             2. After bytes that don't fit the protocol, the connection is opaque: its calls are
//!                known only by their size.
//! READ NEXT   protocol/decoder.rs → effect.rs → signature.rs → http.rs → sql.rs → postgres.rs →
//!             redis.rs → mysql.rs → amqp.rs → http2.rs → smtp.rs

mod amqp;
mod decoder;
mod effect;
mod http;
mod http2;
mod mysql;
mod postgres;
mod redis;
mod signature;
mod smtp;
mod sql;
#[cfg(test)]
mod tests;

use splitbrain_term::text::plural;

pub use decoder::{
    BODY_MAX, CallClass, Flow, Outcome, Protocol, ProtocolEvent, Request, Response, StreamId,
    TransactionStep,
};
use decoder::{DecodeError, Decoder};
pub use effect::DataEffect;
pub use postgres::display_text as display_postgres_text;
pub use signature::{Resource, Signature};
pub use smtp::PROTOCOL as SMTP;
pub(crate) use sql::outline as sql_outline;

use crate::ids::Side;
use crate::text::secrets::Secrets;

/// Every protocol, in the order in which detection tries them.
pub(crate) const PROTOCOLS: &[Protocol] = &[
    amqp::PROTOCOL,
    http2::PROTOCOL,
    http::PROTOCOL,
    mysql::PROTOCOL,
    postgres::PROTOCOL,
    redis::PROTOCOL,
    SMTP,
];

/// The size of the largest message that is decoded.
const BUFFER_MAX: usize = 4 << 20;

impl Protocol {
    pub fn named(name: &str) -> Option<&'static Self> {
        let name = if name.eq_ignore_ascii_case("grpc") { http2::PROTOCOL.name } else { name };
        PROTOCOLS.iter().find(|it| it.name.eq_ignore_ascii_case(name))
    }
}

/// Buffers both directions of one connection and feeds them to its decoder.
#[derive(Default)]
pub struct ConnectionDecoder {
    protocol: Option<&'static Protocol>,
    decoder: Option<Box<dyn Decoder>>,
    is_opaque: bool,
    /// Whether it has become a stream, such as a WebSocket, whose messages need no response.
    is_upgraded: bool,
    /// The incomplete message from each side.
    buffers: [Vec<u8>; 2],
    /// The number of requests without a response.
    pending: usize,
    /// The number of bytes from each side.
    totals: [u64; 2],
    /// For each event of the last `feed`, the offset of the byte that completed it.
    pub last_bytes: Vec<u64>,
}

impl ConnectionDecoder {
    pub fn new(protocol: Option<&'static Protocol>) -> Self {
        Self { protocol, ..Self::default() }
    }

    pub const fn protocol(&self) -> Option<&'static Protocol> {
        self.protocol
    }

    /// Takes bytes from one side, and returns the events that they complete.
    pub fn feed(&mut self, from: Side, bytes: &[u8]) -> Vec<ProtocolEvent> {
        if self.decoder.is_none() && !self.is_opaque {
            self.select(from, bytes);
        }
        let mut events = Vec::new();
        let first_byte = self.totals[from];
        self.totals[from] += bytes.len() as u64;
        self.last_bytes.clear();
        let decoded = self.decode(from, bytes, &mut events);
        for event in &events {
            match event {
                ProtocolEvent::Request(it) if it.flow == Flow::RoundTrip => self.pending += 1,
                ProtocolEvent::Response(_) | ProtocolEvent::Cancelled(_) => {
                    self.pending = self.pending.saturating_sub(1);
                }
                _ => {}
            }
        }
        if decoded.is_err() {
            let is_upgraded = self.decoder.as_ref().map_or(self.is_upgraded, |it| it.is_upgraded());
            let Self { pending, totals, last_bytes, .. } = std::mem::take(self);
            *self = Self {
                is_opaque: true,
                is_upgraded,
                pending,
                totals,
                last_bytes,
                ..Self::default()
            };
            events.extend(self.opaque(from, bytes.len()));
            self.last_bytes.resize(events.len(), first_byte);
        }
        events
    }

    /// Whether a response has started but not finished.
    pub fn is_mid_response(&self) -> bool {
        self.decoder.as_ref().is_some_and(|it| it.is_mid_response())
    }

    /// Chooses the decoder. A server that is declared as `http` may also speak HTTP/2.
    fn select(&mut self, from: Side, bytes: &[u8]) {
        let detected = PROTOCOLS.iter().find(|it| (it.detect)(from, bytes));
        let names = self.protocol.zip(detected).map(|it| (it.0.name, it.1.name));
        if self.protocol.is_none() || names == Some((http::PROTOCOL.name, http2::PROTOCOL.name)) {
            self.protocol = detected;
        }
        self.decoder = self.protocol.map(|it| (it.decoder)());
    }

    fn decode(
        &mut self,
        from: Side,
        bytes: &[u8],
        events: &mut Vec<ProtocolEvent>,
    ) -> Result<(), DecodeError> {
        let (decoder, buffer) =
            (self.decoder.as_mut().ok_or(DecodeError)?, &mut self.buffers[from]);
        buffer.extend_from_slice(bytes);
        let mut offset = 0;
        while offset < buffer.len() {
            let consumed = match from {
                Side::Caller => decoder.request(&buffer[offset..], events)?,
                Side::Callee => decoder.response(&buffer[offset..], events)?,
            };
            let rest = buffer.len().saturating_sub(offset + consumed.max(1));
            self.last_bytes.resize(events.len(), self.totals[from] - rest as u64 - 1);
            if consumed == 0 {
                break;
            }
            offset += consumed;
        }
        buffer.drain(..offset);
        if buffer.len() > BUFFER_MAX { Err(DecodeError) } else { Ok(()) }
    }

    /// Treats the first packet after each change of direction as a request or a response.
    fn opaque(&mut self, from: Side, length: usize) -> Option<ProtocolEvent> {
        let text = plural(length as u64, "byte");
        match (from, self.pending) {
            (Side::Caller, 0) => {
                self.pending = 1;
                let request = Request::new(Signature::verb("bytes"), text, CallClass::Opaque);
                Some(ProtocolEvent::Request(Request { is_blocking: self.is_upgraded, ..request }))
            }
            (Side::Callee, 1..) => {
                self.pending -= 1;
                Some(ProtocolEvent::Response(Response::new(text, Outcome::Success)))
            }
            _ => None,
        }
    }
}

/// Whether a packet is a TLS `ClientHello`, or PostgreSQL's `SSLRequest`.
pub const fn is_tls_request(bytes: &[u8]) -> bool {
    matches!(bytes, [0x16, 3, _, _, _, 1, ..] | [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f])
}

/// Decodes and redacts the packets of one connection, for the fuzzer. `true` marks those from the
/// caller. Each packet is also treated as a SQL query and as a log line.
pub fn decode_any<'a>(packets: impl IntoIterator<Item = (bool, &'a [u8])>) {
    let (mut decoder, mut secrets) = (ConnectionDecoder::default(), Secrets::default());
    for (is_request, bytes) in packets.into_iter().filter(|it| !it.1.is_empty()) {
        decoder.feed(if is_request { Side::Caller } else { Side::Callee }, bytes);
        crate::messages::http::read_any(bytes);
        sql::Query::mysql(bytes).0.unredacted(&[None]);
        sql::Query::new(bytes).unredacted(&[None]);
        let mut line = String::from_utf8_lossy(bytes).into_owned();
        secrets.learn(&line);
        secrets.hide(&mut line);
    }
}
