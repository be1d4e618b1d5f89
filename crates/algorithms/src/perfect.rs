//! Perfect processes and links, for algorithms that handle neither crashes nor lost messages.
//!
//! PROBLEM     Many papers assume that processes do not fail, and that every message between two
//!             processes arrives once and in order. Here nodes crash, and the network loses,
//!             duplicates and reorders messages.
//! IDEA        Both assumptions can be implemented. A process is a function of its inputs. If each
//!             input is on disk before it takes effect, a restarted process replays its inputs and
//!             reaches the state it had. To the others it was only slow (Strom and Yemini 1985). A
//!             link is perfect if it numbers its messages, keeps each one until it is confirmed,
//!             and retransmits it [cachin2011 §2.4.4]. The replay also restores every message ever
//!             sent, so the numbers survive crashes too.
//! RULES       1. An input is on disk before the process handles it, and so before anyone can see
//!                its effects. The process's random choices are part of the input.
//!             2. The process is a function of its inputs: no clock, no other randomness.
//!             3. Unconfirmed messages are retransmitted, without limit.
//!             4. The process receives messages in the order of their numbers, each once. A message
//!                that arrives too early waits.
//!             5. A message is confirmed only when it is on disk.
//! MESSAGES    Data    { number, message }   the process's message, with its number on this link
//!             Confirm { number }            back: I have all messages up to this one
//! COST        A sync for each input, and a confirmation for each message.
//! CAVEATS     The journal grows without bound, and a restart replays it from the beginning;
//!             snapshots of the process would solve that (raft/snapshot.rs). After a restart, every
//!             message ever sent counts as unconfirmed until the first confirmation arrives. An
//!             answer that was lost in a crash is not repeated: the client does not learn the
//!             outcome of its request. A process that needs an answer from a node that stays down
//!             waits forever: processes here do not *fail*, but they are not always available.
//! READ NEXT   time/mutual_exclusion.rs, a [`Process`] that follows its paper

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::Hash;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Api, Context, Data, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two retransmissions of unconfirmed messages.
const RETRY: Duration = ms(200);
/// The maximum number of messages per link in one retransmission, the oldest first.
const WINDOW: usize = 64;
/// The time between two ticks of a process that uses ticks.
const TICK: RangeInclusive<Duration> = ms(400)..=ms(600);

/// A client's request to the process `P`.
pub type Asked<P> = <<P as Process>::Api as Api>::Request;
/// The answer of the process `P`.
pub type Answer<P> = <<P as Process>::Api as Api>::Response;

/// A process as papers describe it: it never fails, and its links are perfect.
///
/// It must be a function of its inputs: the same inputs in the same order produce the same state
/// and the same messages.
pub trait Process: Clone + Eq + Hash + Debug + Sized + 'static {
    /// The requests of clients, and the responses.
    type Api: Api;
    /// The messages between processes.
    type Message: Data;
    /// The number of values that [`on_tick`](Self::on_tick) can get as its choice; 0 for no ticks.
    const CHOICES: u32 = 0;

    /// Creates process `me` of `count`, before any input.
    fn new(me: NodeId, count: usize) -> Self;

    /// Handles a client's request.
    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Asked<Self>);

    /// Handles a message from another process.
    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Self::Message);

    /// Handles a tick: some time has passed. `choice` is drawn at random.
    fn on_tick(&mut self, turn: &mut Turn<'_, Self>, choice: u32) {
        let _ = (turn, choice);
    }

    /// Names the parts of the state that pictures show, as [`Node::show_shapes`] does.
    fn show_shapes(&self, shapes: &mut Shapes) {
        let _ = shapes;
    }
}

/// A node that runs a process, although nodes crash and the network loses messages.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Perfect<P: Process> {
    process: P,
    links: Links<P::Message>,
    /// Messages that arrived too early. They are neither on disk nor confirmed.
    early: BTreeMap<(NodeId, u64), P::Message>,
}

