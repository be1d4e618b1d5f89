//! Drives the `raft` crate, and returns each command's result to its client.
//!
//! The crate does no I/O. We feed it ticks, messages and commands, and it hands back a `Ready`,
//! which says what to save, what to apply and what to send.
//!
//! Any server may propose a command, and a follower's Raft forwards it to the leader. No response
//! is forwarded back. Every server applies every entry anyway, so the one that proposed it
//! recognizes its ID, and responds with its own result. Reads take the same path, which is why a
//! deposed leader can't return a stale value. No command is proposed twice, so none counts twice.

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use anyhow::Result;
use raft::eraftpb::{Message, MessageType};
use raft::{Config, INVALID_ID, RawNode, SnapshotStatus, SoftState, StateRole};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{MissedTickBehavior, interval};

use crate::client::MAX_PENDING_BYTES;
use crate::resp::Response;
use crate::storage::Storage;
use crate::transport::Transport;

/// How many events may wait in the inbox. They all share one sync.
pub const MAX_BATCH: usize = 32;

const TICK: Duration = Duration::from_millis(50);
const HEARTBEAT_TICKS: usize = 2;
/// Raft picks each election timeout at random, between this and twice as much.
const ELECTION_TICKS: usize = 8;

/// Together, these bound the memory that the leader spends on a slow follower.
const MAX_APPEND_BYTES: u64 = 64 * 1024;
const MAX_INFLIGHT_APPENDS: usize = 16;

/// The clients of three servers only get this far if their commands keep timing out.
const MAX_UNCOMMITTED_BYTES: u64 = 3 * MAX_PENDING_BYTES as u64;

pub type Inbox = mpsc::Sender<Event>;
type Responder = oneshot::Sender<Response>;
type CommandId = Vec<u8>;

pub enum Event {
    Command { request: Vec<u8>, responder: Responder },
    Message(Box<Message>),
}

pub struct Node {
    raw: RawNode<Storage>,
    transport: Transport,
    /// The clients that wait for a command that this server has proposed.
    pending: BTreeMap<CommandId, Responder>,
    proposals: u64,
    /// Our role and our leader, as of the last change.
    role: SoftState,
}

impl Node {
    pub fn new(id: u64, storage: Storage, transport: Transport) -> Result<Self> {
        let config = Config {
            id,
            applied: storage.applied(),
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            pre_vote: true,
            check_quorum: true,
            max_size_per_msg: MAX_APPEND_BYTES,
            max_inflight_msgs: MAX_INFLIGHT_APPENDS,
            max_uncommitted_size: MAX_UNCOMMITTED_BYTES,
            ..Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut raw = RawNode::new(&config, storage, &logger)?;

        // A lone server need not wait for an election timeout, and so never responds TRYAGAIN.
        if raw.raft.prs().is_singleton() {
            raw.campaign()?;
        }

        let role = SoftState::default();
        Ok(Self { raw, transport, pending: BTreeMap::new(), proposals: 0, role })
    }

    /// Runs until the disk fails. We can't know what it holds then, so the process must end.
    pub async fn run(mut self, mut events: mpsc::Receiver<Event>) -> Result<()> {
        // After a freeze, a burst of ticks would start an election before we hear from anyone.
        let mut ticks = interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        let mut batch = Vec::new();

        loop {
            self.observe_role();
            while self.raw.has_ready() {
                self.handle_ready()?;
            }

            tokio::select! {
                _ = ticks.tick() => self.on_tick(),
                _ = events.recv_many(&mut batch, MAX_BATCH) => {
                    batch.drain(..).for_each(|event| self.on_event(event));
                }
            }
        }
    }

    fn on_tick(&mut self) {
        self.raw.tick();

        // Forget the commands that have timed out.
        self.pending.retain(|_, responder| !responder.is_closed());
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Command { request, responder } => self.propose(request, responder),
            Event::Message(message) => {
                // A message that Raft refuses is no worse than one that the network loses.
                let _ = self.raw.step(*message);
                self.observe_role();
            }
        }
    }

    fn propose(&mut self, request: Vec<u8>, responder: Responder) {
        // An entry can outlive the process that proposed it, so its ID counts the restarts too.
        self.proposals += 1;
        let id_parts = [self.raw.raft.id, self.raw.store().incarnation(), self.proposals];
        let id: CommandId = id_parts.map(u64::to_be_bytes).concat();

        if self.raw.propose(id.clone(), request).is_ok() {
            self.pending.insert(id, responder);
        } else {
            // The command has neither entered our log nor left this server.
            let _ = responder.send(Response::TryAgain("no leader can take the command"));
        }
    }

    /// Logs a change of our role or our leader, and gives up on the commands that it affects.
    fn observe_role(&mut self) {
        let raft = &self.raw.raft;
        if self.role == raft.soft_state() {
            return;
        }
        self.role = raft.soft_state();

        let role = match raft.state {
            StateRole::Leader => "leader".to_owned(),
            StateRole::Candidate => "candidate".to_owned(),
            StateRole::PreCandidate => "pre-candidate".to_owned(),
            StateRole::Follower if raft.leader_id == INVALID_ID => "follower".to_owned(),
            StateRole::Follower => format!("follower of server {}", raft.leader_id),
        };
        eprintln!("server {} became {role} in term {}", raft.id, raft.term);

        // The old leader may have lost these, so don't make their clients wait for the timeout.
        for responder in mem::take(&mut self.pending).into_values() {
            let _ = responder.send(Response::Unknown("the leader changed"));
        }
    }

    fn handle_ready(&mut self) -> Result<()> {
        let mut ready = self.raw.ready();

        self.raw.mut_store().save(&ready, |id, response| {
            if let Some(responder) = self.pending.remove(id) {
                let _ = responder.send(response);
            }
        })?;

        // Whatever these messages promise is now on disk.
        let mut messages = ready.take_messages();
        messages.extend(ready.take_persisted_messages());

        // Unlike `advance`, this leaves any further work for the next `Ready`.
        let number = ready.number();
        self.raw.advance_append_async(ready);
        self.raw.on_persist_ready(number);
        self.raw.advance_apply();

        messages.into_iter().for_each(|message| self.send(message));
        Ok(())
    }

    fn send(&mut self, message: Message) {
        // Raft sends a follower no more entries until it learns how the snapshot fared. We can
        // assume the best: if it is lost, the follower rejects the next append, and gets another.
        if message.msg_type == MessageType::MsgSnapshot {
            eprintln!("server {} sends a snapshot to server {}", self.raw.raft.id, message.to);
            self.raw.report_snapshot(message.to, SnapshotStatus::Finish);
        }

        self.transport.send(message);
    }
}
