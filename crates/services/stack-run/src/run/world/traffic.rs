//! Carries packets from one program to another, and records the calls in them.

use splitbrain_stack_model::config::{Role, Target};
use splitbrain_stack_model::ids::{CallId, ConnectionId, HostId, Side};
use splitbrain_stack_model::protocol::{CallClass, ProtocolEvent};

use super::World;
use super::network::{Arrival, Endpoint, InFlight};
use crate::backend::Packet;
use crate::run::result::Halt;

const CALLS_MAX: usize = 1_000_000;

/// A packet that has been decoded, but is not in the record or on the network yet.
pub(crate) struct Outgoing {
    pub from: Endpoint,
    pub host: HostId,
    pub(crate) packet: Packet,
    pub is_client_request: bool,
    events: Vec<ProtocolEvent>,
}

impl Outgoing {
    pub(crate) fn starts_response(&self) -> bool {
        matches!(self.events.first(), Some(ProtocolEvent::Response(_)))
    }
}

impl World<'_> {
    /// Where a new connection to this name goes.
    pub(crate) fn resolve(&self, target: Target) -> Target {
        let Target::Host(host) = target else { return target };
        self.hosts[host].successor.map_or(target, |it| self.resolve(Target::Host(it)))
    }

    pub(super) fn connect(&mut self, id: ConnectionId, from: HostId, to: Target, syn: Packet) {
        if !self.hosts[from].is_running {
            return;
        }
        let to = self.backend.listener(id, to);
        let named = self.system.program_of(to);
        if let Target::Host(to) = to
            && from != to
            && self.system.role(from) == Role::Machine
        {
            self.record.links.insert([from, to]);
        }
        let to = self.network.connect(self.system, &self.hosts, id, from, self.resolve(to));
        self.hosts[from].uses_preset |= self.system.program(to).preset.is_some();
        let waits_for_tick = self.calls.needs_pacing(from, to);
        self.calls.on_connect(self.now(), id, [from, to], named);
        self.send((id, Side::Callee), InFlight { waits_for_tick, ..syn.into() });
    }

    /// Returns `None` if the endpoint is closed.
    pub(super) fn decode(&mut self, from: Endpoint, packet: Packet) -> Option<Outgoing> {
        if !self.network.admit(from, &packet) {
            return None;
        }
        let (id, side) = from;
        let (host, mut events) = (self.network.hosts(id)[side], Vec::new());
        match &packet {
            Packet::Data(bytes) => events = self.calls.decode(from, bytes),
            Packet::Fin | Packet::Reset if side == Side::Caller => {
                self.calls.on_caller_close(&mut self.record, id, packet == Packet::Reset);
            }
            _ => {}
        }
        let is_request = |event: &ProtocolEvent| match event {
            ProtocolEvent::Request(request) => request.class != CallClass::Housekeeping,
            _ => false,
        };
        let is_client_request =
            self.system.role(host) == Role::Client && events.iter().any(is_request);
        Some(Outgoing { from, host, packet, is_client_request, events })
    }

    /// Records and sends a packet. Returns the calls whose request or response is now in flight.
    pub(crate) fn transmit(&mut self, outgoing: Outgoing) -> Vec<CallId> {
        let Outgoing { from: (id, side), host, packet, is_client_request, events } = outgoing;
        let calls = self.record_calls((id, side), events);
        if let (Packet::Data(bytes), Role::Client) = (&packet, self.system.role(host)) {
            self.observed.on_sent(&mut self.record, id, bytes, &calls);
        }
        if let (Packet::Data(bytes), Some(transcript)) = (&packet, &mut self.transcript)
            && self.system.role(self.network.hosts(id)[Side::Caller]) == Role::Client
        {
            transcript.push(((id, side), bytes.clone()));
        }
        if side == Side::Caller && self.requests.has(id) {
            // A webhook is a request of its own, whichever call its stub handled last.
            calls.iter().for_each(|it| self.record.calls[*it].parent = None);
            self.requests.on_sent(id, &calls);
        }
        if self.network.is_severed(id) {
            self.record.log_dropped(host, calls);
            return Vec::new();
        }
        let waits_for_tick = is_client_request && !self.requests.has(id);
        let packet = InFlight { packet, calls: calls.clone(), waits_for_tick };
        self.send((id, side.peer()), packet);
        calls
    }

    /// Sends a response on the server's behalf.
    pub(crate) fn respond(&mut self, id: ConnectionId, bytes: Vec<u8>) {
        self.origins.on_foreign_response(id);
        let events = self.calls.decode((id, Side::Callee), &bytes);
        let calls = self.record_calls((id, Side::Callee), events);
        self.send((id, Side::Caller), InFlight { calls, ..Packet::Data(bytes).into() });
    }

    /// Queues a packet without recording it.
    pub(crate) fn send(&mut self, to: Endpoint, packet: impl Into<InFlight>) {
        self.network.send(self.now(), &self.hosts, to, packet.into());
    }

    /// Drops the last packet that was queued for this endpoint.
    pub(crate) fn drop_last(&mut self, to @ (id, side): Endpoint) {
        self.record.log_dropped(self.network.hosts(id)[side.peer()], self.network.drop_last(to));
    }

    /// Hands the next packet to its receiver. Returns the calls whose request or response arrived.
    pub(crate) fn deliver(&mut self, to @ (id, side): Endpoint) -> Option<Vec<CallId>> {
        if self.record.calls.len() > CALLS_MAX {
            let why =
                "the programs made a million calls in one run; is a program stuck in a busy loop?";
            self.halt(Halt::error(why.into()));
            return None;
        }
        let (now, hosts) = (self.now(), self.network.hosts(id));
        let InFlight { packet, calls, .. } = match self.network.receive(now, &self.hosts, to)? {
            Arrival::Delivered(packet) => packet,
            Arrival::Dropped(calls) => {
                self.record.log_dropped(hosts[side.peer()], calls);
                return None;
            }
        };
        for &call in &calls {
            self.calls.on_delivered(&mut self.record, to, call);
            self.observed.on_delivered(&mut self.record, call);
        }
        match packet {
            Packet::SynAck => self.calls.on_established(now, id),
            Packet::Fin | Packet::Reset if side == Side::Caller => {
                self.calls.on_disconnect(&mut self.record, id);
            }
            _ => {}
        }
        if side == Side::Caller && self.requests.has(id) {
            self.backend.acknowledge(id, side, &packet);
            self.requests.on_packet(id, &packet);
        } else {
            self.backend.deliver(id, side, hosts[side], packet);
        }
        Some(calls)
    }

    /// The events must be the last ones that were decoded on this connection.
    fn record_calls(&mut self, (id, side): Endpoint, events: Vec<ProtocolEvent>) -> Vec<CallId> {
        let calls = events.into_iter().enumerate().filter_map(|(index, event)| {
            let has_origin = match side {
                Side::Caller => matches!(event, ProtocolEvent::Request(_)),
                Side::Callee => matches!(event, ProtocolEvent::Response(_)),
            };
            let call = self.calls.on_sent(&mut self.record, id, event)?;
            if has_origin && let Some(&last_byte) = self.calls.last_bytes(id).get(index) {
                self.origins.on_call(&mut self.record, call, side, last_byte);
            }
            Some(call)
        });
        calls.collect()
    }
}
