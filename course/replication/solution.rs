//<
//! Raft log replication: a key-value store built from a log that is replicated to a majority
//! (Ongaro and Ousterhout 2014, §5.3 and §5.4).
//>
//| //! Log replication: a key-value store built from a log that is replicated to a majority.
//!
//<
//! The leader appends commands to its log and sends them to its followers. Once a majority has an
//! entry from the leader's term on disk, the log is committed up to that entry. Every node applies
//! the committed commands in log order.
//>
//| //! Read README.md in this directory first. There are five TODOs, and the last one is for the
//| //! *Efficient* medal.
//| //!
//| //! The election code is based on the reference solution to `election`. You can use your own, as
//| //! long as it also persists each new term. A node that fell back to an older term would accept
//| //! entries from a deposed leader.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

//<
/// How often a leader sends a heartbeat, which also carries any unacknowledged entries.
//>
//| /// How often a leader sends a heartbeat.
const HEARTBEAT_INTERVAL: Duration = ms(100);
/// How long a node waits for a heartbeat before it starts an election.
const ELECTION_TIMEOUT: RangeInclusive<Duration> = ms(300)..=ms(600);

//<
/// A Raft server. Its log is kept only on disk.
//>
//| /// A Raft server. Its log is kept only on disk, in `cx.disk.log()`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Replication {
    /// The latest term that this node has seen, and the candidate that it voted for in that term.
    term: u64,
    voted_for: Option<NodeId>,
    role: Role,
    /// The number of entries known to be committed (`commitIndex`). All of them have been applied.
    committed: usize,
    store: BTreeMap<u64, u64>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    /// Holds the nodes that have voted for this candidate so far.
    Candidate(BTreeSet<NodeId>),
    Leader(Leader),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
//<
struct Leader {
    /// The pending client requests, keyed by the zero-based log index of their command.
    waiting: BTreeMap<usize, RequestId>,
    followers: BTreeMap<NodeId, Progress>,
}

/// The leader's record of a follower's replication progress.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Progress {
    /// The number of entries known to match the leader's log (`matchIndex`).
    matched: usize,
    /// The zero-based index of the next entry to send (`nextIndex`). It starts as a guess.
    next: usize,
}
//>
//| struct Leader {
//|     /// The pending client requests, keyed by the zero-based log index of their command.
//|     waiting: BTreeMap<usize, RequestId>,
//| }

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Entry {
    /// The term of the leader that created the entry.
    term: u64,
    command: Request,
}

//<
/// The term of an entry, and the log's length up to and including it. The ordering is Raft's "more
/// up to date" rule, which compares terms first and then lengths.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct LogPosition {
    term: u64,
    length: usize,
}

//>
/// The messages that nodes exchange. Each carries the sender's current term.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Sent by a candidate to ask for a vote. `log` is the end of the candidate's log.
    RequestVote { term: u64, log: LogPosition },
    //>
    //| /// Sent by a candidate to ask for a vote.
    //| RequestVote { term: u64 },
    /// Grants the sender's vote to the candidate.
    Vote { term: u64 },
    //<
    /// Carries the entries that follow position `prev`, and the leader's commit index.
    AppendEntries { term: u64, prev: LogPosition, entries: Vec<Entry>, committed: usize },
    /// Acknowledges that the follower's first `length` entries match the leader's.
    AppendOk { term: u64, length: usize },
    /// Reports that the follower has no entry matching `prev`. The leader retries from `length`.
    AppendRejected { term: u64, length: usize },
    //>
    //| /// Carries the leader's log. TODO 5: does it have to be the whole log every time?
    //| Log { term: u64, log: Vec<Entry> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The election timeout has elapsed without a heartbeat.
    Election,
    /// The next heartbeat is due.
    Heartbeat,
}

