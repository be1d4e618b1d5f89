//! A server of the shop: it queues orders, enters them in its ledger, and responds.
//!
//! Its submodules choose the leader, and get the entries to the other servers.

mod copies;
mod election;
mod log;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use splitbrain_core::{NodeId, Shapes, ms};

use super::ledger::{self, Entry, Line, Wish};
use super::protocol::{Message, Remedy, Timer};
use super::{CROWD, Cx, FIRST_SERVER, remedies, servers};

const QUEUE_MAX: usize = 3;

/// One server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Server {
    remedies: u64,
    saved: Saved,
    role: Role,
    leader: Option<NodeId>,
    votes: BTreeSet<NodeId>,
    /// The Lamport clock.
    counter: u64,
    queue: VecDeque<Order>,
    /// The customers who have had no response yet, by the IDs of their orders.
    waiting: BTreeMap<u64, NodeId>,
    /// Without a log: the orders that too few servers have stored, and which servers those are.
    holders: BTreeMap<u64, BTreeSet<NodeId>>,
    /// With a log: the number of committed entries.
    commit: usize,
    /// For each follower, the number of entries that the leader guesses it has, and knows it has.
    assumed: BTreeMap<NodeId, usize>,
    matched: BTreeMap<NodeId, usize>,
}

/// What survives a crash, once the shop has terms. Before that, a crash destroys the disk.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Saved {
    term: u64,
    voted_for: Option<NodeId>,
    ledger: Vec<Entry>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Order {
    customer: NodeId,
    id: u64,
    wish: Wish,
}

impl Server {
    pub(crate) fn start(cx: &mut Cx) -> Self {
        let mut server = Self {
            remedies: remedies(cx),
            saved: cx.disk.get().clone(),
            role: Role::Follower,
            leader: None,
            votes: BTreeSet::new(),
            counter: 0,
            queue: VecDeque::new(),
            waiting: BTreeMap::new(),
            holders: BTreeMap::new(),
            commit: 0,
            assumed: BTreeMap::new(),
            matched: BTreeMap::new(),
        };
        server.restart_election_timer(cx);

        // A new shop starts as if its first server had won the first election.
        if server.has(Remedy::Leader) && server.saved.term == 0 {
            server.saved.term = server.has(Remedy::Term).into();
            server.saved.voted_for = Some(FIRST_SERVER);
            server.save(cx);

            if cx.id() == FIRST_SERVER {
                server.become_leader(cx);
            }
        }
        server
    }

