//<
//! Replication: a log that a majority has, and a store that is built from it (Ongaro and Ousterhout
//! 2014, §5.3 and §5.4).
//>
//| //! Replication: a log that a majority has, and a store that is built from it.
//!
//<
//! The leader appends commands to its log and sends them to all other nodes. An entry that a
//! majority has on disk is committed. Every node executes the committed commands in the order of
//! the log.
//>
//| //! Read README.md in this folder first. There are five TODOs, and the last one is for the medal
//| //! *efficient*.
//| //!
//| //! The election is our solution of the last exercise. You may replace it with yours, if yours also
//| //! writes each new term to disk: a node that returned to an older term would obey a deposed leader.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::key_name;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Wal, ms};

//<
/// How often a leader sends a heartbeat, with all entries that are not confirmed.
//>
//| /// How often a leader sends a heartbeat.
const HEARTBEAT: Duration = ms(100);
/// How long a node waits for a heartbeat before it starts an election.
const PATIENCE: RangeInclusive<Duration> = ms(300)..=ms(600);

//<
/// The log is on the disk, and nowhere else.
//>
//| /// The log is on the disk, and nowhere else: `cx.disk.log()`.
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
//<
struct Leader {
    /// The waiting clients, each by the place of its command in the log.
    waiting: BTreeMap<usize, RequestId>,
    followers: BTreeMap<NodeId, Follower>,
}

/// What a leader knows about another node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Follower {
    /// The number of its entries that are certainly the same as those of the leader.
    has: usize,
    /// The place of the next entry to send. At first this is a guess.
    next: usize,
}
//>
//| struct Leader {
//|     /// The waiting clients, each by the place of its command in the log.
//|     waiting: BTreeMap<usize, RequestId>,
//| }

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Entry {
    /// The term of the leader that created the entry.
    term: u64,
    command: Request,
}

//<
/// The end of a log: the term of its last entry, and its length. Of two logs, the one with the
/// larger term is ahead. The lengths decide only if the terms are equal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Mark {
    term: u64,
    length: usize,
}

//>
/// The messages between nodes. Each has the term in which it was sent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    //<
    /// Vote for me! This is the end of my log.
    Elect { term: u64, log: Mark },
    //>
    //| /// Vote for me!
    //| Elect { term: u64 },
    /// You have my vote.
    Vote { term: u64 },
    //<
    /// I lead. These entries follow the entry at the end of `after`, and the first `committed`
    /// entries of the log are committed.
    Append { term: u64, after: Mark, entries: Vec<Entry>, committed: usize },
    /// The first `length` entries of my log are the same as yours.
    Have { term: u64, length: usize },
    /// I do not have the entry before the new ones. Try again from the place `length`.
    Lack { term: u64, length: usize },
    //>
    //| /// I lead, and this is my log. TODO 5: must it be the whole log every time?
    //| Log { term: u64, log: Vec<Entry> },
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
        leader.waiting.insert(cx.disk.log().len(), id);
        cx.disk.append(Entry { term: self.term, command });
        //| cx.sync();
        cx.sync(); // the leader counts its own copy, too //<
        self.send_all(cx);
        //| // TODO 1: the entry is in one log. When is it certain that every later leader has it?
        //| self.commit(cx, cx.disk.log().len());
        self.count(cx); //<
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        //<
        let (Message::Elect { term, .. }
        | Message::Vote { term }
        | Message::Append { term, .. }
        | Message::Have { term, .. }
        | Message::Lack { term, .. }) = message;
        //>
        //| let (Message::Elect { term } | Message::Vote { term } | Message::Log { term, .. }) =
        //|     message;
        if term < self.term {
            //| return;
            return; // the sender will learn of the newer term, too //<
        }
        if term > self.term {
            (self.term, self.vote) = (term, None);
            cx.disk.set((term, None)); // synced later, before the next vote or answer
            self.follow(cx);
        }
        match message {
            //| Message::Elect { .. } => self.on_elect(cx, from),
            Message::Elect { log, .. } => self.on_elect(cx, from, log), //<
            Message::Vote { .. } => self.on_vote(cx, from),
            //<
            Message::Append { after, entries, committed, .. } => {
                self.follow(cx);
                cx.set_timer(Timer::Silence, PATIENCE);
                self.on_append(cx, from, after, entries, committed);
            }
            Message::Have { length, .. } => self.on_have(cx, from, length),
            Message::Lack { length, .. } => self.on_lack(cx, from, length),
            //>
            //| Message::Log { log, .. } => {
            //|     self.follow(cx);
            //|     cx.set_timer(Timer::Silence, PATIENCE);
            //|     self.on_log(cx, log);
            //| }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Silence => self.campaign(cx),
            Timer::Heartbeat => self.send_all(cx),
        }
    }

    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("term", self.term);
        let entries = disk.log().iter().map(|entry| (entry.term, words(&entry.command)));
        shapes.log("log", 1, entries, self.committed as u64);
    }
}

/// The leader's log, and its copies on the followers.
impl Replication {
    //<
    /// Sends each follower the entries that it may lack. Without entries, the message is a
    /// heartbeat.
    //>
    fn send_all(&self, cx: &mut Context<Self>) {
        //<
        for peer in cx.peers() {
            self.send_log(cx, peer);
        }
        //>
        //| let log = cx.disk.log().to_vec();
        //| cx.broadcast(Message::Log { term: self.term, log });
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }

