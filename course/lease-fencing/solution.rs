//<
//! A counter protected by leases and fencing tokens: the store rejects requests with a stale token.
//>
//| //! Leases: a counter protected by a lock that expires.
//| //!
//| //! Read README.md in this directory first. There are three TODOs.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms}; //<

/// The nodes that grant the lock and store the counter. Both also act as workers.
const LOCK_SERVER: NodeId = NodeId(0);
const STORE: NodeId = NodeId(1);
/// How long a lease lasts.
const LEASE_DURATION: Duration = ms(300);
/// How long a worker waits for a response before retrying.
const RETRY_INTERVAL: RangeInclusive<Duration> = ms(100)..=ms(150);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Worker {
    /// The adds that are waiting for the lock.
    waiting: Vec<(RequestId, u64)>,
    /// The adds that are being written under the current lease.
    adding: Vec<(RequestId, u64)>,
    /// The clients that are waiting to read the sum.
    reading: BTreeSet<RequestId>,
    /// The outstanding request to the lock server or the store.
    step: Option<Message>,
    /// This worker's latest attempt to acquire the lock.
    attempt: Attempt,
    lock_server: LockServer,
}

/// Identifies one of a worker's attempts by its boot count and a sequence number within that boot.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Attempt(u64, u64);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Asks the lock server for a lease.
    Acquire { attempt: Attempt },
    /// Grants a lease. Its fencing token is higher than that of every earlier lease.
    Granted { attempt: Attempt, token: u64 },
    /// Tells the lock server that a lease is no longer needed.
    Release { token: u64 },
    /// Reads the sum from the store on behalf of a client, without taking the lock.
    Get { client: RequestId },
    /// The store's response, with the current sum.
    Value { client: RequestId, sum: u64 },
    /// Reads the sum from the store while holding the lock.
    Fetch { token: u64 },
    /// The store's response, with the current sum.
    Fetched { token: u64, sum: u64 },
    /// Writes a new sum to the store.
    Store { token: u64, sum: u64 },
    /// Acknowledges a `Store`.
    Stored { token: u64 },
    //<
    /// Rejects a `Fetch` or `Store`, because the store has already seen a higher token.
    Rejected { token: u64 },
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// On a worker, resends the outstanding request.
    Retry,
    /// On a worker, retries a client's read.
    Get(RequestId),
    /// On the lock server, ends the current lease.
    LeaseExpiry,
}

/// The state that survives a crash.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct PersistentState {
    /// How many times this node has started.
    boots: u64,
    /// On the lock server, the last token issued.
    last_token: Option<u64>,
    //<
    /// On the store, the sum and the highest token seen.
    //>
    //| /// On the store, the sum. TODO 2: what else must survive a crash?
    sum: u64,
    max_token: u64, //<
}