/// All links of one node. Their state follows from the node's inputs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Links<M> {
    me: NodeId,
    count: usize,
    /// The number of messages sent to each peer.
    sent: BTreeMap<NodeId, u64>,
    /// The messages that the peer has not confirmed.
    unconfirmed: BTreeMap<(NodeId, u64), M>,
    /// The number of messages that the process has received from each peer.
    taken: BTreeMap<NodeId, u64>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Packet<M> {
    /// A message of the process.
    Data {
        /// Its number on this link, from 1.
        number: u64,
        /// The message.
        message: M,
    },
    /// All messages up to this one are on the sender's disk.
    Confirm {
        /// The number of the last of them.
        number: u64,
    },
}

/// Shows a data packet under the name of the process's message.
impl<M: Debug> Debug for Packet<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Data { number, message } => write!(f, "{message:?} ({number})"),
            Self::Confirm { number } => write!(f, "Confirm ({number})"),
        }
    }
}

/// An input of a process, as it is kept on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Input<R, M> {
    /// A client's request.
    Asked(RequestId, R),
    /// A message from a process.
    Heard(NodeId, M),
    /// A tick, with its random choice.
    Ticked(u32),
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retransmit unconfirmed messages.
    Retry,
    /// Give the process a tick.
    Tick,
}

impl<P: Process> Node for Perfect<P> {
    type Api = P::Api;
    type Message = Packet<P::Message>;
    type Timer = Timer;
    /// All inputs, in their order.
    type Disk = Wal<(), Input<Asked<P>, P::Message>>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self {
            process: P::new(cx.id(), cx.node_count()),
            links: Links::new(cx.id(), cx.node_count()),
            early: BTreeMap::new(),
        };
        for input in cx.disk.log() {
            node.take(None, input.clone());
        }
        cx.set_timer(Timer::Retry, RETRY);
        if P::CHOICES > 0 {
            cx.set_timer(Timer::Tick, TICK);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Asked<P>) {
        self.input(cx, Input::Asked(id, request));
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
                cx.set_timer(Timer::Retry, RETRY);
            }
            Timer::Tick => {
                let choice = cx.choose(P::CHOICES);
                self.input(cx, Input::Ticked(choice));
                cx.set_timer(Timer::Tick, TICK);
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
            self.input(cx, Input::Heard(from, message)); // rule 4
            next += 1;
        }
        let number = self.links.taken(from);
        cx.send(from, Packet::Confirm { number }); // rule 5
    }

    #[track_caller]
    fn input(&mut self, cx: &mut Context<Self>, input: Input<Asked<P>, P::Message>) {
        cx.disk.append(input.clone());
        cx.sync(); // rule 1
        self.take(Some(cx), input);
    }

    /// Passes an input to the process. Without `cx`, this is a replay after a restart.
    fn take(&mut self, cx: Option<&mut Context<Self>>, input: Input<Asked<P>, P::Message>) {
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

/// A handler's access to everything outside the process.
pub struct Turn<'a, P: Process> {
    /// `None` during a replay: the effects of the input are not repeated.
    cx: Option<&'a mut Context<Perfect<P>>>,
    links: &'a mut Links<P::Message>,
}

impl<P: Process> Turn<'_, P> {
    /// This process.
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

    /// Sends `message` to a process. It arrives there once, after all earlier messages to it.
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

    /// Answers the client's request.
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

    /// Asserts across the cluster; see [`Context::agree`].
    #[track_caller]
    pub fn agree(&mut self, name: &'static str, subject: u64, value: u64) {
        if let Some(cx) = &mut self.cx {
            cx.agree(name, subject, value);
        }
    }

    /// Records that a rare but wanted event happened; see [`Context::sometimes`].
    pub fn sometimes(&mut self, name: &'static str) {
        if let Some(cx) = &mut self.cx {
            cx.sometimes(name);
        }
    }
}
