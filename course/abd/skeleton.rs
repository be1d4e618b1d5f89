//! ABD: a register that survives the loss of any minority.
//!
//! Read README.md in this folder first. There are five TODOs. A write has one phase already, with
//! its retries; the other phases are yours to design.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait for answers before asking the silent replicas again.
const RETRY: Duration = ms(200);

/// A replica of all keys, and the coordinator of its clients' requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Abd {
    /// This replica's copy of every key.
    copies: BTreeMap<u64, Version>,
    /// The requests in progress, by their current phase.
    open: BTreeMap<Phase, Operation>,
    /// The phase that was started last.
    phase: Phase,
}

/// A value, and the stamp of its write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Version {
    /// The larger stamp is newer. TODO 4: two writers may choose the same one.
    stamp: u64,
    value: u64,
}

/// Names one round trip of one coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Phase {
    /// The coordinator's boot number: answers to questions from before a restart do not count.
    boot: u64,
    /// The number of the phase since that boot.
    number: u64,
}

/// The messages between nodes. TODO 2: a coordinator can send a version, but not ask for one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Message {
    /// Keep this version if it is newer than yours.
    Update { phase: Phase, key: u64, version: Version },
    /// I have a version that is at least as new.
    Answer { phase: Phase },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    /// Repeat the question of this phase to the replicas that have not answered.
    Retry(Phase),
}

/// A client's request in progress: a write that tells all replicas its version.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Operation {
    request: RequestId,
    key: u64,
    version: Version,
    /// The replicas that have answered in this phase.
    answered: BTreeSet<NodeId>,
}

impl Node for Abd {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The number of boots, and every version that was ever kept.
    type Disk = Wal<u64, (u64, Version)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot); // new phases must not have the names of earlier ones
        cx.sync();
        let copies = cx.disk.log().iter().copied().collect(); // the last entry of each key wins
        Self { copies, open: BTreeMap::new(), phase: Phase { boot, number: 0 } }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            // TODO 3: this is one copy of five. Which phases does a read need before it answers?
            Request::Read { key } => match self.copies.get(&key) {
                Some(version) => cx.reply(id, Response::ReadOk { value: version.value }),
                None => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
            },
            Request::Write { key, value } => {
                // TODO 2: other nodes may know newer versions than this one.
                let stamp = self.copies.get(&key).map_or(0, |held| held.stamp) + 1;
                let version = Version { stamp, value };
                self.keep(cx, key, version);
                self.begin(cx, Operation { request: id, key, version, answered: BTreeSet::new() });
            }
            Request::Cas { .. } => {
                cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "registers cannot compare and set");
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Update { phase, key, version } => {
                self.keep(cx, key, version);
                cx.send(from, Message::Answer { phase });
            }
            Message::Answer { phase } => self.on_answer(cx, from, phase),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(phase): Timer) {
        if let Some(operation) = self.open.get(&phase) {
            for silent in cx.peers().filter(|peer| !operation.answered.contains(peer)) {
                cx.send(silent, operation.message(phase));
            }
            cx.set_timer(Timer::Retry(phase), RETRY);
        }
    }

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let words = |it: &Version| format!("{} @{:?}", it.value, it.stamp);
        shapes.table("copies", self.copies.iter().map(|(key, it)| (key_name(*key), words(it))));
    }
}

/// The replica.
impl Abd {
    /// Replaces the copy by a newer one. When this returns, the node may confirm that its copy is
    /// at least as new as `version`.
    fn keep(&mut self, cx: &mut Context<Self>, key: u64, version: Version) {
        if self.copies.get(&key).is_none_or(|held| held.stamp < version.stamp) {
            self.copies.insert(key, version);
            cx.disk.append((key, version));
            // TODO 5: if the power fails now, what does this replica know after the restart?
        }
    }
}

/// The coordinator.
impl Abd {
    /// Starts a phase: asks all other nodes, and counts this node's own answer.
    fn begin(&mut self, cx: &mut Context<Self>, operation: Operation) {
        self.phase.number += 1;
        let phase = self.phase;
        cx.broadcast(operation.message(phase));
        cx.set_timer(Timer::Retry(phase), RETRY);
        self.open.insert(phase, operation);
        self.on_answer(cx, cx.id(), phase);
    }

    fn on_answer(&mut self, cx: &mut Context<Self>, from: NodeId, phase: Phase) {
        let Some(operation) = self.open.get_mut(&phase) else {
            return; // the phase is over
        };
        operation.answered.insert(from);
        // TODO 1: here one answer is enough, our own. How many nodes must have answered?
        if !operation.answered.is_empty() {
            cx.reply(operation.request, Response::WriteOk);
            cx.cancel_timer(Timer::Retry(phase));
            self.open.remove(&phase);
        }
    }
}

impl Operation {
    const fn message(&self, phase: Phase) -> Message {
        Message::Update { phase, key: self.key, version: self.version }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Abd>()
}