impl Node for Worker {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<PersistentState, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let state = cx.disk.get().clone();
        let (boots, last_token) = (state.boots + 1, state.last_token);
        cx.disk.set(PersistentState { boots, ..state });
        cx.sync();
        Self {
            waiting: Vec::new(),
            adding: Vec::new(),
            reading: BTreeSet::new(),
            step: None,
            attempt: Attempt(boots, 0),
            lock_server: LockServer::new(cx, last_token),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                self.waiting.push((client, delta));
                self.acquire_lock(cx);
            }
            Request::Read => {
                self.reading.insert(client);
                Self::send_get(cx, client);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Acquire { attempt } => self.lock_server.on_acquire(cx, from, attempt),
            Message::Release { token } => self.lock_server.on_release(cx, token),
            Message::Get { client } => {
                cx.send(from, Message::Value { client, sum: cx.disk.get().sum });
            }
            Message::Fetch { token } => Self::fetch(cx, from, token),
            Message::Store { token, sum } => Self::store(cx, from, token, sum),
            Message::Value { client, sum } => self.on_value(cx, client, sum),
            Message::Granted { attempt, token } => self.on_granted(cx, attempt, token),
            Message::Fetched { token, sum } => self.on_fetched(cx, token, sum),
            Message::Stored { token } => self.on_stored(cx, token),
            Message::Rejected { token } => self.on_rejected(cx, token), //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Retry => self.send_step(cx),
            Timer::Get(client) => Self::send_get(cx, client),
            Timer::LeaseExpiry => self.lock_server.grant_next(cx),
        }
    }

    /// Lists the unfinished adds, all of which must complete once the faults have healed.
    fn open_work(&self) -> Vec<String> {
        let adds = self.waiting.iter().chain(&self.adding);
        adds.map(|(_, delta)| format!("an add of {delta}")).collect()
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        if let Some(token) = self.lock_server.active_token {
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
    /// Returns whether `token` is at least as high as every token seen so far, and records it if
    /// so.
    fn check_token(cx: &mut Context<Self>, token: u64) -> bool {
        let state = cx.disk.get().clone();
        let max_token = state.max_token.max(token);
        if max_token != state.max_token {
            cx.disk.set(PersistentState { max_token, ..state });
        }
        token == max_token
    }

    //>
    fn fetch(cx: &mut Context<Self>, from: NodeId, token: u64) {
        //<
        // Fence reads too. This worker is about to write a sum based on what it reads, so an
        // earlier lease holder must not be able to write in between.
        let response = if Self::check_token(cx, token) {
            Message::Fetched { token, sum: cx.disk.get().sum }
        } else {
            Message::Rejected { token }
        };
        cx.sync();
        cx.send(from, response);
        //>
        //| cx.send(from, Message::Fetched { token, sum: cx.disk.get().sum });
    }

    fn store(cx: &mut Context<Self>, from: NodeId, token: u64, sum: u64) {
        //<
        let response = if Self::check_token(cx, token) {
            let state = cx.disk.get().clone();
            cx.disk.set(PersistentState { sum, ..state });
            Message::Stored { token }
        } else {
            Message::Rejected { token }
        };
        //>
        //| let state = cx.disk.get().clone();
        //| cx.disk.set(PersistentState { sum, ..state });
        cx.sync();
        //| cx.send(from, Message::Stored { token });
        cx.send(from, response); //<
    }
}

/// A worker.
impl Worker {
    fn send_get(cx: &mut Context<Self>, client: RequestId) {
        cx.send(STORE, Message::Get { client });
        cx.set_timer(Timer::Get(client), RETRY_INTERVAL);
    }

    fn on_value(&mut self, cx: &mut Context<Self>, client: RequestId, sum: u64) {
        cx.cancel_timer(Timer::Get(client));
        if self.reading.remove(&client) {
            cx.reply(client, Response::ReadOk { value: sum });
        }
    }

    /// Requests the lock if there are adds waiting and no other step is in progress.
    fn acquire_lock(&mut self, cx: &mut Context<Self>) {
        if self.step.is_none() && !self.waiting.is_empty() {
            self.attempt.1 += 1;
            self.start_step(cx, Message::Acquire { attempt: self.attempt });
        }
    }

    fn on_granted(&mut self, cx: &mut Context<Self>, attempt: Attempt, token: u64) {
        if self.step == Some(Message::Acquire { attempt }) {
            self.start_step(cx, Message::Fetch { token });
        } // otherwise the grant is late or a duplicate, and its lease will simply expire
    }

    fn on_fetched(&mut self, cx: &mut Context<Self>, token: u64, sum: u64) {
        if self.step == Some(Message::Fetch { token }) {
            self.adding = std::mem::take(&mut self.waiting);
            let added: u64 = self.adding.iter().map(|(_, delta)| delta).sum();
            self.start_step(cx, Message::Store { token, sum: sum + added });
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
    fn on_rejected(&mut self, cx: &mut Context<Self>, token: u64) {
        if self.step == Some(Message::Fetch { token }) {
            self.finish(cx, token); // nothing was written, so start again
        } else if self.is_storing(token) {
            // The store may have accepted this write before rejecting a retry, so the outcome is
            // unknown.
            for (client, _) in std::mem::take(&mut self.adding) {
                cx.reply_error(client, ErrorCode::TIMEOUT, "the lease ran out");
            }
            self.finish(cx, token);
        }
    }
    //>
    //| // TODO 3: what does a rejection tell a worker, and how should it respond to its clients?

    fn is_storing(&self, token: u64) -> bool {
        matches!(self.step, Some(Message::Store { token: mine, .. }) if mine == token)
    }

    fn finish(&mut self, cx: &mut Context<Self>, token: u64) {
        self.step = None;
        cx.send(LOCK_SERVER, Message::Release { token });
        self.acquire_lock(cx);
    }

    fn start_step(&mut self, cx: &mut Context<Self>, step: Message) {
        self.step = Some(step);
        self.send_step(cx);
    }

    /// Sends or resends the request for the current step.
    fn send_step(&self, cx: &mut Context<Self>) {
        if let Some(step) = &self.step {
            let is_acquire = matches!(step, Message::Acquire { .. });
            cx.send(if is_acquire { LOCK_SERVER } else { STORE }, step.clone());
            cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        }
    }
}

// The rest of this file implements the lock server. You don't need to change it.

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct LockServer {
    /// The token of the lease that may still be active.
    active_token: Option<u64>,
    /// The workers that are waiting for the lock.
    queue: Vec<(NodeId, Attempt)>,
}

impl LockServer {
    fn new(cx: &mut Context<Worker>, active_token: Option<u64>) -> Self {
        // The last lease's start time is not persisted, so wait for a full lease duration.
        if active_token.is_some() {
            cx.set_timer(Timer::LeaseExpiry, LEASE_DURATION);
        }
        Self { active_token, queue: Vec::new() }
    }

    fn on_acquire(&mut self, cx: &mut Context<Worker>, from: NodeId, attempt: Attempt) {
        match self.queue.iter_mut().find(|(node, _)| *node == from) {
            Some((_, latest)) => *latest = attempt,
            None => self.queue.push((from, attempt)),
        }
        if self.active_token.is_none() {
            self.grant_next(cx);
        }
    }

    fn on_release(&mut self, cx: &mut Context<Worker>, token: u64) {
        if self.active_token == Some(token) {
            self.grant_next(cx);
        }
    }

    /// Ends the current lease, and grants the lock to the worker that has waited longest.
    fn grant_next(&mut self, cx: &mut Context<Worker>) {
        self.active_token = None;
        if !self.queue.is_empty() {
            let (to, attempt) = self.queue.remove(0);
            let state = cx.disk.get().clone();
            let token = state.last_token.map_or(1, |last| last + 1);
            cx.disk.set(PersistentState { last_token: Some(token), ..state });
            cx.sync();
            self.active_token = Some(token);
            cx.set_timer(Timer::LeaseExpiry, LEASE_DURATION);
            cx.send(to, Message::Granted { attempt, token });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Worker>()
}
//|
//| /// Run these with `cargo test --bin lease-fencing`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|
//|     use super::*;
//|
//|     // Add a test with more workers.
//|     #[test]
//|     fn no_update_is_lost_when_workers_pause() {
//|         Test::<Worker>::new().nodes(4).seeds(0..20).run().assert_valid();
//|     }
//| }
