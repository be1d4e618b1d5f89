//! Single-decree Paxos: choose one value for each key, and never change it (Lamport 2001).
//!
//! Every node is a proposer, an acceptor and a learner. Each key is a separate Paxos instance.

use std::collections::BTreeMap;
use std::collections::BTreeSet; //<

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};
use splitbrain_replicas::decision::{Decision, Request, Response};

/// A node's state in each of its three roles, by key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Paxos {
    proposers: BTreeMap<u64, Proposer>,
    acceptors: BTreeMap<u64, Acceptor>,
    /// The decisions that this node has learned.
    chosen: BTreeMap<u64, u64>,
}

/// A proposal number. It consists of a round and the proposer's ID, which breaks ties.
type Ballot = (u64, NodeId);
/// A ballot and the value proposed in it.
type Proposal = (Ballot, u64);

/// An acceptor's state for one key. Note that `None` compares lower than any `Some`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Acceptor {
    promised: Option<Ballot>,
    accepted: Option<Proposal>,
}

/// A proposer's state for a key that it is trying to get decided.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Proposer {
    /// The client requests that are waiting for the decision.
    clients: Vec<RequestId>,
    /// The value to propose.
    value: u64,
    /// The number of attempts so far.
    attempts: u32,
    //<
    /// The ballot of the current attempt.
    ballot: Option<Ballot>,
    /// The highest competing ballot that an acceptor has reported in a rejection.
    highest_seen: Option<Ballot>,
    /// The acceptors that have promised this ballot, and the proposal that each last accepted.
    promises: BTreeMap<NodeId, Option<Proposal>>,
    /// The acceptors that have accepted the ballot.
    votes: BTreeSet<NodeId>,
    //>
    //| // TODO 1: what does a proposer need to remember about its current attempt?
}

/// The messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Message {
    //<
    /// Phase 1a: asks an acceptor to reject all lower ballots from now on.
    Prepare { key: u64, ballot: Ballot },
    /// Phase 1b: makes that promise, and reports the last accepted proposal.
    Promise { key: u64, ballot: Ballot, accepted: Option<Proposal> },
    /// Phase 2a: asks an acceptor to accept a value.
    Accept { key: u64, ballot: Ballot, value: u64 },
    /// Phase 2b: confirms that the value was accepted.
    Accepted { key: u64, ballot: Ballot },
    /// The acceptor has promised a higher ballot.
    Rejected { key: u64, promised: Option<Ballot> },
    //>
    //| // TODO 2: add the messages for both phases, and one for rejecting a ballot.
    /// A majority has accepted this value.
    Chosen { key: u64, value: u64 },
}

/// Fires when it is time to retry the proposal for a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Retry(u64);

impl Node for Paxos {
    type Api = Decision;
    type Message = Message;
    type Timer = Retry;
    /// A log of acceptor states. The last entry for each key is the current one.
    type Disk = Wal<(), (u64, Acceptor)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self::default();
        node.acceptors.extend(cx.disk.log().iter().copied());
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Propose { key, value } = request;
        if let Some(&value) = self.chosen.get(&key) {
            cx.reply(id, Response::ProposeOk { value });
        } else if let Some(proposer) = self.proposers.get_mut(&key) {
            proposer.clients.push(id);
        } else {
            let proposer = self.proposers.entry(key).or_default();
            (proposer.clients, proposer.value) = (vec![id], value);
            self.propose(cx, key);
        }
    }

    //| fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
    //<
    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        //>
        match message {
            //<
            Message::Prepare { key, ballot } => self.on_prepare(cx, from, key, ballot),
            Message::Promise { key, ballot, accepted } => {
                self.on_promise(cx, from, key, ballot, accepted);
            }
            Message::Accept { key, ballot, value } => {
                self.on_accept(cx, from, key, (ballot, value));
            }
            Message::Accepted { key, ballot } => self.on_accepted(cx, from, key, ballot),
            Message::Rejected { key, promised } => {
                if let Some(proposer) = self.proposers.get_mut(&key) {
                    proposer.highest_seen = proposer.highest_seen.max(promised);
                }
            }
            //>
            //| // TODO 3: implement the acceptor's two rules, and persist its state.
            //| // TODO 4: have the proposer count the responses and pick the value.
            Message::Chosen { key, value } => self.learn(cx, key, value),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Retry(key): Retry) {
        self.propose(cx, key);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let label = |(round, node): Ballot| format!("{round}.{node}");
        let all = || self.acceptors.iter().map(|(key, state)| (key_name(*key), state));
        let promised = all().filter_map(|(key, state)| Some((key, label(state.promised?))));
        shapes.table("promised", promised);
        let label = |(ballot, value)| format!("{value} @{}", label(ballot));
        let accepted = all().filter_map(|(key, state)| Some((key, label(state.accepted?))));
        shapes.table("accepted", accepted);
        shapes.table("chosen", self.chosen.iter().map(|(key, value)| (key_name(*key), value)));
    }
}

