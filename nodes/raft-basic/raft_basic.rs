//! A minimal Raft key-value store that implements only Figure 2 of the paper.
//!
//! Every node must apply the same commands in the same order, even if some nodes crash. In Raft, a
//! majority elects a leader, which then replicates its log to the other nodes.
//!
//! # Rules
//!
//! 1. A node votes for at most one candidate in each term.
//! 2. A leader commits an entry only after a majority has stored it.
//! 3. A follower accepts new entries only if its log contains the entry that precedes them.
//! 4. A node never votes for a candidate whose log is behind its own.
//! 5. A leader counts the copies of an entry only if the entry is from its current term. Committing
//!    it also commits all earlier entries.
//!
//! A node that sees a higher term adopts it and becomes a follower. It persists its term, vote and
//! log before it sends any message that depends on them.
//!
//! # Limitations
//!
//! Only the leader serves clients, and reads go through the log. There is no log compaction, and
//! membership is fixed. See `crates/simulator/algorithms/src/raft.rs` for an implementation
//! with the features needed in production.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

const HEARTBEAT_INTERVAL: Duration = ms(100);
/// The minimum election timeout. Each timeout is chosen at random, up to twice this value.
const ELECTION_TIMEOUT: Duration = ms(300);

/// A Raft server. Its log is stored in `cx.disk`, and log indexes start at 1.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftBasic {
    term: u64,
    voted_for: Option<NodeId>,
    role: Role,
    /// The votes received in this node's latest election. It needs `majority` votes to win.
    votes: BTreeSet<NodeId>,
    majority: usize,
    /// The highest index known to be committed. All entries up to it have been applied to `values`.
    commit_index: usize,
    values: BTreeMap<u64, u64>,
    /// Leader state for each follower: the next index to send, and the highest index replicated.
    next_index: BTreeMap<NodeId, usize>,
    match_index: BTreeMap<NodeId, usize>,
    /// Client requests that are waiting for the leader to commit their entry, keyed by log index.
    waiting: BTreeMap<usize, RequestId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// A log entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry {
    term: u64,
    command: Request,
}

/// An entry's term and index. The log whose last position is greater is the more up-to-date.
pub type Position = (u64, usize);

/// A message between nodes. Every message carries the sender's term.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Sent by a candidate to request a vote. `last` is the position of its last log entry.
    RequestVote { term: u64, last: Position },
    /// The reply to `RequestVote`.
    Vote { term: u64, granted: bool },
    /// Sent by the leader to replicate the entries after `prev`, or with no entries as a heartbeat.
    /// `commit` is the leader's commit index.
    AppendEntries { term: u64, prev: Position, entries: Vec<Entry>, commit: usize },
    /// The reply to `AppendEntries`. If `ok`, the logs match up to `index`. Otherwise, the leader
    /// should retry with the entries after `index`.
    Appended { term: u64, ok: bool, index: usize },
}

/// The timers that a node can set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when this node has not heard from a leader within the election timeout.
    Election,
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
}

type Cx = Context<RaftBasic>;

impl Node for RaftBasic {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// Persistent state: the current term, the vote and the log.
    type Disk = Wal<(u64, Option<NodeId>), Entry>;

    fn start(cx: &mut Cx) -> Self {
        let (term, voted_for) = *cx.disk.get();
        cx.role("follower");
        restart_election_timer(cx);
        Self {
            term,
            voted_for,
            role: Role::Follower,
            votes: BTreeSet::new(),
            majority: cx.majority(),
            commit_index: 0,
            values: BTreeMap::new(),
            next_index: BTreeMap::new(),
            match_index: BTreeMap::new(),
            waiting: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Cx, id: RequestId, command: Request) {
        if self.role != Role::Leader {
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, "not the leader");
        }
        cx.disk.append(Entry { term: self.term, command });
        cx.sync();
        self.waiting.insert(cx.disk.log().len(), id);
        self.replicate(cx);
    }

