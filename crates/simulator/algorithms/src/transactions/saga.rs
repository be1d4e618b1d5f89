//! Sagas: a sequence of local transactions, with compensations that undo them on failure.
//!
//! Booking a trip takes a flight from one company, a room from another, and a payment. None of the
//! three will hold a lock for the others, and a later booking may be rejected.
//!
//! A saga runs its steps in order and commits each one separately. If a step is rejected, it undoes
//! the earlier ones with *compensating transactions* (García-Molina and Salem 1987). An
//! irreversible step has to come last. Here, that step adds to a counter that any client can read.
//!
//! # Rules
//!
//! 1. Either every step completes, or the completed steps are compensated in reverse order
//!    [garcia1987 §4].
//! 2. The coordinator syncs its progress before the first step, and again before the last, which is
//!    the point of no return. After a crash, it either rolls the saga back or resumes it.
//! 3. Once a saga reaches the irreversible step, it can only move forward [garcia1987 §5].
//! 4. Steps and compensations are idempotent, and are retried until they are acknowledged.
//! 5. If a compensation overtakes its step, the step must not run, so each company remembers its
//!    cancellations. It also remembers the steps that it rejected, and rejects their retries.
//!
//! # Cost and limitations
//!
//! Each step takes one round trip and one disk sync, and the coordinator syncs twice per saga.
//!
//! Sagas provide no isolation. Until a booking is compensated, other sagas see the seat as taken
//! and may be rejected because of it. Every compensation must eventually succeed, which only the
//! application can guarantee. Bookings and payments are remembered forever.
//!
//! Compare this with `presumed_abort.rs` to see what isolation costs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::Txn;
use splitbrain_core::workload::pn_counter::{PnCounter, Request, Response};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The invariant that no saga is both completed and cancelled.
const ATOMICITY: &str = "a saga is counted or cancelled: the saga is {value:counted|cancelled}";

/// How long to wait before retrying a request.
const RETRY_INTERVAL: Duration = ms(100);
/// The node that stores the counter.
const BANK: NodeId = NodeId(0);
/// How many companies a saga must book a seat with before it can add to the counter.
const COMPANIES: u16 = 2;

/// A node that acts as a company and coordinates its clients' sagas. Node n1 is also the bank.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Saga {
    /// The sagas that have a seat here.
    seats: BTreeSet<Txn>,
    /// The sagas that must never get a seat here.
    cancelled: BTreeSet<Txn>,
    /// The amount that each saga has added to the counter.
    counted: BTreeMap<Txn, i64>,
    /// The coordinator's unfinished sagas.
    open: BTreeMap<Txn, Open>,
    /// Client reads that are waiting for the bank's response.
    reads: BTreeMap<Txn, RequestId>,
    /// The ID of the last saga or read that this node started.
    last: Txn,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    /// The client request, or `None` if the coordinator has restarted since receiving it.
    request: Option<RequestId>,
    delta: i64,
    stage: Stage,
}

/// The step that a saga is currently waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// Booking a seat with this company.
    Booking(u16),
    /// Adding to the bank's counter. The saga can no longer be rolled back.
    Counting,
    /// Cancelling the booking with this company, before moving on to the earlier ones.
    Cancelling(u16),
    /// The saga has completed or been rolled back.
    Ended,
}

/// One step of a saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Work {
    /// Reserve a seat.
    Book,
    /// Cancel the reservation, which compensates for `Book`.
    Cancel,
    /// Add this amount.
    Count(i64),
}

