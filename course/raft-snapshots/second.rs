//! A variant of Raft in which followers fetch checkpoints and serve reads themselves.
//!
//! The disk holds a journal. A checkpoint is a single record that also contains the entries after
//! it, so it is written atomically. Each node responds to its own clients from its own store.
//! Before serving a read, it gets a read index from the leader and applies the log up to that
//! index.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Wal, ms};

/// The number of entries to apply between checkpoints.
const CHECKPOINT_EVERY: usize = 24;

type Cx = Context<Replica>;
type Outcome = Result<Response, ErrorCode>;
/// A term and a command.
type Entry = (u64, Option<(RequestId, Request)>);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Replica {
    /// The index and term of the entry just before `log`. Indexes start at 1.
    base: (usize, u64),
    log: Vec<Entry>,
    state: State,
    leader: Option<NodeId>,
    votes: BTreeSet<NodeId>,
    leading: Option<LeaderState>,
    clients: BTreeMap<RequestId, Pending>,
}

/// The state machine, with the index and term of the last applied entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
struct State {
    index: usize,
    term: u64,
    values: BTreeMap<u64, u64>,
    sessions: BTreeMap<u32, (u32, Outcome)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct LeaderState {
    /// The index of the first entry in this leader's term.
    first: usize,
    matched: BTreeMap<NodeId, usize>,
    /// For each read, the requesting node and the nodes that have since confirmed this leader.
    polls: BTreeMap<RequestId, (NodeId, BTreeSet<NodeId>)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Pending {
    request: Request,
    tries: u32,
    /// The index that must be applied before this read can be served.
    read_index: Option<usize>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Record {
    /// Replaces the entry with this index, and removes all later ones.
    Put(usize, Entry),
    Checkpoint(State, Vec<Entry>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Body {
    RequestVote { last: (u64, usize) },
    Vote,
    Submit(RequestId, Request),
    AppendEntries { previous: (usize, u64), entries: Vec<Entry>, commit: usize },
    Matched(usize),
    Fetch { after: usize },
    Checkpoint(State),
    Poll(RequestId),
    PollAck(RequestId),
    ReadIndex(RequestId, usize),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The heartbeat timer on a leader, and the election timer on any other node.
    Tick,
    Submit(RequestId),
}

impl Node for Replica {
    type Api = LinKv;
    type Message = (u64, Body);
    type Timer = Timer;
    type Disk = Wal<(u64, Option<NodeId>), Record>;

    fn start(cx: &mut Cx) -> Self {
        let mut replica = Self::default();
        for record in cx.disk.log() {
            replica.replay(record.clone());
        }
        reset_election_timer(cx);
        replica
    }

    fn on_request(&mut self, cx: &mut Cx, id: RequestId, request: Request) {
        self.clients.insert(id, Pending { request, tries: 0, read_index: None });
        self.submit(cx, id);
    }

    fn on_message(&mut self, cx: &mut Cx, from: NodeId, (sender_term, body): (u64, Body)) {
        if sender_term < term(cx) {
            return;
        }
        if sender_term > term(cx) {
            cx.disk.set((sender_term, None));
            self.votes.clear();
            cx.role("follower");
            if self.leading.take().is_some() {
                reset_election_timer(cx);
            }
        }
        match body {
            Body::RequestVote { last } => {
                if last >= self.last() && cx.disk.get().1.is_none_or(|it| it == from) {
                    cx.disk.set((sender_term, Some(from)));
                    send(cx, from, Body::Vote);
                    reset_election_timer(cx);
                }
            }
            Body::Vote if self.votes.is_empty() => {}
            Body::Vote => self.on_vote(cx, from),
            Body::Submit(id, request) => self.on_submit(cx, from, id, request),
            Body::AppendEntries { previous, entries, commit } => {
                self.leader = Some(from);
                reset_election_timer(cx);
                let response = self.on_entries(cx, previous, entries, commit);
                send(cx, from, response);
            }
            Body::Matched(index) => self.on_matched(cx, from, index),
            Body::Fetch { .. } if self.leading.is_none() => {}
            Body::Fetch { after } if after >= self.base.0 => self.replicate(cx, from, after),
            Body::Fetch { .. } => send(cx, from, Body::Checkpoint(self.state.clone())),
            Body::Checkpoint(state) => {
                if state.index > self.state.index {
                    self.checkpoint(cx, state);
                }
                send(cx, from, Body::Matched(self.state.index));
            }
            Body::Poll(id) => send(cx, from, Body::PollAck(id)),
            Body::PollAck(id) => self.on_poll_ack(cx, from, id),
            Body::ReadIndex(id, index) => {
                self.clients
                    .entry(id)
                    .and_modify(|read| read.read_index = read.read_index.or(Some(index)));
            }
        }
        self.respond_to_clients(cx);
    }

    fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        match timer {
            Timer::Submit(id) => self.submit(cx, id),
            Timer::Tick if self.leading.is_some() => self.broadcast_entries(cx),
            Timer::Tick => {
                cx.disk.set((term(cx) + 1, Some(cx.id())));
                cx.sync();
                cx.role("candidate");
                cx.broadcast((term(cx), Body::RequestVote { last: self.last() }));
                reset_election_timer(cx);
                self.votes.clear();
                self.on_vote(cx, cx.id());
            }
        }
    }
}

impl Replica {
    fn submit(&mut self, cx: &mut Cx, id: RequestId) {
        let Some(pending) = self.clients.remove(&id).filter(|it| it.tries < 20) else { return };
        if let Some(leader) = self.leader {
            send(cx, leader, Body::Submit(id, pending.request.clone()));
        }
        self.clients.insert(id, Pending { tries: pending.tries + 1, ..pending });
        cx.set_timer(Timer::Submit(id), ms(150));
    }

    fn respond_to_clients(&mut self, cx: &mut Cx) {
        self.clients.retain(|id, pending| {
            let outcome = match (pending.read_index, self.state.sessions.get(&id.client)) {
                (Some(index), _) if index <= self.state.index => self.state.apply(&pending.request),
                (None, Some((sequence, outcome))) if *sequence == id.sequence => outcome.clone(),
                _ => return true,
            };
            match outcome {
                Ok(response) => cx.reply(*id, response),
                Err(code) => cx.reply_error(*id, code, ""),
            }
            false
        });
    }

    fn on_vote(&mut self, cx: &mut Cx, from: NodeId) {
        self.votes.insert(from);
        if self.leading.is_none() && self.votes.len() >= cx.majority() {
            cx.role("leader");
            self.leader = Some(cx.id());
            self.leading = Some(LeaderState { first: self.last().1 + 1, ..LeaderState::default() });
            self.append(cx, None);
        }
    }

    fn on_submit(&mut self, cx: &mut Cx, from: NodeId, id: RequestId, request: Request) {
        let Some(leading) = &mut self.leading else { return };
        if matches!(request, Request::Read { .. }) {
            leading.polls.entry(id).or_insert((from, BTreeSet::new()));
            cx.broadcast((term(cx), Body::Poll(id)));
            self.on_poll_ack(cx, cx.id(), id);
        } else if !self.log.iter().flat_map(|entry| &entry.1).any(|(known, _)| *known == id) {
            self.append(cx, Some((id, request)));
        }
    }

    fn on_poll_ack(&mut self, cx: &mut Cx, from: NodeId, id: RequestId) {
        let Some(leading) = &mut self.leading else { return };
        let Some((origin, confirmed)) = leading.polls.get_mut(&id) else { return };
        confirmed.insert(from);
        if confirmed.len() >= cx.majority() {
            send(cx, *origin, Body::ReadIndex(id, self.state.index.max(leading.first)));
            leading.polls.remove(&id);
        }
    }

    fn append(&mut self, cx: &mut Cx, command: Option<(RequestId, Request)>) {
        let index = self.last().1 + 1;
        self.record(cx, Record::Put(index, (term(cx), command)));
        cx.sync();
        self.broadcast_entries(cx);
        self.on_matched(cx, cx.id(), index);
    }

    fn broadcast_entries(&self, cx: &mut Cx) {
        let Some(leading) = &self.leading else { return };
        for peer in cx.peers() {
            let after = leading.matched.get(&peer).copied().unwrap_or(leading.first - 1);
            self.replicate(cx, peer, after.max(self.base.0));
        }
        cx.set_timer(Timer::Tick, ms(100));
    }

    fn replicate(&self, cx: &mut Cx, to: NodeId, after: usize) {
        let Some(term) = self.term_at(after) else { return };
        let entries = self.log[after - self.base.0..].to_vec();
        send(
            cx,
            to,
            Body::AppendEntries { previous: (after, term), entries, commit: self.state.index },
        );
    }

    fn on_entries(
        &mut self,
        cx: &mut Cx,
        (after, term): (usize, u64),
        entries: Vec<Entry>,
        commit: usize,
    ) -> Body {
        if after > self.state.index && self.term_at(after) != Some(term) {
            return Body::Fetch { after: self.state.index };
        }
        let matched = after + entries.len();
        for (index, entry) in (after + 1..).zip(entries) {
            if index > self.state.index && self.term_at(index) != Some(entry.0) {
                self.record(cx, Record::Put(index, entry));
            }
        }
        self.execute(cx, commit.min(matched));
        Body::Matched(matched)
    }

    fn on_matched(&mut self, cx: &mut Cx, from: NodeId, index: usize) {
        let Some(leading) = &mut self.leading else { return };
        leading.matched.entry(from).and_modify(|it| *it = index.max(*it)).or_insert(index);
        let copies = |index: &usize| leading.matched.values().filter(|it| *it >= index).count();
        let safe =
            leading.matched.values().copied().filter(|index| copies(index) >= cx.majority()).max();
        if let Some(safe) =
            safe.filter(|index| *index >= leading.first && *index > self.state.index)
        {
            self.execute(cx, safe);
            self.broadcast_entries(cx); // followers need the commit index to respond
        }
    }

    fn execute(&mut self, cx: &mut Cx, commit: usize) {
        while self.state.index < commit {
            let (term, command) = &self.log[self.state.index - self.base.0];
            (self.state.index, self.state.term) = (self.state.index + 1, *term);
            if let Some((id, request)) = command
                && self.state.sessions.get(&id.client).is_none_or(|last| last.0 < id.sequence)
            {
                let outcome = self.state.apply(request);
                self.state.sessions.insert(id.client, (id.sequence, outcome));
            }
        }
        if self.state.index >= self.base.0 + CHECKPOINT_EVERY {
            self.checkpoint(cx, self.state.clone());
        }
    }

    fn checkpoint(&mut self, cx: &mut Cx, state: State) {
        let continues = self.term_at(state.index) == Some(state.term);
        let rest = if continues { self.log[state.index - self.base.0..].into() } else { vec![] };
        let older = cx.disk.log().len();
        self.record(cx, Record::Checkpoint(state, rest));
        cx.disk.discard(older);
        cx.sync();
    }

    fn record(&mut self, cx: &mut Cx, record: Record) {
        cx.disk.append(record.clone());
        self.replay(record);
    }

    fn replay(&mut self, record: Record) {
        match record {
            Record::Put(index, entry) => {
                self.log.truncate(index - self.base.0 - 1);
                self.log.push(entry);
            }
            Record::Checkpoint(state, log) => {
                self.base = (state.index, state.term);
                (self.state, self.log) = (state, log);
            }
        }
    }

    fn term_at(&self, index: usize) -> Option<u64> {
        match index.checked_sub(self.base.0)? {
            0 => Some(self.base.1),
            offset => self.log.get(offset - 1).map(|entry| entry.0),
        }
    }

    /// Returns the term and index of the last entry.
    fn last(&self) -> (u64, usize) {
        (self.log.last().map_or(self.base.1, |entry| entry.0), self.base.0 + self.log.len())
    }
}

impl State {
    fn apply(&mut self, request: &Request) -> Outcome {
        let current = self.values.get(&request.key()).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST);
        let (value, response) = match *request {
            Request::Read { .. } => return Ok(Response::ReadOk { value: current? }),
            Request::Write { value, .. } => (value, Response::WriteOk),
            Request::Cas { from, to, .. } if current? == from => (to, Response::CasOk),
            Request::Cas { .. } => return Err(ErrorCode::PRECONDITION_FAILED),
        };
        self.values.insert(request.key(), value);
        Ok(response)
    }
}

const fn term(cx: &Cx) -> u64 {
    cx.disk.get().0
}

/// Syncs all earlier writes to disk, then sends a message.
fn send(cx: &mut Cx, to: NodeId, body: Body) {
    cx.sync();
    cx.send(to, (term(cx), body));
}

fn reset_election_timer(cx: &mut Cx) {
    cx.set_timer(Timer::Tick, ms(300)..ms(600));
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Replica>()
}
