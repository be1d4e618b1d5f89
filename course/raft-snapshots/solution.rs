//! Raft snapshots: log compaction, exactly-once requests, and reads that bypass the log.
//!
//! See Ongaro and Ousterhout 2014, §7 and §8. Log indexes and lengths are absolute, so they include
//! the entries that have been discarded.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How often a leader sends a heartbeat, which also carries any unacknowledged entries.
const HEARTBEAT_INTERVAL: Duration = ms(100);
/// How long a node waits for a heartbeat before it starts an election.
const ELECTION_TIMEOUT: RangeInclusive<Duration> = ms(300)..=ms(600);
/// How long a node waits for the leader's response before it forwards a request again.
const RETRY_INTERVAL: Duration = ms(200);
/// How many times to forward a request. By the last attempt, the client has given up.
const MAX_FORWARDS: u32 = 15;
//<
/// The default number of entries to apply between snapshots.
const SNAPSHOT_THRESHOLD: u64 = 16;
//>

type Outcome = Result<Response, ErrorCode>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    /// The latest term that this node has seen, and the candidate that it voted for in that term.
    term: u64,
    voted_for: Option<NodeId>,
    role: Role,
    /// The last known leader.
    leader: Option<NodeId>,
    /// The number of entries known to be committed (`commitIndex`). All of them have been applied.
    committed: usize,
    machine: Machine,
    /// The pending requests from this node's clients, each with its number of forwarding attempts.
    open: BTreeMap<RequestId, (Request, u32)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    /// Holds the nodes that have voted for this candidate so far.
    Candidate(BTreeSet<NodeId>),
    Leader(Leader),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Leader {
    /// The requests in progress, each with the node that forwarded it.
    waiting: BTreeMap<RequestId, NodeId>,
    followers: BTreeMap<NodeId, Progress>,
    //<
    /// The heartbeat round, which is sent in every `AppendEntries` and incremented for each read.
    round: u64,
    /// The pending reads, keyed by the first round that started after they arrived.
    reads: BTreeMap<u64, (RequestId, Request)>,
    //>
}

/// The leader's record of a follower's replication progress.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Progress {
    /// The number of entries known to match the leader's log (`matchIndex`).
    matched: usize,
    /// The zero-based index of the next entry to send (`nextIndex`). It starts as a guess.
    next: usize,
    //<
    /// The latest round that the follower has replied to.
    round: u64,
    //>
}

/// The state machine that committed commands are applied to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
struct Machine {
    store: BTreeMap<u64, u64>,
    //<
    /// The sequence number and outcome of each client's latest update, for deduplication.
    executed: BTreeMap<u32, (u32, Outcome)>,
    //>
}

/// The persistent state other than the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
struct Saved {
    term: u64,
    voted_for: Option<NodeId>,
    snapshot: Snapshot, //<
}

//<
/// The state machine after applying the entries up to `last`. The log continues from there.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
struct Snapshot {
    last: LogPosition,
    machine: Machine,
}

//>
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Entry {
    /// The entry's zero-based log index, and the term of the leader that created it.
    index: usize,
    term: u64,
    /// The client's command, or `None` for a no-op entry.
    command: Option<(RequestId, Request)>,
}

/// A log position: the term of the last entry, and the log's length up to that point. The ordering
/// is Raft's "more up to date" rule, which compares terms first and then lengths.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
struct LogPosition {
    term: u64,
    length: usize,
}

