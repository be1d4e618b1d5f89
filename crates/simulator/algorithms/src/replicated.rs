//! State machine replication, which builds a key-value store on any log consensus algorithm.
//!
//! Consensus gives nodes the same sequence of entries, but clients want a store that accepts
//! requests on any node and executes each one once. If all replicas start in the same state and
//! apply the same deterministic commands in the same order, they stay identical and can stand in
//! for each other [schneider1990 §2]. An [`Agreement`] provides the log, and [`Replicated`] does
//! the rest.
//!
//! # Rules
//!
//! 1. An entry is applied only once it and all earlier entries are committed.
//! 2. Reads also go through the log, because a leader may have been replaced without knowing it.
//! 3. A request that appears in the log twice is executed only once (see `raft/session.rs`).
//! 4. Only the leader responds. A clerk that gets no response retries, possibly with another node
//!    (see `raft/clerk.rs`).
//!
//! # Limitations
//!
//! Reads cost as much as writes, and a restarted node must replay the whole log. See `raft/read.rs`
//! and `raft/snapshot.rs` for solutions.
//!
//! Read `multi_paxos.rs`, `viewstamped.rs` and `raft.rs` next.

use std::fmt::{self, Debug};
use std::hash::Hash;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{Applied, Ask, Clerk, Index, KvCommand, Machine, Once};
use splitbrain_algorithms::raft::{Owner, Told};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{
    Context, Data, Disk, ErrorCode, Fingerprint, Node, NodeId, RequestId, Shapes,
};
use splitbrain_core::{ms, us};

/// An invariant that is checked across all nodes.
const ONE_ENTRY: &str = "one entry for each place in the log: place {subject} has entry #{value}";

/// How long a clerk waits before retrying.
const RETRY_INTERVAL: Duration = ms(150);
/// How long requests are batched, so that they can share one message and one sync.
const BATCH_DELAY: Duration = us(500);

/// A consensus algorithm for a replicated log. Its handlers mirror those of a [`Node`].
pub trait Agreement: Clone + Eq + Hash + Debug + Sized + 'static {
    /// The algorithm's message type.
    type Message: Data;
    /// The algorithm's timer type.
    type Timer: Data;
    /// The data that must survive a crash.
    type Disk: Disk;

    /// Handles the first boot and every recovery.
    fn start(cx: &mut Context<Replicated<Self>>) -> Self;

    /// Handles a message from a peer.
    fn on_message(&mut self, cx: &mut Cx<Self>, from: NodeId, message: Self::Message);

    /// Handles an expired timer.
    fn on_timer(&mut self, cx: &mut Cx<Self>, timer: Self::Timer);

    /// Returns the node's boot number, which must differ after every restart.
    fn boot(&self) -> u64;

    /// Returns the leader, if known. Only the leader may call [`propose`](Self::propose).
    fn leader(&self) -> Option<NodeId>;

    /// Proposes entries for the log. There is no guarantee that they will be committed.
    fn propose(&mut self, cx: &mut Cx<Self>, entries: Vec<Entry>);

    /// Returns the entry at `index` if it and all earlier entries are committed.
    fn decided(&self, index: Index) -> Option<&Entry>;

    /// Describes the state to show in diagrams, like [`Node::show_shapes`].
    fn show_shapes(&self, shapes: &mut Shapes) {
        let _ = shapes;
    }
}

/// The context passed to an [`Agreement`]'s handlers.
pub type Cx<A> = Context<Replicated<A>>;

/// A log entry.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry {
    /// A no-op that fills a gap in the log.
    Noop,
    /// A client request and the clerk that is waiting for its response.
    Asked(Owner, Ask),
}

impl Entry {
    /// Formats the entry as a short label for log diagrams.
    pub fn words(&self) -> String {
        match self {
            Self::Noop => "no-op".to_owned(),
            Self::Asked(_, Ask::Read { key, .. }) => format!("{}?", key_name(*key)),
            Self::Asked(_, Ask::Command(command)) => command.words(),
        }
    }
}

/// A replica of the store, with a clerk that forwards client requests to the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replicated<A: Agreement> {
    agreement: A,
    machine: Machine,
    /// The index of the last applied entry.
    applied: Index,
    /// The entries that will be proposed next.
    gathered: Vec<Entry>,
    clerk: Clerk,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message<M> {
    /// A message for the consensus algorithm.
    Agree(M),
    /// A request from a clerk to the leader.
    Ask {
        /// The boot number of the clerk's node.
        boot: u64,
        /// The requests.
        asks: Vec<Ask>,
    },
    /// A response from the leader to a clerk.
    Told {
        /// The boot number from the request.
        boot: u64,
        /// The response.
        told: Told,
    },
}

/// Formats consensus messages without the enclosing `Agree(..)` variant.
impl<M: Debug> Debug for Message<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Agree(message) => message.fmt(f),
            Self::Ask { boot, asks } => {
                f.debug_struct("Ask").field("boot", boot).field("asks", asks).finish()
            }
            Self::Told { boot, told } => {
                f.debug_struct("Told").field("boot", boot).field("told", told).finish()
            }
        }
    }
}

impl<M> From<M> for Message<M> {
    fn from(message: M) -> Self {
        Self::Agree(message)
    }
}

/// The timers that a node can set.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer<T> {
    /// A timer set by the consensus algorithm.
    Agree(T),
    /// Proposes the batched entries.
    Propose,
    /// Retries the clerk's pending requests.
    AskAgain,
}

/// Formats consensus timers without the enclosing `Agree(..)` variant.
impl<T: Debug> Debug for Timer<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Agree(timer) => timer.fmt(f),
            Self::Propose => f.write_str("Propose"),
            Self::AskAgain => f.write_str("AskAgain"),
        }
    }
}

