//! Two-phase commit: either every node applies a write, or none does.
//!
//! A write must take effect atomically across all nodes, even though any of them may reject it or
//! crash partway through.
//!
//! The coordinator first asks every participant to *prepare* the write, and tells them to *commit*
//! only if they all vote yes [gray1978 §5.8.3.3]. A participant that has voted yes cannot change
//! its mind. It is *in doubt* until it learns the decision, however long that takes.
//!
//! # Rules
//!
//! 1. A participant persists the prepared write before voting yes.
//! 2. After voting yes, a participant never commits or aborts on its own.
//! 3. The coordinator commits only if every participant has voted yes. Duplicate votes count once.
//! 4. The coordinator persists its decision before announcing it. If it finds no decision after a
//!    crash, it can safely abort, because it cannot have told anyone to commit.
//! 5. A participant in doubt keeps asking for the decision, which the coordinator remembers.
//!
//! # Limitations
//!
//! The protocol is blocking: while the coordinator is down, participants that have voted yes must
//! wait and hold their locks. This is inherent in two-phase commit (Skeen 1981). This
//! implementation runs a single transaction, coordinated by n1, and rejects all other writes.
//!
//! Next, read `paxos.rs`, which reaches agreement without blocking on one node.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The invariant that every node reaches the same decision.
const ATOMICITY: &str = "one decision: {value:abort|commit}";

/// How long the coordinator waits for votes, and how often a participant in doubt asks for the
/// decision.
const TIMEOUT: Duration = ms(200);

/// The coordinator.
const COORDINATOR: NodeId = NodeId(0);

/// A participant. Node n1 also acts as the coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TwoPhaseCommit {
    /// This participant's state, which is persisted whenever it changes.
    state: State,
    /// The client request that the coordinator has yet to respond to.
    request: Option<RequestId>,
    /// The value that the coordinator's transaction writes.
    value: u64,
    /// The participants that have voted yes.
    yes: BTreeSet<NodeId>,
}

/// The state of a participant.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub enum State {
    /// The participant has not voted yet.
    #[default]
    Idle,
    /// The participant has voted yes to writing this value.
    Prepared(u64),
    /// The value has been written.
    Committed(u64),
    /// The value will never be written.
    Aborted,
}

/// A message between nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Phase one: asks a participant to prepare the write and vote.
    Prepare {
        /// The value.
        value: u64,
    },
    /// A participant's vote.
    Vote {
        /// Whether the participant is able to commit.
        yes: bool,
    },
    /// Phase two: announces the coordinator's decision.
    Decide {
        /// `true` to commit, or `false` to abort.
        commit: bool,
        /// The value.
        value: u64,
    },
    /// Asks the coordinator for its decision.
    Ask,
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// A participant timed out waiting for the decision.
    Doubt,
    /// The coordinator timed out waiting for votes.
    Votes,
}