/// The messages that nodes exchange. Raft's own messages carry the sender's current term.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Forwards a client request to the leader.
    ClientRequest { id: RequestId, request: Request },
    /// Returns the outcome to the node that forwarded the request.
    ClientResponse { id: RequestId, outcome: Outcome },
    /// Sent by a candidate to ask for a vote. `log` is the end of the candidate's log.
    RequestVote { term: u64, log: LogPosition },
    /// Grants the sender's vote to the candidate.
    Vote { term: u64 },
    /// Carries the entries that follow position `prev`, and the leader's commit index.
    //<
    AppendEntries {
        term: u64,
        round: u64,
        prev: LogPosition,
        entries: Vec<Entry>,
        committed: usize,
    },
    //>
    //| AppendEntries { term: u64, prev: LogPosition, entries: Vec<Entry>, committed: usize },
    /// Acknowledges that the follower's first `length` entries match the leader's.
    AppendOk { term: u64, round: u64, length: usize }, //<
    //| AppendOk { term: u64, length: usize },
    /// Reports that the follower has no entry matching `prev`. The leader retries from `length`.
    //<
    AppendRejected { term: u64, round: u64, length: usize },
    /// Sent when the leader has discarded entries that a follower needs.
    InstallSnapshot { term: u64, snapshot: Snapshot },
    //>
    //| AppendRejected { term: u64, length: usize },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The election timeout has elapsed without a heartbeat.
    Election,
    /// The next heartbeat is due.
    Heartbeat,
    /// It is time to forward this request again.
    Forward(RequestId),
}

impl Node for Server {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Saved, Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        //<
        compact_log(cx); // a crash may have interrupted `save_snapshot` between its two writes
        let Saved { term, voted_for, snapshot } = cx.disk.get().clone();
        let (committed, machine) = (snapshot.last.length, snapshot.machine);
        //>
        //| // TODO 2: restore the state from the snapshot.
        //| let Saved { term, voted_for } = cx.disk.get().clone();
        //| let (committed, machine) = (0, Machine::default());
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        let (role, open) = (Role::Follower, BTreeMap::new());
        Self { term, voted_for, role, leader: None, committed, machine, open }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.open.insert(id, (request, 0));
        self.forward(cx, id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let term = message.term().unwrap_or(self.term);
        if term < self.term {
            return; // ignore stale messages; the sender will learn the new term later
        }
        if term > self.term {
            self.save_vote(cx, term, None);
            self.become_follower(cx);
        }
        match message {
            Message::RequestVote { log, .. } => self.on_request_vote(cx, from, log),
            Message::Vote { .. } => self.on_vote(cx, from),
            //| Message::AppendEntries { prev, entries, committed, .. } => {
            //|     self.accept_leader(cx, from);
            //|     match self.on_append_entries(cx, prev, entries, committed) {
            //|         Ok(length) => cx.send(from, Message::AppendOk { term, length }),
            //|         Err(length) => cx.send(from, Message::AppendRejected { term, length }),
            //|     }
            //| }
            //| Message::AppendOk { length, .. } => self.on_append_ok(cx, from, length),
            //| Message::AppendRejected { length, .. } => self.on_append_rejected(cx, from, length),
            //<
            Message::AppendEntries { round, prev, entries, committed, .. } => {
                self.accept_leader(cx, from);
                match self.on_append_entries(cx, prev, entries, committed) {
                    Ok(length) => cx.send(from, Message::AppendOk { term, round, length }),
                    Err(length) => cx.send(from, Message::AppendRejected { term, round, length }),
                }
            }
            Message::AppendOk { round, length, .. } => {
                self.on_append_ok(cx, from, length);
                self.on_round(cx, from, round);
            }
            Message::AppendRejected { round, length, .. } => {
                self.on_append_rejected(cx, from, length);
                self.on_round(cx, from, round);
            }
            Message::InstallSnapshot { snapshot, .. } => {
                self.on_install_snapshot(cx, from, snapshot);
            }
            //>
            Message::ClientRequest { id, request } => self.on_forwarded(cx, from, id, request),
            Message::ClientResponse { id, outcome } => self.on_outcome(cx, id, outcome),
        }
        cx.always(
            log_end(cx).term >= base(cx).term,
            "no entry is older than the snapshot before it",
        );
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Election => self.start_election(cx),
            Timer::Heartbeat => self.broadcast_entries(cx),
            Timer::Forward(id) => self.forward(cx, id),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("term", self.term);
        shapes.value("snapshot", disk.get().snapshot.last.length); //<
        let first = disk.log().first().map_or(self.committed, |entry| entry.index);
        let entries = disk.log().iter().map(|entry| (entry.term, entry.describe()));
        shapes.log("log", first as u64 + 1, entries, self.committed as u64);
        shapes
            .table("store", self.machine.store.iter().map(|(key, value)| (key_name(*key), value)));
    }
}

