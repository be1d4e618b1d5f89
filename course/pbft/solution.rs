//! PBFT: a replicated store that stays correct if fewer than a third of its nodes are Byzantine.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};

/// How often a node retransmits its messages.
const TICK: Duration = ms(100);
/// The number of ticks to wait for the primary of view 0. Each later view adds this many again.
const VIEW_TIMEOUT_TICKS: u64 = 3;

//<
/// The phase in which a quorum of votes decides a block.
const DECIDING_PHASE: Phase = Phase::Commit;
//>
//| /// The phase in which a quorum of votes decides a block. TODO 2: this one is too early.
//| const DECIDING_PHASE: Phase = Phase::Prepare;

/// A client request, which is assumed to be signed by the client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct SignedRequest {
    /// The node that received the request, and the number that it assigned to it.
    node: NodeId,
    number: u64,
    request: Request,
}

/// The batch of requests at one log index.
type Block = Vec<SignedRequest>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Phase {
    /// The voter has received the primary's proposal for this block.
    Prepare,
    /// The voter has seen a quorum of `Prepare` votes for this block.
    Commit,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Vote {
    index: usize,
    view: u64,
    phase: Phase,
    /// The hash of the block.
    digest: u64,
}

/// A quorum certificate: a block and the nodes that signed the same vote for it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Certificate {
    block: Block,
    vote: Vote,
    signers: BTreeSet<NodeId>,
}

/// Announces that a node has moved to `view`, and reports the block it last prepared at `index`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct ViewChange {
    index: usize,
    view: u64,
    prepared: Option<Certificate>,
}

/// The signed `ViewChange` messages that justify a new view, by sender.
type ViewChanges = BTreeMap<NodeId, ViewChange>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Forwards a client request to the other nodes.
    Request(SignedRequest),
    /// The primary's proposal for an index. After a view change, it also serves as `NEW-VIEW`.
    PrePrepare {
        index: usize,
        view: u64,
        changes: ViewChanges,
        block: Block,
    },
    Vote(Vote),
    ViewChange(ViewChange),
    /// Requests the decided blocks from `index` onwards.
    Fetch {
        index: usize,
    },
    /// The response to `Fetch`.
    Decided(Vec<Certificate>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Tick,
}

#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
struct Pbft {
    me: NodeId,
    /// The decided blocks, and the state that results from executing them.
    log: Vec<Certificate>,
    store: BTreeMap<u64, u64>,
    /// The requests that were executed, by node and number.
    executed: BTreeSet<(NodeId, u64)>,
    /// The requests that are not in the log yet.
    pending: BTreeSet<SignedRequest>,
    /// This node's waiting clients by request number, and the last number assigned.
    clients: BTreeMap<u64, RequestId>,
    last_number: u64,
    /// The current view for the next index, and the number of ticks spent in it.
    view: u64,
    ticks: u64,
    /// The block that this node last prepared at the next index.
    prepared: Option<Certificate>,
    /// The messages received for indexes that are not decided yet.
    proposals: BTreeMap<(usize, u64), Block>,
    votes: BTreeMap<Vote, BTreeSet<NodeId>>,
    changes: BTreeMap<(usize, u64), ViewChanges>,
    /// The messages sent in this view, which are retransmitted in case they were lost.
    sent: Vec<Message>,
}

/// Returns the digest that identifies a block.
fn hash(block: &[SignedRequest]) -> u64 {
    splitbrain::workload::ledger::hash(&block)
}

//<
/// Returns the number of nodes that must agree, which is more than two thirds of them.
//>
//| /// Returns the number of nodes that must agree. TODO 1: how many are needed?
fn quorum(cx: &Context<Pbft>) -> usize {
    //<
    cx.node_count() * 2 / 3 + 1
    //>
    //| cx.node_count().div_ceil(2)
}

/// Returns the node that may propose a block. The role rotates with every index and view.
fn primary(cx: &Context<Pbft>, index: usize, view: u64) -> NodeId {
    let turn = (index as u64 + view) % cx.node_count() as u64;
    NodeId(u16::try_from(turn).unwrap_or(0))
}

