//! AMQP 0-9-1, as spoken by RabbitMQ.
//!
//! A connection carries numbered channels. This file splits the bytes into frames and handles the
//! login, `method` parses the frames, and `channel` turns them into calls.
//!
//! We don't use `amq-protocol`, because it cannot be built without its networking and async crates.

mod channel;
mod method;

use std::collections::BTreeMap;

use bytes::Buf;
use channel::Channel;
use method::Method;

use super::decoder::{Consumed, DecodeError, Decoder, Protocol, ProtocolEvent, Request, take};
use crate::ids::Side;

pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "amqp",
    detect: |from, bytes| from == Side::Caller && bytes.starts_with(b"AMQP"),
    decoder: || Box::<Amqp>::default(),
};

/// RabbitMQ also accepts the header of version 0-9, which some clients send.
const HEADERS: [&[u8]; 2] = [b"AMQP\0\0\x09\x01", b"AMQP\x01\x01\0\x09"];

const METHOD: u8 = 1;
const CONTENT_HEADER: u8 = 2;
const CONTENT_BODY: u8 = 3;
const HEARTBEAT: u8 = 8;
const FRAME_END: u8 = 0xce;

#[derive(Default)]
struct Amqp {
    /// Channel 0 stands for the connection itself.
    channels: BTreeMap<u16, Channel>,
}

impl Decoder for Amqp {
    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        match bytes.get(..8) {
            _ if !self.channels.is_empty() => self.read(Side::Caller, bytes, events),
            None => Ok(0),
            Some(header) if HEADERS.contains(&header) => {
                self.channel(0).call(Request::housekeeping("log in"), events);
                Ok(header.len())
            }
            Some(_) => Err(DecodeError),
        }
    }

    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        self.read(Side::Callee, bytes, events)
    }
}

impl Amqp {
    fn read(&mut self, from: Side, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed {
        if ![METHOD, CONTENT_HEADER, CONTENT_BODY, HEARTBEAT].contains(&bytes[0]) {
            return Err(DecodeError);
        }
        let Some((number, payload, end)) = frame(&bytes[1..]) else { return Ok(0) };
        let decoded = match bytes[0] {
            _ if end != FRAME_END => None,
            METHOD => Method::parse(payload).map(|it| self.on_method(from, number, it, events)),
            CONTENT_HEADER => self.channel(number).on_header(from, payload, events),
            CONTENT_BODY => self.channel(number).on_body(from, payload, events),
            _ => Some(()),
        };
        decoded.map(|()| 8 + payload.len()).ok_or(DecodeError)
    }

    fn on_method(
        &mut self,
        from: Side,
        number: u16,
        method: Method,
        events: &mut Vec<ProtocolEvent>,
    ) {
        let (Side::Callee, Method::Close(error)) = (from, &method) else {
            return self.channel(number).on_method(from, method, events);
        };
        let (before, last) = (events.len(), if number == 0 { u16::MAX } else { number });
        self.channels.range_mut(number..=last).for_each(|it| it.1.fail(error, events));
        if events.len() == before {
            events.push(ProtocolEvent::Push(error.text.clone()));
        }
    }

    fn channel(&mut self, number: u16) -> &mut Channel {
        self.channels.entry(number).or_insert_with(|| Channel::new(number))
    }
}

/// The channel, payload and last byte of a frame, if it is complete.
fn frame(mut bytes: &[u8]) -> Option<(u16, &[u8], u8)> {
    let (channel, size) = (bytes.try_get_u16().ok()?, bytes.try_get_u32().ok()?);
    Some((channel, take(&mut bytes, size.into())?, *bytes.first()?))
}
