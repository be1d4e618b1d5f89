//<
//! A counter that is protected by a lock that expires: the store refuses requests with an old
//! lease.
//>
//| //! Lease: a counter that is protected by a lock that expires.
//| //!
//| //! Read README.md in this folder first. There are three TODOs.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// The node that lends the lock, and the node that stores the counter. Both are workers, too.
const LENDER: NodeId = NodeId(0);
const STORE: NodeId = NodeId(1);
/// How long the lock is lent for.
const LEASE: Duration = ms(300);
/// How long a worker waits before it repeats a request.
const RETRY: RangeInclusive<Duration> = ms(100)..=ms(150);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Worker {
    /// The adds that are waiting for the lock.
    waiting: Vec<(RequestId, u64)>,
    /// The adds that are being stored, with the lock.
    adding: Vec<(RequestId, u64)>,
    /// The clients that want to know the sum.
    reading: BTreeSet<RequestId>,
    /// The request to the lender or the store that is not answered yet.
    step: Option<Message>,
    /// The name of this worker's latest attempt to get the lock.
    attempt: Attempt,
    lender: Lender,
}

/// The worker's boot number, and the attempt's number since then. No two attempts are the same.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Attempt(u64, u64);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// To the lender: may I have the lock?
    Acquire { attempt: Attempt },
    /// The answer: yes. No two leases have the same token, and later leases have larger tokens.
    Granted { attempt: Attempt, token: u64 },
    /// To the lender: I no longer need the lock.
    Release { token: u64 },
    /// To the store, without a lock: what is the sum, for this client?
    Look { client: RequestId },
    /// The answer: this is the sum.
    Seen { client: RequestId, sum: u64 },
    /// To the store: what is the sum?
    Fetch { token: u64 },
    /// The answer: this is the sum.
    Fetched { token: u64, sum: u64 },
    /// To the store: this is the sum now.
    Store { token: u64, sum: u64 },
    /// The answer: the sum is stored.
    Stored { token: u64 },
    //<
    /// The answer to `Fetch` or `Store` if a worker with a later lease has already come.
    Refused { token: u64 },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// For a worker: repeat the request.
    Retry,
    /// For a worker: ask again for the sum that a client wants to read.
    Look(RequestId),
    /// For the lender: the lease expires.
    Over,
}

/// The data on disk.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Kept {
    /// How many times this node has started.
    boots: u64,
    /// For the lender: the last token.
    lent: Option<u64>,
    //<
    /// For the store: the sum, and the largest token that it has seen.
    //>
    //| /// For the store: the sum. TODO 2: what else must survive a crash?
    sum: u64,
    newest: u64, //<
}

impl Node for Worker {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Kept, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let kept = cx.disk.get().clone();
        let (boots, lent) = (kept.boots + 1, kept.lent);
        cx.disk.set(Kept { boots, ..kept });
        cx.sync();
        Self {
            waiting: Vec::new(),
            adding: Vec::new(),
            reading: BTreeSet::new(),
            step: None,
            attempt: Attempt(boots, 0),
            lender: Lender::new(cx, lent),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                self.waiting.push((client, delta));
                self.begin(cx);
            }
            Request::Read => {
                self.reading.insert(client);
                Self::look(cx, client);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Acquire { attempt } => self.lender.on_acquire(cx, from, attempt),
            Message::Release { token } => self.lender.on_release(cx, token),
            Message::Look { client } => {
                cx.send(from, Message::Seen { client, sum: cx.disk.get().sum });
            }
            Message::Fetch { token } => Self::fetch(cx, from, token),
            Message::Store { token, sum } => Self::store(cx, from, token, sum),
            Message::Seen { client, sum } => self.on_seen(cx, client, sum),
            Message::Granted { attempt, token } => self.on_granted(cx, attempt, token),
            Message::Fetched { token, sum } => self.on_fetched(cx, token, sum),
            Message::Stored { token } => self.on_stored(cx, token),
            Message::Refused { token } => self.on_refused(cx, token), //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Retry => self.ask(cx),
            Timer::Look(client) => Self::look(cx, client),
            Timer::Over => self.lender.lend(cx),
        }
    }

    /// What must end when all faults have healed: each add gets an answer.
    fn open_work(&self) -> Vec<String> {
        let adds = self.waiting.iter().chain(&self.adding);
        adds.map(|(_, delta)| format!("an add of {delta}")).collect()
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        if let Some(token) = self.lender.lent {
            shapes.value("token", token);
        }
        if disk.get().sum > 0 {
            shapes.value("sum", disk.get().sum);
        }
    }
}

//<
/// The store.
//>
//| /// The store. TODO 1: it accepts every request from every worker.
impl Worker {
    //<
    /// Whether no larger token has come before. If so, the store remembers this token.
    fn admits(cx: &mut Context<Self>, token: u64) -> bool {
        let kept = cx.disk.get().clone();
        let newest = kept.newest.max(token);
        if newest != kept.newest {
            cx.disk.set(Kept { newest, ..kept });
        }
        token == newest
    }

    //>
    fn fetch(cx: &mut Context<Self>, from: NodeId, token: u64) {
        //<
        // A worker that reads will also write, and no other worker may write in between. So the
        // token of a read counts, too.
        let answer = if Self::admits(cx, token) {
            Message::Fetched { token, sum: cx.disk.get().sum }
        } else {
            Message::Refused { token }
        };
        cx.sync();
        cx.send(from, answer);
        //>
        //| cx.send(from, Message::Fetched { token, sum: cx.disk.get().sum });
    }

