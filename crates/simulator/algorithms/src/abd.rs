//! ABD, a multi-reader, multi-writer register that tolerates the failure of any minority.
//!
//! Nodes may be down, slow or partitioned, and it is impossible to tell which. Each key must still
//! behave like a single register, whichever node a client contacts. A read returns the latest
//! write, and once it has returned a value, no later read returns an older one.
//!
//! Any two majorities overlap, so ABD reads from and writes to a majority without waiting for any
//! particular node. Every value has a timestamp that determines which one is newer
//! (Attiya et al. 1995). To support multiple writers, a writer first queries for the highest
//! timestamp, and ties are broken by writer ID (Lynch and Shvartsman 1997).
//!
//! Each read or write takes two round trips and 4(n - 1) messages, plus a sync on every replica
//! that stores a new version.
//!
//! # Rules
//!
//! 1. A write queries a majority for the highest timestamp, then stores its value on a majority
//!    with a higher one ("read-impose write-consult-majority" [cachin2011 §4.4]).
//! 2. A read queries a majority for the newest value and writes it back to a majority before
//!    returning. Otherwise, a later read could reach a majority that does not have the value yet.
//! 3. A replica overwrites its copy only with a newer version.
//! 4. No two writes share a timestamp. The coordinator stores each version locally before sending
//!    it, and picks a timestamp higher than its own copy's. This keeps timestamps unique across
//!    concurrent clients and restarts.
//! 5. A replica persists a version before acknowledging it [cachin2011 §4.5], so that it survives
//!    even if the whole majority crashes.
//! 6. Each replica's response counts once, and only for the phase that it belongs to. Phase IDs are
//!    never reused, even after a restart.
//!
//! # Limitations
//!
//! Compare-and-set requests fail with "not supported". Registers have consensus number 1, whereas
//! compare-and-set solves consensus for any number of processes (Herlihy 1991), so it needs a
//! protocol such as Raft or Paxos.
//!
//! A request is retried until a majority is reachable, even after its client has given up. Pending
//! requests and the log grow without bound. A replica that loses synced data violates rule 5, and
//! would have to recover every key from a majority of the others before responding again.
//!
//! See `primary_backup.rs` for what goes wrong without quorums.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a majority before resending to the replicas that have not responded.
const RETRY_INTERVAL: Duration = ms(200);

/// A replica of every key, which also coordinates the requests that it receives from clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Abd {
    /// This replica's version of each key, all of which are also on disk.
    copies: BTreeMap<u64, Version>,
    /// The operations in progress, keyed by their current phase.
    open: BTreeMap<Phase, Operation>,
    /// The ID of the most recently started phase.
    phase: Phase,
}

/// A timestamped value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Version {
    /// The timestamp, which determines which of two versions is newer.
    pub stamp: Stamp,
    /// The value of the register.
    pub value: u64,
}

/// A logical timestamp, ordered by counter and then by writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// One more than the largest counter that its writer had seen.
    pub counter: u64,
    /// The node that coordinated the write.
    pub writer: NodeId,
}

/// Identifies one of a coordinator's round trips.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Phase {
    /// The coordinator's boot number, which lets it ignore responses from before a restart.
    pub boot: u64,
    /// The phase's sequence number within that boot.
    pub number: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks a replica for its current version.
    Query {
        /// The phase ID, which is echoed in the response.
        phase: Phase,
        /// The key.
        key: u64,
    },
    /// Asks a replica to store a version if it is newer than its own.
    Update {
        /// The phase ID, which is echoed in the response.
        phase: Phase,
        /// The key.
        key: u64,
        /// The version.
        version: Version,
    },
    /// The response to `Query` or `Update`, with the replica's current version.
    Answer {
        /// The phase ID from the request.
        phase: Phase,
        /// The version, unless the key was never written.
        held: Option<Version>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Resends a phase's request to the replicas that have not responded.
    Retry(Phase),
}

