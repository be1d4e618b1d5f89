//! The interface between the simulator and the nodes. It hides the types of the nodes.
//!
//! The event loop does not know the types of any node: it works with numbers. A
//! [`Cluster`] holds the values behind these numbers. So the loop is compiled once, and not for
//! each learner's node. A cluster can also be a set of processes that speak JSON.

use std::fmt;
use std::panic::Location;

use splitbrain_core::account::Errors;
use splitbrain_core::consensus::{Observer, Status};
use splitbrain_core::evidence::Successes;
use splitbrain_core::place::Meters;
use splitbrain_core::symptom::Symptom;
use splitbrain_core::workload::Fact;
use splitbrain_core::{
    Described, DiskLoss, Finding, Injection, Lie, MessageText, NodeId, OperationId, Printed,
    ProcessId, Stamp, Time, Verdict,
};

use crate::run::kinds::Kinds;
use crate::{Assumptions, Planned};

/// The number of a message, an answer or a timer in a cluster.
pub type Slot = u32;

/// The input of a handler.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Input {
    /// The first start of the node, or a restart after a crash.
    Start,
    /// The setup request that the workload sends to every node after its start. Only if
    /// [`Cluster::has_setup`].
    Setup,
    /// The request of a client's operation.
    Request(OperationId),
    /// A message from another node. The cluster then frees the slot, unless `keep` is set.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        message: Slot,
        /// Whether the message must stay readable, because a trace will show it.
        keep: bool,
    },
    /// A timer that has expired. It is no longer set.
    Timer(Slot),
}

/// News for a node that is neither a message nor one of its timers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Signal {
    /// Its connection to this peer has broken.
    Disconnected(NodeId),
    /// It is connected to this peer again.
    Reconnected(NodeId),
    /// A sync in the background has finished.
    Synced,
}

/// In a trace, a signal is a timer whose name is this mark and a sentence.
pub const SIGNAL: &str = "! ";

impl fmt::Display for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Disconnected(peer) => write!(f, "{SIGNAL}its connection to {peer} breaks"),
            Self::Reconnected(peer) => write!(f, "{SIGNAL}it connects to {peer} again"),
            Self::Synced => write!(f, "{SIGNAL}its sync ends"),
        }
    }
}

/// The time on the clocks of a node when its handler runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Clocks {
    /// The monotonic clock.
    pub now: Time,
    /// The wall clock.
    pub wall: Time,
}

/// An effect of a handler, without the node's types.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Act {
    /// Send a message.
    Send {
        /// The receiver. It may not exist.
        to: NodeId,
        /// The message.
        message: Slot,
        /// The fingerprint of the message.
        hash: u64,
        /// The size of the message in bytes.
        bytes: u64,
        /// The line of code that sent the message.
        source: Option<&'static Location<'static>>,
    },
    /// Answer a request.
    Reply {
        /// The operation; `None` if no client has sent the request that is answered.
        operation: Option<OperationId>,
        /// The answer.
        answer: Slot,
        /// The kind of the answer.
        kind: AnswerKind,
        /// The fingerprint of the answer.
        hash: u64,
        /// The line of code that sent the answer.
        source: Option<&'static Location<'static>>,
    },
    /// Set a timer. If it is already set, its time is replaced.
    SetTimer {
        /// The timer. It has the same slot as long as it is set.
        timer: Slot,
        /// The shortest time until the timer expires, in nanoseconds on the node's clock.
        low: u64,
        /// The longest time until the timer expires.
        high: u64,
    },
    /// Cancel a timer.
    CancelTimer(Slot),
    /// Write to the disk.
    Write {
        /// The number of writes.
        writes: u32,
    },
    /// Make the oldest writes durable.
    Sync {
        /// The number of writes.
        writes: u32,
    },
    /// Leave a note in the trace.
    Note(String),
    /// Report the node's current role.
    Role(&'static str),
    /// Report an assertion that failed.
    Violated(&'static str),
    /// Report a value on which all nodes must agree.
    Agree {
        /// The name of the fact.
        name: &'static str,
        /// The subject of the fact, such as a term.
        subject: u64,
        /// The reported value.
        value: u64,
    },
    /// Report that the node has reached a state that some runs should reach.
    Reached(&'static str),
}

/// A request that a client is about to send.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ask<'a> {
    /// An operation of the recipe.
    Planned(&'a Planned),
    /// The follow-up to this operation of the last phase. The request depends on the operation's
    /// answer.
    FollowUp(OperationId),
}

/// The meaning of an answer for its operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AnswerKind {
    /// The operation happened.
    Ok,
    /// The operation did not happen and never will.
    Definite {
        /// Whether a retry may succeed, because the node was just not ready yet.
        retry: bool,
    },
    /// The operation may have happened or not.
    Indefinite,
}

/// The failure of a handler.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Failure {
    /// The handler panicked. Contains the message and the place of the panic.
    Panic(String),
    /// The handler was run twice on the same input, and had two different results.
    Nondeterministic(String),
    /// The node broke the rules of its protocol. Contains the id of the finding and a sentence.
    Protocol(&'static str, String),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Panic(why) | Self::Nondeterministic(why) | Self::Protocol(_, why) => {
                f.write_str(why)
            }
        }
    }
}

