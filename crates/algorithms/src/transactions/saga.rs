//! Sagas: a sequence of small transactions, each of which can be undone.
//!
//! PROBLEM     A journey needs a seat from one company, a bed from another, and a payment. None of
//!             the three companies will hold a lock for the others, and the last may refuse.
//! IDEA        Execute one step after the other, each as a finished transaction. If a company
//!             refuses, undo the earlier steps by further transactions: their *compensations*
//!             (García-Molina and Salem 1987). A step that cannot be undone comes last: here it
//!             adds to a counter, which every client may read.
//! RULES       1. Either all steps are executed, or all executed steps are compensated, the newest
//!                first [garcia1987 §4].
//!             2. The stage of a saga is synced before the first step is requested, and before the
//!                last one, the point of no return. After a crash the saga is undone or continued.
//!             3. From the step that cannot be undone, the saga only goes forward [garcia1987 §5].
//!             4. Every step and compensation is requested until it is confirmed, and executed
//!                once.
//!             5. A compensation may overtake its step, which must then not be executed. So a
//!                company remembers cancelled steps. It also remembers refused ones, and refuses
//!                them again.
//! MESSAGES    Order  { saga, work }        coordinator to company or bank: do this
//!             Answer { saga, work, done }  back: it is done, or it never will be
//!             Ask    { read }              to the bank: what is the sum?
//!             Sum    { read, value }       back
//! COST        A round trip and a sync for each step, and two syncs of the coordinator.
//! CAVEATS     There is no isolation: between a step and its compensation, others see a taken seat,
//!             and may be refused because of it. Every compensation must succeed in the end: no
//!             protocol can guarantee that, only the designer of the compensation. Seats and
//!             payments are remembered forever.
//! READ NEXT   presumed_abort.rs for the price of isolation

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::transactions::Txn;
use splitbrain_core::workload::pn_counter::{PnCounter, Request, Response};
use splitbrain_core::{Context, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The rule that all nodes assert together.
const ONE_END: &str = "a saga is counted or cancelled: the saga is {value:counted|cancelled}";

/// The time to wait before an order is repeated.
const RETRY: Duration = ms(100);
/// The node that keeps the counter.
const BANK: NodeId = NodeId(0);
/// The number of companies from which a saga needs a seat before it may add to the counter.
const COMPANIES: u16 = 2;

/// A node: a company, and the coordinator of its clients' sagas. Node n1 is also the bank.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Saga {
    /// The sagas that have a seat here.
    seats: BTreeSet<Txn>,
    /// The sagas that must never get a seat here.
    cancelled: BTreeSet<Txn>,
    /// The amounts that were counted here, by saga.
    counted: BTreeMap<Txn, i64>,
    /// The coordinator's unfinished sagas.
    open: BTreeMap<Txn, Open>,
    /// The clients that wait for the sum.
    reads: BTreeMap<Txn, RequestId>,
    /// The name of the coordinator's last saga or read.
    last: Txn,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    /// The client, unless the coordinator has crashed since the request.
    request: Option<RequestId>,
    delta: i64,
    stage: Stage,
}

/// The stage of a saga: the work that is requested now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// A seat from this company.
    Booking(u16),
    /// The addition at the bank. From here the saga cannot go back.
    Counting,
    /// The cancellation at this company, and then at those before it.
    Cancelling(u16),
    /// No more work.
    Ended,
}

/// One step of a saga.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Work {
    /// Reserve a seat.
    Book,
    /// The compensation: cancel the seat.
    Cancel,
    /// Add this amount.
    Count(i64),
}

/// A record on disk, of a company or of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// This work was done here.
    Done(Txn, Work),
    /// The coordinator's saga, with its amount, has reached this stage.
    Reached(Txn, i64, Stage),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Do this work.
    Order {
        /// The saga.
        saga: Txn,
        /// The work.
        work: Work,
    },
    /// The work is done, or never will be.
    Answer {
        /// The saga.
        saga: Txn,
        /// The work from the order.
        work: Work,
        /// Whether it is done.
        done: bool,
    },
    /// What is the sum?
    Ask {
        /// The name of the read, for the answer. Names are unique, so an old answer is never taken
        /// for a new one.
        read: Txn,
    },
    /// This is the sum.
    Sum {
        /// The name of the read.
        read: Txn,
        /// The sum.
        value: i64,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// An order was not answered: repeat it.
    Order(Txn),
    /// A read was not answered: repeat it.
    Sum(Txn),
}

