//! Replication without reads in the log: the leader asks a majority whether it still leads.
//!
//! sentence: "When the read is committed, you know that the node was still the leader."
//! reading: this is all that a read needs: a leader that a majority has confirmed since the request
//!     may answer from its store
//! misses: correct by LIN-LOST-WRITE LIN-STALE-READ LIN-INVERSION LIN-NO-ORDER

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Wal, ms};

/// How often a leader says that it is there, and sends again what is not confirmed.
const HEARTBEAT: Duration = ms(100);
/// How long a node waits for a heartbeat before it starts an election.
const PATIENCE: RangeInclusive<Duration> = ms(300)..=ms(600);

/// The log is on the disk, and nowhere else.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Replication {
    /// The newest term that this node knows, and the node that it voted for in this term.
    term: u64,
    vote: Option<NodeId>,
    role: Role,
    /// How many entries are committed, as far as this node knows. It has executed all of them.
    committed: usize,
    store: BTreeMap<u64, u64>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    /// Has asked for votes, and these nodes have voted for it.
    Candidate(BTreeSet<NodeId>),
    Leader(Leader),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Leader {
    /// The waiting clients, each by the place of its command in the log.
    waiting: BTreeMap<usize, RequestId>,
    followers: BTreeMap<NodeId, Follower>,
    /// The reads that wait, each with its key and with the nodes that have confirmed this leader.
    reads: Vec<Read>,
    /// The number of the last round of messages.
    round: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Read {
    client: RequestId,
    key: u64,
    /// Answers to this round and later ones confirm the leader.
    round: u64,
    confirmed: BTreeSet<NodeId>,
}

/// What a leader knows of another node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Follower {
    /// So many entries it has, and they are the leader's.
    has: usize,
    /// From here on it is sent entries. At first it is a guess.
    next: usize,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Entry {
    /// The term of the leader that created the entry.
    term: u64,
    command: Request,
}

/// How far a log goes, and the term of its last entry. The one with the larger term is further,
/// however long the other is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Mark {
    term: u64,
    length: usize,
}

/// The messages between nodes. Each has the term in which it was sent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Vote for me! My log goes so far.
    Elect { term: u64, log: Mark },
    /// You have my vote.
    Vote { term: u64 },
    /// I lead. These entries come after that mark, and so many in all are committed.
    Append { term: u64, round: u64, after: Mark, entries: Vec<Entry>, committed: usize },
    /// My first so many entries are yours.
    Have { term: u64, round: u64, length: usize },
    /// What should come before is not here. Try it from this place.
    Lack { term: u64, length: usize },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    /// The node has heard from no leader for too long.
    Silence,
    /// The next heartbeat is due.
    Heartbeat,
}