/// The nodes of a run and the operations on them. Messages, answers and timers are numbers.
pub trait Cluster {
    /// Runs a handler of `node` and appends its effects to `acts`.
    ///
    /// # Errors
    /// When the handler failed. The simulator then crashes the node.
    fn handle(
        &mut self,
        node: NodeId,
        input: Input,
        clocks: Clocks,
        acts: &mut Vec<Act>,
    ) -> Result<(), Failure>;

    /// Switches off the determinism guard: the caller does not need it, so no handler has to run
    /// twice.
    fn trust_handlers(&mut self) {}

    /// Tells the cluster that the run has no trace, so its remarks on lies need no text.
    fn omit_remarks(&mut self) {}

    /// The judge of the statuses that the nodes report, if there is one.
    fn observer(&self) -> Option<Box<dyn Observer>> {
        None
    }

    /// The statuses that the last handler of this node has reported.
    fn statuses(&mut self, node: NodeId) -> Vec<Status> {
        let _ = node;
        Vec::new()
    }

    /// Whether an unsynced write of this node removes the beginning of its log.
    fn is_compacting(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// Whether the run must end after the failure of a handler, because no other handler can run.
    fn is_over(&self) -> bool {
        false
    }

    /// Whether each node gets a setup request after each start.
    fn has_setup(&self) -> bool;

    /// Describes the setup request of the last start of `node`, if the node has not answered it.
    fn unanswered_setup(&self, node: NodeId) -> Option<String>;

    /// Makes the oldest `writes` unsynced writes of `node` durable.
    fn synced(&mut self, node: NodeId, writes: u32);

    /// Whether `node` goes on while these writes are synced. If so, the sync counts as begun.
    fn sync_in_background(&mut self, node: NodeId, writes: u32) -> bool {
        let _ = (node, writes);
        false
    }

    /// A timer whose expiry gives `node` this signal; `None` if the node takes no signals.
    fn signal(&mut self, node: NodeId, signal: Signal) -> Option<Slot> {
        let _ = (node, signal);
        None
    }

    /// Over TCP: the segments that close the connections of a node whose program was killed.
    fn closings(&mut self, node: NodeId) -> Vec<Act> {
        let _ = node;
        Vec::new()
    }

    /// Over TCP: the handshakes with `node` that have not ended, once more, each with its sender.
    fn dials_to(&mut self, node: NodeId) -> Vec<(NodeId, Act)> {
        let _ = node;
        Vec::new()
    }

    /// Over TCP: the answer to a segment of `from` that reaches a machine without its program.
    fn reset(&mut self, from: NodeId, message: Slot) -> Option<Act> {
        let _ = (from, message);
        None
    }

    /// What the reader of a failure should know about this run.
    fn advice(&self) -> Vec<String> {
        Vec::new()
    }

    /// What the nodes assume of their links and their clients.
    fn assumptions(&self) -> Assumptions {
        Assumptions::default()
    }

    /// Whether the nodes are opaque: [`state`](Self::state) works, but there are no copies.
    fn is_opaque(&self) -> bool {
        false
    }

    /// Whether there are assertions over the whole cluster.
    fn has_rules(&self) -> bool {
        false
    }

    /// The name and the message of such an assertion, when it fails for the first time.
    fn broken_rule(&mut self, is_busy: &dyn Fn(NodeId) -> bool) -> Option<(&'static str, String)> {
        let _ = is_busy;
        None
    }

    /// The name and the message of a goal that has not held at any call of this function.
    fn missed_goal(&mut self) -> Option<(&'static str, String)> {
        None
    }

    /// The kinds of timers and messages so far.
    fn kinds(&mut self) -> Kinds {
        Kinds::default()
    }

    /// The open work of all nodes that are up.
    fn open_work(&self) -> Vec<(NodeId, String)> {
        Vec::new()
    }

    /// Stops `node`: its state is lost and its timers are cancelled. Its newest `undone` writes
    /// never happened, because the crash came first. `loss` decides which of its other unsynced
    /// writes survive. Returns how many of these were lost.
    fn crash(&mut self, node: NodeId, undone: u32, loss: DiskLoss) -> u32;

    /// Damages a durable record of `node`, which is down.
    fn rot(&mut self, node: NodeId, pick: u64);

    /// Makes `node` deceive the other nodes in this way; `None` makes it honest.
    fn lie(&mut self, node: NodeId, lie: Option<Lie>) {
        let _ = (node, lie);
    }

    /// The number of handlers so far in which a liar has sent a false message.
    fn forged(&self) -> u64 {
        0
    }

    /// Copies a message. Returns the slot of the copy.
    fn copy(&mut self, message: Slot) -> Slot;

    /// Frees a message that is not needed any more.
    fn forget(&mut self, message: Slot);

    /// The content of a message.
    fn message(&self, message: Slot) -> MessageText;

    /// The name of a timer that is set.
    fn timer(&self, node: NodeId, timer: Slot) -> String;

    /// The state of a node as text; `None` if it is down, or if its state cannot be observed.
    fn state(&self, node: NodeId) -> Option<Printed> {
        let _ = node;
        None
    }

    /// Adds only the shapes and the timers of a node to `printed`. This is faster than
    /// [`state`](Self::state), which contains them, too.
    fn shapes(&self, node: NodeId, printed: Printed) -> Option<Printed> {
        let _ = (node, printed);
        None
    }

    /// Lets the nodes take this number of nodes for a majority.
    fn set_majority(&mut self, majority: u16) {
        let _ = majority;
    }

    /// Lets the work of a node take so many times as long.
    fn set_slowdown(&mut self, node: NodeId, factor: u32) {
        let _ = (node, factor);
    }

    /// What a node has counted and reported, if the run has a deployment.
    fn meters(&mut self, node: NodeId) -> Option<&mut Meters> {
        let _ = node;
        None
    }

    /// The sizes of a node's state and of its disk in bytes, if they can be observed.
    fn sizes(&self, node: NodeId) -> (u64, u64) {
        let _ = node;
        (0, 0)
    }

    /// Whether [`answer_now`](Self::answer_now) and [`state`](Self::state) work.
    fn can_answer_now(&self) -> bool {
        false
    }

    /// Lets copies of the nodes answer the request of a planned operation, on a network without
    /// losses and delays. Returns the answer and its fingerprint; `None` if no node is ready.
    /// `clocks` are those of all nodes.
    fn answer_now(
        &mut self,
        node: NodeId,
        planned: &Planned,
        clocks: &[Clocks],
    ) -> Option<(Slot, u64)> {
        let _ = (node, planned, clocks);
        None
    }

    /// The operations of the clients.
    fn operations(&self) -> &dyn Operations;

    /// The operations of the clients, to begin or complete one.
    fn operations_mut(&mut self) -> &mut dyn Operations;
}

/// The operations of the clients, and the resulting history. Answers are numbers.
pub trait Operations {
    /// Begins an operation at `node`: creates its request and its entry in the history. Returns the
    /// operation; `None` if the workload has no request for `ask`.
    fn invoke(
        &mut self,
        ask: Ask<'_>,
        node: NodeId,
        process: ProcessId,
        invoked: Stamp,
    ) -> Option<OperationId>;

