//! Perfect processes and links, for algorithms that handle neither crashes nor message loss.
//!
//! Many papers assume that processes never fail and that every message arrives exactly once and in
//! order. Our nodes crash, and our network drops, duplicates and reorders messages. This module
//! bridges the gap.
//!
//! A process is a deterministic function of its inputs. If every input is logged before it takes
//! effect, a restarted process can replay the log to recover its state, and appears to its peers to
//! have merely been slow (Strom and Yemini 1985). A link becomes perfect by numbering its messages
//! and retransmitting each one until it is acknowledged [cachin2011 §2.4.4]. Replay also
//! regenerates every outgoing message, so sequence numbers survive crashes too.
//!
//! # Rules
//!
//! 1. An input is persisted before the process handles it, and therefore before its effects are
//!    visible. Random choices count as inputs.
//! 2. The process must be deterministic, so it cannot use a clock or any other source of
//!    randomness.
//! 3. Unacknowledged messages are retransmitted indefinitely.
//! 4. Messages are delivered exactly once and in sequence order. Any that arrive early are
//!    buffered.
//! 5. A message is acknowledged only after it has been persisted.
//!
//! # Cost and limitations
//!
//! Each input takes one disk sync, and each message takes one acknowledgement. The log grows
//! without bound and is replayed in full on restart, which snapshots would avoid (see
//! `raft/snapshot.rs`). After a restart, every message ever sent counts as unacknowledged until the
//! first acknowledgement arrives.
//!
//! A client response that is lost in a crash is not resent, so the client never learns the outcome.
//! Although processes never *fail*, they can be unavailable: one that needs a message from a node
//! that stays down will wait forever.
//!
//! Next, read `time/mutual_exclusion.rs`, a [`Process`] that closely follows its paper.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::Hash;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Api, Context, Data, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How often unacknowledged messages are retransmitted.
const RETRY_INTERVAL: Duration = ms(200);
/// The maximum number of messages to retransmit on a link at once, oldest first.
const WINDOW: usize = 64;
/// The interval between ticks, for processes that use them.
const TICK_INTERVAL: RangeInclusive<Duration> = ms(400)..=ms(600);

/// A client's request to the process `P`.
pub type Asked<P> = <<P as Process>::Api as Api>::Request;
/// The response that process `P` sends to a client.
pub type Answer<P> = <<P as Process>::Api as Api>::Response;

/// A process as papers describe it: it never fails, and its links are perfect.
///
/// It must be a function of its inputs: the same inputs in the same order produce the same state
/// and the same messages.
pub trait Process: Clone + Eq + Hash + Debug + Sized + 'static {
    /// The client request and response types.
    type Api: Api;
    /// The messages between processes.
    type Message: Data;
    /// The number of possible `choice` values in [`on_tick`](Self::on_tick). Zero disables ticks.
    const CHOICES: u32 = 0;

    /// Creates the initial state of process `me` in a cluster of `count` processes.
    fn new(me: NodeId, count: usize) -> Self;

    /// Handles a client's request.
    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Asked<Self>);

    /// Handles a message from another process.
    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Self::Message);

    /// Handles a periodic tick. `choice` is a random number below [`CHOICES`](Self::CHOICES).
    fn on_tick(&mut self, turn: &mut Turn<'_, Self>, choice: u32) {
        let _ = (turn, choice);
    }

    /// Describes the state for diagrams, like [`Node::show_shapes`].
    fn show_shapes(&self, shapes: &mut Shapes) {
        let _ = shapes;
    }
}

/// A node that runs a process and shields it from crashes and message loss.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Perfect<P: Process> {
    process: P,
    links: Links<P::Message>,
    /// Messages that arrived out of order. They have not been persisted or acknowledged yet.
    early: BTreeMap<(NodeId, u64), P::Message>,
}

/// The state of a node's links, which is rebuilt by replaying its inputs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Links<M> {
    me: NodeId,
    count: usize,
    /// The number of messages sent to each peer.
    sent: BTreeMap<NodeId, u64>,
    /// Unacknowledged messages, keyed by peer and sequence number.
    unconfirmed: BTreeMap<(NodeId, u64), M>,
    /// The number of messages that the process has received from each peer.
    taken: BTreeMap<NodeId, u64>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Packet<M> {
    /// Carries a message from the process.
    Data {
        /// The sequence number on this link, starting at 1.
        number: u64,
        /// The message.
        message: M,
    },
    /// A cumulative acknowledgement of the messages that the sender has persisted.
    Confirm {
        /// The highest sequence number being acknowledged.
        number: u64,
    },
}

/// Prints a data packet as the message that it carries, followed by its sequence number.
impl<M: Debug> Debug for Packet<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Data { number, message } => write!(f, "{message:?} ({number})"),
            Self::Confirm { number } => write!(f, "Confirm ({number})"),
        }
    }
}

/// An input to a process, as recorded in the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Input<R, M> {
    /// A client's request.
    Asked(RequestId, R),
    /// A message from a process.
    Heard(NodeId, M),
    /// A tick, with its random choice.
    Ticked(u32),
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retransmit unacknowledged messages.
    Retry,
    /// Give the process a tick.
    Tick,
}