    pub(crate) fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: Message) {
        match message {
            Message::Order { id, wish } => self.on_order(cx, Order { customer: from, id, wish }),
            Message::Copy { term, entries } => self.on_copy(cx, from, term, entries),
            Message::Stored { term, ids } => self.on_stored(cx, from, term, &ids),
            Message::Append { term, previous, commit, entries } => {
                if self.follows(cx, from, term) {
                    self.on_append(cx, from, previous, commit, entries);
                }
            }
            Message::Matched { term, index } => self.on_matched(cx, from, term, index),
            Message::Missing { term, index } => self.on_missing(cx, from, term, index),
            Message::Rejected { term } => self.learn_term(cx, term),
            Message::RequestVote { term, last } => self.on_request_vote(cx, from, term, last),
            Message::Vote { term, granted } => self.on_vote(cx, from, term, granted),
            Message::Receipt { .. } | Message::Elsewhere { .. } | Message::Busy { .. } => {}
        }
    }

    pub(crate) fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        match timer {
            Timer::Election => self.become_candidate(cx),
            Timer::Heartbeat => self.replicate(cx),
            Timer::Work => self.finish_work(cx),
            Timer::Timeout(_) | Timer::Arrival => {}
        }
    }

    pub(crate) fn show(&self, shapes: &mut Shapes) {
        let row = |(index, (entry, line)): (usize, (&Entry, Option<Line>))| {
            let Entry { stamp, id, customer, .. } = entry;
            let state = if self.is_confirmed(index) { "confirmed" } else { "waiting" };
            let effect = line.map(|line| format!(" {} {}", line.outcome, line.seat));
            (index + 1, format!("{id} {stamp} {customer} {state}{}", effect.unwrap_or_default()))
        };

        shapes.value("remedies", self.remedies);
        shapes.table("ledger", ledger::lines(&self.saved.ledger).enumerate().map(row));
        shapes.table("queue", self.queue.iter().map(|order| (order.id, order.customer)));
        shapes.value("role", format!("{:?}", self.role).to_lowercase());
        shapes.value("term", self.saved.term);
        shapes.value("counter", self.counter);
        shapes.value("votes", self.votes.len());
    }

    fn on_order(&mut self, cx: &mut Cx, order: Order) {
        let work_ms = cx.parameter("work-ms", 0);
        if work_ms == 0 || !self.may_sell() {
            return self.serve(cx, order);
        }

        if self.has(Remedy::BoundedQueue) && self.queue.len() >= QUEUE_MAX {
            return cx.send(order.customer, Message::Busy { id: order.id });
        }

        self.queue.push_back(order);
        if self.queue.len() == 1 {
            cx.work(Timer::Work, ms(work_ms));
        }
    }

    fn finish_work(&mut self, cx: &mut Cx) {
        let Some(order) = self.queue.pop_front() else { return };
        self.serve(cx, order);

        if !self.queue.is_empty() {
            cx.work(Timer::Work, ms(cx.parameter("work-ms", 0)));
        }
    }

    fn serve(&mut self, cx: &mut Cx, Order { customer, id, wish }: Order) {
        if !self.may_sell() {
            return cx.send(customer, Message::Elsewhere { id, leader: self.leader });
        }
        // Fans only want a page, which may be out of date.
        if customer == CROWD {
            return cx.send(customer, Message::Receipt { id, lines: Vec::new() });
        }

        self.waiting.insert(id, customer);
        let needs_entry = wish != Wish::Look || self.has(Remedy::Log);
        let is_known = self.has(Remedy::RequestId) && self.is_repeat(id);
        if needs_entry && !is_known {
            let entry = Entry { stamp: self.stamp(cx), wish, id, customer, term: self.saved.term };
            self.enter(cx, entry);
        }
        self.respond(cx);
    }

    #[expect(clippy::let_and_return, reason = "a reader writes this line")]
    fn is_repeat(&self, id: u64) -> bool {
        let ids = Vec::from_iter(self.saved.ledger.iter().map(|entry| entry.id));
        let seen = ids.as_slice();
        let is_repeat = seen.contains(&id);

        is_repeat
    }

    fn enter(&mut self, cx: &mut Cx, entry: Entry) {
        self.insert(cx, entry);

        if self.has(Remedy::Log) {
            self.replicate(cx);
        } else if self.has(Remedy::Copy) {
            self.copy(cx, entry);
        }
    }

    /// Sends a receipt for each order that no longer waits for other servers.
    fn respond(&mut self, cx: &mut Cx) {
        let mut confirmed = Vec::new();
        let mut open = BTreeSet::new();
        for (index, entry) in self.saved.ledger.iter().enumerate() {
            if self.is_confirmed(index) {
                confirmed.push(*entry);
            } else {
                open.insert(entry.id);
            }
        }

        for (id, customer) in std::mem::take(&mut self.waiting) {
            if open.contains(&id) {
                self.waiting.insert(id, customer);
            } else {
                let lines = ledger::receipt(&confirmed, customer);
                cx.send(customer, Message::Receipt { id, lines });
            }
        }
    }

    fn is_confirmed(&self, index: usize) -> bool {
        match self.has(Remedy::Log) {
            true => index < self.commit,
            false => !self.holders.contains_key(&self.saved.ledger[index].id),
        }
    }

    fn may_sell(&self) -> bool {
        self.role == Role::Leader || !self.has(Remedy::Leader)
    }

    const fn has(&self, remedy: Remedy) -> bool {
        remedy.is_among(self.remedies)
    }

    #[track_caller]
    fn save(&self, cx: &mut Cx) {
        if self.has(Remedy::Term) {
            cx.disk.set(self.saved.clone());
            cx.sync();
        }
    }
}

fn other_servers(cx: &Cx) -> Vec<NodeId> {
    servers(cx).filter(|server| *server != cx.id()).collect()
}

/// Whether this many servers can elect a leader, or confirm a sale.
#[expect(clippy::let_and_return, reason = "a reader writes this line")]
fn is_majority(cx: &Cx, votes: usize) -> bool {
    let servers = servers(cx).count();
    let is_enough = votes > servers / 2;

    is_enough
}