impl Node for Replication {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The term and the vote in this term, and the log.
    type Disk = Wal<(u64, Option<NodeId>), Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let (term, vote) = *cx.disk.get();
        cx.set_timer(Timer::Silence, PATIENCE);
        Self { term, vote, role: Role::Follower, committed: 0, store: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, command: Request) {
        let Role::Leader(leader) = &mut self.role else {
            let why = "ask the leader";
            return cx.reply_error(id, ErrorCode::TEMPORARILY_UNAVAILABLE, why);
        };
        if let Request::Read { key } = command {
            let (round, confirmed) = (leader.round + 1, BTreeSet::from([cx.id()]));
            leader.reads.push(Read { client: id, key, round, confirmed });
            return self.send_all(cx);
        }
        leader.waiting.insert(cx.disk.log().len(), id);
        cx.disk.append(Entry { term: self.term, command });
        cx.sync(); // the leader's copy counts, too
        self.send_all(cx);
        self.count(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let (Message::Elect { term, .. }
        | Message::Vote { term }
        | Message::Append { term, .. }
        | Message::Have { term, .. }
        | Message::Lack { term, .. }) = message;
        if term < self.term {
            return; // who says this will hear of the newer term, too
        }
        if term > self.term {
            (self.term, self.vote) = (term, None);
            cx.disk.set((term, None)); // synced later, before the next vote or answer
            self.follow(cx);
        }
        match message {
            Message::Elect { log, .. } => self.on_elect(cx, from, log),
            Message::Vote { .. } => self.on_vote(cx, from),
            Message::Append { round, after, entries, committed, .. } => {
                self.follow(cx);
                cx.set_timer(Timer::Silence, PATIENCE);
                self.on_append(cx, from, round, after, entries, committed);
            }
            Message::Have { round, length, .. } => self.on_have(cx, from, round, length),
            Message::Lack { length, .. } => self.on_lack(cx, from, length),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Silence => self.campaign(cx),
            Timer::Heartbeat => self.send_all(cx),
        }
    }
}

/// The leader's log, and its copies on the followers.
impl Replication {
    /// Sends each follower what it may lack. If it lacks nothing, that is a heartbeat.
    fn send_all(&mut self, cx: &mut Context<Self>) {
        if let Role::Leader(leader) = &mut self.role {
            leader.round += 1;
        }
        for peer in cx.peers() {
            self.send_log(cx, peer);
        }
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }

    fn send_log(&self, cx: &mut Context<Self>, to: NodeId) {
        let Role::Leader(leader) = &self.role else { return };
        let next = leader.followers[&to].next;
        let (after, entries) = (mark(cx, next), cx.disk.log()[next..].to_vec());
        let (term, round, committed) = (self.term, leader.round, self.committed);
        cx.send(to, Message::Append { term, round, after, entries, committed });
    }

    fn on_append(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        round: u64,
        after: Mark,
        entries: Vec<Entry>,
        committed: usize,
    ) {
        let held = cx.disk.log().len();
        if after.length > held || after != mark(cx, after.length) {
            let length = held.min(after.length - 1);
            return cx.send(from, Message::Lack { term: self.term, length });
        }
        let length = after.length + entries.len();
        for (place, entry) in (after.length..).zip(entries) {
            // A late message may bring less than there is. Only what differs has to go.
            if cx.disk.log().get(place).is_none_or(|held| held.term != entry.term) {
                cx.disk.truncate(place);
                cx.disk.append(entry);
            }
        }
        cx.sync(); // before it may be said
        self.commit(cx, committed.min(length));
        cx.send(from, Message::Have { term: self.term, round, length });
    }

    fn on_have(&mut self, cx: &mut Context<Self>, from: NodeId, round: u64, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(follower) = leader.followers.get_mut(&from) {
            follower.has = follower.has.max(length);
            follower.next = follower.has;
        }
        for read in leader.reads.iter_mut().filter(|read| read.round <= round) {
            read.confirmed.insert(from);
        }
        self.count(cx);
        self.answer_reads(cx);
    }