/// Request forwarding and client responses.
impl Server {
    fn forward(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let open = self.open.remove(&id);
        let Some((request, tries)) = open.filter(|(_, tries)| *tries < MAX_FORWARDS) else {
            return;
        };
        self.open.insert(id, (request.clone(), tries + 1));
        if let Some(leader) = self.leader {
            cx.send(leader, Message::ClientRequest { id, request });
        }
        cx.set_timer(Timer::Forward(id), RETRY_INTERVAL);
    }

    fn on_forwarded(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        id: RequestId,
        request: Request,
    ) {
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.waiting.insert(id, from).is_some() {
            return; // the leader is already working on it
        }
        //<
        if matches!(request, Request::Read { .. }) {
            leader.round += 1;
            leader.reads.insert(leader.round, (id, request));
            self.broadcast_entries(cx);
            return self.serve_reads(cx);
        }
        //>
        //| // TODO 4: serve reads without appending to the log.
        self.propose(cx, Some((id, request)));
    }

    //<
    /// Records that a follower was still in this term when it received the given round.
    fn on_round(&mut self, cx: &mut Context<Self>, from: NodeId, round: u64) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.followers.entry(from).and_modify(|peer| peer.round = peer.round.max(round));
        self.serve_reads(cx);
    }

    /// Serves each read for which a majority has confirmed this leader since the read arrived.
    fn serve_reads(&mut self, cx: &mut Context<Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        // A new leader's commit index may be stale until it commits an entry from its own term.
        if position_at(cx, self.committed).term != self.term {
            return;
        }
        let confirmed =
            quorum_value(cx, leader.round, leader.followers.values().map(|it| it.round));
        let later = leader.reads.split_off(&(confirmed + 1));
        for (id, read) in std::mem::replace(&mut leader.reads, later).into_values() {
            leader.respond(cx, id, self.machine.apply_command(&read));
        }
    }

    //>
    fn on_outcome(&mut self, cx: &mut Context<Self>, id: RequestId, outcome: Outcome) {
        if self.open.remove(&id).is_some() {
            cx.cancel_timer(Timer::Forward(id));
            match outcome {
                Ok(response) => cx.reply(id, response),
                Err(code) => cx.reply_error(id, code, code.to_string()),
            }
        }
    }
}

/// Log replication.
impl Server {
    fn propose(&mut self, cx: &mut Context<Self>, command: Option<(RequestId, Request)>) {
        cx.disk.append(Entry { index: log_end(cx).length, term: self.term, command });
        cx.sync(); // the leader's own log counts towards the majority
        self.broadcast_entries(cx);
        self.advance_commit(cx);
    }

    /// Sends each follower the entries that it may be missing, or an empty heartbeat.
    fn broadcast_entries(&self, cx: &mut Context<Self>) {
        for peer in cx.peers() {
            self.send_entries(cx, peer);
        }
        cx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
    }

    fn send_entries(&self, cx: &mut Context<Self>, to: NodeId) {
        let Role::Leader(leader) = &self.role else { return };
        //| let next = leader.followers[&to].next;
        //<
        // Don't send the snapshot yet, because the follower may be down or only slightly behind.
        let next = leader.followers[&to].next.max(base(cx).length);
        //>
        let (prev, entries) = (position_at(cx, next), entries_from(cx, next).to_vec());
        let (term, committed) = (self.term, self.committed);
        //| cx.send(to, Message::AppendEntries { term, prev, entries, committed });
        //<
        cx.send(to, Message::AppendEntries { term, round: leader.round, prev, entries, committed });
        //>
    }

