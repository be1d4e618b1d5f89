//<
//! ABD: a register that survives the loss of any minority (Attiya, Bar-Noy and Dolev 1995; Lynch
//! and Shvartsman 1997).
//>
//| //! ABD: a register that survives the loss of any minority.
//!
//<
//! A write asks a majority for the largest stamp, and stores its value on a majority with a larger
//! stamp. A read asks a majority for the newest version, and stores it on a majority before it
//! returns the value.
//>
//| //! Read README.md in this folder first. There are five TODOs. A write has one phase already, with
//| //! its retries; the other phases are yours to design.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

//<
/// How long to wait for a majority before asking the silent replicas again.
//>
//| /// How long to wait for answers before asking the silent replicas again.
const RETRY: Duration = ms(200);

/// A replica of all keys, and the coordinator of its clients' requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Abd {
    //<
    /// This replica's copy of every key. All of it is on disk.
    //>
    //| /// This replica's copy of every key.
    copies: BTreeMap<u64, Version>,
    /// The requests in progress, by their current phase.
    open: BTreeMap<Phase, Operation>,
    /// The phase that was started last.
    phase: Phase,
}

/// A value, and the stamp of its write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Version {
    //<
    /// Decides which of two versions is newer.
    stamp: Stamp,
    /// The value of the register.
    //>
    //| /// The larger stamp is newer. TODO 4: two writers may choose the same one.
    //| stamp: u64,
    value: u64,
}
//<

/// Ordered by the counter, and by the writer where counters are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Stamp {
    /// One more than the largest counter that the writer had seen.
    counter: u64,
    /// The node that coordinated the write.
    writer: NodeId,
}
//>

/// Names one round trip of one coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Phase {
    /// The coordinator's boot number: answers to questions from before a restart do not count.
    boot: u64,
    /// The number of the phase since that boot.
    number: u64,
}

//<
/// The messages between nodes.
//>
//| /// The messages between nodes. TODO 2: a coordinator can send a version, but not ask for one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Message {
    //<
    /// Which version do you have?
    Query {
        /// To be returned with the answer.
        phase: Phase,
        /// The key.
        key: u64,
    },
    //>
    /// Keep this version if it is newer than yours.
    //<
    Update {
        /// To be returned with the answer.
        phase: Phase,
        /// The key.
        key: u64,
        /// The new version.
        version: Version,
    },
    /// This is my version now.
    Answer {
        /// The phase that is answered.
        phase: Phase,
        /// The version, unless the key was never written.
        held: Option<Version>,
    },
    //>
    //| Update { phase: Phase, key: u64, version: Version },
    //| /// I have a version that is at least as new.
    //| Answer { phase: Phase },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    /// Repeat the question of this phase to the replicas that have not answered.
    Retry(Phase),
}

//<
/// A client's request in progress.
//>
//| /// A client's request in progress: a write that tells all replicas its version.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Operation {
    request: RequestId,
    key: u64,
    //<
    goal: Goal,
    step: Step,
    //>
    //| version: Version,
    /// The replicas that have answered in this phase.
    answered: BTreeSet<NodeId>,
}
//<

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Goal {
    Read,
    Write(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    /// Looking for the newest version; so far this is the newest.
    Query(Option<Version>),
    /// Sending this version to a majority.
    Update(Version),
}
//>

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
            //<
            Request::Read { key } => self.query(cx, id, key, Goal::Read),
            Request::Write { key, value } => self.query(cx, id, key, Goal::Write(value)),
            //>
            //| // TODO 3: this is one copy of five. Which phases does a read need before it answers?
            //| Request::Read { key } => match self.copies.get(&key) {
            //|     Some(version) => cx.reply(id, Response::ReadOk { value: version.value }),
            //|     None => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
            //| },
            //| Request::Write { key, value } => {
            //|     // TODO 2: other nodes may know newer versions than this one.
            //|     let stamp = self.copies.get(&key).map_or(0, |held| held.stamp) + 1;
            //|     let version = Version { stamp, value };
            //|     self.keep(cx, key, version);
            //|     self.begin(cx, Operation { request: id, key, version, answered: BTreeSet::new() });
            //| }
            Request::Cas { .. } => {
                cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "registers cannot compare and set");
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            //<
            Message::Query { phase, key } => {
                cx.send(from, Message::Answer { phase, held: self.copies.get(&key).copied() });
            }
            //>
            Message::Update { phase, key, version } => {
                self.keep(cx, key, version);
                //| cx.send(from, Message::Answer { phase });
                cx.send(from, Message::Answer { phase, held: self.copies.get(&key).copied() }); //<
            }
            //| Message::Answer { phase } => self.on_answer(cx, from, phase),
            Message::Answer { phase, held } => self.on_answer(cx, from, phase, held), //<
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

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //<
        let words =
            |it: &Version| format!("{} @{},{}", it.value, it.stamp.counter, it.stamp.writer);
        //>
        //| let words = |it: &Version| format!("{} @{:?}", it.value, it.stamp);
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
            //| // TODO 5: if the power fails now, what does this replica know after the restart?
            cx.sync(); // before the node confirms the version //<
        }
    }
}

