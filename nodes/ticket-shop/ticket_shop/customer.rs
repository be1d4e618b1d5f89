//! Alice and Bob, who send orders and check each receipt for harm.

use std::collections::BTreeMap;

use splitbrain_core::workload::echo::Response;
use splitbrain_core::{NodeId, RequestId, Shapes, ms};

use super::ledger::{Line, Outcome, Wish};
use super::protocol::{Message, Remedy, Timer};
use super::{Cx, has, next_server, servers};

/// Alice numbers her orders from 101, and Bob from 201, unless they send very many.
const IDS_PER_CUSTOMER: u64 = 100;
const BUSY_PAUSE_MS: u64 = 30;

/// What the workload tells a customer to do, such as `buy 2 at n4` or `look at n5`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Command {
    wish: Wish,
    server: NodeId,
}

/// A person who buys tickets.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Customer {
    order_count: u64,
    pending: BTreeMap<u64, Pending>,
    /// What the shop has said about this customer's orders.
    lines: Vec<Line>,
    /// The orders that the customer has paid for, but that a later receipt left out.
    lost: Vec<u64>,
    has_given_up: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Pending {
    wish: Wish,
    server: NodeId,
    timeouts: u64,
    /// Whether the server has asked the customer to come back later.
    is_put_off: bool,
    request: RequestId,
    echo: String,
}

impl Command {
    pub(crate) fn parse(cx: &Cx, text: &str) -> Option<Self> {
        let (wish, server) = text.split_once(" at ")?;
        let wish = match wish.split_once(' ') {
            Some(("buy", seat)) => Wish::Buy(seat.parse().ok()?),
            Some(("refund", seat)) => Wish::Refund(seat.parse().ok()?),
            None if wish == "look" => Wish::Look,
            _ => return None,
        };
        let server = servers(cx).find(|known| known.to_string() == server)?;

        Some(Self { wish, server })
    }
}

impl Customer {
    pub(crate) fn order(&mut self, cx: &mut Cx, what: Command, request: RequestId, echo: String) {
        self.order_count += 1;
        self.has_given_up = false;

        let block = self.order_count / IDS_PER_CUSTOMER * 2 + u64::from(cx.id().0) + 1;
        let id = block * IDS_PER_CUSTOMER + self.order_count % IDS_PER_CUSTOMER;
        let Command { wish, server } = what;
        let pending = Pending { wish, server, timeouts: 0, is_put_off: false, request, echo };

        pending.send(cx, id);
        self.pending.insert(id, pending);
    }

    pub(crate) fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: Message) {
        match message {
            Message::Receipt { id, lines } => self.on_receipt(cx, id, &lines),
            Message::Elsewhere { id, leader: Some(leader) } => {
                let pending = self.pending.get_mut(&id).filter(|pending| pending.server == from);
                let Some(pending) = pending else { return };
                pending.server = leader;
                pending.send(cx, id);
            }
            Message::Busy { id } => {
                let Some(pending) = self.pending.get_mut(&id) else { return };
                pending.is_put_off = true;
                cx.set_timer(Timer::Timeout(id), ms(BUSY_PAUSE_MS));
            }
            _ => {}
        }
    }

    pub(crate) fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        let Timer::Timeout(id) = timer else { return };
        let Some(pending) = self.pending.get_mut(&id) else { return };

        if !std::mem::take(&mut pending.is_put_off) {
            pending.timeouts += 1;
            pending.server = next_server(cx, pending.server);
        }
        if pending.timeouts < cx.parameter("tries", u64::MAX) {
            return pending.send(cx, id);
        }
        self.pending.remove(&id);
        self.has_given_up = true;
    }

    pub(crate) fn show(&self, shapes: &mut Shapes) {
        let state = |line: &Line| match self.lost.contains(&line.id) {
            true => format!("lost {}", line.seat),
            false => format!("{} {}", line.outcome, line.seat),
        };

        shapes.table("receipt", self.lines.iter().map(|line| (line.id, state(line))));
        shapes.table("pending", self.pending.iter().map(|(id, pending)| (id, pending.wish)));
        shapes.value("gave up", self.has_given_up);
    }

    fn on_receipt(&mut self, cx: &mut Cx, id: u64, lines: &[Line]) {
        let Some(Pending { wish, request, echo, .. }) = self.pending.remove(&id) else { return };
        cx.cancel_timer(Timer::Timeout(id));
        cx.reply(request, Response::EchoOk { echo });

        let (Wish::Buy(seat) | Wish::Refund(seat)) = wish else {
            return self.check_tickets(cx, lines);
        };

        let own = Vec::from_iter(lines.iter().filter(|line| line.id == id).copied());
        cx.always(!own.is_empty(), "an order is carried out");
        cx.always(own.len() <= 1, "an order is charged once");

        if own.is_empty() {
            self.lines.push(Line { id, seat, outcome: Outcome::Ignored });
        }
        for line in own {
            self.check_line(cx, line);
            self.lines.push(line);
        }
    }

    fn check_line(&self, cx: &mut Cx, Line { id, seat, outcome }: Line) {
        match outcome {
            Outcome::Paid(refunds) => {
                let sale = u64::from(refunds) << u8::BITS | u64::from(seat);
                cx.agree("a seat is sold once", sale, id);
            }
            Outcome::Denied => {
                let latest = self.lines.iter().rfind(|line| line.seat == seat);
                let has_ticket = latest
                    .is_some_and(|it| matches!(it.outcome, Outcome::Paid(_) | Outcome::Owned));
                cx.always(!has_ticket, "a ticket can be refunded");
            }
            Outcome::Taken | Outcome::Owned | Outcome::Refunded | Outcome::Ignored => {}
        }
    }

    fn check_tickets(&mut self, cx: &mut Cx, lines: &[Line]) {
        let paid = self.lines.iter().filter(|line| matches!(line.outcome, Outcome::Paid(_)));
        self.lost = paid.filter(|line| !lines.contains(line)).map(|line| line.id).collect();

        cx.always(self.lost.is_empty(), "a ticket is never lost");
    }
}

impl Pending {
    fn send(&self, cx: &mut Cx, id: u64) {
        cx.send(self.server, Message::Order { id, wish: self.wish });

        if has(cx, Remedy::Retry) {
            cx.set_timer(Timer::Timeout(id), ms(cx.parameter("timeout-ms", 120)));
        }
    }
}