impl Node for Pbft {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Tick, TICK);
        Self { me: cx.id(), ..Self::default() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.last_number += 1;
        self.clients.insert(self.last_number, id);
        let message =
            Message::Request(SignedRequest { node: cx.id(), number: self.last_number, request });
        cx.broadcast(message.clone());
        self.on_message(cx, cx.id(), message);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let next = self.log.len();
        match message {
            Message::Request(signed) if !self.executed.contains(&(signed.node, signed.number)) => {
                self.pending.insert(signed);
            }
            //<
            Message::PrePrepare { index, view, block, changes } if index >= next => {
                let is_justified =
                    view == 0 || is_justified(quorum(cx), (index, view), &block, &changes);
                if from == primary(cx, index, view) && is_justified {
                    self.proposals.entry((index, view)).or_insert(block);
                }
            }
            //>
            //| Message::PrePrepare { index, view, block, .. } if index >= next => {
            //|     // TODO 4: the primary of a later view may lie, too.
            //|     if from == primary(cx, index, view) {
            //|         self.proposals.entry((index, view)).or_insert(block);
            //|     }
            //| }
            Message::Vote(vote) if vote.index >= next => {
                self.votes.entry(vote).or_default().insert(from);
            }
            Message::ViewChange(change) if change.index >= next && change.is_valid(quorum(cx)) => {
                self.on_view_change(cx, from, change);
            }
            Message::Fetch { index } if index < next => {
                cx.send(from, Message::Decided(self.log[index..].to_vec()));
            }
            Message::Decided(blocks) => {
                for cert in blocks {
                    if cert.is_valid(quorum(cx), self.log.len(), DECIDING_PHASE) {
                        self.decide(cx, cert);
                    }
                }
            }
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Tick: Timer) {
        cx.set_timer(Timer::Tick, TICK);
        if self.pending.is_empty() && self.proposals.is_empty() && self.sent.is_empty() {
            return;
        }
        let me = cx.id();
        for signed in self.pending.iter().filter(|signed| signed.node == me) {
            cx.broadcast(Message::Request(signed.clone()));
        }
        for message in &self.sent {
            cx.broadcast(message.clone());
        }
        cx.broadcast(Message::Fetch { index: self.log.len() });
        self.ticks += 1;
        if self.ticks > VIEW_TIMEOUT_TICKS * (self.view + 1) {
            self.start_view_change(cx, self.view + 1);
        }
    }

    /// Returns the false messages that this node may send when it is Byzantine, which claim that
    /// the block is empty. It can replay or omit signed messages, but cannot forge signatures.
    fn lies(&self, message: &Message) -> Vec<Message> {
        let empty_cert = |vote: Vote| {
            let block = Block::new();
            let vote = Vote { digest: hash(&block), ..vote };
            Certificate { block, vote, signers: BTreeSet::new() }
        };
        let forged = |index, view: u64| {
            let vote =
                Vote { index, view: view.saturating_sub(1), phase: Phase::Prepare, digest: 0 };
            ViewChange { index, view, prepared: Some(empty_cert(vote)) }
        };
        match message.clone() {
            Message::PrePrepare { index, view, changes, .. } => {
                let propose = |changes| {
                    let block = Block::new();
                    Message::PrePrepare { index, view, block, changes }
                };
                let with = |change, changes: &ViewChanges| {
                    let mut changes = changes.clone();
                    changes.insert(self.me, change);
                    changes
                };
                // Picks the view changes from view `since` onwards that report no prepared block.
                let unprepared = |since: u64| {
                    let known = self.changes.range((index, since)..=(index, view));
                    let all = known.flat_map(|(_, changes)| changes.clone());
                    let selected = all.filter(|(_, change)| change.prepared.is_none()).collect();
                    with(ViewChange { index, view, prepared: None }, &selected)
                };
                let tampered = with(forged(index, view), &changes);
                [changes, tampered, unprepared(view), unprepared(0)].map(propose).into()
            }
            Message::Vote(vote) => {
                let vote = empty_cert(vote).vote;
                [Phase::Prepare, Phase::Commit]
                    .map(|phase| Message::Vote(Vote { phase, ..vote }))
                    .into()
            }
            Message::ViewChange(ViewChange { index, view, .. }) => {
                let unprepared = ViewChange { index, view, prepared: None };
                vec![Message::ViewChange(unprepared), Message::ViewChange(forged(index, view))]
            }
            Message::Decided(blocks) => {
                vec![Message::Decided(blocks.iter().map(|cert| empty_cert(cert.vote)).collect())]
            }
            Message::Request(_) | Message::Fetch { .. } => Vec::new(),
        }
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("view", self.view);
        // Label each block with the first digits of its hash.
        let entry =
            |cert: &Certificate| (cert.vote.view, format!("{:.4}", cert.vote.digest.to_string()));
        shapes.log("log", 0, self.log.iter().map(entry), self.log.len() as u64);
    }
}

