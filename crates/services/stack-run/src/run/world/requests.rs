//! Sends requests on behalf of a host, for race trials, webhooks and the recorder.

use std::collections::VecDeque;

use litemap::LiteMap;
use splitbrain_stack_model::ids::{CallId, ConnectionId, Side};
use splitbrain_stack_model::messages::http::{Message, Reader};

use super::World;
use crate::backend::{Event, Packet, RawRequest};

#[derive(Default)]
pub(crate) struct OwnRequests {
    exchanges: LiteMap<ConnectionId, Exchange>,
    pub(super) events: VecDeque<Event>,
}

#[derive(Default)]
pub(crate) struct Exchange {
    unsent: Vec<u8>,
    reader: Reader,
    pub call: Option<CallId>,
    /// The status is 0 if the connection failed.
    pub response: Option<Message>,
    /// Why the response could not be read.
    pub error: Option<String>,
    tap: Option<Tap>,
}

/// A copy of a response's bytes, for passing them on as they arrive.
#[derive(Default)]
pub struct Tap {
    pub bytes: Vec<u8>,
    /// Whether no more will arrive.
    pub is_closed: bool,
    /// Whether the connection is not parsed, and stays open until either side closes it.
    is_tunnel: bool,
}

impl OwnRequests {
    pub(crate) fn get(&self, id: ConnectionId) -> &Exchange {
        &self.exchanges[&id]
    }

    pub(super) fn has(&self, id: ConnectionId) -> bool {
        self.exchanges.contains_key(&id)
    }

    /// Takes the response, or gives up on it.
    pub(crate) fn finish(&mut self, id: ConnectionId) -> Message {
        let exchange = self.exchanges.entry(id).or_default();
        exchange.response.replace(Message::default()).unwrap_or_else(|| {
            self.send(id, Packet::Reset);
            Message::default()
        })
    }

    /// Takes what has arrived of a response that may never end as the whole response.
    pub(crate) fn end_stream(&mut self, id: ConnectionId) {
        let exchange = self.exchanges.entry(id).or_default();
        if let Some(partial) = exchange.reader.take_partial() {
            exchange.response = Some(partial);
            self.send(id, Packet::Fin);
        }
    }

    pub(crate) fn start_tap(&mut self, id: ConnectionId, is_tunnel: bool) {
        self.exchanges.entry(id).or_default().tap = Some(Tap { is_tunnel, ..Tap::default() });
    }

    /// The bytes that have arrived since the last call.
    pub(crate) fn drain_tap(&mut self, id: ConnectionId) -> Tap {
        let Some(tap) = &mut self.exchanges.entry(id).or_default().tap else {
            return Tap::default();
        };
        Tap { bytes: std::mem::take(&mut tap.bytes), ..*tap }
    }

    /// Sends more bytes through a tunnel.
    pub(crate) fn write(&mut self, id: ConnectionId, bytes: Vec<u8>) {
        let exchange = self.exchanges.entry(id).or_default();
        if !exchange.unsent.is_empty() {
            exchange.unsent.extend(bytes);
        } else if exchange.response.is_none() {
            self.send(id, Packet::Data(bytes));
        }
    }

    pub(super) fn on_sent(&mut self, id: ConnectionId, calls: &[CallId]) {
        self.exchanges.entry(id).and_modify(|it| it.call = it.call.or(calls.first().copied()));
    }

    pub(super) fn on_packet(&mut self, id: ConnectionId, packet: &Packet) {
        let exchange = self.exchanges.get_mut(&id).filter(|it| it.response.is_none());
        let Some(exchange) = exchange else { return };
        let bytes = match packet {
            Packet::SynAck => {
                let bytes = std::mem::take(&mut exchange.unsent);
                return self.send(id, Packet::Data(bytes));
            }
            Packet::Data(bytes) => Some(bytes),
            Packet::Fin | Packet::Reset => None,
            _ => return,
        };
        let response = exchange.read(packet);
        let is_done = response.is_some() || bytes.is_none();
        if let Some(tap) = &mut exchange.tap {
            tap.bytes.extend(bytes.into_iter().flatten());
            tap.is_closed = is_done;
        }
        if is_done {
            exchange.response = Some(response.unwrap_or_default());
            exchange.reader = Reader::default();
            self.send(id, Packet::Fin);
        } else {
            self.send(id, Packet::Window(bytes.map_or(0, Vec::len)));
        }
    }

    fn send(&mut self, connection: ConnectionId, kind: Packet) {
        self.events.push_back(Event::Packet { connection, side: Side::Caller, kind });
    }
}

impl Exchange {
    /// Returns the response once it is complete, or an empty one if it cannot be read.
    fn read(&mut self, packet: &Packet) -> Option<Message> {
        if self.tap.as_ref().is_some_and(|tap| tap.is_tunnel) {
            return None;
        }
        match packet {
            Packet::Data(bytes) => self.reader.push(bytes),
            Packet::Fin => self.reader.close(),
            _ => {}
        }
        self.reader.next().unwrap_or_else(|why| {
            self.error = Some(why);
            self.reader = Reader::default();
            // A browser can still use the rest.
            let Some(tap) = &mut self.tap else { return Some(Message::default()) };
            tap.is_tunnel = true;
            None
        })
    }
}

impl World<'_> {
    /// Opens a connection for one request.
    pub(crate) fn request(&mut self, request: RawRequest) -> ConnectionId {
        let RawRequest { from, to, method, bytes } = request;
        let connection = self.backend.open(from, to);
        let reader = Reader::for_response(&method);
        let exchange = Exchange { unsent: bytes, reader, ..Exchange::default() };
        self.requests.exchanges.insert(connection, exchange);
        self.requests.events.push_back(Event::connect(connection, from, to));
        connection
    }
}
