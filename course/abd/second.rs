//! ABD with one message for both phases: "this is the newest version that I know; which one do you
//! know?"
//!
//! A replica that is asked keeps the version in the question if it is newer than its own. So every
//! question also spreads the newest version. A read needs only one round trip if no replica of the
//! majority knows a newer version than the asking node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for a majority before asking the silent replicas again.
const RETRY: Duration = ms(200);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Comparing {
    /// This node's version of every key. All of it is on disk.
    copies: BTreeMap<u64, Version>,
    open: BTreeMap<Round, Operation>,
    /// The round that was started last.
    round: Round,
}

/// The larger version is newer. Versions are ordered by the counter, and by the writer where the
/// counters are equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Version {
    counter: u64,
    writer: NodeId,
    value: u64,
}

/// The name of a round: the boot number of its node, and the number of the round since that boot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Round(u64, u64);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// This is the newest version that I know. Which one do you know?
    Compare { round: Round, key: u64, newest: Option<Version> },
    /// This is the newest version that I know. It is at least as new as yours.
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
    goal: Goal,
    /// The version that was sent to all replicas. Each replica that has answered has this version
    /// or a newer one.
    told: Option<Version>,
    /// The newest version in the answers.
    found: Option<Version>,
    answered: BTreeSet<NodeId>,
}

/// The next step after a majority has answered.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Goal {
    Read,
    Write(u64),
    /// Send this response to the client.
    Answer(Response),
}

impl Node for Comparing {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and every version that was ever kept, with its key.
    type Disk = Wal<u64, (u64, Version)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        let copies = cx.disk.log().iter().copied().collect(); // the last entry of each key wins
        Self { copies, open: BTreeMap::new(), round: Round(boot, 0) }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        let (key, goal) = match request {
            Request::Read { key } => (key, Goal::Read),
            Request::Write { key, value } => (key, Goal::Write(value)),
            Request::Cas { .. } => {
                let why = "registers cannot compare and set";
                return cx.reply_error(client, ErrorCode::NOT_SUPPORTED, why);
            }
        };
        self.compare(cx, client, key, goal, self.copies.get(&key).copied());
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Compare { round, key, newest } => {
                self.keep(cx, key, newest);
                let newest = self.copies.get(&key).copied();
                cx.send(from, Message::Newest { round, newest });
            }
            Message::Newest { round, newest } => self.on_newest(cx, from, round, newest),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(round): Timer) {
        if let Some(Operation { key, told, answered, .. }) = self.open.get(&round) {
            for silent in cx.peers().filter(|peer| !answered.contains(peer)) {
                cx.send(silent, Message::Compare { round, key: *key, newest: *told });
            }
            cx.set_timer(Timer::Retry(round), RETRY);
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let words = |it: &Version| format!("{} @{},{}", it.value, it.counter, it.writer);
        shapes.table("copies", self.copies.iter().map(|(key, it)| (key_name(*key), words(it))));
    }
}

impl Comparing {
    /// Keeps a version if it is newer. When this returns, the version is on disk.
    fn keep(&mut self, cx: &mut Context<Self>, key: u64, version: Option<Version>) {
        if let Some(version) = version
            && self.copies.get(&key).is_none_or(|copy| *copy < version)
        {
            self.copies.insert(key, version);
            cx.disk.append((key, version));
            cx.sync();
        }
    }

    /// Keeps the newest version, sends it to all other replicas, and asks for theirs.
    fn compare(
        &mut self,
        cx: &mut Context<Self>,
        client: RequestId,
        key: u64,
        goal: Goal,
        newest: Option<Version>,
    ) {
        self.keep(cx, key, newest);
        self.round.1 += 1;
        let round = self.round;
        let answered = BTreeSet::new();
        let operation = Operation { client, key, goal, told: newest, found: None, answered };
        self.open.insert(round, operation);
        cx.broadcast(Message::Compare { round, key, newest });
        cx.set_timer(Timer::Retry(round), RETRY);
        self.on_newest(cx, cx.id(), round, newest);
    }

    fn on_newest(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        round: Round,
        newest: Option<Version>,
    ) {
        let Some(operation) = self.open.get_mut(&round) else { return }; // the round is over
        operation.answered.insert(from);
        operation.found = operation.found.max(newest);
        if operation.answered.len() >= cx.majority()
            && let Some(operation) = self.open.remove(&round)
        {
            cx.cancel_timer(Timer::Retry(round));
            self.go_on(cx, operation);
        }
    }

    /// A majority has answered.
    fn go_on(&mut self, cx: &mut Context<Self>, operation: Operation) {
        let Operation { client, key, goal, told, found, .. } = operation;
        match (goal, found) {
            (Goal::Answer(response), _) => cx.reply(client, response),
            (Goal::Read, None) => {
                cx.reply_error(client, ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
            }
            (Goal::Read, Some(newest)) => {
                let response = Response::ReadOk { value: newest.value };
                if found == told {
                    cx.reply(client, response); // a majority has it, so every later read finds it
                } else {
                    self.compare(cx, client, key, Goal::Answer(response), found);
                }
            }
            (Goal::Write(value), _) => {
                // This node may have started another write in the meantime.
                let newest = found.max(self.copies.get(&key).copied());
                let counter = newest.map_or(0, |version| version.counter) + 1;
                let version = Version { counter, writer: cx.id(), value };
                self.compare(cx, client, key, Goal::Answer(Response::WriteOk), Some(version));
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Comparing>()
}