    /// Answers the reads for which a majority has confirmed that this node leads.
    fn answer_reads(&mut self, cx: &mut Context<Self>) {
        let Role::Leader(leader) = &mut self.role else { return };
        for read in std::mem::take(&mut leader.reads) {
            if read.confirmed.len() < cx.majority() {
                leader.reads.push(read);
            } else if let Some(value) = self.store.get(&read.key) {
                cx.reply(read.client, Response::ReadOk { value: *value });
            } else {
                cx.reply_error(read.client, ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
            }
        }
    }

    fn on_lack(&mut self, cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        // The same refusal may come twice: it is heard once, or messages would breed.
        if let Some(follower) = leader.followers.get_mut(&from)
            && (follower.has..follower.next).contains(&length)
        {
            follower.next = length;
            self.send_log(cx, from);
        }
    }

    /// Commits what a majority has.
    fn count(&mut self, cx: &mut Context<Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let mut lengths: Vec<usize> = leader.followers.values().map(|it| it.has).collect();
        lengths.push(cx.disk.log().len());
        lengths.sort_unstable_by(|one, other| other.cmp(one));
        let length = lengths[cx.majority() - 1];
        // An older leader's entries can be replaced although a majority has them, until one of this
        // term is behind them.
        if mark(cx, length).term == self.term {
            self.commit(cx, length);
        }
    }

    /// Executes the entries up to `length` that are not executed yet, and answers their clients.
    fn commit(&mut self, cx: &mut Context<Self>, length: usize) {
        while self.committed < length {
            let Entry { term, command } = cx.disk.log()[self.committed].clone();
            // The place and the term identify the command. All nodes must execute the same one.
            let rule = "one command in each place: place {subject} is from term {value}";
            cx.agree(rule, self.committed as u64, term);
            let answer = self.carry_out(&command);
            if let Role::Leader(leader) = &mut self.role
                && let Some(client) = leader.waiting.remove(&self.committed)
            {
                match answer {
                    Ok(response) => cx.reply(client, response),
                    Err(code) => cx.reply_error(client, code, code.to_string()),
                }
            }
            self.committed += 1;
        }
    }

    fn carry_out(&mut self, command: &Request) -> Result<Response, ErrorCode> {
        let held = self.store.get(&command.key()).copied();
        match (command, held) {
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

/// The election.
impl Replication {
    fn campaign(&mut self, cx: &mut Context<Self>) {
        self.term += 1;
        self.role = Role::Candidate(BTreeSet::new());
        cx.role("candidate");
        self.vote_for(cx, cx.id());
        cx.broadcast(Message::Elect { term: self.term, log: end(cx) });
        cx.set_timer(Timer::Silence, PATIENCE);
        self.on_vote(cx, cx.id());
    }

    fn on_elect(&mut self, cx: &mut Context<Self>, candidate: NodeId, log: Mark) {
        // Who has not all that is committed must not lead. This node may have it.
        let worthy = log >= end(cx);
        if worthy && self.vote.is_none_or(|chosen| chosen == candidate) {
            self.vote_for(cx, candidate);
            cx.send(candidate, Message::Vote { term: self.term });
            cx.set_timer(Timer::Silence, PATIENCE);
        }
    }

    fn vote_for(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
        self.vote = Some(candidate);
        cx.disk.set((self.term, self.vote));
        cx.sync();
    }

    fn on_vote(&mut self, cx: &mut Context<Self>, voter: NodeId) {
        if let Role::Candidate(voters) = &mut self.role {
            voters.insert(voter);
            if voters.len() >= cx.majority() {
                self.lead(cx);
            }
        }
    }

    fn lead(&mut self, cx: &mut Context<Self>) {
        let next = cx.disk.log().len();
        let followers = cx.peers().map(|peer| (peer, Follower { has: 0, next })).collect();
        self.role = Role::Leader(Leader { followers, ..Leader::default() });
        cx.role("leader");
        let me = u64::from(cx.id().0) + 1;
        cx.agree("one leader per term: n{value} leads in term {subject}", self.term, me);
        cx.cancel_timer(Timer::Silence);
        self.send_all(cx);
    }

    /// A deposed leader does not answer its waiting clients: others decide about its commands.
    fn follow(&mut self, cx: &mut Context<Self>) {
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.role("follower");
            cx.cancel_timer(Timer::Heartbeat);
            cx.set_timer(Timer::Silence, PATIENCE);
        }
    }
}

/// The mark of this node's log.
fn end(cx: &Context<Replication>) -> Mark {
    mark(cx, cx.disk.log().len())
}

/// The mark of the first `length` entries of it.
fn mark(cx: &Context<Replication>, length: usize) -> Mark {
    let last = length.checked_sub(1).and_then(|last| cx.disk.log().get(last));
    Mark { term: last.map_or(0, |entry| entry.term), length }
}

fn main() -> std::process::ExitCode {
    splitbrain::encoded::exercise::<Replication>()
}
