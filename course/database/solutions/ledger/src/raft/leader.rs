//! The leader's half of replication, and the clients that wait for it.
//!
//! Each follower has at most one payload in flight, which is either entries or a snapshot. Until
//! it replies, it only gets empty heartbeats, so a follower that is down costs no memory. A reply
//! to a later heartbeat shows that the payload was lost, so resending needs no timer.
//!
//! A write waits until its entry is applied. A read waits until a majority has answered a round
//! that began after the read arrived, which proves that we had not been replaced (ReadIndex).

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use tokio::time::Instant;

use super::Responder;
use super::message::{Message, Round};
use crate::codec::Bytes;
use crate::config::ServerId;
use crate::resp::Response;
use crate::storage::{Entry, Index, Log, Position, Snapshot, Term};
use crate::store::{Change, Store};

/// Snapshots can't shorten the uncommitted part of the log, so it needs its own limit.
const MAX_UNCOMMITTED_BYTES: usize = 2_000_000;
const MAX_APPEND_BYTES: usize = 500_000;

/// A leader steps down if it hasn't heard from a majority for this long.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Leader {
    term: Term,
    majority: usize,
    followers: BTreeMap<ServerId, Progress>,
    round: Round,
    is_heartbeat_due: bool,
    writes: BTreeMap<Index, Responder>,
    /// Ordered by round.
    reads: Vec<Read>,
}

/// What we know about one follower.
struct Progress {
    /// Its log is known to equal ours up to here.
    matched: Index,
    /// Our guess at the same index, after which the next payload starts.
    send_after: Index,
    /// The round in which we sent the latest payload.
    payload_round: Round,
    answered_round: Round,
    answered_at: Instant,
}

struct Read {
    round: Round,
    key: Bytes,
    responder: Responder,
}

impl Leader {
    pub fn new(term: Term, peers: Vec<ServerId>, majority: usize, log: &mut Log) -> Self {
        let last = log.last().index;
        let followers = peers.into_iter().map(|id| (id, Progress::new(last))).collect();

        // Entries from earlier terms only commit together with one from ours.
        log.push(Entry { term, change: Change::Noop });

        Self {
            term,
            majority,
            followers,
            round: 0,
            is_heartbeat_due: false,
            writes: BTreeMap::new(),
            reads: Vec::new(),
        }
    }

    pub fn on_read(&mut self, key: Bytes, responder: Responder) {
        self.reads.push(Read { round: self.round + 1, key, responder });
        self.request_heartbeat();
    }

    pub fn on_write(
        &mut self,
        change: Change,
        responder: Responder,
        log: &mut Log,
        committed: Index,
    ) {
        let backlog_bytes: usize = log.entries_after(committed).iter().map(Entry::size_bytes).sum();

        if backlog_bytes >= MAX_UNCOMMITTED_BYTES {
            let _ = responder.send(Response::TryAgain("too many writes are waiting"));
            return;
        }

        log.push(Entry { term: self.term, change });
        self.writes.insert(log.last().index, responder);
    }

    pub fn on_accepted(&mut self, from: ServerId, round: Round, matched: Index) {
        let Some(follower) = self.followers.get_mut(&from) else { return };

        follower.note_answer(round);
        follower.matched = follower.matched.max(matched);
        follower.send_after = follower.send_after.max(matched);
    }

    pub fn on_rejected(&mut self, from: ServerId, round: Round, retry_after: Index) {
        let Some(follower) = self.followers.get_mut(&from) else { return };

        follower.note_answer(round);
        follower.send_after = retry_after.max(follower.matched);
    }

    pub fn request_heartbeat(&mut self) {
        self.is_heartbeat_due = true;
    }