/// A client's request in progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Operation {
    request: RequestId,
    key: u64,
    goal: Goal,
    step: Step,
    /// The replicas that have responded in this phase.
    answered: BTreeSet<NodeId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Goal {
    Read,
    Write(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    /// Querying a majority. Holds the newest version seen so far.
    Query(Option<Version>),
    /// Storing this version on a majority.
    Update(Version),
}

impl Node for Abd {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and every version that this replica has stored.
    type Disk = Wal<u64, (u64, Version)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot); // rule 6
        cx.sync();
        let copies = cx.disk.log().iter().copied().collect(); // a key's last version is the newest
        Self { copies, open: BTreeMap::new(), phase: Phase { boot, number: 0 } }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Read { key } => self.query(cx, id, key, Goal::Read),
            Request::Write { key, value } => self.query(cx, id, key, Goal::Write(value)),
            Request::Cas { .. } => {
                cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "registers cannot compare and set");
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Query { phase, key } => {
                cx.send(from, Message::Answer { phase, held: self.copies.get(&key).copied() });
            }
            Message::Update { phase, key, version } => {
                self.store_if_newer(cx, key, version);
                cx.send(from, Message::Answer { phase, held: self.copies.get(&key).copied() });
            }
            Message::Answer { phase, held } => self.on_answer(cx, from, phase, held),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(phase): Timer) {
        if let Some(operation) = self.open.get(&phase) {
            for replica in cx.peers().filter(|peer| !operation.answered.contains(peer)) {
                cx.send(replica, operation.message(phase));
            }
            cx.set_timer(Timer::Retry(phase), RETRY_INTERVAL);
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let copy = |(key, Version { stamp, value }): (&u64, &Version)| {
            (key_name(*key), format!("{value} ({}, {})", stamp.counter, stamp.writer))
        };
        shapes.table("copies", self.copies.iter().map(copy));
        if let Some(Operation { step, answered, .. }) = self.open.values().next_back() {
            let phase = if matches!(step, Step::Query(_)) { "query" } else { "update" };
            let answered: Vec<String> = answered.iter().map(NodeId::to_string).collect();
            shapes.value("answers", format_args!("{phase}: {}", answered.join(" ")));
        }
    }
}

/// The replica.
impl Abd {
    /// Stores `version` if it is newer than the local copy. Once this returns, it is safe to
    /// acknowledge the update.
    fn store_if_newer(&mut self, cx: &mut Context<Self>, key: u64, version: Version) {
        if self.copies.get(&key).is_none_or(|held| held.stamp < version.stamp) {
            self.copies.insert(key, version); // never go back to an older version
            cx.disk.append((key, version));
            cx.sync(); // persist before acknowledging
        }
    }
}

/// The coordinator.
impl Abd {
    /// Starts the first phase of a read or write, which finds the newest version.
    fn query(&mut self, cx: &mut Context<Self>, request: RequestId, key: u64, goal: Goal) {
        let step = Step::Query(self.copies.get(&key).copied());
        self.start_phase(cx, Operation { request, key, goal, step, answered: BTreeSet::new() });
    }

    /// Starts the second phase of a read or write, which stores a version on a majority.
    fn update(&mut self, cx: &mut Context<Self>, mut operation: Operation, version: Version) {
        self.store_if_newer(cx, operation.key, version); // rule 4
        operation.step = Step::Update(version);
        operation.answered.clear(); // rule 6
        self.start_phase(cx, operation);
    }

    /// Broadcasts the operation's next request and counts this node as the first response.
    fn start_phase(&mut self, cx: &mut Context<Self>, operation: Operation) {
        self.phase.number += 1;
        let phase = self.phase;
        cx.broadcast(operation.message(phase));
        cx.set_timer(Timer::Retry(phase), RETRY_INTERVAL);
        self.open.insert(phase, operation);
        self.on_answer(cx, cx.id(), phase, None);
    }

    fn on_answer(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        phase: Phase,
        held: Option<Version>,
    ) {
        let Some(operation) = self.open.get_mut(&phase) else {
            return; // rule 6: the phase is over
        };
        operation.answered.insert(from);
        if let Step::Query(newest) = &mut operation.step {
            *newest = held.max(*newest);
        }

        let quorum = cx.majority();
        if operation.answered.len() >= quorum {
            cx.cancel_timer(Timer::Retry(phase));
            if let Some(operation) = self.open.remove(&phase) {
                self.next_step(cx, operation);
            }
        }
    }

    /// Advances an operation once a majority has responded.
    fn next_step(&mut self, cx: &mut Context<Self>, operation: Operation) {
        let request = operation.request;
        match (operation.step, operation.goal) {
            (Step::Query(None), Goal::Read) => {
                cx.reply_error(request, ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
            }
            (Step::Query(Some(newest)), Goal::Read) => {
                self.update(cx, operation, newest); // rule 2
            }
            (Step::Query(newest), Goal::Write(value)) => {
                let reported = counter_of(newest);
                let stored = counter_of(self.copies.get(&operation.key).copied()); // rule 4

                let counter = reported.max(stored) + 1;
                let stamp = Stamp { counter, writer: cx.id() };
                self.update(cx, operation, Version { stamp, value }); // rule 1
            }
            (Step::Update(version), Goal::Read) => {
                cx.reply(request, Response::ReadOk { value: version.value });
            }
            (Step::Update(_), Goal::Write(_)) => cx.reply(request, Response::WriteOk),
        }
    }
}

impl Operation {
    const fn message(&self, phase: Phase) -> Message {
        let key = self.key;
        match self.step {
            Step::Query(_) => Message::Query { phase, key },
            Step::Update(version) => Message::Update { phase, key, version },
        }
    }
}

/// A version's counter, or 0 if the key was never written.
fn counter_of(version: Option<Version>) -> u64 {
    version.map_or(0, |version| version.stamp.counter)
}
