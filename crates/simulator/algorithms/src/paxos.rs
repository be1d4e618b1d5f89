//! Single-decree Paxos, which chooses one value despite crashes and message loss.
//!
//! Several nodes may propose values. At most one value may ever be chosen, even though no node
//! knows which peers are up or which messages were lost.
//!
//! Each proposal has a unique number, also called a ballot. In phase 1, the proposer asks a
//! majority of acceptors to promise to reject lower numbers and to report what they have already
//! accepted. If a value could have been chosen, at least one of them has accepted it. In phase 2,
//! the proposer then proposes that value instead of its own [lamport2001 §2.2].
//!
//! # Rules
//!
//! 1. An acceptor never accepts a proposal numbered lower than one it has promised (P1a).
//! 2. The proposer uses the value of the highest-numbered proposal reported by the majority, or its
//!    own value if none was reported (P2c).
//! 3. A value is chosen once a majority has accepted the same proposal.
//! 4. Acceptors persist promises and accepted proposals before responding [lamport2001 §2.5].
//!    Proposers persist their proposal numbers too, so that they never reuse one.
//!
//! # Limitations
//!
//! This node is a write-once register. A second write waits forever, and a read gets a response
//! only if the node has learned the value. It is therefore meant for the explorer rather than the
//! simulator, which expects a response to every request. Two proposers can also preempt each other
//! forever, so guaranteeing progress requires a leader [lamport2001 §2.4].
//!
//! See `abd.rs` for a quorum-based register that does not need consensus.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The minimum time that a proposer waits for a majority before retrying with a higher number.
const RETRY_TIMEOUT: Duration = ms(200);

/// A proposer, acceptor and learner in one node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Paxos {
    /// The highest number that this node has promised, including those of its own proposals.
    number: Number,
    /// The last proposal that this node has accepted.
    accepted: Option<Accepted>,
    /// The value that this node is proposing, if any.
    proposal: Option<Proposal>,
    /// The promises received in phase 1, each with the acceptor's last accepted proposal.
    promises: BTreeMap<NodeId, Option<Accepted>>,
    /// The nodes that have accepted the proposer's proposal.
    acceptors: BTreeSet<NodeId>,
    /// Whether the accepted proposal is known to be chosen.
    chosen: bool,
}

/// A proposal number, or ballot. A proposer picks one that is higher than any it has seen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Number {
    /// The round, which is compared first.
    pub round: u32,
    /// The proposer, so that no two proposers ever use the same number.
    pub proposer: NodeId,
}

/// A proposed value and the client request to respond to if it is chosen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Proposal {
    /// The client's request.
    pub request: RequestId,
    /// The value that the client writes.
    pub value: u64,
}

/// An accepted proposal, with its number.
pub type Accepted = (Number, Proposal);

/// An acceptor's persistent state: its promise and its last accepted proposal.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Ledger {
    number: Number,
    accepted: Option<Accepted>,
}

impl Default for Ledger {
    fn default() -> Self {
        Self { number: Number { round: 0, proposer: NodeId(0) }, accepted: None }
    }
}

/// A message between nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Phase 1a: asks every acceptor to promise not to accept lower-numbered proposals.
    Prepare {
        /// The proposal number.
        number: Number,
    },
    /// Phase 1b: makes that promise to the proposer.
    Promise {
        /// The promised number.
        number: Number,
        /// The last proposal that the sender has accepted.
        accepted: Option<Accepted>,
    },
    /// Phase 2a: asks every acceptor to accept a proposal.
    Accept {
        /// The proposal number.
        number: Number,
        /// The value.
        proposal: Proposal,
    },
    /// Phase 2b: tells the proposer that its proposal was accepted.
    Accepted {
        /// The proposal number.
        number: Number,
    },
    /// Announces the chosen value to every learner.
    Chosen {
        /// The proposal number.
        number: Number,
        /// The value.
        proposal: Proposal,
    },
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Retries with a higher number if no value has been chosen yet.
    Retry,
}