    /// Returns `Ok` with the length to acknowledge, or `Err` with the index to retry from.
    fn on_append_entries(
        &mut self,
        cx: &mut Context<Self>,
        prev: LogPosition,
        entries: Vec<Entry>,
        committed: usize,
    ) -> Result<usize, usize> {
        let (first, log_len) = (base(cx).length, log_end(cx).length);
        //| // TODO 2: the message may begin with entries that this node has discarded.
        //| if prev.length > log_len || prev != position_at(cx, prev.length) {
        //|     return Err(log_len.min(prev.length - 1));
        //| }
        //<
        // The entries in the snapshot are committed, so the leader has the same ones.
        if prev.length > log_len || (prev.length > first && prev != position_at(cx, prev.length)) {
            return Err(log_len.min(prev.length - 1));
        }
        //>
        let length = prev.length + entries.len();
        let entries = entries.into_iter().filter(|entry| entry.index >= first); //<
        for entry in entries {
            // Truncate only on a conflict, because a delayed message may end before this log does.
            if entries_from(cx, entry.index).first().is_none_or(|local| local.term != entry.term) {
                cx.disk.truncate(entry.index - first);
                cx.disk.append(entry);
            }
        }
        cx.sync(); // persist before acknowledging
        self.commit(cx, committed.min(length));
        Ok(length)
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
        let Some(follower) = leader.followers.get_mut(&from) else { return };
        //| // TODO 3: the leader may have discarded the entries that the follower needs.
        //<
        if (follower.matched..base(cx).length).contains(&length) {
            let snapshot = cx.disk.get().snapshot.clone();
            return cx.send(from, Message::InstallSnapshot { term: self.term, snapshot });
        }
        //>
        // Ignore stale and duplicate rejections.
        if (follower.matched..follower.next).contains(&length) {
            follower.next = length;
            self.send_entries(cx, from);
        }
    }

    //<
    fn on_install_snapshot(&mut self, cx: &mut Context<Self>, from: NodeId, snapshot: Snapshot) {
        self.accept_leader(cx, from);
        let length = snapshot.last.length;
        // Ignore a stale snapshot, which would undo commands that have already been applied.
        if length > self.committed {
            (self.committed, self.machine) = (length, snapshot.machine.clone());
            self.save_snapshot(cx, snapshot);
        }
        cx.send(from, Message::AppendOk { term: self.term, round: 0, length });
    }

    //>
    /// Commits the entries stored on a majority, provided that the last one is from this term.
    fn advance_commit(&mut self, cx: &mut Context<Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let length =
            quorum_value(cx, log_end(cx).length, leader.followers.values().map(|it| it.matched));
        if length > self.committed && position_at(cx, length).term == self.term {
            self.commit(cx, length);
        }
    }

    /// Applies the newly committed entries up to `length`, and responds to their clients.
    fn commit(&mut self, cx: &mut Context<Self>, length: usize) {
        while self.committed < length {
            let Entry { term, command, .. } = entries_from(cx, self.committed)[0].clone();
            self.committed += 1;
            if let Some((id, request)) = command {
                //| // TODO 1: the log may contain a request more than once.
                //| let outcome = self.machine.apply_command(&request);
                let outcome = self.machine.apply_once(id, &request); //<
                if let Role::Leader(leader) = &mut self.role {
                    leader.respond(cx, id, outcome);
                }
            }
            // These assertions catch divergence long before a client could notice it.
            let (index, sum) = (self.committed as u64, self.machine.checksum());
            cx.agree("one command per index: entry {subject} has term {value}", index, term);
            cx.agree("equal stores: after entry {subject}, the sum is {value}", index, sum);
        }
        //| // TODO 2: the log grows without bound.
        //<
        if (self.committed - base(cx).length) as u64 >= cx.parameter("entries", SNAPSHOT_THRESHOLD)
        {
            let (last, machine) = (position_at(cx, self.committed), self.machine.clone());
            self.save_snapshot(cx, Snapshot { last, machine });
        }
        //>
    }
    //<

