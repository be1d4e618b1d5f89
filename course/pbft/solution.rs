//! PBFT: a replicated store that works although some of its nodes lie, fewer than a third of all.
//| //!
//| //! Read README.md in this folder first. There are four TODOs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};

/// The time after which a node repeats what it has said.
const ROUND: Duration = ms(100);
/// The number of rounds that a primary has. In each view, it is this many more.
const PATIENCE: u64 = 3;

//<
/// The votes that decide what comes at a place.
const LAST: Step = Step::Commit;
//>
//| /// The votes that decide what comes at a place. TODO 2: these are too early.
//| const LAST: Step = Step::Prepare;

/// A request of a client, with the client's signature.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Ask {
    /// The node that the client has asked, and the number of the request there.
    node: NodeId,
    number: u64,
    request: Request,
}

/// The requests at one place of the log.
type Block = Vec<Ask>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Step {
    /// The primary has proposed this block to me.
    Prepare,
    /// Enough nodes have told me the same.
    Commit,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Vote {
    place: usize,
    view: u64,
    step: Step,
    /// The hash of the block.
    digest: u64,
}

/// A block, and the nodes that have signed the same vote for it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Proof {
    block: Block,
    vote: Vote,
    signers: BTreeSet<NodeId>,
}

/// A node leaves the earlier views of a place, and says what it had prepared there.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Change {
    place: usize,
    view: u64,
    prepared: Option<Proof>,
}

/// The messages of enough nodes that a view begins with, each with the signature of its sender.
type Changes = BTreeMap<NodeId, Change>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Execute this request.
    Ask(Ask),
    /// The primary proposes a block for a place.
    Propose {
        place: usize,
        view: u64,
        changes: Changes,
        block: Block,
    },
    Vote(Vote),
    Change(Change),
    /// What comes at this place, and after it?
    Missing {
        place: usize,
    },
    /// These blocks were decided.
    Decided(Vec<Proof>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Round,
}

#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
struct Pbft {
    me: NodeId,
    /// The blocks that were decided, and the store after them.
    log: Vec<Proof>,
    store: BTreeMap<u64, u64>,
    /// The requests that were executed, by node and number.
    done: BTreeSet<(NodeId, u64)>,
    /// The requests that are not in the log yet.
    waiting: BTreeSet<Ask>,
    /// The clients of this node that wait for an answer, and the number of their requests so far.
    clients: BTreeMap<u64, RequestId>,
    asked: u64,
    /// The current view of the next place, and the number of rounds that it has lasted.
    view: u64,
    rounds: u64,
    /// The last block that was prepared at this place.
    prepared: Option<Proof>,
    /// What the others have said about the next places.
    proposals: BTreeMap<(usize, u64), Block>,
    votes: BTreeMap<Vote, BTreeSet<NodeId>>,
    changes: BTreeMap<(usize, u64), Changes>,
    /// What this node has said in this view. It is repeated, because messages are lost.
    said: Vec<Message>,
}

/// A number that identifies a block.
fn hash(block: &[Ask]) -> u64 {
    splitbrain::workload::ledger::hash(&block)
}

//<
/// The number of nodes that must say the same: more than two thirds.
//>
//| /// The number of nodes that must say the same. TODO 1: how many?
fn quorum(cx: &Context<Pbft>) -> usize {
    //<
    cx.node_count() * 2 / 3 + 1
    //>
    //| cx.node_count().div_ceil(2)
}

/// The node that may propose a block: all nodes take turns.
fn primary(cx: &Context<Pbft>, place: usize, view: u64) -> NodeId {
    let turn = (place as u64 + view) % cx.node_count() as u64;
    NodeId(u16::try_from(turn).unwrap_or(0))
}