impl Node for Paxos {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Ledger, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let Ledger { number, accepted } = *cx.disk.get();
        Self {
            number,
            accepted,
            proposal: None,
            promises: BTreeMap::new(),
            acceptors: BTreeSet::new(),
            chosen: false,
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match (request, self.accepted) {
            (Request::Read { .. }, Some((_, proposal))) if self.chosen => {
                cx.reply(id, Response::ReadOk { value: proposal.value });
            }
            (Request::Write { value, .. }, _) if !self.chosen && self.proposal.is_none() => {
                self.proposal = Some(Proposal { request: id, value });
                self.prepare(cx);
            }
            _ => {}
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        if self.chosen {
            return;
        }
        match message {
            // Rule 1.
            Message::Prepare { number } if self.number < number => {
                self.promise(cx, number);
                cx.send(from, Message::Promise { number, accepted: self.accepted });
            }
            Message::Promise { number, accepted } if number == self.number => {
                self.on_promise(cx, from, accepted);
            }
            Message::Accept { number, proposal } => self.on_accept(cx, from, number, proposal),
            Message::Accepted { number } if number == self.number => self.on_accepted(cx, from),
            Message::Chosen { number, proposal } => {
                self.accept(cx, number, proposal);
                self.choose(cx, proposal);
            }
            Message::Prepare { .. } | Message::Promise { .. } | Message::Accepted { .. } => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        if !self.chosen && self.proposal.is_some() {
            self.prepare(cx);
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let name = |number: Number| format!("{}.{}", number.round, number.proposer);
        let describe = |accepted: Option<Accepted>| match accepted {
            Some((number, proposal)) => format!("x={} in {}", proposal.value, name(number)),
            None => "nothing".to_owned(),
        };
        let promised = if self.number.round == 0 { "nothing".into() } else { name(self.number) };
        shapes.value("promised", promised);
        shapes.value("accepted", describe(self.accepted));
        if let Some((_, proposal)) = self.accepted.filter(|_| self.chosen) {
            shapes.value("chosen", format!("x={}", proposal.value));
        }
    }
}

/// The acceptor.
impl Paxos {
    /// Promises not to accept any lower-numbered proposal.
    fn promise(&mut self, cx: &mut Context<Self>, number: Number) {
        self.number = number;
        self.persist(cx);
    }

    /// Accepts a proposal, unless that would break a promise (rule 1).
    fn on_accept(&mut self, cx: &mut Context<Self>, from: NodeId, ballot: Number, value: Proposal) {
        let promised = self.number;
        let may_accept = ballot >= promised;
        if may_accept {
            self.accept(cx, ballot, value);
            cx.send(from, Message::Accepted { number: ballot });
        }
    }

    fn accept(&mut self, cx: &mut Context<Self>, number: Number, proposal: Proposal) {
        self.number = number;
        self.accepted = Some((number, proposal));
        self.persist(cx);
    }

    /// Persists the acceptor's state, which must happen before it is sent to anyone (rule 4).
    #[track_caller]
    fn persist(&self, cx: &mut Context<Self>) {
        cx.disk.set(Ledger { number: self.number, accepted: self.accepted });
        cx.sync();
    }
}

/// The learner.
impl Paxos {
    #[track_caller]
    fn choose(&mut self, cx: &mut Context<Self>, proposal: Proposal) {
        cx.agree("one value is chosen: {value}", 0, proposal.value);
        self.chosen = true;
    }
}

/// The proposer.
impl Paxos {
    /// Phase 1: promises a new proposal number locally and asks the other nodes to do the same.
    fn prepare(&mut self, cx: &mut Context<Self>) {
        let number = Number { round: self.number.round + 1, proposer: cx.id() };
        self.promise(cx, number);
        self.promises = BTreeMap::from([(cx.id(), self.accepted)]);
        self.acceptors.clear();
        cx.broadcast(Message::Prepare { number });
        cx.set_timer(Timer::Retry, RETRY_TIMEOUT..RETRY_TIMEOUT * 2);
    }

    /// Phase 2: sends the proposal, once a majority has promised (rule 2).
    fn on_promise(&mut self, cx: &mut Context<Self>, from: NodeId, accepted: Option<Accepted>) {
        self.promises.insert(from, accepted);
        let Some(own) = self.proposal else { return };
        if self.promises.len() != cx.majority() {
            return;
        }

        let reports: &[Accepted] = &Vec::from_iter(self.promises.values().flatten().copied());
        let proposal = reports.iter().max_by_key(|(ballot, _)| ballot).map_or(own, |(_, it)| *it);

        self.proposal = Some(proposal);
        self.accept(cx, self.number, proposal);
        self.acceptors.insert(cx.id());
        cx.broadcast(Message::Accept { number: self.number, proposal });
    }

    fn on_accepted(&mut self, cx: &mut Context<Self>, from: NodeId) {
        self.acceptors.insert(from);
        let Some(proposal) = self.proposal else { return };
        // Rule 3.
        if self.acceptors.len() == cx.majority() {
            self.choose(cx, proposal);
            cx.broadcast(Message::Chosen { number: self.number, proposal });
            cx.reply(proposal.request, Response::WriteOk);
        }
    }
}