impl Certificate {
    /// Returns whether a quorum voted for this block at the given index and phase.
    fn is_valid(&self, quorum: usize, index: usize, phase: Phase) -> bool {
        let vote = self.vote;
        (vote.index, vote.phase, vote.digest) == (index, phase, hash(&self.block))
            && self.signers.len() >= quorum
    }
}

impl ViewChange {
    /// Returns whether the reported block, if any, was really prepared in an earlier view.
    fn is_valid(&self, quorum: usize) -> bool {
        self.prepared.as_ref().is_none_or(|cert| {
            cert.vote.view < self.view && cert.is_valid(quorum, self.index, Phase::Prepare)
        })
    }
}

//<
/// Returns the prepared certificate with the highest view.
fn highest_prepared(changes: &ViewChanges) -> Option<&Certificate> {
    changes.values().filter_map(|change| change.prepared.as_ref()).max_by_key(|cert| cert.vote.view)
}

/// Returns whether `changes` justify proposing `block`. The new primary may be Byzantine too.
fn is_justified(
    quorum: usize,
    slot: (usize, u64),
    block: &[SignedRequest],
    changes: &ViewChanges,
) -> bool {
    changes.len() >= quorum
        && changes
            .values()
            .all(|change| (change.index, change.view) == slot && change.is_valid(quorum))
        && highest_prepared(changes).is_none_or(|cert| cert.block == *block)
}

//>
impl Pbft {
    /// Sends a message to every node, including this one, and keeps it for retransmission.
    fn multicast(&mut self, cx: &mut Context<Self>, message: Message) {
        self.sent.push(message.clone());
        cx.broadcast(message.clone());
        self.on_message(cx, cx.id(), message);
    }

    /// Takes the next protocol step, if the messages that it needs have arrived.
    fn advance(&mut self, cx: &mut Context<Self>) {
        let (index, view) = (self.log.len(), self.view);
        if let Some(cert) = self.decided(quorum(cx)) {
            self.decide(cx, cert);
            return self.advance(cx);
        }
        let Some(block) = self.proposals.get(&(index, view)) else { return self.propose(cx) };
        let prepare = Vote { index, view, phase: Phase::Prepare, digest: hash(block) };
        if !self.sent.contains(&Message::Vote(prepare)) {
            //| self.multicast(cx, Message::Vote(prepare));
            return self.multicast(cx, Message::Vote(prepare)); //<
        }
        //<
        let commit = Message::Vote(Vote { phase: Phase::Commit, ..prepare });
        let signers = self.votes.get(&prepare).cloned().unwrap_or_default();
        if signers.len() >= quorum(cx) && !self.sent.contains(&commit) {
            self.prepared = Some(Certificate { block: block.clone(), vote: prepare, signers });
            self.multicast(cx, commit);
        }
        //>
        //| // TODO 2: what should happen once a quorum has sent the same vote?
    }

