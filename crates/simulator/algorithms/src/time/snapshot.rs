//! The Chandy-Lamport algorithm, which takes a consistent snapshot of a running system.
//!
//! Suppose money is moving between accounts on different nodes, and we want the total without
//! stopping them. Querying the nodes one by one would count some money twice and miss money that is
//! in flight.
//!
//! Instead, each process records its own state and then sends a *marker* on every link. A message
//! that arrives before the marker was sent before the sender recorded its state. If the receiver
//! has already recorded its own state, the message counts as in flight and belongs to the link's
//! state. The result is a global state that the system could have been in while the snapshot was
//! being taken (Chandy and Lamport 1985).
//!
//! A snapshot costs n(n - 1) markers and n - 1 reports, and serves all the clients that were
//! waiting at its initiator.
//!
//! # Rules
//!
//! 1. After recording its state, a process sends a marker on each link before any other message
//!    (the marker-sending rule in [chandy1985 §3.2]).
//! 2. A process that has not yet recorded its state does so on the first marker, and records that
//!    link as empty (the marker-receiving rule in [chandy1985 §3.2]).
//! 3. The state of every other link is the messages that arrive between the recording and its
//!    marker.
//! 4. Once it has received a marker on every link, a process reports to the initiator.
//! 5. Each snapshot has a unique ID, because several can run concurrently.
//!
//! # Limitations
//!
//! The algorithm needs FIFO links and processes that do not fail, both of which `perfect.rs`
//! provides. The system may never have been in exactly the recorded state. However, that state is
//! reachable from the state before the snapshot, and can reach the state after it. Snapshots can
//! therefore detect stable properties, which stay true once they hold, such as a deadlock or a lost
//! message.
//!
//! See `vector.rs` for the causal order that a snapshot must respect.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::pn_counter::{PnCounter, Request, Response};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// A node that runs the [`Snapshot`] process.
pub type ChandyLamport = Perfect<Snapshot>;

/// A process with an account.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The balance of the account. Transfers to other processes may make it negative.
    balance: i64,
    /// The number of snapshots that this process has initiated.
    begun: u64,
    /// Snapshots for which this process has recorded its state and is waiting for markers.
    recording: BTreeMap<Name, Recording>,
    /// Unfinished snapshots that this process initiated.
    open: BTreeMap<Name, Picture>,
    /// Clients that arrived after the current snapshot started and must wait for the next one.
    waiting: Vec<RequestId>,
}

/// A unique snapshot ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Name {
    /// The process that initiated the snapshot.
    pub by: NodeId,
    /// The initiator's sequence number, starting at 1.
    pub number: u64,
}

/// A process's part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Recording {
    /// The recorded balance, plus any money that has since arrived ahead of a marker.
    total: i64,
    /// The links that have not delivered a marker yet.
    links: BTreeSet<NodeId>,
}

/// The initiator's state for a snapshot in progress.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Picture {
    requests: Vec<RequestId>,
    total: i64,
    missing: BTreeSet<NodeId>,
}

/// A message between processes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Transfers money to the receiver.
    Transfer {
        /// The amount.
        amount: i64,
    },
    /// Later messages on this link are not in the snapshot.
    Marker {
        /// The snapshot ID.
        snapshot: Name,
    },
    /// The sender's part of a snapshot.
    Report {
        /// The snapshot ID.
        snapshot: Name,
        /// The recorded balance, plus the money that was in flight to the sender.
        total: i64,
    },
}

impl Process for Snapshot {
    type Api = PnCounter;
    type Message = Message;
    /// A single random choice selects both the peer and the amount.
    const CHOICES: u32 = 1 << 20;

    fn new(_: NodeId, _: usize) -> Self {
        let (recording, open) = (BTreeMap::new(), BTreeMap::new());
        Self { balance: 0, begun: 0, recording, open, waiting: Vec::new() }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                self.balance = self.balance.saturating_add(delta);
                turn.reply(id, Response::AddOk);
            }
            Request::Read => {
                self.waiting.push(id);
                self.initiate(turn);
            }
        }
    }

    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Message) {
        match message {
            Message::Transfer { amount } => self.on_transfer(from, amount),
            Message::Marker { snapshot } => self.on_marker(turn, from, snapshot),
            Message::Report { snapshot, total } => self.on_report(turn, from, snapshot, total),
        }
    }

    /// Sends a random amount of money to a random peer.
    fn on_tick(&mut self, turn: &mut Turn<'_, Self>, choice: u32) {
        let peers: Vec<NodeId> = turn.peers().collect();
        if let Ok(count @ 1..) = u32::try_from(peers.len()) {
            let amount = i64::from(choice / count) + 1_000;
            self.balance = self.balance.saturating_sub(amount);
            turn.send(peers[(choice % count) as usize], Message::Transfer { amount });
        }
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.value("balance", self.balance);
        shapes.table("recorded", self.recording.iter().map(|(name, part)| (name.by, part.total)));
    }
}

impl Snapshot {
    /// Starts a snapshot for all waiting clients, unless this process already has one in progress.
    fn initiate(&mut self, turn: &mut Turn<'_, Self>) {
        if self.waiting.is_empty() || !self.open.is_empty() {
            return;
        }
        self.begun += 1;
        let snapshot = Name { by: turn.id(), number: self.begun }; // rule 5
        let missing = turn.peers().chain([turn.id()]).collect();
        let requests = std::mem::take(&mut self.waiting);
        self.open.insert(snapshot, Picture { requests, total: 0, missing });
        self.record(turn, snapshot);
        self.finish(turn, snapshot);
    }

    /// Records the state, and sends the markers.
    fn record(&mut self, turn: &mut Turn<'_, Self>, snapshot: Name) {
        let recording = Recording { total: self.balance, links: turn.peers().collect() };
        self.recording.insert(snapshot, recording);
        turn.broadcast(Message::Marker { snapshot }); // [chandy1985 §3.2], rule 1
    }

    fn on_transfer(&mut self, from: NodeId, amount: i64) {
        self.balance = self.balance.saturating_add(amount);
        for recording in self.recording.values_mut() {
            if recording.links.contains(&from) {
                recording.total = recording.total.saturating_add(amount); // rule 3
            }
        }
    }

    fn on_marker(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, snapshot: Name) {
        if !self.recording.contains_key(&snapshot) {
            self.record(turn, snapshot); // [chandy1985 §3.2], rule 2
        }
        if let Some(recording) = self.recording.get_mut(&snapshot) {
            recording.links.remove(&from);
        }
        self.finish(turn, snapshot);
    }

    /// Reports the result, if all markers have arrived.
    fn finish(&mut self, turn: &mut Turn<'_, Self>, snapshot: Name) {
        let done = |recording: &Recording| recording.links.is_empty();
        if !self.recording.get(&snapshot).is_some_and(done) {
            return;
        }
        // Every marker has arrived, so none can restart this recording after we remove it.
        if let Some(Recording { total, .. }) = self.recording.remove(&snapshot) {
            if snapshot.by == turn.id() {
                self.on_report(turn, snapshot.by, snapshot, total);
            } else {
                turn.send(snapshot.by, Message::Report { snapshot, total }); // rule 4
            }
        }
    }

    fn on_report(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, snapshot: Name, total: i64) {
        let Some(pending) = self.open.get_mut(&snapshot) else { return };
        pending.total = pending.total.saturating_add(total);
        pending.missing.remove(&from);
        if pending.missing.is_empty() {
            for request in std::mem::take(&mut pending.requests) {
                turn.reply(request, Response::ReadOk { value: pending.total });
            }
            self.open.remove(&snapshot);
            self.initiate(turn);
        }
    }
}
