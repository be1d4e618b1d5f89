//! Sends requests on behalf of a host, for race trials and webhooks.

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

    pub(super) fn on_sent(&mut self, id: ConnectionId, calls: &[CallId]) {
        self.exchanges.entry(id).and_modify(|it| it.call = it.call.or(calls.first().copied()));
    }

    pub(super) fn on_packet(&mut self, id: ConnectionId, packet: &Packet) {
        let exchange = self.exchanges.get_mut(&id).filter(|it| it.response.is_none());
        let Some(exchange) = exchange else { return };
        match packet {
            Packet::SynAck => {
                let bytes = std::mem::take(&mut exchange.unsent);
                return self.send(id, Packet::Data(bytes));
            }
            Packet::Data(bytes) => exchange.reader.push(bytes),
            Packet::Fin => exchange.reader.close(),
            Packet::Reset => {}
            _ => return,
        }
        match (exchange.reader.next(), packet) {
            (Ok(None), Packet::Data(bytes)) => self.send(id, Packet::Window(bytes.len())),
            (result, _) => {
                exchange.response = Some(result.ok().flatten().unwrap_or_default());
                exchange.reader = Reader::default();
                self.send(id, Packet::Fin);
            }
        }
    }

    fn send(&mut self, connection: ConnectionId, kind: Packet) {
        self.events.push_back(Event::Packet { connection, side: Side::Caller, kind });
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
