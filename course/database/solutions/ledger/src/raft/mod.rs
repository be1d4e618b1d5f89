//! Raft, as described in "In Search of an Understandable Consensus Algorithm".
//!
//! The node handles a batch of events in memory, syncs once, and only then applies entries and
//! sends messages. This is group commit. It also gives us the main invariant: whatever a message
//! or a response promises is on disk before it leaves the server.
//!
//! The set of servers is fixed, and there is no pre-vote.

mod election;
mod follower;
mod leader;
mod message;

use std::collections::BTreeSet;
use std::io;

use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

use self::leader::Leader;
pub use self::message::Envelope;
use self::message::Message;
use crate::codec::Bytes;
use crate::config::ServerId;
use crate::peer::Peers;
use crate::resp::Response;
use crate::storage::{Index, Snapshot, Storage, Term};
use crate::store::{Change, Store};

/// We take a snapshot once it would replace this much of the log.
const COMPACTION_BYTES: usize = 2_000_000;

pub type Inbox = mpsc::Sender<Event>;

/// Sending fails if the client's task has ended, in which case nobody needs the response.
pub type Responder = oneshot::Sender<Response>;

pub enum Event {
    Request(Request, Responder),
    Message(Envelope),
}

pub enum Request {
    Read(Bytes),
    Write(Change),
}

pub struct Node {
    id: ServerId,
    role: Role,
    storage: Storage,
    store: Store,
    committed: Index,
    applied: Index,
    /// The size of the entries that we have applied since the last snapshot.
    applied_bytes: usize,
    /// When a leader sends its next heartbeat, or another server starts an election.
    deadline: Instant,
    peers: Peers,
    /// Messages that wait for the next sync.
    outbox: Vec<(ServerId, Envelope)>,
}

enum Role {
    Follower,
    Candidate { votes: BTreeSet<ServerId> },
    Leader(Leader),
}

impl Node {
    pub fn new(id: ServerId, peers: Peers, storage: Storage, snapshot: Snapshot) -> Self {
        Self {
            id,
            role: Role::Follower,
            storage,
            store: snapshot.store,
            committed: snapshot.last.index,
            applied: snapshot.last.index,
            applied_bytes: 0,
            deadline: Instant::now(),
            peers,
            outbox: Vec::new(),
        }
    }

    /// Handles events until the disk fails.
    pub async fn run(mut self, mut events: mpsc::Receiver<Event>) -> io::Result<()> {
        eprintln!("server {} started as follower in term {}", self.id, self.term());

        // A single server has nobody to wait for, so it leads before its first request.
        if self.majority() == 1 {
            self.start_election();
        } else {
            self.postpone_election();
        }

        let batch_limit = events.max_capacity();
        let mut batch = Vec::new();

        while !events.is_closed() {
            self.finish_batch()?;

            // Reaching the deadline merely leaves the batch empty.
            let _ = timeout_at(self.deadline, events.recv_many(&mut batch, batch_limit)).await;

            for event in batch.drain(..) {
                match event {
                    Event::Request(request, responder) => self.on_request(request, responder),
                    Event::Message(envelope) => self.on_message(envelope),
                }
            }

            if Instant::now() >= self.deadline {
                self.on_deadline();
            }
        }

        Ok(())
    }

    fn on_request(&mut self, request: Request, responder: Responder) {
        let Role::Leader(leader) = &mut self.role else {
            let _ = responder.send(Response::TryAgain("this server is not the leader"));
            return;
        };

        match request {
            Request::Read(key) => leader.on_read(key, responder),
            Request::Write(change) => {
                leader.on_write(change, responder, &mut self.storage.log, self.committed);
            }
        }
    }

    fn on_message(&mut self, Envelope { from, term, message }: Envelope) {
        // The sender learns of our term from the next heartbeat or election. A reply would be
        // dangerous, because it would pair our term with a round from an earlier one.
        if term < self.term() {
            return;
        }

        if term > self.term() {
            self.enter_term(term);
        }

        match message {
            Message::RequestVote { last } => self.on_request_vote(from, last),
            Message::Vote => self.on_vote(from),
            Message::Append { round, previous, entries, committed } => {
                let reply = self.on_append(round, previous, entries, committed);
                self.send(from, reply);
            }
            Message::InstallSnapshot { round, snapshot } => {
                let reply = self.on_install_snapshot(round, snapshot);
                self.send(from, reply);
            }
            Message::Accepted { round, matched } => {
                if let Role::Leader(leader) = &mut self.role {
                    leader.on_accepted(from, round, matched);
                }
            }
            Message::Rejected { round, retry_after } => {
                if let Role::Leader(leader) = &mut self.role {
                    leader.on_rejected(from, round, retry_after);
                }
            }
        }
    }

    fn finish_batch(&mut self) -> io::Result<()> {
        self.storage.sync()?;

        if let Role::Leader(leader) = &self.role {
            let replicated = leader.commit_index(&self.storage.log);
            self.committed = self.committed.max(replicated.unwrap_or(0));
        }

        self.apply_committed();

        if let Role::Leader(leader) = &mut self.role {
            let log = &self.storage.log;
            leader.answer_reads(log.position(self.applied), &self.store);

            for (to, message) in leader.start_round(log, self.applied, &self.store) {
                self.send(to, message);
            }
        }

        for (to, envelope) in self.outbox.drain(..) {
            self.peers.send(to, envelope);
        }

        if self.applied_bytes >= COMPACTION_BYTES {
            self.take_snapshot();
        }

        Ok(())
    }

    fn apply_committed(&mut self) {
        let count = (self.committed - self.applied) as usize;

        for entry in &self.storage.log.entries_after(self.applied)[..count] {
            let response = self.store.apply(&entry.change);
            self.applied += 1;
            self.applied_bytes += entry.size_bytes();

            if let Role::Leader(leader) = &mut self.role {
                leader.answer_write(self.applied, response);
            }
        }
    }

    fn take_snapshot(&mut self) {
        eprintln!("server {} took a snapshot at index {}", self.id, self.applied);

        let last = self.storage.log.position(self.applied);
        self.storage.compact(Snapshot { last, store: self.store.clone() });
        self.applied_bytes = 0;
    }

    fn send(&mut self, to: ServerId, message: Message) {
        self.outbox.push((to, Envelope { from: self.id, term: self.term(), message }));
    }

    fn term(&self) -> Term {
        self.storage.ballot.term
    }

    fn majority(&self) -> usize {
        let servers = self.peers.ids().len() + 1;
        servers / 2 + 1
    }
}
