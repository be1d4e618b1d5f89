//! State machine replication: a store on many nodes, built on any algorithm that agrees on a log.
//!
//! PROBLEM     An algorithm makes several nodes agree on a sequence of entries. Clients want a
//!             store: it must answer on every node, and execute each request once.
//! IDEA        A store is a function of its commands. If all nodes begin with the same state, and
//!             apply the same commands in the same order, their states stay equal, and any of them
//!             can replace another [schneider1990 §2]. So every algorithm that agrees on a log
//!             gives a store. Here the algorithm is an [`Agreement`], and this node does the rest.
//! RULES       1. An entry is applied when it can no longer change, and no entry before it can
//!                change either.
//!             2. Reads are entries too: a leader may have been replaced without knowing it.
//!             3. A request that is in the log twice is executed once (raft/session.rs).
//!             4. Only the leader answers. Without an answer, a clerk asks again, perhaps another
//!                node (raft/clerk.rs).
//! MESSAGES    Ask   { boot, asks }    clerk to leader: its clients' requests
//!             Told  { boot, told }    back
//!             Agree { .. }            the messages of the agreement
//! CAVEATS     A read costs as much as a write. raft/read.rs shows how to read without the log. A
//!             restarted node applies all entries again; snapshots (raft/snapshot.rs) would prevent
//!             that.
//! READ NEXT   multi_paxos.rs → viewstamped.rs → raft.rs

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

/// The rule that all nodes assert together.
const ONE_ENTRY: &str = "one entry for each place in the log: place {subject} has entry #{value}";

/// The time a clerk waits before it asks again.
const ASK_AGAIN: Duration = ms(150);
/// The time in which requests are collected, so that one message and one sync serve many.
const GATHER: Duration = us(500);

/// An algorithm that makes nodes agree on a log. Its handlers are those of a [`Node`].
pub trait Agreement: Clone + Eq + Hash + Debug + Sized + 'static {
    /// The messages of the algorithm.
    type Message: Data;
    /// The timers of the algorithm.
    type Timer: Data;
    /// The data that must survive a crash.
    type Disk: Disk;

    /// Handles the first boot and every recovery.
    fn start(cx: &mut Context<Replicated<Self>>) -> Self;

    /// Handles a message from a peer.
    fn on_message(&mut self, cx: &mut Cx<Self>, from: NodeId, message: Self::Message);

    /// Handles an expired timer.
    fn on_timer(&mut self, cx: &mut Cx<Self>, timer: Self::Timer);

    /// The number of the node's current boot, which is unique.
    fn boot(&self) -> u64;

    /// The leader, as far as this node knows. If it is the node itself, it may
    /// [`propose`](Self::propose).
    fn leader(&self) -> Option<NodeId>;

    /// Proposes entries for the log. They may get into it later, or never.
    fn propose(&mut self, cx: &mut Cx<Self>, entries: Vec<Entry>);

    /// The entry at `index`, if neither it nor any entry before it can change any more.
    fn decided(&self, index: Index) -> Option<&Entry>;

    /// Names the state that pictures draw, as [`Node::show_shapes`] does.
    fn show_shapes(&self, shapes: &mut Shapes) {
        let _ = shapes;
    }
}

/// The context of an agreement.
pub type Cx<A> = Context<Replicated<A>>;

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry {
    /// Nothing: it fills a gap in the log.
    Noop,
    /// A client's request, and the clerk that waits for the answer.
    Asked(Owner, Ask),
}

impl Entry {
    /// The entry in a few characters, for pictures of a log.
    pub fn words(&self) -> String {
        match self {
            Self::Noop => "no-op".to_owned(),
            Self::Asked(_, Ask::Read { key, .. }) => format!("{}?", key_name(*key)),
            Self::Asked(_, Ask::Command(command)) => command.words(),
        }
    }
}

/// A replica of the store, and the clerk of its clients.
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
    /// A message of the agreement.
    Agree(M),
    /// A request from a clerk to the leader.
    Ask {
        /// The boot number of the clerk's node.
        boot: u64,
        /// The requests.
        asks: Vec<Ask>,
    },
    /// An answer from the leader to a clerk.
    Told {
        /// The boot number from the request.
        boot: u64,
        /// The answer.
        told: Told,
    },
}

/// Shows a message of the agreement under its own name.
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

/// The timers of a node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer<T> {
    /// A timer of the agreement.
    Agree(T),
    /// Propose the collected entries.
    Propose,
    /// Ask the leader again.
    AskAgain,
}

/// Shows a timer of the agreement under its own name.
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
        // If each request started the timer again, it would never expire under a steady load.
        if self.clerk.waiting() == 1 {
            cx.set_timer(Timer::AskAgain, ASK_AGAIN);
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
    /// The agreement, for tests.
    pub const fn agreement(&self) -> &A {
        &self.agreement
    }

    fn on_ask(&mut self, cx: &mut Context<Self>, owner: Owner, asks: Vec<Ask>) {
        for ask in asks {
            let leader = self.agreement.leader();
            if leader != Some(cx.id()) {
                return tell(cx, owner, Told::NotLeader(leader)); // rule 4
            }
            match self.known(&ask) {
                Some(told) => tell(cx, owner, told),
                None => {
                    if self.gathered.is_empty() {
                        cx.set_timer(Timer::Propose, GATHER);
                    }
                    self.gathered.push(Entry::Asked(owner, ask)); // rule 2
                }
            }
        }
    }

    /// The answer to a request that was executed before. It needs no new entry in the log.
    fn known(&self, ask: &Ask) -> Option<Told> {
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

    /// Applies all entries that can no longer change (rule 1).
    fn apply(&mut self, cx: &mut Context<Self>) {
        while let Some(entry) = self.agreement.decided(self.applied.next()).cloned() {
            self.applied = self.applied.next();
            let (content, _) = Fingerprint::of(&entry);
            cx.agree(ONE_ENTRY, self.applied.0, content);
            if let Entry::Asked(owner, ask) = entry {
                let told = self.carry_out(ask);
                if self.agreement.leader() == Some(cx.id()) {
                    tell(cx, owner, told); // rule 4
                }
            }
        }
    }

    fn carry_out(&mut self, ask: Ask) -> Told {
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
            cx.set_timer(Timer::AskAgain, ASK_AGAIN);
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
fn tell<A: Agreement>(cx: &mut Cx<A>, Owner { node, boot }: Owner, told: Told) {
    cx.send(node, Message::Told { boot, told });
}
