//! A variant of ABD that uses the same message for both phases.
//!
//! Each request carries the coordinator's newest version. The replica stores it if it is newer than
//! its own, and replies with the version that it now has. A read therefore takes only one round
//! trip, unless a replica in the quorum is ahead of the coordinator.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a quorum before retrying the replicas that have not replied.
const RETRY_INTERVAL: Duration = ms(200);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Abd {
    /// This replica's version of each key, which is also stored on disk.
    registers: BTreeMap<u64, Version>,
    pending: BTreeMap<Round, Operation>,
    /// The most recently started round.
    round: Round,
}

/// A timestamped value. Versions are ordered by counter, and the writer's ID breaks ties.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Version {
    counter: u64,
    writer: NodeId,
    value: u64,
}

/// Identifies a round by the node's boot count and a sequence number within that boot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Round(u64, u64);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Sends the coordinator's newest version and asks for the replica's.
    Compare { round: Round, key: u64, newest: Option<Version> },
    /// Returns the replica's version, which is at least as new as the one in the request.
    Newest { round: Round, newest: Option<Version> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry(Round),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Operation {
    client: RequestId,
    key: u64,
    next: NextStep,
    /// The version sent in this round. Every responder has this version or a newer one.
    sent: Option<Version>,
    /// The newest version among the replies.
    found: Option<Version>,
    responders: BTreeSet<NodeId>,
}

/// What to do once a majority has replied.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum NextStep {
    Read,
    Write(u64),
    /// Send this response to the client.
    Reply(Response),
}

impl Node for Abd {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The boot count, and a log of every version that this replica has stored.
    type Disk = Wal<u64, (u64, Version)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let registers = cx.disk.log().iter().copied().collect(); // the last entry for a key wins
        Self { registers, pending: BTreeMap::new(), round: Round(boot, 0) }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        let (key, next) = match request {
            Request::Read { key } => (key, NextStep::Read),
            Request::Write { key, value } => (key, NextStep::Write(value)),
            Request::Cas { .. } => {
                let why = "registers cannot compare and set";
                return cx.reply_error(client, ErrorCode::NOT_SUPPORTED, why);
            }
        };
        self.compare(cx, client, key, next, self.registers.get(&key).copied());
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Compare { round, key, newest } => {
                self.store_if_newer(cx, key, newest);
                let newest = self.registers.get(&key).copied();
                cx.send(from, Message::Newest { round, newest });
            }
            Message::Newest { round, newest } => self.on_newest(cx, from, round, newest),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(round): Timer) {
        if let Some(Operation { key, sent, responders, .. }) = self.pending.get(&round) {
            for replica in cx.peers().filter(|peer| !responders.contains(peer)) {
                cx.send(replica, Message::Compare { round, key: *key, newest: *sent });
            }
            cx.set_timer(Timer::Retry(round), RETRY_INTERVAL);
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let describe = |v: &Version| format!("{} @{},{}", v.value, v.counter, v.writer);
        shapes.table(
            "registers",
            self.registers.iter().map(|(key, v)| (key_name(*key), describe(v))),
        );
    }
}

impl Abd {
    /// Stores `version` and syncs it to disk, if it is newer than the local one.
    fn store_if_newer(&mut self, cx: &mut Context<Self>, key: u64, version: Option<Version>) {
        if let Some(version) = version
            && self.registers.get(&key).is_none_or(|copy| *copy < version)
        {
            self.registers.insert(key, version);
            cx.disk.append((key, version));
            cx.sync();
        }
    }

    /// Stores `newest`, sends it to the other replicas and asks for their versions.
    fn compare(
        &mut self,
        cx: &mut Context<Self>,
        client: RequestId,
        key: u64,
        next: NextStep,
        newest: Option<Version>,
    ) {
        self.store_if_newer(cx, key, newest);
        self.round.1 += 1;
        let round = self.round;
        let responders = BTreeSet::new();
        let operation = Operation { client, key, next, sent: newest, found: None, responders };
        self.pending.insert(round, operation);
        cx.broadcast(Message::Compare { round, key, newest });
        cx.set_timer(Timer::Retry(round), RETRY_INTERVAL);
        self.on_newest(cx, cx.id(), round, newest);
    }

    fn on_newest(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        round: Round,
        newest: Option<Version>,
    ) {
        let Some(operation) = self.pending.get_mut(&round) else { return }; // the round is over
        operation.responders.insert(from);
        operation.found = operation.found.max(newest);
        if operation.responders.len() >= cx.majority()
            && let Some(operation) = self.pending.remove(&round)
        {
            cx.cancel_timer(Timer::Retry(round));
            self.on_quorum(cx, operation);
        }
    }

    /// Advances an operation once a majority has replied.
    fn on_quorum(&mut self, cx: &mut Context<Self>, operation: Operation) {
        let Operation { client, key, next, sent, found, .. } = operation;
        match (next, found) {
            (NextStep::Reply(response), _) => cx.reply(client, response),
            (NextStep::Read, None) => {
                cx.reply_error(client, ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
            }
            (NextStep::Read, Some(newest)) => {
                let response = Response::ReadOk { value: newest.value };
                if found == sent {
                    cx.reply(client, response); // a majority has it, so every later read finds it
                } else {
                    self.compare(cx, client, key, NextStep::Reply(response), found);
                }
            }
            (NextStep::Write(value), _) => {
                // This node may have started another write in the meantime.
                let newest = found.max(self.registers.get(&key).copied());
                let counter = newest.map_or(0, |version| version.counter) + 1;
                let version = Version { counter, writer: cx.id(), value };
                self.compare(cx, client, key, NextStep::Reply(Response::WriteOk), Some(version));
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Abd>()
}