    fn store(cx: &mut Context<Self>, from: NodeId, token: u64, sum: u64) {
        //<
        let answer = if Self::admits(cx, token) {
            let kept = cx.disk.get().clone();
            cx.disk.set(Kept { sum, ..kept });
            Message::Stored { token }
        } else {
            Message::Refused { token }
        };
        //>
        //| let kept = cx.disk.get().clone();
        //| cx.disk.set(Kept { sum, ..kept });
        cx.sync();
        //| cx.send(from, Message::Stored { token });
        cx.send(from, answer); //<
    }
}

/// A worker.
impl Worker {
    fn look(cx: &mut Context<Self>, client: RequestId) {
        cx.send(STORE, Message::Look { client });
        cx.set_timer(Timer::Look(client), RETRY);
    }

    fn on_seen(&mut self, cx: &mut Context<Self>, client: RequestId, sum: u64) {
        cx.cancel_timer(Timer::Look(client));
        if self.reading.remove(&client) {
            cx.reply(client, Response::ReadOk { value: sum });
        }
    }

    /// Asks for the lock, unless another step is in progress.
    fn begin(&mut self, cx: &mut Context<Self>) {
        if self.step.is_none() && !self.waiting.is_empty() {
            self.attempt.1 += 1;
            self.go_on(cx, Message::Acquire { attempt: self.attempt });
        }
    }

    fn on_granted(&mut self, cx: &mut Context<Self>, attempt: Attempt, token: u64) {
        if self.step == Some(Message::Acquire { attempt }) {
            self.go_on(cx, Message::Fetch { token });
        } // else the answer is late, or a duplicate: its lease expires by itself
    }

    fn on_fetched(&mut self, cx: &mut Context<Self>, token: u64, sum: u64) {
        if self.step == Some(Message::Fetch { token }) {
            self.adding = std::mem::take(&mut self.waiting);
            let added: u64 = self.adding.iter().map(|(_, delta)| delta).sum();
            self.go_on(cx, Message::Store { token, sum: sum + added });
        }
    }

    fn on_stored(&mut self, cx: &mut Context<Self>, token: u64) {
        if self.is_storing(token) {
            for (client, _) in std::mem::take(&mut self.adding) {
                cx.reply(client, Response::AddOk);
            }
            self.finish(cx, token);
        }
    }

    //<
    fn on_refused(&mut self, cx: &mut Context<Self>, token: u64) {
        if self.step == Some(Message::Fetch { token }) {
            self.finish(cx, token); // nothing was written, so start again
        } else if self.is_storing(token) {
            // The store may have accepted an earlier copy of this request, so the outcome is
            // unknown.
            for (client, _) in std::mem::take(&mut self.adding) {
                cx.reply_error(client, ErrorCode::TIMEOUT, "the lease ran out");
            }
            self.finish(cx, token);
        }
    }
    //>
    //| // TODO 3: what does a worker know when it is refused, and what does it answer its clients?

    fn is_storing(&self, token: u64) -> bool {
        matches!(self.step, Some(Message::Store { token: mine, .. }) if mine == token)
    }

    fn finish(&mut self, cx: &mut Context<Self>, token: u64) {
        self.step = None;
        cx.send(LENDER, Message::Release { token });
        self.begin(cx);
    }

    fn go_on(&mut self, cx: &mut Context<Self>, step: Message) {
        self.step = Some(step);
        self.ask(cx);
    }

    /// Sends the request of the current step, for the first time or again.
    fn ask(&self, cx: &mut Context<Self>) {
        if let Some(step) = &self.step {
            let is_acquire = matches!(step, Message::Acquire { .. });
            cx.send(if is_acquire { LENDER } else { STORE }, step.clone());
            cx.set_timer(Timer::Retry, RETRY);
        }
    }
}

// From here on: the lender of the lock. It is correct as it is.

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Lender {
    /// The token of the lease that has not expired, as far as the lender knows.
    lent: Option<u64>,
    /// The workers that wait for the lock.
    queue: Vec<(NodeId, Attempt)>,
}

impl Lender {
    fn new(cx: &mut Context<Worker>, lent: Option<u64>) -> Self {
        // The start of the last lease is not on disk, so wait for its full length.
        if lent.is_some() {
            cx.set_timer(Timer::Over, LEASE);
        }
        Self { lent, queue: Vec::new() }
    }

    fn on_acquire(&mut self, cx: &mut Context<Worker>, from: NodeId, attempt: Attempt) {
        match self.queue.iter_mut().find(|(node, _)| *node == from) {
            Some((_, latest)) => *latest = attempt,
            None => self.queue.push((from, attempt)),
        }
        if self.lent.is_none() {
            self.lend(cx);
        }
    }

    fn on_release(&mut self, cx: &mut Context<Worker>, token: u64) {
        if self.lent == Some(token) {
            self.lend(cx);
        }
    }

    /// The lock is free: lends it to the worker that has waited longest.
    fn lend(&mut self, cx: &mut Context<Worker>) {
        self.lent = None;
        if !self.queue.is_empty() {
            let (to, attempt) = self.queue.remove(0);
            let kept = cx.disk.get().clone();
            let token = kept.lent.map_or(1, |last| last + 1);
            cx.disk.set(Kept { lent: Some(token), ..kept });
            cx.sync();
            self.lent = Some(token);
            cx.set_timer(Timer::Over, LEASE);
            cx.send(to, Message::Granted { attempt, token });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Worker>()
}
