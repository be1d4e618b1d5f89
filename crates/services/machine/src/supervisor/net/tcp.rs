//! One end of a TCP connection, as a state machine without I/O.
//!
//! The simulated network delivers a connection's segments in order and without gaps, so there are
//! no sequence numbers or retransmissions.
//!
//! RULES       1. At most [`WINDOW`] bytes are in flight or buffered in each direction.
//!             2. The connection closes once both sides have sent FIN and all data is delivered.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use super::timers::{Action, Timeouts, Timers};
use crate::wire::Kind;

const WINDOW: usize = 256 << 10;
pub(super) const SEGMENT_MAX: usize = 64 << 10;

pub(super) struct Connection {
    state: State,
    /// Data that has arrived, but has not been passed to the program.
    received: VecDeque<u8>,
    /// How many more bytes the peer accepts.
    send_window: usize,
    /// Receive buffer space that has been freed, but not yet announced to the peer.
    freed: usize,
    fin_received: bool,
    fin_sent: bool,
    outgoing: Vec<Kind>,
    timers: Timers,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    SynSent,
    Established,
    Closed,
    Failed(Failure),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Failure {
    Refused,
    Reset,
    TimedOut,
}

impl Connection {
    pub(super) fn connect(client_port: u16, now: u64) -> Self {
        Self::new(State::SynSent, Kind::Syn { client_port }, now)
    }

    pub(super) fn accept(now: u64) -> Self {
        Self::new(State::Established, Kind::SynAck, now)
    }

    fn new(state: State, first: Kind, now: u64) -> Self {
        Self {
            state,
            received: VecDeque::new(),
            send_window: WINDOW,
            freed: 0,
            fin_received: false,
            fin_sent: false,
            outgoing: vec![first],
            timers: Timers::new(now, state == State::SynSent),
        }
    }

    pub(super) fn state(&self) -> State {
        match self.state {
            State::Established if self.fin_sent && self.is_at_eof() => State::Closed, // rule 2
            state => state,
        }
    }

    /// Sets the time of the following events.
    pub(super) fn at(&mut self, now: u64) -> &mut Self {
        self.timers.set_time(now);
        self
    }

    pub(super) const fn set_timeouts(&mut self, timeouts: Timeouts) {
        self.timers.timeouts = timeouts;
    }

    pub(super) fn is_open(&self) -> bool {
        matches!(self.state(), State::SynSent | State::Established)
    }

    /// Sends a probe or times out, if that is due. Must be called after every batch of events, and
    /// at the deadline that it returns.
    pub(super) fn poll_timers(&mut self) -> Option<u64> {
        match self.timers.poll().filter(|_| self.is_open()) {
            Some(Action::Probe) => self.outgoing.push(Kind::Probe),
            Some(Action::TimeOut) => self.reset(State::Failed(Failure::TimedOut)),
            None => {}
        }
        self.timers.deadline().filter(|_| self.is_open())
    }

    /// The segments to send to the peer.
    pub(super) fn take_outgoing(&mut self) -> impl Iterator<Item = Kind> {
        self.outgoing.drain(..)
    }

    pub(super) fn on_segment(&mut self, segment: Kind) {
        self.timers.on_segment();
        match (self.state, segment) {
            (State::SynSent, Kind::SynAck) => self.state = State::Established,
            (State::SynSent, _) => self.state = State::Failed(Failure::Refused),
            (State::Closed | State::Failed(_), _) | (_, Kind::Syn { .. }) => {}
            // The server has restarted, and accepted a retransmitted SYN as a new connection.
            (_, Kind::SynAck) => self.reset(State::Failed(Failure::Reset)),
            (_, Kind::Reset) => self.state = State::Failed(Failure::Reset),
            (_, Kind::Data(bytes)) => self.received.extend(bytes),
            (_, Kind::Window(bytes)) => self.send_window += bytes,
            (_, Kind::Fin) => self.fin_received = true,
            (_, Kind::Probe) => self.outgoing.push(Kind::ProbeAck),
            (_, Kind::ProbeAck) => self.timers.on_probe_ack(),
        }
    }

    pub(super) fn on_ack(&mut self, length: usize) {
        self.timers.on_ack(length);
    }

    /// The most bytes that the next [`send`](Self::send) may pass.
    pub(super) fn send_capacity(&self) -> usize {
        let is_open = self.state == State::Established && !self.fin_sent;
        if is_open { self.send_window.min(SEGMENT_MAX) } else { 0 }
    }

    pub(super) fn send(&mut self, bytes: &[u8]) {
        assert!(bytes.len() <= self.send_capacity(), "the caller respects the window");
        self.send_window -= bytes.len();
        self.timers.on_data_sent(bytes.len());
        self.outgoing.push(Kind::Data(bytes.to_vec()));
    }

    /// Closes the sending direction.
    pub(super) fn shutdown(&mut self) {
        self.fin_sent = true;
        self.timers.on_fin_sent();
        self.outgoing.push(Kind::Fin);
    }

    pub(super) fn abort(&mut self) {
        self.reset(State::Closed);
    }

    /// Closes at once, because the program was killed. A peer that has had no FIN gets a reset.
    pub(super) fn abandon(&mut self) {
        if !self.fin_sent {
            self.abort();
        }
        self.state = State::Closed;
    }

    /// The data that is waiting for the program.
    pub(super) fn received(&mut self) -> &[u8] {
        self.received.make_contiguous()
    }

    /// Drops data that was passed to the program, and reopens the window in large steps.
    pub(super) fn consume(&mut self, length: usize) {
        self.received.drain(..length);
        self.freed += length;
        if self.freed >= WINDOW / 2 {
            self.outgoing.push(Kind::Window(std::mem::take(&mut self.freed)));
        }
    }

    /// Whether the program has been given everything that the peer will ever send.
    pub(super) fn is_at_eof(&self) -> bool {
        self.fin_received && self.received.is_empty()
    }

    fn reset(&mut self, state: State) {
        self.outgoing.push(Kind::Reset);
        self.state = state;
    }
}