impl Node for Saga {
    type Api = PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and the records.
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
                Record::Done(saga, work) => node.work(saga, work),
                Record::Reached(saga, _, Stage::Ended) => _ = node.open.remove(&saga),
                Record::Reached(saga, delta, stage) => {
                    node.open.insert(saga, Open { request: None, delta, stage });
                }
            }
        }
        for saga in node.open.keys().copied().collect::<Vec<_>>() {
            node.go_on(cx, saga);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.last.number += 1;
        match request {
            Request::Read => {
                self.reads.insert(self.last, id);
                self.ask(cx, self.last);
            }
            Request::Add { delta } => {
                let open = Open { request: Some(id), delta, stage: Stage::Ended };
                self.open.insert(self.last, open);
                self.reach(cx, self.last, Stage::Booking(0));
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
            Timer::Order(saga) => self.order(cx, saga), // rule 4
            Timer::Sum(read) => self.ask(cx, read),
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
    fn ask(&self, cx: &mut Context<Self>, read: Txn) {
        cx.send(BANK, Message::Ask { read });
        cx.set_timer(Timer::Sum(read), RETRY);
    }

    /// Continues a saga after a crash: back if possible, otherwise forward.
    fn go_on(&mut self, cx: &mut Context<Self>, saga: Txn) {
        match self.open.get(&saga).map(|open| open.stage) {
            // [garcia1987 §4] Rule 1. Any company may have got an order, or may still get one.
            Some(Stage::Booking(_)) => self.reach(cx, saga, Stage::Cancelling(COMPANIES - 1)),
            _ => self.order(cx, saga), // [garcia1987 §5] rule 3
        }
    }

    fn reach(&mut self, cx: &mut Context<Self>, saga: Txn, stage: Stage) {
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
            self.order(cx, saga);
        }
    }

    /// Orders the work of the current stage, and repeats the order until it is confirmed.
    #[track_caller]
    fn order(&self, cx: &mut Context<Self>, saga: Txn) {
        if let Some((to, work)) = self.next(cx, saga) {
            cx.send(to, Message::Order { saga, work });
            cx.set_timer(Timer::Order(saga), RETRY);
        }
    }

    fn next(&self, cx: &Context<Self>, saga: Txn) -> Option<(NodeId, Work)> {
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
        if self.next(cx, saga) != Some((from, work)) {
            return; // rule 4: this work was already confirmed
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
        self.reach(cx, saga, next);
        match (stage, done, request) {
            (Stage::Counting, _, Some(id)) => cx.reply(id, Response::AddOk),
            (Stage::Booking(_), false, Some(id)) => {
                cx.reply_error(id, ErrorCode::ABORT, "a company had no seat left");
            }
            _ => {}
        }
    }
}

/// A company, and the bank.
impl Saga {
    fn on_order(&mut self, cx: &mut Context<Self>, from: NodeId, saga: Txn, work: Work) {
        let known = match work {
            Work::Book => self.seats.contains(&saga) || self.cancelled.contains(&saga), // rule 5
            Work::Cancel => self.cancelled.contains(&saga),
            Work::Count(_) => self.counted.contains_key(&saga),
        };
        if !known {
            // Any company may have a reason to refuse. Here, chance decides.
            let refuses = work == Work::Book && cx.choose(8) == 0;
            let work = if refuses { Work::Cancel } else { work };
            self.work(saga, work);
            cx.disk.append(Record::Done(saga, work));
        }
        cx.sync(); // rule 4
        self.check(cx, saga, work);
        let done = work != Work::Book || self.seats.contains(&saga);
        cx.send(from, Message::Answer { saga, work, done });
    }

    fn work(&mut self, saga: Txn, work: Work) {
        match work {
            Work::Book => _ = self.seats.insert(saga),
            Work::Cancel => {
                self.seats.remove(&saga);
                self.cancelled.insert(saga);
            }
            Work::Count(delta) => _ = self.counted.insert(saga, delta),
        }
    }

    /// Asserts rule 1, as far as one node can see it.
    fn check(&self, cx: &mut Context<Self>, saga: Txn, work: Work) {
        let gone = self.cancelled.contains(&saga);
        cx.always(!(gone && self.seats.contains(&saga)), "no seat for a saga that was cancelled");
        if gone || matches!(work, Work::Count(_)) {
            cx.agree(ONE_END, Fingerprint::of(&saga).0, u64::from(gone));
        }
    }
}