    /// Writes the snapshot before compacting the log, so that a crash in between loses nothing.
    fn save_snapshot(&self, cx: &mut Context<Self>, snapshot: Snapshot) {
        cx.disk.set(Saved { term: self.term, voted_for: self.voted_for, snapshot });
        compact_log(cx);
        cx.sync();
    }
    //>
}

/// Leader election.
impl Server {
    fn start_election(&mut self, cx: &mut Context<Self>) {
        self.role = Role::Candidate(BTreeSet::new());
        cx.role("candidate");
        self.save_vote(cx, self.term + 1, Some(cx.id()));
        cx.broadcast(Message::RequestVote { term: self.term, log: log_end(cx) });
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        self.on_vote(cx, cx.id());
    }

    fn on_request_vote(&mut self, cx: &mut Context<Self>, candidate: NodeId, log: LogPosition) {
        if log >= log_end(cx) && self.voted_for.is_none_or(|chosen| chosen == candidate) {
            self.save_vote(cx, self.term, Some(candidate));
            cx.send(candidate, Message::Vote { term: self.term });
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }

    fn save_vote(&mut self, cx: &mut Context<Self>, term: u64, voted_for: Option<NodeId>) {
        (self.term, self.voted_for) = (term, voted_for);
        let mut saved = cx.disk.get().clone();
        (saved.term, saved.voted_for) = (term, voted_for);
        cx.disk.set(saved);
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
        let initial = Progress { next: log_end(cx).length, ..Progress::default() };
        let followers = cx.peers().map(|peer| (peer, initial)).collect();
        self.role = Role::Leader(Leader { followers, ..Leader::default() });
        self.leader = Some(cx.id());
        cx.role("leader");
        let me = u64::from(cx.id().0) + 1;
        cx.agree("one leader per term: n{value} leads in term {subject}", self.term, me);
        cx.cancel_timer(Timer::Election);
        //| self.broadcast_entries(cx);
        self.propose(cx, None); // commit a no-op, so reads need not wait for a write //<
    }

    fn accept_leader(&mut self, cx: &mut Context<Self>, leader: NodeId) {
        self.become_follower(cx);
        self.leader = Some(leader);
        cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
    }

    /// Steps down. A deposed leader drops its pending requests, which will be forwarded again.
    fn become_follower(&mut self, cx: &mut Context<Self>) {
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
            cx.cancel_timer(Timer::Heartbeat);
            cx.set_timer(Timer::Election, ELECTION_TIMEOUT);
        }
    }
}

impl Leader {
    fn respond(&mut self, cx: &mut Context<Server>, id: RequestId, outcome: Outcome) {
        if let Some(node) = self.waiting.remove(&id) {
            cx.send(node, Message::ClientResponse { id, outcome });
        }
    }
}

impl Machine {
    //<
    fn apply_once(&mut self, id: RequestId, request: &Request) -> Outcome {
        match self.executed.get(&id.client) {
            Some((last, outcome)) if *last == id.sequence => outcome.clone(),
            // The client has moved on to a later request and no longer needs this outcome.
            Some((last, _)) if *last > id.sequence => Err(ErrorCode::TIMEOUT),
            _ => {
                let outcome = self.apply_command(request);
                self.executed.insert(id.client, (id.sequence, outcome.clone()));
                outcome
            }
        }
    }