    /// Returns the messages of the next round. `store` must be the state at `committed`.
    pub fn start_round(
        &mut self,
        log: &Log,
        committed: Index,
        store: &Store,
    ) -> Vec<(ServerId, Message)> {
        self.round += 1;

        let round = self.round;
        let is_heartbeat_due = mem::take(&mut self.is_heartbeat_due);
        let mut messages = Vec::new();

        for (&id, follower) in &mut self.followers {
            let is_ready = follower.answered_round >= follower.payload_round;
            let is_behind = follower.send_after < log.last().index;
            let needs_snapshot = follower.send_after < log.base().index;
            let previous = log.position(follower.send_after.max(log.base().index));

            let message = if is_ready && needs_snapshot {
                follower.payload_round = round;
                let snapshot = Snapshot { last: log.position(committed), store: store.clone() };
                Message::InstallSnapshot { round, snapshot }
            } else if is_ready && is_behind {
                follower.payload_round = round;
                let entries = first_batch(log.entries_after(previous.index));
                Message::Append { round, previous, entries, committed }
            } else if is_heartbeat_due {
                Message::Append { round, previous, entries: Vec::new(), committed }
            } else {
                continue;
            };

            messages.push((id, message));
        }

        messages
    }

    /// Returns the last index that a majority has on disk, so `log` must be synced. An entry from
    /// an earlier term doesn't count, because it could still be overwritten (Raft's figure 8).
    pub fn commit_index(&self, log: &Log) -> Option<Index> {
        let index = self.reached_by_majority(log.last().index, |follower| follower.matched);
        log.contains(Position { term: self.term, index }).then_some(index)
    }

    pub fn answer_write(&mut self, index: Index, response: Response) {
        if let Some(responder) = self.writes.remove(&index) {
            let _ = responder.send(response);
        }
    }

    /// `store` must include every committed entry, of which `applied` is the last.
    pub fn answer_reads(&mut self, applied: Position, store: &Store) {
        // Until our first entry commits, we may lack writes that an earlier leader acknowledged.
        if applied.term != self.term {
            return;
        }

        let confirmed = self.reached_by_majority(Round::MAX, |follower| follower.answered_round);
        let count = self.reads.partition_point(|read| read.round <= confirmed);

        for read in self.reads.drain(..count) {
            let _ = read.responder.send(store.get(&read.key));
        }
    }

    pub fn hears_majority(&self) -> bool {
        let heard_at = self.reached_by_majority(Instant::now(), |follower| follower.answered_at);
        self.followers.is_empty() || heard_at.elapsed() < QUORUM_TIMEOUT
    }

    /// Releases the waiting clients. Their writes are in a log, so the next leader may commit them.
    pub fn resign(self) {
        for responder in self.writes.into_values() {
            let _ = responder.send(Response::Unknown("this server is no longer the leader"));
        }

        for read in self.reads {
            let _ = read.responder.send(Response::TryAgain("this server is no longer the leader"));
        }
    }

    /// Returns the highest value that a majority has reached, given ours and each follower's.
    fn reached_by_majority<T: Ord + Copy>(&self, ours: T, theirs: fn(&Progress) -> T) -> T {
        let mut values: Vec<T> = self.followers.values().map(theirs).chain([ours]).collect();
        values.sort();

        values[values.len() - self.majority]
    }
}

impl Progress {
    fn new(send_after: Index) -> Self {
        let answered_at = Instant::now();
        Self { matched: 0, send_after, payload_round: 0, answered_round: 0, answered_at }
    }

    fn note_answer(&mut self, round: Round) {
        self.answered_round = self.answered_round.max(round);
        self.answered_at = Instant::now();
    }
}

/// Returns the entries for one message. The last one may cross the limit, so one always fits.
fn first_batch(entries: &[Entry]) -> Vec<Entry> {
    let mut batch = Vec::new();
    let mut batch_bytes = 0;

    for entry in entries {
        batch.push(entry.clone());
        batch_bytes += entry.size_bytes();

        if batch_bytes >= MAX_APPEND_BYTES {
            break;
        }
    }

    batch
}