impl Node for TwoPhaseCommit {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The register holds the participant's state. The coordinator uses the log to record the start
    /// of the transaction and its decision.
    type Disk = Wal<State, Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let state = *cx.disk.get();
        let mut node = Self { state, request: None, value: 0, yes: BTreeSet::new() };
        if let State::Prepared(_) = state {
            node.request_decision(cx);
        }
        if cx.disk.log() == [Entry::Begun] {
            node.decide(cx, false); // rule 4
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match (request, self.state) {
            (Request::Read { .. }, State::Committed(value)) => {
                cx.reply(id, Response::ReadOk { value });
            }
            (Request::Read { .. }, State::Idle | State::Aborted) => {
                cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "not committed");
            }
            (Request::Write { value, .. }, State::Idle)
                if cx.id() == COORDINATOR && cx.disk.log().is_empty() =>
            {
                self.begin(cx, id, value);
            }
            _ => cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not now"),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Prepare { value } => self.on_prepare(cx, from, value),
            Message::Vote { yes } => self.on_vote(cx, from, yes),
            Message::Decide { commit, value } => self.finish(cx, commit, value),
            Message::Ask => {
                if let Some(Entry::Decided { commit, value }) = cx.disk.log().last().copied() {
                    cx.send(from, Message::Decide { commit, value });
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Doubt => {
                if let State::Prepared(_) = self.state {
                    self.request_decision(cx); // rules 2 and 5
                }
            }
            Timer::Votes => {
                if self.request.is_some() {
                    self.end_vote(cx, None);
                }
            }
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let state = match self.state {
            State::Idle => "idle".to_owned(),
            State::Prepared(value) => format!("prepared x={value}"),
            State::Committed(value) => format!("committed x={value}"),
            State::Aborted => "aborted".to_owned(),
        };
        shapes.value("state", state);
        if let Some(record) = disk.log().last() {
            let names: Vec<String> = self.yes.iter().map(NodeId::to_string).collect();
            let decision = match record {
                Entry::Begun => "none yet",
                Entry::Decided { commit: true, .. } => "commit",
                Entry::Decided { commit: false, .. } => "abort",
            };
            shapes.value("yes votes", names.join(" "));
            shapes.value("decision", decision);
        }
    }
}

/// A record in the coordinator's log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Entry {
    /// The transaction has begun.
    Begun,
    /// The coordinator has made its decision.
    Decided {
        /// `true` to commit, or `false` to abort.
        commit: bool,
        /// The value.
        value: u64,
    },
}

/// The participant.
impl TwoPhaseCommit {
    fn on_prepare(&mut self, cx: &mut Context<Self>, from: NodeId, value: u64) {
        if self.state == State::Idle {
            // A real participant might be unable to commit. We model that with a random vote.
            self.state = if cx.choose(2) == 0 { State::Prepared(value) } else { State::Aborted };
            self.persist(cx); // rule 1
        }
        match self.state {
            State::Prepared(_) => {
                cx.send(from, Message::Vote { yes: true });
                cx.set_timer(Timer::Doubt, TIMEOUT);
            }
            State::Aborted => {
                cx.agree(ATOMICITY, 0, 0);
                cx.send(from, Message::Vote { yes: false });
            }
            State::Idle | State::Committed(_) => {}
        }
    }

    #[track_caller]
    fn finish(&mut self, cx: &mut Context<Self>, commit: bool, value: u64) {
        if let State::Committed(_) | State::Aborted = self.state {
            return;
        }
        self.state = if commit { State::Committed(value) } else { State::Aborted };
        self.persist(cx);
        cx.cancel_timer(Timer::Doubt);
        cx.agree(ATOMICITY, 0, u64::from(commit));
    }

    /// Asks the coordinator for its decision and schedules a retry.
    fn request_decision(&self, cx: &mut Context<Self>) {
        cx.send(COORDINATOR, Message::Ask);
        cx.set_timer(Timer::Doubt, TIMEOUT);
    }

    #[track_caller]
    fn persist(&self, cx: &mut Context<Self>) {
        cx.disk.set(self.state);
        cx.sync();
    }
}

/// The coordinator.
impl TwoPhaseCommit {
    fn begin(&mut self, cx: &mut Context<Self>, request: RequestId, value: u64) {
        self.request = Some(request);
        self.value = value;
        self.yes = BTreeSet::from([cx.id()]);
        self.state = State::Prepared(value);
        cx.disk.append(Entry::Begun);
        self.persist(cx);
        cx.broadcast(Message::Prepare { value });
        cx.set_timer(Timer::Votes, TIMEOUT);
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, from: NodeId, yes: bool) {
        if self.request.is_none() {
            return;
        }
        if !yes {
            self.end_vote(cx, Some(from));
            return;
        }
        self.yes.insert(from);
        if self.yes.len() == cx.node_count() {
            self.end_vote(cx, None);
        }
    }

    /// Decides after the last vote, the first no, or the timeout (rule 3).
    #[track_caller]
    fn end_vote(&mut self, cx: &mut Context<Self>, veto: Option<NodeId>) {
        let yes_votes = self.yes.len();
        let commit = veto.is_none() && yes_votes == cx.node_count();
        self.decide(cx, commit);
    }

    #[track_caller]
    fn decide(&mut self, cx: &mut Context<Self>, commit: bool) {
        let value = self.value;
        cx.disk.append(Entry::Decided { commit, value });
        cx.sync(); // persist the decision before announcing it
        self.finish(cx, commit, value);
        cx.broadcast(Message::Decide { commit, value });
        cx.cancel_timer(Timer::Votes);
        match self.request.take() {
            Some(id) if commit => cx.reply(id, Response::WriteOk),
            Some(id) => cx.reply_error(id, ErrorCode::ABORT, "somebody could not"),
            None => {}
        }
    }
}