/// The coordinator.
impl Abd {
    //<
    /// Both reads and writes begin by asking for the newest version.
    fn query(&mut self, cx: &mut Context<Self>, request: RequestId, key: u64, goal: Goal) {
        let step = Step::Query(self.copies.get(&key).copied());
        self.begin(cx, Operation { request, key, goal, step, answered: BTreeSet::new() });
    }

    /// Both reads and writes end by sending a version to a majority.
    fn update(&mut self, cx: &mut Context<Self>, mut operation: Operation, version: Version) {
        // This replica keeps it first, so that its later writes cannot choose the same stamp.
        self.keep(cx, operation.key, version);
        operation.step = Step::Update(version);
        operation.answered.clear();
        self.begin(cx, operation);
    }

    //>
    /// Starts a phase: asks all other nodes, and counts this node's own answer.
    fn begin(&mut self, cx: &mut Context<Self>, operation: Operation) {
        self.phase.number += 1;
        let phase = self.phase;
        cx.broadcast(operation.message(phase));
        cx.set_timer(Timer::Retry(phase), RETRY);
        self.open.insert(phase, operation);
        //| self.on_answer(cx, cx.id(), phase);
        self.on_answer(cx, cx.id(), phase, None); //<
    }

    //<
    fn on_answer(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        phase: Phase,
        held: Option<Version>,
    ) {
        let Some(operation) = self.open.get_mut(&phase) else {
            return; // the phase is over
        };
        operation.answered.insert(from);
        if let Step::Query(newest) = &mut operation.step {
            *newest = held.max(*newest);
        }
        if operation.answered.len() >= cx.majority() {
            cx.cancel_timer(Timer::Retry(phase));
            if let Some(operation) = self.open.remove(&phase) {
                self.next_step(cx, operation);
            }
        }
    }

    /// A majority has answered.
    fn next_step(&mut self, cx: &mut Context<Self>, operation: Operation) {
        let request = operation.request;
        match (operation.step, operation.goal) {
            (Step::Query(None), Goal::Read) => {
                cx.reply_error(request, ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
            }
            (Step::Query(Some(newest)), Goal::Read) => {
                // Otherwise the next read could ask a majority that does not have this version yet.
                self.update(cx, operation, newest);
            }
            (Step::Query(newest), Goal::Write(value)) => {
                let seen = newest.max(self.copies.get(&operation.key).copied());
                let counter = seen.map_or(0, |version| version.stamp.counter) + 1;
                let stamp = Stamp { counter, writer: cx.id() };
                self.update(cx, operation, Version { stamp, value });
            }
            (Step::Update(version), Goal::Read) => {
                cx.reply(request, Response::ReadOk { value: version.value });
            }
            (Step::Update(_), Goal::Write(_)) => cx.reply(request, Response::WriteOk),
        }
    }
    //>
    //| fn on_answer(&mut self, cx: &mut Context<Self>, from: NodeId, phase: Phase) {
    //|     let Some(operation) = self.open.get_mut(&phase) else {
    //|         return; // the phase is over
    //|     };
    //|     operation.answered.insert(from);
    //|     // TODO 1: here one answer is enough, our own. How many nodes must have answered?
    //|     if !operation.answered.is_empty() {
    //|         cx.reply(operation.request, Response::WriteOk);
    //|         cx.cancel_timer(Timer::Retry(phase));
    //|         self.open.remove(&phase);
    //|     }
    //| }
}

impl Operation {
    const fn message(&self, phase: Phase) -> Message {
        //<
        let key = self.key;
        match self.step {
            Step::Query(_) => Message::Query { phase, key },
            Step::Update(version) => Message::Update { phase, key, version },
        }
        //>
        //| Message::Update { phase, key: self.key, version: self.version }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Abd>()
}