    //>
    fn apply_command(&mut self, request: &Request) -> Outcome {
        match (request, self.store.get(&request.key()).copied()) {
            (&Request::Write { key, value }, _) => {
                self.store.insert(key, value);
                Ok(Response::WriteOk)
            }
            (_, None) => Err(ErrorCode::KEY_DOES_NOT_EXIST),
            (Request::Read { .. }, Some(value)) => Ok(Response::ReadOk { value }),
            (&Request::Cas { key, from, to }, Some(value)) if value == from => {
                self.store.insert(key, to);
                Ok(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => Err(ErrorCode::PRECONDITION_FAILED),
        }
    }

    /// Returns a cheap checksum that covers only the highest keys, which are the ones in use.
    fn checksum(&self) -> u64 {
        self.store.values().rev().take(4).fold(0, |sum, value| sum.wrapping_add(*value))
    }
}

impl Message {
    const fn term(&self) -> Option<u64> {
        match self {
            Self::ClientRequest { .. } | Self::ClientResponse { .. } => None,
            Self::RequestVote { term, .. }
            | Self::Vote { term }
            | Self::AppendEntries { term, .. }
            | Self::InstallSnapshot { term, .. } //<
            | Self::AppendOk { term, .. }
            | Self::AppendRejected { term, .. } => Some(*term),
        }
    }
}

impl Entry {
    /// Labels the entry in diagrams: `x?` is a read, `x=1` a write and `x→2` a compare-and-set.
    fn describe(&self) -> String {
        match self.command {
            None => "no-op".into(),
            Some((_, Request::Read { key })) => format!("{}?", key_name(key)),
            Some((_, Request::Write { key, value })) => format!("{}={value}", key_name(key)),
            Some((_, Request::Cas { key, to, .. })) => format!("{}→{to}", key_name(key)),
        }
    }
}

//<
/// Discards the entries that the snapshot covers, or the whole log if it conflicts with the
/// snapshot.
fn compact_log(cx: &mut Context<Server>) {
    let last = base(cx);
    let replaced = cx.disk.log().partition_point(|entry| entry.index < last.length);
    if cx.disk.log()[..replaced].last().is_some_and(|entry| entry.term != last.term) {
        cx.disk.truncate(0);
    } else {
        cx.disk.discard(replaced);
    }
}

//>
/// Returns the position at which the log starts. Earlier entries have been discarded.
//| const fn base(_cx: &Context<Server>) -> LogPosition {
//|     LogPosition { term: 0, length: 0 } // TODO 2
//| }
//<
const fn base(cx: &Context<Server>) -> LogPosition {
    cx.disk.get().snapshot.last
}
//>

/// Returns the position at the end of this node's log.
fn log_end(cx: &Context<Server>) -> LogPosition {
    position_at(cx, base(cx).length + cx.disk.log().len())
}

/// Returns the position after the first `length` entries.
fn position_at(cx: &Context<Server>, length: usize) -> LogPosition {
    if length == base(cx).length {
        return base(cx);
    }
    LogPosition { term: entries_from(cx, length - 1)[0].term, length }
}

/// Returns the entries from `index` onwards.
fn entries_from(cx: &Context<Server>, index: usize) -> &[Entry] {
    assert!(index >= base(cx).length, "the entry at index {index} was discarded");
    &cx.disk.log()[index - base(cx).length..]
}

/// Returns the highest value that a majority of nodes has reached.
fn quorum_value<T: Ord>(cx: &Context<Server>, own: T, others: impl Iterator<Item = T>) -> T {
    let mut all: Vec<T> = others.chain([own]).collect();
    all.sort_unstable_by(|a, b| b.cmp(a));
    all.swap_remove(cx.majority() - 1)
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Server>()
}
//|
//| /// Run these with `cargo test --bin raft-snapshots`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|     use splitbrain::settings::Asking;
//|
//|     use super::*;
//|
//|     // Add a test with `.swarm()`, which varies the faults from seed to seed.
//|     #[test]
//|     fn a_retried_request_takes_effect_once() {
//|         let test = Test::<Server>::new().nodes(3).clients(Asking::FindLeader);
//|         test.seeds(0..20).run().assert_valid();
//|     }
//| }