impl Node for Replication {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The persistent state: the current term, the vote cast in it, and the log.
    type Disk = Wal<(u64, Option<NodeId>), Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (term, voted_for) = *cx.disk.get();
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        Self { term, voted_for, role: Role::Follower, committed: 0, store: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, command: Request) {
        let Role::Leader(leader) = &mut self.role else {
            let reason = "ask the leader";
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, reason);
        };
        leader.waiting.insert(cx.disk.log().len(), id);
        cx.disk.append(Entry { term: self.term, command });
        //| cx.sync();
        cx.sync(); // the leader's own log counts towards the majority //<
        self.broadcast_entries(cx);
        //| // TODO 1: only this node has the entry. When is every future leader sure to have it?
        //| self.commit(cx, cx.disk.log().len());
        self.advance_commit(cx); //<
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        //<
        let (Message::RequestVote { term, .. }
        | Message::Vote { term }
        | Message::AppendEntries { term, .. }
        | Message::AppendOk { term, .. }
        | Message::AppendRejected { term, .. }) = message;
        //>
        //| let (Message::RequestVote { term } | Message::Vote { term } | Message::Log { term, .. }) =
        //|     message;
        if term < self.term {
            //| return;
            return; // ignore stale messages; the sender will learn the new term later //<
        }
        if term > self.term {
            (self.term, self.voted_for) = (term, None);
            cx.disk.set((term, None)); // synced before the next vote or acknowledgement
            self.become_follower(cx);
        }
        match message {
            //| Message::RequestVote { .. } => self.on_request_vote(cx, from),
            Message::RequestVote { log, .. } => self.on_request_vote(cx, from, log), //<
            Message::Vote { .. } => self.on_vote(cx, from),
            //<
            Message::AppendEntries { prev, entries, committed, .. } => {
                self.become_follower(cx);
                cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
                self.on_append_entries(cx, from, prev, entries, committed);
            }
            Message::AppendOk { length, .. } => self.on_append_ok(cx, from, length),
            Message::AppendRejected { length, .. } => self.on_append_rejected(cx, from, length),
            //>
            //| Message::Log { log, .. } => {
            //|     self.become_follower(cx);
            //|     cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
            //|     self.on_log(cx, log);
            //| }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Election => self.start_election(cx),
            Timer::Heartbeat => self.broadcast_entries(cx),
        }
    }

    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("term", self.term);
        let entries = disk.log().iter().map(|entry| (entry.term, describe_command(&entry.command)));
        shapes.log("log", 1, entries, self.committed as u64);
    }
}

/// Log replication.
impl Replication {
    //<
    /// Sends each follower the entries that it may be missing, or an empty heartbeat.
    //>
    fn broadcast_entries(&self, cx: &mut Context<Self>) {
        //<
        for peer in cx.peers() {
            self.send_entries(cx, peer);
        }
        //>
        //| let log = cx.disk.log().to_vec();
        //| cx.broadcast(Message::Log { term: self.term, log });
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
    }

    //<
    fn send_entries(&self, cx: &mut Context<Self>, to: NodeId) {
        let Role::Leader(leader) = &self.role else { return };
        let next = leader.followers[&to].next;
        let (prev, entries) = (position_at(cx, next), cx.disk.log()[next..].to_vec());
        let (term, committed) = (self.term, self.committed);
        cx.send(to, Message::AppendEntries { term, prev, entries, committed });
    }

    fn on_append_entries(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        prev: LogPosition,
        entries: Vec<Entry>,
        committed: usize,
    ) {
        let log_len = cx.disk.log().len();
        if prev.length > log_len || prev != position_at(cx, prev.length) {
            let length = log_len.min(prev.length - 1);
            return cx.send(from, Message::AppendRejected { term: self.term, length });
        }
        let length = prev.length + entries.len();
        for (index, entry) in (prev.length..).zip(entries) {
            // Truncate only on a conflict, because a delayed message may end before this log does.
            if cx.disk.log().get(index).is_none_or(|local| local.term != entry.term) {
                cx.disk.truncate(index);
                cx.disk.append(entry);
            }
        }
        cx.sync(); // persist before acknowledging
        self.commit(cx, committed.min(length));
        cx.send(from, Message::AppendOk { term: self.term, length });
    }

    fn on_append_ok(&mut self, cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(follower) = leader.followers.get_mut(&from) {
            follower.matched = follower.matched.max(length);
            follower.next = follower.matched;
        }
        self.advance_commit(cx);
    }

    fn on_append_rejected(&mut self, cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        // Ignore stale and duplicate rejections. Otherwise, each duplicate would trigger another
        // resend and another response, and the messages would multiply.
        if let Some(follower) = leader.followers.get_mut(&from)
            && (follower.matched..follower.next).contains(&length)
        {
            follower.next = length;
            self.send_entries(cx, from);
        }
    }

    /// Commits the entries that are stored on a majority.
    fn advance_commit(&mut self, cx: &mut Context<Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let mut lengths: Vec<usize> = leader.followers.values().map(|peer| peer.matched).collect();
        lengths.push(cx.disk.log().len());
        lengths.sort_unstable_by(|a, b| b.cmp(a));
        let length = lengths[cx.majority() - 1];
        // An entry from an older term can still be overwritten, even if a majority has it (Figure 8
        // in the paper). It is safe only once a later entry from the current term is committed.
        if position_at(cx, length).term == self.term {
            self.commit(cx, length);
        }
    }
    //>
    //| /// TODO 2: the leader needs to learn which entries each follower has. Also, a delayed message
    //| /// may contain fewer entries than this log.
    //| fn on_log(&self, cx: &mut Context<Self>, log: Vec<Entry>) {
    //|     cx.disk.truncate(0);
    //|     log.into_iter().for_each(|entry| cx.disk.append(entry));
    //|     // TODO 3: when may a follower apply the commands in its log?
    //| }