impl<P: Process> Node for Perfect<P> {
    type Api = P::Api;
    type Message = Packet<P::Message>;
    type Timer = Timer;
    /// Every input, in order.
    type Disk = Wal<(), Input<Asked<P>, P::Message>>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self {
            process: P::new(cx.id(), cx.node_count()),
            links: Links::new(cx.id(), cx.node_count()),
            early: BTreeMap::new(),
        };
        for input in cx.disk.log() {
            node.apply(None, input.clone());
        }
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        if P::CHOICES > 0 {
            cx.set_timer(Timer::Tick, TICK_INTERVAL);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Asked<P>) {
        self.log_and_apply(cx, Input::Asked(id, request));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, packet: Packet<P::Message>) {
        match packet {
            Packet::Data { number, message } => self.on_data(cx, from, number, message),
            Packet::Confirm { number } => self.links.on_confirm(from, number),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Retry => {
                for peer in cx.peers().chain([cx.id()]) {
                    for ((_, number), message) in self.links.unconfirmed(peer).take(WINDOW) {
                        let (number, message) = (*number, message.clone());
                        cx.send(peer, Packet::Data { number, message }); // rule 3
                    }
                }
                cx.set_timer(Timer::Retry, RETRY_INTERVAL);
            }
            Timer::Tick => {
                let choice = cx.choose(P::CHOICES);
                self.log_and_apply(cx, Input::Ticked(choice));
                cx.set_timer(Timer::Tick, TICK_INTERVAL);
            }
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.process.show_shapes(shapes);
    }
}

impl<P: Process> Perfect<P> {
    /// The process, for tests.
    pub const fn process(&self) -> &P {
        &self.process
    }

    fn on_data(&mut self, cx: &mut Context<Self>, from: NodeId, number: u64, message: P::Message) {
        if number > self.links.taken(from) {
            self.early.insert((from, number), message);
        }
        let mut next = self.links.taken(from) + 1;
        while let Some(message) = self.early.remove(&(from, next)) {
            self.log_and_apply(cx, Input::Heard(from, message)); // rule 4
            next += 1;
        }
        let number = self.links.taken(from);
        cx.send(from, Packet::Confirm { number }); // rule 5
    }

    #[track_caller]
    fn log_and_apply(&mut self, cx: &mut Context<Self>, input: Input<Asked<P>, P::Message>) {
        cx.disk.append(input.clone());
        cx.sync(); // rule 1
        self.apply(Some(cx), input);
    }

    /// Passes an input to the process. `cx` is `None` when replaying the log after a restart.
    fn apply(&mut self, cx: Option<&mut Context<Self>>, input: Input<Asked<P>, P::Message>) {
        let turn = &mut Turn { cx, links: &mut self.links };
        match input {
            Input::Asked(id, request) => self.process.on_request(turn, id, request),
            Input::Heard(from, message) => {
                *turn.links.taken.entry(from).or_default() += 1;
                self.process.on_message(turn, from, message);
            }
            Input::Ticked(choice) => self.process.on_tick(turn, choice),
        }
    }
}

impl<M> Links<M> {
    fn new(me: NodeId, count: usize) -> Self {
        let (sent, unconfirmed, taken) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        Self { me, count, sent, unconfirmed, taken }
    }

    fn taken(&self, from: NodeId) -> u64 {
        self.taken.get(&from).copied().unwrap_or(0)
    }

    fn unconfirmed(&self, to: NodeId) -> impl Iterator<Item = (&(NodeId, u64), &M)> {
        self.unconfirmed.range((to, 0)..=(to, u64::MAX))
    }

    fn on_confirm(&mut self, from: NodeId, number: u64) {
        self.unconfirmed.retain(|(to, sent), _| *to != from || *sent > number);
    }
}

/// The context through which a process's handlers interact with the outside world.
pub struct Turn<'a, P: Process> {
    /// `None` during replay, so that side effects are not repeated.
    cx: Option<&'a mut Context<Perfect<P>>>,
    links: &'a mut Links<P::Message>,
}

impl<P: Process> Turn<'_, P> {
    /// This process's ID.
    pub const fn id(&self) -> NodeId {
        self.links.me
    }

    /// The number of processes.
    pub const fn count(&self) -> usize {
        self.links.count
    }

    /// All other processes, in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<P> {
        let me = self.id();
        NodeId::all(u16::try_from(self.count()).unwrap_or(u16::MAX)).filter(move |id| *id != me)
    }

    /// Sends `message` to a process, which receives it exactly once and in FIFO order.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        let number = self.links.sent.entry(to).or_default();
        *number += 1;
        let number = *number;
        self.links.unconfirmed.insert((to, number), message.clone());
        if let Some(cx) = &mut self.cx {
            cx.send(to, Packet::Data { number, message });
        }
    }

    /// Sends `message` to every other process.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "reads like send, which must own it")]
    pub fn broadcast(&mut self, message: P::Message) {
        for to in self.peers() {
            self.send(to, message.clone());
        }
    }

    /// Responds to a client request.
    #[track_caller]
    pub fn reply(&mut self, request: RequestId, answer: Answer<P>) {
        if let Some(cx) = &mut self.cx {
            cx.reply(request, answer);
        }
    }

    /// Tells the client that its request failed; see [`Context::reply_error`].
    #[track_caller]
    pub fn reply_error(&mut self, request: RequestId, code: ErrorCode, text: &'static str) {
        if let Some(cx) = &mut self.cx {
            cx.reply_error(request, code, text);
        }
    }

    /// Asserts that `condition` holds; see [`Context::always`].
    #[track_caller]
    pub fn always(&mut self, condition: bool, name: &'static str) {
        if let Some(cx) = &mut self.cx {
            cx.always(condition, name);
        }
    }

    /// Asserts that all nodes agree on a value; see [`Context::agree`].
    #[track_caller]
    pub fn agree(&mut self, name: &'static str, subject: u64, value: u64) {
        if let Some(cx) = &mut self.cx {
            cx.agree(name, subject, value);
        }
    }

    /// Records that a run reached a rare case that tests should cover; see [`Context::sometimes`].
    pub fn sometimes(&mut self, name: &'static str) {
        if let Some(cx) = &mut self.cx {
            cx.sometimes(name);
        }
    }
}
