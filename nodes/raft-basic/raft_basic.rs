//! Raft as in Figure 2 of its paper, and nothing else: a key-value store to learn from.
//!
//! PROBLEM     All nodes must execute the same commands in the same order, although some crash.
//! IDEA        A majority elects a leader, and the leader copies its log to all nodes.
//! RULES       1. A node that sees a newer term adopts it, and becomes a follower.
//!             2. A node has one vote per term, for a log that is not behind its own.
//!             3. A follower takes entries only if it has the entry before them.
//!             4. An entry of the leader's term that a majority has is committed, with all entries
//!                before it.
//!             5. The term, the vote and the log are on disk before a message tells of them.
//! MESSAGES    RequestVote    candidate to all; the answer is Vote
//!             AppendEntries  leader to all, a heartbeat if it is empty; the answer is Appended
//! CAVEATS     Only the leader serves clients, and reads go through the log. The log grows without
//!             end, and the members never change.
//! READ NEXT   crates/algorithms/src/raft.rs, which has what production needs

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

const HEARTBEAT: Duration = ms(100);
/// A follower waits for a leader between once and twice this time.
const ELECTION: Duration = ms(300);

/// A server. Its log is that of its disk; the first entry has the index 1.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RaftBasic {
    term: u64,
    voted_for: Option<NodeId>,
    role: Role,
    /// The votes for this node in its last election, and how many it needs.
    votes: BTreeSet<NodeId>,
    majority: usize,
    /// The last entry that is known to be committed. `values` is the result of the log up to it.
    commit_index: usize,
    values: BTreeMap<u64, u64>,
    /// On a leader: for each follower, the next entry to send, and the last one that it has.
    next_index: BTreeMap<NodeId, usize>,
    match_index: BTreeMap<NodeId, usize>,
    /// On a leader: the requests that wait for an answer, by the index of their entry.
    waiting: BTreeMap<usize, RequestId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// An entry of the log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry {
    term: u64,
    command: Request,
}

/// The term and the index of an entry. Of two logs, that with the larger last position is ahead.
pub type Position = (u64, usize);

/// A message between nodes. Each has the term of its sender.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Vote for me: my log ends at `last`.
    RequestVote { term: u64, last: Position },
    /// Yes or no.
    Vote { term: u64, granted: bool },
    /// Put these entries after `prev`. My log is committed up to the index `commit`.
    AppendEntries { term: u64, prev: Position, entries: Vec<Entry>, commit: usize },
    /// If `ok`, my log equals yours up to `index`. If not, try the entries after `index`.
    Appended { term: u64, ok: bool, index: usize },
}

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No leader was heard for a while.
    Election,
    /// The leader must show that it is alive.
    Heartbeat,
}

type Cx = Context<RaftBasic>;

impl Node for RaftBasic {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The term and the vote, and the log.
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
            self.save(cx, term, None); // rule 1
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
            // The refusal tells a deposed leader of the newer term.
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
        let entries = disk.log().iter().map(|entry| (entry.term, words(&entry.command)));
        shapes.value("term", self.term);
        shapes.value("voted for", self.voted_for.map_or("nobody".into(), |node| node.to_string()));
        shapes.log("log", 1, entries, self.commit_index as u64);
        if self.role != Role::Follower {
            shapes.votes("votes", self.votes.iter().copied(), self.majority);
        }
    }
}

/// Elections [raft §5.2].
impl RaftBasic {
    fn become_candidate(&mut self, cx: &mut Cx) {
        let me = cx.id();
        self.save(cx, self.term + 1, Some(me));
        self.role = Role::Candidate;
        cx.role("candidate");
        restart_election_timer(cx);
        cx.broadcast(Message::RequestVote { term: self.term, last: last_position(cx) });
        self.votes.clear();
        self.on_vote(cx, me);
    }

    fn on_request_vote(&mut self, cx: &mut Cx, from: NodeId, term: u64, last: Position) {
        let free = self.voted_for.is_none_or(|node| node == from);
        let up_to_date = last >= last_position(cx); // by term, then by index
        let granted = term == self.term && free && up_to_date;
        if granted {
            self.save(cx, term, Some(from)); // on disk before the answer leaves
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
        // The next leader may commit these entries, or replace them.
        for id in std::mem::take(&mut self.waiting).into_values() {
            cx.reply_error(id, ErrorCode::TIMEOUT, "deposed: the outcome is unknown");
        }
    }

    #[track_caller]
    fn save(&mut self, cx: &mut Cx, term: u64, voted_for: Option<NodeId>) {
        (self.term, self.voted_for) = (term, voted_for);
        cx.disk.set((term, voted_for));
        cx.sync(); // rule 5
    }
}

/// Replication [raft §5.3].
impl RaftBasic {
    fn replicate(&mut self, cx: &mut Cx) {
        for peer in cx.peers() {
            self.send_entries(cx, peer);
        }
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
        self.count_copies(cx); // in a cluster of one, the leader's copy is a majority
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
        if index > 0 && term_at(cx, index) != Some(prev_term) {
            return (false, cx.disk.log().len().min(index - 1)); // try further back
        }
        for entry in new {
            index += 1;
            if term_at(cx, index) != Some(entry.term) {
                cx.disk.truncate(index - 1); // drops a conflicting entry, and all after it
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
            self.count_copies(cx);
        } else if !ok && index + 1 < self.next_index[&from] {
            self.next_index.insert(from, index + 1);
            self.send_entries(cx, from);
        }
    }

    fn count_copies(&mut self, cx: &mut Cx) {
        for index in self.commit_index + 1..=cx.disk.log().len() {
            let copies = 1 + self.match_index.values().filter(|has| **has >= index).count();
            if copies >= cx.majority() && term_at(cx, index) == Some(self.term) {
                self.commit(cx, index); // and all entries before it
            }
        }
    }

    /// Executes the entries up to `index`, and answers the clients that wait for them.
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

/// The fields `ok` and `index` of [`Message::Appended`].
type Outcome = (bool, usize);

/// The time is random, so that one node is usually the first to become a candidate.
fn restart_election_timer(cx: &mut Cx) {
    cx.set_timer(Timer::Election, ELECTION..=ELECTION * 2);
}

fn term_at(cx: &Cx, index: usize) -> Option<u64> {
    Some(cx.disk.log().get(index.checked_sub(1)?)?.term)
}

fn last_position(cx: &Cx) -> Position {
    let log = cx.disk.log();
    (log.last().map_or(0, |entry| entry.term), log.len())
}

/// A command in a few characters, for pictures.
fn words(command: &Request) -> String {
    let key = key_name(command.key());
    match command {
        Request::Read { .. } => format!("{key}?"),
        Request::Write { value, .. } => format!("{key}={value}"),
        Request::Cas { from, to, .. } => format!("{key}:{from}→{to}"),
    }
}
