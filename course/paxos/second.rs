//! A Paxos variant in which nodes exchange their acceptor states.
//!
//! Unlike the reference solution, it has no separate messages for the two phases. A proposer
//! updates its own acceptor, and the others follow. Each key has an owner, whose first ballot skips
//! phase 1. A proposer retries the same ballot until it sees a higher one. Every node counts votes,
//! so a three-node cluster doesn't need to announce decisions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};
use splitbrain_replicas::decision::{Decision, Request, Response};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Paxos {
    acceptors: BTreeMap<u64, Acceptor>,
    proposers: BTreeMap<u64, Proposer>,
    chosen: BTreeMap<u64, u64>,
}

/// A round and its proposer. Round 0 belongs to the owner of the key.
type Ballot = (u64, NodeId);

/// An acceptor's state for one key. Later states compare greater.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
struct Acceptor {
    promised: Option<Ballot>,
    accepted: Option<(Ballot, u64)>,
}

impl Acceptor {
    /// Returns the value accepted in the promised ballot, if any.
    fn vote(self) -> Option<u64> {
        self.accepted.filter(|(ballot, _)| Some(*ballot) == self.promised).map(|(_, value)| value)
    }
}

/// A proposer's state for a key that clients are waiting on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Proposer {
    clients: Vec<RequestId>,
    value: u64,
    attempts: u32,
    /// The latest known states of the other acceptors.
    others: BTreeMap<NodeId, Acceptor>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Message {
    /// The sender has promised its own ballot, and may have voted in it.
    Follow { key: u64, state: Acceptor },
    /// The response to `Follow`.
    State { key: u64, state: Acceptor },
    /// A majority has voted for this value in one ballot.
    Chosen { key: u64, value: u64 },
}

impl Node for Paxos {
    type Api = Decision;
    type Message = Message;
    type Timer = u64;
    type Disk = Wal<(), (u64, Acceptor)>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self { acceptors: cx.disk.log().iter().copied().collect(), ..Self::default() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Request::Propose { key, value } = request;
        if let Some(&value) = self.chosen.get(&key) {
            return cx.reply(id, Response::ProposeOk { value });
        }
        let proposer =
            self.proposers.entry(key).or_insert(Proposer { value, ..Proposer::default() });
        proposer.clients.push(id);
        if proposer.attempts == 0 {
            self.on_timer(cx, key);
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Follow { key, state } => self.follow(cx, from, key, state),
            Message::State { key, state } => {
                let Some(proposer) = self.proposers.get_mut(&key) else { return };
                let known = proposer.others.entry(from).or_default();
                *known = state.max(*known);
                self.advance(cx, key);
            }
            Message::Chosen { key, value } => self.learn(cx, key, value),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, key: u64) {
        let mut state = self.acceptor(key);
        let Some(proposer) = self.proposers.get_mut(&key) else { return };
        proposer.attempts += 1;
        let backoff = ms(150) * proposer.attempts.min(10);
        cx.set_timer(key, backoff..=backoff * 2);
        let me = cx.id();
        match proposer.others.values().map(|it| it.promised).fold(state.promised, Ord::max) {
            None if key % cx.node_count() as u64 == u64::from(me.0) => {
                state =
                    Acceptor { promised: Some((0, me)), accepted: Some(((0, me), proposer.value)) };
            }
            None => state.promised = Some((1, me)),
            // Reusing the ballot is safe even after a crash, because any value it has is on disk.
            Some((_, node)) if node == me => {}
            Some((round, _)) => state.promised = Some((round + 1, me)),
        }
        self.lead(cx, key, state);
    }
}

impl Paxos {
    fn acceptor(&self, key: u64) -> Acceptor {
        self.acceptors.get(&key).copied().unwrap_or_default()
    }

    #[track_caller]
    fn save(&mut self, cx: &mut Context<Self>, key: u64, state: Acceptor) {
        if self.acceptors.insert(key, state) != Some(state) {
            cx.disk.append((key, state));
            cx.sync();
        }
    }

    fn lead(&mut self, cx: &mut Context<Self>, key: u64, state: Acceptor) {
        self.save(cx, key, state);
        cx.broadcast(Message::Follow { key, state });
        self.advance(cx, key);
    }

    fn follow(&mut self, cx: &mut Context<Self>, from: NodeId, key: u64, leader: Acceptor) {
        if let Some(&value) = self.chosen.get(&key) {
            return cx.send(from, Message::Chosen { key, value });
        }
        let mut state = self.acceptor(key);
        if leader.promised >= state.promised {
            state.promised = leader.promised;
            if leader.vote().is_some() {
                state = leader;
            }
            self.save(cx, key, state);
        }
        cx.send(from, Message::State { key, state });
        if let Some(value) = leader.vote().filter(|_| state == leader && cx.majority() == 2) {
            self.learn(cx, key, value);
        }
    }

    /// Completes the current phase once a majority has followed this node.
    fn advance(&mut self, cx: &mut Context<Self>, key: u64) {
        let own = self.acceptor(key);
        let Some(proposer) = self.proposers.get(&key) else { return };
        let Some(ballot) = own.promised.filter(|(_, node)| *node == cx.id()) else { return };
        let all = proposer.others.values().chain(std::iter::once(&own));
        let followers =
            all.filter(|state| state.promised == own.promised && state.vote() == own.vote());
        if followers.clone().count() < cx.majority() {
            return;
        }
        if let Some(value) = own.vote() {
            if cx.majority() > 2 {
                cx.broadcast(Message::Chosen { key, value });
            }
            self.learn(cx, key, value);
        } else {
            let value =
                followers.filter_map(|it| it.accepted).max().map_or(proposer.value, |it| it.1);
            self.lead(cx, key, Acceptor { accepted: Some((ballot, value)), ..own });
        }
    }

    fn learn(&mut self, cx: &mut Context<Self>, key: u64, value: u64) {
        self.chosen.insert(key, value);
        cx.cancel_timer(key);
        for client in self.proposers.remove(&key).unwrap_or_default().clients {
            cx.reply(client, Response::ProposeOk { value });
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Paxos>()
}
