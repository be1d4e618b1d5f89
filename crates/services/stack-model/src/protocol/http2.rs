//! HTTP/2 without TLS (RFC 9113), including gRPC.
//!
//! This file splits the bytes into frames and decompresses headers, and `stream` turns each stream
//! into a call. We read the frames ourselves, because `h2` is an async client and server rather
//! than a parser for someone else's connection.

mod grpc;
mod protobuf;
mod stream;

use std::collections::BTreeMap;

use bytes::Buf;
use httparse::Header;
use stream::Stream;

use super::decoder::{Consumed, DecodeError, Decoder, Protocol, ProtocolEvent, StreamId, take};
use crate::ids::Side;

pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "http2",
    detect: |from, bytes| match from {
        Side::Caller => bytes.starts_with(b"PRI * HTTP/2"),
        Side::Callee => matches!(bytes, [0, 0, size, SETTINGS, 0, 0, 0, 0, 0, ..] if size % 6 == 0),
    },
    decoder: || Box::new(Http2::new()),
};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Frame types.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PUSH_PROMISE: u8 = 5;
const GOAWAY: u8 = 7;
const CONTINUATION: u8 = 9;

/// Frame flags.
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 32;

const STREAM_MASK: u32 = u32::MAX >> 1;
/// The limit for a header block, compressed or not, and for the compression table.
const HEADER_BYTES_MAX: usize = 1 << 20;

struct Http2 {
    has_preface: bool,
    tables: [loona_hpack::Decoder<'static>; 2],
    /// The incomplete header block from each side, and the frame that started it.
    blocks: [Option<(Frame, Vec<u8>)>; 2],
    streams: BTreeMap<StreamId, Stream>,
    /// After `GOAWAY`, the server ignores streams above this one.
    last_accepted: StreamId,
}

#[derive(Clone, Copy)]
struct Frame {
    kind: u8,
    flags: u8,
    stream: StreamId,
}

impl Decoder for Http2 {
    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        if self.has_preface {
            return self.read(Side::Caller, bytes, events);
        }
        self.has_preface = bytes.starts_with(PREFACE);
        match self.has_preface {
            true => Ok(PREFACE.len()),
            false => PREFACE.starts_with(bytes).then_some(0).ok_or(DecodeError),
        }
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        self.read(Side::Callee, bytes, events)
    }
}

impl Http2 {
    fn new() -> Self {
        let mut tables = [(); 2].map(|()| loona_hpack::Decoder::new());
        tables.iter_mut().for_each(|it| it.set_max_allowed_table_size(HEADER_BYTES_MAX));
        let (has_preface, blocks, streams) = Default::default();
        Self { has_preface, tables, blocks, streams, last_accepted: StreamId(u64::MAX) }
    }

    fn read(&mut self, from: Side, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        let Some((frame, payload)) = frame(bytes) else { return Ok(0) };
        self.on_frame(from, frame, payload, events).map(|()| 9 + payload.len()).ok_or(DecodeError)
    }

    fn on_frame(
        &mut self,
        from: Side,
        frame: Frame,
        mut payload: &[u8],
        events: &mut Vec<ProtocolEvent>,
    ) -> Option<()> {
        if matches!(frame.kind, DATA | HEADERS | PUSH_PROMISE) && frame.flags & PADDED != 0 {
            let padding = payload.try_get_u8().ok()?;
            payload = &payload[..payload.len().checked_sub(padding.into())?];
        }
        match (frame.kind, from) {
            (DATA, _) => {
                if let Some(stream) = self.streams.get_mut(&frame.stream) {
                    stream.on_data(from, payload, events);
                }
                self.check_end(from, frame, events);
            }
            (HEADERS | PUSH_PROMISE | CONTINUATION, _) => {
                self.on_block(from, frame, payload, events)?;
            }
            (RST_STREAM, Side::Caller) => {
                self.streams.remove(&frame.stream);
                events.push(ProtocolEvent::Cancelled(frame.stream));
            }
            (RST_STREAM, Side::Callee) => {
                let reason = match payload.try_get_u32().ok()? {
                    7 => "stream refused".into(),
                    8 => "stream cancelled".into(),
                    code => format!("stream reset with code {code}"),
                };
                self.streams
                    .remove(&frame.stream)
                    .into_iter()
                    .for_each(|it| it.fail(&reason, events));
            }
            (GOAWAY, Side::Callee) => {
                self.last_accepted = StreamId((payload.try_get_u32().ok()? & STREAM_MASK).into());
                let ignored = self.streams.split_off(&StreamId(self.last_accepted.0 + 1));
                ignored.into_values().for_each(|it| it.fail("refused by GOAWAY", events));
            }
            _ => {}
        }
        Some(())
    }

    /// Every header block must be decompressed, because each one may change the table.
    fn on_block(
        &mut self,
        from: Side,
        frame: Frame,
        payload: &[u8],
        events: &mut Vec<ProtocolEvent>,
    ) -> Option<()> {
        let skipped = match frame.kind {
            HEADERS if frame.flags & PRIORITY != 0 => 5,
            PUSH_PROMISE => 4,
            _ => 0,
        };
        let (_, block) = self.blocks[from].get_or_insert((frame, Vec::new()));
        block.extend_from_slice(payload.get(skipped..)?);
        if frame.flags & END_HEADERS == 0 {
            return (block.len() <= HEADER_BYTES_MAX).then_some(());
        }
        let (first, block) = self.blocks[from].take()?;
        let (mut fields, mut size) = (Vec::new(), 0);
        let decoded = self.tables[from].decode_with_cb(&block, |name, value| {
            size += name.len() + value.len();
            if size <= HEADER_BYTES_MAX {
                fields.push((String::from_utf8_lossy(&name).into_owned(), value.into_owned()));
            }
        });
        decoded.ok()?;
        let headers = Vec::from_iter(fields.iter().map(|(name, value)| Header { name, value }));
        match (from, self.streams.get_mut(&first.stream)) {
            _ if first.kind != HEADERS => return Some(()),
            (Side::Callee, Some(stream)) => stream.on_response_headers(&headers, events),
            (Side::Caller, None) if first.stream <= self.last_accepted => {
                let stream = Stream::new(first.stream, &headers, events);
                self.streams.extend(stream.map(|it| (first.stream, it)));
            }
            _ => {}
        }
        self.check_end(from, first, events);
        Some(())
    }

    fn check_end(&mut self, from: Side, frame: Frame, events: &mut Vec<ProtocolEvent>) {
        let stream = self.streams.get_mut(&frame.stream);
        let Some(stream) = stream.filter(|_| frame.flags & END_STREAM != 0) else { return };
        stream.on_end(from, events);
        if from == Side::Callee {
            self.streams.remove(&frame.stream);
        }
    }
}

/// The first frame and its payload, if it is complete.
fn frame(mut bytes: &[u8]) -> Option<(Frame, &[u8])> {
    let mut head = take(&mut bytes, 9)?;
    let (size, kind, flags) = (head.get_uint(3), head.get_u8(), head.get_u8());
    let stream = StreamId((head.get_u32() & STREAM_MASK).into());
    Some((Frame { kind, flags, stream }, take(&mut bytes, size)?))
}
