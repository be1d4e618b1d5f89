//<
//! ABD: a replicated register that tolerates the failure of any minority of nodes (Attiya, Bar-Noy
//! and Dolev 1995; Lynch and Shvartsman 1997).
//>
//| //! ABD: a replicated register that tolerates the failure of any minority of nodes.
//!
//<
//! A write queries a majority for the highest timestamp, then stores its value on a majority with a
//! higher one. A read queries a majority for the newest version, and writes it back to a majority
//! before returning it.
//>
//| //! Read README.md in this directory first. There are five TODOs. One phase of a write is already
//| //! implemented, including retries. You design the other phases.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

//<
/// How long to wait for a quorum before retrying the replicas that have not replied.
//>
//| /// How long to wait before retrying the replicas that have not replied.
const RETRY_INTERVAL: Duration = ms(200);

/// A node that replicates every key and coordinates its own clients' requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Abd {
    //<
    /// This replica's version of each key, which is also stored on disk.
    //>
    //| /// This replica's version of each key.
    registers: BTreeMap<u64, Version>,
    /// The operations in progress, keyed by their current phase.
    pending: BTreeMap<Phase, Operation>,
    /// The most recently started phase.
    phase: Phase,
}

/// A value, tagged with the timestamp of the write that produced it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Version {
    //<
    /// Decides which of two versions is newer.
    timestamp: Timestamp,
    /// The value of the register.
    //>
    //| /// A higher timestamp is newer. TODO 4: two writers may choose the same timestamp.
    //| timestamp: u64,
    value: u64,
}
//<

/// A logical timestamp. Timestamps are ordered by counter, and the writer's ID breaks ties.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Timestamp {
    /// One more than the largest counter that the writer had seen.
    counter: u64,
    /// The node that coordinated the write.
    writer: NodeId,
}
//>

/// Identifies one of a coordinator's round trips.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Phase {
    /// The coordinator's boot count, which lets it ignore replies meant for an earlier boot.
    boot: u64,
    /// A sequence number that starts over at each boot.
    number: u64,
}

//<
/// The messages that nodes exchange.
//>
//| /// The messages that nodes exchange. TODO 2: a coordinator can send a version, but cannot query for
//| /// one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Message {
    //<
    /// Asks a replica for its version of a key.
    Query {
        /// The phase to include in the reply.
        phase: Phase,
        /// The register's key.
        key: u64,
    },
    //>
    /// Tells a replica to store this version if it is newer than the replica's own.
    //<
    Update {
        /// The phase to include in the reply.
        phase: Phase,
        /// The register's key.
        key: u64,
        /// The new version.
        version: Version,
    },
    /// Replies to a `Query` or an `Update`.
    Reply {
        /// The phase that this reply belongs to.
        phase: Phase,
        /// The replica's current version, or `None` if it has never stored the key.
        current: Option<Version>,
    },
    //>
    //| Update { phase: Phase, key: u64, version: Version },
    //| /// Acknowledges an `Update`. The replica now has that version or a newer one.
    //| Reply { phase: Phase },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    /// Resends this phase's request to the replicas that have not replied.
    Retry(Phase),
}

//<
/// A client request in progress.
//>
//| /// A client request in progress. So far, this is always a write.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Operation {
    request: RequestId,
    key: u64,
    //<
    kind: Kind,
    step: Step,
    //>
    //| version: Version,
    /// The replicas that have replied in this phase.
    responders: BTreeSet<NodeId>,
}
//<

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Read,
    Write(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    /// Querying a majority. Holds the newest version seen so far.
    Query(Option<Version>),
    /// Sending this version to a majority.
    Update(Version),
}
//>

impl Node for Abd {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The boot count, and a log of every version that this replica has stored.
    type Disk = Wal<u64, (u64, Version)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot); // phase IDs must stay unique across restarts
        cx.sync();
        let registers = cx.disk.log().iter().copied().collect(); // the last entry for a key wins
        Self { registers, pending: BTreeMap::new(), phase: Phase { boot, number: 0 } }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            //<
            Request::Read { key } => self.query(cx, id, key, Kind::Read),
            Request::Write { key, value } => self.query(cx, id, key, Kind::Write(value)),
            //>
            //| // TODO 3: this reads only one of five replicas. Which phases does a read need?
            //| Request::Read { key } => match self.registers.get(&key) {
            //|     Some(version) => cx.reply(id, Response::ReadOk { value: version.value }),
            //|     None => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
            //| },
            //| Request::Write { key, value } => {
            //|     // TODO 2: other replicas may have a newer version than this one.
            //|     let timestamp = self.registers.get(&key).map_or(0, |current| current.timestamp) + 1;
            //|     let version = Version { timestamp, value };
            //|     self.store_if_newer(cx, key, version);
            //|     self.start_phase(
            //|         cx,
            //|         Operation { request: id, key, version, responders: BTreeSet::new() },
            //|     );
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
                cx.send(from, Message::Reply { phase, current: self.registers.get(&key).copied() });
            }
            //>
            Message::Update { phase, key, version } => {
                self.store_if_newer(cx, key, version);
                //| cx.send(from, Message::Reply { phase });
                cx.send(from, Message::Reply { phase, current: self.registers.get(&key).copied() }); //<
            }
            //| Message::Reply { phase } => self.on_reply(cx, from, phase),
            Message::Reply { phase, current } => self.on_reply(cx, from, phase, current), //<
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(phase): Timer) {
        if let Some(operation) = self.pending.get(&phase) {
            for replica in cx.peers().filter(|peer| !operation.responders.contains(peer)) {
                cx.send(replica, operation.message(phase));
            }
            cx.set_timer(Timer::Retry(phase), RETRY_INTERVAL);
        }
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        //<
        let describe =
            |v: &Version| format!("{} @{},{}", v.value, v.timestamp.counter, v.timestamp.writer);
        //>
        //| let describe = |v: &Version| format!("{} @{:?}", v.value, v.timestamp);
        shapes.table(
            "registers",
            self.registers.iter().map(|(key, v)| (key_name(*key), describe(v))),
        );
    }
}