/// The proposer.
impl Paxos {
    /// Starts a new attempt to get a value chosen for `key`.
    fn propose(&mut self, cx: &mut Context<Self>, key: u64) {
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        // A growing, randomized backoff lets one of several competing proposers finish, even on
        // slow machines.
        proposer.attempts += 1;
        let backoff = ms(150) * proposer.attempts.min(10);
        cx.set_timer(Retry(key), backoff..=backoff * 2);
        //<
        // The local acceptor syncs each ballot before it is sent to any other node, so a round is
        // never reused, even after a crash.
        let promised = self.acceptors.get(&key).and_then(|acceptor| acceptor.promised);
        let round = promised.max(proposer.highest_seen).map_or(0, |(round, _)| round);
        let ballot = (round + 1, cx.id());
        proposer.ballot = Some(ballot);
        proposer.promises.clear();
        proposer.votes.clear();
        self.send_to_all(cx, Message::Prepare { key, ballot });
        //>
        //| // TODO 5: this node decides on its own. Start phase 1 with a new ballot instead.
        //| let value = proposer.value;
        //| self.send_to_all(cx, Message::Chosen { key, value });
    }
    //<

    fn on_promise(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        key: u64,
        ballot: Ballot,
        accepted: Option<Proposal>,
    ) {
        let Some(proposer) = self.active_proposer(key, ballot) else { return };
        let is_new = proposer.promises.insert(from, accepted).is_none();
        if is_new && proposer.promises.len() == cx.majority() {
            // [lamport2001 §2.2] Adopt the value of the highest-numbered proposal reported, because
            // it may already have been chosen.
            let highest = proposer.promises.values().flatten().max();
            let value = highest.map_or(proposer.value, |(_, value)| *value);
            proposer.value = value;
            self.send_to_all(cx, Message::Accept { key, ballot, value });
        }
    }

    fn on_accepted(&mut self, cx: &mut Context<Self>, from: NodeId, key: u64, ballot: Ballot) {
        let Some(proposer) = self.active_proposer(key, ballot) else { return };
        proposer.votes.insert(from);
        if proposer.votes.len() >= cx.majority() {
            let value = proposer.value;
            self.send_to_all(cx, Message::Chosen { key, value });
        }
    }

    /// Returns the proposer for `key`, if `ballot` is still its current ballot.
    fn active_proposer(&mut self, key: u64, ballot: Ballot) -> Option<&mut Proposer> {
        self.proposers.get_mut(&key).filter(|proposer| proposer.ballot == Some(ballot))
    }
}

/// The acceptor.
impl Paxos {
    fn on_prepare(&mut self, cx: &mut Context<Self>, from: NodeId, key: u64, ballot: Ballot) {
        let Acceptor { promised, accepted } = *self.acceptors.entry(key).or_default();
        if Some(ballot) < promised {
            return self.send(cx, from, Message::Rejected { key, promised });
        }
        self.persist(cx, key, Acceptor { promised: Some(ballot), accepted });
        self.send(cx, from, Message::Promise { key, ballot, accepted });
    }

    fn on_accept(&mut self, cx: &mut Context<Self>, from: NodeId, key: u64, proposal: Proposal) {
        let (ballot, promised) = (proposal.0, self.acceptors.entry(key).or_default().promised);
        if promised > Some(ballot) {
            return self.send(cx, from, Message::Rejected { key, promised });
        }
        // The `Prepare` may have been lost, so accepting a ballot also promises it.
        self.persist(cx, key, Acceptor { promised: Some(ballot), accepted: Some(proposal) });
        self.send(cx, from, Message::Accepted { key, ballot });
    }

    #[track_caller]
    fn persist(&mut self, cx: &mut Context<Self>, key: u64, acceptor: Acceptor) {
        if self.acceptors.insert(key, acceptor) != Some(acceptor) {
            cx.disk.append((key, acceptor));
            cx.sync();
        }
    }
    //>
}

/// The learner, and message delivery between the roles.
impl Paxos {
    fn learn(&mut self, cx: &mut Context<Self>, key: u64, value: u64) {
        self.chosen.insert(key, value);
        if let Some(proposer) = self.proposers.remove(&key) {
            cx.cancel_timer(Retry(key));
            for client in proposer.clients {
                cx.reply(client, Response::ProposeOk { value });
            }
        }
    }

    /// Sends a message, or handles it immediately if it is addressed to this node.
    #[track_caller]
    fn send(&mut self, cx: &mut Context<Self>, to: NodeId, message: Message) {
        if to == cx.id() {
            self.on_message(cx, to, message);
        } else {
            cx.send(to, message);
        }
    }

    /// Handles a message locally, and then sends it to every peer.
    #[track_caller]
    fn send_to_all(&mut self, cx: &mut Context<Self>, message: Message) {
        self.send(cx, cx.id(), message);
        cx.broadcast(message);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Paxos>()
}