impl Node for Pbft {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, ROUND);
        Self { me: cx.id(), ..Self::default() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.asked += 1;
        self.clients.insert(self.asked, id);
        let ask = Message::Ask(Ask { node: cx.id(), number: self.asked, request });
        cx.broadcast(ask.clone());
        self.on_message(cx, cx.id(), ask);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let next = self.log.len();
        match message {
            Message::Ask(ask) if !self.done.contains(&(ask.node, ask.number)) => {
                self.waiting.insert(ask);
            }
            //<
            Message::Propose { place, view, block, changes } if place >= next => {
                let is_allowed =
                    view == 0 || is_allowed(quorum(cx), (place, view), &block, &changes);
                if from == primary(cx, place, view) && is_allowed {
                    self.proposals.entry((place, view)).or_insert(block);
                }
            }
            //>
            //| Message::Propose { place, view, block, .. } if place >= next => {
            //|     // TODO 4: the primary of a later view may lie, too.
            //|     if from == primary(cx, place, view) {
            //|         self.proposals.entry((place, view)).or_insert(block);
            //|     }
            //| }
            Message::Vote(vote) if vote.place >= next => {
                self.votes.entry(vote).or_default().insert(from);
            }
            Message::Change(change) if change.place >= next && change.is_right(quorum(cx)) => {
                self.on_change(cx, from, change);
            }
            Message::Missing { place } if place < next => {
                cx.send(from, Message::Decided(self.log[place..].to_vec()));
            }
            Message::Decided(blocks) => {
                for proof in blocks {
                    if proof.is_right(quorum(cx), self.log.len(), LAST) {
                        self.decide(cx, proof);
                    }
                }
            }
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        cx.set_timer(Timer::Round, ROUND);
        if self.waiting.is_empty() && self.proposals.is_empty() && self.said.is_empty() {
            return;
        }
        let me = cx.id();
        for ask in self.waiting.iter().filter(|ask| ask.node == me) {
            cx.broadcast(Message::Ask(ask.clone()));
        }
        for message in &self.said {
            cx.broadcast(message.clone());
        }
        cx.broadcast(Message::Missing { place: self.log.len() });
        self.rounds += 1;
        if self.rounds > PATIENCE * (self.view + 1) {
            self.enter(cx, self.view + 1);
        }
    }

    /// What this node says when it lies: that this place is empty. It can repeat or leave out what
    /// others have signed, but it cannot sign for them.
    fn lies(&self, message: &Message) -> Vec<Message> {
        let nothing = |vote: Vote| {
            let block = Block::new();
            let vote = Vote { digest: hash(&block), ..vote };
            Proof { block, vote, signers: BTreeSet::new() }
        };
        let invented = |place, view: u64| {
            let vote = Vote { place, view: view.saturating_sub(1), step: Step::Prepare, digest: 0 };
            Change { place, view, prepared: Some(nothing(vote)) }
        };
        match message.clone() {
            Message::Propose { place, view, changes, .. } => {
                let propose = |changes| {
                    let block = Block::new();
                    Message::Propose { place, view, block, changes }
                };
                let with = |change, changes: &Changes| {
                    let mut changes = changes.clone();
                    changes.insert(self.me, change);
                    changes
                };
                // Of these views, only the messages of nodes that had prepared nothing yet.
                let unprepared = |since: u64| {
                    let known = self.changes.range((place, since)..=(place, view));
                    let all = known.flat_map(|(_, changes)| changes.clone());
                    let some = all.filter(|(_, change)| change.prepared.is_none()).collect();
                    with(Change { place, view, prepared: None }, &some)
                };
                let changed = with(invented(place, view), &changes);
                [changes, changed, unprepared(view), unprepared(0)].map(propose).into()
            }
            Message::Vote(vote) => {
                let vote = nothing(vote).vote;
                [Step::Prepare, Step::Commit]
                    .map(|step| Message::Vote(Vote { step, ..vote }))
                    .into()
            }
            Message::Change(Change { place, view, .. }) => {
                let nothing = Change { place, view, prepared: None };
                vec![Message::Change(nothing), Message::Change(invented(place, view))]
            }
            Message::Decided(blocks) => {
                vec![Message::Decided(blocks.iter().map(|proof| nothing(proof.vote)).collect())]
            }
            Message::Ask(_) | Message::Missing { .. } => Vec::new(),
        }
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("view", self.view);
        // A block is named by the first digits of its hash.
        let entry = |it: &Proof| (it.vote.view, format!("{:.4}", it.vote.digest.to_string()));
        shapes.log("log", 0, self.log.iter().map(entry), self.log.len() as u64);
    }
}

impl Proof {
    /// Whether enough nodes have signed this vote for this block.
    fn is_right(&self, quorum: usize, place: usize, step: Step) -> bool {
        let Vote { place: at, step: said, digest, .. } = self.vote;
        (at, said, digest) == (place, step, hash(&self.block)) && self.signers.len() >= quorum
    }
}

impl Change {
    /// Whether this node had really prepared what it says.
    fn is_right(&self, quorum: usize) -> bool {
        self.prepared.as_ref().is_none_or(|proof| {
            proof.vote.view < self.view && proof.is_right(quorum, self.place, Step::Prepare)
        })
    }
}

//<
/// The block that was prepared in the latest view.
fn latest(changes: &Changes) -> Option<&Proof> {
    changes.values().filter_map(|it| it.prepared.as_ref()).max_by_key(|proof| proof.vote.view)
}

/// Whether the primary of a new view may propose this block. The primary may lie, too.
fn is_allowed(quorum: usize, at: (usize, u64), block: &[Ask], changes: &Changes) -> bool {
    changes.len() >= quorum
        && changes.values().all(|it| (it.place, it.view) == at && it.is_right(quorum))
        && latest(changes).is_none_or(|proof| proof.block == *block)
}