    fn on_message(&mut self, cx: &mut Cx, from: NodeId, message: Message) {
        let (Message::RequestVote { term, .. }
        | Message::Vote { term, .. }
        | Message::AppendEntries { term, .. }
        | Message::Appended { term, .. }) = message;
        if term > self.term {
            self.persist(cx, term, None);
            self.become_follower(cx);
        }
        let current = term == self.term;
        match message {
            Message::RequestVote { last, .. } => self.on_request_vote(cx, from, term, last),
            Message::Vote { granted: true, .. } if current => self.on_vote(cx, from),
            Message::AppendEntries { prev, entries, commit, .. } if current => {
                self.become_follower(cx);
                restart_election_timer(cx);
                let (ok, index) = self.append(cx, prev, entries, commit);
                cx.send(from, Message::Appended { term, ok, index });
            }
            // Reject the request, so that the stale leader learns about the newer term.
            Message::AppendEntries { prev: (_, index), .. } => {
                cx.send(from, Message::Appended { term: self.term, ok: false, index });
            }
            Message::Appended { ok, index, .. } if current && self.role == Role::Leader => {
                self.on_appended(cx, from, ok, index);
            }
            Message::Vote { .. } | Message::Appended { .. } => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Cx, timer: Timer) {
        match timer {
            Timer::Election => self.become_candidate(cx),
            Timer::Heartbeat => self.replicate(cx),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let entries = disk.log().iter().map(|entry| (entry.term, label(&entry.command)));
        shapes.value("term", self.term);
        shapes.value("voted for", self.voted_for.map_or("nobody".into(), |node| node.to_string()));
        shapes.log("log", 1, entries, self.commit_index as u64);
        if self.role != Role::Follower {
            shapes.votes("votes", self.votes.iter().copied(), self.majority);
        }
    }
}

/// Leader election [raft §5.2].
impl RaftBasic {
    fn become_candidate(&mut self, cx: &mut Cx) {
        let me = cx.id();
        self.persist(cx, self.term + 1, Some(me));
        self.role = Role::Candidate;
        cx.role("candidate");
        restart_election_timer(cx);
        cx.broadcast(Message::RequestVote { term: self.term, last: last_position(cx) });
        self.votes.clear();
        self.on_vote(cx, me);
    }

    fn on_request_vote(&mut self, cx: &mut Cx, from: NodeId, term: u64, last: Position) {
        let can_vote = self.voted_for.is_none_or(|node| node == from);
        let up_to_date = last >= last_position(cx);
        let granted = term == self.term && can_vote && up_to_date;
        if granted {
            self.persist(cx, term, Some(from)); // persist the vote before replying
            restart_election_timer(cx);
        }
        cx.send(from, Message::Vote { term: self.term, granted });
    }

    fn on_vote(&mut self, cx: &mut Cx, from: NodeId) {
        self.votes.insert(from);
        self.majority = cx.majority();
        if self.role == Role::Candidate && self.votes.len() >= self.majority {
            self.become_leader(cx);
        }
    }

    fn become_leader(&mut self, cx: &mut Cx) {
        let me = u64::from(cx.id().0) + 1;
        cx.agree("one leader per term: n{value} leads in term {subject}", self.term, me);
        self.role = Role::Leader;
        cx.role("leader");
        cx.cancel_timer(Timer::Election);
        self.next_index = cx.peers().map(|peer| (peer, cx.disk.log().len() + 1)).collect();
        self.match_index = cx.peers().map(|peer| (peer, 0)).collect();
        self.replicate(cx);
    }

    fn become_follower(&mut self, cx: &mut Cx) {
        if self.role == Role::Leader {
            cx.cancel_timer(Timer::Heartbeat);
            restart_election_timer(cx);
        }
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
        }
        // The outcome is unknown, because the next leader may commit or overwrite these entries.
        for id in std::mem::take(&mut self.waiting).into_values() {
            cx.reply_error(id, ErrorCode::TIMEOUT, "deposed: the outcome is unknown");
        }
    }

    #[track_caller]
    fn persist(&mut self, cx: &mut Cx, term: u64, voted_for: Option<NodeId>) {
        (self.term, self.voted_for) = (term, voted_for);
        cx.disk.set((term, voted_for));
        cx.sync();
    }
}

/// Log replication [raft §5.3].
impl RaftBasic {
    fn replicate(&mut self, cx: &mut Cx) {
        for peer in cx.peers() {
            self.send_entries(cx, peer);
        }
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
        self.advance_commit_index(cx); // in a single-node cluster, the leader is a majority
    }

