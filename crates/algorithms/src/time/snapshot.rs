//! Chandy and Lamport's snapshot: a consistent picture of a system that keeps running.
//!
//! PROBLEM     Money moves between accounts on different nodes. How much is there in total? A
//!             client that asks one node after another counts some money twice, and misses money
//!             that is on its way. And the nodes cannot all be stopped.
//! IDEA        Each process records its state at a moment of its own, and sends a *marker* on each
//!             of its links. A message that arrives before the marker was sent before the sender
//!             recorded its state. If it arrives after the receiver recorded its state, it was on
//!             its way, and belongs to the state of the link. The result is a state that the system
//!             could have had between the snapshot's beginning and end (Chandy and Lamport 1985).
//! RULES       1. A process that records its state sends a marker on each link before any other
//!                message ([chandy1985 §3.2], marker-sending rule).
//!             2. If a process has not recorded its state, it does so at the first marker. The
//!                state of that marker's link is empty ([chandy1985 §3.2], marker-receiving rule).
//!             3. The state of any other link is everything that arrived on it since the recording.
//!             4. When each link has delivered a marker, a process reports to the initiator.
//!             5. Snapshots have names, because several may run at the same time.
//! MESSAGES    Transfer { amount }           now and then, to a random process: money moves
//!             Marker   { snapshot }         to all: later messages are not in the snapshot
//!             Report   { snapshot, total }  to the initiator: my balance, and money on its way
//! COST        n(n - 1) markers and n - 1 reports for each snapshot, which serves all clients that
//!             wait for one at the initiator.
//! CAVEATS     Links must keep their order, and no process may fail: perfect.rs provides both. The
//!             system need never have been in the recorded state. But it can follow from the state
//!             before the snapshot, and lead to the state after it. So a snapshot shows each
//!             condition that stays true once it is true, such as a deadlock or a lost message.
//! READ NEXT   vector.rs for the order of events that a snapshot must respect

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::pn_counter::{PnCounter, Request, Response};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// The process as a node.
pub type ChandyLamport = Perfect<Snapshot>;

/// A process with an account.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The balance of the account. Transfers to other processes may make it negative.
    balance: i64,
    /// The number of snapshots that this process has begun.
    begun: u64,
    /// The snapshots for which this process has recorded its state and still waits for markers.
    recording: BTreeMap<Name, Recording>,
    /// The unfinished snapshots that this process has begun.
    open: BTreeMap<Name, Picture>,
    /// The clients that arrived after the last of these snapshots had begun.
    waiting: Vec<RequestId>,
}

/// The name of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Name {
    /// The process that began it: the initiator.
    pub by: NodeId,
    /// Its number among the snapshots of that process, from 1.
    pub number: u64,
}

/// A process's part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Recording {
    /// The recorded balance, and the money that has since arrived on links without a marker.
    total: i64,
    /// The links without a marker so far.
    links: BTreeSet<NodeId>,
}

/// An unfinished snapshot, at its initiator.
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
    /// Money for the receiver.
    Transfer {
        /// The amount.
        amount: i64,
    },
    /// Later messages on this link are not in the snapshot.
    Marker {
        /// The name of the snapshot.
        snapshot: Name,
    },
    /// The sender's part of a snapshot.
    Report {
        /// The name of the snapshot.
        snapshot: Name,
        /// The recorded balance, and the money that was on its way to the sender.
        total: i64,
    },
}

impl Process for Snapshot {
    type Api = PnCounter;
    type Message = Message;
    /// A choice determines a peer and an amount.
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
                self.begin(turn);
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
    /// Begins a snapshot for all waiting clients, unless one of this process is unfinished.
    fn begin(&mut self, turn: &mut Turn<'_, Self>) {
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
        // All markers of this snapshot have arrived, so its name will not come again.
        if let Some(Recording { total, .. }) = self.recording.remove(&snapshot) {
            if snapshot.by == turn.id() {
                self.on_report(turn, snapshot.by, snapshot, total);
            } else {
                turn.send(snapshot.by, Message::Report { snapshot, total }); // rule 4
            }
        }
    }

    fn on_report(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, snapshot: Name, total: i64) {
        let Some(picture) = self.open.get_mut(&snapshot) else { return };
        picture.total = picture.total.saturating_add(total);
        picture.missing.remove(&from);
        if picture.missing.is_empty() {
            for request in std::mem::take(&mut picture.requests) {
                turn.reply(request, Response::ReadOk { value: picture.total });
            }
            self.open.remove(&snapshot);
            self.begin(turn);
        }
    }
}