    //<
    fn send_log(&self, cx: &mut Context<Self>, to: NodeId) {
        let Role::Leader(leader) = &self.role else { return };
        let next = leader.followers[&to].next;
        let (after, entries) = (mark(cx, next), cx.disk.log()[next..].to_vec());
        let (term, committed) = (self.term, self.committed);
        cx.send(to, Message::Append { term, after, entries, committed });
    }

    fn on_append(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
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
            // A late message may contain fewer entries than this log. Remove only entries that
            // differ.
            if cx.disk.log().get(place).is_none_or(|held| held.term != entry.term) {
                cx.disk.truncate(place);
                cx.disk.append(entry);
            }
        }
        cx.sync(); // before the node confirms the entries
        self.commit(cx, committed.min(length));
        cx.send(from, Message::Have { term: self.term, length });
    }

    fn on_have(&mut self, cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(follower) = leader.followers.get_mut(&from) {
            follower.has = follower.has.max(length);
            follower.next = follower.has;
        }
        self.count(cx);
    }

    fn on_lack(&mut self, cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Role::Leader(leader) = &mut self.role else { return };
        // The same refusal may arrive twice. Only the first one counts: otherwise the leader would
        // send its log twice, and get two answers, and so on.
        if let Some(follower) = leader.followers.get_mut(&from)
            && (follower.has..follower.next).contains(&length)
        {
            follower.next = length;
            self.send_log(cx, from);
        }
    }

    /// Commits the entries that a majority has.
    fn count(&mut self, cx: &mut Context<Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let mut lengths: Vec<usize> = leader.followers.values().map(|it| it.has).collect();
        lengths.push(cx.disk.log().len());
        lengths.sort_unstable_by(|one, other| other.cmp(one));
        let length = lengths[cx.majority() - 1];
        // Another leader can still replace entries of older terms, even if a majority has them.
        // They are safe when an entry of the current term follows them.
        if mark(cx, length).term == self.term {
            self.commit(cx, length);
        }
    }
    //>
    //| /// TODO 2: the leader must learn which entries each follower has. And a message may be late:
    //| /// it may contain fewer entries than this log.
    //| fn on_log(&self, cx: &mut Context<Self>, log: Vec<Entry>) {
    //|     cx.disk.truncate(0);
    //|     log.into_iter().for_each(|entry| cx.disk.append(entry));
    //|     // TODO 3: when may a follower execute the commands in its log?
    //| }

    /// Executes the entries up to `length` that are not executed yet, and answers their clients.
    fn commit(&mut self, cx: &mut Context<Self>, length: usize) {
        while self.committed < length {
            let Entry { term, command } = cx.disk.log()[self.committed].clone();
            // The place and the term identify the command. All nodes must execute the same one.
            let index = self.committed as u64 + 1; // as in the paper, the first entry is entry 1
            cx.agree("one command in each place: entry {subject} has term {value}", index, term);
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
        //| cx.broadcast(Message::Elect { term: self.term });
        cx.broadcast(Message::Elect { term: self.term, log: end(cx) }); //<
        cx.set_timer(Timer::Silence, PATIENCE);
        self.on_vote(cx, cx.id());
    }

    //<
    fn on_elect(&mut self, cx: &mut Context<Self>, candidate: NodeId, log: Mark) {
        // A leader must have all committed entries, and this node may have one of them. So it votes
        // only for a log that is not behind its own.
        let worthy = log >= end(cx);
        if worthy && self.vote.is_none_or(|chosen| chosen == candidate) {
            self.vote_for(cx, candidate);
            cx.send(candidate, Message::Vote { term: self.term });
            cx.set_timer(Timer::Silence, PATIENCE);
        }
    }
    //>
    //| /// TODO 4: may every node become the leader?
    //| fn on_elect(&mut self, cx: &mut Context<Self>, candidate: NodeId) {
    //|     if self.vote.is_none_or(|chosen| chosen == candidate) {
    //|         self.vote_for(cx, candidate);
    //|         cx.send(candidate, Message::Vote { term: self.term });
    //|         cx.set_timer(Timer::Silence, PATIENCE);
    //|     }
    //| }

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
        //<
        let next = cx.disk.log().len();
        let followers = cx.peers().map(|peer| (peer, Follower { has: 0, next })).collect();
        self.role = Role::Leader(Leader { followers, waiting: BTreeMap::new() });
        //>
        //| self.role = Role::Leader(Leader::default());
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

//<
/// The end of this node's log.
fn end(cx: &Context<Replication>) -> Mark {
    mark(cx, cx.disk.log().len())
}

/// The end of the log if it had only its first `length` entries.
fn mark(cx: &Context<Replication>, length: usize) -> Mark {
    let last = length.checked_sub(1).and_then(|last| cx.disk.log().get(last));
    Mark { term: last.map_or(0, |entry| entry.term), length }
}

//>
/// A command in pictures: `x?` reads, `x=1` writes, and `x→2` is a compare-and-set.
fn words(command: &Request) -> String {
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