    fn send_entries(&self, cx: &mut Cx, to: NodeId) {
        let index = self.next_index[&to] - 1;
        let prev = (term_at(cx, index).unwrap_or(0), index);
        let entries = cx.disk.log()[index..].to_vec();
        let (term, commit) = (self.term, self.commit_index);
        cx.send(to, Message::AppendEntries { term, prev, entries, commit });
    }

    fn append(&mut self, cx: &mut Cx, prev: Position, new: Vec<Entry>, commit: usize) -> Outcome {
        let (prev_term, mut index) = prev;
        let has_prev = index == 0 || term_at(cx, index) == Some(prev_term);
        if !has_prev {
            return (false, cx.disk.log().len().min(index.saturating_sub(1))); // try further back
        }
        for entry in new {
            index += 1;
            if term_at(cx, index) != Some(entry.term) {
                cx.disk.truncate(index - 1); // drop any conflicting suffix
                cx.disk.append(entry);
            }
        }
        cx.sync();
        self.commit(cx, commit.min(index));
        (true, index)
    }

    fn on_appended(&mut self, cx: &mut Cx, from: NodeId, ok: bool, index: usize) {
        if ok && index >= self.match_index[&from] {
            self.match_index.insert(from, index);
            self.next_index.insert(from, index + 1);
            self.advance_commit_index(cx);
        } else if !ok && index + 1 < self.next_index[&from] {
            self.next_index.insert(from, index + 1);
            self.send_entries(cx, from);
        }
    }

    fn advance_commit_index(&mut self, cx: &mut Cx) {
        for index in self.commit_index + 1..=cx.disk.log().len() {
            let replicas = 1 + self.match_index.values().filter(|last| **last >= index).count();
            let entry_term = cx.disk.log()[index - 1].term;
            let has_enough = replicas >= cx.majority();
            let may_count = entry_term == self.term;
            if has_enough && may_count {
                self.commit(cx, index); // also commits all earlier entries
            }
        }
    }

    /// Applies the entries up to `index` and replies to any clients that are waiting for them.
    fn commit(&mut self, cx: &mut Cx, index: usize) {
        while self.commit_index < index {
            let Entry { term, command } = cx.disk.log()[self.commit_index].clone();
            self.commit_index += 1;
            let rule = "committed entries are equal: entry {subject} is of term {value}";
            cx.agree(rule, self.commit_index as u64, term);
            match (self.execute(&command), self.waiting.remove(&self.commit_index)) {
                (Ok(response), Some(id)) => cx.reply(id, response),
                (Err(code), Some(id)) => cx.reply_error(id, code, code.to_string()),
                (_, None) => {}
            }
        }
    }

    fn execute(&mut self, command: &Request) -> Result<Response, ErrorCode> {
        let old = self.values.get(&command.key()).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST);
        let (value, response) = match *command {
            Request::Read { .. } => return Ok(Response::ReadOk { value: old? }),
            Request::Write { value, .. } => (value, Response::WriteOk),
            Request::Cas { from, to, .. } if old? == from => (to, Response::CasOk),
            Request::Cas { .. } => return Err(ErrorCode::PRECONDITION_FAILED),
        };
        self.values.insert(command.key(), value);
        Ok(response)
    }
}

/// The `ok` and `index` fields of [`Message::Appended`].
type Outcome = (bool, usize);

/// Restarts the election timer with a randomized timeout, which makes split votes unlikely.
fn restart_election_timer(cx: &mut Cx) {
    cx.set_timer(Timer::Election, ELECTION_TIMEOUT..=ELECTION_TIMEOUT * 2);
}

fn term_at(cx: &Cx, index: usize) -> Option<u64> {
    Some(cx.disk.log().get(index.checked_sub(1)?)?.term)
}

fn last_position(cx: &Cx) -> Position {
    let log = cx.disk.log();
    (log.last().map_or(0, |entry| entry.term), log.len())
}

/// Formats a command as a short label for diagrams.
fn label(command: &Request) -> String {
    let key = key_name(command.key());
    match command {
        Request::Read { .. } => format!("{key}?"),
        Request::Write { value, .. } => format!("{key}={value}"),
        Request::Cas { from, to, .. } => format!("{key}:{from}→{to}"),
    }
}