/// The replica role.
impl Abd {
    /// Stores `version` if it is newer than the local one. Once this returns, it must be safe to
    /// acknowledge `version`.
    fn store_if_newer(&mut self, cx: &mut Context<Self>, key: u64, version: Version) {
        if self.registers.get(&key).is_none_or(|current| current.timestamp < version.timestamp) {
            self.registers.insert(key, version);
            cx.disk.append((key, version));
            //| // TODO 5: if the power fails now, what does this replica know after the restart?
            cx.sync(); // persist before acknowledging //<
        }
    }
}

/// The coordinator role.
impl Abd {
    //<
    /// Starts the first phase of a read or write, which finds the newest version.
    fn query(&mut self, cx: &mut Context<Self>, request: RequestId, key: u64, kind: Kind) {
        let step = Step::Query(self.registers.get(&key).copied());
        self.start_phase(cx, Operation { request, key, kind, step, responders: BTreeSet::new() });
    }

    /// Starts the second phase of a read or write, which stores `version` on a majority.
    fn update(&mut self, cx: &mut Context<Self>, mut operation: Operation, version: Version) {
        // Store it locally first, so that this node's later writes cannot reuse the timestamp.
        self.store_if_newer(cx, operation.key, version);
        operation.step = Step::Update(version);
        operation.responders.clear();
        self.start_phase(cx, operation);
    }

    //>
    /// Sends the operation's request to every peer, and counts this node as having replied.
    fn start_phase(&mut self, cx: &mut Context<Self>, operation: Operation) {
        self.phase.number += 1;
        let phase = self.phase;
        cx.broadcast(operation.message(phase));
        cx.set_timer(Timer::Retry(phase), RETRY_INTERVAL);
        self.pending.insert(phase, operation);
        //| self.on_reply(cx, cx.id(), phase);
        self.on_reply(cx, cx.id(), phase, None); //<
    }

    //<
    fn on_reply(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        phase: Phase,
        current: Option<Version>,
    ) {
        let Some(operation) = self.pending.get_mut(&phase) else {
            return; // the phase is over
        };
        operation.responders.insert(from);
        if let Step::Query(newest) = &mut operation.step {
            *newest = current.max(*newest);
        }
        if operation.responders.len() >= cx.majority() {
            cx.cancel_timer(Timer::Retry(phase));
            if let Some(operation) = self.pending.remove(&phase) {
                self.on_quorum(cx, operation);
            }
        }
    }

    /// Advances an operation once a majority has replied.
    fn on_quorum(&mut self, cx: &mut Context<Self>, operation: Operation) {
        let request = operation.request;
        match (operation.step, operation.kind) {
            (Step::Query(None), Kind::Read) => {
                cx.reply_error(request, ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
            }
            (Step::Query(Some(newest)), Kind::Read) => {
                // Write the version back, or a later read could reach a majority that lacks it.
                self.update(cx, operation, newest);
            }
            (Step::Query(newest), Kind::Write(value)) => {
                let seen = newest.max(self.registers.get(&operation.key).copied());
                let counter = seen.map_or(0, |version| version.timestamp.counter) + 1;
                let timestamp = Timestamp { counter, writer: cx.id() };
                self.update(cx, operation, Version { timestamp, value });
            }
            (Step::Update(version), Kind::Read) => {
                cx.reply(request, Response::ReadOk { value: version.value });
            }
            (Step::Update(_), Kind::Write(_)) => cx.reply(request, Response::WriteOk),
        }
    }
    //>
    //| fn on_reply(&mut self, cx: &mut Context<Self>, from: NodeId, phase: Phase) {
    //|     let Some(operation) = self.pending.get_mut(&phase) else {
    //|         return; // the phase is over
    //|     };
    //|     operation.responders.insert(from);
    //|     // TODO 1: this waits only for the local reply. How many replicas must reply?
    //|     if !operation.responders.is_empty() {
    //|         cx.reply(operation.request, Response::WriteOk);
    //|         cx.cancel_timer(Timer::Retry(phase));
    //|         self.pending.remove(&phase);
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
//|
//| /// Run these with `cargo test --bin abd`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|
//|     use super::*;
//|
//|     // Add a test with four nodes. How large is a majority then?
//|     #[test]
//|     fn three_nodes_behave_like_one_register() {
//|         Test::<Abd>::new().nodes(3).seeds(0..20).run().assert_valid();
//|     }
//| }