//>
impl Pbft {
    /// Tells all nodes, and this one, too.
    fn say(&mut self, cx: &mut Context<Self>, message: Message) {
        self.said.push(message.clone());
        cx.broadcast(message.clone());
        self.on_message(cx, cx.id(), message);
    }

    /// Takes the next step, if there have been enough messages for it.
    fn advance(&mut self, cx: &mut Context<Self>) {
        let (place, view) = (self.log.len(), self.view);
        if let Some(proof) = self.decided(quorum(cx)) {
            self.decide(cx, proof);
            return self.advance(cx);
        }
        let Some(block) = self.proposals.get(&(place, view)) else { return self.propose(cx) };
        let prepare = Vote { place, view, step: Step::Prepare, digest: hash(block) };
        if !self.said.contains(&Message::Vote(prepare)) {
            //| self.say(cx, Message::Vote(prepare));
            return self.say(cx, Message::Vote(prepare)); //<
        }
        //<
        let commit = Message::Vote(Vote { step: Step::Commit, ..prepare });
        let signers = self.votes.get(&prepare).cloned().unwrap_or_default();
        if signers.len() >= quorum(cx) && !self.said.contains(&commit) {
            self.prepared = Some(Proof { block: block.clone(), vote: prepare, signers });
            self.say(cx, commit);
        }
        //>
        //| // TODO 2: what if enough nodes have sent the same vote?
    }

    /// Proposes a block, if it is this node's turn.
    fn propose(&mut self, cx: &mut Context<Self>) {
        let (place, view) = (self.log.len(), self.view);
        let changes = self.changes.get(&(place, view)).cloned().unwrap_or_default();
        let may_begin =
            if view == 0 { !self.waiting.is_empty() } else { changes.len() >= quorum(cx) };
        if may_begin && primary(cx, place, view) == cx.id() {
            //<
            let waiting = || self.waiting.iter().cloned().collect();
            let block = latest(&changes).map_or_else(waiting, |proof| proof.block.clone());
            //>
            //| // TODO 3: perhaps somebody has prepared a block in an earlier view.
            //| let block = self.waiting.iter().cloned().collect();
            self.say(cx, Message::Propose { place, view, block, changes });
        }
    }

    /// The block at the next place, if enough nodes have prepared it, in whichever view.
    fn decided(&self, quorum: usize) -> Option<Proof> {
        let next = self.log.len();
        let is_enough = |vote: &Vote, signers: &BTreeSet<NodeId>| {
            (vote.place, vote.step) == (next, LAST) && signers.len() >= quorum
        };
        let (vote, signers) = self.votes.iter().find(|(vote, by)| is_enough(vote, by))?;
        let block = self.proposals.get(&(next, vote.view))?.clone();
        let proof = Proof { block, vote: *vote, signers: signers.clone() };
        proof.is_right(quorum, next, LAST).then_some(proof)
    }

    /// Executes the requests of the next block, and begins with the place after it.
    fn decide(&mut self, cx: &mut Context<Self>, proof: Proof) {
        let (place, digest) = (self.log.len() as u64, proof.vote.digest);
        cx.agree("one block for each place: block {value} is at place {subject}", place, digest);
        for ask in &proof.block {
            self.waiting.remove(ask);
            if self.done.insert((ask.node, ask.number)) {
                let answer = self.execute(&ask.request);
                if ask.node == cx.id()
                    && let Some(id) = self.clients.remove(&ask.number)
                {
                    match answer {
                        Ok(response) => cx.reply(id, response),
                        Err(code) => cx.reply_error(id, code, "the store refuses this request"),
                    }
                }
            }
        }
        self.log.push(proof);
        (self.view, self.rounds, self.prepared) = (0, 0, None);
        self.said.clear();
        let next = self.log.len();
        self.proposals.retain(|(place, _), _| *place >= next);
        self.votes.retain(|vote, _| vote.place >= next);
        self.changes.retain(|(place, _), _| *place >= next);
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

    /// Leaves the earlier views of this place for good.
    fn enter(&mut self, cx: &mut Context<Self>, view: u64) {
        (self.view, self.rounds) = (view, 0);
        self.said.clear();
        let (place, prepared) = (self.log.len(), self.prepared.clone());
        self.say(cx, Message::Change(Change { place, view, prepared }));
    }

    fn on_change(&mut self, cx: &mut Context<Self>, from: NodeId, change: Change) {
        let (place, view) = (change.place, change.view);
        let changes = self.changes.entry((place, view)).or_default();
        changes.insert(from, change);
        // Of so many nodes, at least one is honest.
        let is_wanted = changes.len() > cx.node_count() - quorum(cx);
        if is_wanted && place == self.log.len() && view > self.view {
            self.enter(cx, view);
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Pbft>()
}