    /// Applies the newly committed entries up to `length`, and responds to their clients.
    fn commit(&mut self, cx: &mut Context<Self>, length: usize) {
        while self.committed < length {
            let Entry { term, command } = cx.disk.log()[self.committed].clone();
            // An index and a term identify a command. Every node must apply the same one.
            let index = self.committed as u64 + 1; // the paper numbers entries from 1
            cx.agree("one command per index: entry {subject} has term {value}", index, term);
            let outcome = self.apply_command(&command);
            if let Role::Leader(leader) = &mut self.role
                && let Some(client) = leader.waiting.remove(&self.committed)
            {
                match outcome {
                    Ok(response) => cx.reply(client, response),
                    Err(code) => cx.reply_error(client, code, code.to_string()),
                }
            }
            self.committed += 1;
        }
    }

    fn apply_command(&mut self, command: &Request) -> Result<Response, ErrorCode> {
        let current = self.store.get(&command.key()).copied();
        match (command, current) {
            (Request::Write { key, value }, _) => {
                self.store.insert(*key, *value);
                Ok(Response::WriteOk)
            }
            (_, None) => Err(ErrorCode::KEY_DOES_NOT_EXIST),
            (Request::Read { .. }, Some(value)) => Ok(Response::ReadOk { value }),
            (Request::Cas { key, from, to }, Some(value)) if value == *from => {
                self.store.insert(*key, *to);
                Ok(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => Err(ErrorCode::PRECONDITION_FAILED),
        }
    }
}

/// Leader election.
impl Replication {
    fn start_election(&mut self, cx: &mut Context<Self>) {
        self.term += 1;
        self.role = Role::Candidate(BTreeSet::new());
        cx.role("candidate");
        self.vote_for(cx, cx.id());
        //| cx.broadcast(Message::RequestVote { term: self.term });
        cx.broadcast(Message::RequestVote { term: self.term, log: log_end(cx) }); //<
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        self.on_vote(cx, cx.id());
    }

    //<
    fn on_request_vote(&mut self, cx: &mut Context<Self>, candidate: NodeId, log: LogPosition) {
        // The election restriction: a leader must have every committed entry, so vote only for a
        // candidate whose log is at least as up to date as this node's.
        let is_up_to_date = log >= log_end(cx);
        if is_up_to_date && self.voted_for.is_none_or(|chosen| chosen == candidate) {
            self.vote_for(cx, candidate);
            cx.send(candidate, Message::Vote { term: self.term });
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }
    //>
    //| /// TODO 4: should every candidate be allowed to become the leader?
    //| fn on_request_vote(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
    //|     if self.voted_for.is_none_or(|chosen| chosen == candidate) {
    //|         self.vote_for(cx, candidate);
    //|         cx.send(candidate, Message::Vote { term: self.term });
    //|         cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
    //|     }
    //| }

    fn vote_for(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
        self.voted_for = Some(candidate);
        cx.disk.set((self.term, self.voted_for));
        cx.sync();
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, voter: NodeId) {
        if let Role::Candidate(voters) = &mut self.role {
            voters.insert(voter);
            if voters.len() >= cx.majority() {
                self.become_leader(cx);
            }
        }
    }

    fn become_leader(&mut self, cx: &mut Context<Self>) {
        //<
        let next = cx.disk.log().len();
        let followers = cx.peers().map(|peer| (peer, Progress { matched: 0, next })).collect();
        self.role = Role::Leader(Leader { followers, waiting: BTreeMap::new() });
        //>
        //| self.role = Role::Leader(Leader::default());
        cx.role("leader");
        let me = u64::from(cx.id().0) + 1;
        cx.agree("one leader per term: n{value} leads in term {subject}", self.term, me);
        cx.cancel_timer(Timer::Election);
        self.broadcast_entries(cx);
    }

    /// Steps down. A deposed leader drops its pending requests without responding, because a later
    /// leader may still commit them.
    fn become_follower(&mut self, cx: &mut Context<Self>) {
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
            cx.cancel_timer(Timer::Heartbeat);
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }
}

//<
/// Returns the position at the end of this node's log.
fn log_end(cx: &Context<Replication>) -> LogPosition {
    position_at(cx, cx.disk.log().len())
}

/// Returns the position after the first `length` entries.
fn position_at(cx: &Context<Replication>, length: usize) -> LogPosition {
    let last = length.checked_sub(1).and_then(|last| cx.disk.log().get(last));
    LogPosition { term: last.map_or(0, |entry| entry.term), length }
}

//>
/// Labels a command in diagrams: `x?` is a read, `x=1` a write and `x→2` a compare-and-set.
fn describe_command(command: &Request) -> String {
    let key = key_name(command.key());
    match command {
        Request::Read { .. } => format!("{key}?"),
        Request::Write { value, .. } => format!("{key}={value}"),
        Request::Cas { to, .. } => format!("{key}→{to}"),
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Replication>()
}
//|
//| /// Run these with `cargo test --bin replication`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|     use splitbrain::settings::Asking;
//|
//|     use super::*;
//|
//|     // Add a test with five nodes. On how many disks is a committed entry then?
//|     #[test]
//|     fn three_nodes_behave_like_one_store() {
//|         let test = Test::<Replication>::new().nodes(3).clients(Asking::FindLeader);
//|         test.seeds(0..20).run().assert_valid();
//|     }
//| }