    /// Begins a try of a user. The request is for `key`, if there is one.
    fn invoke_for_key(
        &mut self,
        planned: &Planned,
        key: Option<u64>,
        process: ProcessId,
        invoked: Stamp,
    ) -> Option<OperationId> {
        let _ = key;
        self.invoke(Ask::Planned(planned), planned.node, process, invoked)
    }

    /// Whether an operation has ended with a result for its user: a response, or an error that
    /// tells the state of a key.
    fn is_served(&self, operation: OperationId) -> bool {
        self.describe(operation).end == splitbrain_core::End::Ok
    }

    /// Frees an answer that is not needed any more.
    fn forget_answer(&mut self, answer: Slot) {
        let _ = answer;
    }

    /// The request of an operation that has begun, as JSON.
    fn request_as_json(&self, operation: OperationId) -> Option<serde_json::Value> {
        let _ = operation;
        None
    }

    /// The further verdict of a judge that knows the true faults.
    fn judge_faults(&self, faults: &[Injection]) -> Verdict {
        let _ = faults;
        Verdict::NOTHING
    }

    /// Completes an operation, with this answer or with an unknown outcome.
    fn complete(&mut self, operation: OperationId, at: Stamp, answer: Option<Slot>);

    /// Whether the answer to this operation has a follow-up.
    fn has_follow_up(&self, operation: OperationId) -> bool;