/// A log record written by a participant or coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// This node executed a step.
    Done(Txn, Work),
    /// A saga that adds the given amount has reached this stage.
    Reached(Txn, i64, Stage),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks a company or the bank to execute a step.
    Order {
        /// The saga.
        saga: Txn,
        /// The step to execute.
        work: Work,
    },
    /// Reports that a step has either succeeded or been permanently rejected.
    Answer {
        /// The saga.
        saga: Txn,
        /// The step that was requested.
        work: Work,
        /// Whether the step succeeded.
        done: bool,
    },
    /// Asks the bank for the counter's value.
    Ask {
        /// A unique ID, which ensures that a stale response is never matched to a newer read.
        read: Txn,
    },
    /// The bank's response to `Ask`.
    Sum {
        /// The ID of the read.
        read: Txn,
        /// The sum.
        value: i64,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retry a step that has had no response.
    Order(Txn),
    /// Retry a read that has had no response.
    Sum(Txn),
}

impl Node for Saga {
    type Api = PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and the transaction log.
    type Disk = Wal<u64, Record>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let mut node = Self {
            seats: BTreeSet::new(),
            cancelled: BTreeSet::new(),
            counted: BTreeMap::new(),
            open: BTreeMap::new(),
            reads: BTreeMap::new(),
            last: Txn { coordinator: cx.id(), boot, number: 0 },
        };
        for record in cx.disk.log().to_vec() {
            match record {
                Record::Done(saga, work) => node.apply(saga, work),
                Record::Reached(saga, _, Stage::Ended) => _ = node.open.remove(&saga),
                Record::Reached(saga, delta, stage) => {
                    node.open.insert(saga, Open { request: None, delta, stage });
                }
            }
        }
        for saga in node.open.keys().copied().collect::<Vec<_>>() {
            node.recover(cx, saga);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.last.number += 1;
        match request {
            Request::Read => {
                self.reads.insert(self.last, id);
                self.request_sum(cx, self.last);
            }
            Request::Add { delta } => {
                let open = Open { request: Some(id), delta, stage: Stage::Ended };
                self.open.insert(self.last, open);
                self.advance(cx, self.last, Stage::Booking(0));
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Order { saga, work } => self.on_order(cx, from, saga, work),
            Message::Answer { saga, work, done } => self.on_answer(cx, from, saga, work, done),
            Message::Ask { read } => {
                let value = self.counted.values().sum();
                cx.send(from, Message::Sum { read, value });
            }
            Message::Sum { read, value } => {
                if let Some(request) = self.reads.remove(&read) {
                    cx.cancel_timer(Timer::Sum(read));
                    cx.reply(request, Response::ReadOk { value });
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Order(saga) => self.request_step(cx, saga), // rule 4
            Timer::Sum(read) => self.request_sum(cx, read),
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("seats", self.seats.len());
        shapes.value("counter", self.counted.values().sum::<i64>());
        shapes.value("open sagas", self.open.len());
    }

    fn open_work(&self) -> Vec<String> {
        self.open.keys().map(Txn::name).collect()
    }
}

/// The coordinator.
impl Saga {
    fn request_sum(&self, cx: &mut Context<Self>, read: Txn) {
        cx.send(BANK, Message::Ask { read });
        cx.set_timer(Timer::Sum(read), RETRY_INTERVAL);
    }

    /// Recovers a saga after a crash, by rolling it back if possible and resuming it otherwise.
    fn recover(&mut self, cx: &mut Context<Self>, saga: Txn) {
        match self.open.get(&saga).map(|open| open.stage) {
            // [garcia1987 §4] Rule 1. Any company may have a booking, or one may still be in
            // flight.
            Some(Stage::Booking(_)) => self.advance(cx, saga, Stage::Cancelling(COMPANIES - 1)),
            _ => self.request_step(cx, saga), // [garcia1987 §5] rule 3
        }
    }

    fn advance(&mut self, cx: &mut Context<Self>, saga: Txn, stage: Stage) {
        let Some(open) = self.open.get_mut(&saga) else { return };
        open.stage = stage;
        cx.disk.append(Record::Reached(saga, open.delta, stage));
        if matches!(stage, Stage::Booking(0) | Stage::Counting) {
            cx.sync(); // rule 2
        }
        if stage == Stage::Ended {
            self.open.remove(&saga);
            cx.cancel_timer(Timer::Order(saga));
        } else {
            self.request_step(cx, saga);
        }
    }

    /// Requests the current step and schedules a retry.
    #[track_caller]
    fn request_step(&self, cx: &mut Context<Self>, saga: Txn) {
        if let Some((to, work)) = self.current_step(cx, saga) {
            cx.send(to, Message::Order { saga, work });
            cx.set_timer(Timer::Order(saga), RETRY_INTERVAL);
        }
    }

    fn current_step(&self, cx: &Context<Self>, saga: Txn) -> Option<(NodeId, Work)> {
        let company = |number: u16| {
            let nodes = u16::try_from(cx.node_count()).unwrap_or(u16::MAX);
            NodeId((saga.coordinator.0 + number) % nodes)
        };
        let open = self.open.get(&saga)?;
        Some(match open.stage {
            Stage::Booking(number) => (company(number), Work::Book),
            Stage::Cancelling(number) => (company(number), Work::Cancel),
            Stage::Counting => (BANK, Work::Count(open.delta)),
            Stage::Ended => return None,
        })
    }

    fn on_answer(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        saga: Txn,
        work: Work,
        done: bool,
    ) {
        if self.current_step(cx, saga) != Some((from, work)) {
            return; // rule 4: this step was already acknowledged
        }
        let Some(Open { request, stage, .. }) = self.open.get(&saga).cloned() else { return };
        let next = match (stage, done) {
            (Stage::Booking(company), true) if company + 1 < COMPANIES => {
                Stage::Booking(company + 1)
            }
            (Stage::Booking(_), true) => Stage::Counting,
            // [garcia1987 §4] rule 1
            (Stage::Booking(company), false) | (Stage::Cancelling(company), _) if company > 0 => {
                Stage::Cancelling(company - 1)
            }
            _ => Stage::Ended,
        };
        self.advance(cx, saga, next);
        match (stage, done, request) {
            (Stage::Counting, _, Some(id)) => cx.reply(id, Response::AddOk),
            (Stage::Booking(_), false, Some(id)) => {
                cx.reply_error(id, ErrorCode::ABORT, "a company had no seat left");
            }
            _ => {}
        }
    }
}

/// The participants: the companies and the bank.
impl Saga {
    fn on_order(&mut self, cx: &mut Context<Self>, from: NodeId, saga: Txn, work: Work) {
        let known = match work {
            Work::Book => self.seats.contains(&saga) || self.cancelled.contains(&saga), // rule 5
            Work::Cancel => self.cancelled.contains(&saga),
            Work::Count(_) => self.counted.contains_key(&saga),
        };
        if !known {
            // A real company might be sold out. We model that by rejecting bookings at random.
            let rejected = work == Work::Book && cx.choose(8) == 0;
            let work = if rejected { Work::Cancel } else { work };
            self.apply(saga, work);
            cx.disk.append(Record::Done(saga, work));
        }
        cx.sync(); // rule 4
        self.assert_atomicity(cx, saga, work);
        let done = work != Work::Book || self.seats.contains(&saga);
        cx.send(from, Message::Answer { saga, work, done });
    }

    fn apply(&mut self, saga: Txn, work: Work) {
        match work {
            Work::Book => _ = self.seats.insert(saga),
            Work::Cancel => {
                self.seats.remove(&saga);
                self.cancelled.insert(saga);
            }
            Work::Count(delta) => _ = self.counted.insert(saga, delta),
        }
    }

    /// Asserts the parts of rule 1 that a single node can observe.
    fn assert_atomicity(&self, cx: &mut Context<Self>, saga: Txn, work: Work) {
        let gone = self.cancelled.contains(&saga);
        cx.always(!(gone && self.seats.contains(&saga)), "no seat for a saga that was cancelled");
        if gone || matches!(work, Work::Count(_)) {
            cx.agree(ATOMICITY, Fingerprint::of(&saga).0, u64::from(gone));
        }
    }
}
