//! A crowd of fans, who ask for a page twice as fast as a server can send one.

use std::collections::BTreeSet;

use splitbrain_core::{NodeId, Shapes, ms};

use super::ledger::Wish;
use super::protocol::{Message, Timer};
use super::{Cx, FIRST_SERVER, next_server};

const SIZE: u64 = 30;
const ARRIVAL_INTERVAL_MS: u64 = 10;
/// A fan leaves after this long without a response.
const PATIENCE_MS: u64 = 140;

/// The fans, each of whom is known by the ID of their only order.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Crowd {
    /// The server that the fans take for the leader, if not the first.
    server: Option<NodeId>,
    expected: u64,
    arrived: u64,
    /// How many fans had arrived when a server last responded, or the crowd last moved on.
    heard_at: u64,
    waiting: BTreeSet<u64>,
    served: u64,
    turned_away: u64,
    gone: u64,
}

impl Crowd {
    pub(crate) fn arrive(&mut self, cx: &mut Cx) {
        self.expected = self.arrived + SIZE;
        (self.served, self.turned_away, self.gone) = (0, 0, 0);
        self.on_timer(cx, Timer::Arrival);
    }

    pub(crate) fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: &Message) {
        self.heard_at = self.arrived;

        match *message {
            Message::Receipt { id, .. } => self.served += u64::from(self.waiting.remove(&id)),
            Message::Busy { id } => self.turned_away += u64::from(self.waiting.remove(&id)),
            Message::Elsewhere { id, leader } if self.waiting.contains(&id) => {
                let server = leader.unwrap_or_else(|| next_server(cx, from));
                self.server = Some(server);
                cx.send(server, Message::Order { id, wish: Wish::Look });
            }
            _ => {}
        }
    }

    pub(crate) fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        if let Timer::Timeout(id) = timer {
            return self.give_up(cx, id);
        }

        self.arrived += 1;
        let id = self.arrived;
        self.waiting.insert(id);
        cx.send(self.server.unwrap_or(FIRST_SERVER), Message::Order { id, wish: Wish::Look });
        cx.set_timer(Timer::Timeout(id), ms(PATIENCE_MS));

        if self.arrived < self.expected {
            cx.set_timer(Timer::Arrival, ms(ARRIVAL_INTERVAL_MS));
        }
    }

    pub(crate) fn show(&self, shapes: &mut Shapes) {
        shapes.table("waiting", self.waiting.iter().map(|id| (id, "")));
        shapes.value("served", self.served);
        shapes.value("turned away", self.turned_away);
        shapes.value("gone", self.gone);
    }

    fn give_up(&mut self, cx: &Cx, id: u64) {
        self.gone += u64::from(self.waiting.remove(&id));

        // A server that has responded to anyone since this fan arrived is only slow.
        if id > self.heard_at {
            self.server = Some(next_server(cx, self.server.unwrap_or(FIRST_SERVER)));
            self.heard_at = self.arrived;
        }
    }
}