    /// Whether the operation only reads.
    fn is_query(&self, operation: OperationId) -> bool;

    /// Whether the operation was aborted because of another one.
    fn met_conflict(&self, operation: OperationId) -> bool {
        _ = operation;
        false
    }

    /// Describes the operation in words.
    fn describe(&self, operation: OperationId) -> Described;

    /// What the operation stores and has seen.
    fn facts(&self, _operation: OperationId) -> Vec<Fact> {
        Vec::new()
    }

    /// The content of an answer.
    fn answer(&self, answer: Slot) -> MessageText;

    /// The request of a planned operation as JSON, so that a recipe can contain it.
    fn spell_out(&self, planned: &Planned) -> Option<serde_json::Value>;

    /// Whether each request writes values of its own, so that it must not be repeated.
    fn are_transactions(&self) -> bool {
        false
    }

    /// Counts how these operations have ended.
    fn successes(&self, operations: &[OperationId]) -> Successes {
        let _ = operations;
        Successes::default()
    }

    /// Adds the errors that the clients got, and notes whether a drawn key has changed a request.
    fn observe(&self, errors: &mut Errors, has_keys: &mut bool) {
        let _ = (errors, has_keys);
    }

    /// What has happened in the history so far, if it has this finding.
    fn symptom(&self, faults: &[Injection], finding: &Finding) -> Option<Symptom> {
        let _ = (faults, finding);
        None
    }

    /// The verdict of the judge on the history so far.
    fn judge(&self) -> Verdict;

    /// The verdict that the history would get if this operation had had another answer.
    fn judge_with(&self, operation: OperationId, answer: Slot) -> Verdict {
        let _ = (operation, answer);
        self.judge()
    }

    /// The answer to this operation in words, or `other` in its place.
    fn describe_answer(&self, operation: OperationId, other: Option<Slot>) -> String {
        let _ = other;
        self.describe(operation).answer
    }

    /// The history so far as a file.
    fn write(&self) -> String;
}