impl<T> From<T> for Timer<T> {
    fn from(timer: T) -> Self {
        Self::Agree(timer)
    }
}

impl<A: Agreement> Node for Replicated<A> {
    type Api = LinKv;
    type Message = Message<A::Message>;
    type Timer = Timer<A::Timer>;
    type Disk = A::Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        let agreement = A::start(cx);
        let clerk = Clerk::new(Owner { node: cx.id(), boot: agreement.boot() });
        let (machine, applied) = (Machine::default(), Index(0));
        Self { agreement, machine, applied, gathered: Vec::new(), clerk }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let asks = self.clerk.take(id, request);
        self.ask(cx, asks);
        // Resetting the timer on every request would keep it from firing under steady load.
        if self.clerk.waiting() == 1 {
            cx.set_timer(Timer::AskAgain, RETRY_INTERVAL);
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Self::Message) {
        match message {
            Message::Agree(message) => self.agreement.on_message(cx, from, message),
            Message::Ask { boot, asks } => self.on_ask(cx, Owner { node: from, boot }, asks),
            Message::Told { boot, told } => self.on_told(cx, from, boot, told),
        }
        self.apply(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Self::Timer) {
        match timer {
            Timer::Agree(timer) => self.agreement.on_timer(cx, timer),
            Timer::Propose => {
                let gathered = std::mem::take(&mut self.gathered);
                if self.agreement.leader() == Some(cx.id()) {
                    self.agreement.propose(cx, gathered);
                }
            }
            Timer::AskAgain => self.ask_again(cx),
        }
        self.apply(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        self.agreement.show_shapes(shapes);
    }
}

/// The replica.
impl<A: Agreement> Replicated<A> {
    /// Returns the consensus state, for tests.
    pub const fn agreement(&self) -> &A {
        &self.agreement
    }

    fn on_ask(&mut self, cx: &mut Context<Self>, owner: Owner, asks: Vec<Ask>) {
        for ask in asks {
            let leader = self.agreement.leader();
            if leader != Some(cx.id()) {
                return respond(cx, owner, Told::NotLeader(leader)); // rule 4
            }
            match self.cached_response(&ask) {
                Some(told) => respond(cx, owner, told),
                None => {
                    if self.gathered.is_empty() {
                        cx.set_timer(Timer::Propose, BATCH_DELAY);
                    }
                    self.gathered.push(Entry::Asked(owner, ask)); // rule 2
                }
            }
        }
    }

    /// Returns the response to a request that has already been executed and needs no new log entry.
    fn cached_response(&self, ask: &Ask) -> Option<Told> {
        match ask {
            Ask::Read { .. } => None,
            Ask::Command(KvCommand::Register(owner)) => {
                self.machine.session(*owner).map(Told::Registered)
            }
            Ask::Command(KvCommand::Execute(execute)) => {
                let answer = self.machine.answered(execute)?;
                Some(Told::Done(execute.sequence, Once::Answer(answer)))
            }
        }
    }

    /// Applies all newly committed entries (rule 1).
    fn apply(&mut self, cx: &mut Context<Self>) {
        while let Some(entry) = self.agreement.decided(self.applied.next()).cloned() {
            self.applied = self.applied.next();
            let (content, _) = Fingerprint::of(&entry);
            cx.agree(ONE_ENTRY, self.applied.0, content);
            if let Entry::Asked(owner, ask) = entry {
                let told = self.execute(ask);
                if self.agreement.leader() == Some(cx.id()) {
                    respond(cx, owner, told); // rule 4
                }
            }
        }
    }

    fn execute(&mut self, ask: Ask) -> Told {
        match ask {
            Ask::Read { sequence, key } => {
                Told::Done(sequence, Once::Answer(self.machine.read(key)))
            }
            Ask::Command(command) => match self.machine.apply(self.applied, command) {
                Applied::Registered(_, session) => Told::Registered(session),
                Applied::Executed(_, sequence, once) => Told::Done(sequence, once), // rule 3
            },
        }
    }
}

/// The clerk.
impl<A: Agreement> Replicated<A> {
    #[track_caller]
    fn ask(&self, cx: &mut Context<Self>, asks: Vec<Ask>) {
        if !asks.is_empty() {
            cx.send(self.clerk.leader(), Message::Ask { boot: self.agreement.boot(), asks });
        }
    }

    fn ask_again(&mut self, cx: &mut Context<Self>) {
        let nodes = u16::try_from(cx.node_count()).unwrap_or(u16::MAX);
        let (asks, given_up) = self.clerk.ask_again(nodes);
        for id in given_up {
            cx.reply_error(id, ErrorCode::TIMEOUT, "no leader answers");
        }
        if !asks.is_empty() {
            cx.set_timer(Timer::AskAgain, RETRY_INTERVAL);
        }
        self.ask(cx, asks);
    }

    fn on_told(&mut self, cx: &mut Context<Self>, from: NodeId, boot: u64, told: Told) {
        let (answers, asks) = self.clerk.told(from, boot, told);
        for (id, once) in answers {
            match once {
                Once::Answer(Ok(response)) => cx.reply(id, response),
                Once::Answer(Err(code)) => cx.reply_error(id, code, code.to_string()),
                Once::Forgotten | Once::Expired => {
                    cx.reply_error(id, ErrorCode::TIMEOUT, "the session has ended");
                }
            }
        }
        self.ask(cx, asks);
    }
}

#[track_caller]
fn respond<A: Agreement>(cx: &mut Cx<A>, Owner { node, boot }: Owner, told: Told) {
    cx.send(node, Message::Told { boot, told });
}