    /// Proposes a block if this node is the primary and the view is ready to start.
    fn propose(&mut self, cx: &mut Context<Self>) {
        let (index, view) = (self.log.len(), self.view);
        let changes = self.changes.get(&(index, view)).cloned().unwrap_or_default();
        let is_ready =
            if view == 0 { !self.pending.is_empty() } else { changes.len() >= quorum(cx) };
        if is_ready && primary(cx, index, view) == cx.id() {
            //<
            let pending = || self.pending.iter().cloned().collect();
            let block = highest_prepared(&changes).map_or_else(pending, |cert| cert.block.clone());
            //>
            //| // TODO 3: a block may already have been prepared in an earlier view.
            //| let block = self.pending.iter().cloned().collect();
            self.multicast(cx, Message::PrePrepare { index, view, block, changes });
        }
    }

    /// Returns the block for the next index, if it has a quorum of deciding votes in any view.
    fn decided(&self, quorum: usize) -> Option<Certificate> {
        let next = self.log.len();
        let has_quorum = |vote: &Vote, signers: &BTreeSet<NodeId>| {
            (vote.index, vote.phase) == (next, DECIDING_PHASE) && signers.len() >= quorum
        };
        let (vote, signers) = self.votes.iter().find(|(vote, nodes)| has_quorum(vote, nodes))?;
        let block = self.proposals.get(&(next, vote.view))?.clone();
        let cert = Certificate { block, vote: *vote, signers: signers.clone() };
        cert.is_valid(quorum, next, DECIDING_PHASE).then_some(cert)
    }

    /// Executes a decided block, and moves on to the next index.
    fn decide(&mut self, cx: &mut Context<Self>, cert: Certificate) {
        let (index, digest) = (self.log.len() as u64, cert.vote.digest);
        cx.agree("one block per index: block {value} is at index {subject}", index, digest);
        for signed in &cert.block {
            self.pending.remove(signed);
            if self.executed.insert((signed.node, signed.number)) {
                let result = self.execute(&signed.request);
                if signed.node == cx.id()
                    && let Some(id) = self.clients.remove(&signed.number)
                {
                    match result {
                        Ok(response) => cx.reply(id, response),
                        Err(code) => cx.reply_error(id, code, "the store rejected the request"),
                    }
                }
            }
        }
        self.log.push(cert);
        (self.view, self.ticks, self.prepared) = (0, 0, None);
        self.sent.clear();
        let next = self.log.len();
        self.proposals.retain(|(index, _), _| *index >= next);
        self.votes.retain(|vote, _| vote.index >= next);
        self.changes.retain(|(index, _), _| *index >= next);
    }

    fn execute(&mut self, request: &Request) -> Result<Response, ErrorCode> {
        let value = self.store.get(&request.key()).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST);
        match *request {
            Request::Read { .. } => return Ok(Response::ReadOk { value: value? }),
            Request::Cas { from, .. } if value? != from => {
                return Err(ErrorCode::PRECONDITION_FAILED);
            }
            Request::Cas { key, to, .. } => self.store.insert(key, to),
            Request::Write { key, value } => self.store.insert(key, value),
        };
        Ok(if matches!(request, Request::Cas { .. }) { Response::CasOk } else { Response::WriteOk })
    }

    /// Moves to `view`. This node will never again vote in an earlier view for this index.
    fn start_view_change(&mut self, cx: &mut Context<Self>, view: u64) {
        (self.view, self.ticks) = (view, 0);
        self.sent.clear();
        let (index, prepared) = (self.log.len(), self.prepared.clone());
        self.multicast(cx, Message::ViewChange(ViewChange { index, view, prepared }));
    }

    fn on_view_change(&mut self, cx: &mut Context<Self>, from: NodeId, change: ViewChange) {
        let (index, view) = (change.index, change.view);
        let changes = self.changes.entry((index, view)).or_default();
        changes.insert(from, change);
        // Join the view change once enough nodes want it that at least one must be honest.
        let should_join = changes.len() > cx.node_count() - quorum(cx);
        if should_join && index == self.log.len() && view > self.view {
            self.start_view_change(cx, view);
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Pbft>()
}
